/* tree: see tree.h. */
#include "server/core/value/tree.h"

/* Four lanes that do not wait for each other: the compiler makes vector instructions of them. */
uint64_t tree_digest(const uint64_t *leaves, uint32_t n)
{
    uint64_t lanes[4] = {0};

    for (; n >= 4; n -= 4, leaves += 4)
        for (uint32_t i = 0; i < 4; i++)
            lanes[i] ^= leaves[i];
    for (uint32_t i = 0; i < n; i++)
        lanes[0] ^= leaves[i];
    return lanes[0] ^ lanes[1] ^ lanes[2] ^ lanes[3];
}

void tree_parts(const uint64_t *leaves, uint32_t bits, uint32_t arc, uint64_t salt, uint32_t *out)
{
    uint32_t n_each = tree_n_leaves(tree_next_bits(bits));

    leaves += (size_t)arc * tree_n_leaves(bits);
    for (uint32_t i = 0; i < tree_n_parts(bits); i++) {
        uint64_t digest = tree_digest(leaves + (size_t)i * n_each, n_each);
        uint32_t part = (uint32_t)(digest * salt >> 48);

        out[i / 2] = i % 2 ? out[i / 2] | part << 16 : part;
    }
}
