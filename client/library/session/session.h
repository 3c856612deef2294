/* session: tracks every request of a handle, from the call to its outcome. Pure: events in, actions
 * out.
 *
 * The edge (client_uv.c) reports events (connected, lost, a reply, time), then calls session_next
 * until no action is left (connect, close, send, tell the caller). The session uses no clock,
 * socket or source of randomness, so a test drives it with plain calls.
 *
 * Each request occupies a slot of a fixed table and is on exactly one list:
 *
 *                +--- connection lost, not sent ---+
 *                v                                 |
 *    submit --> WAIT --- a connection is up ---> QUEUED --pack--> FLIGHT --reply--> caller
 *                ^                                                  |
 *                +--- retry: a read, REPEAT, or refused unwritten --+
 *                                                                   +--else--> DONE --> caller
 *
 * A QUEUED request was certainly not sent; one in FLIGHT may have been. This decides about retries:
 *   - a request in WAIT or QUEUED may always move to another connection;
 *   - a read in FLIGHT may be retried; a write only if the caller allows repeats, or if the node
 *     refused it and wrote nothing;
 *   - once an attempt of a write was lost in FLIGHT, no later refusal may claim that nothing was
 *     written: the outcome is UNKNOWN_OUTCOME, unless a later attempt succeeds.
 *
 * A retried write must win over its lost attempts. A lost attempt may sit in the socket of a
 * stopped node, or behind a cut in the network, and be read at any later time; it would then undo a
 * write or delete that was acknowledged meanwhile. So each attempt names the highest version that
 * the node may stamp it with (`until`). The next attempt waits until that time has passed, and
 * succeeds only with a higher version. proto/README.md has the full argument.
 *
 * A write to a strong bucket is always retried, by other rules: session_strong_retry.c has them.
 *
 * After a bucket's switch, a request goes to the successor: session_cutover.c.
 *
 * A connection for each worker of a node: session_workers.c.
 *
 * Near and late nodes: session_nearest.c, session_ping.c and session_late.c.
 *
 * A get at a silent node is also sent to another one: session_hedge.c.
 *
 * Logins, and nodes that refuse a certificate or password: session_login.c.
 *
 * A request's id on the wire is generation << 32 | slot. Each attempt raises the generation, so a
 * late reply to an abandoned attempt never matches another request.
 *
 * Deadlines are not kept in a heap: the table is scanned when the earliest deadline is due. With
 * equal time-outs that is one scan per time-out, at any request rate.
 */
#ifndef QUOIT_CLIENT_SESSION_H
#define QUOIT_CLIENT_SESSION_H

#include "client/library/session/bucket_cache.h"
#include "client/library/session/buffer_pool.h"
#include "client/library/session/hlc_estimate.h"
#include "client/library/session/hot_keys.h"
#include "client/library/session/login_credentials.h"
#include "client/library/session/partition_map_cache.h"
#include "client/library/session/pool.h"
#include "client/library/session/route.h"
#include "client/library/session/txn_id_text.h"
#include "proto/api/quoit.h"
#include "proto/wire/wire.h"

/* Precedes the milliseconds in the text of a refusal by a tenant's limit. */
#define SESSION_RETRY_AFTER "; retry after "

#define SESSION_ATTEMPTS_MAX 64u /* per request; with back-off, not reached in practice */
/* Attempts of a request that is refused with NO_QUORUM; about 250 ms with their pauses. Another
 * coordinator may reach more replicas, and a restarted node needs time to make its links. */
#define SESSION_NO_QUORUM_ATTEMPTS 7u
#define SESSION_HASTY_ATTEMPTS 2u
#define SESSION_BACKOFF_FIRST_MS 4u /* pause after a refusal; doubles with each attempt */
#define SESSION_BACKOFF_MAX_MS 250u
/* Budget for retries after OVERLOADED, since retries keep a node overloaded: a burst of
 * SESSION_REPEAT_BURST, then one retry per SESSION_REPEAT_PER_SUCCESSES successes. A retry beyond
 * the budget waits between half of SESSION_OVERLOADED_MS and all of it. */
#define SESSION_REPEAT_PER_SUCCESSES 5u
#define SESSION_REPEAT_BURST 100u
#define SESSION_OVERLOADED_MS 1000u
/* A tick visits every request, so ticks are 1 ms apart for this many pending ones. Otherwise the
 * timeouts and retries of tens of thousands would take half of the thread's time. */
