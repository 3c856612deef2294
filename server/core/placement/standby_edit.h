/* standby_edit: computes the next ring when standbys (../ring/write_fence.h) change. Pure.
 *
 * SET is a compare-and-set on the generations of all its targets. One ring replaces their fences,
 * so they are never writable in between. A promoted standby stays listed, so that a mirror which
 * starts later can tell it from a bucket that it may fill.
 *
 * The functions edit a ring as those of partitions.h do.
 */
#ifndef QUOIT_CORE_STANDBY_EDIT_H
#define QUOIT_CORE_STANDBY_EDIT_H

#include "server/core/placement/partitions.h"

/* Returns BUCKETS_TO_CHANGE, 0 if all was as asked already, or an error. */
int standby_edit_change(struct partitions_edit *e, const struct wire_standby_request *order);
/* Makes a bucket that this ring creates follow the mirror. */
int standby_edit_create(struct partitions_edit *e, uint32_t bucket, uint64_t mirror);
/* Removes the standbys of a bucket that this ring drops. */
int standby_edit_drop(struct partitions_edit *e, uint32_t bucket);
/* Refuses a drop or undrop of these keys, unless e->mirror may write them all. */
int standby_edit_check(struct partitions_edit *e, struct cut cut);

#endif
