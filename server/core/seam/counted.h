/* counted: the read behind EFFECT_INFO, which counts the records of a range. Whoever carries
 * effects out calls counted_read; the core itself never does.
 */
#ifndef QUOIT_CORE_COUNTED_H
#define QUOIT_CORE_COUNTED_H

#include "storage/tally.h"

/* n_tombstones leaves out those of the buckets in `feeds`. 0, or the store's error. */
static inline int counted_read(struct store *s, uint32_t queue, struct store_range range,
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
        ret->n_tombstones = tally_tombstones_without(ret, &buckets, feeds);
    return rc;
}

#endif
