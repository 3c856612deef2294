/* wire_strong_load: what a node does for strong buckets, as a part of its load. quoit.proto says
 * what each figure counts.
 *
 * Packed, it takes LIMIT_LOAD_EXTRA_BYTES at most, so that older nodes pass it on. That is why a
 * node is named by half of its id.
 */
#ifndef QUOIT_PROTO_WIRE_STRONG_LOAD_H
#define QUOIT_PROTO_WIRE_STRONG_LOAD_H

#include "proto/wire_ring.h"

enum wire_wait {
    WAIT_NONE = 0, /* or a reason of a later version */
    WAIT_LEADER = 1,
    WAIT_TERM = 2,
    WAIT_KEY = 3,
    WAIT_REPLICAS = 4
};

struct wire_strong_load {
    uint64_t n_terms, n_settled, n_conflicts;
    uint32_t n_led, n_waiting;
    uint32_t longest_ms;
    enum wire_wait longest_for;
    uint64_t longest_node; /* wire_id_half; 0: none */
};

/* The first 8 bytes of the id, as a big-endian number. */
static inline uint64_t wire_id_half(const struct wire_id *id)
{
    uint64_t half = 0;

    for (size_t i = 0; i < sizeof(half); i++)
        half = half << 8 | id->b[i];
    return half;
}

#endif
