/* own_ring: rings with buckets that have partitions of their own, made by hand.
 *
 * Each function replaces *ring by the ring of the next epoch, as in own_ring_drop(&c->ring, p).
 * Nothing is published. The slots of a new row lie on the first members, slot i on member i, and
 * its primary is slot 0. Fails the test by itself where something cannot be.
 */
#ifndef QUOIT_TESTS_OWN_RING_H
#define QUOIT_TESTS_OWN_RING_H

#include "server/core/ring/ring.h"

struct own_bucket {
    const char *name;
    enum scheme scheme; /* 0: SCHEME_RANGE */
    enum bucket_kind kind;
    const char *at;    /* its bounds after the first, ascending: "g,n,t". NULL: none */
    uint32_t replicas; /* 0: as the shared ring has */
    const struct wire_policy *policy;
};

/* Raises the level and creates the bucket. Its rows are added to the end of the table, in the
 * order of their bounds, each in a new area. Returns the bucket's id. */
uint32_t own_ring_create(struct ring **ring, struct own_bucket bucket);
/* Closes the partition's interval, and frees its row. */
void own_ring_drop(struct ring **ring, uint32_t partition);
/* Gives the closed interval that begins at `low` the first free row, in a new area. The row waits
 * for this epoch. Returns the partition. */
uint32_t own_ring_open(struct ring **ring, uint32_t bucket, const char *low);
/* Cuts the partition in which `at` lies. The right half gets a free row of the band, or a new one,
 * and the next slot as its primary. Returns that partition. */
uint32_t own_ring_split_at(struct ring **ring, uint32_t bucket, struct slice at);
/* Raises the level, and splits as a node does: the right half may get a free row of any band. */
uint32_t own_ring_split_freely(struct ring **ring, uint32_t bucket, const char *at);
/* Removes the bound `at`, and frees the row that begins there. Returns the merged partition. */
uint32_t own_ring_merge_at(struct ring **ring, uint32_t bucket, struct slice at);
#define own_ring_split(ring, bucket, at) own_ring_split_at(ring, bucket, slice_str(at))
#define own_ring_merge(ring, bucket, at) own_ring_merge_at(ring, bucket, slice_str(at))
/* Ends the wait of all rows. */
void own_ring_admit(struct ring **ring, uint64_t born_hlc);

#endif
