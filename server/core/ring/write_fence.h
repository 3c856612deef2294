/* write_fence: key ranges that refuse writes, from level 6 on. Pure.
 *
 *              SET           a majority of each partition's replicas has that ring
 *     serving -----> fenced ------------------------------------------------------> confirmed
 *
 * LIFT ends a fence in either state, and ARCHIVE a confirmed one (../placement/fence_edit.h). A
 * fence names order keys, not partitions, so splits, merges and moves do not affect it.
 *
 * **A quorum read that begins after the confirmation sees every write that a quorum ever
 * acknowledges** while the fence holds (tests/spin/write_fence.pml):
 *
 *   N1  The ring that sets it raises the fence version of its partitions. So a replica with that
 *       ring acknowledges no write of an older one, and a replica without it answers no read of a
 *       newer one.
 *   N2  A worker with that ring sends no client's write under the new version, nor does a leader
 *       find out whether an earlier one was chosen (../request/fence_check.h).
 *   N3  After the confirmation, no read under the old version finds a quorum.
 *
 * The quorums of a write and a read share a replica, which has stored the write under the old
 * version, and so before the read. A read at `all` sees the writes at `one` for the same reason.
 *
 * Replicas refuse nothing else, so repairs go on, and intents are finished. A transaction commits
 * only if all its intents were chosen under the old version. The read then meets them.
 */
#ifndef QUOIT_CORE_WRITE_FENCE_H
#define QUOIT_CORE_WRITE_FENCE_H

#include "proto/order_span.h"
#include "proto/wire/wire.h"

#define WRITE_FENCE_BUSY                                                                           \
    "some of these keys are behind a write fence, as during `quoit archive`: wait for that, or "   \
    "lift it with `quoit admin partitions unfence`"

static inline struct order_span write_fence_keys(const struct wire_write_fence *fence)
{
    return (struct order_span){fence->low, fence->high};
}

bool write_fence_are_sound(const struct wire_ring *ring);
bool write_fence_overlaps(const struct wire_write_fence *fence, uint32_t bucket,
                          struct order_span keys);
/* The oldest fence that overlaps these order keys, or NULL. Fences do not overlap each other. */
const struct wire_write_fence *write_fence_find(const struct wire_ring *ring, uint32_t bucket,
                                                struct order_span keys);
/* Gives the fence's partitions one by one. *at is 0 at first. False: there are no more. */
bool write_fence_next_partition(const struct wire_ring *ring, const struct wire_write_fence *fence,
                                size_t *at, uint32_t *ret);

/* The highest generation that is not confirmed, or 0. */
uint64_t write_fence_awaited(const struct wire_ring *ring);
/* has_ring: by member, whether it has reached that epoch. */
bool write_fence_can_confirm(const struct wire_ring *ring, const bool *has_ring);
/* 0 or -ERR_NO_MEMORY. */
int write_fence_confirm(struct wire_ring *ring, const bool *has_ring, struct arena *arena);

#endif
