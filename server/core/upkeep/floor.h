/* floor: the purge floors of this node's slots.
 *
 * Removing a tombstone forgets a deletion: any copy of the older value that is still under way
 * would bring the key back. The same holds for an expired record. So each slot keeps two floors
 * beside its records. Each is a version's clock and a moment (proto/state.h), and both only grow.
 *
 *   opened    A pushed record (a put, a write-back) at or below it is refused, unless the slot
 *             holds that key at that version or newer. A refused put is stamped anew; after a
 *             refused write-back the slot fetches the key itself. An expired record that this floor
 *             forgets loses its value and keeps its header: it becomes hollow. That needs no other
 *             slot, so dead values leave the disk also while a replica is away.
 *   closed    All slots of the partition held the same records up to it when it was closed, and
 *             nothing has come in since. So an absent key is deleted or expired up to this
 *             floor. "Absent" replies carry it, and the records that it forgets may be removed.
 *
 * Both are facts in the log before anybody hears of them. purge.h says how they rise. Feeds add
 * a settled and a kept floor (feed_watermarks.c), and a quorum watermark (feed_timeline.h).
 *
 * Between the agreement of all slots and its own closing, a slot is frozen: it has dropped its own
 * requests for records and makes no new ones, because their replies may be older than the
 * agreement. It thaws when it has closed, or by itself after FLOOR_FREEZE_MS (the round was
 * abandoned, or its driver is gone). No request from before the freeze is under way then, so it
 * takes in only what the others hold now.
 *
 * The records of a dropped bucket need no floor. A floor protects a key from its older values, and
 * these keys are never read again: the id is not reused, no later ring takes the drop back, and the
 * ring is on disk before a worker gets it. A slot that knows of the drop refuses the bucket, and
 * neither lists, sends nor fetches its records. A slot that does not know yet has removed nothing,
 * and one that was filled without those records becomes READY only in a ring that has the drop. So
 * each slot removes them on its own, whoever is away.
 *
 * The records of a bucket with its own partitions (proto/order_key.h) change their row by splits
 * and merges, but never their band. The *legacy* of a band is the highest opened floor and promise
 * that a slot of this node has had in any of its rows. Each new slot there starts from it, born or
 * filled, so a row's fact never falls. A start finds the legacy in the facts of the band, whatever
 * their incarnations, and also if their rows have since moved to other bands. Too high a promise
 * costs an election, and too high an opened floor a new stamp. A closed floor does not pass on: a
 * neighbour's would call live records deleted. The highest kept floor passes on to a slot that is
 * born with records. One in a new area has lost nothing, and a filled one takes that of its
 * sources.
 *
 * A worker has the floors of the partitions that it owns. Private to server/core, except for the
 * facts (floor_facts.h).
 */
#ifndef QUOIT_CORE_FLOOR_H
#define QUOIT_CORE_FLOOR_H

#include "server/core/ring/floor_facts.h"
#include "server/core/seam/core.h"
#include "server/core/upkeep/feed_timeline.h"
#include "server/core/upkeep/split_handoff.h"

/* Time after which a frozen slot thaws. Longer than the driver waits for all to freeze and
 * close. */
#define FLOOR_FREEZE_MS 3000u
/* Pause before a retry of a fact that could not be written, or a purge that could not begin. */
#define FLOOR_AGAIN_MS 1000u
/* Pause between the opening of a floor and the hollowing of its records. Most floors are closed
 * within it, and their records are then removed without being rewritten first. */
#define FLOOR_HOLLOW_MS 2000u
/* Slots purge at different moments, and differ meanwhile. So comparisons that are not urgent wait
 * until this long after our purge, but at most FLOOR_PURGE_WAIT_MS after the floor was closed. */
