/* cursor_encrypt: encrypts a scan's cursor so that a client cannot read it.
 *
 * A cursor names the last record that a scan has examined, which may belong to another bucket, or
 * to a prefix that the user may not read. Such a cursor is encrypted (*sealed*) with a key that all
 * nodes of the cluster have, so any of them can continue from it:
 *
 *     nonce (12) | ff ff | AES-GCM of: length (2), cursor, zeros up to a multiple of 64 | tag (16)
 *
 * In place of ff ff, a plain cursor has the length of its key, which is at most 400. A cursor of
 * proto/scan_cursor.h is padded with zeros to the maximum length.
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
