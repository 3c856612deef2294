/* top_n: see top_n.h. */
#include "proto/query/top_n.h"

#include "proto/base/array.h"
#include "proto/base/err.h"
#include "proto/query/row_codec.h"

/* Its place in an array that doubles, and what malloc takes besides. */
#define ENTRY_OVERHEAD_BYTES (sizeof(struct top_n_entry) + 32u)

struct top_n_entry {
    struct slice bytes; /* of a kept entry: directly behind the struct */
    uint32_t row_at, order_at[PROGRAM_ORDERS_MAX];
};

static struct top_n_entry describe(const struct top_n *r, struct slice bytes)
{
    const struct program *p = r->program;
    struct top_n_entry e = {.bytes = bytes};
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

static int compare(const struct top_n *r, const struct top_n_entry *a, const struct top_n_entry *b)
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

static void sift_down(struct top_n *r, size_t at)
{
    struct top_n_entry *e = r->entries[at];

    for (size_t child; (child = 2 * at + 1) < r->n; at = child) {
        child += child + 1 < r->n && compare(r, r->entries[child + 1], r->entries[child]) > 0;
        if (compare(r, r->entries[child], e) <= 0)
            break;
        r->entries[at] = r->entries[child];
    }
    r->entries[at] = e;
}

int top_n_add(struct top_n *r, struct slice entry)
{
    struct top_n_entry described = describe(r, entry), *e, **entries;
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
    return compare(r, *(struct top_n_entry *const *)a, *(struct top_n_entry *const *)b);
}

void top_n_sort(struct top_n *r)
{
    if (r->n > 1)
        qsort_r(r->entries, r->n, sizeof(*r->entries), by_rank, r);
}

struct slice top_n_entry(const struct top_n *r, size_t i)
{
    return r->entries[i]->bytes;
}

struct slice top_n_row(const struct top_n *r, size_t i)
{
    return slice_from(r->entries[i]->bytes, r->entries[i]->row_at);
}

void top_n_deinit(struct top_n *r)
{
    for (size_t i = 0; i < r->n; i++)
        free(r->entries[i]);
    free(r->entries);
}
