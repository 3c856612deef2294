/* decimal: converts between a signed integer and text. Pure. */
#ifndef QUOIT_BASE_DECIMAL_H
#define QUOIT_BASE_DECIMAL_H

#include "proto/base/slice.h"

/* The longest text of 64 bits with a sign. */
#define DECIMAL_BYTES 20u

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

/* The same for only the text that decimal_write makes, as in Redis: no leading zero, no "-0". */
static inline bool decimal_read_shortest(struct slice text, int64_t *ret)
{
    return !(text.len > 1 && text.data[text.data[0] == '-'] == '0') && decimal_read(text, ret);
}

/* The text lies at the end of `room`. */
static inline struct slice decimal_write(int64_t number, uint8_t room[DECIMAL_BYTES])
{
    uint64_t rest = number < 0 ? 0 - (uint64_t)number : (uint64_t)number;
    size_t at = DECIMAL_BYTES;

    do {
        room[--at] = (uint8_t)('0' + rest % 10);
        rest /= 10;
    } while (rest > 0);
    if (number < 0)
        room[--at] = '-';
    return slice_of(room + at, DECIMAL_BYTES - at);
}

#endif
