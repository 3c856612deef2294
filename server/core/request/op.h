/* op: a client's request in flight, and what each slot has replied. Private to server/core.
 *
 * An operation lives in its worker's table from admission to its one reply. coordinator.c admits it
 * and passes it replies and timers; coordinator_put.c, _get.c and _scan.c decide. W stands for the
 * number of slots that the request's level needs (op.need).
 *
 * A message id names (operation index, generation, slot, round), so a reply to an operation that
 * has ended, or to an earlier round, matches nothing.
 */
#ifndef QUOIT_CORE_OP_H
#define QUOIT_CORE_OP_H

#include "proto/order_span.h"
#include "server/core/seam/core.h"

/* Time after which a get that fetches a value also asks another slot. The value may be large. */
#define COORDINATOR_FETCH_HEDGE_MS 50u
/* Time after which an unanswered request is sent again (harmless: a write keeps its version). If
 * twice the node's recent p95 is longer, that is used, because resending to a slow node slows it
 * further. The time doubles with each try, up to the maximum. */
#define COORDINATOR_RESEND_MS 250u
#define COORDINATOR_RESEND_MAX_MS 2000u
/* Pause before a retry after NOT_YET, OVERLOADED and the like. Doubles up to the maximum. */
#define COORDINATOR_RETRY_MS 1u
#define COORDINATOR_RETRY_MAX_MS 64u
/* Tries after which the pause for NOT_YET doubles, in a bucket's own partitions. After a split or a
 * merge the slots serve within a few syncs, and a doubled pause would double that wait. */
#define COORDINATOR_ROW_TRIES 3u
/* Minimum time between two TRACE_OVERLOADED. */
#define COORDINATOR_TELL_MS 1000u
/* Rounds of one put after which it is not stamped anew. Purge floors can supersede it
 * repeatedly. */
#define COORDINATOR_ROUNDS_MAX 8u
/* Time after the first ring during which requests wait for links instead of failing with NO_QUORUM.
 * Links come up within some round trips or, for a new member, once the others have that ring
 * too. */
#define COORDINATOR_MEET_MS 2000u

/* A key and value of up to this size together need no allocation. */
#define OP_INLINE_BYTES 256u
/* Room for the names of all slots' nodes, with commas and the final zero. */
#define OP_NAMES_BYTES (LIMIT_SLOTS_MAX * (LIMIT_NAME_BYTES + 2) + 1)

/* What a slot did for the operation's present round.
 *
 *     IDLE --ask--> ASKED --answer--> DONE        the answer counts
 *      ^              |------refusal--> RETRY --timer--> ASKED
 *      |              |------refusal--> REFUSED    for good (no space, clock ...)
 *      +--node up-- DOWN <--node down--+           not reachable; a write may have arrived (maybe)
 */
enum op_slot_phase {
    PHASE_IDLE,
    PHASE_ASKED,
    PHASE_DONE,
    PHASE_RETRY,
    PHASE_REFUSED,
    PHASE_DOWN
};

struct op_slot {
    uint8_t phase;   /* enum op_slot_phase */
    uint8_t outcome; /* put: enum wire_outcome once DONE */
    bool maybe;      /* put: the slot may hold this write, in some version */
    bool lost;       /* put: an earlier message went unanswered, so a refusal clears nothing */
    bool full;       /* get: asked for the whole state, not only its version */
    bool needed;     /* get, BACK: the slot is out of space, but the quorum needs it */
    bool late;       /* get: its reply is overdue (hedge.c) */
    uint8_t tries;
    uint16_t refusal;       /* REFUSED, RETRY: err number */
    uint64_t missing_bytes; /* refused with NO_SPACE: bytes that must be freed; 0: unknown */
    uint64_t asked_ms;
    struct quorum_answer answer; /* get: once DONE. put: version, when superseded */
};

/* A get may ignore the newest state if too few slots have space for it: coordinator_get.c. */
enum op_held {
    HELD_NOT_ASKED, /* the normal case */
    HELD_ASKED,     /* all slots are asked, to find the state that a majority holds */
    HELD_UNKNOWN    /* their replies did not show which state that is */
};

