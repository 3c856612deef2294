/* peer_table: the single table of messages between nodes.
 *
 * A row says which thread handles a message, whether it is a request or a reply, and which reply
 * answers it. A new message needs a row here, an encoding (peer.proto, wire_peer.c) and a handler.
 * The enum values are never sent; the schema has its own.
 */
#ifndef QUOIT_PROTO_WIRE_PEER_TABLE_H
#define QUOIT_PROTO_WIRE_PEER_TABLE_H

#include <stdbool.h>

enum peer_thread {
    PEER_BY_NOBODY,
    PEER_BY_LINK, /* the hello: handled by the thread that owns the connection */
    PEER_BY_WORKER,
    PEER_BY_CONTROL
};

enum peer_role {
    PEER_IS_NOTICE, /* has no reply of its own */
    PEER_IS_REQUEST,
    PEER_IS_REPLY
};

/* X(name, thread, role, reply) */
#define PEER_TABLE(X)                                                                              \
    X(NONE, NOBODY, NOTICE, NONE) /* a message of a later version */                               \
    X(HELLO, LINK, REQUEST, HELLO_REPLY)                                                           \
    X(HELLO_REPLY, LINK, REPLY, NONE)                                                              \
    X(GET, WORKER, REQUEST, GET_REPLY)                                                             \
    X(GET_REPLY, WORKER, REPLY, NONE)                                                              \
    X(PUT, WORKER, REQUEST, PUT_REPLY)                                                             \
    X(PUT_REPLY, WORKER, REPLY, NONE)                                                              \
    X(SCAN, WORKER, REQUEST, SCAN_REPLY)                                                           \
    X(SCAN_REPLY, WORKER, REPLY, NONE)                                                             \
    X(FORM, CONTROL, NOTICE, NONE)                                                                 \
    X(GOSSIP, CONTROL, NOTICE, NONE)                                                               \
    X(COMPARE, WORKER, REQUEST, COMPARE_REPLY)                                                     \
    X(COMPARE_REPLY, WORKER, REPLY, NONE)                                                          \
    X(PULL, WORKER, REQUEST, PULL_REPLY)                                                           \
    X(PULL_REPLY, WORKER, REPLY, NONE)                                                             \
    X(MISSED, WORKER, NOTICE, NONE)                                                                \
    X(PURGE, WORKER, REQUEST, PURGE_REPLY)                                                         \
    X(PURGE_REPLY, WORKER, REPLY, NONE)                                                            \
    X(RING_ASK, CONTROL, REQUEST, RING_REPLY)                                                      \
    X(RING_REPLY, CONTROL, REPLY, NONE)                                                            \
    X(RING_PATCH, CONTROL, NOTICE, NONE)                                                           \
    X(REGISTER_PREPARE, CONTROL, REQUEST, REGISTER_PREPARE_REPLY)                                  \
    X(REGISTER_PREPARE_REPLY, CONTROL, REPLY, NONE)                                                \
    X(REGISTER_ACCEPT, CONTROL, REQUEST, REGISTER_ACCEPT_REPLY)                                    \
    X(REGISTER_ACCEPT_REPLY, CONTROL, REPLY, NONE)                                                 \
    X(FILL, WORKER, REQUEST, FILL_REPLY)                                                           \
    X(FILL_REPLY, WORKER, REPLY, NONE)                                                             \
    X(PASS, WORKER, NOTICE, NONE)                                                                  \
    X(JOURNAL, WORKER, REQUEST, JOURNAL_REPLY)                                                     \
    X(JOURNAL_REPLY, WORKER, REPLY, NONE)                                                          \
    X(REPORT, CONTROL, REQUEST, REPORT_REPLY)                                                      \
    X(REPORT_REPLY, CONTROL, REPLY, NONE)                                                          \
    X(MARK, CONTROL, REQUEST, MARK_REPLY)                                                          \
    X(MARK_REPLY, CONTROL, REPLY, NONE)                                                            \
    X(POSITION, CONTROL, NOTICE, NONE)                                                             \
    X(PROMISE, WORKER, REQUEST, PROMISE_REPLY)                                                     \
    X(PROMISE_REPLY, WORKER, REPLY, NONE)                                                          \
    X(LEAD, WORKER, REQUEST, LEAD_REPLY)                                                           \
    X(LEAD_REPLY, WORKER, REPLY, NONE)                                                             \
    X(REACH, CONTROL, REQUEST, REACH_REPLY)                                                        \
    X(REACH_REPLY, CONTROL, REPLY, NONE)                                                           \
    X(EPOCH_QUERY, WORKER, NOTICE, NONE)                                                           \
    X(EPOCH_REPORT, WORKER, NOTICE, NONE)                                                          \
    X(BARRIER, WORKER, NOTICE, NONE)                                                               \
    X(BARRIER_RESULT, WORKER, NOTICE, NONE)                                                        \
    X(ACTIVITY, CONTROL, REQUEST, ACTIVITY_REPLY)                                                  \
    X(ACTIVITY_REPLY, CONTROL, REPLY, NONE)                                                        \
    X(RATES, CONTROL, REQUEST, RATES_REPLY)                                                        \
    X(RATES_REPLY, CONTROL, REPLY, NONE)                                                           \
    X(CENSUS, CONTROL, NOTICE, NONE)                                                               \
    X(USES, CONTROL, NOTICE, NONE)                                                                 \
    X(OVERDUE, CONTROL, NOTICE, NONE)                                                              \
    X(DEMAND, CONTROL, NOTICE, NONE)                                                               \
    X(SIZES, CONTROL, REQUEST, SIZES_REPLY)                                                        \
    X(SIZES_REPLY, CONTROL, REPLY, NONE)

enum wire_peer_type {
#define PEER_ENUM(name, thread, role, reply) PEER_##name,
    PEER_TABLE(PEER_ENUM)
#undef PEER_ENUM
};

struct peer_line {
    const char *name; /* "GET_REPLY" */
    enum peer_thread thread;
    enum peer_role role;
    enum wire_peer_type reply; /* of a request; else PEER_NONE */
};

/* Indexed by enum wire_peer_type, which wire_peer_unpack has checked. */
extern const struct peer_line peer_table[];

/* A request to a slot: the worker that owns the slot answers it. */
static inline bool peer_asks_slot(enum wire_peer_type type)
{
    return peer_table[type].thread == PEER_BY_WORKER && peer_table[type].role == PEER_IS_REQUEST;
}

#endif
