/* spread_key: derives the keys under which a spread key is stored, to divide a hot key's load.
 * Pure.
 *
 *     derived key   KEY ":~" index "of" N        likes:~03of16
 *     index         two digits, from 00 to N - 1. For a record: the first 64 bits of
 *                   murmur3_x64_128(seed 0; sort key), modulo N
 *
 * The ':' preserves the key prefix of a key that contains none. All derived keys of one key and N
 * have the same length, and the suffix can be parsed from the end, so different keys or values of N
 * never share a derived key. Programs in other languages follow this rule
 * (docs/reference/partitions.md), so it must never change.
 */
#ifndef QUOIT_PROTO_SPREAD_KEY_H
#define QUOIT_PROTO_SPREAD_KEY_H

#include "proto/base/limits.h"
#include "proto/base/slice.h"

#define SPREAD_KEYS_MIN 2u
#define SPREAD_KEYS_MAX LIMIT_TXN_SMALL_ITEMS /* a sum is one transaction */
/* Partitions that advice proposes for derived keys that share one: they reach most nodes. */
#define SPREAD_SPLIT_PARTS 8u

/* Bytes that a derived key has more than its key. */
static inline size_t spread_key_suffix_bytes(uint32_t n)
{
    return sizeof(":~00of") + (n >= 10) + (n >= 100);
}

/* Writes the suffix to `out`, without a NUL. index < n <= SPREAD_KEYS_MAX. */
void spread_key_suffix(uint32_t index, uint32_t n, uint8_t *out);
/* Writes the derived key to `out`, which has room for key and suffix. */
struct slice spread_key_derive(struct slice key, uint32_t index, uint32_t n, uint8_t *out);
/* The index of the derived key that holds this sort key. */
uint32_t spread_key_index(struct slice sort, uint32_t n);
/* True if the key ends like a derived one. */
bool spread_key_is_derived(struct slice key);

#endif
