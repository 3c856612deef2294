/* steward_policy: defaults and limits of a bucket's policy (ring.proto), by which the steward
 * manages its partitions. */
#ifndef QUOIT_PROTO_WIRE_STEWARD_POLICY_H
#define QUOIT_PROTO_WIRE_STEWARD_POLICY_H

#include "proto/wire/wire.h"

/* A partition of this size moves to another node within a minute. */
#define POLICY_BYTES_DEFAULT (512ull << 20)
/* Fewer bytes would use up the cluster's partitions with less than a gigabyte. */
#define POLICY_BYTES_MIN 64000u
/* Requests per second; well below what the one worker that owns a partition can do. */
#define POLICY_RATE_DEFAULT 5000u
/* Below level 6 a new period needs all members. These leave a day or more to fix one. */
#define POLICY_AHEAD_DEFAULT 2u
#define POLICY_AHEAD_HOURS 24u
/* Most periods ahead, and most parts of each: all are opened by one ring. */
#define POLICY_AHEAD_MAX 100u
#define POLICY_PARTS_MAX 256u
/* Bytes that the automatic balance copies in an hour: two partitions of the default size. */
#define POLICY_BUDGET_DEFAULT (1ull << 30)

/* Never NULL. */
static inline const struct wire_policy *policy_of(const struct bucket *bucket)
{
    static const struct wire_policy none;

    return bucket->policy ? bucket->policy : &none;
}

static inline uint64_t policy_split_bytes(const struct wire_policy *p)
{
    return p->split_bytes ? p->split_bytes : POLICY_BYTES_DEFAULT;
}

static inline uint32_t policy_split_rate(const struct wire_policy *p)
{
    return p->split_rate ? p->split_rate : POLICY_RATE_DEFAULT;
}

static inline uint32_t policy_ahead(const struct wire_policy *p)
{
    if (p->ahead)
        return p->ahead;
    return p->every == PERIOD_HOUR ? POLICY_AHEAD_HOURS : POLICY_AHEAD_DEFAULT;
}

static inline uint64_t balance_budget_bytes(const struct wire_auto_balance *a)
{
    return a->budget_bytes ? a->budget_bytes : POLICY_BUDGET_DEFAULT;
}

#endif
