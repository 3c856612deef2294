/* wire_ring: the ring of ring.proto as a plain struct, and its accessors. wire.h packs it. */
#ifndef QUOIT_PROTO_WIRE_RING_H
#define QUOIT_PROTO_WIRE_RING_H

#include "proto/order_key.h"
#include "proto/ring.wire.h"

/* Partitions of the shared ring: the first entries of the table. A power of two. */
static inline uint32_t wire_ring_n_shared(const struct wire_ring *ring)
{
    return ring->n_partitions - (uint32_t)ring->n_rows;
}

static inline bool wire_ring_has_member_out(const struct wire_ring *ring)
{
    for (size_t i = 0; i < ring->n_members; i++)
        if (ring->members[i].parked == PARKED_OUT)
            return true;
    return false;
}

/* The row of a partition that is not of the shared ring. */
static inline const struct wire_row *wire_own_row(const struct wire_ring *ring, uint32_t partition)
{
    return &ring->rows[partition - wire_ring_n_shared(ring)];
}

/* The row of a partition, or NULL for one of the shared ring. */
static inline const struct wire_row *wire_ring_row(const struct wire_ring *ring, uint32_t partition)
{
    return partition < wire_ring_n_shared(ring) ? NULL : wire_own_row(ring, partition);
}

/* Replicas that the partition should have; 0 for a free row. */
static inline uint32_t wire_ring_replicas(const struct wire_ring *ring, uint32_t partition)
{
    const struct wire_row *row = wire_ring_row(ring, partition);

    if (row && row->area == 0)
        return 0;
    return row && row->n_replicas ? row->n_replicas : ring->n_replicas;
}

/* The index of the bound at which the interval of this order key begins. The bounds ascend, and
 * the bucket has some. */
size_t wire_bounds_find(const struct wire_bound *bounds, size_t n, uint32_t bucket,
                        struct slice order_key);

/* Where the interval of bounds[index] ends; empty: it has no end. */
static inline struct slice wire_bounds_high(const struct wire_bound *bounds, size_t n, size_t index)
{
    if (index + 1 == n || bounds[index + 1].bucket != bounds[index].bucket)
        return (struct slice){0};
    return bounds[index + 1].low;
}

/* True if `tag` has 1 to LIMIT_TAG_BYTES of the characters that a bucket's name may have, and is
 * not "any", which commands take for no tag. */
bool wire_tag_is_valid(struct slice tag);
/* Takes the first tag off a member's list. False: the list is empty. */
bool wire_tags_next(struct slice *tags, struct slice *ret);
bool wire_member_has_tag(const struct wire_member *member, struct slice tag);

/* The weight that the member has, or gets when it is put to use; 0: it is leaving. */
static inline uint32_t wire_member_weight(const struct wire_member *member)
{
    return member->parked ? member->parked_weight : member->weight;
}

/* NULL if the subject and the figures are possible, else a static sentence. */
const char *wire_limit_fault(const struct wire_limit *limit);

/* Rises along a ring's `placed`. A partition has one mark for each slot, and one for its role. */
static inline uint64_t wire_placed_order(const struct wire_placed *mark)
{
    return (uint64_t)mark->partition << 32 | (mark->is_primary ? LIMIT_SLOTS_MAX : mark->slot);
}

static inline bool wire_job_has_ended(const struct wire_job *job)
{
    return job->state == JOB_DONE || job->state == JOB_CANCELLED;
}

/* The definition of ring->buckets[index], also while ring->definitions is NULL. */
struct bucket wire_ring_bucket(const struct wire_ring *ring, size_t index);
/* The index of the bucket with this name, or -1. */
int wire_ring_find_bucket(const struct wire_ring *ring, struct slice name);

#endif
