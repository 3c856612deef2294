/* fill: slots that are to live on this node get their records from those that have them.
 *
 * Ownership changes by a ring alone (rebalancer.h). Between the ring that begins a step and the one
 * that ends it, the node that is to hold the slot fills it, and reports when it has everything. It
 * fetches by comparing hash trees, like any replica that lacks something (antientropy.h), so being
 * killed costs nothing but what was under way, and what is there already is not sent again.
 *
 * A slot that is **moved** is filled behind everybody's back: only from the node that holds it, and
 * with nothing that this one has not. When little is missing, that node is asked to **seal** the
 * slot: it durably stops serving it, and what it has then is what the slot is. That is fetched, the
 * ring gives the slot to the new node, and both go by it. So at any time one node at most answers
 * for the slot, and its answers are those that a single node could have given. The other slots of
 * the partition serve throughout.
 *
 * A slot that **joins** (one more, or one in the place of a lost one) is written to meanwhile by
 * everybody, and counted by nobody. It copies from the others under a new fence version: whoever
 * answers under it has taken in its last write under the old one, so nothing acknowledged then can
 * be missing.
 *
 *   WIPE          nothing of an earlier stay may be left in the range, not even what is damaged and
 *                 therefore in no count
 *   FLOORS, NOTE  it takes over purge floors, and notes on disk that it has begun clean
 *   COPY          compares and fetches, until all that it needs has nothing more (or little: MOVE)
 *   WAIT          MOVE: until it is told that a slot may be sealed: not while rings cannot
 *                 be decided
 *   SEAL          MOVE: has asked for it
 *   FINAL         MOVE: compares and fetches until nothing is missing
 *   TAKE          MOVE: notes the floors of the sealed slot
 *   READY         until the ring says so as well
 *   STUCK         it cannot end, until the ring gives it up: sealed for too long, or the job was
 *                 cancelled, and what is to be copied is damaged, or finds no room here
 *
 * A record that fails its checksum at the source is in no hash tree, so trees may be equal without
 * it; yet that slot answers an error for its key, and the new one would answer that there is none.
 * So all leaves are fetched from once, whatever the trees say, and a slot that knows of damage in
 * the partition is compared with by no filler before that is healed.
 *
 * A sealed slot serves again only when the ring shows that the move was given up: then nobody can
 * take over any more as the incarnation for which it was sealed. Private to server/core.
 */
#ifndef QUOIT_CORE_FILL_H
#define QUOIT_CORE_FILL_H

#include "server/core/seam/core.h"
#include "server/core/upkeep/antientropy.h"

struct comparison;

#define FILL_NEVER_MS UINT64_MAX

/* Slots of this node that are sealed at a time: each serves nobody for some milliseconds, and for
 * longer if something fails just then. */
#define FILL_SEALED_MAX 16u
/* Records that the last comparison before sealing may have fetched: what else has changed by then
 * is fetched within milliseconds. */
#define FILL_FEW_RECORDS 256u
/* Or it took no longer than this, whatever it has fetched. */
#define FILL_QUICK_MS 100u
/* Comparisons in a row that have fetched all that they saw: a difference is overlooked by one in
 * 2^15 of them at most (tree.h), by so many in a row never. One that ends in equality is enough. */
#define FILL_WHOLE 4u
/* Slots that one worker has sealed elsewhere at a time: as many as it compares at once. Any other
 * would wait in the dark; so it waits before, while it is served. */
#define FILL_FINALS_MAX ANTIENTROPY_FINALS
/* Slots that have caught up wait for each other so long while others are copied, or until there are
 * as many as may be sealed at a time. (Not so if the last turn was in vain.) Then this worker
 * copies nothing until they are done, or for so long at most (fill_pace.c). What that costs is what
 * the copying loses by stopping: some ten milliseconds. */
#define FILL_COPY_MS 200u
#define FILL_HUSH_MS 100u
/* What has been asked for is waited for so long at most. */
#define FILL_DRAIN_MS 50u
/* After a question that was refused, or not answered. */
#define FILL_AGAIN_MS 20u
#define FILL_ANSWER_MS 2000u
/* Sealed, and not complete after so long: the slot had better serve again, and all begin anew. */
#define FILL_FINAL_MS 10000u
/* Bytes per second that one worker fetches for it, at most; records count as in antientropy.h. */
#define FILL_BYTES_PER_S ((uint64_t)256 << 20)
/* The same while clients are served, here or where the records come from. Copying a MB takes some 5
 * ms of a processor: less than a fifth of the worker's time. To copy ever faster until clients feel
 * it would have them feel it again and again. */
#define FILL_BYTES_PER_S_BESIDE ((uint64_t)32 << 20)
/* However long clients wait, filling ends: all workers of a node together fetch so much at least,
 * and each more than clients write into the few slots that it fills at a time. An operator may want
 * another least (struct fill_permit). */
#define FILL_NODE_BYTES_PER_S_MIN ((uint64_t)20 << 20)
#define FILL_BYTES_PER_S_MIN ((uint64_t)5 << 20)
/* Until the source is sealed a question asks for no more, and is paid for before it is asked. More
 * than what goes to the store in one piece (antientropy.h), and little of a second under the lowest
 * limit. Twice as much would let the last words about a sealed slot, which nobody serves meanwhile,
 * wait twice as long behind what others have asked for. */