enum op_stage {
    STAGE_NEW,   /* admitted, not begun; between steps: a get that shares (coalesce.h) */
    STAGE_STAMP, /* put: waits for the clock; in worker.stamping */
    STAGE_WRITE, /* put: asked all slots */
    STAGE_READ,  /* get: collecting answers */
    STAGE_FETCH, /* get: the slot with the newest state sent only its version */
    STAGE_BACK,  /* get: writing the merged state back until W slots hold it */
    STAGE_SCAN,  /* collecting pages */
    STAGE_MEET,  /* not begun: it waits for this node's first links, or for epoch_read.h */
    STAGE_PATCH, /* scan: waits for the reads of the keys on which the pages differ */
    STAGE_TXN,   /* a transaction, whose steps are operations of their own (../txn/) */
    /* The stages of ../strong/: */
    STAGE_ROUTE,    /* a leader is to be chosen */
    STAGE_HANDED,   /* handed to the leader, on another node or worker */
    STAGE_QUEUED,   /* in the queue of its key, at the leader */
    STAGE_TERM,     /* first in that queue; waits for the leader's term */
    STAGE_PAUSED,   /* first in that queue; waits for its turn with a large value, or lingers */
    STAGE_HELD,     /* first in that queue; waits for the transaction that holds the key */
    STAGE_ELECT,    /* has asked all slots to promise a term */
    STAGE_QUESTION, /* has asked all slots what they hold */
    STAGE_ACCEPT    /* has sent a record to all slots */
};

struct scan_answer {
    struct blob *blob; /* holds records and their bytes */
    const struct wire_record *records;
    size_t n;
    struct purge_floor floor; /* closed: absent keys are deleted or expired up to it */
    struct slice cursor;      /* last store key that the slot has looked at; empty: all */
    uint64_t digest;          /* scan_confirm.h; 0: no slot was asked to confirm this page */
};

struct scan_route;
struct op_match;

/* What the page of a catch-up has besides (feed_catch_up.h). It lies in op.bytes. */
struct op_catch_up {
    struct wire_since since; /* its timeline is cleared once that cannot be used */
    struct wire_place places[LIMIT_SLOTS_MAX]; /* of the slots that are DONE */
    struct wire_source source;
    bool has_passed_over; /* a slot that is not on the timeline */
};

/* What a scan asks for. Its bytes lie in op.bytes. */
struct op_scan {
    struct slice cursor;
    struct range range;
    bool is_screened; /* these two as in struct wire_scan_request */
    struct slice only;
    uint32_t page_bytes, limit; /* of the page; never 0 */
    enum wire_gives gives;
    bool is_range;                /* the slots leave out what is not wanted */
    struct order_span keys;       /* partition keys; the coordinator leaves out the others */
    struct scan_route *aim;       /* NULL on the shared ring */
    struct op_catch_up *catch_up; /* NULL: it is none */
    struct op_match *match;       /* NULL: it has no program (scan_query.h) */
    bool asks_one;                /* the other slots wait for the first page */
    struct blob *kept;            /* holds the records of earlier rounds; not in op.bytes */
    uint64_t high;                /* a range delete's probe: the stamp that our clock must pass */
};

/* Who gets the reply of an operation on a strong key. */
enum op_asker {
    ASKER_CLIENT,
    ASKER_PEER,     /* the worker that has handed it here */
    ASKER_INTERNAL, /* a scan or upkeep of this worker; op.id is its cookie */
    ASKER_TXN       /* a part of ../txn/ in this worker: op_strong.inside */
};

/* Who waits for the answers to steps of transactions. The reply's bytes last only for the call. */
struct op_internal {
    void (*recv)(struct worker *w, struct op_internal *asker, const struct op *op,
                 const struct wire_lead_reply *reply, struct effects *out);
    const struct wire_txn_request *items; /* of a client's transaction: keys and kinds */
    struct blob *home;                    /* that it lies in, which its steps hold; or NULL */
};

