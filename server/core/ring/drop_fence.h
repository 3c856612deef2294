/* drop_fence: the drops that replicas have yet to confirm, from level 6 on. Pure.
 *
 *              a first ring                 a majority of each partition's replicas has it
 *     serving --------------> dropping ----------------------------------------------------> closed
 *
 * The first ring frees the partitions, and records their keys and their READY replicas. Nodes that
 * lack this ring still serve the old partitions, so the keys neither read as absent nor accept
 * writes yet. A replica confirms once all its workers have the ring, and reports its highest
 * timestamp (../rebalancer/rebalancer_open.c). After a quorum of each partition has confirmed, no
 * read or write at quorum can succeed there, and the highest report covers every write that a
 * quorum acknowledged. The second ring removes the record, and keeps that timestamp as the bucket's
 * dropped_hlc.
 *
 * A partition that is opened starts above dropped_hlc, and accepts writes at once unless it
 * overlaps a pending drop. That is safe because no node says "closed" from its own ring alone
 * (../request/epoch_read.h). tests/spin/open_quorum.pml is the model.
 *
 * If the driver cannot reach such a quorum, a ring marks the drop as stalled. Its keys then read as
 * closed, as they do at level 5, so that scans and backups of the bucket go on. Only such a drop is
 * not linearizable: replicas that are cut off may serve the old records a while longer. The record
 * stays until it is confirmed, and partitions that are opened over it still wait for that.
 *
 * A replica that is no longer a member is not waited for, if the others are too few for a quorum.
 * Only an operator removes a member, and must make sure that it is off.
 *
 * A node whose ring is still at level 5 does say "closed" from that ring, and drops at that level
 * recorded no timestamp. So the ring that raises the level has a record for all buckets, which all
 * members must confirm. It delays only the writes to newly opened partitions.
 */
#ifndef QUOIT_CORE_DROP_FENCE_H
#define QUOIT_CORE_DROP_FENCE_H

#include "proto/order_span.h"
#include "proto/wire/wire.h"

#define DROP_FENCE_FULL                                                                            \
    "too many earlier drops are waiting for nodes that are down: `quoit admin status` names them"

bool drop_fence_are_sound(const struct wire_ring *ring);

/* The next two edit a ring that has its new epoch, and do nothing below level 6. They return 0 or
 * -ERR_NO_MEMORY. */

/* Records the drop of the bucket's partitions in `keys`, before they are freed. name: the bucket's,
 * if all of it is dropped; else empty. The ring must have fewer than LIMIT_DROPS_MAX records. */
int drop_fence_begin(struct wire_ring *ring, uint32_t bucket, struct order_span keys,
                     struct slice name, struct arena *arena);
/* For the ring that raises the level from `level_before`. */
int drop_fence_upgrade(struct wire_ring *ring, uint32_t level_before, struct arena *arena);

/* True if some of these order keys, or this one, are in a drop that is pending and not stalled. */
bool drop_fence_overlaps(const struct wire_ring *ring, uint32_t bucket, struct order_span keys);
bool drop_fence_has_key(const struct wire_ring *ring, uint32_t bucket, struct slice key);
/* True if a partition that is opened for them must not accept writes yet, because of this drop, or
 * of any. */
bool drop_fence_concerns(const struct wire_drop *drop, uint32_t bucket, struct order_span keys);
bool drop_fence_delays(const struct wire_ring *ring, uint32_t bucket, struct order_span keys);
/* True if a bucket of this name is still being dropped. */
bool drop_fence_holds_name(const struct wire_ring *ring, struct slice name);
/* The epoch of the last pending drop; 0: there is none. */
uint64_t drop_fence_awaited(const struct wire_ring *ring);

/* True if this node is among the replicas of the drop. */
bool drop_fence_lists(const struct wire_drop *drop, const struct wire_id *id);
/* NULL if these members are enough to end the drop; else one that it still needs. has_confirmed: by
 * member of the ring. */
const struct wire_member *drop_fence_blocker(const struct wire_ring *ring,
                                             const struct wire_drop *drop,
                                             const bool *has_confirmed);
/* Removes the drops that are confirmed, and lets the partitions that waited for them accept writes.
 * `all` has the highest times that these members have reported. Marks a drop as stalled if the
 * members in `may_confirm` are too few. 0 or -ERR_NO_MEMORY. */
int drop_fence_end(struct wire_ring *ring, const bool *has_confirmed, const bool *may_confirm,
                   const struct wire_reached *all, struct arena *arena);

#endif
