/* order_span: an interval of order keys (order_key.h), and the interval that covers a scan's keys.
 * Pure.
 *
 * Clients and nodes both prune scans with these functions. In a range bucket a span contains
 * exactly the requested keys; in a list or hash bucket it may contain others too.
 *
 * In a list bucket a range of keys can need several spans, because key prefixes do not sort as
 * their keys do: "a" is below "a-1", but "a:x" is above "a-1:x". The keys from "a-1" to "b" have
 * the key prefixes in that range, and also "a".
 */
#ifndef QUOIT_PROTO_ORDER_SPAN_H
#define QUOIT_PROTO_ORDER_SPAN_H

#include "proto/order_key.h"

/* Bytes at or above low and below high. Zeroed: all. */
struct order_span {
    struct slice low;
    struct slice high; /* empty: no end */
};

/* Room for the bounds of a span. */
struct order_room {
    uint8_t low[LIMIT_KEY_BYTES], high[LIMIT_KEY_BYTES];
};

static inline bool order_span_is_empty(struct order_span span)
{
    return span.high.len > 0 && slice_compare(span.low, span.high) >= 0;
}

static inline bool order_span_is_all(struct order_span span)
{
    return span.low.len == 0 && span.high.len == 0;
}

static inline bool order_span_has(struct order_span span, struct slice bytes)
{
    return slice_compare(bytes, span.low) >= 0 &&
           (span.high.len == 0 || slice_compare(bytes, span.high) < 0);
}

/* What both spans hold. It borrows from them. */
struct order_span order_span_common(struct order_span a, struct order_span b);
/* The same span with its bytes in `room`, where they may lie already. */
struct order_span order_span_copy(struct order_span span, struct order_room *room);

/* The span of a bucket's keys that begin with `prefix` and lie in `keys`, which a list bucket
 * ignores. Each of the three has LIMIT_KEY_BYTES at most. The span lies in `room`; in a range
 * bucket it has no zero byte. */
struct order_span order_span_of(uint32_t bucket, struct slice prefix, struct order_span keys,
                                struct order_room *room);
/* The same keys as ascending spans, none of them empty. In a list bucket they cover only the key
 * prefixes that such keys can have. *at is 0 at first. False: there are no more. */
bool order_span_next(uint32_t bucket, struct slice prefix, struct order_span keys, size_t *at,
                     struct order_room *room, struct order_span *ret);

#endif
