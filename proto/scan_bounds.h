/* scan_bounds: the range of records that a scan reads from a bucket, and the scan's direction.
 *
 * A range selects one partition key, or all keys with a prefix. Within those, it includes the
 * records whose sort key is in [from, to). Keys compare as unsigned bytes, with a prefix sorting
 * first, and a missing sort key counts as empty. Only the records of one partition key, and the
 * keys of a range bucket, have a meaningful order, so only they can be scanned in reverse.
 */
#ifndef QUOIT_PROTO_SCAN_BOUNDS_H
#define QUOIT_PROTO_SCAN_BOUNDS_H

#include "proto/order_key.h"

/* Zeroed: all records. */
struct range {
    struct slice key;    /* the partition key; empty: all that begin with `prefix` */
    struct slice prefix; /* empty if there is a key */
    struct slice from;
    struct slice to; /* empty: no end */
    bool reverse;
};

/* 0, -ERR_KEY_TOO_LARGE (the key or prefix, together with `from` or `to`, is longer than any
 * record's key), or -ERR_BAD_REQUEST (a key with a prefix; reverse without a key). */
int scan_range_check(const struct range *range);

/* The same for a select, which may go through all keys of a range bucket in reverse. */
int scan_range_check_in(uint32_t bucket, const struct range *range);

/* True if the record's keys lie in the range. Its bucket is not looked at. */
bool scan_range_has(const struct range *range, const struct key *key);

/* The least bytes above all that begin with `prefix`. They are written to out[prefix.len], which
 * may be the prefix itself. Empty if there are none: the prefix is empty, or all 0xff. */
struct slice scan_range_prefix_end(struct slice prefix, uint8_t *out);

/* A list of prefixes is bytes: for each its length (2 bytes, big-endian), then the prefix. */

/* prefix.len <= LIMIT_KEY_BYTES. 0 or -ERR_NO_MEMORY. */
int scan_prefixes_append(struct buf *list, struct slice prefix);
/* Takes the first prefix off the list. False: it is empty. */
bool scan_prefixes_next(struct slice *list, struct slice *ret);
/* True if the key begins with one of the prefixes. */
bool scan_prefixes_have(struct slice list, struct slice key);

/* The bytes with which all its keys begin. */
static inline struct slice scan_range_scope(const struct range *range)
{
    return range->key.len > 0 ? range->key : range->prefix;
}

/* Bytes that scan_range_copy writes. */
static inline size_t scan_range_bytes(const struct range *range)
{
    return range->key.len + range->prefix.len + range->from.len + range->to.len;
}

/* The same range, with its bytes in out[scan_range_bytes(range)]. */
struct range scan_range_copy(const struct range *range, uint8_t *out);

#endif