/* Takes the reply to the worker's own request (internal_request.h). Its bytes last only for the
 * call. */
typedef void op_tell_fn(struct worker *w, uint64_t cookie, const struct wire_response *res,
                        struct effects *out);

struct strong_key;

/* What an operation on a strong key has besides the rest. A "copy" is a blob that holds a state and
 * its value (../strong/key_table.h). */
struct op_strong {
    struct list link;       /* in worker.runnable, or among those that wait for a term or linger */
    struct list in_key;     /* in the queue of `key` */
    struct strong_key *key; /* NULL: it is not queued here */
    struct wire_update update;
    struct slice value; /* of the request */
    struct wire_attempt attempt;
    uint8_t asker;                /* enum op_asker */
    struct op_internal *internal; /* ASKER_TXN; NULL: nobody. STAGE_TXN: the transaction */
    struct blob *home;            /* ASKER_TXN: a reference to inside->home */
    struct addr from;             /* PEER */
    struct wire_replica replica;  /* PEER: as it was addressed */
    uint8_t passed;               /* a bit for each slot whose node cannot lead */
    uint8_t n_waits, waited_ms;   /* for the node that is asked to lead now */
    uint8_t n_overtaken;          /* by steps that hold other keys, while it waits for this one */
    bool lacks_clock;             /* the last node that would not lead distrusts its clock */
    bool restamps;                /* ACCEPT: the record is not the client's write */
    bool is_spared;               /* full disks take its write, from their reserve */
    bool confirms;                /* QUESTION: the key is known, only the term is in question */
    bool wants_values;            /* QUESTION: of all slots, not only of our own */
    bool has_doubted;             /* QUESTION: a value lay below a floor; it was repeated */
    bool has_lingered;            /* it has waited for another write to share a sync with */
    bool has_asked;               /* a majority has answered its own question */
    bool meets_barrier;           /* a reply has said so: ../barrier/README.md */
    uint64_t epoch;               /* of the ring that op.entry is from */
    int refusal;                  /* why the client's write has failed, and is not tried again */
    uint64_t arrival;             /* its number among the requests that were queued here */
    uint64_t heard_ms;            /* TAKE: when its coordinator has last shown that it lives */
    uint64_t covers;              /* requests up to this number came before the round began */
    uint64_t term;                /* of the round */
    struct version open;          /* the record that carries it, while that may become chosen */
    bool changes;                 /* it was judged to change the key */
    bool is_chosen;               /* `open` is chosen: only the answer is left to give */
    bool is_on_all;               /* its write at `all` has been confirmed by all slots */
    int error;                    /* it was judged to fail with this error; 0: it has a result */
    struct wire_update_result result;    /* as it was judged */
    struct blob *shown;                  /* holds result.value */
    struct blob *found[LIMIT_SLOTS_MAX]; /* QUESTION: copies of the whole records that came */
    bool has_verdict; /* of a script that wrote nothing, on the record `judged` */
    struct version judged;
};

struct op_wait {
    enum slow_part part;
    uint32_t node; /* the replica or leader; UINT32_MAX: none */
};

/* Where the time of an operation has gone (slow_trace.h). */
struct op_delay {
    uint64_t ms[SLOW_PARTS];    /* up to open_ms */
    uint64_t open_ms, noted_ms; /* between these, it has waited for `wait`, in `round` */
    struct op_wait wait;
    uint8_t round;
    uint32_t longest_node; /* has been waited for longest */
    uint64_t longest_ms;
};

