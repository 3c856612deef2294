/* bloom: see bloom.h. */
#include "storage/runs/bloom.h"

#include <xxhash.h>

#include "proto/base/bytes.h"
#include "proto/base/number.h"

#define CHECK_BYTES 4u
#define BITS_BYTES (BLOOM_LINE_BYTES - CHECK_BYTES)
#define KEYS_PER_LINE 40u /* 12 bits each */
#define PROBES 7u
#define PROBE_BITS 9u

uint64_t bloom_hash(struct slice key)
{
    return XXH3_64bits(key.data, key.len);
}

size_t bloom_bytes_for(uint64_t n_keys)
{
    return (size_t)(n_keys / KEYS_PER_LINE + 1) * BLOOM_LINE_BYTES;
}

static unsigned bit_of(uint64_t mixed, unsigned probe)
{
    return (unsigned)(mixed >> PROBE_BITS * probe) % (1u << PROBE_BITS) * (8 * BITS_BYTES) >>
           PROBE_BITS;
}

static uint32_t checksum(const uint8_t *filter, size_t at, uint64_t run_id)
{
    return (uint32_t)XXH3_64bits_withSeed(filter + at, BITS_BYTES,
                                          mix_u64(run_id) + at / BLOOM_LINE_BYTES);
}

void bloom_add(uint8_t *filter, size_t len, uint64_t hash)
{
    uint8_t *line = filter + (bloom_line(slice_of(filter, len), hash).data - filter);
    uint64_t mixed = mix_u64(hash);

    for (unsigned i = 0; i < PROBES; i++)
        line[bit_of(mixed, i) / 8] |= (uint8_t)(1u << bit_of(mixed, i) % 8);
}

void bloom_seal(uint8_t *filter, size_t len, uint64_t run_id)
{
    for (size_t at = 0; at < len; at += BLOOM_LINE_BYTES)
        bytes_put_le(filter + at + BITS_BYTES, checksum(filter, at, run_id), CHECK_BYTES);
}

bool bloom_may_have(struct slice filter, uint64_t run_id, uint64_t hash)
{
    const uint8_t *line = bloom_line(filter, hash).data;
    uint64_t mixed = mix_u64(hash);
    unsigned all = 1;

    for (unsigned i = 0; i < PROBES; i++)
        all &= (unsigned)line[bit_of(mixed, i) / 8] >> bit_of(mixed, i) % 8;
    return all || bytes_get_le(line + BITS_BYTES, CHECK_BYTES) !=
                      checksum(filter.data, (size_t)(line - filter.data), run_id);
}
