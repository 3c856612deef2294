/* report: see report.h.
 *
 * The ring may change between two turns. The search for a row's middle is discarded with the row's
 * gauge. The count of named keys is valid only under the fence version with which it started.
 */
#include "server/core/report/report.h"

#include "proto/base/number.h"
#include "proto/wire/steward_policy.h"
#include "server/core/report/gauge.h"

#include <stdlib.h>

void report_init(struct report *r, uint32_t n_rows, const struct wire_sizes *question)
{
    r->question = *question;
    slice_put(r->low, question->low);
    slice_put(r->high, question->high);
    r->question.low.data = r->low;
    r->question.high.data = r->high;
    r->bounds_bytes = 0;
    r->n_rows = n_rows;
    memset(r->sizes, 0, n_rows * sizeof(r->sizes[0]));
}

static uint32_t partition_of(const struct worker *w, uint32_t row)
{
    return wire_ring_n_shared(ring_wire(w->ring)) + row;
}

/* The row's bucket if the question asks this worker about the row, else 0. */
static uint32_t bucket_asked(const struct wire_sizes *q, const struct worker *w, uint32_t row)
{
    const struct wire_bound *bound = w->ring && row < ring_wire(w->ring)->n_rows
                                         ? ring_bound(w->ring, partition_of(w, row))
                                         : NULL;

    return bound && (!q->bucket || q->bucket == bound->bucket) &&
                   ring_owner(w->ring, bound->partition, w->n_workers) == w->index &&
                   ring_home(w->ring, bound->partition, w->node).stay == STAY_READY
               ? bound->bucket
               : 0;
}

void report_begin(struct report *r, struct worker *w)
{
    uint32_t n_asked = 0;

    for (uint32_t row = 0; row < r->n_rows; row++)
        n_asked += bucket_asked(&r->question, w, row) != 0;
    r->named_row = r->question.named_bucket ? 0 : r->n_rows;
    r->weighs_named = false;
    w->gauges->n_left = w->gauges->n_rows;
    w->gauges->pass = usage_cache_begin(w->usage, n_asked, !r->question.is_round);
}

/* Copies bounds into the report. NULL: it has no room for them. */
static const struct slice *keep_bounds(struct report *r, const struct slice *bounds, size_t n)
{
    struct slice *copy = (struct slice *)(void *)(r->bounds + r->bounds_bytes);
    size_t bytes = n * sizeof(*copy);
    uint8_t *at = r->bounds + r->bounds_bytes + bytes;

    for (size_t i = 0; i < n; i++)
        bytes += bounds[i].len;
    bytes += -bytes % sizeof(*copy);
    if (n == 0 || bytes > sizeof(r->bounds) - r->bounds_bytes)
        return NULL;
    r->bounds_bytes += bytes;
    for (size_t i = 0; i < n; at += bounds[i++].len) {
        slice_put(at, bounds[i]);
        copy[i] = slice_of(at, bounds[i].len);
    }
    return copy;
}

static void tell_bounds(struct report *r, struct wire_size *size, const struct slice *bounds,
                        size_t n)
{
    size->bounds = keep_bounds(r, bounds, n);
    size->n_bounds = size->bounds ? n : 0;
}

/* ---- the named keys ------------------------------------------------------------------------ */

/* What a row has of the named keys. */
struct named {
    struct store_range range;
    bool is_whole;
    uint8_t low[STORE_CURSOR_BYTES_MAX], high[STORE_CURSOR_BYTES_MAX];
};

/* False: nothing. */
static bool find_named(const struct report *r, const struct worker *w, uint32_t row,
                       struct named *ret)
{
    const struct wire_sizes *q = &r->question;
    const struct wire_row *own;
    struct slice low, high;

    if (!q->named_bucket || bucket_asked(q, w, row) != q->named_bucket)
        return false;
    own = ring_row(w->ring, partition_of(w, row));
    low = store_bound_encode(own->band, q->named_bucket, own->area, q->low, ret->low);
    high = store_bound_encode(own->band, q->named_bucket, own->area, q->high, ret->high);
    ret->range = ring_range(w->ring, partition_of(w, row));
    ret->is_whole = true;
    if (slice_compare(low, ret->range.low) > 0) {
        ret->range.low = low;
        ret->is_whole = false;
    }
    if (q->high.len > 0 && slice_compare(high, ret->range.high) < 0) {
        ret->range.high = high;
        ret->is_whole = false;
    }
    return slice_compare(ret->range.low, ret->range.high) < 0;
}

static bool begin_named(struct report *r, const struct worker *w)
{
    struct named named;

    for (; r->named_row < r->n_rows; r->named_row++) {
        if (!find_named(r, w, r->named_row, &named) || (named.is_whole && !r->question.parts))
            continue;
        r->sizes[r->named_row].fence = ring_wire(w->ring)->fence[partition_of(w, r->named_row)];
        weighing_begin(&r->named, named.range, WEIGHING_EXACT_WORK,
                       r->question.parts ? 0 : UINT64_MAX);
        return true;
    }
    return false;
}

