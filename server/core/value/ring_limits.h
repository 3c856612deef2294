/* ring_limits: the limits for tenants that a ring holds, and how they change. Pure.
 *
 * A limit has a *subject*: a user, a bucket, or one first part of a list bucket. A ring has at most
 * one limit for each, ascending by bucket, first part and user. So those of users come first, and
 * that of a bucket stands before those of its first parts.
 */
#ifndef QUOIT_CORE_RING_LIMITS_H
#define QUOIT_CORE_RING_LIMITS_H

#include "proto/wire.h"

/* The limit with the bucket, first part and user of `subject`, or NULL. A binary search. */
const struct wire_limit *ring_limits_find(const struct wire_ring *ring,
                                          const struct wire_limit *subject);
bool ring_limits_are_sound(const struct wire_ring *ring);

#endif