#define FLOOR_PURGE_LAG_MS 2000u
#define FLOOR_PURGE_WAIT_MS 30000u
/* Floors of rows are allocated this many at a time, and never move. */
#define FLOOR_BLOCK 64u
/* A purge misses tombstones that were still in memory, on their way to disk. The slot checks for
 * such leftovers up to this many times, at the turns of purge.h. */
#define FLOOR_LOOKS 3u

/* Every get and put reads the first fields, so they lie together. */
struct floor {
    uint64_t incarnation;       /* of our slot, or of the one that we fill; 0: neither */
    uint64_t sealed_for;        /* the incarnation for which it was last sealed (fill.h); 0: none */
    uint8_t handoff;            /* enum split_handoff_stage */
    bool passes_on;             /* it is the source of a row's MOVE: fill_forward.c */
    struct purge_floor opened;  /* in force; read by the store while it takes an operation */
    struct purge_floor closed;  /* durable */
    struct purge_floor closing; /* to be closed, once no request or merge of ours is under way */
    uint64_t entered;           /* changes with each record at or below `opened` that we take in */
    uint64_t frozen_ms;         /* frozen until this time; 0: not frozen */
    bool noted;                 /* a fact of this incarnation is on disk */
    struct purge_floor writing; /* closed floor of the fact being written; hlc 0: none */
    bool is_writing;            /* a fact that closes or keeps is being written */
    uint8_t n_looks;            /* remaining checks for leftover tombstones */
    bool fresh;                 /* new with the ring that is being taken */
    bool purge;                 /* there may be records to remove or to hollow */
    bool dropped_only;          /* purge: only those of dropped buckets */
    uint64_t purge_ms;          /* purge: not before this time */
    uint64_t uneven_ms;         /* until then a purge may make the slots differ */
    /* What the slot has promised to leaders (../replica/replica_promise.c): in force; given to the
     * store; durable. */
    struct promise promised, written, kept;
    /* The kept floor, in the stages of the closed one: durable; to be written; being written. */
    struct kept_floor feed, feed_closing, feed_writing;
    struct kept_floor legacy; /* the highest durable one of earlier slots in this row */
    uint64_t bands;           /* a bit for each band in which this worker has owned the row */
    uint64_t settled;         /* an hlc, from a settling round; use floor_settled */
    uint64_t fed;            /* an hlc: the slot holds no record of a feed that was stamped later */
    uint64_t begun_ms;       /* wall clock when the slot or its feed began here */
    bool has_copies_landing; /* it is READY, but merges of its fill may still be under way */
    struct slot_timeline timeline;
};

/* The lowest term of a leader that the slot serves. */
static inline uint64_t floor_lowest_term(const struct floor *f)
{
    return f->promised.term > f->opened.hlc ? f->promised.term : f->opened.hlc + 1;
}

struct floors {
    uint32_t n, n_shared; /* partitions: all, and those of the shared ring */
    struct floor *list;   /* [n_shared], by partition */
    struct floor *blocks[LIMIT_PARTITIONS_MAX / FLOOR_BLOCK]; /* of the partitions after those */
    struct floors *older; /* the table of an earlier shape: store operations may point into it */
    uint32_t n_due;       /* slots that wait to close, plus those that wait to purge or to serve */
    uint64_t look_ms;     /* when to search for those; UINT64_MAX: after the next change */
    bool purging;         /* the store is purging one partition */
    uint32_t next;        /* partition that is looked at first, so that none waits for ever */
    uint64_t n_dropped;   /* buckets that the last ring has dropped */
    /* By band: the part of its legacy that rows have left behind. `feed` has the kept floor. */
    struct floor left[ORDER_BANDS];
    uint64_t bands_landing; /* a bit for each band for which split_handoff_is_landing may be true */
    struct bucket_ids feeds; /* the buckets with a feed, a range for each */
    uint32_t feed_ranges[2 * LIMIT_BUCKETS_MAX];
    uint64_t keep_ms;       /* the longest of their keep times */
    bool has_shared_feed;   /* one of them lies on the shared ring */
    bool has_shared_stamps; /* a bucket there has a feed, or indexes that need settling rounds */
    /* By partition: what its slot may wait for (floor.c). A search reads only these floors. */
    uint8_t waits[LIMIT_PARTITIONS_MAX];
};

