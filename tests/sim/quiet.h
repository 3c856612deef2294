/* quiet: the steward of a large cluster in which nothing changes. For `gossip --partitions`.
 *
 * One range bucket has grown to many partitions, each between a quarter of the split size and all
 * of it, and none busy. The steward first has rounds until it rests; its moves end at once. Then it
 * must make no ring for longer than it waits with a merge. Each member's report is packed by
 * proto/wire.
 */
#ifndef QUOIT_SIM_QUIET_H
#define QUOIT_SIM_QUIET_H

#include "server/base/prng.h"
#include "server/core/ring/ring.h"

struct quiet {
    struct ring *ring; /* the last one; the caller owns this reference */
    uint32_t n_rings;  /* that the steward has made, without those that end its moves */
    uint32_t n_rounds; /* since the last of them */
    size_t ring_bytes;
    size_t round_bytes; /* of all questions and reports of one round, frames included */
};

/* formed: a ring without buckets of their own partitions. False: the steward does not rest. */
bool quiet_run(const struct wire_ring *formed, uint32_t n_partitions, struct prng *prng,
               struct quiet *ret);

#endif
