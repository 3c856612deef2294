/* backup_times: see backup_times.h. */
#include "server/core/ring/backup_times.h"

#include "proto/base/number.h"

/* A time in the future came from a wrong clock, and would hide a backup's age. */
static bool advance(uint64_t *held_ms, const struct wire_bucket_request *order, uint64_t wall_ms,
                    uint64_t step_ms)
{
    uint64_t next_ms = max_u64(minus_u64(wall_ms, order->backup_age_ms), 1);
    bool moves = next_ms >= *held_ms + step_ms || *held_ms > wall_ms + step_ms;

    if (moves)
        *held_ms = next_ms;
    return moves;
}

static bool apply(struct bucket *b, const struct wire_bucket_request *order, uint64_t wall_ms)
{
    bool had_time = b->backup_ms || b->restore_point_ms;

    if (order->order == BUCKET_NOTE_BACKUP)
        return advance(&b->backup_ms, order, wall_ms, BACKUP_TIMES_STEP_MS);
    if (order->order == BUCKET_NOTE_RESTORE_POINT)
        return advance(&b->restore_point_ms, order, wall_ms, BACKUP_TIMES_POINT_STEP_MS);
    b->backup_ms = b->restore_point_ms = 0;
    return had_time;
}

bool backup_times_concerns(const struct wire_ring *ring, size_t index,
                           const struct wire_bucket_request *order)
{
    struct bucket b = wire_ring_bucket(ring, index);
    bool is_named = false;

    if (order->order == BUCKET_NOTE_RESTORE_POINT)
        return !b.base && b.feed && !b.trashed &&
               (order->followed.len == 0 || slice_equal(order->followed, b.name));
    for (size_t i = 0; i < order->n_ids; i++)
        is_named |= order->ids[i] == ring->buckets[index];
    return is_named && !b.base;
}

int backup_times_change(struct wire_ring *ring, const struct wire_bucket_request *order,
                        uint64_t wall_ms, struct arena *arena)
{
    struct bucket *list;
    int r = 0;

    if (ring->level < buckets_order_level(order))
        return -ERR_LEVEL_LOW;
    list = buckets_copy(ring, arena);
    if (!list)
        return -ERR_NO_MEMORY;
    for (size_t i = 0; i < ring->n_buckets; i++) {
        if (backup_times_concerns(ring, i, order) && apply(&list[i], order, wall_ms))
            r = BUCKETS_TO_CHANGE;
    }
    return r;
}

uint64_t backup_times_at(const struct wire_ring *ring, size_t index, enum backup_time which)
{
    struct bucket b = wire_ring_bucket(ring, index);

    return b.trashed ? 0 : which == BACKUP_TIME_RUN ? b.backup_ms : b.restore_point_ms;
}

uint64_t backup_times_oldest(const struct wire_ring *ring, enum backup_time which)
{
    uint64_t oldest_ms = 0;

    for (size_t i = 0; i < ring->n_buckets; i++) {
        uint64_t ms = backup_times_at(ring, i, which);

        if (ms && (!oldest_ms || ms < oldest_ms))
            oldest_ms = ms;
    }
    return oldest_ms;
}