int floors_init(struct worker *w); /* 0 or -ERR_NO_MEMORY */
void floors_deinit(struct worker *w);
/* 0, or -ERR_NO_MEMORY: this ring must not be used. facts: of all slots. Only those of slots new to
 * the worker are used; of the others it has newer knowledge. */
int floors_recv_ring(struct worker *w, const struct ring *ring, const struct floor_fact *facts,
                     size_t n_facts);

static inline struct floor *floor_at(const struct floors *fl, uint32_t partition)
{
    uint32_t row = partition - fl->n_shared;

    return partition < fl->n_shared ? &fl->list[partition]
                                    : &fl->blocks[row / FLOOR_BLOCK][row % FLOOR_BLOCK];
}

/* The floors of our slot; NULL if this worker does not own the partition, or the node has no
 * slot. */
static inline struct floor *floor_of(const struct worker *w, uint32_t partition)
{
    const struct floors *fl = w->floors;
    struct floor *f =
        partition < fl->n_shared || partition < fl->n ? floor_at(fl, partition) : NULL;

    return f && f->incarnation ? f : NULL;
}

/* A bit for each band in which this worker has owned the row since the start, so that it may have
 * left work unfinished there. 0 on the shared ring. */
uint64_t floor_row_bands(const struct worker *w, uint32_t partition);
/* The latest strong stamp that a slot of this worker has taken in any row, also one that has ended
 * or was there before a restart. */
uint64_t floors_legacy_high(const struct worker *w);
/* The closed floor; zero if there is none. */
struct purge_floor floor_closed(const struct worker *w, uint32_t partition);
/* As fill_is_sealed, whose header needs this one. */
bool floor_is_sealed(const struct worker *w, uint32_t partition);

/* False if our slot is sealed, or is born and still waits (split_handoff.h), or if the node's disk
 * may yet turn out to be an old copy (disk_rollback.h, L5). */
static inline bool floor_serves(const struct worker *w, uint32_t partition)
{
    const struct floor *f = floor_of(w, partition);

    if (w->awaits_witnesses && *w->awaits_witnesses)
        return false;
    return !f ||
           (f->handoff == SPLIT_HANDOFF_OVER && !(f->sealed_for && floor_is_sealed(w, partition)));
}

/* True if the slot may request and take in records now: it serves, and is not frozen or closing. */
bool floor_takes_in(const struct worker *w, uint32_t partition);
/* The same for records that replace damaged ones. A sealed slot may take those: it is complete only
 * with them, and the node that takes it over waits for them. */
bool floor_takes_healed(const struct worker *w, uint32_t partition);
/* Counts a fetched record in floor.entered. Call before giving the record to the store. */
void floor_note_entry(struct worker *w, uint32_t partition, struct version version);
/* True for a record that rounds leave out: the closed floor forgets it, or its bucket is
 * dropped. */
static inline bool floor_hides(const struct worker *w, struct purge_floor closed,
                               const struct wire_record *r)
{
    return purge_floor_forgets(closed, &r->state) || ring_has_dropped(w->ring, r->key.bucket);
}

/* Raises the opened floor at once, and writes the fact: EVENT_STORED with the cookie follows.
 * False: no memory, the fact is not written. */
bool floor_open(struct worker *w, uint32_t partition, struct purge_floor floor, uint64_t cookie,
                struct effects *out);
/* Writes the slot's fact as it stands: EVENT_STORED with the cookie follows. False: no memory. */
bool floor_note(struct worker *w, uint32_t partition, uint64_t cookie, struct effects *out);
/* The same when only the promise has changed. */
bool floor_note_promise(struct worker *w, uint32_t partition, uint64_t cookie, struct effects *out);
/* Freezes the slot and drops its requests. False: fetched records are still being stored. */
bool floor_freeze(struct worker *w, uint32_t partition);
/* All slots agree up to `floor`: closes it once no request or merge of ours is under way. Does
 * nothing if `floor` is above the opened floor. */
