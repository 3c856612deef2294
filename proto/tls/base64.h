/* base64: RFC 4648 base64, using OpenSSL. Decoding is stricter than OpenSSL's: only the canonical
 * encoding is accepted. */
#ifndef QUOIT_PROTO_TLS_BASE64_H
#define QUOIT_PROTO_TLS_BASE64_H

#include "proto/base/slice.h"

/* Room for the text of n bytes, with its NUL. */
#define BASE64_TEXT_BYTES(n) (((n) + 2) / 3 * 4 + 1)

enum base64_kind {
    BASE64_PLAIN, /* with + and /; written with padding, and read with or without */
    BASE64_URL    /* with - and _; never padded */
};

/* Writes the text and a NUL; bytes.len is below 1 GiB. Returns the length of the text. */
size_t base64_write(struct slice bytes, enum base64_kind kind, char *ret);
/* ret has room for text.len * 3 / 4 bytes. False: a character is no digit, the text is cut off, or
 * a bit behind the last byte is set. */
bool base64_read(struct slice text, enum base64_kind kind, uint8_t *ret, size_t *ret_len);

#endif
