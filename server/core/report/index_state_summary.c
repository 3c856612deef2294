/* index_state_summary: see index_state_summary.h. */
#include "server/core/report/index_state_summary.h"

#include "proto/base/number.h"

void index_sum_add(struct index_sum *sum, uint32_t node, const struct wire_index_share *share)
{
    struct wire_index_share *t = &sum->total;

    t->n_done += share->n_done;
    t->n_entries += share->n_entries;
    t->n_bytes += share->n_bytes;
    t->lag_ms = max_u64(t->lag_ms, share->lag_ms);
    sum->n_built += share->is_built;
    sum->n_paused += share->is_paused;
    if (share->is_paused)
        sum->paused_node = node;
}

struct extent {
    uint64_t n_partitions;
    uint64_t n_heard; /* their READY slots on members that were heard */
};

static void add_partition(const struct wire_ring *ring, uint32_t partition, const bool *is_heard,
                          struct extent *x)
{
    size_t first = (size_t)partition * ring->n_slots;

    x->n_partitions++;
    for (size_t at = first; at < first + ring->n_slots; at++)
        x->n_heard += ring->slot_state[at] == SLOT_READY && is_heard[ring->slot_member[at]];
}

static struct extent extent_of(const struct wire_ring *ring, uint32_t bucket, const bool *is_heard)
{
    struct extent x = {0};

    for (uint32_t p = 0; !bucket_is_own(bucket) && p < wire_ring_n_shared(ring); p++)
        add_partition(ring, p, is_heard, &x);
    for (size_t i = 0; bucket_is_own(bucket) && i < ring->n_bounds; i++)
        if (ring->bounds[i].bucket == bucket && ring->bounds[i].partition)
            add_partition(ring, ring->bounds[i].partition, is_heard, &x);
    return x;
}

static uint64_t of_one_replica(uint64_t n, struct extent x)
{
    return x.n_heard ? (n * x.n_partitions + x.n_heard / 2) / x.n_heard : 0;
}

void index_sum_tell(const struct index_sum *sum, const struct wire_ring *ring, const bool *is_heard,
                    struct wire_index_status *ret)
{
    const struct wire_index_share *t = &sum->total;
    struct extent base = extent_of(ring, ret->bucket, is_heard), holder = base;
    uint64_t n_heard = 0, n_all, n_tokens = 0;
    bool is_ready, is_paused = sum->n_paused > 0;

    for (size_t i = 0; i < ring->n_members; i++)
        n_heard += is_heard[i];
    is_ready = sum->n_built > 0 && sum->n_built >= n_heard;
    n_all = n_heard * INDEX_SUM_WHOLE;
    if (ret->index.entries) {
        holder = extent_of(ring, ret->index.entries, is_heard);
        is_ready = sum->n_built > 0;
        is_paused = 2ull * sum->n_paused > n_heard; /* entries need only a majority */
        n_all = base.n_partitions;
        n_tokens = is_ready ? n_all + 1 : t->n_done; /* they lie among the entries, with a marker */
    }
    ret->state = is_ready ? INDEX_READY : is_paused ? INDEX_PAUSED : INDEX_BUILDING;
    ret->permille = is_ready ? 1000 : (uint32_t)min_u64(t->n_done * 1000 / max_u64(n_all, 1), 999);
    ret->lag_ms = t->lag_ms;
    ret->n_entries = minus_u64(of_one_replica(t->n_entries, holder), n_tokens);
    ret->n_bytes = of_one_replica(t->n_bytes, holder);
}
