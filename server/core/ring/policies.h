/* policies: validates a bucket's policy (proto/wire/steward_policy.h), and applies operators'
 * changes to it. Pure. */
#ifndef QUOIT_CORE_POLICIES_H
#define QUOIT_CORE_POLICIES_H

#include "proto/wire/steward_policy.h"

/* Writes open past periods only within this share of the cluster's partitions, so that wrong dates
 * leave room for splits and for tomorrow's periods. */
#define POLICIES_ON_DEMAND_PERCENT 90u

/* NULL if a bucket of this scheme may have the policy; else a static sentence for operators. */
const char *policies_fault(enum scheme scheme, const struct wire_policy *p);
/* The policy that a bucket has after the order. held: the one before; NULL: the order creates it.
 * Tags are borrowed. */
struct wire_policy policies_of_order(const struct wire_bucket_request *order,
                                     const struct wire_policy *held);

/* The list of a new time bucket (proto/wire/on_demand_periods.h): that of its order, which a backup
 * or a copy brings along with its map; else all periods. None below level 6. */
void policies_begin_on_demand(struct wire_policy *p, const struct wire_bucket_request *order,
                              uint32_t level);
/* True if a write may open the period, beside n_before others of the bucket. */
bool policies_has_room(const struct wire_ring *ring, const struct wire_policy *p, uint32_t number,
                       size_t n_before, uint64_t wall_ms);
/* The partitions of a time bucket with a retention, once its oldest period is due. */
uint64_t policies_n_kept(const struct wire_policy *p);
/* NULL, or a few static words on how the order would take more of what all buckets share. That is
 * for the administrator of the cluster to decide. held: the bucket; NULL: not known. */
const char *policies_shared_cost(const struct bucket *held,
                                 const struct wire_bucket_request *order);
/* True if the order has a time bucket drop periods earlier than before, and the trash would keep
 * them for less than this grace period. held: as above. */
bool policies_shortens_grace(const struct bucket *held, const struct wire_bucket_request *order,
                             uint64_t grace_ms);

#endif
