/* write_fence: see write_fence.h. */
#include "server/core/ring/write_fence.h"

#include "proto/level.h"
#include "proto/standby_progress.h"
#include "server/core/ring/bucket_cutover.h"
#include "server/core/ring/buckets.h"
#include "server/core/ring/trash.h"

bool write_fence_are_sound(const struct wire_ring *ring)
{
    for (size_t i = 0; i < ring->n_write_fences; i++) {
        const struct wire_write_fence *f = &ring->write_fences[i];

        if (f->generation < (i ? f[-1].generation : 1) || f->state > STANDBY_PROMOTED ||
            f->generation > ring->epoch || buckets_find(ring, f->bucket) < 0 ||
            (!bucket_is_own(f->bucket) && !order_span_is_all(write_fence_keys(f))))
            return false;
    }
    return ring->n_write_fences == 0 || ring->level >= LEVEL_FENCES;
}

bool write_fence_overlaps(const struct wire_write_fence *fence, uint32_t bucket,
                          struct order_span keys)
{
    return fence->bucket == bucket &&
           !order_span_is_empty(order_span_common(write_fence_keys(fence), keys));
}

static const struct wire_write_fence *find(const struct wire_ring *ring, uint32_t bucket,
                                           struct order_span keys, bool skips_dormant)
{
    const struct wire_write_fence *found = NULL;

    for (size_t i = 0; i < ring->n_write_fences; i++) {
        const struct wire_write_fence *f = &ring->write_fences[i];

        if (write_fence_overlaps(f, bucket, keys) && write_fence_holds(f) &&
            (!found || write_fence_is_whole_standby(f)) &&
            !(skips_dormant && write_fence_is_dormant(ring, f)))
            found = f;
    }
    return found;
}

const struct wire_write_fence *write_fence_find(const struct wire_ring *ring, uint32_t bucket,
                                                struct order_span keys)
{
    return find(ring, bucket, keys, false);
}

const struct wire_write_fence *
write_fence_find_other(const struct wire_ring *ring, uint32_t bucket,
                       bool (*is_spared)(const struct wire_write_fence *))
{
    for (size_t i = 0; i < ring->n_write_fences; i++) {
        const struct wire_write_fence *f = &ring->write_fences[i];

        if (f->bucket == bucket && write_fence_holds(f) && !is_spared(f))
            return f;
    }
    return NULL;
}

bool write_fence_is_left_behind(const struct wire_write_fence *fence)
{
    return fence->prefix.len && STANDBY_PHASE(fence) == STANDBY_PHASE_DETACHED;
}

bool write_fence_is_dormant(const struct wire_ring *ring, const struct wire_write_fence *fence)
{
    uint32_t partition;

    if (!write_fence_is_left_behind(fence))
        return false;
    for (size_t at = 0; write_fence_next_partition(ring, fence, &at, &partition);)
        if (!trash_of_row(ring, partition))
            return false;
    return true;
}

bool write_fence_has_standby(const struct wire_ring *ring, uint32_t bucket)
{
    for (size_t i = 0; i < ring->n_write_fences; i++) {
        const struct wire_write_fence *f = &ring->write_fences[i];

        if (write_fence_is_whole_standby(f) && (!bucket || f->bucket == bucket) &&
            !wire_ring_bucket(ring, (size_t)buckets_find(ring, f->bucket)).trashed)
            return true;
    }
    return false;
}

const char *write_fence_fault(const struct wire_ring *ring, uint32_t bucket, struct order_span keys,
                              uint64_t mirror)
{
    const struct wire_write_fence *f = find(ring, bucket, keys, true);
    struct order_span held;

    if (!f)
        return mirror ? WRITE_FENCE_REPLACED : NULL;
    if (!mirror)
        return f->state ? WRITE_FENCE_STANDBY : WRITE_FENCE_BUSY;
    held = order_span_common(write_fence_keys(f), keys);
    return write_fence_follows(f, mirror) && slice_equal(held.low, keys.low) &&
                   slice_equal(held.high, keys.high)
               ? NULL
               : WRITE_FENCE_REPLACED;
}

