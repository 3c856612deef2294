/* txn_impl: the state of a transaction at its coordinator.
 *
 * It is allocated in one blob with its keys, items, results and decision. The client's operation
 * and each step hold a reference, so it outlives the reply for as long as steps are in flight.
 */
#ifndef QUOIT_CORE_TXN_IMPL_H
#define QUOIT_CORE_TXN_IMPL_H

#include "server/core/record/txn_decision.h"
#include "server/core/record/txn_items.h"
#include "server/core/txn/step.h"
#include "server/core/txn/txn.h"

/* Time between two signs of life to the leaders of the keys that are held. One may be lost. */
#define TXN_RENEW_MS (TXN_PATIENCE_MS * 2u / 5u)
/* Steps that a round has in flight. It sends the next wave when all are answered. */
#define TXN_WAVE_STEPS LIMIT_TXN_SMALL_ITEMS

/*   [BAR] --> TAKE --> CHECK --> COMMIT --> APPLY or UNDO --> OVER
 *              ^---------'   after a conflict or PAUSE   any stage may lead here */
enum txn_stage {
    TXN_STAGE_BAR,     /* rules out the earlier attempts */
    TXN_STAGE_QUEUED,  /* a large transaction waits for its turn, before any other stage */
    TXN_STAGE_RESERVE, /* the only stage of a request that reserves keys */
    TXN_STAGE_TAKE,    /* round 1 */
    TXN_STAGE_CHECK,   /* round 2 */
    TXN_STAGE_PAUSE,   /* it holds no key, and waits for the end of a commit barrier */
    TXN_STAGE_COMMIT,
    TXN_STAGE_APPLY,
    TXN_STAGE_UNDO,      /* barred, but an earlier copy of the commit may have been forgotten */
    TXN_STAGE_FORWARDED, /* another worker goes through these stages: forward.h */
    TXN_STAGE_OVER
};

/* What stops a pass. Of several, the highest counts. */
enum txn_trouble {
    TROUBLE_NONE,
    TROUBLE_CONFLICT, /* a key is held, or has changed */
    TROUBLE_BARRIER,  /* a backup holds commits back */
    TROUBLE_ERROR,
    TROUBLE_REFUSED /* by an item, at an instant within the request */
};

/* What the client's operation holds in op.strong.found. */
enum {
    TXN_FOUND_ERROR,     /* the text of txn.error */
    TXN_FOUND_REPLIES,   /* of its commands */
    TXN_FOUND_AMENDMENTS /* the bytes of the present pass's AMENDs */
};

/* What the present pass has found at a key. */
struct txn_sight {
    bool was_taken;         /* a TAKE was sent, whatever has come of it */
    struct slice amendment; /* key and value of its AMEND; empty: it has none */
    struct version intent;  /* none: the key was only looked at */
    bool existed;
    struct version version;
    uint64_t token; /* tells the area */
};

struct txn_key {
    struct key key;
    struct slice items;
    struct txn_items_needs needs;
    uint32_t first_item;
    bool is_left_out; /* of a reservation: the edge has made its item a check without a condition */
    struct txn_sight sight;
};

struct txn {
    struct op_internal asker;
    struct op *op; /* the client's; NULL once that is answered */
    struct wire_attempt attempt;
    uint64_t deadline_ms;
    uint64_t reservation; /* these two as in the request */
    uint32_t reserve_ms;
    enum txn_stage stage;
    bool writes;
    bool is_ahead;    /* the mark lies far ahead, and counts only if the decision's bar names it */
    uint64_t bar;     /* UNDO: the lowest mark that can commit */
    uint32_t n_asked; /* steps whose answers the stage waits for */

    uint32_t n_passes;
    uint64_t pass_id; /* random: names the intents of the present pass, and of no other */
    bool is_careful;
    bool commits;       /* from round 2 on: the pass changes a key */
    uint32_t n_begun;   /* keys that round 1 has asked for */
    uint32_t n_checked; /* and round 2 */
    enum txn_trouble trouble;
    uint32_t paused_key;     /* 1 + the place of the last key that has met a barrier; 0: none */
    struct wire_error error; /* its text is static, or lies in op.strong.found */
    uint32_t refused;        /* the index of that item */

