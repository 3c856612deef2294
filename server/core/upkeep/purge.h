/* purge: rounds in which the slots of a partition agree to remove tombstones and expired
 * records.
 *
 * A tombstone may go when no older value of its key can come back: every slot of the partition
 * holds it (or something newer), and refuses everything older from then on. A round makes sure of
 * both. Any one owner could drive it; the node of the primary slot does, or the next one while its
 * clock is off.
 *
 *   INFO     count tombstones and expired records: are they worth a round?
 *   OPEN     every slot refuses pushed records at or below the floor, which is now minus an age
 *   LIST     every slot sends the digests of its leaves. Across zones it first sends only their
 *            root: equal roots stand for equal lists, with the same counts of entered records
 *   DETAIL   leaves that differ are listed again without the records above the floor, which may go
 *            on changing
 *   FREEZE   every slot drops its own requests, and says whether a record at or below the floor has
 *            entered since its list
 *   CLOSE    all equal, all frozen, nothing entered: what the floor forgets may go
 *
 * A round is bound to the slots, incarnations and fence version with which it began. It is
 * abandoned if a ring changes the partition's entry, or a slot is down or does not reply. That
 * costs only the work done: slots thaw by themselves, and a floor that stays opened refuses only
 * records older than the age. Rounds of two drivers side by side do no harm. A slot that missed
 * CLOSE learns the floor in its next comparison with another.
 *
 * A round does not mend differences. It tells anti-entropy to compare soon, and then asks the slots
 * again for the leaves that differed. An agreement on a leaf holds as long as nothing at or below
 * the floor enters, whatever is written above it.
 *
 * A row has no leaves. There LIST descends (range_digest.h): an interval that differs is cut, and
 * its parts are listed one after the other. Only a part that is too small to cut is listed in
 * DETAIL. So a round reads few records, also where writes above the floor lie everywhere.
 *
 * The age only keeps floors out of the way of writes in flight. For tombstones, safety depends
 * neither on it nor on any clock being right. So the age is much shorter where a node has no space
 * for puts: a small record's tombstone is nearly as large as the record, and a user who deletes to
 * make space wants that space soon. A write in flight for longer than the age is refused by the
 * floor and stamped anew.
 *
 * Expired records go in the same rounds, by the floor's moment. That moment destroys values, so it
 * does depend on a clock: the driver sets it, to the floor's own time, only if its clock is steady
 * (value/clock.h). Otherwise the round has no moment, and removes tombstones alone.
 *
 * While a slot is away, no floor can be closed. The first slot that is up then drives rounds of the
 * step OPEN alone, if records have expired, so that those that are there drop the values.
 *
 * A partition with a feed also has *settling* rounds, with an age of a minute. They end with SETTLE
 * in place of CLOSE, which raises the settled floor (feed_watermarks.c) and removes nothing.
 * Closing would have every zone with a tombstone read each minute. They have no moment and no INFO,
 * and run beside the other rounds. Tombstones of feeds make no round worth it; a step of the kept
 * floor does. Indexes bring such rounds too (floor_settles).
 *
 * While a slot is down, being filled or moving, a settling round runs among the READY slots that
 * are up, if they are a majority. It raises only their quorum watermark (feed_timeline.h). A slot
 * that is up may be full, hung or far behind. So before a settling round is abandoned, it leaves
 * out the slots that do not agree with a majority, even the driver's own, and lists again.
 *
 * Readers wait for these rounds, so in such a partition no number of differing leaves ends one. The
 * list of all leaves is repeated while many differ, and only a leaf that differed each time is
 * listed in DETAIL.
 *
 * A round mostly waits, for syncs and for busy slots. So a worker drives several independent rounds
 * of different partitions at a time. They are begun at a pace that gives each partition one turn
 * per age.
 *
 * purge.c lists what goes wrong without each step, as found with a model. Private to server/core.
 */
#ifndef QUOIT_CORE_PURGE_H
#define QUOIT_CORE_PURGE_H

#include "server/core/seam/core.h"

/* A round reads the whole zone to find its tombstones. So it waits until one record in PURGE_SHARE
 * is a tombstone, or for PURGE_PERIODS_MAX turns: a day by default, six hours where records
 * expire. The same holds for expired records. */
#define PURGE_SHARE STORE_PURGE_SHARE
#define PURGE_PERIODS_MAX 144u
/* Turns per age of a partition with expiring records. They expire without any write, so only a turn
 * finds out. */
