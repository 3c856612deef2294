/* gates: see gates.h. */
#include "server/edge/process/gates.h"

#include "proto/base/number.h"

#include <stdlib.h>

static int compare_ids(const void *a, const void *b)
{
    uint64_t x = (*(struct gate *const *)a)->id, y = (*(struct gate *const *)b)->id;

    return (x > y) - (x < y);
}

struct gate *gates_find(const struct gates *g, uint64_t id)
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

struct gate_use gate_use(struct gate *gate)
{
    struct gate_use use;

    pthread_mutex_lock(&gate->lock);
    use.n_requests = max_u64(gate->told.n_requests, gate->rate.spent[RATE_REQUESTS]);
    use.n_bytes = max_u64(gate->told.n_bytes, gate->rate.spent[RATE_BYTES]);
    use.n_refused = gate->rate.n_refused;
    use.n_over_quota = gate->n_over_quota;
    gate->told = use;
    pthread_mutex_unlock(&gate->lock);
    return use;
}

void gates_unref(struct gates *g)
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

/* The limit's gate in the old table, or a new one. NULL: no memory. */
static struct gate *gate_for(const struct gates *old, const struct wire_limit *limit,
                             size_t n_nodes)
{
    struct gate *gate = gates_find(old, limit->id);

    if (!gate) {
        gate = calloc(1, sizeof(*gate));
        if (!gate)
            return NULL;
        gate->id = limit->id;
        pthread_mutex_init(&gate->lock, NULL);
    }
    atomic_fetch_add(&gate->n_tables, 1);
    pthread_mutex_lock(&gate->lock);
    rate_set(&gate->rate, limit, n_nodes);
    pthread_mutex_unlock(&gate->lock);
    return gate;
}

static struct gates *gates_new(const struct gates *old, struct ring *ring)
{
    const struct wire_ring *w = ring_wire(ring);
    struct gates *g = calloc(1, sizeof(*g));

    if (!g)
        return NULL;
    atomic_init(&g->n_refs, 1);
    g->ring = ring_ref(ring);
    g->list = (struct gate **)calloc(2 * w->n_limits, sizeof(struct gate *));
    for (; g->list && g->n < w->n_limits; g->n++) {
        const struct wire_limit *limit = &w->limits[g->n];

        g->by_id = g->list + w->n_limits;
        g->by_id[g->n] = g->list[g->n] = gate_for(old, limit, w->n_members);
        if (!g->list[g->n])
            break;
        g->has_rates |= limit->rate || limit->byte_rate;
        g->has_users |= !limit->bucket;
        g->marks[limit->bucket % GATES_MARKS] |= limit->bucket != 0;
    }
    if (!g->by_id || g->n < w->n_limits) {
        gates_unref(g);
        return NULL;
    }
    qsort((void *)g->by_id, g->n, sizeof(struct gate *), compare_ids);
    return g;
}

void gate_shelf_init(struct gate_shelf *s)
{
    pthread_mutex_init(&s->lock, NULL);
    s->gates = NULL;
    atomic_init(&s->is_urgent, false);
}

void gate_shelf_deinit(struct gate_shelf *s)
{
    gates_unref(s->gates);
    pthread_mutex_destroy(&s->lock);
}

int gate_shelf_put(struct gate_shelf *s, struct ring *ring)
{
    struct gates *old = s->gates, *next = NULL; /* only this thread changes it */

    if (ring_wire(ring)->n_limits > 0 && !(next = gates_new(old, ring)))
        return -ERR_NO_MEMORY;
    pthread_mutex_lock(&s->lock);
    s->gates = next;
    pthread_mutex_unlock(&s->lock);
    gates_unref(old);
    return 0;
}

struct gates *gate_shelf_take(struct gate_shelf *s)
{
    struct gates *g;

    pthread_mutex_lock(&s->lock);
    g = s->gates;
    if (g)
        atomic_fetch_add(&g->n_refs, 1);
    pthread_mutex_unlock(&s->lock);
    return g;
}
