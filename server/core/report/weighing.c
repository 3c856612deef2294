/* weighing: see weighing.h. */
#include "server/core/report/weighing.h"

#include "proto/base/number.h"

static void begin_pass(struct weighing *g, size_t exact_work)
{
    g->exact_work = exact_work;
    g->weight = (struct store_weight){.rest = g->low};
}

void weighing_begin(struct weighing *g, struct store_range interval, size_t exact_work,
                    uint64_t mark_above)
{
    g->is_marked = false;
    g->marks.n_added = 0;
    g->bucket = (uint32_t)bytes_get_be(interval.low.data + 8, 4);
    g->mark_above = mark_above;
    store_bound_set(&g->low, interval.low);
    store_bound_set(&g->high, interval.high);
    begin_pass(g, exact_work);
}

/* A mark stands in the middle of its share. */
static int64_t next_mark_bytes(const struct weighing *g)
{
    return (int64_t)((2 * g->marks.n_added + 1) * g->n_bytes / KEY_SAMPLE_KEYS / 2);
}

static void mark(struct weighing *g)
{
    uint8_t bytes[ORDER_KEY_BYTES];

    key_sample_add(&g->marks,
                   key_sample_order_key(g->bucket, store_bound_slice(&g->weight.rest), bytes));
}

int weighing_go_on(struct weighing *g, struct store *store, uint32_t queue,
                   struct polled_read *read)
{
    struct slice low = store_bound_slice(&g->weight.rest);
    uint64_t token = store_cursor_token(low);
    struct store_range range = {token, token, low, store_bound_slice(&g->high)};
    struct store_weight weight = g->weight;
    size_t budget = WEIGHING_TURN_WORK;
    int rc;

    weight.estimates = g->exact_work == 0;
    weight.bytes_max = g->is_marked ? next_mark_bytes(g) : INT64_MAX;
    polled_read_begin(read, store, queue);
    rc = store->ops->weigh(store, queue, range, &budget, &weight);
    if (!polled_read_end(read, store, queue))
        return 1;
    g->weight = weight;
    if (rc < 0)
        return rc;
    g->exact_work = (size_t)minus_u64(g->exact_work, WEIGHING_TURN_WORK - budget);
    if (g->weight.is_full)
        mark(g);
    if (g->weight.rest.len > 0)
        return g->marks.n_added < KEY_SAMPLE_KEYS;
    if (g->is_marked)
        return 0;
    g->n_records = g->weight.n_records > 0 ? (uint64_t)g->weight.n_records : 0;
    g->n_bytes = g->weight.n_bytes > 0 ? (uint64_t)g->weight.n_bytes : 0;
    g->n_tombstones = g->weight.n_tombstones > 0 ? (uint64_t)g->weight.n_tombstones : 0;
    g->is_estimate = g->weight.estimates;
    g->first_end_ms = g->weight.first_end_ms;
    g->is_marked = g->n_bytes > g->mark_above;
    begin_pass(g, WEIGHING_EXACT_WORK);
    return g->is_marked;
}
