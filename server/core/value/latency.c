/* latency: see latency.h. */
#include "server/core/value/latency.h"

#include "proto/base/number.h"

#define SCALE_BITS 2u /* four buckets for each power of two */

static void halve(struct latency *l)
{
    l->n = 0;
    for (uint32_t i = 0; i < LATENCY_BUCKETS; i++) {
        l->counts[i] /= 2;
        l->n += l->counts[i];
    }
}

static void forget(struct latency *l, uint64_t now_ms)
{
    if (l->n == 0)
        l->halved_ms = now_ms;
    for (; l->n > 0 && now_ms - l->halved_ms >= LATENCY_HALF_MS; l->halved_ms += LATENCY_HALF_MS)
        halve(l);
    if (l->n >= LATENCY_COUNT_MAX)
        halve(l);
}

static uint32_t find_p95(const struct latency *l)
{
    uint32_t above = l->n / 20; /* samples that may lie above the percentile */
    uint32_t i = 0;

    for (uint32_t seen = l->counts[0]; seen < l->n - above; seen += l->counts[i])
        i++;
    return (uint32_t)scale_highest(i, SCALE_BITS);
}

void latency_add_many(struct latency *l, uint64_t now_ms, uint64_t took_ms, uint32_t n)
{
    forget(l, now_ms);
    if (l->n == 0)
        l->halved_ms = now_ms;
    l->counts[scale_bucket(min_u64(took_ms, LATENCY_MS_MAX), SCALE_BITS)] += (uint16_t)n;
    l->n += n;
    l->fresh += n;
    l->added_ms = now_ms;
    if (l->fresh < LATENCY_FRESH_MAX && (l->n < LATENCY_COUNT_MIN || l->n - n >= LATENCY_COUNT_MIN))
        return;
    l->fresh = 0;
    l->p95_ms = find_p95(l);
}

uint32_t latency_p95_ms(const struct latency *l)
{
    return l->n < LATENCY_COUNT_MIN ? LATENCY_UNKNOWN : l->p95_ms;
}

uint32_t latency_felt_ms(const struct latency *l, uint64_t now_ms)
{
    uint32_t p95_ms = latency_p95_ms(l);

    if (p95_ms == LATENCY_UNKNOWN || now_ms - l->added_ms > LATENCY_NOW_MS)
        return 0;
    return p95_ms ? p95_ms : 1;
}