void floor_close(struct worker *w, uint32_t partition, struct purge_floor floor);
/* True if a message with this closed floor is ahead of our ring, so that the floor must not be
 * adopted yet (feed_watermarks.c). */
bool floor_is_early(const struct worker *w, uint32_t partition, struct purge_floor closed,
                    const struct wire_peer *msg);
/* Raises the kept floor, in the way of floor_close. */
void floor_keep(struct worker *w, uint32_t partition, struct kept_floor kept);

/* Schedules a purge after a fill: the slot may hold records that the floors which it took over
 * forget, or records of dropped buckets. The floors are durable. */
void floor_purge(struct worker *w, uint32_t partition);

/* Schedules the removal of dropped buckets' records, if the ring has such buckets. It costs next to
 * nothing where there is no such record. */
void floor_purge_dropped(struct worker *w, uint32_t partition);

/* True if records that the partition's floors forget are still to be removed or hollowed. */
bool floor_is_purging(const struct worker *w, uint32_t partition);
/* True if other slots probably differ from ours only because they purge sooner or later. */
bool floor_is_uneven(const struct worker *w, uint32_t partition);

/* Call when a merge has finished: the closing of a floor may have waited for it. */
void floors_look(struct worker *w);
/* floor_wants_look: true if the last purge should be checked for leftovers. floor_looked takes the
 * result. */
bool floor_wants_look(const struct worker *w, uint32_t partition);
void floor_looked(struct worker *w, uint32_t partition, const struct store_info *info);
void floors_recv_stored(struct worker *w, const struct event *in);
/* False: the effect list is full. */
bool floors_drain(struct worker *w, struct effects *out);
static inline uint64_t floors_deadline_ms(const struct worker *w)
{
    return w->stopping || w->floors->n_due == 0 ? UINT64_MAX : w->floors->look_ms;
}

/* ---- feed_watermarks.c
 * -------------------------------------------------------------------------- */

/* For floors_recv_ring: w->ring is still the ring before, or NULL. */
void floors_take_feeds(struct worker *w, const struct ring *ring);
/* True if the partition can hold records of a bucket with a feed. */
bool floor_has_feed(const struct worker *w, uint32_t partition);
/* True if it has settling rounds: for a feed, or for indexes. */
bool floor_settles(const struct worker *w, uint32_t partition);
/* Call for each record of such a bucket that the slot stores: it is to settle above it. */
void floor_note_feed(struct worker *w, uint32_t partition, uint64_t stamp);

/* The settled floor; 0 if there is none. */
uint64_t floor_settled(const struct worker *w, uint32_t partition);
/* All slots agree up to `hlc`. Does nothing if that is above the opened floor. */
void floor_settle(struct worker *w, uint32_t partition, uint64_t hlc);
/* The age of the oldest timeline_reach among this worker's slots with a feed; 0 without any. */
uint64_t floors_unsettled_ms(const struct worker *w);

/* Up to the call, the slot has neither removed nor skipped a feed's record above this hlc. */
uint64_t floor_kept(const struct worker *w, uint32_t partition);
/* Whether the kept floor moves with a round that closes at `hlc`, and what it is afterwards. */
bool floor_step_is_due(const struct worker *w, uint32_t partition, uint64_t hlc);
struct kept_floor floor_kept_after(const struct worker *w, uint32_t partition, uint64_t hlc);
/* True for a record that counts as removed, so that it is neither sent nor fetched: floor_hides it,
 * and no feed keeps it. */
bool floor_has_removed(const struct worker *w, uint32_t partition, struct purge_floor closed,
                       const struct wire_record *r);

#endif
