/* backup_times: when each bucket was last backed up, as `quoit backup` reports it. Pure.
 *
 * The times are in the ring, so every node has them, also after a restart. Each bucket has its own,
 * so a backup of one bucket does not hide that those of the others have stopped.
 */
#ifndef QUOIT_CORE_BACKUP_TIMES_H
#define QUOIT_CORE_BACKUP_TIMES_H

#include "server/core/ring/buckets.h"

/* A time advances by at least this much, so frequent backups cause few rings. */
#define BACKUP_TIMES_STEP_MS (10 * 60 * 1000ull)
/* Status notes a backup of this age. A daily one may then take a whole day. */
#define BACKUP_TIMES_OLD_MS (48 * 3600 * 1000ull)

static inline bool backup_times_is_order(const struct wire_bucket_request *order)
{
    return order->order == BUCKET_NOTE_BACKUP || order->order == BUCKET_FORGET_BACKUP;
}

/* Applies such an order. BUCKETS_TO_CHANGE; 0 if no time has changed; -ERR_LEVEL_LOW or
 * -ERR_NO_MEMORY. */
int backup_times_change(struct wire_ring *ring, const struct wire_bucket_request *order,
                        uint64_t wall_ms, struct arena *arena);
/* The time of the bucket at this index. 0 if it has none, or is in the trash. */
uint64_t backup_times_at(const struct wire_ring *ring, size_t index);
/* The lowest of those times that is not 0, or 0. */
uint64_t backup_times_oldest(const struct wire_ring *ring);

#endif
