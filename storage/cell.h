/* cell: the summary of a run of adjacent records of one area: counts and one digest. Pure.
 *
 * Records of buckets with their own partitions lie in key order, so no arc of the ring can sum them
 * up. They count in cells instead. A cell is stored under its lowest bound, and reaches to the next
 * cell or the end of its area. It changes in the same transaction as its records, and each intact
 * record counts in one. Cells know nothing of partitions, and differ between replicas.
 */
#ifndef QUOIT_STORAGE_CELL_H
#define QUOIT_STORAGE_CELL_H

#include "storage/store.h"

/* A cell with more is cut. An end of an interval costs the reading of one cell, and a repair
 * compares one key by key. */
#define CELL_RECORDS_MAX 512u
#define CELL_BYTES_MAX (256u << 10)
#define CELL_ENCODED_BYTES 88u

/* Zeroed: empty. */
struct cell {
    struct store_info info;
    uint64_t n_unseen; /* as in a zone */
    uint64_t digest;   /* XOR of merge_digest */
};

/* As zone_change. */
void cell_change(struct cell *c, const struct key *key, const struct state *old,
                 const struct state *new);
/* Adds the records of another cell. */
void cell_join(struct cell *c, const struct cell *more);
/* True if the cell takes more than `eighths` of what it may. One record is never too much. */
bool cell_exceeds(const struct cell *c, uint32_t records_max, unsigned eighths);
/* True if `told` is a right summary of the records that `counted` has added up. */
bool cell_agrees(const struct cell *told, const struct cell *counted);
/* False if the floor forgets none of the cell's records. */
bool cell_may_be_forgotten(const struct cell *c, struct purge_floor floor);

/* The form on disk, drawn in cell.c. low: the key under which it is stored. */
void cell_encode(const struct cell *c, struct slice low, uint8_t out[CELL_ENCODED_BYTES]);
/* 0, -ERR_CORRUPT, -ERR_FORMAT. */
int cell_decode(struct slice bytes, struct slice low, struct cell *ret);

/* True if both store keys, or bounds, lie in one area. */
static inline bool cell_same_area(struct slice a, struct slice b)
{
    return a.len >= STORE_AREA_BYTES && b.len >= STORE_AREA_BYTES &&
           memcmp(a.data, b.data, STORE_AREA_BYTES) == 0;
}

/* Lowers *high to the end of the area of `key`, which lies below it. */
void cell_end_with_area(struct slice key, struct store_bound *high);

#endif
