/* tree: the hash tree of a partition, computed from its leaves. Pure.
 *
 * A leaf covers 1/2^20 of the token space. Its digest is the XOR of the digests of its records
 * (storage/merge.h). An arc is a range of leaves, and its digest is the XOR of theirs. The top
 * level is the partition; the levels below lie at multiples of five token bits. One step down
 * therefore splits an arc into at most 32 parts, whatever the number of partitions. Arcs and leaves
 * are numbered from the start of the partition.
 *
 *     1024 partitions:   10 bits (the partition) -> 15 (32 arcs) -> 20 (1024 leaves)
 *
 * Replicas exchange and compare only 16 bits per part, taken from its digest times a salt that
 * changes every time. This keeps a descent cheap compared with the records that it finds. One
 * difference in 65536 is missed; it still shows in the full digest of the partition, and the next
 * descent finds it.
 */
#ifndef QUOIT_CORE_TREE_H
#define QUOIT_CORE_TREE_H

#include "proto/token.h"

#define TREE_STEP_BITS 5u

/* The number of leaves in an arc (or partition) whose tokens share their top `bits` bits. */
static inline uint32_t tree_n_leaves(uint32_t bits)
{
    return 1u << (TREE_LEAF_BITS - bits);
}

/* The level, in token bits, of the parts of an arc at level `bits`; bits < TREE_LEAF_BITS. */
static inline uint32_t tree_next_bits(uint32_t bits)
{
    return (bits / TREE_STEP_BITS + 1) * TREE_STEP_BITS;
}

static inline uint32_t tree_n_parts(uint32_t bits)
{
    return 1u << (tree_next_bits(bits) - bits);
}

uint64_t tree_digest(const uint64_t *leaves, uint32_t n);
/* Writes the salted 16-bit digests of one arc's parts, two per word, to out[tree_n_parts(bits) /
 * 2]. leaves: all leaves of the partition. */
void tree_parts(const uint64_t *leaves, uint32_t bits, uint32_t arc, uint64_t salt, uint32_t *out);

static inline uint32_t tree_part(const uint32_t *parts, uint32_t i)
{
    return parts[i / 2] >> (i % 2 * 16) & 0xffff;
}

#endif
