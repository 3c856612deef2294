/* scan_span: the store keys that a scan admits, as one interval with a direction. The model store
 * does not use this file, so that tests compare two implementations.
 *
 * A walk *starts* at low and *ends* at high; in reverse it is the other way round. */
#ifndef QUOIT_STORAGE_SCAN_SPAN_H
#define QUOIT_STORAGE_SCAN_SPAN_H

#include "proto/base/bytes.h"
#include "storage/store.h"

struct scan_span {
    struct slice low;  /* included; never empty */
    struct slice high; /* excluded; never empty */
    bool reverse;
};

/* Room for the bounds that a span makes of tokens. */
struct scan_span_tokens {
    uint8_t first[8], beyond[STORE_BAND_BYTES];
};

/* The same, and for that of a cursor. */
struct scan_span_bytes {
    struct scan_span_tokens tokens;
    uint8_t after[STORE_CURSOR_BYTES_MAX + 1];
};

/* The keys of a range, ascending. It borrows from the range and from `bytes`. A token range ends
 * before the own records of its last band, but includes those of earlier bands: the caller passes
 * them. */
struct scan_span scan_span_of(const struct store_range *range, struct scan_span_tokens *bytes);
/* Intersects the conditions of `what`. The span borrows from `what`'s slices and from `bytes`. 0,
 * or -ERR_BAD_REQUEST: a slice is too long. */
int scan_span_init(const struct store_scan *what, struct scan_span_bytes *bytes,
                   struct scan_span *ret);
/* Moves the start past the keys of `passed`, and borrows from that. False: nothing is left. */
bool scan_span_skip(struct scan_span *span, const struct scan_span *passed);
bool scan_span_is_empty(const struct scan_span *span);

/* slice_compare for store keys, of which the tokens often decide without a call. */
static inline int scan_key_compare(struct slice a, struct slice b)
{
    if (a.len >= 8 && b.len >= 8) {
        uint64_t x = bytes_get_be(a.data, 8), y = bytes_get_be(b.data, 8);

        if (x != y)
            return x < y ? -1 : 1;
    }
    return slice_compare(a, b);
}

/* Negative if a walk meets key a before key b, 0 if they are equal, else positive. */
static inline int scan_span_order(const struct scan_span *span, struct slice a, struct slice b)
{
    return span->reverse ? scan_key_compare(b, a) : scan_key_compare(a, b);
}

static inline bool scan_span_is_below(const struct scan_span *span, struct slice key)
{
    return scan_key_compare(key, span->low) < 0;
}

static inline bool scan_span_is_above(const struct scan_span *span, struct slice key)
{
    return scan_key_compare(key, span->high) >= 0;
}

static inline bool scan_span_is_before_start(const struct scan_span *span, struct slice key)
{
    return span->reverse ? scan_span_is_above(span, key) : scan_span_is_below(span, key);
}

static inline bool scan_span_is_past_end(const struct scan_span *span, struct slice key)
{
    return span->reverse ? scan_span_is_below(span, key) : scan_span_is_above(span, key);
}

static inline struct slice scan_span_start(const struct scan_span *span)
{
    return span->reverse ? span->high : span->low;
}

static inline struct slice scan_span_end(const struct scan_span *span)
{
    return span->reverse ? span->low : span->high;
}

#endif
