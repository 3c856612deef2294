/* kept_read: see kept_read.h. */
#include "server/core/seam/kept_read.h"

#include <string.h>

/* The bounds of a scan's range, its cursor and its own bounds, and those of two index ranges. */
#define SLICES_MAX (5 + 3 * STORE_RANGES_MAX)

/* Points ret at the slices of the read; returns their number. */
static size_t slices_of(struct kept_read *k, struct slice *ret[SLICES_MAX])
{
    struct effect *e = &k->effect;
    struct store_range *range = e->type == EFFECT_SCAN     ? &e->u.scan.what.range
                                : e->type == EFFECT_LEAVES ? &e->u.leaves.range
                                : e->type == EFFECT_SUM    ? &e->u.sum.range
                                                           : &e->u.info.range;
    size_t n = 0;

    ret[n++] = &range->low;
    ret[n++] = &range->high;
    if (e->type != EFFECT_SCAN)
        return n;
    ret[n++] = &e->u.scan.what.cursor;
    ret[n++] = &e->u.scan.what.low;
    ret[n++] = &e->u.scan.what.high;
    for (size_t i = 0; i < k->via.n; i++) {
        ret[n++] = &k->via.ranges[i].low;
        ret[n++] = &k->via.ranges[i].high;
        ret[n++] = &k->via.ranges[i].time;
    }
    return n;
}

struct blob *kept_read_new(const struct effect *e)
{
    bool has_via = e->type == EFFECT_SCAN && e->u.scan.what.via;
    size_t n_ids = e->type == EFFECT_INFO ? 2 * e->u.info.feeds.n : 0, len = 0, n;
    struct kept_read *k, head = {.effect = *e};
    struct slice *slices[SLICES_MAX];
    struct blob *b;
    uint8_t *at;

    if (has_via)
        head.via = *e->u.scan.what.via;
    n = slices_of(&head, slices);
    for (size_t i = 0; i < n; i++)
        len += slices[i]->len;
    b = blob_new(sizeof(head) + n_ids * sizeof(uint32_t) + len);
    if (!b)
        return NULL;
    k = kept_read_in(b);
    *k = head;
    k->blob = b;
    if (has_via)
        k->effect.u.scan.what.via = &k->via;
    if (n_ids > 0)
        k->effect.u.info.feeds.ranges =
            memcpy(k->bytes, e->u.info.feeds.ranges, n_ids * sizeof(uint32_t));
    at = (uint8_t *)(k->bytes + n_ids);
    for (size_t i = slices_of(k, slices); i-- > 0; at += slices[i]->len) {
        slice_put(at, *slices[i]);
        slices[i]->data = at;
    }
    return b;
}
