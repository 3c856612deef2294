/* metrics_indexes: see metrics_indexes.h. */
#include "server/edge/monitor/metrics_indexes.h"

#include "server/edge/control/control.h"
#include "server/edge/control/usage/index_stats.h"

static double built_of(const struct wire_index_share *s)
{
    return s->is_built ? 1 : s->n_all ? (double)s->n_done / (double)s->n_all : 0;
}

static double paused_of(const struct wire_index_share *s)
{
    return s->is_paused;
}

static double lag_of(const struct wire_index_share *s)
{
    return (double)s->lag_ms / 1e3;
}

static double entries_of(const struct wire_index_share *s)
{
    return (double)s->n_entries;
}

static double bytes_of(const struct wire_index_share *s)
{
    return (double)s->n_bytes;
}

static const struct {
    const char *name, *help;
    double (*of)(const struct wire_index_share *s);
} gauges[] = {
    {"quoit_index_built_ratio", "Fraction of its part of the index that this node has built.",
     built_of},
    {"quoit_index_paused", "1 while this node lacks the space to build the index.", paused_of},
    {"quoit_index_lag_seconds",
     "Age of the oldest write that this node has not yet applied to a global index.", lag_of},
    {"quoit_index_entries", "Index entries in this node's replicas, including stale ones.",
     entries_of},
    {"quoit_index_disk_bytes", "Estimated disk usage of the index on this node.", bytes_of},
};

/* The shares are in the order of the ring. */
static void write_series(struct prometheus *p, const struct wire_ring *ring,
                         const struct wire_index_share *share, size_t gauge)
{
    for (const struct bucket *b = ring->definitions; b < ring->definitions + ring->n_buckets; b++)
        for (size_t k = 0; k < b->n_indexes; k++)
            prom_series(p, "{bucket=\"%s\",index=\"%s\"} %.15g", prom_escape(b->name).s,
                        prom_escape(b->indexes[k].name).s, gauges[gauge].of(share++));
}

void metrics_write_indexes(struct prometheus *p, struct control *c)
{
    struct wire_index_share *shares = NULL;
    struct arena arena;
    size_t n = 0;

    arena_init(&arena, INDEX_STATS_ARENA_BYTES);
    if (index_stats_look(&c->usage, &arena, &shares, &n) < 0)
        p->rc = -ERR_NO_MEMORY;
    for (size_t i = 0; i < sizeof(gauges) / sizeof(gauges[0]); i++) {
        prom_head(p, METRIC_GAUGE, gauges[i].name, gauges[i].help);
        if (n > 0)
            write_series(p, ring_wire(c->cluster.ring), shares, i);
    }
    arena_deinit(&arena);
}