static void weigh_named(struct report *r, const struct worker *w, struct store *store)
{
    struct wire_size *size = &r->sizes[r->named_row];
    struct slice bounds[LIMIT_SPLIT_PARTS_MAX];
    int rc = weighing_go_on(&r->named, store, w->index, &w->usage->read);

    r->weighs_named = rc > 0;
    r->named_row += rc <= 0;
    if (rc != 0)
        return;
    size->has_named = true;
    size->n_named_records = r->named.n_records;
    size->n_named_bytes = r->named.n_bytes;
    tell_bounds(r, size, bounds,
                key_sample_cut(&r->named.marks, bucket_scheme(r->question.named_bucket),
                               r->question.parts, 1, bounds));
}

/* ---- whole rows ---------------------------------------------------------------------------- */

/* The size above which a round looks for the middle of the row. */
static uint64_t limit_of(const struct wire_sizes *q, const struct worker *w, uint32_t partition)
{
    const struct wire_policy *policy = gauge_policy(w, partition);

    return q->is_round && !policy->is_manual ? policy_split_bytes(policy) : UINT64_MAX;
}

static bool is_much(uint64_t change, uint64_t size)
{
    return change * REPORT_CHANGE_PARTS > size;
}

static bool differ_much(uint64_t a, uint64_t b)
{
    return is_much(max_u64(a, b) - min_u64(a, b), b);
}

/* A question for bounds has little time left for other rows, and less use for them. */
static bool wants_count(const struct wire_sizes *q, const struct usage_entry *e, uint64_t limit)
{
    struct data_usage u;

    if (!e || (!q->is_round && !q->parts))
        return true;
    u = usage_total(e->rows, e->n_rows);
    return is_much(e->n_changes, u.n_records) || is_much(e->written_bytes, u.n_bytes) ||
           (u.n_bytes <= limit && u.n_bytes + e->written_bytes > limit);
}

static bool wants_middle(const struct gauge *g, struct data_usage u, uint64_t limit)
{
    return u.n_bytes > limit &&
           (!g->is_marked || g->n_rounds >= REPORT_FRESH_ROUNDS ||
            differ_much(u.n_records, g->n_records) || differ_much(u.n_bytes, g->n_bytes));
}

static void seek_middle(struct worker *w, struct store *store)
{
    const struct weighing *result = w->gauges->weighing;
    struct gauge *g = w->gauges->weighed;
    int rc = weighing_go_on(w->gauges->weighing, store, w->index, &w->usage->read);
    struct slice middle;

    if (rc > 0)
        return;
    w->gauges->weighed = NULL;
    g->is_marked = rc == 0 && result->is_marked;
    g->n_rounds = 0;
    blob_unref(g->middle);
    g->middle = NULL;
    if (g->is_marked && key_sample_cut(&result->marks, bucket_scheme(result->bucket), 2,
                                       KEY_SAMPLE_KEYS_OF_HALF, &middle) > 0) {
        g->middle = blob_copy(middle);
        g->is_marked = g->middle != NULL;
    }
}

static bool weigh_rows(const struct wire_sizes *q, struct worker *w, struct store *store,
                       uint64_t now_ms)
{
    struct gauges *all = w->gauges;

    for (; !all->weighed && all->n_left > 0;
         all->n_left--, all->next = (all->next + 1) % all->n_rows) {
        uint32_t partition = partition_of(w, all->next);
        struct gauge *g = bucket_asked(q, w, all->next) ? gauge_of(w, partition, now_ms) : NULL;
        struct data_usage u;
        uint64_t limit;

        if (!g)
            continue;
        limit = limit_of(q, w, partition);
        if (wants_count(q, usage_cache_entry(w->usage, partition), limit) &&
            usage_cache_update(w->usage, &all->pass, partition, store))
            return true;
        u = usage_cache_total(w->usage, partition);
        if (!wants_middle(g, u, limit) ||
            (!all->weighing && !(all->weighing = malloc(sizeof(*all->weighing)))))
            continue;
        weighing_begin(all->weighing, ring_range(w->ring, partition), WEIGHING_ROUGH_WORK, 0);
        g->n_records = u.n_records;
        g->n_bytes = u.n_bytes;
        all->weighed = g;
    }
    if (!all->weighed)
        return false;
    seek_middle(w, store);
    return true;
}

bool report_weigh(struct report *r, struct worker *w, struct store *store, uint64_t now_ms)
{
    if (!r->weighs_named && !begin_named(r, w))
        return weigh_rows(&r->question, w, store, now_ms);
    weigh_named(r, w, store);
    return true;
}

bool report_catch_up(struct worker *w, struct store *store, uint64_t now_ms)
{
    return weigh_rows(&(struct wire_sizes){.is_round = true}, w, store, now_ms);
}

/* ---- telling ------------------------------------------------------------------------------- */

