/* scan_span: see scan_span.h. */
#include "storage/scan_span.h"

#include "storage/store_check.h"

static struct slice token_bound(uint64_t token, uint8_t bytes[8])
{
    bytes_put_token(bytes, token);
    return slice_of(bytes, 8);
}

struct scan_span scan_span_of(const struct store_range *range, struct scan_span_tokens *bytes)
{
    struct slice low;

    if (store_range_is_interval(range))
        return (struct scan_span){.low = range->low, .high = range->high};
    low = token_bound(range->first, bytes->first);
    if (range->last != order_band_last(order_band(range->last)))
        return (struct scan_span){.low = low, .high = token_bound(range->last + 1, bytes->beyond)};
    bytes_put_token(bytes->beyond, range->last);
    bytes_put_be(bytes->beyond + 8, BUCKET_OWN, 4);
    return (struct scan_span){.low = low, .high = slice_of(bytes->beyond, STORE_BAND_BYTES)};
}

static void raise_low(struct scan_span *span, struct slice low)
{
    if (!scan_span_is_below(span, low))
        span->low = low;
}

static void lower_high(struct scan_span *span, struct slice high)
{
    if (high.len > 0 && !scan_span_is_above(span, high))
        span->high = high;
}

int scan_span_init(const struct store_scan *what, struct scan_span_bytes *bytes,
                   struct scan_span *ret)
{
    struct slice cursor = what->cursor;

    if (cursor.len > STORE_CURSOR_BYTES_MAX || what->low.len > STORE_CURSOR_BYTES_MAX ||
        what->high.len > STORE_CURSOR_BYTES_MAX || store_check_range(&what->range) < 0)
        return -ERR_BAD_REQUEST;
    *ret = scan_span_of(&what->range, &bytes->tokens);
    ret->reverse = what->reverse;
    raise_low(ret, what->low);
    lower_high(ret, what->high);
    if (what->reverse) {
        lower_high(ret, cursor);
    } else if (cursor.len > 0) {
        memcpy(bytes->after, cursor.data, cursor.len);
        bytes->after[cursor.len] = 0; /* the least bytes above the cursor */
        raise_low(ret, slice_of(bytes->after, cursor.len + 1));
    }
    return 0;
}

bool scan_span_skip(struct scan_span *span, const struct scan_span *passed)
{
    if (span->reverse)
        span->high = passed->low;
    else
        span->low = passed->high;
    return !scan_span_is_empty(span);
}

bool scan_span_is_empty(const struct scan_span *span)
{
    return scan_span_is_above(span, span->low);
}
