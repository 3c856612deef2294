/* key_filter: a Bloom filter of store keys, which spares most searches for keys that a table does
 * not have. All bits of a key lie in one word, so a test waits for memory once.
 *
 * Its size is fixed. With 14 bits for each key it passes about one absent key in a hundred, and
 * with 4 bits about one in six. It never hides a key that was added.
 */
#ifndef QUOIT_STORAGE_KEY_FILTER_H
#define QUOIT_STORAGE_KEY_FILTER_H

#include <stdlib.h>
#include <xxhash.h>

#include "proto/base/slice.h"

/* Zeroed: a filter that has no key, and cannot take any. */
struct key_filter {
    uint64_t *words;
    uint32_t n_words;
};

/* False: out of memory. */
static inline bool key_filter_init(struct key_filter *f, uint32_t bytes)
{
    f->n_words = bytes / 8 + 1;
    f->words = calloc(f->n_words, sizeof(*f->words));
    return f->words != NULL;
}

static inline void key_filter_deinit(struct key_filter *f)
{
    free(f->words);
}

/* For filters and address caches. It is never stored. */
static inline uint64_t store_key_hash(struct slice store_key)
{
    return XXH3_64bits(store_key.data, store_key.len);
}

/* The upper half of a hash chooses the word, and the lower half four bits in it. */
static inline uint64_t *key_filter_word(const struct key_filter *f, uint64_t hash)
{
    return &f->words[(hash >> 32) * f->n_words >> 32];
}

static inline uint64_t key_filter_bits(uint64_t hash)
{
    const uint64_t one = 1;

    return one << (hash & 63) | one << (hash >> 6 & 63) | one << (hash >> 12 & 63) |
           one << (hash >> 18 & 63);
}

static inline void key_filter_add(struct key_filter *f, uint64_t hash)
{
    *key_filter_word(f, hash) |= key_filter_bits(hash);
}

static inline bool key_filter_may_have(const struct key_filter *f, uint64_t hash)
{
    return f->words && (~*key_filter_word(f, hash) & key_filter_bits(hash)) == 0;
}

#endif