#define PURGE_EXPIRING_TURNS 4u
/* For partitions with a slot on a full node: the age, the time between two turns, and the share. */
#define PURGE_PRESSED_AGE_MS 5000u
#define PURGE_PRESSED_TURN_MS 5000u
#define PURGE_PRESSED_SHARE 64u
/* Pause between the starts of two such rounds of one worker. Short: clients cannot put anyway. */
#define PURGE_PRESSED_PAUSE_MS 2u
/* Time for which expired records that such a turn could not purge are reported: until the next one,
 * even if that is late. */
#define PURGE_KEPT_TOLD_MS (3u * PURGE_PRESSED_TURN_MS)
/* Age of a settling round, and the time between two while a feed is written, unless the purge age
 * is shorter. No request is in flight for longer. */
#define PURGE_SETTLE_MS LIMIT_DEADLINE_MAX_MS
/* Time between two otherwise, or this part of the keep time if that is less: the kept floor that a
 * born slot inherits must not overtake the token of an idle partition. */
#define PURGE_IDLE_SETTLE_MS 3600000u
#define PURGE_IDLE_SETTLE_PARTS 4u
/* With a feed, all leaves are listed again while more than one in this many differs. */
#define PURGE_SIFT_SHARE 32u
/* Time-out for all replies to a step. Shorter than FLOOR_FREEZE_MS. */
#define PURGE_ANSWER_MS 2000u
/* Least time-out for detailed lists; it is half the age if that is longer. They are read beside
 * other work, all records under one partition key lie in one leaf, and a queue leaves millions of
 * tombstones there. */
#define PURGE_LIST_MS 30000u
/* Pause before slots that differed or were busy are asked again, and the number of such retries. */
#define PURGE_AGAIN_MS 500u
#define PURGE_TRIES 10u
/* Lists of a row's part, or in a partition with a feed, that follow each other without that pause:
 * a write in flight may have replaced a record below the floor on some slots only. */
#define PURGE_QUICK_TRIES 3u
/* Most leaves that are listed in detail: more than writes in flight explain. */
#define PURGE_DIFFER_MAX LIMIT_PULL_LEAVES
/* Rounds that one worker drives at a time. Each waits for three syncs and a busy peer, so this
 * serves a hundred partitions per second, and their requests are few beside those of clients. */
#define PURGE_ROUNDS 8u
/* Pause between the starts of two rounds of one worker. Shorter if the age, divided among all
 * partitions, leaves less. */
#define PURGE_PAUSE_MS 50u
/* Turns that become due within this time are taken in one wake-up. */
#define PURGE_BATCH_MS 1000u

enum purge_stage {
    PURGE_IDLE,
    PURGE_INFO,   /* counts of the partition are on their way */
    PURGE_CUT,    /* the store cuts an interval that differs */
    PURGE_ASKED,  /* all slots have been asked for `step` */
    PURGE_WAITING /* asks for `step` at until_ms */
};

struct purge_slot {
    bool answered, listed;
    bool is_left_out; /* of a round by majority */
    uint64_t entered; /* the slot's count of entered records at its first list */
};

struct purge_round {
    uint8_t stage; /* enum purge_stage */
    enum wire_purge_step step;
    uint32_t partition;
    uint64_t question; /* differs with each step of any round */
    uint64_t until_ms; /* ASKED and WAITING: goes on then; at once when all have answered */
    struct purge_floor floor;
    struct kept_floor kept; /* CLOSE */
    uint32_t n_tries;
    bool drives;     /* we drive the round; else we only check for leftover tombstones */
    bool opens_only; /* a slot is away: the round ends after OPEN */
    bool settles;    /* it is a settling round */
    bool sifts;      /* of a shared partition with a feed */
    bool root_only;  /* LIST asks for the root of the leaves */
    /* Of a settling round: feed_timeline.h. */
    bool by_majority;
    bool is_overtaken;                 /* a slot has not joined it, or has joined a later one */
    uint64_t id;                       /* random; 0: the round gives no timeline */
    uint64_t brought[LIMIT_SLOTS_MAX]; /* each slot's timeline at the last FREEZE */
    uint64_t timeline;                 /* SETTLE */
    /* Equal for slots whose replies to this step agree. 0: no reply, an error, or a record has
     * entered. */
    uint64_t views[LIMIT_SLOTS_MAX];
    struct ring_entry entry;
    struct purge_slot slots[LIMIT_SLOTS_MAX];
    int error;              /* from a reply to this step */
    bool entered_since;     /* a reply to this step showed that a record has entered */
    struct blob *reference; /* the first list of this step */
    bool *differs;          /* [n_all] */
    uint32_t n_differ;
    bool *left;        /* [n_all]: differed in each list of all leaves, and awaits DETAIL */
    uint32_t n_sifted; /* those lists */
    uint32_t n_all;    /* leaves of a partition */
    uint32_t n_leaves; /* asked for in detail; 0: all */
    uint32_t leaves[PURGE_DIFFER_MAX];
    struct blob *row; /* the descent in a row; NULL on the shared ring */
    uint32_t n_quick; /* DETAIL lists of the present part or leaves */
};

