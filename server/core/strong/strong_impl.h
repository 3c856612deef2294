/* strong_impl: declarations shared by the files in this folder. */
#ifndef QUOIT_CORE_STRONG_IMPL_H
#define QUOIT_CORE_STRONG_IMPL_H

#include "server/core/request/op.h"
#include "server/core/strong/key_table.h"
#include "server/core/strong/strong.h"

/* An operation is given up after this many rounds: a message id has 8 bits for the round. */
#define STRONG_ROUNDS_MAX 250u

/* This worker's leadership of one partition. */
struct term {
    uint64_t number;         /* the term that it has won; 0: none, or it has ended */
    uint32_t fence;          /* the term holds only under this fence version */
    uint64_t incarnation;    /* and only for this incarnation of our slot */
    uint64_t stamp;          /* the highest stamp that it has made, or heard of */
    uint64_t heard;          /* the next term must lie above this */
    bool is_forced;          /* a client's repeat needs the next term: it is not dated back */
    bool is_electing;        /* an operation is in ELECT */
    bool is_stalled;         /* our own disk did not answer in the last election */
    uint32_t n_duels;        /* terms and elections in a row that were lost within moments */
    uint32_t n_silences;     /* elections in a row that timed out */
    uint64_t elected_ms;     /* when the last election began */
    uint64_t rest_ms;        /* no election begins before this time */
    uint64_t handover_ms;    /* nor before this one: handover.c */
    uint64_t handover_epoch; /* of the ring that has caused that delay */
    struct list waiting;     /* operations in TERM; `next` is NULL before the first use */
};

struct strong {
    struct term *terms; /* [LIMIT_PARTITIONS_MAX], made at the first use */
    struct key_table keys;
    struct list lingering;   /* steps that wait for another write: txn_steps.c */
    uint64_t n_arrived;      /* requests that were queued here */
    uint32_t n_reservations; /* in a key's queue here, or handed to another leader */
};

static inline uint32_t strong_majority(const struct op *op)
{
    return quorum_need(LEVEL_QUORUM, op->entry.n_counted);
}

static inline bool strong_is_step(const struct op *op)
{
    return op->strong.update.kind >= UPDATE_LOOK && op->strong.update.kind <= UPDATE_CLOSE;
}

/* The reservation that a TAKE passes, or that a LOOK makes or renews; else 0. */
static inline uint64_t strong_reservation(const struct op *op)
{
    return strong_is_step(op) ? (uint64_t)op->strong.update.amount : 0;
}

/* True for a step that waits until it can lock or reserve the key. */
static inline bool strong_waits_turn(const struct op *op)
{
    return op->strong.update.waits &&
           (op->strong.update.kind == UPDATE_TAKE || strong_reservation(op));
}

/* True for a LOOK that waits to reserve the key. */
static inline bool strong_reserves(const struct op *op)
{
    return op->strong.update.kind == UPDATE_LOOK && strong_waits_turn(op);
}

/* False for a step: it may be sent again and judged anew, like a read. */
static inline bool strong_writes(const struct op *op)
{
    return update_kind_writes(op->strong.update.kind) || op->strong.update.kind == UPDATE_TXN;
}

static inline bool strong_update_is_watch(const struct wire_update *update)
{
    return update->kind == UPDATE_GET && update->condition == IF_UNCHANGED;
}

static inline bool strong_is_watch(const struct op *op)
{
    return strong_update_is_watch(&op->strong.update);
}

static inline bool strong_writes_to_all(const struct op *op)
{
    return strong_writes(op) && op->level == LEVEL_ALL;
}

/* True if the request's outcome depends on a record that some slot may hold: its own round has
 * failed, or it has joined the batch of another request. */
static inline bool strong_is_carried(const struct op *op)
{
    return !version_is_none(op->strong.open);
}

/* True if that record has the client's write in it. The request must not be refused then. */
static inline bool strong_is_open(const struct op *op)
{
    return strong_is_carried(op) && op->strong.changes;
}

/* True if the write must ask a full slot for its reserve. A deletion gets that anyway. */
static inline bool strong_needs_reserve(const struct wire_update *update, bool is_spared)
{
    return is_spared && update->kind != UPDATE_DELETE;
}

/* The deletion of a value that has expired. It has no version. */
static inline struct state strong_tombstone(const struct state *expired)
{
    return (struct state){.kind = STATE_STRONG,
                          .deleted = true,
                          .origin = expired->origin,
                          .request_id = expired->request_id};
}

/* ---- strong.c ---- */

