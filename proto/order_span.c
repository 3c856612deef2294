/* order_span: see order_span.h. */
#include "proto/order_span.h"

#include "proto/scan_bounds.h"

struct order_span order_span_common(struct order_span a, struct order_span b)
{
    if (slice_compare(b.low, a.low) > 0)
        a.low = b.low;
    if (b.high.len > 0 && (a.high.len == 0 || slice_compare(b.high, a.high) < 0))
        a.high = b.high;
    return a;
}

static struct slice moved(struct slice bytes, uint8_t *to)
{
    if (bytes.len > 0)
        memmove(to, bytes.data, bytes.len);
    return slice_of(to, bytes.len);
}

struct order_span order_span_copy(struct order_span span, struct order_room *room)
{
    return (struct order_span){moved(span.low, room->low), moved(span.high, room->high)};
}

/* No key of a range bucket has a zero byte, so "a\0z" divides them as "a\1" does. */
static void end_at_zero(uint8_t *bytes, size_t *len)
{
    uint8_t *zero = memchr(bytes, 0, *len);

    if (!zero)
        return;
    *zero = 1;
    *len = (size_t)(zero - bytes) + 1;
}

struct order_span order_span_of(uint32_t bucket, struct slice prefix, struct order_span keys,
                                struct order_room *room)
{
    enum scheme scheme = bucket_scheme(bucket);
    struct order_span span = {0};
    uint8_t *part_end;

    if (scheme != SCHEME_RANGE && scheme != SCHEME_LIST)
        return span;
    span.low = moved(prefix, room->low);
    part_end = scheme == SCHEME_LIST ? memchr(room->low, ORDER_PART_END, prefix.len) : NULL;
    if (part_end) {
        *part_end = 0;
        span.low.len = (size_t)(part_end - room->low) + 1;
    }
    span.high = range_prefix_end(span.low, room->high);
    if (scheme == SCHEME_LIST)
        return span;
    span = order_span_copy(order_span_common(span, keys), room);
    end_at_zero(room->low, &span.low.len);
    end_at_zero(room->high, &span.high.len);
    return span;
}
