/* wide: see wide.h. */
#include "client/command/shell/wide.h"

#include <stdlib.h>

#include "client/command/text/text.h"

/* The number of bytes that a first byte announces. */
static size_t announced(uint8_t first)
{
    return first < 0xc2 || first > 0xf4 ? 1 : first < 0xe0 ? 2 : first < 0xf0 ? 3 : 4;
}

bool wide_is_partial(struct slice bytes)
{
    if (bytes.len > 0 && bytes.len >= announced(bytes.data[0]))
        return false;
    for (size_t i = 1; i < bytes.len; i++) {
        if ((bytes.data[i] & 0xc0) != 0x80)
            return false;
    }
    return true;
}

size_t wide_decode(struct slice bytes, wchar_t *ret)
{
    size_t n = announced(bytes.data[0]);
    wchar_t c = bytes.data[0];

    *ret = WIDE_BYTE + c;
    if (c == 0 || n > bytes.len || !text_is_utf8(slice_of(bytes.data, n)))
        return 1;
    if (n > 1)
        c &= 0x7f >> n;
    for (size_t i = 1; i < n; i++)
        c = c << 6 | (bytes.data[i] & 0x3f);
    if (c >= 0x80 && text_is_unseen((uint32_t)c))
        return 1;
    *ret = c;
    return n;
}

wchar_t *wide_from_bytes(struct slice bytes)
{
    wchar_t *text = calloc(bytes.len + 1, sizeof(*text));

    for (size_t at = 0, n = 0; text && at < bytes.len; n++)
        at += wide_decode(slice_of(bytes.data + at, bytes.len - at), &text[n]);
    return text;
}

static size_t encode(wchar_t c, uint8_t ret[4])
{
    size_t n = c < 0x800 ? 2 : c < 0x10000 ? 3 : 4;

    if (c < 0x80 || (c & ~0xff) == WIDE_BYTE) {
        ret[0] = (uint8_t)c;
        return 1;
    }
    for (size_t i = n - 1; i > 0; i--, c >>= 6)
        ret[i] = (uint8_t)(0x80 | (c & 0x3f));
    ret[0] = (uint8_t)(0xff00 >> n | c);
    return n;
}

int wide_to_bytes(const wchar_t *text, size_t n, struct buf *out)
{
    int r = buf_reserve(out, 4 * n + 1);

    for (size_t i = 0; r == 0 && i < n; i++)
        out->len += encode(text[i], out->data + out->len);
    return r;
}
