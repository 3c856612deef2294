/* chunk_summary: the counts and digest of a *chunk*, a run of adjacent records in one area. Pure.
 *
 * The records of buckets with their own partitions are stored in key order, so they cannot be
 * summarized by hash range like those of the shared ring. They are summarized by chunk instead. A
 * summary is stored under the chunk's lower bound, and extends to the next chunk or the end of its
 * area. It is updated in the same transaction as its records, and each intact record counts in
 * exactly one. Chunks are independent of partitions, and differ between replicas.
 */
#ifndef QUOIT_STORAGE_CHUNK_SUMMARY_H
#define QUOIT_STORAGE_CHUNK_SUMMARY_H

#include "storage/store.h"

/* A chunk with more is cut. An end of an interval costs the reading of one chunk, and a repair
 * compares one key by key. */
#define CHUNK_RECORDS_MAX 512u
#define CHUNK_BYTES_MAX (256u << 10)
#define CHUNK_ENCODED_BYTES 88u

/* Zeroed: empty. */
struct chunk_summary {
    struct store_info info;
    uint64_t n_unseen; /* as in a zone */
    uint64_t digest;   /* XOR of merge_digest */
};

/* As zone_change. */
void chunk_change(struct chunk_summary *c, const struct key *key, const struct state *old,
                  const struct state *new);
/* Adds the records of another chunk. */
void chunk_join(struct chunk_summary *c, const struct chunk_summary *more);
/* True if the chunk takes more than `eighths` of what it may. One record is never too much. */
bool chunk_exceeds(const struct chunk_summary *c, uint32_t records_max, unsigned eighths);
/* True if `told` is a right summary of the records that `counted` has added up. */
bool chunk_agrees(const struct chunk_summary *told, const struct chunk_summary *counted);
/* False if the floor forgets none of the chunk's records. */
bool chunk_may_be_forgotten(const struct chunk_summary *c, struct purge_floor floor);

/* The form on disk, drawn in chunk_summary.c. low: the key under which it is stored. */
void chunk_encode(const struct chunk_summary *c, struct slice low,
                  uint8_t out[CHUNK_ENCODED_BYTES]);
/* 0, -ERR_CORRUPT, -ERR_FORMAT. */
int chunk_decode(struct slice bytes, struct slice low, struct chunk_summary *ret);

/* True if both store keys, or bounds, lie in one area. */
static inline bool chunk_same_area(struct slice a, struct slice b)
{
    return a.len >= STORE_AREA_BYTES && b.len >= STORE_AREA_BYTES &&
           memcmp(a.data, b.data, STORE_AREA_BYTES) == 0;
}

/* Lowers *high to the end of the area of `key`, which lies below it. */
void chunk_end_with_area(struct slice key, struct store_bound *high);

#endif
