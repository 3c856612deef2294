/* number: small helpers for unsigned integers. Pure. */
#ifndef QUOIT_PROTO_BASE_NUMBER_H
#define QUOIT_PROTO_BASE_NUMBER_H

#include <stdint.h>

/* The step of splitmix64: 2^64 divided by the golden ratio. */
#define NUMBER_GOLDEN 0x9e3779b97f4a7c15u

static inline uint64_t min_u64(uint64_t a, uint64_t b)
{
    return a < b ? a : b;
}

static inline uint32_t min_u32(uint32_t a, uint32_t b)
{
    return a < b ? a : b;
}

static inline uint32_t max_u32(uint32_t a, uint32_t b)
{
    return a > b ? a : b;
}

static inline uint64_t max_u64(uint64_t a, uint64_t b)
{
    return a > b ? a : b;
}

/* a - b, or 0 if b is larger. */
static inline uint64_t minus_u64(uint64_t a, uint64_t b)
{
    return a > b ? a - b : 0;
}

/* The finalizer of splitmix64: scatters the bits, and no two numbers have the same result.
 * Placements and the digests that nodes exchange depend on it, so it must never change. */
static inline uint64_t mix_u64(uint64_t z)
{
    z = (z ^ (z >> 30)) * 0xbf58476d1ce4e5b9u;
    z = (z ^ (z >> 27)) * 0x94d049bb133111ebu;
    return z ^ (z >> 31);
}

/* The buckets of a histogram. Values below 2^bits have one each. Above, each power of two has
 * 2^bits of them: a value keeps its top bits + 1 bits, of which the first is always set. */
static inline uint32_t scale_bucket(uint64_t value, unsigned bits)
{
    uint32_t shift = value >> bits ? 63 - (uint32_t)__builtin_clzll(value) - bits : 0;

    return (shift << bits) + (uint32_t)(value >> shift);
}

/* The highest value that falls into the bucket. */
static inline uint64_t scale_highest(uint32_t bucket, unsigned bits)
{
    uint32_t shift = bucket >> bits ? (bucket >> bits) - 1 : 0;

    return ((uint64_t)(bucket - (shift << bits) + 1) << shift) - 1;
}

#endif
