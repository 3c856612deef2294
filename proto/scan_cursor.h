/* scan_cursor: the scan cursor that clients get in a bucket with its own partitions. Pure.
 *
 * It identifies a record or a bound, but no partition, so it stays valid across splits and merges.
 * It has the layout of a store key on the shared ring, and so is never longer than one. Numbers are
 * big-endian:
 *
 *     u64 kind | u32 bucket | u16 length of the key or bound | key or bound | sort key
 */
#ifndef QUOIT_PROTO_SCAN_CURSOR_H
#define QUOIT_PROTO_SCAN_CURSOR_H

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
