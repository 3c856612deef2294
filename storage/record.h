/* record: the on-disk encoding of records, store keys and facts.
 *
 *   record   offset 0  u8   format: 3 for an intent, hash or set; else 2 with an optional field,
 *                           else 1
 *                   1  u8   kind (enum state_kind)
 *                   2  u8   flags: 1 deleted. In format 2 also: 2 moment, 4 hollow, 8 origin,
 *                           16 request id. In format 3 also: 32 intent; bits 6 and 7 the type
 *                   3  u8   0
 *                   4  u32  CRC-32C over the store key, then the record with these 4 bytes zero
 *                   8  u64  version.hlc
 *                  16  u64  version.actor
 *                  24  ...  optional fields, each present if its flag is set, in this order:
 *                           u64       moment of expiry
 *                           u64, u64  origin; left out if it equals the version
 *                           u64       request id; left out if it is 0
 *                      ...  value                              all little-endian
 *
 * Only strong records have an origin and a request id, or are intents. A record of another kind
 * with one of them reads as newer, and so does an unknown type.
 *
 *   key      offset 0  u64  token, big-endian: the order of keys is the order of the ring, so a
 *                           vnode, each half of it after a split and each leaf of its tree is one
 *                           contiguous range
 *                   8  u32  bucket, big-endian
 *                  12  u16  length of the partition key, big-endian
 *                  14  ...  partition key, then sort key; nothing is escaped
 *
 *   key in a bucket with partitions of its own (proto/order_key.h)
 *            offset 0  u64  the last token of the band, big-endian like all numbers here
 *                   8  u32  bucket; at least 2^31, so these keys follow all others of the band
 *                  12  u32  area
 *                  16  ...  range bucket: partition key, 0, 3 bytes of hash, sort key
 *                           others: order key, u16 length of the partition key, that, sort key
 *
 *   fact     offset 0  u8   format, 1
 *                   1  u8   0, 0, 0
 *                   4  u32  CRC-32C over the name, this header with these 4 bytes zero, the value
 *                   8  ...  value; facts are kept by name, apart from the records
 *
 * The checksum covers the key, so a record found under another key is corrupt too. The first eight
 * bytes (format and checksum) keep their meaning in every later format. A record counts as a newer
 * format only if its checksum is valid, so a flipped bit cannot pass for one.
 */
#ifndef QUOIT_STORAGE_RECORD_H
#define QUOIT_STORAGE_RECORD_H

#include "proto/base/limits.h"
#include "proto/order_key.h"
#include "proto/state.h"

#define RECORD_FORMAT_PLAIN 1u /* of facts too */
#define RECORD_FORMAT_FIELDS 2u
#define RECORD_FORMAT_INTENT 3u /* of hashes and sets too */
/* The header without optional fields, each of those, and the header with all of them. */
#define RECORD_HEADER_BYTES 24u
#define RECORD_MOMENT_BYTES 8u
#define RECORD_ORIGIN_BYTES 16u
#define RECORD_REQUEST_ID_BYTES 8u
#define RECORD_HEADER_BYTES_MAX                                                                    \
    (RECORD_HEADER_BYTES + RECORD_MOMENT_BYTES + RECORD_ORIGIN_BYTES + RECORD_REQUEST_ID_BYTES)
#define STORE_KEY_HEADER_BYTES 14u
#define STORE_KEY_BYTES_MAX LIMIT_STORE_KEY_BYTES

/* Writes the store key to out (STORE_KEY_BYTES_MAX bytes) and returns its length. The key has
 * passed key_check, and in a bucket with its own partitions order_key_fault. */
size_t store_key_encode(uint64_t token, const struct key *key, uint8_t *out);
/* At least the length of the key's store key. */
static inline size_t store_key_bytes(const struct key *key)
{
    size_t len = key->partition.len,
           first = len < LIMIT_FIRST_PART_BYTES ? len : LIMIT_FIRST_PART_BYTES;

    if (bucket_is_own(key->bucket))
        return STORE_KEY_BYTES_MAX - LIMIT_KEY_BYTES + first + len + key->sort.len;
    return STORE_KEY_HEADER_BYTES + len + key->sort.len;
}
/* 0 or -ERR_CORRUPT; ret's slices borrow from bytes. */
int store_key_decode(struct slice bytes, uint64_t *ret_token, struct key *ret);

/* True for a strong record that a leader has stamped anew: its origin has to be stored. */
static inline bool record_has_origin(const struct state *state)
{
    return state->kind == STATE_STRONG && version_compare(state->origin, state->version) != 0;
}

static inline size_t record_header_bytes(const struct state *state)
{
    return RECORD_HEADER_BYTES + (state->expires_ms ? RECORD_MOMENT_BYTES : 0) +
           (record_has_origin(state) ? RECORD_ORIGIN_BYTES : 0) +
           (state->request_id ? RECORD_REQUEST_ID_BYTES : 0);
}

/* Writes the record_header_bytes() in front of the value, checksum included. */
void record_header_encode(struct slice store_key, const struct state *state, uint8_t *out);
/* 0, -ERR_CORRUPT (checksum, length, unknown flags), -ERR_FORMAT (a newer format). ret->value
 * borrows from record. */
int record_decode(struct slice store_key, struct slice record, struct state *ret);

/* A *sized* record has its length in place of the checksum. It is for the log, where the group's
 * checksum covers it. record_sized_take takes one off the front of *bytes. */
void record_sized_header_encode(const struct state *state, uint8_t *out);
int record_sized_take(struct slice *bytes, struct state *ret);

/* Reads what the record's header claims, without checksum and value: a cheap filter for a walk over
 * many records. False: the record is too short. */
bool record_peek(struct slice record, struct state *ret);

#define FACT_HEADER_BYTES 8u

/* Like record_header_encode and record_decode, for a fact. */
void fact_header_encode(struct slice name, struct slice value, uint8_t out[FACT_HEADER_BYTES]);
int fact_decode(struct slice name, struct slice fact, struct slice *ret_value);

/* Continues a CRC-32C over fewer than INT_MAX bytes. */
uint32_t record_crc(uint32_t crc, const uint8_t *data, size_t len);

#endif
