/* store_indexes: see store_indexes.h. */
#include "server/core/ring/store_indexes.h"

#include <stdlib.h>

/* Returns the number of definitions written, at most b->n_indexes + 1. */
static size_t of_bucket(const struct bucket *b, struct store_index *out)
{
    size_t n = 0;

    if (bucket_has_stamps(b))
        out[n++] = (struct store_index){.bucket = b->id};
    for (size_t i = 0; i < b->n_indexes; i++)
        if (!b->indexes[i].entries)
            out[n++] = (struct store_index){b->id, b->indexes[i].id, b->indexes[i].path};
    return n;
}

int store_indexes_define(struct store *s, const struct wire_ring *ring)
{
    size_t n_buckets = ring->definitions ? ring->n_buckets : 0, n_max = 1, n = 0;
    struct store_index *list;
    int r;

    for (size_t i = 0; i < n_buckets; i++)
        n_max += ring->definitions[i].n_indexes + 1;
    list = malloc(n_max * sizeof(*list));
    if (!list)
        return -ERR_NO_MEMORY;
    for (size_t i = 0; i < n_buckets; i++)
        n += of_bucket(&ring->definitions[i], list + n);
    r = s->ops->define(s, list, n);
    free(list);
    return r;
}
