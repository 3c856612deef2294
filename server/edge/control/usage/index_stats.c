/* index_stats: see index_stats.h. */
#include "server/edge/control/usage/index_stats.h"

#include "proto/base/number.h"
#include "server/core/report/index_state_summary.h"
#include "server/core/ring/buckets.h"
#include "server/core/ring/indexes.h"
#include "server/edge/control/usage/usage_tracker.h"

static struct store_index_info ask_store(const struct cluster *c, uint32_t bucket, uint32_t id)
{
    struct store *s = c->node->store;
    struct store_index_info info;

    s->ops->index_info(s, c->loop->index, bucket, id, &info);
    s->ops->read_end(s, c->loop->index);
    if (info.is_built && info.awaits_flush) { /* "ready" means that queries are fast */
        info.is_built = false;
        info.permille--;
    }
    return info;
}

/* In a strong bucket a query can use the index only together with that of the stamps. */
static struct wire_index_share local_share(const struct cluster *c, const struct bucket *b,
                                           uint32_t id)
{
    struct store_index_info own = ask_store(c, b->id, id);
    struct store_index_info stamps = b->kind == BUCKET_STRONG ? ask_store(c, b->id, 0) : own;

    return (struct wire_index_share){.id = id,
                                     .n_all = INDEX_SUM_WHOLE,
                                     .n_done = min_u32(own.permille, stamps.permille),
                                     .is_built = own.is_built && stamps.is_built,
                                     .is_paused = own.is_paused || stamps.is_paused,
                                     .n_entries = own.n_entries,
                                     .n_bytes = own.n_bytes};
}

static struct wire_index_share global_share(const struct usage_tracker *u, uint32_t id,
                                            const struct wire_hot_bucket *held)
{
    const struct feedings *all = &u->sizes.feedings;
    struct index_progress f = {0};

    for (uint32_t i = 0; i < all->n; i++)
        if (all->list[i].index == id)
            f = all->list[i];
    return (struct wire_index_share){.id = id,
                                     .n_all = f.n_fed,
                                     .n_done = f.n_built,
                                     .is_built = f.is_built,
                                     .is_paused = !f.is_built && u->load.store.space_low,
                                     .lag_ms = f.lag_ms,
                                     .n_entries = held->n_records,
                                     .n_bytes = held->disk_bytes};
}

int index_stats_look(struct usage_tracker *u, struct arena *arena, struct wire_index_share **ret,
                     size_t *ret_n)
{
    const struct wire_ring *ring = u->cluster->serving ? ring_wire(u->cluster->ring) : NULL;
    size_t n = ring ? indexes_count(ring) : 0;
    struct wire_index_share *shares = arena_alloc(arena, (n + 1) * sizeof(*shares)), *to = shares;
    struct wire_activity_result held = {0};

    if (!shares || holdings_look(u, &(struct wire_activity_request){.parts = ACTIVITY_BUCKETS},
                                 arena, &held) < 0)
        return -ERR_NO_MEMORY;
    for (size_t i = 0; n > 0 && i < ring->n_buckets; i++) {
        const struct bucket *b = &ring->definitions[i];

        for (const struct bucket_index *x = b->indexes; x < b->indexes + b->n_indexes; x++)
            *to++ = x->entries
                        ? global_share(u, x->id, &held.buckets[buckets_find(ring, x->entries)])
                        : local_share(u->cluster, b, x->id);
    }
    *ret = shares;
    *ret_n = n;
    return 0;
}

void index_stats_gossip(struct usage_tracker *u, struct wire_load *ret)
{
    struct wire_index_share *shares = NULL;
    struct arena arena;
    size_t n = 0;

    ret->flags &= ~(uint32_t)LOAD_INDEX_PAUSED;
    ret->index_lag_s = ret->lagging_index = 0;
    if (!u->cluster->serving || indexes_count(ring_wire(u->cluster->ring)) == 0)
        return;
    arena_init(&arena, INDEX_STATS_ARENA_BYTES);
    (void)index_stats_look(u, &arena, &shares, &n);
    for (size_t i = 0; i < n; i++) {
        uint32_t lag_s = (uint32_t)min_u64(shares[i].lag_ms / 1000, UINT32_MAX);
        const struct bucket *b = NULL;
        const struct bucket_index *paused =
            shares[i].is_paused ? indexes_find(ring_wire(u->cluster->ring), shares[i].id, &b)
                                : NULL;

        ret->flags |= paused && !paused->entries ? LOAD_INDEX_PAUSED : 0;
        if (lag_s > ret->index_lag_s) {
            ret->index_lag_s = lag_s;
            ret->lagging_index = shares[i].id;
        }
    }
    arena_deinit(&arena);
}