#define SESSION_TICK_REQUESTS_PER_MS 4096u
/* After a refusal by a limit for a tenant, the pause that the node names is lengthened by chance,
 * by up to one part in JITTER_SHARE. No attempt follows within the last part in LAST_SHARE of the
 * time-out. */
#define SESSION_LIMITED_JITTER_SHARE 8u
#define SESSION_LIMITED_LAST_SHARE 16u
/* Pauses beyond its time-out that a request of bulk work takes while none of that work succeeds.
 * The debt for large pages becomes known in steps, so one pause may not cover it. */
#define SESSION_OVERDUE_MAX 2u
/* A request's "share" is its time-out divided by this number. After one share without a reply, a
 * read tries another node. */
#define SESSION_ATTEMPT_SHARE 3u
/* Time that a node has to read and stamp a repeatable write: SESSION_STAMP_MS or the request's
 * share, whichever is less, plus 1 ms per SESSION_STAMP_BYTES_PER_MS for a slow network. After a
 * lost connection the retry waits for this time to end. After an attempt that arrived too late, the
 * next one gets the rest of the time-out. */
#define SESSION_STAMP_MS 1000u
#define SESSION_STAMP_BYTES_PER_MS 4096u
/* A write that was refused because of a newer record is retried with `until` at the end of the
 * millisecond that it needs, since nodes go on counting within it. The bound is no higher, so that
 * a single later write still wins over this attempt if it is lost. */
#define SESSION_NEEDS_MASK ((1u << VERSION_COUNTER_BITS) - 1)
/* A request to a strong bucket leaves a node from which nothing has arrived for this time, or for
 * the request's share if that is less. */
#define SESSION_SILENT_MS 900u
/* Answers TERM, and UNKNOWN_OUTCOME, after which a strong write is sent again without a pause. */
#define SESSION_QUICK_TERMS 4u
#define SESSION_QUICK_UNKNOWN 2u
/* A request that has no connection after this time, or after its share, tries all nodes. */
#define SESSION_WIDEN_MS 250u
/* Before that it tries a second node, if the first has not answered its Hello in this time. That is
 * several times what a TLS handshake takes. */
#define SESSION_SECOND_DIAL_MS 25u
/* Interval at which a request on a silent connection checks whether another one has come up. */
#define SESSION_LOOK_AGAIN_MS 20u
/* Minimum time that a suspect connection stays open while other requests are in flight on it. */
#define SESSION_SUSPECT_MS 1000u
/* A request that is stopped after this time of silence makes its connection suspect. Otherwise a
 * program that stops each request before the end of its share would never leave a dead node. */
#define SESSION_STOPPED_SILENT_MS 50u
/* Requests go to their workers' connections if fewer than BATCH_SMALL leave for a node together, or
 * at least BATCH_LARGE for each of its workers. tests/bench/workers.py measures where that pays. */
#define SESSION_BATCH_SMALL 3u
#define SESSION_BATCH_LARGE 16u
/* A worker's connection is opened once this many requests have lacked it within WANTED_MS: their
 * handoffs have then cost about as much as a TLS handshake. */
#define SESSION_WANTED_REQUESTS 128u
#define SESSION_WANTED_MS 10000u
#define SESSION_CONN_FLIGHT_MAX 1024u /* requests in flight on one connection */
#define SESSION_KEEP_BYTES 4096u      /* a larger buffer leaves its slot with the request */
#define SESSION_ROUTE_AFTER 8u        /* requests before a handle finds the ring worth fetching */
#define SESSION_RING_PAUSE_MS 100u    /* between fetches of the ring */
#define SESSION_RING_TIMEOUT_MS 2000u
#define SESSION_TEXT_BYTES POOL_REASON_BYTES /* text of a refusal; a longer one is cut */
#define SESSION_TOO_OLD                                                                            \
    "the node runs an older quoitd, which has no buckets and no expiry: upgrade every node, then " \
    "run `quoit admin upgrade 2`"
#define SESSION_NO_RANGES                                                                          \
    "the node runs an older quoitd, which has no scans of ranges and no range deletes: upgrade "   \
    "every node"