struct op {
    struct wheel_timer timer;
    struct list stamping; /* in worker.stamping while STAGE_STAMP */
    /* STAGE_NEW: a get in worker.gathered or in its asker's `sharers`. Later: in epoch_read. */
    struct list sharing;
    struct list sharers; /* get: the gets that wait for its reply (coalesce.h) */
    uint32_t generation;
    uint32_t next_free;
    bool used;
    bool spreads;      /* get: it prefers no primary (hedge.c) */
    bool is_strong;    /* of a strong bucket: `strong` is set */
    bool is_inside;    /* the worker has asked for itself: `tell` gets the reply */
    bool is_forwarded; /* it counts in worker.n_forwarded, not in ops_used */
    bool is_entry;     /* a write of an entry of a global index (global_index_entry.h) */
    bool cleans;       /* a get, as in struct wire_peer_get */
    bool any_type;     /* get: its client takes a hash or set too */
    bool is_stale;     /* its keys were retired or trashed since it began: pause_recv_ring */
    bool heeds_marks;  /* an archived period fails it. Only in scans and own buckets */
    uint8_t kind;      /* enum wire_op */
    uint8_t level;
    uint8_t stage; /* enum op_stage */
    uint8_t round; /* of stamps (put), of write-backs (get) */
    uint8_t need;  /* W */
    uint64_t conn, id, tag;
    uint64_t begun_ms, deadline_ms;
    uint64_t queued_ms; /* of a client's request, before it began */
    uint64_t watch_ms;  /* `delay` is kept from this time on; 0: it is kept */
    struct wire_id trace_id;
    uint32_t partition;
    uint64_t token;
    uint64_t placed_epoch; /* of the ring that these two are from; set only with op_is_own */
    uint64_t epoch_round;  /* of epoch_read.h that it needs; 0: none. Own buckets and mirrors */
    struct ring_entry entry;
    struct op_slot slots[LIMIT_SLOTS_MAX];
    struct key key;
    struct blob *bytes; /* key and value, unless they fit in `small` */
    size_t charged;     /* of worker.inflight_bytes */
    bool first_hand;    /* put: stamped for this client and not superseded yet */
    uint8_t doubted;    /* put: a bit per slot that may have had this version and forgotten it */
    uint64_t split_ms;  /* put: when W slots had replied, some with "superseded"; 0: not yet */
    uint32_t holder;    /* get, BACK: a slot that has the state. Strong: the slot to lead */
    bool reread;        /* get, scan: a live record lay below a floor; the read was repeated */
    uint8_t held;       /* get: enum op_held */
    bool have_state;    /* get: `state` holds the newest whole state that was kept */
    uint64_t seen;      /* put: the highest time that the client knows of */
    uint64_t until;     /* put: highest version time allowed, by our clock; UINT64_MAX: any */
    uint64_t mirror;    /* as in wire_request */
    uint64_t stamp;     /* delete: versions above it must stay; 0: an ordinary write */
    uint64_t ttl_ms;    /* put: time to live, from its stamp on; 0: none, or state has a moment */
    struct state state; /* put: what is written; get: newest full state known */
    struct blob *value; /* get: holds state.value */
    struct scan_answer scans[LIMIT_SLOTS_MAX];
    struct op_scan scan;
    uint64_t all_until_ms; /* scan: all slots are asked, and waited for until then; 0: only W */
    /* For a feed: the incarnation of the slot that a get must read, or a scan prefers; or 0. */
    uint64_t required;
    op_tell_fn *tell; /* if is_inside; op.id is its cookie */
    uint8_t small[OP_INLINE_BYTES];
    struct op_strong strong;
    struct op_delay delay;
};

/* True for a read of a strong bucket that only a chosen record may answer. */
static inline bool op_is_linearizable(const struct op *op)
{
    return op->is_strong && op->level != LEVEL_ONE;
}

/* True for round 2 of a transaction that is about to commit (../txn/step.h). */
static inline bool op_validates(const struct op *op)
{
    const struct wire_update *u = &op->strong.update;

    return op->is_strong && (u->kind == UPDATE_AMEND || (u->kind == UPDATE_LOOK && u->is_vouched));
}

/* True if the operation has passed to ../strong/, which then gets its replies and timers. */
static inline bool op_is_led(const struct op *op)
{
    return op->stage >= STAGE_ROUTE;
}

/* One part in this many of the table is kept for the steps that free a transaction's keys. The
 * requests that wait for those keys could otherwise keep them out for ever. */
