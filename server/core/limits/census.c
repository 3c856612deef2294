/* census: see census.h. */
#include "server/core/limits/census.h"

#include "proto/base/number.h"

static bool holds(const struct census *c, uint32_t partition)
{
    return ring_owner(c->map->ring, partition, c->n_workers) == c->worker &&
           ring_home(c->map->ring, partition, 0).stay == STAY_READY;
}

static bool is_shared(const struct census *c)
{
    return c->map->pieces[c->piece].region < c->map->n_shared_regions;
}

/* The pieces of the first shared region stand for those of the others. */
static uint32_t piece_after(const struct quota_map *m, uint32_t piece)
{
    bool ends_shared = m->n_shared_regions > 0 && piece + 1 == m->regions[0].n;

    return ends_shared ? m->n_shared_regions * m->regions[0].n : piece + 1;
}

/* NULL: no quota covers that bucket of the place. */
static struct census_sum *sum_of(struct census *c, uint32_t bucket)
{
    if (!is_shared(c))
        return c->sums;
    for (uint32_t r = 0; r < c->map->n_shared_regions; r++)
        if (c->map->regions[r].cut.bucket == bucket)
            return &c->sums[r];
    return NULL;
}

static uint32_t n_sums(const struct census *c)
{
    return is_shared(c) ? c->map->n_shared_regions : 1;
}

static uint32_t zone_at(uint64_t token)
{
    return token_partition(token, STORE_ZONES);
}

/* ---- a place ------------------------------------------------------------------------------- */

static void next_place(struct census *c)
{
    c->piece = piece_after(c->map, c->piece);
    c->stage = CENSUS_NEXT;
}

/* was_read: to its end. */
static void end_place(struct census *c, bool was_read)
{
    for (uint32_t i = 0; i < n_sums(c); i++) {
        const struct census_sum *s = &c->sums[i];
        uint64_t rest = was_read ? 0 : minus_u64(s->all_bytes, s->live_bytes + s->dead_bytes);

        c->figures[c->n_figures++] = (struct wire_figure){
            c->map->pieces[c->piece + i * c->map->regions[0].n].id, s->live_bytes + rest};
    }
    next_place(c);
}

static void begin_sums(struct census *c)
{
    c->stage = CENSUS_SUMS;
    c->zone = zone_at(c->range.first);
    if (!is_shared(c))
        weighing_begin(&c->weighing, c->range, c->allowance ? WEIGHING_ROUGH_WORK : 0, UINT64_MAX);
}

/* A store whose reads wait for the disk is asked for summaries alone. */
static void begin_place(struct census *c, struct store *s)
{
    const struct quota_piece *piece = &c->map->pieces[c->piece];

    c->range = is_shared(c) ? ring_range(c->map->ring, piece->partition)
                            : quota_map_range(c->map, piece, &c->low, &c->high);
    memset(c->sums, 0, n_sums(c) * sizeof(*c->sums));
    c->cursor.len = 0;
    c->n_read = 0;
    c->stage = CENSUS_READS;
    c->allowance = CENSUS_RECORDS / c->n_places + c->n_spare / 4;
    if (s->ops->is_cold && s->ops->is_cold(s, c->worker))
        c->allowance = 0;
    if (c->allowance == 0)
        begin_sums(c);
}

/* ---- records ------------------------------------------------------------------------------- */

static void add_record(struct census *c, const struct wire_record *r)
{
    uint64_t n_bytes = r->key.partition.len + r->key.sort.len + r->state.value.len;
    uint64_t end_ms = r->state.expires_ms;
    struct census_sum *sum = sum_of(c, r->key.bucket);

    c->n_read += 1 + n_bytes / CENSUS_RECORD_BYTES;
    if (sum && (state_is_gone(&r->state) || (end_ms && end_ms <= c->wall_ms))) {
        sum->dead_bytes += n_bytes;
    } else if (sum) {
        sum->live_bytes += n_bytes;
        c->next_end_ms = store_earlier_end(c->next_end_ms, end_ms);
    }
}

