/* cluster_load: the request rate and size of every slot in a ring, as reported by all members. It
 * is the input for balancing. Pure.
 *
 * A request is a get, put or scan that reaches a slot, from any coordinator or leader. All members
 * average over the same period (../report/slot_load.h), so their rates are comparable.
 */
#ifndef QUOIT_CORE_CLUSTER_LOAD_H
#define QUOIT_CORE_CLUSTER_LOAD_H

#include "proto/wire/wire.h"

/* Requests that were counted for a shorter time say too little. */
#define LOADS_WINDOW_MIN_MS 1000u

struct partition_load {
    uint32_t fence;                     /* of the partition, when the members were asked */
    uint32_t told;                      /* a bit for each slot whose holder has told its requests */
    uint64_t requests[LIMIT_SLOTS_MAX]; /* per minute, by slot */
    bool is_weighed;
    uint64_t n_bytes; /* of the largest replica */
    /* Per minute, in the last two seconds: what clients have asked of the partition, and of its
     * hottest key. They compare with each other, not with `requests`. */
    uint64_t asked, key_asked;
};

struct loads {
    uint64_t window_ms; /* the shortest time over which a member has counted */
    uint32_t n_partitions;
    struct partition_load partitions[];
};

/* The bytes of records that take so many on a disk, if compression saves a part of them. */
static inline uint64_t uncompressed(uint64_t disk_bytes, uint32_t saved_permille)
{
    return disk_bytes + disk_bytes / (1000 - saved_permille) * saved_permille;
}

/* A member's disk, as it has gossiped; all in uncompressed bytes. */
struct disk_use {
    uint64_t capacity_bytes, used_bytes; /* the space open to writes; 0: not known yet */
    uint64_t data_bytes;                 /* its store's part of used_bytes */
    bool is_faulty; /* the store hangs, was deleted or is suspect, so no copy can rely on it */
};

/* Nothing is told yet. The caller frees it with free(). NULL: no memory. */
struct loads *loads_new(const struct wire_ring *ring);
/* Adds one member's answer. What it tells under another fence version is left out. */
void loads_add(struct loads *l, const struct wire_sizes_reply *reply);
/* True if the figures suffice for a balance of this ring: the requests of each READY slot, over
 * LOADS_WINDOW_MIN_MS; or by_size, the bytes of each partition. False for NULL. They are lacking
 * while a member is silent, and for a few seconds after partitions have changed. */
bool loads_suffice(const struct loads *l, const struct wire_ring *ring, bool by_size);

/* The share of a partition's requests that its hottest key has. 0: no key stands out. */
static inline uint32_t loads_key_permille(const struct partition_load *p)
{
    if (p->key_asked >= p->asked)
        return p->key_asked ? 1000 : 0;
    return (uint32_t)((double)p->key_asked * 1000 / (double)p->asked);
}

#endif