    struct wire_txn_request shown;      /* to the edge, which counts and screens by item */
    struct wire_update_result *results; /* [n_items]; their values lie in op.strong.shown */
    uint32_t n_items;
    size_t n_value_bytes;
    struct txn_key *results_key; /* gets the results of the other items; or NULL */
    uint64_t results_ttl_ms;
    struct key decision_key;
    uint8_t decision_key_bytes[DECISION_KEY_BYTES];
    uint8_t *decision;     /* room for the value of COMMITTED; written once */
    uint32_t n_large_keys; /* its share of worker.n_large_txn_keys, until the reply */
    uint32_t n_keys;
    struct txn_key keys[]; /* ascending; the index is the key's place */
};

static inline struct txn *txn_of(struct op_internal *asker)
{
    return list_entry(asker, struct txn, asker);
}

/* ---- admit.c ---- */

void admit_start(struct worker *w, struct txn *txn, struct effects *out);
/* Sets the timers of the queued transactions that may start now. */
void admit_queued(struct worker *w);

/* ---- coordinator.c ---- */

void txn_start(struct worker *w, struct txn *txn, struct effects *out);
/* Asserts what holds of a transaction between two steps of the worker. Only for tests, since it
 * walks the keys, and trusts the leaders' replies. */
void txn_invariant(const struct txn *txn);

/* ---- reservation.c ---- */

void reservation_start(struct worker *w, struct txn *txn, struct effects *out);
/* Lets the reservation end after this time, at each key that has been asked for. */
void reservation_renew(struct worker *w, const struct txn *txn, uint32_t lease_ms);

/* ---- read_modify_write.c ---- */

/* Runs txn.shown.commands on what round 1 has shown, and keeps their replies, or notes an error.
 * True if a key changes: each such key gets its sight.amendment. */
bool read_modify_write_prepare(struct worker *w, struct txn *txn);
/* Gives txn.results_key the results of round 1 as its sight.amendment, or notes an error. */
void read_modify_write_store_results(struct worker *w, struct txn *txn);
/* The step borrows from the blob TXN_FOUND_AMENDMENTS. */
struct wire_lead read_modify_write_step(const struct txn *txn, const struct txn_key *key);

/* ---- reply.c ---- */

static inline struct wire_txn_item *reply_item(struct txn *txn, uint32_t index)
{
    return (struct wire_txn_item *)(uintptr_t)&txn->shown.items[index];
}

/* Notes an error of the pass. item: 1 + the index of the item that it is about, or 0. */
void reply_keep_error(struct txn *txn, const struct wire_error *error, uint32_t item);
/* The key's value, before or after, has this length. The edge charges it to the byte rates. */
void reply_note_stored(struct txn *txn, const struct txn_key *key, size_t bytes);
/* Judges the key's items on the state that its leader has shown, and keeps their results. */
void reply_keep_results(struct worker *w, struct txn *txn, const struct txn_key *key,
                        const struct wire_update_result *shown);
/* Lets the results point to their values. After round 1, and once for each value. */
void reply_place_values(struct txn *txn);
/* The rest answer the client, unless that has been done. */
void reply_with(struct worker *w, struct txn *txn, struct wire_response *res, struct effects *out);
void reply_outcome(struct worker *w, struct txn *txn, enum wire_txn_outcome outcome,
                   struct effects *out);
void reply_trouble(struct worker *w, struct txn *txn, struct effects *out);
/* may_repeat: the client can still find out. */
void reply_unknown(struct worker *w, struct txn *txn, bool may_repeat, struct effects *out);
/* Refuses the attempt, and names a mark of at least `least` with which it can be sent again. */
void reply_mark(struct worker *w, struct txn *txn, uint64_t least, struct effects *out);

#endif
