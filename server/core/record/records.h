/* records: copies a page of records, to keep it after the step in which it arrived. Private to
 * server/core. */
#ifndef QUOIT_CORE_RECORDS_H
#define QUOIT_CORE_RECORDS_H

#include "proto/wire/wire.h"

/* Bytes of a record's key and value. */
static inline size_t record_bytes(const struct wire_record *r)
{
    return r->key.partition.len + r->key.sort.len + r->state.value.len;
}

/* Bytes that a copy of the records needs. */
size_t records_size(const struct wire_record *records, size_t n);
/* Copies the records, with keys and values, into one blob that the caller owns; *ret points into
 * it. Unless cursor is NULL, *cursor is copied too and then points into the blob. Returns NULL if
 * out of memory. */
struct blob *records_copy(const struct wire_record *records, size_t n, struct slice *cursor,
                          const struct wire_record **ret);
/* A digest that is equal for pages of the same writes. It reads no value, and is never 0. */
uint64_t records_digest(const struct wire_record *records, size_t n);

#endif
