/* census: see census.h. */
#include "server/core/limits/census.h"

#include <stdlib.h>

void census_deinit(struct census *c)
{
    free(c->count);
}

static bool is_outdated(const struct census *c, const struct quota_map *map,
                        const struct usage_cache *t)
{
    return c->epoch != ring_epoch(map->ring) || (c->next_end_ms && c->next_end_ms <= t->wall_ms);
}

bool census_is_due(const struct census *c, const struct quota_map *map, const struct usage_cache *t)
{
    return is_outdated(c, map, t) || t->version != c->partitions.since;
}

void census_begin(struct census *c, const struct quota_map *map, const struct usage_cache *t,
                  struct wire_figure *figures)
{
    uint32_t n_ranges = 0;

    for (const struct quota_piece *p = map->pieces; p < map->pieces + map->n_pieces; p++)
        n_ranges += (p->region == 0 || p->region >= map->n_shared_regions) &&
                    usage_cache_holds(t, p->partition);
    c->reported = c->partitions.since;
    if (is_outdated(c, map, t))
        c->reported = c->next_end_ms = 0;
    c->epoch = ring_epoch(map->ring);
    c->map = map;
    c->figures = figures;
    c->n_figures = c->piece = 0;
    c->partitions = c->parts = usage_cache_begin(t, n_ranges, false);
}

static void add_figure(struct census *c, const struct data_usage *rows, uint32_t n)
{
    const struct quota_piece *piece = &c->map->pieces[c->piece];
    struct data_usage found = usage_find(rows, n, c->map->regions[piece->region].cut.bucket);

    c->figures[c->n_figures++] = (struct wire_figure){piece->id, usage_live_bytes(found)};
}

/* Begins to count a piece apart, unless it is all of its partition. The map may be of another ring
 * than the cache. */
static bool begin_part(struct census *c, const struct usage_cache *t)
{
    const struct quota_piece *piece = &c->map->pieces[c->piece];
    struct store_range whole = ring_range(t->ring, piece->partition), range;
    struct store_bound low, high;

    if (piece->region < c->map->n_shared_regions)
        return false;
    range = quota_map_range(c->map, piece, &low, &high);
    if (slice_equal(range.low, whole.low) && slice_equal(range.high, whole.high))
        return false;
    if (!c->count)
        c->count = malloc(sizeof(*c->count));
    c->is_counting =
        c->count && ring_owner(c->map->ring, piece->partition, t->n_workers) == t->worker;
    if (c->is_counting) {
        usage_count_begin(c->count, c->parts, range);
    } else {
        c->epoch = 0;
        c->piece++;
    }
    return true;
}

static void count_part(struct census *c, struct usage_cache *t, struct store *store)
{
    int rc = usage_count_go_on(c->count, c->map->ring, store, &t->read);

    if (rc > 0)
        return;
    if (rc == 0)
        add_figure(c, c->count->list.rows, c->count->list.n);
    else
        c->epoch = 0;
    usage_pass_charge(&c->parts, c->count->n_read);
    c->next_end_ms = store_earlier_end(c->next_end_ms, c->count->next_end_ms);
    c->is_counting = false;
    c->piece++;
}

bool census_go_on(struct census *c, struct usage_cache *t, struct store *store)
{
    const struct usage_entry *e;
    uint32_t partition;
    bool holds;

    if (c->piece == c->map->n_pieces)
        return false;
    if (c->is_counting) {
        count_part(c, t, store);
        return true;
    }
    partition = c->map->pieces[c->piece].partition;
    holds = usage_cache_holds(t, partition);
    if (holds && usage_cache_update(t, &c->partitions, partition, store))
        return true;
    e = holds ? usage_cache_entry(t, partition) : NULL;
    if (e && e->ended > c->reported) {
        if (begin_part(c, t))
            return true;
        add_figure(c, e->rows, e->n_rows);
    }
    c->piece++;
    return true;
}