#define OP_RESERVE_PARTS 16u

static inline bool op_only_reserve_is_left(const struct worker *w)
{
    return w->ops_used >= w->ops_max - w->ops_max / OP_RESERVE_PARTS;
}

/* Bytes of a request for one key: its key, its value, and the value of its condition. */
static inline size_t op_request_bytes(const struct wire_request *req)
{
    return req->key.partition.len + req->key.sort.len + req->value.len +
           (req->op == OP_UPDATE ? req->u.update.if_value.len : 0);
}

/* What it takes of worker.inflight_bytes. */
static inline size_t op_cost_bytes(const struct wire_request *req)
{
    return op_request_bytes(req) + sizeof(struct op) / 4;
}

/* Converts a write of a strong key to an update. */
static inline struct wire_update op_update_of(const struct wire_request *req)
{
    if (req->op == OP_UPDATE)
        return req->u.update;
    if (req->op == OP_PUT)
        return (struct wire_update){.kind = UPDATE_PUT, .type = req->type, .life = req->u.life};
    return (struct wire_update){.kind = UPDATE_DELETE,
                                .condition = req->u.stamp ? IF_NOT_AFTER : IF_ANY,
                                .if_version.hlc = req->u.stamp};
}

/* Such a write at `one` waits for a majority too. */
static inline enum wire_level op_strong_level(const struct wire_request *req)
{
    return req->level == LEVEL_ALL ? LEVEL_ALL : LEVEL_QUORUM;
}

struct op *op_new(struct worker *w);
/* For a request that another worker has admitted. */
struct op *op_new_forwarded(struct worker *w);
void op_free(struct worker *w, struct op *op);
/* Changes the stage. Asserts that the table in op.c allows the move. */
void op_move(struct op *op, enum op_stage to);
/* Makes the operation one of a strong bucket: a get of a client, until the caller says more. */
void op_make_strong(struct op *op);
/* Passes an operation on a strong key to ../strong/, which takes it to the leader. */
void op_to_leader(struct worker *w, struct op *op);
/* Makes a get of a strong key for this worker itself. The caller sets asker, key and place. NULL:
 * the table is full. */
struct op *op_new_get(struct worker *w, uint64_t id, uint64_t deadline_ms);
/* Begins such an operation for this worker itself, a get of the store key in `store_key`, and takes
 * over that blob. NULL: the table is full, and the blob stays the caller's. */
struct op *op_new_internal(struct worker *w, struct blob *store_key, uint64_t cookie,
                           uint64_t deadline_ms);

/* True for a step that decides a transaction or frees its keys. Overload does not refuse it,
 * because other requests wait for it. */
static inline bool strong_frees(const struct wire_update *update)
{
    return update->kind >= UPDATE_APPLY && update->kind <= UPDATE_CLOSE;
}

/* Sets the operation's timer to at_ms, or to its deadline if that is earlier. */
void op_arm(struct worker *w, struct op *op, uint64_t at_ms);
/* Copies the partition's entry from the current ring, and resets all slots. */
void op_enter(struct worker *w, struct op *op);
uint64_t op_message_id(const struct worker *w, const struct op *op, uint32_t slot);
/* The same round's id for another slot, from that of slot 0. */
uint64_t op_message_id_at(uint64_t id, uint32_t slot);
/* Fills in the envelope of a message to a slot, except its id and deadline. */
void op_address(const struct worker *w, const struct op *op, uint32_t slot, struct wire_peer *msg);
/* Sends a message that op_address has prepared. */
void op_send(struct worker *w, const struct op *op, uint32_t slot, const struct wire_peer *msg,
             struct effects *out);
/* Gives a request of this round its id and deadline, and marks the slot ASKED. Sends nothing. */
void op_note_asked(struct worker *w, struct op *op, uint32_t slot, struct wire_peer *msg);
/* Sends a request of this round to a slot, and marks the slot ASKED. */
void op_ask(struct worker *w, struct op *op, uint32_t slot, struct wire_peer *msg,
            struct effects *out);
