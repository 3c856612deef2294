/* index_definitions: see index_definitions.h. */
#include "storage/index_definitions.h"

#include <assert.h>
#include <stdlib.h>

static uint64_t rank(uint32_t bucket, uint32_t id)
{
    return (uint64_t)bucket << 32 | id;
}

static int compare(const void *a, const void *b)
{
    const struct index_definition *x = a, *y = b;
    uint64_t of_x = rank(x->index.bucket, x->index.id), of_y = rank(y->index.bucket, y->index.id);

    return (of_x > of_y) - (of_x < of_y);
}

struct index_set *index_set_new(const struct index_set *before, const struct store_index *list,
                                size_t n)
{
    size_t bytes = sizeof(struct index_set) + n * sizeof(struct index_definition);
    struct index_set *set;
    uint8_t *at;

    for (size_t i = 0; i < n; i++) {
        assert(list[i].path.len <= LIMIT_PATH_BYTES);
        bytes += list[i].path.len;
    }
    set = malloc(bytes);
    if (!set)
        return NULL;
    atomic_init(&set->refs, 1);
    set->number_max = before ? before->number_max : 0;
    set->n = n;
    at = (uint8_t *)&set->list[n];
    for (size_t i = 0; i < n; i++) {
        const struct index_definition *known = index_set_find_same(before, &list[i]);

        set->list[i].index = list[i];
        set->list[i].index.path.data = at;
        set->list[i].number = known ? known->number : ++set->number_max;
        slice_put(at, list[i].path);
        at += list[i].path.len;
    }
    qsort(set->list, n, sizeof(*set->list), compare);
    return set;
}

struct index_set *index_set_ref(struct index_set *set)
{
    if (set)
        atomic_fetch_add(&set->refs, 1);
    return set;
}

void index_set_unref(struct index_set *set)
{
    if (set && atomic_fetch_sub(&set->refs, 1) == 1)
        free(set);
}

bool index_set_equals(const struct index_set *set, const struct store_index *list, size_t n)
{
    size_t i = 0;

    while (i < n && index_set_find_same(set, &list[i]))
        i++;
    return i == n && n == (set ? set->n : 0);
}

size_t index_set_from(const struct index_set *set, uint32_t bucket, uint32_t id)
{
    size_t low = 0, high = set->n;

    while (low < high) {
        size_t middle = low + (high - low) / 2;
        const struct store_index *index = &set->list[middle].index;

        if (rank(index->bucket, index->id) < rank(bucket, id))
            low = middle + 1;
        else
            high = middle;
    }
    return low;
}

const struct index_definition *index_set_find(const struct index_set *set, uint32_t bucket,
                                              uint32_t id)
{
    size_t at = set ? index_set_from(set, bucket, id) : 0;

    if (!set || at == set->n || set->list[at].index.bucket != bucket ||
        set->list[at].index.id != id)
        return NULL;
    return &set->list[at];
}

const struct index_definition *index_set_find_same(const struct index_set *set,
                                                   const struct store_index *index)
{
    const struct index_definition *found = index_set_find(set, index->bucket, index->id);

    return found && slice_equal(found->index.path, index->path) ? found : NULL;
}
