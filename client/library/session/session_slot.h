/* session_slot: a request's slot, and the functions that the session's files share. Private to
 * those files. */
#ifndef QUOIT_CLIENT_SESSION_SLOT_H
#define QUOIT_CLIENT_SESSION_SLOT_H

#include "client/library/session/session.h"

enum slot_state {
    SLOT_FREE = 0,
    SLOT_WAIT,
    SLOT_QUEUED,
    SLOT_FLIGHT,
    SLOT_DONE
};

struct session_slot {
    uint32_t next, prev;
    uint32_t generation;
    uint8_t state; /* enum slot_state */
    bool lost;     /* write: an earlier attempt may have been stored */
    bool late;     /* write: the last attempt reached its node after `until` */
    bool delayed;  /* WAIT: stays until attempt_ms, even if a connection comes up */
    bool has_token;
    bool change;       /* it may change the cluster */
    bool wide;         /* has waited too long for a connection: try all nodes */
    bool dials_second; /* WAIT: attempt_ms is the time for one more connection, not for all */
    bool is_strong;    /* the rules of session_strong_retry.c apply; decided when it is packed */
    bool is_anew;      /* strong write: begun again with a new id */
    bool is_long_poll; /* its node keeps it until there is news, so it does not load the network */
    bool is_hedged;    /* get: `first` is set */
    /* As in struct session_done. */
    bool is_simplified;
    uint32_t flags, lane;
    uint32_t attempts, no_quorum;
    uint32_t n_terms, n_unknown; /* answers TERM and UNKNOWN_OUTCOME */
    uint32_t n_limited;          /* refusals by a limit for a tenant */
    uint32_t n_overdue;          /* see SESSION_OVERDUE_MAX */
    uint32_t conn;  /* QUEUED, FLIGHT: its connection; else its last one, or POOL_NONE */
    uint32_t avoid; /* target of the last failed attempt, or POOL_NONE */
    uint32_t timeout_ms;
    uint32_t key_hash; /* 0: it has no key, or the session has no by_key */
    /* Its place in a chain of by_key. key_link points to the pointer to it; NULL: it is in none. */
    struct session_slot *key_next, **key_link;
    uint64_t token;
    uint64_t deadline_ms, sent_ms;
    uint64_t limited_ms; /* with n_limited: of the last such refusal */
    uint64_t attempt_ms; /* WAIT: when to choose again; else: when this attempt's share ends */
    uint64_t until;      /* write, FLIGHT: highest hlc that this attempt may get; 0: not known */
    uint64_t until_ms;   /* `until` on the client's clock */
    uint64_t above;      /* write: the highest hlc that lost attempts got or may get */
    uint64_t needs;      /* write: the `until` needed to pass a record dated in the future; or 0 */
    /* Points into `bytes`, but for a lent value. `attempt` is as sent last, with the doubts since;
     * id 0: it has none. */
    struct wire_request wire;
    struct txn_id_sender sender; /* TXN */
    uint32_t home_advice;        /* TXN: see retry_rule_home_advice */
    struct buf bytes;
    size_t size; /* bytes that `wire` points to */
    /* The attempt that a hedge has left, and whose reply counts unless conn is POOL_NONE. */
    struct {
        uint32_t conn, generation;
        uint64_t sent_ms;
    } first;
    struct pool_reading named; /* the mark that a leader has named for the next attempt */
    int code; /* positive error number: the last refusal, or the outcome when DONE */
    uint64_t limit, actual;
    uint32_t item; /* of that refusal, as in struct wire_error */
    char text[SESSION_TEXT_BYTES];
    quoit_callback callback;
    session_take take;
    void *ctx, *told;
};

static inline bool slot_has_stamp(const struct session_slot *r)
{
    return r->wire.op == OP_DELETE && r->wire.u.stamp;
}

static inline bool slot_asks_outcome(const struct session_slot *r)
{
    return r->wire.op == OP_TXN && r->wire.u.txn.n_items == 0;
}

/* A delete with a stamp has the same effect whenever and however often it arrives, so it is retried
 * like a read, but in a strong bucket like any write. So is the question for a transaction's
 * outcome. */
static inline bool slot_is_write(const struct session_slot *r)
{
    if (r->wire.op == OP_TXN)
        return wire_txn_writes(&r->wire.u.txn);
    return (op_writes(r->wire.op) && (!slot_has_stamp(r) || r->is_strong)) || r->change;
}

/* A change of the cluster is never repeated: the repeat would be a second change, or be refused
 * although the first attempt succeeded. */
static inline bool slot_may_repeat(const struct session_slot *r)
{
    return !slot_is_write(r) || r->is_strong || (!r->change && (r->flags & SESSION_REPEAT));
}