/* The same for a request whose type and body the caller fills in afterwards. */
struct wire_peer *op_ask_in_place(struct worker *w, struct op *op, uint32_t slot,
                                  struct effects *out);

/* Numbers of READY slots by phase. */
struct op_tally {
    uint32_t done, asked, retry, down, idle;
    bool maybe;  /* put: some slot may hold it */
    int refusal; /* the refusal that tells the client most */
};
struct op_tally op_tally(const struct op *op);
/* True for a strong key's slot that is known not to count (worker_node_barred). */
static inline bool op_slot_is_barred(const struct worker *w, const struct op *op, uint32_t slot)
{
    return op->is_strong && worker_node_barred(w, op->entry.slots[slot].node, &op->entry);
}

static inline bool op_slot_reachable(const struct worker *w, const struct op *op, uint32_t slot)
{
    return op->entry.slots[slot].state != SLOT_NONE &&
           worker_node_up(w, op->entry.slots[slot].node) && !op_slot_is_barred(w, op, slot);
}

/* True if the refusal is temporary: a retry within the deadline may succeed. */
bool op_refusal_passes(int err);
/* The pause after a refusal with `err`, when n_pauses have gone before it. */
uint64_t op_pause_ms(const struct op *op, int err, uint32_t n_pauses);
/* When a slot in PHASE_RETRY is asked again. */
uint64_t op_retry_ms(const struct op *op, const struct op_slot *slot);
/* Time that the slot's reply may take before the slot counts as silent. */
uint64_t op_patience_ms(const struct worker *w, const struct op *op, uint32_t slot);
/* Time after which the slot's unanswered request is sent again. */
uint64_t op_resend_ms(const struct worker *w, const struct op *op, uint32_t slot);

/* When that is, or an earlier time that has not come yet: nothing is sent again within
 * COORDINATOR_RESEND_MS, which spares most requests the computation. */
static inline uint64_t op_resend_due_ms(const struct worker *w, const struct op *op, uint32_t slot)
{
    uint64_t asked_ms = op->slots[slot].asked_ms;

    if (w->now_ms < asked_ms + COORDINATOR_RESEND_MS)
        return asked_ms + COORDINATOR_RESEND_MS;
    return asked_ms + op_resend_ms(w, op, slot);
}

/* Writes "n2, n3" to text[OP_NAMES_BYTES]. slots: a bit for each slot whose node is named. */
void op_name_nodes(const struct worker *w, const struct op *op, uint32_t slots, char *text);
/* The error with its text, which lasts until the next step. */
struct wire_error op_error(struct worker *w, const struct op *op, int err);

/* `text` is borrowed, or NULL for the code's own. */
static inline struct wire_error op_error_of(int err, const char *text)
{
    return (struct wire_error){.code = err,
                               .text = slice_str(text ? text : err_text(err)),
                               .retryable = err_retryable(err)};
}

void op_reply_error(struct worker *w, struct op *op, int err, struct effects *out);
/* Replies to the client, and to those of the gets that share this one. Ends all of them. */
void op_reply(struct worker *w, struct op *op, struct wire_response *res, struct effects *out);
/* Gives the answer of an operation with ASKER_TXN to whoever waits for it. Does not end it. */
void op_tell_internal(struct worker *w, const struct op *op, const struct wire_lead_reply *reply,
                      struct effects *out);
/* Answers the worker that has handed a request here. err: why it was not begun; or 0. */
void op_tell_front(struct worker *w, struct addr to, uint64_t id,
                   const struct wire_replica *replica, int err, const struct wire_lead_reply *reply,
                   struct effects *out);
/* Ends an operation whose reply goes to no client of this worker. */
void op_end(struct worker *w, struct op *op);
/* "out of space: ... Missing: 12.3 MiB on n2", or NULL. err: NO_SPACE, or UNKNOWN_OUTCOME if other
 * slots may have stored the write. (op_no_space_message.c) */
