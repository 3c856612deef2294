/* bloom: the Bloom filter of a sorted run. Pure.
 *
 * It is an array of 64-byte lines, and all bits of a key lie in one line, so a test reads one cache
 * line of one page. A line has 60 bytes of bits and a checksum. A damaged line answers "maybe",
 * because a wrong "no" would uncover an older run's entry.
 *
 *   hash       XXH3-64 of the key
 *   line       (upper half of the hash * number of lines) >> 32
 *   bits       seven: of each 9 bits x of mix_u64(hash), from the lowest, bit x * 480 >> 9
 *   checksum   u32, little-endian: XXH3-64 of the 60 bytes, with the seed mix_u64(run id) + line
 */
#ifndef QUOIT_STORAGE_RUNS_BLOOM_H
#define QUOIT_STORAGE_RUNS_BLOOM_H

#include "proto/base/slice.h"

#define BLOOM_LINE_BYTES 64u

uint64_t bloom_hash(struct slice key);
/* For about one false positive in 200 tests. */
size_t bloom_bytes_for(uint64_t n_keys);

/* The filter begins as zeros, and is sealed after its last key. */
void bloom_add(uint8_t *filter, size_t len, uint64_t hash);
void bloom_seal(uint8_t *filter, size_t len, uint64_t run_id);

/* The bytes that bloom_may_have reads. */
static inline struct slice bloom_line(struct slice filter, uint64_t hash)
{
    uint64_t line = (hash >> 32) * (filter.len / BLOOM_LINE_BYTES) >> 32;

    return slice_of(filter.data + line * BLOOM_LINE_BYTES, BLOOM_LINE_BYTES);
}

bool bloom_may_have(struct slice filter, uint64_t run_id, uint64_t hash);

#endif