/* Queues the operation in worker.runnable: it goes on before this step of the worker ends. */
void strong_wake(struct worker *w, struct op *op);
/* Takes the operation out of its key's queue, if it is in one, and wakes the next. */
void strong_leave_key(struct worker *w, struct op *op);
/* Asserts what holds of a key and its queue between two steps of the worker. Only for tests, since
 * it walks the queue, and a malformed message can break T10. */
void strong_key_invariant(const struct worker *w, const struct strong_key *key);

/* ---- answer.c ---- */

/* Converts a result to the response to a request of this kind. */
void answer_fill_response(enum wire_op kind, const struct wire_update_result *r,
                          struct wire_response *res);
/* Each of these ends the operation. */
void answer_with(struct worker *w, struct op *op, const struct wire_lead_reply *reply,
                 struct effects *out);
void answer_result(struct worker *w, struct op *op, const struct wire_update_result *result,
                   struct effects *out);
/* Refuses with `err`, or says "unknown" if the client's write is open. */
void answer_error(struct worker *w, struct op *op, int err, struct effects *out);
/* Answers UNKNOWN_OUTCOME. With a text `why` that is final; with NULL the client may repeat. */
void answer_unknown(struct worker *w, struct op *op, const char *why, struct effects *out);
/* Refuses an attempt, and names a mark with which it can be sent again. */
void answer_mark(struct worker *w, struct op *op, uint64_t mark, struct effects *out);
/* Tells the worker that has handed the request here that it was not begun. */
void answer_not_begun(struct worker *w, struct addr to, uint64_t id,
                      const struct wire_replica *replica, int err, struct effects *out);
/* Gives an answer to the part of this worker that owns the cookie. */
void answer_inside(struct worker *w, uint64_t cookie, const struct wire_lead_reply *reply,
                   struct effects *out);

/* ---- route.c ---- */

void route_choose(struct worker *w, struct op *op, struct effects *out);
void route_recv(struct worker *w, struct op *op, uint32_t slot, const struct wire_peer *msg,
                struct effects *out);
void route_review(struct worker *w, struct op *op, struct effects *out);
/* For a queued operation with op_is_own: true if this worker goes on leading it, in the row that
 * its key has now. */
bool route_stays(struct worker *w, struct op *op);
/* True if `--lead` prefers another node that is up, and the request can still go there. */
bool route_has_lost_lead(const struct worker *w, const struct op *op);
/* This node cannot lead the queued operation, because of `err`: another may. */
void route_pass(struct worker *w, struct op *op, int err, struct effects *out);
/* Begins an operation for the oldest wish in worker.settles. */
void route_settle(struct worker *w, struct effects *out);

/* ---- leader_election.c ---- */

/* The entry of a partition for which an operation has been queued. */
struct term *election_term_of(const struct worker *w, uint32_t partition);
bool election_prepare(struct worker *w,
                      uint32_t partition); /* makes that entry; false: no memory */
/* The term in which this worker leads the partition under this fence version; 0: none. */
uint64_t election_term_held(const struct worker *w, uint32_t partition, uint32_t fence);
/* Ends the term `number`, if that is the present one. */
void election_end_term(struct worker *w, uint32_t partition, uint64_t number);
/* Notes that some slot serves no term below `lowest`. Ends our term if it is lower. */
void election_heard(struct worker *w, uint32_t partition, uint64_t lowest);
/* Lets the operation wait for a term, and begins an election if none is under way. */
void election_take(struct worker *w, struct op *op, struct effects *out);
void election_review(struct worker *w, struct op *op, struct effects *out);
/* Ends the election of the operation without a result. */
void election_abandon(struct worker *w, struct op *op);
/* election_now: the time, as an hlc. election_latest_mark: the highest mark that a client may send
 * now. */
uint64_t election_now(const struct worker *w);
uint64_t election_latest_mark(const struct worker *w);
/* True if an attempt with this mark may be carried out in the term. mark 0: it has none. */
bool election_fits_mark(const struct worker *w, uint64_t term, uint64_t mark);
/* The next version of the present term, with a stamp above `above`. */
struct version election_stamp(struct worker *w, uint32_t partition, uint64_t above);

/* ---- round.c ---- */

enum round_state {
    ROUND_OPEN,
    ROUND_WON, /* op.need slots have agreed; others may still answer */
    ROUND_LOST
};

/* Begins a round under op.entry. Call round_go_on next. */
void round_begin(struct worker *w, struct op *op, enum op_stage stage, uint64_t term,
                 uint32_t need);
