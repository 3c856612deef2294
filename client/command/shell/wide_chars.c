/* wide_chars: see wide_chars.h. */
#include "client/command/shell/wide_chars.h"

#include <stdlib.h>

#include "proto/base/utf8.h"
#include "proto/text/text.h"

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
    uint32_t code;
    size_t n = utf8_read(bytes, &code);

    *ret = WIDE_BYTE + bytes.data[0];
    if (n == 0 || code == 0 || (code >= 0x80 && text_is_unseen(code)))
        return 1;
    *ret = (wchar_t)code;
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
    ret[0] = (uint8_t)c;
    return c < 0x80 || (c & ~0xff) == WIDE_BYTE ? 1 : utf8_write((uint32_t)c, ret);
}

int wide_to_bytes(const wchar_t *text, size_t n, struct buf *out)
{
    int r = buf_reserve(out, 4 * n + 1);

    for (size_t i = 0; r == 0 && i < n; i++)
        out->len += encode(text[i], out->data + out->len);
    return r;
}
