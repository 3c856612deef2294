/* tenant_limits: the rate limits and quotas stored in a ring, and changes to them. Pure.
 *
 * A limit has a *subject*: a user, a bucket, or one key prefix of a list bucket. A ring has at most
 * one limit per subject, sorted by bucket, key prefix and user. So the limits of users come first,
 * and a bucket's limit precedes those of its key prefixes.
 *
 * A limit's id is the epoch of the ring that created it. A recovery raises the epoch beyond all
 * lost ones, so ids are never reused.
 */
#ifndef QUOIT_CORE_TENANT_LIMITS_H
#define QUOIT_CORE_TENANT_LIMITS_H

#include "proto/wire/wire.h"

/* The limit with the bucket, first part and user of `subject`, or NULL. A binary search. */
const struct wire_limit *tenant_limits_find(const struct wire_ring *ring,
                                            const struct wire_limit *subject);
bool tenant_limits_are_sound(const struct wire_ring *ring);
/* Of a limit of this ring; empty for a user's. */
struct slice tenant_limits_bucket_name(const struct wire_ring *ring,
                                       const struct wire_limit *limit);

/* As buckets_judge, for a SET whose limit has no wire_limit_fault. */
int tenant_limits_judge(const struct wire_ring *ring, const struct wire_limits_request *order,
                        struct arena *arena, char why[LIMIT_ERROR_TEXT_BYTES]);

/* The changes put the new list into the arena, and return 0 or -ERR_NO_MEMORY. */

/* Carries out an order that was judged BUCKETS_TO_CHANGE. `ring` has its new epoch, and borrows the
 * subject from the order. */
int tenant_limits_change(struct wire_ring *ring, const struct wire_limits_request *order,
                         struct arena *arena);
/* Removes the limits of a bucket and its first parts, or with bucket 0 that of a user. */
int tenant_limits_end(struct wire_ring *ring, uint32_t bucket, struct slice user,
                      struct arena *arena);
/* False if the limit of a first part would come to a bucket that has none. */
bool tenant_limits_can_exchange(const struct wire_ring *ring, uint32_t a, uint32_t b);
/* Gives each of two buckets the limits of the other. They keep their ids. */
int tenant_limits_exchange(struct wire_ring *ring, uint32_t a, uint32_t b, struct arena *arena);

#endif
