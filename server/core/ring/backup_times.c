/* backup_times: see backup_times.h. */
#include "server/core/ring/backup_times.h"

#include "proto/base/number.h"
#include "proto/level.h"

/* A time in the future came from a wrong clock, and would hide a backup's age. */
static uint64_t next_time(uint64_t held_ms, const struct wire_bucket_request *order,
                          uint64_t wall_ms)
{
    uint64_t began_ms = max_u64(minus_u64(wall_ms, order->backup_age_ms), 1);

    if (order->order == BUCKET_FORGET_BACKUP)
        return 0;
    return began_ms >= held_ms + BACKUP_TIMES_STEP_MS || held_ms > wall_ms + BACKUP_TIMES_STEP_MS
               ? began_ms
               : held_ms;
}

int backup_times_change(struct wire_ring *ring, const struct wire_bucket_request *order,
                        uint64_t wall_ms, struct arena *arena)
{
    struct bucket *list;
    int r = 0;

    if (ring->level < LEVEL_BACKUP_TIMES)
        return -ERR_LEVEL_LOW;
    list = buckets_copy(ring, arena);
    if (!list)
        return -ERR_NO_MEMORY;
    for (size_t i = 0; i < order->n_ids; i++) {
        int at = buckets_find(ring, order->ids[i]);
        uint64_t next_ms;

        if (at < 0 || list[at].base)
            continue;
        next_ms = next_time(list[at].backup_ms, order, wall_ms);
        if (next_ms != list[at].backup_ms)
            r = BUCKETS_TO_CHANGE;
        list[at].backup_ms = next_ms;
    }
    return r;
}

uint64_t backup_times_at(const struct wire_ring *ring, size_t index)
{
    struct bucket b = wire_ring_bucket(ring, index);

    return b.trashed ? 0 : b.backup_ms;
}

uint64_t backup_times_oldest(const struct wire_ring *ring)
{
    uint64_t oldest_ms = 0;

    for (size_t i = 0; i < ring->n_buckets; i++) {
        uint64_t ms = backup_times_at(ring, i);

        if (ms && (!oldest_ms || ms < oldest_ms))
            oldest_ms = ms;
    }
    return oldest_ms;
}
