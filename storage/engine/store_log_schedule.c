/* store_log_schedule: see store_log_schedule.h.
 *
 * A purge has to keep up with writes, each of which may leave a record to remove. Reads leave none.
 * So its share and its slices grow with the *pressure*, which is the rate of writes.
 */
#include "storage/engine/store_log_schedule.h"

#include <sched.h>

#include "proto/base/number.h"
#include "proto/os/clocks.h"

/* Records of a slice for each microsecond of a turn. Clients do not wait for this thread, only for
 * its disk and its core, and a slice has to be worth its two syncs. */
#define RECORDS_PER_TURN_US 16u

/* Microseconds of a turn for each page of a slice. A disk needs about 20 for a scattered page, and
 * the log's syncs wait meanwhile. So under load a put waits about as long as it takes itself. */
#define TURN_US_PER_PAGE 5u
/* Writes per second for each step of pressure, and the time over which they are counted. */
#define PRESSURE_WRITES 1000u
#define PRESSURE_MS 250u
/* Minimum shares: of either class; what each step adds for a purge; and the most that it gets. */
#define SHARE_PERCENT 12u
#define PURGE_STEP_PERCENT 4u
#define PURGE_MAX_PERCENT 25u

void schedule_init(struct store_log *s)
{
    s->apply.policy = (struct scheduler_policy){
        .min_percent = {[WORK_INDEX] = SHARE_PERCENT, [WORK_CLEANUP] = SHARE_PERCENT},
        .pause_max_ms = 1000};
    s->apply.scheduler.policy = &s->apply.policy;
}

static void count_writes(struct apply *a, uint64_t now_ms, uint64_t n_writes)
{
    if (now_ms - a->counted_ms < PRESSURE_MS)
        return;
    a->pressure = (n_writes - a->n_counted) * 1000 / (now_ms - a->counted_ms) / PRESSURE_WRITES;
    a->policy.min_percent[WORK_CLEANUP] =
        (uint8_t)min_u64(SHARE_PERCENT + a->pressure * PURGE_STEP_PERCENT, PURGE_MAX_PERCENT);
    a->counted_ms = now_ms;
    a->n_counted = n_writes;
}

/* Reserves time for each write, and for each wake-up with reads, since the last sample. */
static void sample_clients(struct store_log *s, uint64_t now_ms)
{
    struct apply *a = &s->apply;
    uint64_t n_writes = atomic_load_explicit(&s->counts.n_ops, memory_order_relaxed);
    uint64_t n = SCHEDULER_WRITE_MS * n_writes, gap_ms = now_ms - a->sampled_ms, n_ms;

    if (gap_ms == 0)
        return;
    count_writes(a, now_ms, n_writes);
    for (uint32_t q = 0; q < s->n_owners; q++)
        n += atomic_load_explicit(&s->parts[q].n_read_ends, memory_order_relaxed);
    n_ms = min_u64(n - a->n_sampled, gap_ms) * min_u64(gap_ms, SCHEDULER_WINDOW_MS) / gap_ms;
    scheduler_note_clients(&a->scheduler, now_ms, n_ms);
    a->sampled_ms = now_ms;
    a->n_sampled = n;
}

bool schedule_allows(struct store_log *s, enum work_class work, uint64_t *ret_wait_ms)
{
    uint64_t now_ms = clock_ms(), next_ms;

    sample_clients(s, now_ms);
    next_ms = scheduler_next_ms(&s->apply.scheduler, work, now_ms);
    if (next_ms > now_ms)
        *ret_wait_ms = min_u64(*ret_wait_ms, next_ms - now_ms);
    return next_ms <= now_ms;
}

size_t schedule_records(const struct store_log *s)
{
    uint64_t turn_us = scheduler_turn_us(&s->apply.scheduler, clock_ms());

    if (atomic_load(&s->space.low))
        return s->slice_records;
    return (size_t)min_u64(s->slice_records, turn_us * RECORDS_PER_TURN_US);
}

size_t schedule_pages(const struct store_log *s, size_t most)
{
    uint64_t turn_us = scheduler_turn_us(&s->apply.scheduler, clock_ms());

    if (atomic_load(&s->space.low))
        return most;
    return (size_t)min_u64(most, turn_us / TURN_US_PER_PAGE * (1 + s->apply.pressure));
}

/* On a busy core each yield may cost a whole time slice. */
void schedule_yield(const struct store_log *s)
{
    if (s->apply.pressure == 0 && !atomic_load(&s->space.low))
        (void)sched_yield();
}

void schedule_charge(struct store_log *s, enum work_class work, uint64_t begin_ns)
{
    struct apply *a = &s->apply;
    uint64_t end_ns = clock_ns();

    sample_clients(s, end_ns / 1000000);
    scheduler_charge(&a->scheduler, work, begin_ns / 1000000, (end_ns - begin_ns) / 1000);
    atomic_store_explicit(&a->work_us[work], a->scheduler.used_us[work], memory_order_relaxed);
}