/* True if a request in flight may be retried. A write without `until` may not: its node could stamp
 * it at any later time. */
static inline bool slot_may_move(const struct session_slot *r)
{
    return slot_may_repeat(r) && (!slot_is_write(r) || r->is_strong || r->until);
}

/* True if pings tell whether its node is silent (session_strong_retry.c). A `changes` waits for
 * news, so the time that it takes tells nothing. */
static inline bool slot_is_watched(const struct session_slot *r)
{
    return r->is_strong || r->wire.op == OP_CHANGES;
}

/* The attempts that tell of trouble: those that a limit has refused do not. */
static inline uint32_t slot_n_tries(const struct session_slot *r)
{
    return r->attempts - r->n_limited;
}

/* The request's share: how long one attempt may take before another node is tried. */
static inline uint32_t slot_share_ms(const struct session_slot *r)
{
    return r->timeout_ms < SESSION_ATTEMPT_SHARE ? 1 : r->timeout_ms / SESSION_ATTEMPT_SHARE;
}

/* True if the connection can take another request in flight. */
static inline bool conn_has_room(const struct pool_conn *c)
{
    return c->state == POOL_UP && !c->blocked && c->flight.n < SESSION_CONN_FLIGHT_MAX &&
           (c->flight.n == 0 || c->flight_bytes < c->flight_bytes_max);
}

/* The hlc that a write must exceed: the highest that this handle has seen, or that lost attempts of
 * `r` may get. The latter is left out if a record dated in the future was in their way: no node
 * adopts such a time, and every write is stamped above that record anyway. */
static inline uint64_t slot_hlc_after(const struct session *s, const struct session_slot *r)
{
    return r->above > s->hlc && !r->needs ? r->above : s->hlc;
}

/* ---- session.c: the life of a request ---- */

/* Moves the slot to the list of `state`. Sets its connection unless `conn` is POOL_NONE. */
void slot_move(struct session *s, struct session_slot *r, enum slot_state state, uint32_t conn);
/* Makes session_tick due at `ms` at the latest. */
void slot_wake_at(struct session *s, uint64_t ms);
void slot_free(struct session *s, struct session_slot *r);
/* Fills *ret with the request's callback and code 0, and frees the slot. */
void slot_finish(struct session *s, struct session_slot *r, struct session_done *ret);
/* Fails the request; session_next hands it out as DONE. `text` may be the slot's own. */
void slot_fail(struct session *s, struct session_slot *r, int code, const char *text);
/* Retries after delay_ms, if the deadline allows. */
void slot_retry(struct session *s, struct session_slot *r, uint64_t now_ms, uint32_t delay_ms);
/* Like slot_retry, but prefers another node. */
void slot_again(struct session *s, struct session_slot *r, uint64_t now_ms, uint32_t delay_ms);
/* Notes that the current attempt of a write may have been stored, or may still be. Returns the ms
 * to wait until the next attempt is sure to get a higher version. */
uint32_t slot_doubt(struct session_slot *r, uint64_t now_ms);
/* Gives up the attempt in flight, after a lost connection or at the end of its share. Retries the
 * request if that is allowed. */
void slot_lose(struct session *s, struct session_slot *r, uint64_t now_ms);
/* The time-out in ms to send to the node: a little less than the time left, so that the node's
 * error reply arrives before the client's timer fires. */
uint32_t slot_told_ms(const struct session_slot *r, uint64_t now_ms);
void session_route_waiting(struct session *s, uint64_t now_ms);
/* Chooses a connection anew for each request queued on a silent one: none of them was sent. */
void session_route_queued(struct session *s, uint64_t now_ms, struct pool_conn *c);

/* session_answer.c: closes a connection from our side, because it is silent or unusable. */
void session_drop(struct session *s, uint64_t now_ms, uint32_t conn, const char *reason);
/* Gives the requests of a connection that the pool has just ended to other connections. */
void session_reroute(struct session *s, uint64_t now_ms, uint32_t conn);
/* Keeps a refusal, as the outcome if no better one comes. */
void slot_note_refusal(struct session_slot *r, const struct wire_error *e);
/* The pause after the refusal that was kept. */
uint32_t slot_pause_ms(struct session *s, const struct session_slot *r);

/* session_choose.c: returns the connection to use now, and starts connecting to better nodes. With
 * POOL_NONE, *ret_wake is the time to choose again, or 0 if every node has failed already. */
uint32_t session_choose(struct session *s, struct session_slot *r, uint64_t now_ms,
                        uint64_t *ret_wake);
/* The owners of the request's partition by the route, which must exist. Returns how many. */
uint32_t session_owners(const struct session *s, struct session_slot *r,
                        struct route_owner ret[LIMIT_SLOTS_MAX]);
