/* utf8: see utf8.h. The bounds of the second byte are those of table 3-7 of Unicode. */
#include "proto/base/utf8.h"

#include <string.h>

size_t utf8_read(struct slice s, uint32_t *ret_code)
{
    const uint8_t *b = s.data;
    uint8_t low = 0x80, high = 0xbf;
    size_t n, i;

    *ret_code = b[0];
    if (b[0] < 0x80)
        return 1;
    n = b[0] >= 0xc2 && b[0] <= 0xdf   ? 2
        : b[0] >= 0xe0 && b[0] <= 0xef ? 3
        : b[0] >= 0xf0 && b[0] <= 0xf4 ? 4
                                       : 0;
    if (n == 0 || s.len < n)
        return 0;
    if (b[0] == 0xe0)
        low = 0xa0;
    else if (b[0] == 0xed)
        high = 0x9f;
    else if (b[0] == 0xf0)
        low = 0x90;
    else if (b[0] == 0xf4)
        high = 0x8f;
    if (b[1] < low || b[1] > high)
        return 0;
    for (i = 2; i < n; i++) {
        if ((b[i] & 0xc0) != 0x80)
            return 0;
    }
    *ret_code &= 0x7fu >> n;
    for (i = 1; i < n; i++)
        *ret_code = *ret_code << 6 | (b[i] & 0x3fu);
    return n;
}

size_t utf8_write(uint32_t code, uint8_t ret[4])
{
    size_t n = code < 0x80 ? 1 : code < 0x800 ? 2 : code < 0x10000 ? 3 : 4;

    for (size_t i = n - 1; i > 0; i--, code >>= 6)
        ret[i] = (uint8_t)(0x80 | (code & 0x3f));
    ret[0] = (uint8_t)(n > 1 ? 0xff00 >> n | code : code);
    return n;
}

static bool begins_with_ascii_word(struct slice bytes)
{
    uint64_t word;

    if (bytes.len < sizeof(word))
        return false;
    memcpy(&word, bytes.data, sizeof(word));
    return (word & 0x8080808080808080u) == 0;
}

bool utf8_is_sound(struct slice bytes)
{
    uint32_t code;
    size_t n;

    while (bytes.len > 0) {
        n = begins_with_ascii_word(bytes) ? sizeof(uint64_t) : utf8_read(bytes, &code);
        if (n == 0)
            return false;
        bytes.data += n;
        bytes.len -= n;
    }
    return true;
}
