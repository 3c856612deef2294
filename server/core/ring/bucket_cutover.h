/* bucket_cutover: the states in the ring by which a copy replaces a bucket. Pure.
 *
 *                 PAUSE           all members        SWITCH             all members
 *   OLD  serving -------> paused ------------> quiet -------> ending ---------------> retired
 *   NEW  serving -------------------------------------------> ending ---------------> serving
 *
 * A paused bucket accepts no client writes (../request/cutover_pause.h). Once it is quiet, every
 * acknowledged write is stored, and the copy can be completed. SWITCH exchanges the names, unless a
 * different pause is in effect by then. NEW accepts no write until all members know of the
 * exchange, because one that does not would still answer from OLD. RESUME ends a pause, and never
 * undoes a cutover.
 *
 * A pause may have a time limit, after which the driver issues the RESUME itself, under the same
 * rules (../rebalancer/rebalancer_cutover.c). So safety does not depend on any clock.
 *
 * **Why no quorum read misses a write to NEW** (tests/spin/cutover.pml). A member that has not
 * heard of the cutover still has the pause, so all it can do is read OLD. Three rules prevent that:
 *
 *   C1  After SWITCH, RESUME needs a majority of the replicas of each partition of OLD to have
 *       confirmed the cutover. Closed keys have no replicas, so at level 5 they need all members.
 *       From level 6 on, their reader learns of the cutover from the voters
 *       (../request/epoch_read.h), and C3 applies.
 *   C2  A replica that knows that OLD is retired refuses a sender with an older ring (../replica/).
 *   C3  A worker that learns of the cutover fails its reads of OLD that are in flight, since their
 *       next requests would pass C2. A leader does the same for reads that were forwarded to it.
 *
 * A read that begins after a write to NEW needs a quorum, which intersects the majority of C1.
 * Either that replica refuses by C2, or the sender has learned of the cutover and C3 applies. The
 * reader's ring may list other replicas than the ring of C1. But a slot that has moved is sealed at
 * its old holder, a finished replacement has fenced the old quorums, and a split or merge keeps the
 * same nodes. When a replica is added, a majority of n + 1 intersects every majority of the
 * previous n.
 *
 * Clients cache bucket ids, so NEW lists OLD's id among its **formers**, even after OLD is dropped.
 * A request with such an id is refused with SWITCHED, which names NEW.
 */
#ifndef QUOIT_CORE_BUCKET_CUTOVER_H
#define QUOIT_CORE_BUCKET_CUTOVER_H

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
/* True if these members hold a majority of the partition's replicas. */
bool cutover_has_quorum(const struct wire_ring *ring, uint32_t partition,
                        const bool *has_confirmed);
/* C1 for a RESUME. has_confirmed: by member, whether it has reached the awaited epoch. */
bool cutover_may_resume(const struct wire_ring *ring, const struct wire_bucket_request *order,
                        const bool *has_confirmed);

#endif
