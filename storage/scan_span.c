/* scan_span: see scan_span.h. */
#include "storage/scan_span.h"

static struct slice token_bound(uint64_t token, uint8_t bytes[8])
{
    bytes_put_token(bytes, token);
    return slice_of(bytes, 8);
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
        what->high.len > STORE_CURSOR_BYTES_MAX)
        return -ERR_BAD_REQUEST;
    *ret = (struct scan_span){.low = token_bound(what->range.first, bytes->first),
                              .reverse = what->reverse};
    if (what->range.last < UINT64_MAX)
        ret->high = token_bound(what->range.last + 1, bytes->beyond);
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

bool scan_span_skip(struct scan_span *span, uint64_t token, uint8_t bytes[8])
{
    if (span->reverse)
        span->high = token_bound(token, bytes);
    else if (token < UINT64_MAX)
        span->low = token_bound(token + 1, bytes);
    else
        return false;
    return !scan_span_is_empty(span);
}

bool scan_span_is_empty(const struct scan_span *span)
{
    return scan_span_is_above(span, span->low);
}
