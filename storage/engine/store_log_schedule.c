/* store_log_schedule: see store_log_schedule.h.
 *
 * A purge has to keep up with writes, each of which may leave a record to remove. Reads leave none.
 * So its share and its slices grow with the *pressure*, which is the rate of writes.
 */
#include "storage/engine/store_log_schedule.h"

#include <sched.h>

#include "proto/base/number.h"
#include "proto/os/clocks.h"
#include "storage/engine/store_log_impl.h"
#include "storage/runs/compaction_policy.h"

/* Records of a slice for each microsecond of a turn. Clients do not wait for this thread, only for
 * its disk and its core, and a slice has to be worth its two syncs. */
#define RECORDS_PER_TURN_US 16u

/* Microseconds of a turn for each page of a slice. A disk needs about 20 for a scattered page, and
 * the log's syncs wait meanwhile. So under load a put waits about as long as it takes itself. */
#define TURN_US_PER_PAGE 5u
/* Records after which a thread offers its core: at most about 100 us. */
#define YIELD_RECORDS 64u
/* Writes per second for each step of pressure, and the time over which they are counted. */
#define PRESSURE_WRITES 1000u
#define PRESSURE_MS 250u
/* Minimum shares: of each class; what each step adds for a purge; and the most that it gets. */
#define SHARE_PERCENT 12u
#define PURGE_STEP_PERCENT 4u
#define PURGE_MAX_PERCENT 25u
/* The most for a conversion. Until it ends, each put reads a page of the tree. */
#define CONVERSION_MAX_PERCENT 50u
/* What each run of backlog adds for compaction, so that it has all its time before writes slow. */
#define BACKLOG_STEP_PERCENT 15u

void schedule_init(struct schedule *x)
{
    x->policy = (struct scheduler_policy){.min_percent = {[WORK_INDEX] = SHARE_PERCENT,
                                                          [WORK_CLEANUP] = SHARE_PERCENT,
                                                          [WORK_SCRUB] = SHARE_PERCENT,
                                                          [WORK_COMPACTION] = SHARE_PERCENT},
                                          .commits = true,
                                          .pause_max_ms = 1000};
    x->scheduler.policy = &x->policy;
}

static void count_writes(struct schedule *x, uint64_t now_ms, uint64_t n_writes)
{
    uint64_t percent;

    if (now_ms - x->counted_ms < PRESSURE_MS)
        return;
    x->pressure = (n_writes - x->n_counted) * 1000 / (now_ms - x->counted_ms) / PRESSURE_WRITES;
    percent = SHARE_PERCENT + x->pressure * PURGE_STEP_PERCENT;
    x->policy.min_percent[WORK_CLEANUP] = (uint8_t)min_u64(percent, PURGE_MAX_PERCENT);
    x->policy.min_percent[WORK_COMPACTION] = (uint8_t)min_u64(percent, CONVERSION_MAX_PERCENT);
    x->counted_ms = now_ms;
    x->n_counted = n_writes;
}

/* Reserves time for each write, and for each wake-up with reads, since the last sample. */
static void sample_clients(const struct store_log *s, struct schedule *x, uint64_t now_ms)
{
    uint64_t n_writes = atomic_load_explicit(&s->counts.n_ops, memory_order_relaxed);
    uint64_t n = SCHEDULER_WRITE_MS * n_writes, gap_ms = now_ms - x->sampled_ms, n_ms;

    if (gap_ms == 0)
        return;
    count_writes(x, now_ms, n_writes);
    for (uint32_t q = 0; q < s->n_owners; q++)
        n += atomic_load_explicit(&s->parts[q].n_read_ends, memory_order_relaxed);
    n_ms = min_u64(n - x->n_sampled, gap_ms) * min_u64(gap_ms, SCHEDULER_WINDOW_MS) / gap_ms;
    scheduler_note_clients(&x->scheduler, now_ms, n_ms);
    x->sampled_ms = now_ms;
    x->n_sampled = n;
}

static void charge(struct schedule *x, enum work_class work, uint64_t begin_ns, uint64_t end_ns)
{
    scheduler_charge(&x->scheduler, work, begin_ns / 1000000, (end_ns - begin_ns) / 1000);
    atomic_store_explicit(&x->work_us[work], x->scheduler.used_us[work], memory_order_relaxed);
}

/* On a busy core each yield may cost a whole time slice. */
static void offer_core(const struct store_log *s, const struct schedule *x)
{
    if (x->pressure == 0 && !atomic_load(&s->space.low))
        (void)sched_yield();
}

uint64_t schedule_compaction(struct store_log *s, uint64_t begin_ns, size_t backlog)
{
    struct schedule *x = &s->compactor.schedule;
    uint8_t *percent = &x->policy.min_percent[WORK_COMPACTION];
    uint64_t end_ns = clock_ns(), now_ms = end_ns / 1000000;
    uint64_t needed = minus_u64(backlog, COMPACTION_RUNS_MIN) * BACKLOG_STEP_PERCENT;

    sample_clients(s, x, now_ms);
    *percent = (uint8_t)min_u64(max_u64(*percent, atomic_load(&s->space.low) ? 100 : needed), 100);
    charge(x, WORK_COMPACTION, begin_ns, end_ns);
    offer_core(s, x);
    return scheduler_next_ms(&x->scheduler, WORK_COMPACTION, now_ms);
}

static struct schedule *schedule_of(struct store_log *s, enum work_class work)
{
    return work == WORK_SCRUB ? &s->scrubber.schedule : &s->apply.schedule;
}

bool schedule_allows(struct store_log *s, enum work_class work, uint64_t *ret_wait_ms)
{
    struct schedule *x = schedule_of(s, work);
    uint64_t now_ms = clock_ms(), next_ms;

    sample_clients(s, x, now_ms);
    next_ms = scheduler_next_ms(&x->scheduler, work, now_ms);
    if (next_ms > now_ms)
        *ret_wait_ms = min_u64(*ret_wait_ms, next_ms - now_ms);
    return next_ms <= now_ms;
}

size_t schedule_records(const struct store_log *s)
{
    uint64_t turn_us = scheduler_turn_us(&s->apply.schedule.scheduler, clock_ms());

    if (atomic_load(&s->space.low))
        return s->slice_records;
    return (size_t)min_u64(s->slice_records, turn_us * RECORDS_PER_TURN_US);
}

size_t schedule_pages(const struct store_log *s, size_t most)
{
    uint64_t turn_us = scheduler_turn_us(&s->apply.schedule.scheduler, clock_ms());

    if (atomic_load(&s->space.low))
        return most;
    return (size_t)min_u64(most, turn_us / TURN_US_PER_PAGE * (1 + s->apply.schedule.pressure));
}

void schedule_note_records(struct store_log *s, enum work_class work, size_t n)
{
    struct schedule *x = schedule_of(s, work);

    x->n_records += n;
    if (x->n_records < YIELD_RECORDS)
        return;
    x->n_records = 0;
    offer_core(s, x);
}

void schedule_charge(struct store_log *s, enum work_class work, uint64_t begin_ns)
{
    uint64_t end_ns = clock_ns();

    sample_clients(s, schedule_of(s, work), end_ns / 1000000);
    charge(schedule_of(s, work), work, begin_ns, end_ns);
}
