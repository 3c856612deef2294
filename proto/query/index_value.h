/* index_value: encodes a field for use in index entries (README.md). Pure. The encoding is stored
 * on disk, so it must never change.
 *
 * Booleans, numbers and strings are indexed. Null, arrays and objects are not: the functions return
 * 0 for them, and otherwise the length written.
 *
 * LOCAL indexes use an order-preserving encoding, in which no value is a prefix of another.
 * Different values may have the same encoding, so the filter has the last word.
 *
 * GLOBAL indexes use a hash, which is the same for equal values and covers all of a long string.
 * Long integers are rounded first, so here too the filter has the last word.
 */
#ifndef QUOIT_PROTO_QUERY_INDEX_VALUE_H
#define QUOIT_PROTO_QUERY_INDEX_VALUE_H

#include "proto/query/datum.h"
#include "proto/token.h"

/* Bytes of a string that count. With the longest store key, an entry then fits a key of LMDB. */
#define INDEX_STRING_BYTES 64u
#define INDEX_VALUE_BYTES_MAX (INDEX_STRING_BYTES + 2)
#define INDEX_HASH_BYTES 16u
#define INDEX_ENTRY_KEY_BYTES 16u

struct index_bound {
    uint8_t len;
    uint8_t bytes[INDEX_VALUE_BYTES_MAX];
};

static inline struct slice index_bound_slice(const struct index_bound *bound)
{
    return slice_of(bound->bytes, bound->len);
}

/* Of a record's value, at a packed path. The paths of keys have no entries. */
size_t index_value_of(struct slice value, struct slice path, uint8_t ret[INDEX_VALUE_BYTES_MAX]);
size_t index_value_of_datum(const struct datum *d, uint8_t ret[INDEX_VALUE_BYTES_MAX]);
/* Encodes the text of a string, an array or an object as a string. */
size_t index_value_of_text(const struct datum *d, uint8_t ret[INDEX_VALUE_BYTES_MAX]);
/* Exact, and always of 9 bytes. */
size_t index_value_of_stamp(uint64_t stamp, uint8_t ret[INDEX_VALUE_BYTES_MAX]);
/* The length of the encoded value with which bytes begin; 0: there is none. */
size_t index_value_len(struct slice bytes);

/* Bounds of the encoded values of all data of d's class, and of all strings that begin with a
 * string. d has an entry. */
void index_class_bounds(const struct datum *d, struct index_bound *ret_low,
                        struct index_bound *ret_high);
void index_prefix_bounds(const struct datum *prefix, struct index_bound *ret_low,
                         struct index_bound *ret_high);

/* The text of an encoded string, as far as it is kept. Empty for any other value. */
struct slice index_value_text(struct slice value);

/* The hashed value, which is what a lookup seeks. */
size_t index_hash_of_datum(const struct datum *d, uint8_t ret[INDEX_HASH_BYTES]);
/* The partition key of the entries of a hashed value within a scope (index_fields.h), which may be
 * empty. It depends on the cluster's secret. */
void index_entry_key(struct slice hashed, struct slice scope, const struct token_space *space,
                     uint8_t ret[INDEX_ENTRY_KEY_BYTES]);

#endif
