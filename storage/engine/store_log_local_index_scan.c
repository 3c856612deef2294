/* store_log_local_index_scan: reads one page of a scan through local indexes.
 *
 * It goes through the key span region by region (storage/local_index.h). In each region it *picks*
 * the store keys of the entries in the wanted ranges, from both memtables and the snapshot, sorts
 * them, and reads those records as a get does. A record's newest state is in one of the three, and
 * has its entry there, so none is missed, even during loads and wipes. A record that has changed
 * since is still returned: the caller's filter decides.
 *
 * Only the lowest keys are kept, as many as fit in the page. The first dropped key is the
 * *horizon*. The entries of one value are sorted by key, so their walk starts at the cursor and
 * ends at the horizon. A range of values is walked in full for each page.
 *
 * A sample has a budget of its own, and just ends when that is spent.
 *
 * In every other case (an index that is not built, too many entries, damage) the plain scan takes
 * over from the position reached. It is also the one that reports a damaged record.
 */
#include "storage/engine/store_log_impl.h"

#include <stdlib.h>

#include "proto/base/number.h"
#include "proto/query/time_order.h"

/* Most entries that one page walks: about a millisecond. */
#define INDEX_SCAN_ENTRIES_MAX 16384u
/* Most keys that are kept. They are sorted and thinned out when there are twice this number. */
#define INDEX_SCAN_KEEP_MAX 1024u
/* The same for a page with a time limit, which would not get to read more. */
#define INDEX_SCAN_KEEP_TIMED 256u
/* The ranges of a via, and for each the damaged records of its index. */
#define INDEX_SCAN_RANGES_MAX (2 * STORE_RANGES_MAX)

struct wanted {
    struct slice low, high, time;
    bool is_sample;
    uint32_t n_sampled;
    uint32_t number, serial;  /* of the index in the tables, and in the data file */
    struct store_bound built; /* as in its mark; empty: all is built */
};

struct index_scan {
    struct store_log *s;
    uint32_t queue;
    bool is_own;
    struct wanted *wanted;
    size_t n_wanted;
    size_t budget; /* entries that may still be walked */
    bool has_failed;
    /* the walk of one range in one source */
    struct wanted *range;
    bool is_one_value;
    uint8_t from[LOCAL_INDEX_KEY_BYTES_MAX + 1]; /* a span may begin with a cursor and a zero */
    /* the picks: at or above low, and below the horizon */
    struct slice low, horizon;
    struct slice *keys;
    size_t n, n_keep;
};

/* ---- which indexes ------------------------------------------------------------------------- */

static bool table_lacks(const struct table *t, uint32_t number)
{
    return t && t->lacks_from && number >= t->lacks_from;
}

/* False: the index cannot be used anywhere. */
static bool want(struct index_scan *v, uint32_t bucket, const struct store_entries *range)
{
    static const uint8_t damaged[] = {LOCAL_INDEX_DAMAGED};
    const struct part *p = &v->s->parts[v->queue];
    const struct index_definition *d = index_set_find(p->indexes, bucket, range->index);
    struct wanted *w = &v->wanted[v->n_wanted];
    struct local_index_mark mark;

    if (!d || table_lacks(p->active, d->number) || table_lacks(p->frozen, d->number) ||
        range->low.len > INDEX_VALUE_BYTES_MAX ||
        !lmdb_env_mark(&v->s->env, v->queue, bucket, range->index, &mark) ||
        !slice_equal(path_slice(&mark.path), d->index.path) ||
        (!mark.is_built && mark.built.len == 0))
        return false;
    w->low = range->low;
    w->high = range->high;
    w->is_sample = false;
    w->number = d->number;
    w->serial = mark.serial;
    store_bound_set(&w->built, store_bound_slice(&mark.built));
    v->n_wanted++;
    if (mark.n_damaged > 0) {
        w[1] = w[0];
        w[1].low = w[1].high = slice_of(damaged, sizeof(damaged));
        v->n_wanted++;
    }
    return true;
}

/* `of`: a range of the same index. */
static void want_sample(struct index_scan *v, const struct wanted *of,
                        const struct store_entries *range)
{
    struct wanted *w = &v->wanted[v->n_wanted++];

    w->low = range->low;
    w->high = range->high;
    w->time = range->time;
    w->is_sample = true;
    w->n_sampled = 0;
    w->number = of->number;
    w->serial = of->serial;
    w->built.len = 0;
}

