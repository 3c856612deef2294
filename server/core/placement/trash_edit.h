/* trash_edit: computes the next ring when something enters or leaves the trash (../ring/trash.h).
 * Pure. The functions edit and fail as those of partitions.h do.
 */
#ifndef QUOIT_CORE_TRASH_EDIT_H
#define QUOIT_CORE_TRASH_EDIT_H

#include "server/core/placement/partitions.h"
#include "server/core/ring/trash.h"

#define TRASH_FULL "the trash is full: make room with `quoit admin trash empty`, or add --now"

/* Drops a bucket into the trash, for the ring's grace period. */
int trash_edit_drop_bucket(struct partitions_edit *e, uint32_t id);
/* Drops the open keys of the interval into the trash, or with a grace period of 0 erases them. What
 * is in the trash already stays there. */
int trash_edit_drop(struct partitions_edit *e, struct cut cut, uint64_t grace_ms);
/* Erases what one drop holds. */
int trash_edit_erase(struct partitions_edit *e, const struct wire_trashed *drop);
/* Refuses an interval of which some keys are in the trash. */
int trash_edit_check_open(struct partitions_edit *e, struct cut cut);
/* Carries out a request other than LIST. Returns BUCKETS_TO_CHANGE if it has changed the ring, and
 * 0 if that was as requested. It may also fail with -ERR_LEVEL_LOW. */
int trash_edit_order(struct partitions_edit *e, const struct wire_trash_request *order);

/* The interval of the bounds from `first` to below `end`. */
struct cut trash_edit_cut(const struct wire_ring *ring, size_t first, size_t end);

#endif