struct wire_write_fence *write_fence_copy(struct wire_ring *ring, size_t n_more,
                                          struct arena *arena)
{
    struct wire_write_fence *list =
        arena_alloc(arena, (ring->n_write_fences + n_more + 1) * sizeof(*list));

    if (!list)
        return NULL;
    for (size_t i = 0; i < ring->n_write_fences; i++)
        list[i] = ring->write_fences[i];
    ring->write_fences = list;
    return list;
}

struct wire_write_fence *write_fence_standbys(const struct wire_ring *ring, struct arena *arena,
                                              size_t *ret_n)
{
    struct wire_write_fence *list = arena_alloc(arena, (ring->n_write_fences + 1) * sizeof(*list));

    *ret_n = 0;
    for (size_t i = 0; list && i < ring->n_write_fences; i++)
        if (ring->write_fences[i].state)
            list[(*ret_n)++] = ring->write_fences[i];
    return list;
}

bool write_fence_next_partition(const struct wire_ring *ring, const struct wire_write_fence *fence,
                                size_t *at, uint32_t *ret)
{
    if (!bucket_is_own(fence->bucket)) {
        *ret = (uint32_t)(*at)++;
        return *ret < wire_ring_n_shared(ring);
    }
    while (*at < ring->n_bounds) {
        const struct wire_bound *b = &ring->bounds[*at];
        struct order_span keys = {b->low, wire_bounds_high(ring->bounds, ring->n_bounds, (*at)++)};

        *ret = b->partition;
        if (b->partition && write_fence_overlaps(fence, b->bucket, keys))
            return true;
    }
    return false;
}

bool write_fence_has_report(const struct wire_ring *before, const struct wire_ring *after)
{
    for (size_t i = 0; i < before->n_write_fences && i < after->n_write_fences; i++)
        if (before->write_fences[i].generation == after->write_fences[i].generation &&
            before->write_fences[i].reported_ms != after->write_fences[i].reported_ms)
            return true;
    return false;
}

uint64_t write_fence_awaited(const struct wire_ring *ring)
{
    for (size_t i = ring->n_write_fences; i-- > 0;)
        if (!ring->write_fences[i].is_confirmed)
            return ring->write_fences[i].generation;
    return 0;
}

/* The replicas may have changed since the fence was set: see the end of bucket_cutover.h. */
static bool has_quorums(const struct wire_ring *ring, const struct wire_write_fence *fence,
                        const bool *has_ring)
{
    uint32_t partition;

    for (size_t i = 0; write_fence_awaits_quiet(fence) && i < ring->n_members; i++)
        if (!has_ring[i])
            return false;
    for (size_t at = 0; write_fence_next_partition(ring, fence, &at, &partition);)
        if (!cutover_has_quorum(ring, partition, has_ring))
            return false;
    return true;
}

bool write_fence_can_confirm(const struct wire_ring *ring, const bool *has_ring)
{
    for (size_t i = 0; i < ring->n_write_fences; i++)
        if (!ring->write_fences[i].is_confirmed &&
            has_quorums(ring, &ring->write_fences[i], has_ring))
            return true;
    return false;
}

int write_fence_confirm(struct wire_ring *ring, const bool *has_ring, struct arena *arena)
{
    struct wire_write_fence *list;

    if (!write_fence_awaited(ring))
        return 0;
    list = write_fence_copy(ring, 0, arena);
    if (!list)
        return -ERR_NO_MEMORY;
    for (size_t i = 0; i < ring->n_write_fences; i++) {
        list[i].is_confirmed = list[i].is_confirmed || has_quorums(ring, &list[i], has_ring);
        list[i].ends_mirror &= !list[i].is_confirmed;
    }
    return 0;
}