void round_recv(struct worker *w, struct op *op, uint32_t slot, const struct wire_peer *msg);
/* True if the slot has agreed, and the round goes on as before: it needs no round_go_on. */
bool round_only_waits(const struct op *op, uint32_t slot);
/* Follows the ring, sends what is due, and arms the timer, for `latest_ms` at the latest. */
enum round_state round_go_on(struct worker *w, struct op *op, uint64_t latest_ms,
                             struct effects *out);
/* Why a round was lost: ERR_TERM if a new term may help. */
int round_refusal(const struct worker *w, const struct op *op);
/* Returns the operation to the head of its queue, and wakes it. */
void round_end(struct worker *w, struct op *op);

/* ---- quorum_read.c ---- */

/* Finds the chosen record of the key or, if that is known, only confirms the term. */
void quorum_read_start(struct worker *w, struct op *op, uint64_t term, bool is_known,
                       struct effects *out);
/* Keeps the record of a reply. False: there is no room for it. */
bool quorum_read_keep(struct worker *w, struct op *op, uint32_t slot, const struct wire_peer *msg);
void quorum_read_review(struct worker *w, struct op *op, struct effects *out);

/* ---- lock_wait.c ---- */

/* Counts a reservation that is about to be queued or handed on. False: too many wait already. */
bool lock_wait_count_reservation(struct worker *w);
/* For any operation that leaves a key's queue, or the stage HANDED. */
void lock_wait_uncount_reservation(struct worker *w, const struct op *op);
/* True if the record is an intent of the step's own pass. */
bool lock_wait_is_own(const struct op *op, const struct state *record);
/* True if another transaction's reservation of the key still applies to the request. */
bool lock_wait_is_reserved(const struct worker *w, const struct op *op);
/* True if the request has to wait for the end of an intent or a reservation. known: a copy of the
 * key's record, or NULL. */
bool lock_wait_stops(const struct worker *w, const struct op *op, const struct blob *known);
/* Lets the first request of a queue wait for that. */
void lock_wait_wait(struct worker *w, struct op *op, struct blob *known, struct effects *out);
/* Gives the key to the reservation of this LOOK. False: a write goes first, and the LOOK waits. */
bool lock_wait_reserve(struct worker *w, const struct op *look);
/* True if the request is a coordinator's sign of life, and has been noted without a place in the
 * queue. Its answer is not read. */
bool lock_wait_takes_sign(struct worker *w, struct strong_key *key, const struct op *sign);
/* For a request that was queued behind others: lets it pass those that it may. */
void lock_wait_enqueued(struct worker *w, struct op *op);
/* True if the coordinator of the TAKE is silent: its intent would be barred at once. */
bool lock_wait_is_forsaken(const struct worker *w, const struct op *take);
/* Notes the intent that the TAKE has written, in op.state. */
void lock_wait_begin(const struct op *take);
/* Gives the key's known intent its whole time again. */
void lock_wait_renew(const struct worker *w, struct strong_key *key);

/* ---- txn_steps.c ---- */

void txn_steps_carry_out(struct worker *w, struct op *op, uint64_t term, struct blob *known,
                         struct effects *out);
/* For a waiting TAKE that has the APPLY of the known intent behind it: does both in one write.
 * False: the TAKE would write nothing, and has not begun. */
bool txn_steps_take_over(struct worker *w, struct op *op, struct blob *known, struct effects *out);

/* ---- leader.c ---- */

void leader_enqueue(struct worker *w, struct op *op, struct effects *out);
/* Only appends the operation to the key's queue. */
void leader_join_queue(struct worker *w, struct strong_key *key, struct op *op);
/* Takes the first operation of a key's queue one step further. */
void leader_step(struct worker *w, struct op *op, struct effects *out);
/* Writes the record of the copy anew in `term`; with `expires`, as a tombstone. */
void leader_restamp(struct worker *w, struct op *op, uint64_t term, struct blob *copy, bool expires,
                    struct effects *out);
/* Sends op.state, whose value lies in `holder`, to a majority in a round of its own. */
void leader_write(struct worker *w, struct op *op, struct blob *holder, struct effects *out);
void leader_review(struct worker *w, struct op *op, struct effects *out);
/* Ends the operation's ACCEPT without a result. */
void leader_abandon(struct worker *w, struct op *op);
/* Ends or passes on an operation whose round was lost because of `err`. */
void leader_give_up(struct worker *w, struct op *op, int err, struct effects *out);

/* ---- handover.c ---------------------------------------------------------------------------- */

/* A node with a newer ring has asked us to lead the partition, perhaps because of a new lead. */
void handover_expect(struct worker *w, uint32_t partition);

#endif
