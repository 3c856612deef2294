/* txn_homes: finds the *home* of a transaction: the partitions that store its decision record
 * (rules D1 to D4 in ../txn/README.md). Pure.
 *
 * Home 0 is the shared ring. The others are numbered from 1 without a gap. Each is a few rows of
 * BUCKET_HOMES, with the tag and the lead of the partitions that it serves. A *released* home has
 * neither: it still answers, but is not chosen. ../schema/txn_home_edit.h maintains them.
 *
 * A partition key of that bucket has two bytes: the home, and one from the transaction id.
 *
 *     bounds   ""       1      1,x    2      2,x    3
 *              closed   home 1        home 2        closed
 */
#ifndef QUOIT_CORE_TXN_HOMES_H
#define QUOIT_CORE_TXN_HOMES_H

#include "server/core/ring/ring.h"

/* A strong range bucket with the number 0, which no other gets; so its bounds come first. It has
 * no definition in the ring, so no client can name it and buckets_find does not find it. */
#define BUCKET_HOMES (BUCKET_OWN | (uint32_t)SCHEME_RANGE << BUCKET_NUMBER_BITS)
/* Homes are never dropped, so this bounds the rows that they take. Further tags use home 0. */
#define TXN_HOMES_MAX 64u

/* The steward leaves them alone. */
extern const struct wire_policy txn_homes_policy;

static inline bool bucket_holds_decisions(uint32_t bucket)
{
    return bucket == BUCKET_DECISIONS || bucket == BUCKET_HOMES;
}

/* The number of bounds that belong to BUCKET_HOMES. */
size_t txn_homes_n_bounds(const struct wire_ring *ring);
/* For a ring whose maps and rows are otherwise valid. */
bool txn_homes_are_sound(const struct wire_ring *ring);
/* The highest home that the ring knows. */
uint32_t txn_homes_last(const struct wire_ring *ring);
/* The index of the first bound of a home, from 1 to one beyond the last. */
size_t txn_homes_bound(const struct wire_ring *ring, uint32_t home);
/* The first row of a home from 1 on. The others have the same tag, lead and replicas. */
const struct wire_row *txn_homes_row(const struct wire_ring *ring, uint32_t home);
/* True if the partition belongs to a home other than 0. */
bool txn_homes_have(const struct wire_ring *ring, uint32_t partition);

/* The home with the tag and lead of this row, which may be NULL; else 0. */
uint32_t txn_homes_find(const struct wire_ring *ring, const struct wire_row *row);
/* The home that the written keys share, or all keys if none is written; else 0. */
uint32_t txn_homes_choose(const struct ring *ring, const struct wire_txn_request *txn);
/* The partition that has all keys; else RING_CLOSED. */
uint32_t txn_homes_partition(const struct ring *ring, const struct wire_txn_request *txn);

#endif
