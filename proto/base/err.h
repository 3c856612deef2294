/* err: the one table of error codes.
 *
 * Every failure that can cross a function, a process or a wire has one line here: its name, its
 * number on the wire, whether repeating the same request is sound and useful, and its sentence. In
 * C a failure is the negative number (`return -ERR_NO_SPACE`), 0 is success, and a positive return
 * is a documented outcome of that one function. Numbers are for ever: a retired one is never
 * reused.
 *
 * "retry" means: the request had no effect, or repeating it is harmless, and later it may succeed.
 * UNKNOWN_OUTCOME is deliberately not retryable: a write that may have been stored is the caller's
 * decision. "Not found" is a result and has no code.
 */
#ifndef QUOIT_PROTO_BASE_ERR_H
#define QUOIT_PROTO_BASE_ERR_H

#include <stdbool.h>

/* X(name, wire number, retryable, sentence) */
#define ERR_TABLE(X)                                                                               \
    X(INTERNAL, 1, false, "internal error: please report it with the node's log")                  \
    X(BAD_REQUEST, 2, false, "the request is malformed")                                           \
    X(UNSUPPORTED, 3, false, "this node does not know the request, or speaks another version")     \
    X(KEY_TOO_LARGE, 4, false, "the key is larger than the limit of 400 bytes")                    \
    X(KEY_EMPTY, 5, false, "the partition key is empty")                                           \
    X(VALUE_TOO_LARGE, 6, false, "the value is larger than the limit of 8 MiB")                    \
    X(FRAME_TOO_LARGE, 7, false, "the message is larger than the limit of 9 MiB")                  \
    X(UNKNOWN_BUCKET, 8, false, "there is no such bucket")                                         \
    X(OVERLOADED, 9, true,                                                                         \
      "the node has reached its limit of requests in flight, or a tenant its rate limit")          \
    X(TOO_MANY_CONNECTIONS, 10, true, "the node has reached its limit of connections")             \
    X(DEADLINE, 11, true, "the deadline passed; nothing was written")                              \
    X(UNKNOWN_OUTCOME, 12, false, "too few replicas answered: the write may have been stored")     \
    X(NO_QUORUM, 13, true, "too few replicas are up; nothing was written")                         \
    X(NO_SPACE, 14, true, "out of space: writes are refused, reads and deletes work")              \
    X(CLOCK, 15, true, "the node's clock is not reliable enough to order a write")                 \
    X(NOT_OWNER, 16, true, "the node does not own this slot")                                      \
    X(NOT_YET, 17, true, "the node does not know this version of the ring yet")                    \
    X(CORRUPT, 18, false, "the stored record fails its checksum")                                  \
    X(NOT_READY, 19, true, "the node is in no ring yet: it is starting, or waits to be added")     \
    X(SHUTTING_DOWN, 20, true, "the node is shutting down")                                        \
    X(WRONG_CLUSTER, 21, false, "the node belongs to another cluster")                             \
    X(STALE_BOOT, 22, false, "an older copy of this node's data directory has been started")       \
    X(NO_MEMORY, 23, true, "out of memory")                                                        \
    X(IO, 24, false, "the disk failed")                                                            \
    X(UNREACHABLE, 25, true, "no node answers")                                                    \
    X(CLOSED, 26, true, "the connection was closed")                                               \
    X(FORMAT, 27, false, "the data was written by a newer version")                                \
    X(IN_USE, 28, false, "the data directory is in use by another process")                        \
    X(CONFIG, 29, false, "the configuration is not valid")                                         \
    X(FULL, 30, true, "an internal queue is full")                                                 \
    X(SLOW, 31, true, "the peer sends or reads too slowly")                                        \
    X(SUSPECT, 32, false, "a disk sync failed, so the store cannot be trusted")                    \
    X(STALE_PLAN, 33, false, "another plan was committed since this one was made")                 \
    X(REFUSED, 34, false, "refused by a safety check; nothing was changed")                        \
    X(NO_JOB, 35, false, "there is no such job under way")                                         \
    X(LEVEL, 36, false, "this version of quoit does not know the cluster's level")                 \
    X(LEVEL_LOW, 37, false, "the cluster's level is too low for this request")                     \
    X(NOT_STRONG, 38, false, "this needs a strong bucket; nothing was written")                    \
    X(NOT_NUMBER, 39, false, "the value is not a whole number of 64 bits; nothing was written")    \
    X(OVERFLOW, 40, false, "the sum does not fit 64 bits; nothing was written")                    \
    X(TERM, 41, true, "the partition's leader has begun a new term; nothing was written")          \
    X(LOGIN, 42, false, "not logged in, or the login was refused")                                 \
    X(DENIED, 43, false, "the user does not have permission to do this")                           \
    X(TLS, 44, false, "no encrypted connection could be made")                                     \
    X(TOO_OLD, 45, false,                                                                          \
      "the resume token is too old, or belongs to another change feed: start over")                \
    X(SWITCHED, 46, false, "the bucket was cut over to its copy: look the name up again")          \
    X(WRONG_TYPE, 47, false, "the key holds a hash or set: use a Redis client, or scan the key")   \
    X(NOT_JSON, 48, false, "the stored value is not JSON; nothing was written")                    \
    X(ARCHIVED, 49, false, "the period is archived: its records are stored outside the cluster")   \
    X(STANDBY, 50, false, "a standby accepts only the writes of its current mirror")

enum err {
    ERR_OK = 0,
#define ERR_ENUM(name, number, retry, text) ERR_##name = number,
    ERR_TABLE(ERR_ENUM)
#undef ERR_ENUM
};

/* All of these take a code of either sign; an unknown one reads as INTERNAL. */
const char *err_name(int code); /* "NO_SPACE"; static storage */
const char *err_text(int code); /* the sentence; static storage */
bool err_retryable(int code);
bool err_known(int code);

#endif
