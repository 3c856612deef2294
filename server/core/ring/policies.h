/* policies: validates a bucket's policy (proto/wire/steward_policy.h), and applies operators'
 * changes to it. Pure. */
#ifndef QUOIT_CORE_POLICIES_H
#define QUOIT_CORE_POLICIES_H

#include "proto/wire/steward_policy.h"

/* NULL if a bucket of this scheme may have the policy; else a static sentence for operators. */
const char *policies_fault(enum scheme scheme, const struct wire_policy *p);
/* True if both have the same effect. */
bool policies_equal(const struct wire_policy *a, const struct wire_policy *b);
/* The policy that a bucket has after the order. held: the one before; NULL: the order creates it.
 * Tags are borrowed. */
struct wire_policy policies_of_order(const struct wire_bucket_request *order,
                                     const struct wire_policy *held);

/* The partitions of a time bucket with a retention, once its oldest period is due. */
uint64_t policies_n_kept(const struct wire_policy *p);
/* NULL, or a few static words on how the order would take more of what all buckets share. That is
 * for the administrator of the cluster to decide. held: the bucket; NULL: not known. */
const char *policies_shared_cost(const struct bucket *held,
                                 const struct wire_bucket_request *order);

#endif
