/* store_log_schedule: see store_log_schedule.h. */
#include "storage/engine/store_log_schedule.h"

#include "proto/base/number.h"
#include "proto/os/clocks.h"

/* Records of a slice for each microsecond of a turn. Clients do not wait for this thread, only for
 * its disk and its core, and a slice has to be worth its two syncs. */
#define RECORDS_PER_TURN_US 16u

/* A purge has to keep up with deletes, which are load themselves. */
const struct scheduler_policy schedule_policy = {
    .min_percent = {[WORK_INDEX] = 12, [WORK_CLEANUP] = 25}, .pause_max_ms = 1000};

/* Reserves time for each write, and for each wake-up with reads, since the last sample. */
static void sample_clients(struct store_log *s, uint64_t now_ms)
{
    struct apply *a = &s->apply;
    uint64_t n = SCHEDULER_WRITE_MS * atomic_load_explicit(&s->counts.n_ops, memory_order_relaxed);
    uint64_t gap_ms = now_ms - a->sampled_ms, n_ms;

    if (gap_ms == 0)
        return;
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

void schedule_charge(struct store_log *s, enum work_class work, uint64_t begin_ns)
{
    struct apply *a = &s->apply;
    uint64_t end_ns = clock_ns();

    sample_clients(s, end_ns / 1000000);
    scheduler_charge(&a->scheduler, work, begin_ns / 1000000, (end_ns - begin_ns) / 1000);
    atomic_store_explicit(&a->work_us[work], a->scheduler.used_us[work], memory_order_relaxed);
}
