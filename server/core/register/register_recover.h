/* register_recover: makes this node the only voter after a majority of the voters is lost for good.
 * See register_recover.c. */
#ifndef QUOIT_CORE_REGISTER_RECOVER_H
#define QUOIT_CORE_REGISTER_RECOVER_H

#include "proto/wire/wire.h"

/* Epochs that one jump skips: more than the lost voters can have decided without this node. At a
 * thousand rings a second they would need over a quarter of an hour. */
#define REGISTER_RECOVER_EPOCHS (1u << 20)
/* Most jumps made to get past a refused ring. No cluster is recovered that often, so a ring that is
 * further ahead is not ours. Fence versions have room for a few thousand jumps. */
#define REGISTER_RECOVER_JUMPS_MAX 100u
/* Fence versions that one jump skips. One ring can end a step of a partition and begin the next,
 * and each of the two may raise the fence version. */
#define REGISTER_RECOVER_FENCES (2 * REGISTER_RECOVER_EPOCHS)
/* Ids of buckets that one jump skips: each ring may have made one bucket. */
#define REGISTER_RECOVER_BUCKETS REGISTER_RECOVER_EPOCHS
/* The same of indexes. There is room for two thousand jumps. */
#define REGISTER_RECOVER_INDEXES REGISTER_RECOVER_EPOCHS
/* Areas (proto/order_key.h) that one jump skips. Only operators make partitions, and 64 full tables
 * of them are more than they can have made meanwhile. There is room for a thousand jumps. */
#define REGISTER_RECOVER_AREAS (64u * LIMIT_PARTITIONS_MAX)
/* Incarnations that one jump skips: each ring may begin one step in every partition. */
#define REGISTER_RECOVER_INCARNATIONS ((uint64_t)LIMIT_PARTITIONS_MAX * REGISTER_RECOVER_EPOCHS)

struct register_recovery {
    struct wire_ring before; /* the ring that recovery starts from; in the arena */
    uint64_t epoch;          /* of the new ring */
    /* New values of the facts FORM_META_RING and REGISTER_FACT_ACCEPTED, to be written together.
     * The caller owns both references. */
    struct blob *ring, *accepted;
};

/* Computes the recovered ring from the facts in this node's store. accepted may be empty. refused:
 * the epoch in REGISTER_FACT_REFUSED, or 0. wall_ms: milliseconds since 1970. Returns 0,
 * -ERR_CORRUPT, -ERR_FORMAT, -ERR_NO_MEMORY, or -ERR_REFUSED if the ring does not name this
 * node. */
int register_recover(const struct wire_id *self, uint64_t boot, uint64_t wall_ms, struct slice ring,
                     struct slice accepted, uint64_t refused, struct arena *arena,
                     struct register_recovery *ret);

#endif
