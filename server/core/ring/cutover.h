/* cutover: how a copy takes the place of a bucket, as far as rings say it. Pure.
 *
 *                 PAUSE           all members        SWITCH             all members
 *   OLD  serving -------> paused ------------> quiet -------> ending ---------------> retired
 *   NEW  serving -------------------------------------------> ending ---------------> serving
 *
 * A paused bucket takes no write from clients (../request/pause.h). Once it is quiet, every
 * acknowledged write is stored, and the copy can be completed. SWITCH exchanges the names, unless
 * the pause is another by then. NEW takes no write until all members know that, because one that
 * does not would still answer from OLD. RESUME ends a pause, and undoes no switch.
 *
 * **Why no read at quorum misses a write to NEW** (tests/spin/cutover.pml). A member that has not
 * heard of the switch has the pause, so it can only read OLD. Three rules stop that:
 *
 *   C1  After SWITCH, RESUME needs a majority of the replicas of each partition of OLD to have
 *       confirmed the switch. Closed keys have no replicas, so then it needs all members.
 *   C2  A replica that knows OLD as retired refuses a sender with an older ring (../replica/).
 *   C3  A worker that learns of the switch fails its reads of OLD that are under way, since their
 *       next requests would pass C2. So does a leader for the reads that were handed to it.
 *
 * A read that begins after a write to NEW needs a quorum, which meets the majority of C1. That
 * replica refuses by C2, or the sender has learned of the switch, and C3 applies. The reader's ring
 * may have other replicas than the ring of C1. But a slot that has moved is sealed at its old
 * holder, a finished replacement has fenced the old quorums, and a split or merge keeps the nodes.
 * A majority of n + 1 replicas meets each majority of the n before a growth.
 *
 * Programs hold ids, so NEW lists OLD's id among its **formers**, also after OLD is dropped. A
 * request with such an id is refused with SWITCHED, which names NEW.
 */
#ifndef QUOIT_CORE_CUTOVER_H
#define QUOIT_CORE_CUTOVER_H

#include "proto/wire/wire.h"

#define CUTOVER_BUSY                                                                               \
    "the bucket is part of a cutover that is under way: wait for it to finish, or end it with "    \
    "`quoit admin bucket resume`"

/* For a ring with sound definitions. */
bool cutover_are_sound(const struct wire_ring *ring);
/* NULL if `next` knows of every switch that `held` has, else the reason. */
const char *cutover_next_fault(const struct wire_ring *held, const struct wire_ring *next);

/* True if any bucket is paused, or has formers. */
bool cutover_any(const struct wire_ring *ring);
/* The definition of this id; NULL if there is none. */
const struct bucket *cutover_bucket(const struct wire_ring *ring, uint32_t id);
/* True if the bucket is paused, or another is paused for it. */
bool cutover_involve(const struct wire_ring *ring, uint32_t id);
/* True if a switch has given the bucket's place to another. */
bool cutover_is_retired(const struct wire_ring *ring, uint32_t id);
/* SWITCHED, with the successor's id as its limit and its kind as `actual`. */
struct wire_error cutover_error(const struct bucket *successor);

/* As buckets_judge, for PAUSE, SWITCH and RESUME. */
int cutover_judge(const struct wire_ring *ring, const struct wire_bucket_request *order,
                  const char **ret_why);
/* Carries such an order out, but for the grants. `ring` has its new epoch. 0 or -ERR_NO_MEMORY. */
int cutover_change(struct wire_ring *ring, const struct wire_bucket_request *order,
                   uint64_t wall_ms, struct arena *arena);

/* The highest epoch that a pause waits for all members to reach; 0: none waits. */
uint64_t cutover_awaited(const struct wire_ring *ring);
/* All members have reached this epoch. 0 or -ERR_NO_MEMORY. */
int cutover_end_wait(struct wire_ring *ring, uint64_t epoch, struct arena *arena);
/* C1 for a RESUME. has_confirmed: by member, whether it has reached the awaited epoch. */
bool cutover_may_resume(const struct wire_ring *ring, const struct wire_bucket_request *order,
                        const bool *has_confirmed);

#endif