/* For the steward. If both limits are passed, the obstacle to the split by size is told. */
static void propose(struct report *r, const struct gauge *g, uint32_t bucket,
                    const struct wire_policy *policy, struct wire_size *size)
{
    const struct slice *kept;
    struct slice bound;

    if (g->sample && size->requests > policy_split_rate(policy)) {
        size->obstacle = key_sample_share(g->sample, bucket_scheme(bucket), &bound);
        kept = keep_bounds(r, &bound, bound.len > 0);
        size->hot_bound = kept ? *kept : (struct slice){0};
    }
    if (!g->is_marked || size->n_bytes <= policy_split_bytes(policy))
        return;
    bound = blob_slice(g->middle);
    tell_bounds(r, size, &bound, g->middle != NULL);
    if (!g->middle)
        size->obstacle = OBSTACLE_LARGE_KEY;
}

static void tell_row(struct report *r, struct worker *w, uint32_t row, uint32_t bucket,
                     uint64_t now_ms)
{
    uint32_t partition = partition_of(w, row), fence = ring_wire(w->ring)->fence[partition];
    struct gauge *g = gauge_of(w, partition, now_ms);
    struct wire_size *size = &r->sizes[row];
    struct data_usage u = usage_cache_total(w->usage, partition);
    struct named named;

    if (!g || !usage_cache_entry(w->usage, partition))
        return;
    if (size->fence != fence)
        *size = (struct wire_size){.fence = fence};
    size->partition = partition;
    size->n_records = u.n_records;
    size->n_bytes = u.n_bytes;
    size->has_live_bytes = true;
    size->live_bytes = usage_live_bytes(u);
    size->requests = gauge_rate(w, partition, g, now_ms);
    if (!size->has_named && find_named(r, w, row, &named) && named.is_whole) {
        size->has_named = true;
        size->n_named_records = u.n_records;
        size->n_named_bytes = u.n_bytes;
    }
    if (r->question.is_round) {
        g->n_rounds++;
        propose(r, g, bucket, gauge_policy(w, partition), size);
    }
}

void report_tell(struct report *r, struct worker *w, uint64_t now_ms)
{
    for (uint32_t row = 0; row < r->n_rows; row++) {
        uint32_t bucket = bucket_asked(&r->question, w, row);

        if (bucket)
            tell_row(r, w, row, bucket, now_ms);
    }
}

size_t report_end(struct report *r)
{
    size_t n = 0;

    for (uint32_t row = 0; row < r->n_rows; row++)
        if (r->sizes[row].partition)
            r->sizes[n++] = r->sizes[row];
    return n;
}

/* ---- the holders together ------------------------------------------------------------------ */

/* Empty without memory. */
static struct slice copy_bound(struct slice bound, struct arena *arena)
{
    uint8_t *bytes = bound.len ? arena_alloc(arena, bound.len) : NULL;

    if (!bytes)
        return (struct slice){0};
    slice_put(bytes, bound);
    return slice_of(bytes, bound.len);
}

static void copy_bounds(struct wire_size *kept, const struct wire_size *told, struct arena *arena)
{
    struct slice *bounds = arena_alloc(arena, told->n_bounds * sizeof(*bounds));

    for (size_t i = 0; i < told->n_bounds; i++) {
        if (!bounds)
            return;
        bounds[i] = copy_bound(told->bounds[i], arena);
        if (bounds[i].len == 0)
            return;
    }
    kept->bounds = bounds;
    kept->n_bounds = told->n_bounds;
}

void report_merge(struct wire_size *kept, const struct wire_size *told, struct arena *arena)
{
    if (told->fence < kept->fence)
        return;
    if (told->fence > kept->fence)
        *kept = (struct wire_size){.partition = told->partition, .fence = told->fence};
    if (told->n_bounds > 0 && (kept->n_bounds == 0 || told->n_bytes > kept->n_bytes))
        copy_bounds(kept, told, arena);
    if (told->hot_bound.len > 0 && (kept->hot_bound.len == 0 || told->requests > kept->requests))
        kept->hot_bound = copy_bound(told->hot_bound, arena);
    if (told->obstacle && kept->obstacle != OBSTACLE_LARGE_KEY)
        kept->obstacle = told->obstacle;
    if (kept->obstacle == OBSTACLE_LARGE_KEY ? kept->n_bounds > 0 : kept->hot_bound.len > 0)
        kept->obstacle = OBSTACLE_NONE;
    kept->n_records = max_u64(kept->n_records, told->n_records);
    kept->n_bytes = max_u64(kept->n_bytes, told->n_bytes);
    kept->has_live_bytes |= told->has_live_bytes;
    kept->live_bytes = max_u64(kept->live_bytes, told->live_bytes);
    kept->requests = (uint32_t)max_u64(kept->requests, told->requests);
    kept->has_named |= told->has_named;
    kept->n_named_records = max_u64(kept->n_named_records, told->n_named_records);
    kept->n_named_bytes = max_u64(kept->n_named_bytes, told->n_named_bytes);
}
