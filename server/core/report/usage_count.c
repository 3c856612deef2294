/* usage_count: see usage_count.h. */
#include "server/core/report/usage_count.h"

bool usage_is_held(const struct ring *ring, uint32_t partition, uint32_t worker, uint32_t n_workers)
{
    return ring_owner(ring, partition, n_workers) == worker &&
           ring_home(ring, partition, 0).stay == STAY_READY;
}

/* ---- summaries ----------------------------------------------------------------------------- */

/* Adds one in n_parts of a summary. The store knows when its first record expires, but not that
 * record's bucket. It is taken for a decision, or for one of the buckets with a time to live, if
 * those have enough records there; else for any. */
static void add_summary(struct usage_count *c, const struct ring *ring,
                        const struct store_info *info, uint32_t n_parts)
{
    struct store_bucket rest = {BUCKET_DEFAULT, info->n_records, info->n_tombstones, info->n_bytes};
    uint64_t end_ms = store_first_end_ms(info), n_with_ttl = 0;
    const struct store_buckets *all = &c->buckets;

    for (uint32_t i = 0; i <= all->n; i++) {
        const struct store_bucket *b = i < all->n ? &all->list[i] : &rest;

        if (end_ms && (ring_bucket_ttl_ms(ring, b->id) || !ring_has_bucket(ring, b->id)))
            n_with_ttl += minus_u64(b->n_records, b->n_tombstones);
        if (b == &rest)
            break;
        rest.n_records = minus_u64(rest.n_records, b->n_records);
        rest.n_tombstones = minus_u64(rest.n_tombstones, b->n_tombstones);
        rest.n_bytes = minus_u64(rest.n_bytes, b->n_bytes);
    }
    for (uint32_t i = 0; i <= all->n; i++) {
        const struct store_bucket *b = i < all->n ? &all->list[i] : &rest;
        uint64_t n = minus_u64(b->n_records, b->n_tombstones);
        bool may_end =
            end_ms && n && (n_with_ttl < info->n_expiring || ring_bucket_ttl_ms(ring, b->id));

        usage_list_add(&c->list,
                       (struct data_usage){b->id, n / n_parts, b->n_tombstones / n_parts,
                                           b->n_bytes / n_parts, 0, may_end ? end_ms : 0});
    }
    c->next_end_ms = store_earlier_end(c->next_end_ms, end_ms);
    c->list.is_partial |= all->is_partial;
}

/* Partitions that are smaller than a zone get equal parts of it. */
static int sum_shared(struct usage_count *c, const struct ring *ring, struct store *s,
                      struct polled_read *read)
{
    uint32_t per_zone = wire_ring_n_shared(ring_wire(ring)) / STORE_ZONES, n_parts = 0;
    struct store_info info;
    int rc;

    c->buckets.n = 0;
    c->buckets.is_partial = false;
    polled_read_begin(read, s, c->pass.worker);
    rc = c->pass.is_exact ? s->ops->bucket_info(s, c->pass.worker, c->range, &info, &c->buckets)
                          : s->ops->estimate(s, c->pass.worker, c->zone, &info, &c->buckets);
    if (!polled_read_end(read, s, c->pass.worker))
        return 1;
    if (rc < 0)
        return rc;
    for (uint32_t p = c->zone * per_zone; !c->pass.is_exact && p < (c->zone + 1) * per_zone; p++)
        n_parts += usage_is_held(ring, p, c->pass.worker, c->pass.n_workers);
    add_summary(c, ring, &info, n_parts ? n_parts : 1);
    c->is_estimate |= rc > 0 || n_parts > 1;
    return !c->pass.is_exact && c->zone++ < token_partition(c->range.last, STORE_ZONES);
}

static int sum_interval(struct usage_count *c, struct store *s, struct polled_read *read)
{
    const struct weighing *g = &c->weighing;
    int rc = weighing_go_on(&c->weighing, s, c->pass.worker, read);

    if (rc != 0)
        return rc;
    usage_list_add(&c->list, (struct data_usage){g->bucket, g->n_records, g->n_tombstones,
                                                 g->n_bytes, 0, g->first_end_ms});
    c->next_end_ms = g->first_end_ms;
    c->is_estimate = g->is_estimate;
    return 0;
}

