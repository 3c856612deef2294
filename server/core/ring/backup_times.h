/* backup_times: when each bucket was last backed up, and its last restore point, as `quoit backup`
 * reports them. Pure.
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
/* The same for restore points. A follower reports each minute, so every second report makes a
 * ring, and two may be lost. */
#define BACKUP_TIMES_POINT_STEP_MS (90 * 1000ull)
#define BACKUP_TIMES_POINT_OLD_MS (5 * 60 * 1000ull)

enum backup_time {
    BACKUP_TIME_RUN,
    BACKUP_TIME_POINT
};

static inline bool backup_times_is_order(const struct wire_bucket_request *order)
{
    return order->order == BUCKET_NOTE_BACKUP || order->order == BUCKET_FORGET_BACKUP ||
           order->order == BUCKET_NOTE_RESTORE_POINT;
}

/* True if the order is about the bucket at this index. */
bool backup_times_concerns(const struct wire_ring *ring, size_t index,
                           const struct wire_bucket_request *order);
/* Applies such an order. BUCKETS_TO_CHANGE; 0 if no time has changed; -ERR_LEVEL_LOW or
 * -ERR_NO_MEMORY. */
int backup_times_change(struct wire_ring *ring, const struct wire_bucket_request *order,
                        uint64_t wall_ms, struct arena *arena);
/* The time of the bucket at this index. 0 if it has none, or is in the trash. */
uint64_t backup_times_at(const struct wire_ring *ring, size_t index, enum backup_time which);
/* The lowest of those times that is not 0, or 0. */
uint64_t backup_times_oldest(const struct wire_ring *ring, enum backup_time which);

#endif
