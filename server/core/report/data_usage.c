/* data_usage: see data_usage.h. */
#include "server/core/report/data_usage.h"

static void add(struct data_usage *to, struct data_usage more)
{
    to->n_records += more.n_records;
    to->n_tombstones += more.n_tombstones;
    to->n_bytes += more.n_bytes;
    to->dead_bytes += more.dead_bytes;
    to->first_end_ms = store_earlier_end(to->first_end_ms, more.first_end_ms);
}

/* Index of the first row that is not below the bucket. */
static uint32_t index_of(const struct data_usage *rows, uint32_t n, uint32_t bucket)
{
    uint32_t low = 0;

    while (low < n) {
        uint32_t middle = low + (n - low) / 2;

        if (rows[middle].bucket < bucket)
            low = middle + 1;
        else
            n = middle;
    }
    return low;
}

void usage_list_add(struct usage_list *list, struct data_usage more)
{
    uint32_t at = index_of(list->rows, list->n, more.bucket);

    if (at < list->n && list->rows[at].bucket == more.bucket) {
        add(&list->rows[at], more);
    } else if (list->n == USAGE_ROWS_MAX) {
        list->is_partial = true;
    } else {
        memmove(&list->rows[at + 1], &list->rows[at], (list->n++ - at) * sizeof(more));
        list->rows[at] = more;
    }
}

struct data_usage usage_find(const struct data_usage *rows, uint32_t n, uint32_t bucket)
{
    uint32_t at = index_of(rows, n, bucket);

    return at < n && rows[at].bucket == bucket ? rows[at] : (struct data_usage){0};
}

struct data_usage usage_total(const struct data_usage *rows, uint32_t n)
{
    struct data_usage total = {0};

    for (uint32_t i = 0; i < n; i++)
        add(&total, rows[i]);
    return total;
}
