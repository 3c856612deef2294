/* cursor_encrypt: a scan's cursor in a form that a client cannot read.
 *
 * A cursor names the last record that a scan has looked at. That may be a record of another bucket,
 * or of a prefix that the user may not read. Such a cursor is sealed with a key that all nodes of
 * the cluster have, so any of them can go on from it:
 *
 *     nonce (12) | ff ff | AES-GCM of: length (2), cursor, zeros up to a multiple of 64 | tag (16)
 *
 * Where it has ff ff, an open cursor has the length of its key, which is 400 at most. The zeros
 * of a cursor of proto/cursor.h fill it up to the longest.
 */
#ifndef QUOIT_EDGE_CURSOR_ENCRYPT_H
#define QUOIT_EDGE_CURSOR_ENCRYPT_H

#include "proto/wire/wire.h"

bool cursor_is_sealed(struct slice cursor);
/* cursor: a store key. *ret lies in `to`. 0, -ERR_NO_MEMORY or -ERR_IO. */
int cursor_encrypt(const uint8_t key[ACCESS_SECRET_BYTES], struct slice cursor,
                   uint8_t to[LIMIT_CURSOR_BYTES], struct slice *ret);
/* *ret lies in `to`. 0, -ERR_NO_MEMORY, or -ERR_BAD_REQUEST: it was not sealed with this key. */
int cursor_decrypt(const uint8_t key[ACCESS_SECRET_BYTES], struct slice sealed,
                   uint8_t to[LIMIT_CURSOR_BYTES], struct slice *ret);

#endif
