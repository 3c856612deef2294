/* index_rig: see index_rig.h. */
#include "tests/model/index_rig.h"

#include <stdlib.h>
#include <time.h>
#include <unistd.h>

#include "storage/merge.h"

static struct slice keep(struct index_bound *bound, struct slice value)
{
    bound->len = (uint8_t)value.len;
    slice_put(bound->bytes, value);
    return index_bound_slice(bound);
}

void index_scan_add(struct index_scan *scan, const struct store_index *index, struct slice low,
                    struct slice high)
{
    size_t i = scan->via.n++;

    scan->via.bucket = index->bucket;
    scan->paths[i] = index->path;
    scan->via.ranges[i] = (struct store_entries){.index = index->id,
                                                 .low = keep(&scan->bounds[i][0], low),
                                                 .high = keep(&scan->bounds[i][1], high)};
}

void index_scan_add_stamps(struct index_scan *scan, uint32_t bucket, uint64_t low, uint64_t high)
{
    uint8_t a[INDEX_VALUE_BYTES_MAX], b[INDEX_VALUE_BYTES_MAX];

    index_scan_add(scan, &(struct store_index){.bucket = bucket},
                   slice_of(a, index_value_of_stamp(low, a)),
                   slice_of(b, index_value_of_stamp(high, b)));
}

/* A scan, record by record. */
struct reading {
    struct store_scan what;
    struct store_page page;
    struct wire_record items[INDEX_RIG_PAGE_MAX];
    size_t at, n_pages;
    bool is_sifted;
    const char *fault;
};

static void reading_init(struct reading *r, const struct store_scan *what, size_t cap)
{
    r->what = *what;
    r->page = (struct store_page){.items = r->items, .cap = cap, .more = true};
    r->at = r->n_pages = 0;
    r->is_sifted = false;
    r->fault = NULL;
}

/* The record at which it stands, or NULL. */
static const struct wire_record *reading_peek(struct store *s, uint32_t queue, struct reading *r)
{
    if (r->at == r->page.n && r->page.more && !r->fault) {
        if (s->ops->scan(s, queue, &r->what, &r->page) != 0)
            r->fault = "a scan has failed";
        else if (r->page.more && r->page.n == 0)
            r->fault = "an empty page is not the last";
        r->what.cursor = slice_of(r->page.cursor, r->page.cursor_len);
        r->is_sifted |= r->page.is_sifted;
        r->n_pages++;
        r->at = 0;
    }
    return !r->fault && r->at < r->page.n ? &r->items[r->at] : NULL;
}

static bool is_due(const struct index_scan *scan, const struct wire_record *record)
{
    for (size_t i = 0; record->key.bucket == scan->via.bucket && i < scan->via.n; i++) {
        uint8_t bytes[INDEX_VALUE_BYTES_MAX];
        struct slice value =
            slice_of(bytes, local_index_value(scan->paths[i], &record->state, bytes));

        if (value.len > 0 && slice_compare(scan->via.ranges[i].low, value) <= 0 &&
            slice_compare(value, scan->via.ranges[i].high) <= 0)
            return true;
    }
    return false;
}

static const char *compare(struct store *s, uint32_t queue, struct index_scan *scan,
                           struct reading *all, struct reading *some)
{
    for (const struct wire_record *a; (a = reading_peek(s, queue, all)); all->at++) {
        const struct wire_record *b = reading_peek(s, queue, some);
        bool is_given = b && merge_digest(&a->key, &a->state) == merge_digest(&b->key, &b->state);

        if (is_due(scan, a) && !is_given)
            return some->fault ? some->fault : "a record with an entry in the ranges is missing";
        some->at += is_given;
        scan->n_given += is_given;
        scan->n_left_out += !is_given;
        scan->n_due += is_due(scan, a);
    }
    if (reading_peek(s, queue, some) && !all->fault)
        return "a record is given twice, out of order, or not as a plain scan has it";
    if (scan->n_left_out > 0 && !some->is_sifted)
        return "records are left out, and no page says so";
    return all->fault ? all->fault : some->fault;
}

const char *index_scan_check(struct store *s, uint32_t queue, struct index_scan *scan)
{
    static struct reading all, some;
    const char *fault;

    reading_init(&all, &scan->what, INDEX_RIG_PAGE_MAX);
    reading_init(&some, &scan->what, scan->cap);
    all.what.bytes_max = SIZE_MAX;
    some.what.via = &scan->via;
    scan->n_given = scan->n_due = scan->n_left_out = 0;
    fault = compare(s, queue, scan, &all, &some);
    scan->n_pages = some.n_pages;
    return fault;
}

struct store_index_info rig_index_info(struct rig *rig, const struct store_index *index)
{
    struct store_index_info info;

    rig->s->ops->read_end(rig->s, 0);
    rig->s->ops->index_info(rig->s, 0, index->bucket, index->id, &info);
    rig->s->ops->read_end(rig->s, 0);
    return info;
}

void rig_be_patient(struct rig *rig, time_t *since)
{
    *since = *since ? *since : time(NULL);
    if (time(NULL) - *since > RIG_WAIT_S)
        fail_msg("the store does not get there");
    if (rig->engine == RIG_LOG)
        usleep(1000);
    rig->s->ops->reap(rig->s, 0, NULL, 0); /* its chores */
}

struct store_index_info rig_wait_built(struct rig *rig, const struct store_index *index)
{
    struct store_index_info info;
    time_t since = 0;

    while (info = rig_index_info(rig, index), !info.is_built)
        rig_be_patient(rig, &since);
    return info;
}
