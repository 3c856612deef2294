/* record_counts: maintains the record counts of a range, in total and per bucket, as records are
 * added and removed. Pure. */
#ifndef QUOIT_STORAGE_RECORD_COUNTS_H
#define QUOIT_STORAGE_RECORD_COUNTS_H

#include "storage/store.h"

/* True if the record counts in n_expiring. */
static inline bool record_counts_is_expiring(const struct state *state)
{
    return state->expires_ms && !state->hollow;
}

/* What the record counts in n_bytes. */
static inline uint64_t record_counts_bytes(const struct key *key, const struct state *state)
{
    return key->partition.len + key->sort.len + state->value.len;
}

/* Adds a record. Leaves due_ms to the caller. buckets may be NULL. */
void record_counts_add(struct store_info *info, struct store_buckets *buckets,
                       const struct key *key, const struct state *state);
/* Takes away a record that was added. max_version and the moments stay: they are bounds. */
void record_counts_remove(struct store_info *info, struct store_buckets *buckets,
                          const struct key *key, const struct state *state);
/* For a record that changes from old to new; either may be STATE_NONE. Also keeps due_ms.
 * *n_unseen: the expiring records that were added after that was estimated. */
void record_counts_change(struct store_info *info, struct store_buckets *buckets,
                          uint64_t *n_unseen, const struct key *key, const struct state *old,
                          const struct state *new);
/* True if the counts `told` are right for the records that `counted` has added up. */
bool record_counts_agrees(const struct store_info *told, const struct store_info *counted);
/* Adds the counts of another range, except its lsn. */
void record_counts_join(struct store_info *info, const struct store_info *more);
void record_counts_add_bucket(struct store_buckets *b, struct store_bucket more);
void record_counts_join_buckets(struct store_buckets *buckets, const struct store_buckets *more);

/* True if the counts may include records of one of these buckets. */
bool record_counts_has_any(const struct store_buckets *buckets, struct bucket_ids ids);

#endif
