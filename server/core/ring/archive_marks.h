/* archive_marks: the periods of a time bucket whose records are stored outside the cluster. Pure.
 *
 * The bucket's policy lists them as ranges, so clients and backups get them with its definition. A
 * mark does not depend on the partition map. It stays while its period is opened and loaded again,
 * so nobody reads half of that. ../request/fence_check.h refuses the requests.
 */
#ifndef QUOIT_CORE_ARCHIVE_MARKS_H
#define QUOIT_CORE_ARCHIVE_MARKS_H

#include "proto/order_span.h"
#include "proto/wire/steward_policy.h"

/* Periods by their numbers. Zeroed: none. */
struct period_range {
    uint32_t first, end;
};

bool archive_marks_are_sound(const struct wire_policy *p);
bool archive_marks_equal(const struct wire_policy *a, const struct wire_policy *b);
/* Of all buckets. */
size_t archive_marks_count(const struct wire_ring *ring);

/* From the first to the last marked one among these periods. */
struct period_range archive_marks_among(const struct wire_policy *p, struct period_range periods);
/* The same among the periods that have some of these order keys and partition keys. */
struct period_range archive_marks_within(const struct wire_policy *p, struct order_span order_keys,
                                         struct order_span keys);

/* Gives the periods of `mark` its id, or removes their marks. 0 or -ERR_NO_MEMORY. */
int archive_marks_set(struct wire_policy *p, struct wire_archive_mark mark, bool is_marked,
                      struct arena *arena);

#endif