struct blob *op_space_text(const struct worker *w, const struct op *op, int err);
/* Charges bytes that an operation keeps to the worker's budget, until it ends. False: the
 * budget is used up, or the rest is reserved for writes. A worker's only operation always
 * succeeds. */
bool op_charge(struct worker *w, struct op *op, size_t bytes);
/* The operation and slot that a message with this id answers, or NULL. */
struct op *op_of_message(struct worker *w, uint64_t id, uint32_t *ret_slot);

/* ---- the kinds: coordinator_put.c, coordinator_get.c, coordinator_scan.c ------------------- */

void put_start(struct worker *w, struct op *op, struct effects *out);
void put_recv(struct worker *w, struct op *op, uint32_t slot, const struct wire_peer *msg,
              struct effects *out);
void put_review(struct worker *w, struct op *op, struct effects *out);
/* Has the store raise the clock's bound, if that is due. Call after stamping. */
void put_renew_clock(struct worker *w, struct effects *out);
/* Stamps a version and begins the write, or goes on waiting for the clock. */
void put_stamp(struct worker *w, struct op *op, struct effects *out);

/* Sends one slot the request of a read. coordinator_read.c calls it until W slots have replied or
 * been asked. */
typedef void read_ask_fn(struct worker *w, struct op *op, uint32_t slot, struct effects *out);
/* The next slot worth asking, or -1. */
int read_pick(struct worker *w, const struct op *op);
/* The time from which the slot counts as silent. */
uint64_t read_silent_ms(const struct worker *w, const struct op *op, uint32_t slot);
/* For a silent slot: asks another slot, or the same one again if there is no other. */
void read_ask_instead(struct worker *w, struct op *op, uint32_t slot, read_ask_fn *ask,
                      struct effects *out);
void read_start(struct worker *w, struct op *op, read_ask_fn *ask, struct effects *out);
void read_review(struct worker *w, struct op *op, read_ask_fn *ask, struct effects *out);
/* read_note_refusal only marks the slot; read_refused also reviews the read. */
void read_note_refusal(const struct worker *w, struct op *op, uint32_t slot, int err);
void read_refused(struct worker *w, struct op *op, uint32_t slot, int err, read_ask_fn *ask,
                  struct effects *out);

void get_start(struct worker *w, struct op *op, struct effects *out);
/* What a slot's reply counts for. */
static inline struct quorum_answer get_answer_of(const struct wire_peer_get_reply *reply)
{
    if (reply->found == FOUND_ABSENT)
        return (struct quorum_answer){.answered = true, .absent = true, .floor = reply->floor};
    return (struct quorum_answer){.answered = true,
                                  .deleted = reply->state.deleted,
                                  .hollow = reply->state.hollow,
                                  .version = reply->state.version,
                                  .expires_ms = reply->state.expires_ms};
}

void get_recv(struct worker *w, struct op *op, uint32_t slot, const struct wire_peer *msg,
              struct effects *out);
void get_review(struct worker *w, struct op *op, struct effects *out);
/* Called when too few slots have space for a write-back. True: the get goes on without it. */
bool get_goes_without(struct worker *w, struct op *op, struct effects *out);
/* Drops what was read under an older fence version. */
void get_forget(struct worker *w, struct op *op);

/* What is wrong with a scan, in a sentence, or NULL. */
const char *scan_wrong(const struct worker *w, const struct wire_request *req);
/* Copies what the request asks for into the operation. 0 or -ERR_NO_MEMORY. */
int scan_take(struct worker *w, struct op *op, const struct wire_request *req);
/* For a scan with an aim (scan_route.h), before it takes its entry from the ring: finds its
 * partition anew. False: it has ended, or waits. */
bool scan_goes_on(struct worker *w, struct op *op, struct effects *out);
void scan_start(struct worker *w, struct op *op, struct effects *out);
void scan_recv(struct worker *w, struct op *op, uint32_t slot, const struct wire_peer *msg,
               struct effects *out);
void scan_review(struct worker *w, struct op *op, struct effects *out);

#endif
