/* store_log_schedule: when the apply thread may run a slice of a purge, of an index build or of a
 * conversion, or punch holes, and how large a slice is; and when the compaction thread and the
 * scrub thread pause. This adapts proto/base/scheduler.h to threads that see no requests. Passes
 * are not scheduled: they must keep up with the puts (pace.h). */
#ifndef QUOIT_STORAGE_STORE_LOG_SCHEDULE_H
#define QUOIT_STORAGE_STORE_LOG_SCHEDULE_H

#include <stdatomic.h>
#include <stddef.h>

#include "proto/base/scheduler.h"

struct store_log;

/* Of one thread. */
struct schedule {
    struct scheduler scheduler;
    struct scheduler_policy policy;
    uint64_t counted_ms, n_counted;         /* the last count of writes */
    uint64_t pressure;                      /* their rate before it, in whole steps */
    uint64_t sampled_ms, n_sampled;         /* the last sample of the owners' activity */
    size_t n_records;                       /* since the thread last offered its core */
    _Atomic uint64_t work_us[WORK_CLASSES]; /* scheduler.used_us, for other threads */
};

void schedule_init(struct schedule *x);

/* Compaction thread: charges the turn that began at begin_ns, and returns when the next may begin,
 * by clock_ms. backlog: as in compaction_policy.h. */
uint64_t schedule_compaction(struct store_log *s, uint64_t begin_ns, size_t backlog);

/* ---- the scrub thread for WORK_SCRUB, and the apply thread for the other classes ---- */

/* True if a slice of the class may run now. Otherwise lowers *ret_wait_ms to the wait. */
bool schedule_allows(struct store_log *s, enum work_class work, uint64_t *ret_wait_ms);
/* Counts n records of a slice, and now and then offers the core to a waiting thread, unless the
 * work is pressing. A worker that wakes on this core would otherwise wait for the end of our time
 * slice, which is milliseconds. */
void schedule_note_records(struct store_log *s, enum work_class work, size_t n);
/* Charges the slice that began at begin_ns, by clock_ns, and has just ended. */
void schedule_charge(struct store_log *s, enum work_class work, uint64_t begin_ns);

/* ---- the apply thread ---- */

/* Most records of the next slice. */
size_t schedule_records(const struct store_log *s);
/* Most pages that the next slice dirties: `most`, or fewer beside clients. */
size_t schedule_pages(const struct store_log *s, size_t most);

#endif