static bool is_built_below(const struct index_scan *v, struct slice end)
{
    for (size_t i = 0; i < v->n_wanted; i++)
        if (v->wanted[i].built.len > 0 &&
            slice_compare(store_bound_slice(&v->wanted[i].built), end) < 0)
            return false;
    return true;
}

/* ---- picking ------------------------------------------------------------------------------- */

static int compare_keys(const void *a, const void *b)
{
    return scan_key_compare(*(const struct slice *)a, *(const struct slice *)b);
}

/* Sorts the picks, and leaves the lowest n_keep, each once. */
static void thin_out(struct index_scan *v)
{
    size_t n = 0;

    qsort(v->keys, v->n, sizeof(*v->keys), compare_keys);
    for (size_t i = 0; i < v->n && n <= v->n_keep; i++)
        if (n == 0 || !slice_equal(v->keys[n - 1], v->keys[i]))
            v->keys[n++] = v->keys[i];
    if (n > v->n_keep)
        v->horizon = v->keys[--n];
    v->n = n;
}

static void fail_for_damage(struct index_scan *v)
{
    v->has_failed = true;
    indexes_distrust(v->s);
}

/* False: the walk ends here. */
static bool pick(void *via, struct slice entry)
{
    struct index_scan *v = via;
    struct slice value, key;

    if (entry.len < LOCAL_INDEX_REGION_BYTES ||
        memcmp(entry.data, v->from, LOCAL_INDEX_REGION_BYTES) != 0)
        return false;
    if (!local_index_key_split(entry, &value, &key) || key.len > STORE_CURSOR_BYTES_MAX) {
        fail_for_damage(v);
        return false;
    }
    if (slice_compare(value, v->range->high) > 0)
        return false;
    if (v->range->is_sample) {
        if (v->range->n_sampled++ >= STORE_WITNESSES_MAX)
            return false;
        if (!time_order_is_witness(value, v->range->time))
            return true;
    } else {
        v->has_failed = v->budget == 0;
        if (v->has_failed)
            return false;
        v->budget--;
    }
    if (scan_key_compare(key, v->horizon) >= 0)
        return !v->is_one_value;
    if (scan_key_compare(key, v->low) >= 0)
        v->keys[v->n++] = key;
    if (v->n == 2 * v->n_keep)
        thin_out(v);
    return true;
}

/* Where the walk of v->range begins, in the index with this serial. */
static struct slice begin_walk(struct index_scan *v, uint32_t serial)
{
    local_index_region(serial, v->low, v->is_own, v->from);
    return local_index_key_in(v->from, v->range->low,
                              slice_of(v->low.data, v->is_one_value ? v->low.len : 0));
}

static void pick_in_table(struct index_scan *v, const struct table *t)
{
    const struct memtable *m = t ? table_derived(t, v->low) : NULL;
    struct memtable_iter it;

    if (!m || v->has_failed)
        return;
    memtable_seek(m, begin_walk(v, v->range->number), &it);
    while (it.entry && pick(v, memtable_key(it.entry)))
        memtable_next(&it);
}

static void pick_on_disk(struct index_scan *v)
{
    int r = 0;

    if (!v->has_failed)
        r = layers_entries(&v->s->layers, v->queue, begin_walk(v, v->range->serial), pick, v);
    if (r == -ERR_CORRUPT)
        fail_for_damage(v);
    v->has_failed |= r < 0;
}

/* Picks in the part of one region from `low` to below `end`. */
static void pick_all(struct index_scan *v, struct slice low, struct slice end, size_t n_keep)
{
    const struct part *p = &v->s->parts[v->queue];

    v->low = low;
    v->horizon = end;
    v->n = 0;
    v->n_keep = n_keep;
    for (size_t i = 0; i < v->n_wanted; i++) {
        v->range = &v->wanted[i];
        if (v->range->is_sample && v->range->n_sampled >= STORE_WITNESSES_MAX)
            continue;
        v->is_one_value = slice_equal(v->range->low, v->range->high);
        pick_in_table(v, p->active);
        pick_in_table(v, p->frozen);
        pick_on_disk(v);
    }
    thin_out(v);
}

