/* fence_edit: computes the next ring when a write fence (../ring/write_fence.h) or archive marks
 * (../ring/archive_marks.h) change. Pure.
 *
 * ARCHIVE is a compare-and-set. One ring erases the periods, marks them and ends their fence, but
 * only if that fence is confirmed and has the request's generation. So it has held since before the
 * caller read the records. Fenced keys cannot be dropped in any other way, nor come back from the
 * trash, and their bucket cannot be cut over.
 */
#ifndef QUOIT_CORE_FENCE_EDIT_H
#define QUOIT_CORE_FENCE_EDIT_H

#include "server/core/placement/partitions.h"

/* Edits a ring as the functions of partitions.h do. Returns BUCKETS_TO_CHANGE, 0 if all was as
 * asked already, or an error. */
int fence_edit_change(struct partitions_edit *e, const struct wire_fence_request *order);
/* The answer to an order for these keys. 0 or an error. */
int fence_edit_result(const struct wire_ring *ring, const struct wire_keys *keys,
                      struct wire_fence_result *ret);
/* The interval that an order names. 0 or an error. */
int fence_edit_read_keys(const struct wire_ring *ring, const struct wire_keys *keys,
                         struct arena *arena, struct cut *ret, char why[CUTS_WHY_BYTES]);
/* Why the interval cannot get a new fence, or NULL. */
const char *fence_edit_fault(const struct wire_ring *ring, struct cut cut);
/* Refuses a ring that has more marks than its level or the limit allow. */
int fence_edit_check_marks(struct partitions_edit *e);

#endif
