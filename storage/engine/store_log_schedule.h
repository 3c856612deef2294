/* store_log_schedule: when the apply thread may run a slice of a purge or of an index build, or
 * punch holes, and how large a slice is. This adapts proto/base/scheduler.h to a thread that sees
 * no requests. Passes are not scheduled: they must keep up with the puts (pace.h). Apply thread
 * only. */
#ifndef QUOIT_STORAGE_STORE_LOG_SCHEDULE_H
#define QUOIT_STORAGE_STORE_LOG_SCHEDULE_H

#include "storage/engine/store_log_impl.h"

void schedule_init(struct store_log *s);
/* True if a slice of the class may run now. Otherwise lowers *ret_wait_ms to the wait. */
bool schedule_allows(struct store_log *s, enum work_class work, uint64_t *ret_wait_ms);
/* Most records of the next slice. */
size_t schedule_records(const struct store_log *s);
/* Most pages that the next slice dirties: `most`, or fewer beside clients. */
size_t schedule_pages(const struct store_log *s, size_t most);
/* Offers the core to a waiting thread, unless the work is pressing. A worker that wakes on this
 * core would otherwise wait for the end of our time slice, which is milliseconds. */
void schedule_yield(const struct store_log *s);
/* Charges the slice that began at begin_ns, by clock_ns, and has just ended. */
void schedule_charge(struct store_log *s, enum work_class work, uint64_t begin_ns);

#endif
