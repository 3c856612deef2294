/* feed_timeline: lets change feeds and indexes advance while a replica is down. Private to
 * server/core.
 *
 * The settled floor (feed_watermarks.c) needs all replicas. One that is down may hold a write at
 * `one`, or a failed one, which later spreads under its old version, so a consumer that had passed
 * that time would never see it. A settling round (purge.h) therefore also gives its slots a *quorum
 * watermark*, for which a majority is enough, and the id of a *timeline*. As in PostgreSQL, the id
 * changes when history does. Both are kept only in memory.
 *
 * W1. A round continues the timeline that a majority of all slots bring to it; otherwise it starts
 *     a new one. A slot takes part in three steps:
 *       OPEN     it *joins* the round, if the floor is strictly above all that it has opened
 *       FREEZE   unless it has joined another since, it reports its timeline, and from then on
 *                guards the round's floor
 *       SETTLE   it takes the result, unless it has joined another round, or a record at or below
 *                the floor has entered since its list
 * W2. A slot leaves its timeline when a record enters at or below the floor that it guards. That
 *     may lie above its watermark, because others can have a result that it has missed. A slot that
 *     is new, or has restarted, is on no timeline.
 * W3. A page of a catch-up starts from a consumer's watermark only if every slot that it reads is
 *     on that timeline, at least as far (../request/feed_catch_up.h).
 * W4. A record of a strong bucket is chosen if its timestamp is at or below its slot's own
 *     watermark, so a query need not propose it (../replica/query_filter.h).
 *
 * These rules keep one invariant. Take a round with floor Q, and any slot that is on its timeline
 * with a watermark of Q or more. Each record up to Q that this slot holds was held by all slots of
 * that round, and so has reached a consumer that took Q from one of them. By induction over the
 * slot's last round: if that is a later one, a majority brought the timeline to it. So one of its
 * slots had taken part in the round Q, or had the timeline from a round in between. Nothing up to Q
 * has entered that slot since, and it listed the same records as the others. This also holds when
 * replicas are replaced or added, since any majority of the old slots meets such a slot.
 *
 * tests/spin/feed_rounds.pml checks the invariant, and feed_quorum.pml what consumers get from it.
 */
#ifndef QUOIT_CORE_FEED_TIMELINE_H
#define QUOIT_CORE_FEED_TIMELINE_H

#include "proto/wire/timeline.h"
#include "server/core/seam/core.h"

struct slot_timeline {
    struct wire_timeline at; /* zero: it is on none */
    uint64_t round;          /* the last that it has joined; 0: none */
    uint64_t guarded; /* an hlc: the floor of the last FREEZE of a round that it had joined */
};

struct floor;

/* The slot's timeline and quorum watermark; zero if it has none. */
struct wire_timeline timeline_of(const struct worker *w, uint32_t partition);
/* The higher of the quorum watermark and the settled floor. */
uint64_t timeline_reach(const struct worker *w, uint32_t partition);

/* The slot's side of the steps OPEN (before the floor is raised), FREEZE and SETTLE. */
void timeline_join(struct floor *f, const struct wire_purge *step);
void timeline_report(struct floor *f, const struct wire_purge *step, struct wire_purge_reply *ret);
void timeline_take(struct worker *w, uint32_t partition, const struct wire_purge *step);
/* Call before a fetched record with this version is given to the store. */
void timeline_note_entry(struct worker *w, struct floor *f, struct version version);

/* The driver's side: the floor of a round, at least `hlc`, that its own slot can join. */
uint64_t timeline_next_floor(const struct worker *w, uint32_t partition, uint64_t hlc);
/* The value that a majority of the slots has reported, or 0. values[n] has 0 for a slot that has
 * reported none; n_counted is the basis of the partition's quorums. */
uint64_t timeline_majority(const uint64_t *values, uint32_t n, uint32_t n_counted);

#endif
