/* range_count: the store read behind EFFECT_INFO, which counts the records in a range. The code
 * that executes effects calls range_count_read; the core itself never does. */
#ifndef QUOIT_CORE_RANGE_COUNT_H
#define QUOIT_CORE_RANGE_COUNT_H

#include "storage/store.h"

/* The tombstones of all buckets but those in `ids`. */
static inline uint64_t counted_tombstones_without(const struct store_info *info,
                                                  const struct store_buckets *buckets,
                                                  struct bucket_ids ids)
{
    uint64_t n_listed = 0, n = 0;

    for (uint32_t i = 0; i < buckets->n; i++) {
        n_listed += buckets->list[i].n_tombstones;
        n += bucket_ids_have(ids, buckets->list[i].id) ? 0 : buckets->list[i].n_tombstones;
    }
    if (info->n_tombstones > n_listed && !bucket_ids_have(ids, BUCKET_DEFAULT))
        n += info->n_tombstones - n_listed;
    return n;
}

/* n_tombstones leaves out those of the buckets in `feeds`. 0, or the store's error. */
static inline int range_count_read(struct store *s, uint32_t queue, struct store_range range,
                                   struct bucket_ids feeds, struct store_info *ret)
{
    struct store_buckets buckets;
    int rc;

    if (feeds.n == 0)
        return s->ops->vnode_info(s, queue, range, ret);
    buckets.n = 0;
    buckets.is_partial = false;
    rc = s->ops->bucket_info(s, queue, range, ret, &buckets);
    if (rc == 0)
        ret->n_tombstones = counted_tombstones_without(ret, &buckets, feeds);
    return rc;
}

#endif