/* A request has found no connection: keeps a node's refusal of one as its own, if there is any. */
void session_blame(struct session *s, struct session_slot *r, uint64_t now_ms);
/* True if another node than the request's has a usable connection. Starts no connection. */
bool session_has_other(struct session *s, const struct session_slot *r, uint64_t now_ms);
/* A usable connection with an empty queue and room in flight, or POOL_NONE. */
uint32_t session_choose_free(struct session *s, struct session_slot *r, uint64_t now_ms);
/* Starts connecting to the request's other candidate nodes. True if one of them is CONNECTING. */
bool session_start_others(struct session *s, struct session_slot *r, uint64_t now_ms);
/* Starts connecting, unless the connection is open or its target is backing off. */
void session_start(struct session *s, uint32_t conn, uint64_t now_ms);
/* session.c: notes that connection `conn` has an action to hand out. */
void session_mark(struct session *s, uint32_t conn);

/* ---- session_workers.c: a connection for each worker ---- */

/* False if an optional connection has not reached the worker that it was opened for. */
bool workers_hello_fits(const struct session *s, uint32_t conn,
                        const struct wire_hello_result *hello);
/* After pool_note_hello. May move the target's connections. */
void workers_note_hello(struct session *s, uint32_t conn, const struct wire_hello_result *hello);
uint32_t workers_hash_key(const struct session_slot *r);
/* Which of the target's connections the request takes: the main one, or one that is UP. */
uint32_t workers_conn_for(const struct session *s, const struct session_slot *r, uint32_t target);
/* The target of the latest unfinished write of this key, or POOL_NONE. */
uint32_t workers_target_of_write(const struct session *s, uint32_t key_hash);
/* A request with a key_hash has been QUEUED. Opens the connection that it lacks, if that pays. */
void workers_note_queued(struct session *s, struct session_slot *r, uint64_t now_ms);
/* A request with a key_link is no longer QUEUED or in FLIGHT. */
void workers_forget(struct session_slot *r);
/* The node has ended an optional connection with a goodbye. Its requests move, in order. */
void workers_goodbye(struct session *s, uint64_t now_ms, uint32_t conn);

/* ---- session_nearest.c: the order of a key's owners ---- */

/* NULL if the member has no target. */
static inline struct node_timing *timing_of_member(const struct session *s, uint32_t member)
{
    uint32_t target = s->member_target[member];

    return target == POOL_NONE ? NULL : &s->pool.targets[target]->timing;
}

void nearest_init(struct session *s);
void nearest_deinit(struct session *s);
/* The members or their targets have changed. */
void nearest_note_ring(struct session *s, uint64_t now_ms);
/* A node's distance, lateness or slow flag has changed. Needs a route. */
void nearest_rank(struct session *s, uint64_t now_ms);
/* Fills the partition's entry of ranking.best. False if it has no owner. */
bool nearest_find_best(const struct session *s, uint32_t partition);
/* The write has been acknowledged. */
void nearest_note_write(struct session *s, struct session_slot *r, uint64_t now_ms);
/* The target that has just acknowledged a write of the request's record, or POOL_NONE. */
uint32_t nearest_writer(const struct session *s, const struct session_slot *r, uint64_t now_ms);
/* True if the get in flight is with a node that had just taken a write of its key. */
bool nearest_follows_write(const struct session *s, const struct session_slot *r);
/* Sorts the owners by preference, and returns how many are equally best. primary: its slot. */
uint32_t nearest_order(const struct session *s, const struct session_slot *r, uint32_t primary,
                       struct route_owner *owners, uint32_t n_owners, uint64_t now_ms);

/* ---- session_ping.c: distances ---- */

/* A CONNECT is handed out. If it is the first and takes long, ping_tick dials all endpoints. */
void ping_note_dial(struct session *s, uint64_t now_ms);
void ping_tick(struct session *s, uint64_t now_ms);
/* Sends the pings that are due. Call from ranking.ping_ms on, with a route. */
void ping_nodes(struct session *s, uint64_t now_ms);
void ping_at(struct session *s, struct node_timing *n, uint64_t at_ms);

/* ---- session_late.c: late nodes ---- */

/* The request in flight has got a reply, after ranking.note_ms or more. */
void late_note_reply(struct session *s, struct session_slot *r, uint64_t now_ms);
/* It has got none within its share, although its node is not silent. */
void late_note_unanswered(struct session *s, struct session_slot *r, uint64_t now_ms);
/* A ping is sent; its reply has come after `us`, which is not in the node's distance yet. */
void late_note_ping(struct session *s, struct node_timing *n, uint64_t now_ms);
void late_note_pong(struct session *s, struct node_timing *n, uint64_t now_ms, uint32_t us);
void late_tick(struct session *s, uint64_t now_ms);

