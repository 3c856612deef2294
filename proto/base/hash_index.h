/* hash_index: finds equal entries of an array that only grows, by linear probing. The caller owns
 * the array and the slots, and compares the entries:
 *
 *     while (*(slot = hash_index_probe(&index, &hash)) && !is_same(&array[*slot - 1], sought))
 *         ;
 *     if (*slot == 0)
 *         *slot = 1 + the index of the new entry;
 */
#ifndef QUOIT_PROTO_BASE_HASH_INDEX_H
#define QUOIT_PROTO_BASE_HASH_INDEX_H

#include "proto/base/fnv.h"

/* Slots for n entries, of which there are fewer than 65,536. */
#define HASH_INDEX_SLOTS(n) (2 * (size_t)(n) + 1)

struct hash_index {
    uint16_t *slots;
    size_t n_slots;
};

static inline struct hash_index hash_index_empty(uint16_t *slots, size_t n_entries_max)
{
    memset(slots, 0, HASH_INDEX_SLOTS(n_entries_max) * sizeof(*slots));
    return (struct hash_index){slots, HASH_INDEX_SLOTS(n_entries_max)};
}

/* Among a few entries, comparing all is cheaper than hashing one. */
static inline uint64_t hash_index_hash(const struct hash_index *index, struct slice bytes)
{
    return index->n_slots <= HASH_INDEX_SLOTS(4) ? 0 : fnv_hash(FNV_BASIS, bytes);
}

static inline uint16_t *hash_index_probe(const struct hash_index *index, uint64_t *hash)
{
    return &index->slots[(*hash)++ % index->n_slots];
}

#endif
