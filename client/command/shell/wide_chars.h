/* wide_chars: converts losslessly between bytes and the wide characters that libedit edits. Pure.
 *
 * Text is UTF-8, regardless of the locale. A byte that is not part of a valid character maps to one
 * of the code points U+DC00 to U+DCFF, which UTF-8 cannot encode. So do the zero byte and the bytes
 * of C1 controls, which libedit would interpret as keystrokes, and the bytes of invisible
 * characters, which it would pass to the terminal.
 */
#ifndef QUOIT_CLIENT_WIDE_CHARS_H
#define QUOIT_CLIENT_WIDE_CHARS_H

#include <wchar.h>

#include "proto/base/slice.h"

#define WIDE_BYTE 0xdc00 /* plus the byte */

/* True if the bytes begin a character whose end is still to come, or if there are none. */
bool wide_is_partial(struct slice bytes);
/* Decodes the first character of bytes that are not empty. Returns the number of its bytes. */
size_t wide_decode(struct slice bytes, wchar_t *ret);
/* The whole text, ended by 0, for free(); or NULL. */
wchar_t *wide_from_bytes(struct slice bytes);
/* Appends the bytes of n characters. 0 or -ERR_NO_MEMORY. */
int wide_to_bytes(const wchar_t *text, size_t n, struct buf *out);

#endif
