/* cursor: the cursor that a client gets in a bucket with partitions of its own. Pure.
 *
 * It names a record or a bound, but no partition, so it stays good however the bucket is cut later.
 * It is laid out like a store key of the shared ring, and so is no longer. Numbers are big-endian:
 *
 *     u64 kind | u32 bucket | u16 length of the key or bound | key or bound | sort key
 */
#ifndef QUOIT_PROTO_CURSOR_H
#define QUOIT_PROTO_CURSOR_H

#include "proto/order_key.h"

enum cursor_kind {
    CURSOR_NONE,   /* the start; in bytes it is empty */
    CURSOR_RECORD, /* go on after this record */
    CURSOR_BOUND   /* go on at the order key in key.partition; in reverse, below it */
};

struct cursor {
    enum cursor_kind kind;
    struct key key;
};

/* Writes to out[LIMIT_OPEN_CURSOR_BYTES]. The key has passed key_check. */
struct slice cursor_write(const struct cursor *cursor, uint8_t *out);
/* *ret borrows from the bytes. False: they are no such cursor. */
bool cursor_read(struct slice bytes, struct cursor *ret);

#endif
