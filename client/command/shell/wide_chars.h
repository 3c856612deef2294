/* wide_chars: bytes as the wide characters that libedit edits, and back, without loss. Pure.
 *
 * Text is UTF-8, whatever the locale says. A byte that is no part of a character becomes one of the
 * code points U+DC00 to U+DCFF, which UTF-8 cannot hold. So do the byte 0 and the bytes of C1
 * controls, which libedit would take for keys, and those of invisible characters, which it would
 * hand to the terminal.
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
