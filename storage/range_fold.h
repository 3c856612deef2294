/* range_fold: adds up the counts and hash tree leaves of a range, record by record. Pure. */
#ifndef QUOIT_STORAGE_RANGE_FOLD_H
#define QUOIT_STORAGE_RANGE_FOLD_H

#include "storage/store.h"

struct range_fold {
    struct store_info info;
    uint64_t first_leaf;
    uint64_t *leaves; /* the caller's array, one per leaf of the range; NULL: not wanted */
    bool is_interval; /* which is one leaf */
    struct store_buckets *buckets; /* the caller's, set after range_fold_init; NULL: not wanted */
};

static inline uint64_t range_leaf(uint64_t token)
{
    return token >> (64 - STORE_LEAF_BITS);
}

/* filter: NULL admits all. */
static inline bool range_filter_admits(const struct store_filter *filter, const struct state *state)
{
    return !filter ||
           (state->version.hlc <= filter->floor && !purge_floor_forgets(filter->closed, state));
}

/* Zeroes `leaves`, unless it is NULL. */
void range_fold_init(struct range_fold *f, struct store_range range, uint64_t *leaves);
/* Adds a record of the range. lsn: must be durable before the result is shown to anybody. */
void range_fold_add(struct range_fold *f, uint64_t token, const struct key *key,
                    const struct state *state, uint64_t lsn);
static inline void range_fold_reveal(struct range_fold *f, uint64_t lsn)
{
    f->info.lsn = lsn > f->info.lsn ? lsn : f->info.lsn;
}

#endif
