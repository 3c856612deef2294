/* store_log_estimate: estimates the counts of a zone at a small, fixed cost (owner's thread).
 *
 * The zone's summary covers the data file. Only a lookup on disk can tell whether a memtable entry
 * is a new record or replaces one. If there are many entries, only a sample is looked up, and each
 * represents those that were skipped. They are sorted by hash token, so the sample is unbiased. One
 * partition key with many sort keys can fill the memtables alone, so the walk ends after
 * STORE_LOG_ESTIMATE_ENTRIES.
 */
#include "storage/engine/store_log_impl.h"

#include "storage/record_counts.h"

#include <stdlib.h>

struct estimate {
    struct store_log *s;
    uint32_t queue, number;
    struct zone zone;
    uint64_t n_entries; /* met so far */
    uint64_t stride;    /* 0: they are only counted */
};

/* True if the counts can hold this state. An estimate subtracts it several times, and must stop
 * before a count falls below zero. */
static bool is_among(const struct store_info *info, const struct key *key,
                     const struct state *state)
{
    return state->kind == STATE_NONE ||
           (info->n_bytes >= record_counts_bytes(key, state) &&
            info->n_expiring >= record_counts_is_expiring(state) &&
            (state_is_gone(state) ? info->n_tombstones : info->n_records - info->n_tombstones) > 0);
}

/* A damaged record stays as the summary has it. */
static void take_entry(struct estimate *g, struct slice store_key, bool is_frozen)
{
    struct zone *z = &g->zone;
    struct state old, now;
    struct key key;
    uint64_t token, lsn;

    if ((is_frozen && table_get(g->s->parts[g->queue].active, store_key)) ||
        store_key_decode(store_key, &token, &key) < 0 ||
        layers_peek(&g->s->layers, g->queue, store_key, &old) < 0 ||
        part_find(g->s, g->queue, token, store_key, &now, &lsn) < 0)
        return;
    for (uint64_t i = 0; i < g->stride && is_among(&z->info, &key, &old); i++)
        record_counts_change(&z->info, &z->buckets, &z->n_unseen, &key, &old, &now);
}

static void pass_entries(struct estimate *g)
{
    const struct part *p = &g->s->parts[g->queue];
    const struct table *tables[2] = {p->active, p->frozen};
    uint64_t end = g->n_entries + STORE_LOG_ESTIMATE_ENTRIES;
    struct table_iter it;
    uint8_t first[8];

    bytes_put_token(first, zone_range(g->number).first);
    for (int i = 0; i < 2 && tables[i]; i++) {
        table_seek(tables[i], slice_of(first, sizeof(first)), &it);
        for (; it.entry && g->n_entries < end; table_next(&it)) {
            struct slice key = memtable_key(it.entry);

            if (zone_of(store_cursor_token(key)) != g->number || store_key_is_own(key))
                break;
            g->n_entries++;
            if (g->stride && g->n_entries % g->stride == 0)
                take_entry(g, key, i == 1);
        }
    }
}

/* 1: the counts are estimates. */
static int look(struct estimate *g)
{
    struct slice bytes;
    int r = part_look(g->s, g->queue);

    zone_clear(&g->zone);
    if (r == 0)
        r = lmdb_env_zone(&g->s->env, g->queue, g->number, &bytes);
    if (r == 0)
        r = zone_decode(bytes, g->number, &g->zone);
    if (r < 0)
        return r;
    g->n_entries = g->stride = 0;
    pass_entries(g);
    g->stride = (g->n_entries + STORE_ESTIMATE_LOOKUPS - 1) / STORE_ESTIMATE_LOOKUPS;
    /* The sample begins at another entry in each zone, so that errors cancel out. */
    g->n_entries = g->number;
    if (g->stride)
        pass_entries(g);
    return g->stride > 1;
}

int store_log_estimate(struct store *store, uint32_t queue, uint32_t zone, struct store_info *ret,
                       struct store_buckets *ret_buckets)
{
    struct estimate *g = malloc(sizeof(*g));
    int r;

    if (!g)
        return -ERR_NO_MEMORY;
    g->s = log_of(store);
    g->queue = queue;
    g->number = zone;
    r = look(g);
    if (r >= 0) {
        *ret = g->zone.info;
        ret_buckets->n = 0;
        ret_buckets->is_partial = false;
        record_counts_join_buckets(ret_buckets, &g->zone.buckets);
    }
    free(g);
    return r;
}
