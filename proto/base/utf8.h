/* utf8: decodes and encodes UTF-8, regardless of the locale. Pure.
 *
 * Only what JSON allows is well-formed: no surrogates, no overlong forms, nothing above U+10FFFF.
 */
#ifndef QUOIT_PROTO_BASE_UTF8_H
#define QUOIT_PROTO_BASE_UTF8_H

#include "proto/base/slice.h"

#define UTF8_BYTE_ORDER_MARK "\xef\xbb\xbf"
#define UTF8_REPLACEMENT 0xfffdu

/* The length of the character with which s begins; s is not empty. 0: it is not well-formed, and
 * *ret_code is its first byte. */
size_t utf8_read(struct slice s, uint32_t *ret_code);
/* Returns the length. */
size_t utf8_write(uint32_t code, uint8_t ret[4]);
bool utf8_is_sound(struct slice bytes);

#endif
