/* digest_cache: a sorted array of pointers. See digest_cache.h. */
#include "storage/engine/digest_cache.h"

#include <stdlib.h>

#include "proto/base/array.h"

void digest_cache_clear(struct digest_cache *k)
{
    for (size_t i = 0; i < k->n; i++)
        free(k->list[i]);
    free(k->list);
    *k = (struct digest_cache){0};
}

static size_t index_from(const struct digest_cache *k, struct slice key)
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

struct cached_digest *digest_cache_from(const struct digest_cache *k, struct slice key)
{
    size_t at = index_from(k, key);

    return at < k->n ? k->list[at] : NULL;
}

void digest_cache_add(struct digest_cache *k, const struct cached_digest *sum)
{
    struct cached_digest **list, *copy;
    size_t at;

    if (k->n == DIGEST_CACHE_MAX)
        digest_cache_clear(k);
    at = index_from(k, sum->low);
    list = array_grow(k->list, &k->cap, k->n + 1, sizeof(struct cached_digest *));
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
    memmove(list + at + 1, list + at, (k->n++ - at) * sizeof(struct cached_digest *));
    list[at] = copy;
}

void digest_cache_forget(struct digest_cache *k, struct slice first, struct slice last)
{
    size_t at = index_from(k, first), end = at;

    while (end < k->n && slice_compare(k->list[end]->low, last) <= 0)
        free(k->list[end++]);
    if (end == at)
        return;
    memmove(k->list + at, k->list + end, (k->n - end) * sizeof(struct cached_digest *));
    k->n -= end - at;
}

struct cached_digest *digest_cache_meet(struct digest_cache *k, struct slice store_key)
{
    struct cached_digest *sum = digest_cache_from(k, store_key);

    if (!sum || slice_compare(sum->low, store_key) > 0)
        return NULL;
    if (++sum->n_puts <= sum->work)
        return sum;
    digest_cache_forget(k, store_key, store_key);
    return NULL;
}