/* The summaries stand in for what lies behind a damaged record, too. */
static void read_page(struct census *c, struct store *s)
{
    size_t n = (size_t)min_u64(c->allowance - c->n_read, CENSUS_PAGE_RECORDS);
    struct store_scan scan = {.range = c->range,
                              .cursor = store_bound_slice(&c->cursor),
                              .bytes_max = n * CENSUS_RECORD_BYTES};
    struct store_page page = {.items = c->records, .cap = n};
    int rc = s->ops->scan(s, c->worker, &scan, &page);

    for (size_t i = 0; rc == 0 && i < page.n; i++)
        add_record(c, &page.items[i]);
    store_bound_set(&c->cursor, slice_of(page.cursor, page.cursor_len));
    if (rc == 0 && page.more && c->n_read < c->allowance)
        return;
    c->n_spare = minus_u64(c->n_spare, minus_u64(c->n_read, CENSUS_RECORDS / c->n_places));
    if (rc == 0 && !page.more)
        end_place(c, true);
    else
        begin_sums(c);
}

/* ---- summaries ----------------------------------------------------------------------------- */

/* Partitions that are smaller than a zone get equal parts of it. */
static uint32_t n_held_of_zone(const struct census *c)
{
    uint32_t n_shared = c->map->regions[0].n, per_zone = n_shared / STORE_ZONES, n = 0;

    for (uint32_t p = c->zone * per_zone; p < (c->zone + 1) * per_zone; p++)
        n += holds(c, p);
    return n ? n : 1;
}

/* As weighing_go_on. */
static int sum_zone(struct census *c, struct store *s)
{
    struct store_info info;
    struct census_sum *sum;
    uint32_t n_parts = n_held_of_zone(c);
    int rc = s->ops->estimate(s, c->worker, c->zone, &info, &c->buckets);

    if (rc < 0)
        return rc;
    for (const struct store_bucket *b = c->buckets.list; b < c->buckets.list + c->buckets.n; b++) {
        sum = sum_of(c, b->id);
        if (sum)
            sum->all_bytes += b->n_bytes / n_parts;
        info.n_bytes = minus_u64(info.n_bytes, b->n_bytes);
    }
    sum = sum_of(c, BUCKET_DEFAULT);
    if (sum)
        sum->all_bytes += info.n_bytes / n_parts;
    return c->zone++ < zone_at(c->range.last);
}

static void sum_some(struct census *c, struct store *s)
{
    int rc = is_shared(c) ? sum_zone(c, s) : weighing_go_on(&c->weighing, s, c->worker);

    if (rc == 0 && !is_shared(c))
        c->sums->all_bytes = c->weighing.n_bytes;
    c->has_failed |= rc < 0;
    if (rc == 0)
        end_place(c, false);
    else if (rc < 0)
        next_place(c);
}

/* ---- a census ------------------------------------------------------------------------------ */

void census_begin(struct census *c, const struct quota_map *map, uint32_t worker,
                  uint32_t n_workers, uint64_t wall_ms, struct wire_figure *figures)
{
    memset(c, 0, sizeof(*c));
    c->figures = figures;
    c->map = map;
    c->worker = worker;
    c->n_workers = n_workers;
    c->wall_ms = wall_ms;
    c->n_spare = CENSUS_RECORDS;
    for (uint32_t i = 0; i < map->n_pieces; i = piece_after(map, i))
        c->n_places += holds(c, map->pieces[i].partition);
}

bool census_go_on(struct census *c, struct store *store)
{
    if (c->piece == c->map->n_pieces)
        return false;
    if (c->stage == CENSUS_READS)
        read_page(c, store);
    else if (c->stage == CENSUS_SUMS)
        sum_some(c, store);
    else if (holds(c, c->map->pieces[c->piece].partition))
        begin_place(c, store);
    else
        next_place(c);
    return true;
}