/* Decides whether records are read. */
static bool begin_reading(struct usage_count *c)
{
    struct data_usage all = usage_total(c->list.rows, c->list.n);
    uint64_t n_all = all.n_records + all.n_tombstones;
    uint64_t n_needed = 1 + n_all + all.n_bytes / USAGE_RECORD_BYTES;
    bool has_expired = c->next_end_ms && c->next_end_ms <= c->pass.wall_ms;
    bool has_dead = has_expired || all.n_tombstones > 0;

    if (has_expired)
        c->next_end_ms = 0;
    c->is_cut_short = has_dead || c->is_estimate;
    if (n_needed > usage_allowance(&c->pass) &&
        (has_expired || all.n_tombstones * STORE_PURGE_SHARE > n_all))
        c->n_needed = n_needed;
    c->is_reading = c->is_cut_short && usage_allowance(&c->pass) >= (has_dead ? 1 : n_needed);
    return c->is_reading;
}

/* ---- records ------------------------------------------------------------------------------- */

static void add_record(struct usage_count *c, const struct wire_record *r)
{
    uint64_t n_bytes = r->key.partition.len + r->key.sort.len + r->state.value.len;
    bool is_gone = state_is_gone(&r->state);
    uint64_t end_ms = is_gone ? 0 : r->state.expires_ms;
    bool is_dead = is_gone || (end_ms && end_ms <= c->pass.wall_ms);

    c->n_read += 1 + n_bytes / USAGE_RECORD_BYTES;
    usage_list_add(&c->seen, (struct data_usage){r->key.bucket, !is_gone, is_gone, n_bytes,
                                                 is_dead ? n_bytes : 0, end_ms});
    if (!is_dead)
        c->next_end_ms = store_earlier_end(c->next_end_ms, end_ms);
}

/* The summaries stand for what was not read, also behind a damaged record. */
static void end_reading(struct usage_count *c, bool is_whole)
{
    if (is_whole) {
        c->list = c->seen;
        c->is_estimate = c->is_cut_short = false;
        c->n_needed = 0;
        return;
    }
    for (const struct data_usage *u = c->seen.rows; u < c->seen.rows + c->seen.n; u++) {
        uint64_t summed = usage_find(c->list.rows, c->list.n, u->bucket).n_bytes;

        usage_list_add(&c->list, (struct data_usage){.bucket = u->bucket,
                                                     .n_bytes = minus_u64(u->n_bytes, summed),
                                                     .dead_bytes = u->dead_bytes});
    }
}

static bool read_page(struct usage_count *c, struct store *s, struct polled_read *read)
{
    size_t n = (size_t)min_u64(usage_allowance(&c->pass) - c->n_read, USAGE_PAGE_RECORDS);
    struct store_scan scan = {.range = c->range,
                              .cursor = store_bound_slice(&c->cursor),
                              .bytes_max = n * USAGE_RECORD_BYTES};
    struct store_page page = {.items = c->records, .cap = n};
    int rc;

    polled_read_begin(read, s, c->pass.worker);
    rc = s->ops->scan(s, c->pass.worker, &scan, &page);
    if (!polled_read_end(read, s, c->pass.worker))
        return true;
    for (size_t i = 0; rc == 0 && i < page.n; i++)
        add_record(c, &page.items[i]);
    store_bound_set(&c->cursor, slice_of(page.cursor, page.cursor_len));
    if (rc == 0 && page.more && c->n_read < usage_allowance(&c->pass))
        return true;
    end_reading(c, rc == 0 && !page.more);
    return false;
}

/* ---- a count ------------------------------------------------------------------------------- */

void usage_count_begin(struct usage_count *c, struct usage_pass pass, struct store_range range)
{
    c->pass = pass;
    c->list.n = c->seen.n = 0;
    c->list.is_partial = c->seen.is_partial = false;
    c->is_estimate = c->is_cut_short = c->is_reading = false;
    c->n_read = c->next_end_ms = c->n_needed = c->cursor.len = 0;
    c->zone = token_partition(range.first, STORE_ZONES);
    store_bound_set(&c->low, range.low);
    store_bound_set(&c->high, range.high);
    c->range = (struct store_range){range.first, range.last, store_bound_slice(&c->low),
                                    store_bound_slice(&c->high)};
    if (store_range_is_interval(&range))
        weighing_begin(&c->weighing, range,
                       c->pass.is_exact ? WEIGHING_EXACT_WORK : WEIGHING_ROUGH_WORK, UINT64_MAX);
}

int usage_count_go_on(struct usage_count *c, const struct ring *ring, struct store *store,
                      struct polled_read *read)
{
    int rc;

    if (c->is_reading)
        return read_page(c, store, read);
    rc = store_range_is_interval(&c->range) ? sum_interval(c, store, read)
                                            : sum_shared(c, ring, store, read);
    return rc != 0 ? rc : begin_reading(c);
}
