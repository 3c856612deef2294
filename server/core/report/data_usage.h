/* data_usage: how many records and bytes a bucket has in some range of keys. Pure. */
#ifndef QUOIT_CORE_DATA_USAGE_H
#define QUOIT_CORE_DATA_USAGE_H

#include "storage/store.h"

struct data_usage {
    uint32_t bucket;
    uint64_t n_records;    /* without tombstones; expired ones count until they are purged */
    uint64_t n_tombstones; /* hollow records included */
    uint64_t n_bytes;      /* keys and values of both */
    uint64_t dead_bytes;   /* of n_bytes: known to belong to tombstones and expired records */
    uint64_t first_end_ms; /* no record is thought to expire earlier; 0: none expires */
};

/* The default bucket, and those that the store lists. */
#define USAGE_ROWS_MAX (1u + STORE_BUCKETS_MAX)

struct usage_list {
    uint32_t n;
    bool is_partial;                        /* some records are missing */
    struct data_usage rows[USAGE_ROWS_MAX]; /* ascending; dropped buckets too */
};

/* What quotas count. */
static inline uint64_t usage_live_bytes(struct data_usage u)
{
    return u.n_bytes - u.dead_bytes;
}

void usage_list_add(struct usage_list *list, struct data_usage more);
/* All zero if the ascending rows have none for the bucket. */
struct data_usage usage_find(const struct data_usage *rows, uint32_t n, uint32_t bucket);
struct data_usage usage_total(const struct data_usage *rows, uint32_t n);

#endif