struct purge_turn {
    uint64_t due_ms;
    uint32_t n_passed; /* turns since the last round */
    bool pressed;      /* a node that holds it was full, and tombstones may be left */
};

struct purge {
    uint64_t age_ms;      /* 0: no rounds are made */
    uint64_t trust_ms;    /* time for which the clock must have been steady to set a moment */
    uint32_t n, n_shared; /* partitions: all, and those of the shared ring */
    struct purge_turn *turns;
    uint32_t cursor;
    uint64_t look_ms; /* for the next turn */
    uint64_t due_ms;  /* the earliest time of all rounds and turns; cached for each step */
    uint64_t n_questions;
    /* Settling rounds are begun in passes over all partitions. */
    struct {
        uint32_t cursor, n_left;
        uint64_t begun_ms, look_ms; /* look_ms UINT64_MAX: there is no feed */
        bool hurries;               /* a ring has asked for this pass */
    } pass;
    bool *differs; /* of all rounds */
    uint32_t n_rounds;
    struct purge_round rounds[PURGE_ROUNDS];
};

int purge_init(struct worker *w, const struct worker_config *config); /* 0 or -ERR_NO_MEMORY */
void purge_deinit(struct worker *w);
/* 0 or -ERR_NO_MEMORY */
int purge_recv_ring(struct worker *w);
void purge_recv_info(struct worker *w, const struct event *in);
void purge_recv_cut(struct worker *w, const struct event *in);
void purge_recv_reply(struct worker *w, const struct wire_peer *msg);
/* A node is full, or not any more. */
void purge_room_changed(struct worker *w);
/* True if this worker drives the partition: it has the first READY slot, from the primary on, that
 * is up and whose clock is not off. With is_strong the slot must also count for strong buckets. */
bool purge_drives(const struct worker *w, uint32_t partition, bool is_strong);
/* Stops waiting for that node's replies. */
void purge_node_gone(struct worker *w, uint32_t node);
static inline uint64_t purge_deadline_ms(const struct worker *w)
{
    return w->purge->turns && !w->stopping ? w->purge->due_ms : UINT64_MAX;
}

/* True if a node that holds the partition was full, and waits for what a purge frees. */
static inline bool purge_is_pressed(const struct worker *w, uint32_t partition)
{
    return partition < w->purge->n && w->purge->turns[partition].pressed;
}

/* Does one unit of work, once purge_deadline_ms has come. More may be due. */
void purge_go_on(struct worker *w, struct effects *out);

/* ---- between purge.c, which runs rounds, and purge_turns.c, which begins them -------------- */

/* Changes the stage. Asserts that the table in purge.c allows the move. */
void purge_round_move(struct purge_round *r, enum purge_stage to);
/* Begins the step OPEN. The caller has set `drives`, `opens_only`, `settles`, `by_majority`,
 * `entry` and `partition`. */
void purge_round_open(struct worker *w, struct purge_round *r, struct purge_floor floor);
void purge_round_go_on(struct worker *w, struct purge_round *r, struct effects *out);
void purge_round_end(struct worker *w, struct purge_round *r, bool closed);
/* The age from which the partition's tombstones may be purged: shorter if a full node holds it. */
uint64_t purge_age_ms(const struct purge *pu, uint32_t partition);
/* The floor of a round that begins now. */
struct purge_floor purge_next_floor(const struct worker *w, uint32_t partition);
/* Recomputes purge.due_ms. Call after rounds or turns have changed. */
void purge_note_due(struct worker *w);
/* True if the partition's slots are unchanged since the round began, and none is moving.
 * Unless the round only opens, all must be up. A round by majority allows a move, and needs only
 * its own slots. */
bool purge_round_holds(const struct worker *w, const struct purge_round *r);

#endif
