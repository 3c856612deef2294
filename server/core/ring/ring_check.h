/* ring_check: validates a ring. Private to ring.c. Pure.
 *
 * Every count is compared with its limit before it is multiplied, so no size can overflow. Every
 * rule that the rest of the core relies on is checked by ring_new, once:
 *
 *   - The epoch, the ids and the numbers of partitions, slots, replicas, voters and buckets are in
 *     range. The number of shared partitions is a power of two. For rows, bounds and tags, see
 *     partition_map.h.
 *   - Members have distinct ids and names, and voters are distinct members. For buckets, see
 *     buckets.h.
 *   - An entry has a fence version of at least 1, between one and n_replicas READY slots, each node
 *     at most once, distinct incarnations below next_incarnation, and a READY primary. A free row
 *     has only its fence version.
 *   - At most one step per partition has begun, and the entry agrees with it. For REPLACE and GROW,
 *     the slot is being filled with the step's incarnation. For MOVE, the slot is READY on its
 *     source, and the target holds no slot of the partition.
 *   - Job numbers ascend, and all jobs but the last have ended. Without a job, all steps are MOVEs
 *     of rows.
 *   - The access value can be unpacked, and the ring's level allows it.
 */
#ifndef QUOIT_CORE_RING_CHECK_H
#define QUOIT_CORE_RING_CHECK_H

#include "proto/wire/wire.h"

/* Counts, members, voters, buckets, jobs and rows. The other functions need a ring that has
 * passed. */
bool ring_check_whole(const struct wire_ring *w);
bool ring_check_entry(const struct wire_ring *w, uint32_t partition);
/* True if the step names a partition, slot and member of the ring. */
bool ring_check_step(const struct wire_ring *w, const struct wire_step *step);
/* True if the entry agrees with a step that has begun. */
bool ring_check_begun(const struct wire_ring *w, const struct wire_step *step);
uint32_t ring_count_slots(const struct wire_ring *w, uint32_t partition, uint32_t state);

#endif
