/* digest_read: the store read behind EFFECT_SUM, which subdivides a key range or computes its
 * digest (upkeep/range_digest.h). The code that executes effects calls digest_read; the core itself
 * never does. */
#ifndef QUOIT_CORE_DIGEST_READ_H
#define QUOIT_CORE_DIGEST_READ_H

#include "storage/store.h"

struct sum_order {
    uint64_t cookie;
    struct store_range range;
    bool cuts;    /* cut the interval instead */
    bool filters; /* sum only the records that `filter` admits */
    struct store_filter filter;
    size_t budget; /* as for the store's `sum` */
};

struct digest_result {
    struct store_sum sum;
    struct store_cut cut;
};

/* 0, or the store's error. */
static inline int digest_read(struct store *s, uint32_t queue, const struct sum_order *order,
                              struct digest_result *ret)
{
    const struct store_filter *filter = order->filters ? &order->filter : NULL;
    size_t left = order->budget;

    ret->sum.rest.len = 0;
    return order->cuts ? s->ops->cut(s, queue, order->range, &ret->cut)
                       : s->ops->sum(s, queue, order->range, filter, &left, &ret->sum);
}

#endif