#define SESSION_NO_SELECTS                                                                         \
    "the node runs an older quoitd, which has no scans from a start to an end: upgrade every node"
#define SESSION_NO_UPDATES                                                                         \
    "the node runs an older quoitd, which has no strong buckets: upgrade every node, then run "    \
    "`quoit admin upgrade 3`"
#define SESSION_NO_TXNS                                                                            \
    "the node runs an older quoitd, which has no transactions and no condition `at least`: "       \
    "upgrade every node, then run `quoit admin upgrade 5`"
#define SESSION_NO_FEEDS                                                                           \
    "the cluster has no change feeds yet: upgrade every node, then run `quoit admin upgrade 5`"
#define SESSION_NO_MATCHES                                                                         \
    "the cluster has no queries yet: upgrade every node, then run `quoit admin upgrade 5`"
#define SESSION_OTHER_USER                                                                         \
    "another user has sent this transaction, and only that one can learn its outcome: log in as "  \
    "that user"
#define SESSION_OTHER_CLUSTER                                                                      \
    "this transaction was sent to another cluster: ask one of that cluster's nodes"
#define SESSION_TWO_RETIRED                                                                        \
    "a transaction may name only one retired bucket, and that by one id: look the names up again"
#define SESSION_NO_LEADER "the partition has had no stable leader in time; nothing was written"
#define SESSION_STOPPED "the call was stopped"
#define SESSION_WAIT_FOREVER UINT64_MAX
#define SESSION_HELLO_ID UINT64_MAX       /* no slot has it */
#define SESSION_PROBE_ID (UINT64_MAX - 1) /* nor this */
#define SESSION_LOGIN_ID (UINT64_MAX - 2) /* nor this */
#define SESSION_PING_ID (UINT64_MAX - 3)  /* nor this, the lowest of them */

struct session_config {
    uint32_t requests_max, lanes;
    size_t bytes_max;
    bool direct;
    uint64_t seed;      /* random: the ids of strong writes come from it */
    uint64_t txn_seed;  /* random too: the id of a transaction has 128 bits */
    const char *client; /* name sent in Hello; must outlive the session */
    const char *zone;   /* likewise. "": the nearest; NULL: distance and lateness do not count */
};

enum session_flag {
    SESSION_REPEAT = QUOIT_REPEAT,
    SESSION_FAIL_FAST = QUOIT_FAIL_FAST,
    SESSION_LIVE_ONLY = QUOIT_LIVE_ONLY,
    SESSION_BULK = QUOIT_BULK,      /* SESSION_PAGE implies it */
    SESSION_INTERNAL = 1 << 16,     /* the handle's own fetch of the ring or of a map */
    SESSION_PAGE = 1 << 17,         /* a query's page: it is no reason to refuse a large request */
    SESSION_HASTY = 1 << 18,        /* NO_QUORUM: SESSION_HASTY_ATTEMPTS only */
    SESSION_PATIENT = 1 << 19,      /* NO_QUORUM: retried until the time-out */
    SESSION_SECRET = 1 << 20,       /* for private connections only; its bytes are wiped */
    SESSION_OWN_PASSWORD = 1 << 21, /* it changes the password to that of login_begin_change */
    SESSION_LENT = 1 << 22, /* its value is not copied: it stays as it is until the request ends */
    SESSION_FIXED = 1 << 23 /* it does not follow its bucket's name after a switch */
};

struct session_done;
/* Takes the end of a request that the library made for itself, in place of a program's callback. */
typedef void (*session_take)(const struct session_done *done);

struct session_request {
    /* Any operation but HELLO. The session sets what differs from attempt to attempt: the id, the
     * deadline, the epoch, the clock's readings and `attempt`. A transaction goes to the leader of
     * `key`. One without items brings its own id and doubts. */
    struct wire_request wire;
    struct txn_id_sender sender; /* of the transaction whose outcome it asks for */
    uint32_t timeout_ms, lane, flags;
    quoit_callback callback;
    session_take take;
    void *ctx;
    /* Only passed through. The program's result struct, or NULL. With `take`: the request's
     * owner, for session_withdraw. */
    void *told;
};

