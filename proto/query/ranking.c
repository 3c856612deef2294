/* ranking: a top n; see ranking.h. */
#include "proto/query/ranking.h"

#include "proto/base/array.h"
#include "proto/base/err.h"
#include "proto/query/row.h"

/* Its place in an array that doubles, and what malloc takes besides. */
#define ENTRY_OVERHEAD_BYTES (sizeof(struct ranking_entry) + 32u)

struct ranking_entry {
    struct slice bytes; /* of a kept entry: directly behind the struct */
    uint32_t row_at, order_at[PROGRAM_ORDERS_MAX];
};

static struct ranking_entry describe(const struct ranking *r, struct slice bytes)
{
    const struct program *p = r->program;
    struct ranking_entry e = {.bytes = bytes};
    uint32_t at[LIMIT_PROGRAM_PATHS + PROGRAM_ITEMS_MAX] = {0};
    struct datum d;

    for (size_t i = 0; i < r->n_ties + p->n_items; i++) {
        at[i] = (uint32_t)(e.bytes.len - bytes.len);
        row_take(&bytes, &d);
    }
    e.row_at = at[r->n_ties];
    for (size_t i = 0; i < p->n_orders; i++)
        e.order_at[i] = at[r->n_ties + p->orders[i].item];
    return e;
}

/* Takes a datum of each, and compares them. */
static int compare_next(struct slice *a, struct slice *b)
{
    struct datum x = {0}, y = {0};

    row_take(a, &x);
    row_take(b, &y);
    return datum_compare(&x, &y);
}

static int compare(const struct ranking *r, const struct ranking_entry *a,
                   const struct ranking_entry *b)
{
    struct slice x, y;
    int order = 0;

    for (size_t i = 0; i < r->program->n_orders; i++) {
        x = slice_from(a->bytes, a->order_at[i]);
        y = slice_from(b->bytes, b->order_at[i]);
        order = compare_next(&x, &y);
        if (order != 0)
            return r->program->orders[i].is_descending ? -order : order;
    }
    x = a->bytes;
    y = b->bytes;
    for (size_t i = 0; order == 0 && i < r->n_ties; i++)
        order = compare_next(&x, &y);
    return order;
}

static void sift_down(struct ranking *r, size_t at)
{
    struct ranking_entry *e = r->entries[at];

    for (size_t child; (child = 2 * at + 1) < r->n; at = child) {
        child += child + 1 < r->n && compare(r, r->entries[child + 1], r->entries[child]) > 0;
        if (compare(r, r->entries[child], e) <= 0)
            break;
        r->entries[at] = r->entries[child];
    }
    r->entries[at] = e;
}

int ranking_add(struct ranking *r, struct slice entry)
{
    struct ranking_entry described = describe(r, entry), *e, **entries;
    bool is_full = r->n == r->program->limit;

    if (is_full && (r->n == 0 || compare(r, &described, r->entries[0]) >= 0))
        return 0;
    entries = array_grow(r->entries, &r->cap, r->n + !is_full, sizeof(*entries));
    if (!entries)
        return -ERR_NO_MEMORY;
    r->entries = entries;
    e = malloc(sizeof(*e) + entry.len);
    if (!e)
        return -ERR_NO_MEMORY;
    *e = described;
    e->bytes.data = memcpy(e + 1, entry.data, entry.len);
    r->bytes += ENTRY_OVERHEAD_BYTES + entry.len;
    if (is_full) {
        r->bytes -= ENTRY_OVERHEAD_BYTES + entries[0]->bytes.len;
        free(entries[0]);
        entries[0] = e;
        sift_down(r, 0);
        return 0;
    }
    entries[r->n++] = e;
    if (r->n == r->program->limit)
        for (size_t i = r->n / 2; i > 0; i--)
            sift_down(r, i - 1);
    return 0;
}

static int by_rank(const void *a, const void *b, void *r)
{
    return compare(r, *(struct ranking_entry *const *)a, *(struct ranking_entry *const *)b);
}

void ranking_sort(struct ranking *r)
{
    if (r->n > 1)
        qsort_r(r->entries, r->n, sizeof(*r->entries), by_rank, r);
}

struct slice ranking_entry(const struct ranking *r, size_t i)
{
    return r->entries[i]->bytes;
}

struct slice ranking_row(const struct ranking *r, size_t i)
{
    return slice_from(r->entries[i]->bytes, r->entries[i]->row_at);
}

void ranking_deinit(struct ranking *r)
{
    for (size_t i = 0; i < r->n; i++)
        free(r->entries[i]);
    free(r->entries);
}
