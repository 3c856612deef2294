/* scheduler: see scheduler.h.
 *
 * The spare time and each minimum share are token buckets, kept as the time at which they have
 * tokens again. A turn of t at a share of 1/n moves that time by n * t.
 *
 * A bucket that is empty is not charged for a turn that the other one has allowed. So a class that
 * has lived on spare time owes nothing when the load rises, and the spare time owes nothing when it
 * falls. A turn that neither has allowed is a debt of its class.
 */
#include "proto/base/scheduler.h"

#include "proto/base/number.h"

void scheduler_note_clients(struct scheduler *s, uint64_t now_ms, uint64_t n_ms)
{
    uint64_t gap_ms = minus_u64(now_ms, s->client_ms);

    s->client_bits = gap_ms < SCHEDULER_WINDOW_MS ? s->client_bits << gap_ms : 0;
    s->client_bits |= n_ms < SCHEDULER_WINDOW_MS ? ((uint64_t)1 << n_ms) - 1 : UINT64_MAX;
    s->client_ms = now_ms;
}

uint32_t scheduler_load(const struct scheduler *s, uint64_t now_ms)
{
    uint64_t gap_ms = minus_u64(now_ms, s->client_ms);

    if (gap_ms >= SCHEDULER_WINDOW_MS)
        return 0;
    return (uint32_t)__builtin_popcountll(s->client_bits << gap_ms);
}

bool scheduler_is_busy(const struct scheduler *s, uint64_t now_ms)
{
    return scheduler_load(s, now_ms) >= SCHEDULER_WINDOW_MS / 16;
}

uint32_t scheduler_turn_us(const struct scheduler *s, uint64_t now_ms)
{
    uint32_t n = 1 + scheduler_load(s, now_ms);

    if (s->policy->commits)
        return (uint32_t)max_u64(SCHEDULER_TURN_MAX_US / n, SCHEDULER_COMMIT_MIN_US);
    return (uint32_t)max_u64(SCHEDULER_TURN_MAX_US / (n * n), SCHEDULER_TURN_MIN_US);
}

uint64_t scheduler_next_ms(const struct scheduler *s, enum work_class work, uint64_t now_ms)
{
    uint64_t next_us = s->spare_us;

    if (s->policy->min_percent[work] > 0)
        next_us = min_u64(next_us, s->own_us[work]);
    if (next_us / 1000 <= now_ms || scheduler_load(s, now_ms) == 0)
        return now_ms;
    return next_us / 1000;
}

static void take(const struct scheduler *s, uint64_t *bucket_us, uint64_t now_ms, uint64_t us)
{
    uint64_t from_us = max_u64(*bucket_us, minus_u64(now_ms, SCHEDULER_CREDIT_MS) * 1000);

    *bucket_us = min_u64(from_us + us, (now_ms + s->policy->pause_max_ms) * 1000);
}

/* The spare share is the square of the idle share. A request passes through several threads, and
 * some of them twice, so it meets turns more often than the load of one thread suggests. */
void scheduler_charge(struct scheduler *s, enum work_class work, uint64_t begun_ms,
                      uint64_t took_us)
{
    uint64_t load = scheduler_load(s, begun_ms), idle = max_u64(SCHEDULER_WINDOW_MS - load, 1);
    uint64_t end_ms = begun_ms + took_us / 1000, percent = s->policy->min_percent[work];
    bool has_spare = s->spare_us / 1000 <= end_ms, has_own = s->own_us[work] / 1000 <= end_ms;

    s->used_us[work] += took_us;
    if (load == 0 || took_us < SCHEDULER_TURN_FREE_US)
        return;
    if (has_spare)
        take(s, &s->spare_us, begun_ms,
             took_us * SCHEDULER_WINDOW_MS * SCHEDULER_WINDOW_MS / (idle * idle));
    if (percent > 0 && (has_own || !has_spare))
        take(s, &s->own_us[work], begun_ms, took_us * 100 / percent);
}
