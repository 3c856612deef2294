/* handle: the definition of `struct quoit`, shared by the files that implement quoit.h. */
#ifndef QUOIT_CLIENT_HANDLE_H
#define QUOIT_CLIENT_HANDLE_H

#include <pthread.h>
#include <sys/types.h>

#include "client/library/net/client_uv.h"
#include "client/library/session/session.h"
#include "proto/api/quoit_access.h"

#define HANDLE_POLL_MS_MAX 60000u /* longest single wait; a longer one is split */
#define HANDLE_ASK_MS 100u        /* between calls of a program's quoit_stop_callback */
/* Limit of one result. It fits a status of 16384 partitions of 8 replicas, or a plan that moves all
 * their slots, and 1024 members with their texts. */
#define HANDLE_RESULT_BYTES (16u << 20)
#define HANDLE_WATCH_TEXT_BYTES 640u /* a node's sentence, and the partitions that it is about */
#define HANDLE_IN_CALLBACK "a blocking call inside a callback: use the asynchronous one"

struct local_source;
struct scan_executor;

/* The records of one page of a scan, with the moment and the type of each. */
struct handle_page {
    struct quoit_record *records;
    uint64_t *moments;
    uint8_t *types;
    size_t cap;
};

/* How the program stops a blocking call. */
struct handle_stop {
    quoit_stop_callback is_to_stop; /* may be NULL */
    void *ctx;
    uint64_t ask_ms; /* when the present call asks next */
    bool has_said;   /* it has stopped the present call, or the last one */
};

/* Why the library itself has refused a transaction, or the path of an index. */
struct handle_refusal {
    char text[SESSION_TEXT_BYTES];
    uint64_t limit, actual;
};

struct quoit {
    struct session session;
    struct client_uv *edge;
    struct quoit_config config;
    char zone[LIMIT_NAME_BYTES + 1];
    char *client;
    /* A forked child shares the sockets and would steal replies. `is_parent` lies in a page that
     * the kernel zeroes in a child; where it cannot, it is NULL, and each call asks for the pid. */
    bool *is_parent;
    pid_t pid;
    bool session_ready, in_turn;
    bool is_lent; /* to the thread of a lease, which alone may use it */
    pthread_t borrower;
    uint32_t n_runnable; /* selects that had no row yet, and wait only to be called again */
    struct handle_stop stop;
    struct wire_id trace_id; /* of the next requests; zero: none */
    uint64_t read_mirror;    /* Request.mirror of reads: MIRROR_UNFILTERED, or 0 */
    const char *wrong;       /* why the library itself refused the last request */
    size_t actual;           /* bytes of that request's key or value, if it was too large */
    struct handle_refusal refusal;
    /* Of the result handed to a callback, and of the last blocking one. */
    struct handle_page page, kept_page;
    struct quoit_expiry expiry, kept_expiry;
    struct quoit_types types, kept_types;
    enum quoit_existed existed, kept_existed;
    char text[SESSION_TEXT_BYTES];
    char sum[UPDATE_NUMBER_BYTES + 1]; /* of a counter that spreads; the `told` of its requests */
    char name[LIMIT_NAME_BYTES + 1], software[LIMIT_NAME_BYTES + 1];
    struct quoit_result waited; /* of the blocking call, of which there is one at a time */
    bool is_waiting;
    bool has_standby; /* as in the last ping's result */
    struct buf kept;  /* bytes of the last blocking result */
    char kept_text[SESSION_TEXT_BYTES], kept_node[LIMIT_ADDRESS_BYTES + 1];
    char kept_name[LIMIT_NAME_BYTES + 1], kept_software[LIMIT_NAME_BYTES + 1];
    struct arena place; /* strings of quoit_locate */
    /* The lists of the last result of each kind, and of the last blocking one. */
    struct arena results[RESULT_LAST + 1], kept_results[RESULT_LAST + 1];
    enum wire_op op;              /* of the result handed to a callback */
    enum wire_result filled;      /* the arena that this result uses, or RESULT_NONE */
    struct arena kept_many;       /* results of the last call with many keys */
    uint32_t n_catch_up_requests; /* of all its watches, in flight */
    uint32_t small_bucket;        /* where the last gets of many keys found small values; 0: none */
    char watch_text[HANDLE_WATCH_TEXT_BYTES]; /* of the last failure of a watch or select */
    struct scan_executor *kept_reader;        /* of the last quoit_count or quoit_del_range */
    const struct local_source *local_source;  /* or NULL */
    struct wire_response local_response;
};