/* A finished request. Everything is borrowed until the next call of the session. */
struct session_done {
    enum wire_op op;
    int code;          /* 0 or negative */
    struct slice text; /* error text from the node or the session; may be empty */
    uint64_t limit, actual;
    const char *address; /* of the last node tried; "" if there was none */
    uint32_t attempts;
    bool change;        /* it may have changed the cluster */
    bool is_strong;     /* it was known to go to a strong bucket */
    bool was_in_doubt;  /* write: an attempt's outcome was unknown */
    bool may_be_second; /* write: REPEAT may have stored it twice */
    bool is_write;
    bool is_simplified;          /* match: it was repeated without what a node of 0.3 refuses */
    uint32_t item;               /* TXN: 1 + the index of the item that a failure is about; or 0 */
    struct txn_id_sender sender; /* TXN */
    const struct wire_request *asked;     /* as sent last; what it points to is gone */
    const struct wire_response *response; /* on success */
    quoit_callback callback;
    session_take take;
    void *ctx, *told;
};

enum session_action_type {
    SESSION_CONNECT, /* conn, address: report with session_hello or session_lost */
    SESSION_CLOSE,   /* conn: close it and report nothing; the session has forgotten it */
    SESSION_SEND,    /* conn, slot: call session_pack at once */
    SESSION_PROBE,   /* conn: call session_probe at once */
    SESSION_PING,    /* conn: call session_ping at once */
    SESSION_LOGIN,   /* conn: call session_login at once */
    SESSION_DONE     /* done */
};

struct session_action {
    enum session_action_type type;
    uint32_t conn, slot;
    const char *address;
    struct session_done done;
};

struct session_slot;

struct session {
    uint32_t common_flags; /* SESSION_LIVE_ONLY, if all requests have it */
    uint64_t mirror;       /* of the requests that are submitted from now on */
    struct session_config config;
    struct pool pool;
    struct route *route;
    uint32_t *member_target; /* of the route: member index -> target */
    struct map_cache maps;
    struct session_slot *slots;
    uint32_t n_slots, n_used;     /* slots from n_used on have never been taken */
    struct session_slot **by_key; /* n_slots chains, or NULL: see session_workers.c */
    struct pool_list free, wait, done;
    size_t bytes;                    /* held by requests */
    uint32_t n_pending, n_pages;     /* n_pages: those with SESSION_PAGE */
    uint32_t dirty_head, dirty_tail; /* connections with an action to hand out */
    uint64_t wake_ms;
    uint64_t next_tick_ms;     /* no tick runs before this time */
    struct wire_id cluster_id; /* zero: none met yet */
    uint32_t ring_seed;        /* of that cluster; 0: not told */
    uint64_t hlc, epoch_seen;
    struct bucket_cache bucket_cache;
    struct hlc_estimate hlc_estimate;
    /* For each item of the transaction that was answered last: it is a put that does not look at
     * its key. The items themselves are gone when the answer is handed out. */
    bool is_blind[LIMIT_TXN_ITEMS];
    uint32_t last_home; /* that a node has recommended for a transaction */
    uint64_t id_state;  /* of the generator of ids */
    uint64_t n_submitted;
    uint32_t repeat_credit; /* retry budget after OVERLOADED, counted in successes */
    uint64_t bulk_ms; /* of the last success with SESSION_BULK; 0: none since such a call began */
    uint64_t ring_next_ms; /* the ring is not fetched before this time */
    bool ring_fetching, ring_wanted, closed;
    uint32_t rotor;
    struct ranking ranking;
    struct hot_keys hot;
    uint64_t credentials; /* grows when the password or the files of TLS change */
    struct login login;
    struct buffer_pool buffer_pool; /* the edge uses them too */
    struct session_done local;      /* see ../local_reads.h; without `take` there is none */
};

/* Whom a connection with TLS must reach: either a host or a name is set. */
struct session_expect {
    char host[LIMIT_ADDRESS_BYTES + 1], name[LIMIT_NAME_BYTES + 1];
    struct wire_id cluster; /* zero: any */
};

/* 0 or -ERR_NO_MEMORY; session_deinit accepts a half-built session. */
int session_init(struct session *s, const struct session_config *config);
void session_deinit(struct session *s);
int session_add_endpoint(struct session *s, struct slice address);

/* False if a request with these bytes of key and value would be refused with -ERR_FULL. */
bool session_has_room(const struct session *s, size_t bytes);

