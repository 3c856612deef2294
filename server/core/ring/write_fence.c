/* write_fence: see write_fence.h. */
#include "server/core/ring/write_fence.h"

#include "proto/level.h"
#include "server/core/ring/bucket_cutover.h"
#include "server/core/ring/buckets.h"

bool write_fence_are_sound(const struct wire_ring *ring)
{
    for (size_t i = 0; i < ring->n_write_fences; i++) {
        const struct wire_write_fence *f = &ring->write_fences[i];

        if (f->generation <= (i ? f[-1].generation : 0) || f->generation > ring->epoch ||
            buckets_find(ring, f->bucket) < 0 ||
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

const struct wire_write_fence *write_fence_find(const struct wire_ring *ring, uint32_t bucket,
                                                struct order_span keys)
{
    for (size_t i = 0; i < ring->n_write_fences; i++)
        if (write_fence_overlaps(&ring->write_fences[i], bucket, keys))
            return &ring->write_fences[i];
    return NULL;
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
    list = arena_alloc(arena, ring->n_write_fences * sizeof(*list));
    if (!list)
        return -ERR_NO_MEMORY;
    for (size_t i = 0; i < ring->n_write_fences; i++) {
        list[i] = ring->write_fences[i];
        list[i].is_confirmed |= has_quorums(ring, &list[i], has_ring);
    }
    ring->write_fences = list;
    return 0;
}
