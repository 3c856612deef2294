/* on_demand_periods: which closed periods of a time bucket a write may open. Pure.
 *
 * From level 6 on, a late or backfilled write opens its period if that lies between --keep and
 * --ahead. It must not undo an operator's drop, so the bucket's policy lists the ranges of periods
 * that nobody has dropped (`on_demand` in ring.proto):
 *
 *     0, 20100, 20103     all periods but 20100, 20101 and 20102
 *     (empty)             none, as in a bucket or a backup of level 5
 *
 * Nobody knows which past periods of such a bucket were dropped, so they stay closed. The steward
 * adds the current period and all later ones, because it opens those anyway.
 */
#ifndef QUOIT_PROTO_WIRE_ON_DEMAND_PERIODS_H
#define QUOIT_PROTO_WIRE_ON_DEMAND_PERIODS_H

#include "proto/wire/steward_policy.h"

/* In place of the end of a range: it has none. */
#define ON_DEMAND_NO_END UINT32_MAX

enum on_demand_verdict {
    ON_DEMAND_OPENS,
    ON_DEMAND_OFF,     /* the steward is off, or no period is listed */
    ON_DEMAND_EXPIRED, /* older than --keep */
    ON_DEMAND_EARLY,   /* beyond --ahead */
    ON_DEMAND_DROPPED
};

/* For a closed period of a time bucket. wall_ms: since 1970. */
enum on_demand_verdict on_demand_judge(const struct wire_policy *p, uint32_t number,
                                       uint64_t wall_ms);
/* Adds or removes the periods from `first` to below `end`, which is higher. True if that has
 * changed the list. */
bool on_demand_set(struct wire_policy *p, uint32_t first, uint32_t end, bool is_listed);

/* A period of a bucket as one number, as in the message Demand. They sort by bucket. */
static inline uint64_t on_demand_key(uint32_t bucket, uint32_t number)
{
    return (uint64_t)bucket << 32 | number;
}

#endif
