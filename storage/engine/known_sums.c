/* known_sums: a sorted array of pointers. See known_sums.h. */
#include "storage/engine/known_sums.h"

#include <stdlib.h>

#include "proto/base/array.h"

void known_sums_clear(struct known_sums *k)
{
    for (size_t i = 0; i < k->n; i++)
        free(k->list[i]);
    free(k->list);
    *k = (struct known_sums){0};
}

static size_t index_from(const struct known_sums *k, struct slice key)
{
    size_t low = 0, high = k->n;

    while (low < high) {
        size_t middle = low + (high - low) / 2;

        if (slice_compare(k->list[middle]->high, key) <= 0)
            low = middle + 1;
        else
            high = middle;
    }
    return low;
}

struct known_sum *known_sums_from(const struct known_sums *k, struct slice key)
{
    size_t at = index_from(k, key);

    return at < k->n ? k->list[at] : NULL;
}

void known_sums_add(struct known_sums *k, const struct known_sum *sum)
{
    struct known_sum **list, *copy;
    size_t at;

    if (k->n == KNOWN_SUMS_MAX)
        known_sums_clear(k);
    at = index_from(k, sum->low);
    list = array_grow(k->list, &k->cap, k->n + 1, sizeof(struct known_sum *));
    if (!list)
        return;
    k->list = list;
    copy = malloc(sizeof(*copy) + sum->low.len + sum->high.len);
    if (!copy)
        return;
    *copy = *sum;
    slice_put(copy->bytes, sum->low);
    slice_put(copy->bytes + sum->low.len, sum->high);
    copy->low.data = copy->bytes;
    copy->high.data = copy->bytes + sum->low.len;
    memmove(list + at + 1, list + at, (k->n++ - at) * sizeof(struct known_sum *));
    list[at] = copy;
}

void known_sums_forget(struct known_sums *k, struct slice first, struct slice last)
{
    size_t at = index_from(k, first), end = at;

    while (end < k->n && slice_compare(k->list[end]->low, last) <= 0)
        free(k->list[end++]);
    if (end == at)
        return;
    memmove(k->list + at, k->list + end, (k->n - end) * sizeof(struct known_sum *));
    k->n -= end - at;
}

struct known_sum *known_sums_meet(struct known_sums *k, struct slice store_key)
{
    struct known_sum *sum = known_sums_from(k, store_key);

    if (!sum || slice_compare(sum->low, store_key) > 0)
        return NULL;
    if (++sum->n_puts <= sum->work)
        return sum;
    known_sums_forget(k, store_key, store_key);
    return NULL;
}
