/* hlc_estimate: see hlc_estimate.h. */
#include "client/library/session/hlc_estimate.h"

/* Both times are cut to whole milliseconds, so up to one less may have passed. */
uint64_t hlc_estimate_advance(struct pool_reading reading, uint64_t now_ms)
{
    if (!reading.hlc || now_ms <= reading.at_ms)
        return reading.hlc;
    return reading.hlc + version_hlc_from_ms(now_ms - reading.at_ms - 1);
}

static bool is_far_ahead(uint64_t hlc, uint64_t of)
{
    return hlc > of && hlc - of > version_hlc_from_ms(LIMIT_CLOCK_AHEAD_MS);
}

/* Adds a clock that was read to a sorted list of n. Returns the list's new length. */
static uint32_t insert(uint64_t *clocks, uint32_t n, uint64_t hlc)
{
    uint32_t at = n;

    if (!hlc)
        return n;
    for (; at > 0 && clocks[at - 1] > hlc; at--)
        clocks[at] = clocks[at - 1];
    clocks[at] = hlc;
    return n + 1;
}

static uint64_t agreed_clock(const struct hlc_estimate *m, const struct pool *p, uint32_t target,
                             uint64_t now_ms)
{
    uint64_t clocks[HLC_ESTIMATE_CLOCKS_MAX + 1], median;
    uint64_t own = hlc_estimate_advance(p->targets[target]->clock, now_ms);
    uint32_t n = insert(clocks, 0, own);

    for (uint32_t i = 0; i < p->n_targets && n < HLC_ESTIMATE_CLOCKS_MAX; i++) {
        if (i != target && now_ms < p->targets[i]->clock.at_ms + HLC_ESTIMATE_FORGET_MS)
            n = insert(clocks, n, hlc_estimate_advance(p->targets[i]->clock, now_ms));
    }
    if (n % 2 == 0)
        n = insert(clocks, n, hlc_estimate_advance(m->leader, now_ms));
    if (n == 0)
        return 0;
    median = clocks[(n - 1) / 2];
    return is_far_ahead(own, median) || is_far_ahead(median, own) ? median : own;
}

uint64_t hlc_estimate_mark(const struct hlc_estimate *m, const struct pool *p, uint32_t target,
                           uint64_t now_ms)
{
    uint64_t clock = agreed_clock(m, p, target, now_ms);

    return m->told > clock && !is_far_ahead(m->told, clock) ? m->told : clock;
}

/* A leader whose term lies far ahead of its clock takes no other mark than that term. */
uint64_t hlc_estimate_retry_mark(const struct hlc_estimate *m, const struct pool *p,
                                 uint32_t target, uint64_t now_ms, struct pool_reading named)
{
    uint64_t mark = hlc_estimate_advance(named, now_ms);

    return is_far_ahead(mark, agreed_clock(m, p, target, now_ms)) ? named.hlc : mark;
}

void hlc_estimate_note_version(struct hlc_estimate *m, const struct pool *p, uint32_t target,
                               uint64_t now_ms, uint64_t hlc)
{
    uint64_t clock = agreed_clock(m, p, target, now_ms);

    /* A version may have been believed while the only clock known was a wrong one. */
    if (!is_far_ahead(hlc, clock) && (hlc > m->told || is_far_ahead(m->told, clock)))
        m->told = hlc;
}

void hlc_estimate_note_leader(struct hlc_estimate *m, const struct pool *p, uint32_t target,
                              uint64_t now_ms, uint64_t hlc)
{
    m->leader = (struct pool_reading){.hlc = hlc, .at_ms = now_ms};
    hlc_estimate_note_version(m, p, target, now_ms, hlc);
}