bool handle_is_forked(const struct quoit *q);
/* True if another thread than the calling one has borrowed the handle. */
bool handle_is_away(const struct quoit *q);
/* Notes why an argument is wrong, for the result of a blocking call. */
static inline int handle_wrong(struct quoit *q, const char *why)
{
    q->wrong = why;
    return -ERR_BAD_REQUEST;
}

/* Completes the request from the options, which may be NULL, and queues it. */
int handle_submit(struct quoit *q, struct session_request *req, const struct quoit_options *o,
                  quoit_callback callback, void *ctx);
/* The same for a request without a key, which is first read as a node would read it. `told`: the
 * program's result struct, or NULL. `flags`: enum session_flag. */
int handle_submit_admin(struct quoit *q, const struct wire_request *asked, void *told,
                        uint32_t flags, const struct quoit_options *options,
                        quoit_callback callback, void *ctx);
/* Empties the arena of this kind of result, which ends the life of the last such result. */
struct arena *handle_arena_for(struct quoit *q, const struct wire_response *res);
/* The edge's client_uv_done: runs the request's callback. `ctx` is the handle. */
void handle_on_done(void *ctx, const struct session_done *done);
/* The callback of blocking calls. A request with it is refused inside a turn. */
void handle_on_waited(struct quoit *q, const struct quoit_result *r, void *ctx);
/* Ends a blocking call. `queued`: what the asynchronous one with handle_on_waited has returned. */
int handle_wait_for(struct quoit *q, int queued, struct quoit_result *ret);
/* Sends, waits for at most timeout_ms, and runs callbacks. Returns the number of callbacks run. */
int handle_turn(struct quoit *q, uint64_t timeout_ms);
/* A blocking call begins with handle_begin_wait. Before each turn it calls handle_is_to_stop, which
 * asks the program if that is due and is true once at most, and it cuts the turn's wait with
 * handle_wait_ms. */
void handle_begin_wait(struct quoit *q);
bool handle_is_to_stop(struct quoit *q);
uint64_t handle_wait_ms(const struct quoit *q, uint64_t wait_ms);
/* Such a turn, for a call whose requests have this callback: stops them if the program says so. */
void handle_wait(struct quoit *q, quoit_callback callback);
/* Returns why no request can be made with this handle and these options, or NULL. Static. */
const char *handle_why_wrong(const struct quoit *q, const struct quoit_options *o);
/* Fills *ret (may be NULL) for a request that the library itself has refused. Returns `code`. */
int handle_refuse(struct quoit *q, int code, struct quoit_result *ret);
/* Fills *ret (may be NULL) for a watch or a select, with a copy of a failure's text. Returns
 * `code`. */
int handle_tell(struct quoit *q, int code, const char *text, struct quoit_result *ret);
/* The handle's ring if it may be trusted with names, else NULL. One that is known to be old is not:
 * its bucket may have been dropped, and the name given to another. */
const struct wire_ring *handle_fresh_ring(const struct quoit *q);
/* Forgets what belongs to the last blocking result: expiry, types, whether its key existed. */
void handle_forget(struct quoit *q);
/* Converts a life (may be NULL) for the wire. Returns why it is not valid, or NULL. Static. */
const char *handle_read_life(const struct quoit_life *theirs, struct wire_life *ret);
/* Makes room for n records, and forgets those that were there. 0 or -ERR_NO_MEMORY. Freeing
 * `records` frees all three lists. */
int handle_reserve_page(struct handle_page *page, size_t n);

#endif