#define FILL_QUESTION_BYTES (128u << 10)
/* Looked at so often: a rate that hurts is halved, any other grows by an eighth, or to four times
 * as much while no client is known to wait at all. */
#define FILL_PACE_MS 200u
/* It hurts when 1 of 20 clients waits for more than so long, and for more than one and a half times
 * what it was when the filling began. */
#define FILL_CALM_MS 4u
/* That is known from the first answers of those that give, and looked at so soon: a little later
 * what the filling itself makes them wait for would pass for calm. */
#define FILL_CALM_AFTER_MS 50u
/* How it comes on is told so often, if nothing happens. */
#define FILL_TELL_MS 1000u

enum fill_stage {
    FILL_STAGE_WIPE,
    FILL_STAGE_FLOORS,
    FILL_STAGE_NOTE,
    FILL_STAGE_COPY,
    FILL_STAGE_WAIT,
    FILL_STAGE_SEAL,
    FILL_STAGE_FINAL,
    FILL_STAGE_TAKE,
    FILL_STAGE_READY,
    FILL_STAGE_STUCK,
    FILL_STAGE_ENDED, /* the ring has decided; told once, then forgotten */
    FILL_STAGE_NEW    /* only while the entry is being added */
};

struct fill {
    uint32_t partition, slot;
    uint64_t incarnation; /* as which it is filled */
    bool moves;           /* a MOVE; else it joins */
    uint8_t stage;
    bool asked;          /* an answer, or the store's, is waited for */
    uint64_t question;   /* id of the last message */
    uint64_t due_ms;     /* when to go on; asked: given up then */
    uint64_t compare_ms; /* no comparison before */
    bool damaged;        /* so is a record of its source: it cannot end before that is mended */
    bool floors_changed; /* MOVE: since they were noted */
    uint64_t sealed_ms;  /* MOVE: since when the source may be sealed; 0: it is not */
    uint8_t n_whole[LIMIT_SLOTS_MAX]; /* per slot that it copies from */
    uint32_t n_read[LIMIT_SLOTS_MAX]; /* leaves of it that were read, the first ones */
    uint8_t told;                     /* enum wire_fill_phase */
    uint64_t told_ms;
    uint64_t pause_us;
};

struct fills {
    struct fill *list;
    uint32_t n, cap;
    uint32_t cursor;
    uint64_t n_questions;
    struct fill_permit permit;
    uint64_t rate;      /* bytes per second, now */
    uint64_t pace_ms;   /* when it was last looked at */
    uint32_t calm_ms;   /* the least that clients have waited for since it began */
    uint32_t theirs_ms; /* what clients of the sources wait for: the most since it was looked at */
    bool has_looked;    /* and nothing was heard since: long values come seldom */
    uint64_t hush_ms, hush_until_ms; /* nothing is copied; 0: it is */
    bool has_sealed, was_refused;    /* in this hush */
    uint64_t copy_until_ms;          /* no hush before: is_copying_on says when there is */
    bool was_vain;                   /* the last one, or it took too long */
    uint32_t next_seal;              /* in the list: goes first */
    uint64_t turn_ms;                /* when to look again */
};

int fill_init(struct worker *w); /* 0 or -ERR_NO_MEMORY */
void fill_deinit(struct worker *w);
/* The new ring is w->ring. 0; -ERR_NO_MEMORY: some are not filled before the next ring. */
int fill_recv_ring(struct worker *w);
void fill_recv_permit(struct worker *w, const struct event *in);
void fill_recv_reply(struct worker *w, const struct wire_peer *msg);
void fill_recv_stored(struct worker *w, const struct event *in);
/* False: no room. */
bool fill_drain(struct worker *w, struct effects *out);
uint64_t fill_deadline_ms(const struct worker *w);

/* It is not ours yet. */
bool fill_is_under_way(const struct worker *w, uint32_t partition);
/* Our slot of the partition is sealed: it answers nobody but who takes it over. */
bool fill_is_sealed(const struct worker *w, uint32_t partition);
/* Our slot of the partition joins, and may be written to already. */
bool fill_takes_puts(const struct worker *w, uint32_t partition);

/* For antientropy: the next comparison that is wanted, as a comparison that is not begun; false:
 * none. And its end; whole: all that differed was fetched. */
bool fill_next(struct worker *w, struct comparison *s);
void fill_compared(struct worker *w, const struct comparison *s, bool equal, bool whole);
/* Between the parts. */
void fill_enter(struct worker *w, struct fill *f, enum fill_stage stage);
/* fill_pace.c: after anything has happened, and at fills.turn_ms. Seals those that wait for it when
 * it is their turn. */
void fill_take_turns(struct worker *w);
/* This worker copies nothing just now: time presses for slots that are sealed. */
bool fill_is_hushed(const struct worker *w);
/* What clients of a source wait for: most have never heard of the node that is filled. */
void fill_heard_clients(struct worker *w, uint32_t p95_ms);
/* Bytes per second that comparisons for fills may fetch. */
uint64_t fill_bytes_per_s(struct worker *w);
/* An operator has said how many they may be at most. */
bool fill_is_limited(const struct worker *w);

/* replica_fill.c: what others want who fill a slot from ours. */
struct pending;
void replica_fill(struct worker *w, struct addr from, const struct wire_peer *msg,
                  struct effects *out);
void replica_fill_stored(struct worker *w, struct pending *p, const struct event *in,
                         struct effects *out);

#endif
