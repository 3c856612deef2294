/* tenant_limiters: see tenant_limiters.h. */
#include "server/edge/process/tenant_limiters.h"

#include "proto/base/number.h"

#include "server/core/limits/quota_map.h"
#include <stdlib.h>

static int compare_ids(const void *a, const void *b)
{
    uint64_t x = (*(struct limiter *const *)a)->id, y = (*(struct limiter *const *)b)->id;

    return (x > y) - (x < y);
}

struct limiter *limiters_find(const struct limiters *g, uint64_t id)
{
    size_t low = 0, high = g ? g->n : 0;

    while (low < high) {
        size_t middle = (low + high) / 2;

        if (g->by_id[middle]->id == id)
            return g->by_id[middle];
        if (g->by_id[middle]->id < id)
            low = middle + 1;
        else
            high = middle;
    }
    return NULL;
}

struct limiter_use limiter_use(struct limiter *limiter)
{
    struct limiter_use use;

    pthread_mutex_lock(&limiter->lock);
    use.n_requests = max_u64(limiter->told.n_requests, limiter->rate.spent[RATE_REQUESTS]);
    use.n_bytes = max_u64(limiter->told.n_bytes, limiter->rate.spent[RATE_BYTES]);
    use.n_refused = limiter->rate.n_refused;
    use.n_over_quota = limiter->n_over_quota;
    limiter->told = use;
    pthread_mutex_unlock(&limiter->lock);
    return use;
}

void limiters_unref(struct limiters *g)
{
    if (!g || atomic_fetch_sub(&g->n_refs, 1) > 1)
        return;
    for (size_t i = 0; i < g->n; i++)
        if (atomic_fetch_sub(&g->list[i]->n_tables, 1) == 1) {
            pthread_mutex_destroy(&g->list[i]->lock);
            free(g->list[i]);
        }
    ring_unref(g->ring);
    free((void *)g->list);
    free(g);
}

/* The limit's limiter in the old table, or a new one. NULL: no memory. */
static struct limiter *gate_for(const struct limiters *old, const struct wire_limit *limit,
                                size_t n_nodes)
{
    struct limiter *limiter = limiters_find(old, limit->id);

    if (!limiter) {
        limiter = calloc(1, sizeof(*limiter));
        if (!limiter)
            return NULL;
        limiter->id = limit->id;
        pthread_mutex_init(&limiter->lock, NULL);
    }
    atomic_fetch_add(&limiter->n_tables, 1);
    pthread_mutex_lock(&limiter->lock);
    rate_set(&limiter->rate, limit, n_nodes);
    pthread_mutex_unlock(&limiter->lock);
    return limiter;
}

static void mark_buckets(struct limiters *g, const struct wire_limit *limit)
{
    const struct wire_ring *w = ring_wire(g->ring);

    g->marks[limit->bucket % LIMITERS_MARKS] = true;
    for (size_t i = 0; !bucket_is_own(limit->bucket) && i < w->n_buckets; i++)
        if (w->buckets[i] != limit->bucket && quota_map_covers(w, limit, i)) {
            g->inherited[i] = limit;
            g->marks[w->buckets[i] % LIMITERS_MARKS] = true;
        }
}

static struct limiters *limiters_new(const struct limiters *old, struct ring *ring)
{
    const struct wire_ring *w = ring_wire(ring);
    struct limiters *g = calloc(1, sizeof(*g) + w->n_buckets * sizeof(struct wire_limit *));

    if (!g)
        return NULL;
    atomic_init(&g->n_refs, 1);
    g->ring = ring_ref(ring);
    g->list = (struct limiter **)calloc(2 * w->n_limits, sizeof(struct limiter *));
    for (; g->list && g->n < w->n_limits; g->n++) {
        const struct wire_limit *limit = &w->limits[g->n];

        g->by_id = g->list + w->n_limits;
        g->by_id[g->n] = g->list[g->n] = gate_for(old, limit, w->n_members);
        if (!g->list[g->n])
            break;
        g->has_rates |= limit->rate || limit->byte_rate;
        g->has_users |= !limit->bucket;
        if (limit->bucket)
            mark_buckets(g, limit);
    }
    if (!g->by_id || g->n < w->n_limits) {
        limiters_unref(g);
        return NULL;
    }
    qsort((void *)g->by_id, g->n, sizeof(struct limiter *), compare_ids);
    return g;
}

void limiter_cache_init(struct limiter_cache *s)
{
    pthread_mutex_init(&s->lock, NULL);
    s->limiters = NULL;
    atomic_init(&s->is_urgent, false);
}

void limiter_cache_deinit(struct limiter_cache *s)
{
    limiters_unref(s->limiters);
    pthread_mutex_destroy(&s->lock);
}

int limiter_cache_put(struct limiter_cache *s, struct ring *ring)
{
    struct limiters *old = s->limiters, *next = NULL; /* only this thread changes it */

    if (ring_wire(ring)->n_limits > 0 && !(next = limiters_new(old, ring)))
        return -ERR_NO_MEMORY;
    pthread_mutex_lock(&s->lock);
    s->limiters = next;
    pthread_mutex_unlock(&s->lock);
    limiters_unref(old);
    return 0;
}

struct limiters *limiter_cache_take(struct limiter_cache *s)
{
    struct limiters *g;

    pthread_mutex_lock(&s->lock);
    g = s->limiters;
    if (g)
        atomic_fetch_add(&g->n_refs, 1);
    pthread_mutex_unlock(&s->lock);
    return g;
}