/* ---- session_hedge.c: gets at a silent node ---- */

/* A get is sent. The only pending request puts the time off, so that lone gets cause no tick. */
static inline void hedge_watch(struct session *s, uint64_t now_ms)
{
    if (s->n_pending == 1 || s->ranking.hedge_ms > now_ms + TIMING_DELAY_MS)
        s->ranking.hedge_ms = now_ms + TIMING_DELAY_MS;
}

/* Call from ranking.hedge_ms on. */
void hedge_tick(struct session *s, uint64_t now_ms);
/* Bytes have come from a node with probed_ms. */
void hedge_note_bytes(struct session *s, struct node_timing *n, uint64_t now_ms);
/* As late_note_reply. */
void hedge_note_reply(struct node_timing *n, const struct session_slot *r, uint64_t now_ms);
/* Sees each reply for a slot with is_hedged first, and may put the slot in flight on its first
 * connection again. True: it has done so because this is the first attempt's result. */
bool hedge_takes_reply(struct session *s, uint32_t conn, struct session_slot *r,
                       const struct wire_response *res);

/* ---- session_copy.c ---- */

/* Copies the request. 0, -ERR_NO_MEMORY or -ERR_BAD_REQUEST. */
int slot_fill(struct session *s, struct session_slot *r, const struct session_request *req);
/* Makes the slot one that has had no attempt. */
void slot_reset(struct session_slot *r, uint64_t now_ms, uint32_t timeout_ms);

/* ---- session_cutover.c: buckets whose names have passed to copies ---- */

/* Turns the program's ids into those to send. -ERR_BAD_REQUEST: one request cannot say that. */
int cutover_aim(const struct session *s, struct session_slot *r);
/* Sends a request that was refused with SWITCHED to the successor, or fails it. */
void cutover_refused(struct session *s, uint64_t now_ms, struct session_slot *r,
                     const struct wire_response *res);

/* ---- session_login.c: logins, and nodes that refuse them ---- */

/* The node has answered the Hello: brings the connection up, or begins its login. */
void login_greeted(struct session *s, uint64_t now_ms, uint32_t conn);
/* Lets the next connections of this connection's target log in. */
void login_take_turns(struct session *s, uint64_t now_ms, uint32_t conn);
/* Handles the reply to a login. 0, or -ERR_BAD_REQUEST: none was sent. */
int login_answered(struct session *s, uint64_t now_ms, uint32_t conn,
                   const struct wire_response *res);
/* Sees a refusal of a connection as a whole first. True if it has ended the connection. */
bool login_conn_refused(struct session *s, uint64_t now_ms, uint32_t conn,
                        const struct wire_error *e);
/* Retries or fails a request in flight whose refusal, LOGIN, has been kept. */
void login_request_refused(struct session *s, uint64_t now_ms, struct session_slot *r);
/* The request with SESSION_OWN_PASSWORD ends with this positive error number, or 0. */
void login_change_ended(struct session *s, uint64_t now_ms, int code);

/* ---- session_strong_retry.c: strong buckets ---- */

/* Before a request is packed: sets is_strong, `attempt`, and with an attempt `until`. */
void strong_prepare(struct session *s, struct session_slot *r, uint64_t now_ms);
/* Before a transaction is packed: notes who sends it. Fails a repeat or a question about attempts
 * of another user or cluster, which the node would not find, and returns that error. */
int strong_check_sender(struct session *s, struct session_slot *r);
/* The kinds have changed: writes in flight may turn out to be strong. */
void strong_note_buckets(struct session *s);
/* Sets the time at which a request in flight needs strong_tick. */
void strong_watch(struct session *s, struct session_slot *r);
/* Probes a quiet connection, and leaves a silent one. */
void strong_tick(struct session *s, struct session_slot *r, uint64_t now_ms);
/* The attempt in flight gets no answer, so it is in doubt. */
void strong_doubt(struct session_slot *r);
/* Sees every refusal first. True if it has retried or failed the request. */
bool strong_refused(struct session *s, uint64_t now_ms, struct session_slot *r,
                    const struct wire_error *e);
void strong_answered(struct session *s, uint64_t now_ms, const struct session_slot *r,
                     const struct wire_response *res);
/* Sets the text of a write that ends in doubt after the failure `code`, whose own text may claim
 * that nothing was written. */
void strong_tell_doubt(struct session_slot *r, int code);

/* The hidden bucket that a lookup in a global index reads; 0 for any other request. */
static inline uint32_t slot_entries(const struct wire_request *req)
{
    return req->op == OP_SCAN && req->u.scan.question ? req->u.scan.question->entries : 0;
}

#endif