/* ---- the page ------------------------------------------------------------------------------ */

/* Adds the picked records to the page. False: it is full, or the plain scan must go on. */
static bool read_picks(struct index_scan *v, struct scan_span *span, struct scan_page *fill)
{
    for (size_t i = 0; i < v->n; i++) {
        struct state state;
        struct key key;
        uint64_t token, lsn;

        span->low = v->keys[i];
        if (store_key_decode(v->keys[i], &token, &key) < 0) {
            fail_for_damage(v);
            return false;
        }
        v->has_failed = part_find(v->s, v->queue, token, v->keys[i], &state, &lsn) < 0;
        if (v->has_failed ||
            (state.kind != STATE_NONE && !scan_page_add(fill, v->keys[i], &key, &state, lsn)))
            return false;
    }
    return true;
}

/* Goes through the span below `end`, which lies in one region. Returns as read_picks. */
static bool fill_region(struct index_scan *v, struct scan_span *span, struct slice end,
                        struct scan_page *fill)
{
    size_t n_max = fill->time_max_ns ? INDEX_SCAN_KEEP_TIMED : INDEX_SCAN_KEEP_MAX;

    v->has_failed = !is_built_below(v, end);
    while (!v->has_failed) {
        pick_all(v, span->low, end, min_u64(fill->page->cap - fill->page->n + 1, n_max));
        if (v->has_failed)
            break;
        fill->page->is_sifted = true;
        if (!read_picks(v, span, fill))
            break;
        if (v->horizon.data == end.data)
            return true;
        span->low = v->horizon;
    }
    return false;
}

static void fill_zones(struct index_scan *v, struct scan_span *span, struct scan_span_tokens *bytes,
                       struct scan_page *fill)
{
    for (;;) {
        struct store_range zone = zone_range(zone_of(store_cursor_token(span->low)));
        struct scan_span_tokens tokens;
        struct slice end = scan_span_of(&zone, &tokens).high;
        bool is_last = scan_span_is_above(span, end);

        if (!fill_region(v, span, is_last ? span->high : end, fill) || is_last)
            return;
        bytes_put_token(bytes->first, zone.last + 1);
        span->low = slice_of(bytes->first, sizeof(bytes->first));
        if (scan_span_is_empty(span))
            return;
    }
}

/* True if the span lies in one area of the bucket, as that of a partition does. */
static bool is_in_one_area(const struct scan_span *span, uint32_t bucket)
{
    struct store_bound end;

    if (span->low.len < STORE_AREA_BYTES || bytes_get_be(span->low.data + 8, 4) != bucket)
        return false;
    store_bound_set(&end, span->high);
    chunk_end_with_area(span->low, &end);
    return scan_span_is_above(span, store_bound_slice(&end));
}

bool index_scan_fill(struct store_log *s, uint32_t queue, const struct store_scan *what,
                     struct scan_span *span, struct scan_span_tokens *bytes, struct scan_page *fill)
{
    const struct store_index_scan *asked = what->via;
    const struct run_set *runs = s->layers.readers[queue].set;
    struct slice keys[2 * INDEX_SCAN_KEEP_MAX];
    struct wanted wanted[INDEX_SCAN_RANGES_MAX];
    struct index_scan v = {.s = s,
                           .wanted = wanted,
                           .queue = queue,
                           .is_own = bucket_is_own(asked->bucket),
                           .budget = INDEX_SCAN_ENTRIES_MAX,
                           .keys = keys};

    if (scan_span_is_empty(span))
        return true;
    if (runs && runs->n_gaps > 0) /* a build passes them, so only a scan finds them */
        return false;
    if (span->reverse || asked->n == 0 || v.is_own != store_range_is_interval(&what->range) ||
        (v.is_own ? !is_in_one_area(span, asked->bucket) : span->low.len < sizeof(bytes->first)))
        return false;
    for (size_t i = 0; i < asked->n; i++) {
        if (i > 0 && asked->ranges[i].is_sample)
            want_sample(&v, wanted, &asked->ranges[i]);
        else if (!want(&v, asked->bucket, &asked->ranges[i]))
            return false;
    }
    if (v.is_own)
        fill_region(&v, span, span->high, fill);
    else
        fill_zones(&v, span, bytes, fill);
    return !v.has_failed;
}