/* ---- events ---- */
/* Copies the request. 0, -ERR_FULL, -ERR_CLOSED, -ERR_NO_MEMORY, -ERR_KEY_EMPTY, -ERR_KEY_TOO_LARGE
 * or -ERR_VALUE_TOO_LARGE; -ERR_BAD_REQUEST for SESSION_TWO_RETIRED. */
int session_submit(struct session *s, uint64_t now_ms, const struct session_request *req);
/* Forgets the requests of this owner, which have a `take`. It is not called, and their replies are
 * ignored. */
void session_withdraw(struct session *s, const void *owner);
/* Fetches the ring soon, unless the session is direct. */
void session_ring_want(struct session *s, uint64_t now_ms);
/* Ends the requests that have this callback, and this ctx unless it is NULL: as DONE, with CLOSED
 * or UNKNOWN_OUTCOME. */
void session_stop(struct session *s, uint64_t now_ms, quoit_callback callback, const void *ctx);
/* Call when the socket is connected: appends the Hello to send. is_private: the connection has TLS,
 * or leads to a loopback address. */
int session_hello(struct session *s, uint32_t conn, bool is_private, struct buf *out);
/* False: the address is no endpoint, and the ring does not name it any more. */
bool session_expect(const struct session *s, uint32_t conn, struct session_expect *ret);
/* TLS has failed, for this reason. Takes the place of session_lost. */
void session_tls_failed(struct session *s, uint64_t now_ms, uint32_t conn, const char *why);
/* The files of TLS have changed. */
void session_note_files(struct session *s);
/* Logs in with another password from now on. It must be valid (login_credentials.h). */
void session_use_password(struct session *s, uint64_t now_ms, struct slice password);
/* Connecting failed, or the other side closed or broke the connection. */
void session_lost(struct session *s, uint64_t now_ms, uint32_t conn, const char *reason);
/* Bytes arrived. */
void session_received(struct session *s, uint64_t now_ms, uint32_t conn);
/* Call before session_answer for a reply whose id is SESSION_PING_ID or higher, with the time since
 * the connection's last session_hello or session_ping. */
void session_timed(struct session *s, uint64_t now_ms, uint32_t conn,
                   const struct wire_response *res, uint64_t round_trip_us);
/* Handles one reply. 1: *ret is a finished request (its callback may submit); 0: no request to hand
 * out; negative: protocol error, the caller must call session_lost. */
int session_answer(struct session *s, uint64_t now_ms, uint32_t conn,
                   const struct wire_response *res, struct session_done *ret);
/* The edge's write buffer is full: the connection gets no SEND until `blocked` is false again. */
void session_block(struct session *s, uint32_t conn, bool blocked);
void session_tick(struct session *s, uint64_t now_ms);
/* Ends all requests as DONE, with CLOSED or UNKNOWN_OUTCOME, and refuses new ones. */
void session_close(struct session *s);

/* ---- actions ---- */
bool session_next(struct session *s, uint64_t now_ms, struct session_action *ret);
/* Appends the frame of a SEND. 0, or a negative error, with which the request is then DONE. */
int session_pack(struct session *s, uint64_t now_ms, uint32_t slot, struct buf *out);
/* Appends the ping of a PROBE. 0 or -ERR_NO_MEMORY. */
int session_probe(struct buf *out);
/* Appends the frame of a PING. 0 or -ERR_NO_MEMORY. */
int session_ping(struct session *s, uint64_t now_ms, uint32_t conn, struct buf *out);
/* Appends the frame of a LOGIN, which the caller wipes after use. 0 or -ERR_NO_MEMORY. */
int session_login(const struct session *s, struct buf *out);
/* A random number, never 0. */
uint64_t session_next_id(struct session *s);
/* True if a connection may have an action pending. */
bool session_has_to_send(const struct session *s);
/* Time in ms at which session_tick is due, or SESSION_WAIT_FOREVER. */
uint64_t session_deadline(const struct session *s);

/* A call with many requests begins. Earlier successes give it no patience with a limit, unless the
 * program's flags say that it goes on with that work. */
static inline void session_begin_bulk(struct session *s, uint32_t flags)
{
    if (!(flags & SESSION_BULK))
        s->bulk_ms = 0;
}

#endif
