/* decimal: reads a signed integer from text. Pure. */
#ifndef QUOIT_BASE_DECIMAL_H
#define QUOIT_BASE_DECIMAL_H

#include "proto/base/slice.h"

/* Takes an optional minus sign and digits, and nothing before or after. False, with *ret untouched,
 * for any other text or on overflow. */
static inline bool decimal_read(struct slice text, int64_t *ret)
{
    bool is_negative = text.len > 0 && text.data[0] == '-';
    int64_t n = 0;

    if (text.len == (size_t)is_negative)
        return false;
    for (size_t i = is_negative; i < text.len; i++) {
        int digit = text.data[i] - '0';

        if (digit < 0 || digit > 9 || __builtin_mul_overflow(n, 10, &n) ||
            __builtin_add_overflow(n, is_negative ? -digit : digit, &n))
            return false;
    }
    *ret = n;
    return true;
}

#endif
