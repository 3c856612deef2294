/* latency: a decaying histogram of recent reply times, and its 95th percentile. Pure.
 *
 * Times are in milliseconds, the resolution of the core's clock. Values up to 7 have one bucket
 * each; above that, every power of two is split into four buckets. A percentile is reported as the
 * highest value of its bucket, so it is never below the true value and at most a quarter above it.
 * Times above LATENCY_MS_MAX count as LATENCY_MS_MAX.
 *
 * All counts are halved once per LATENCY_HALF_MS, and whenever their sum reaches LATENCY_COUNT_MAX.
 * A load that has ended is thus soon forgotten, and with too few samples left the percentile is
 * reported as unknown.
 */
#ifndef QUOIT_CORE_LATENCY_H
#define QUOIT_CORE_LATENCY_H

#include <stdint.h>

#define LATENCY_MS_MAX 4095u
#define LATENCY_BUCKETS 44u
#define LATENCY_COUNT_MAX 1024u
#define LATENCY_HALF_MS 10000u
/* Samples needed for a 95th percentile: fewer say nothing about one reply in twenty. */
#define LATENCY_COUNT_MIN 40u
/* Samples between two computations of the percentile; queries return the cached value. */
#define LATENCY_FRESH_MAX 16u

/* Age of the newest sample beyond which latency_felt_ms reports nothing. */
#define LATENCY_NOW_MS 2000u

#define LATENCY_UNKNOWN UINT32_MAX

/* All zero: no samples yet. */
struct latency {
    uint16_t counts[LATENCY_BUCKETS];
    uint32_t n;     /* sum of counts */
    uint32_t fresh; /* samples added since p95_ms was computed */
    uint32_t p95_ms;
    uint64_t halved_ms; /* when the counts were last halved because of their age */
    uint64_t added_ms;  /* when the last sample was added */
};

/* Adds n equal samples; n is far below LATENCY_COUNT_MAX. */
void latency_add_many(struct latency *l, uint64_t now_ms, uint64_t took_ms, uint32_t n);

static inline void latency_add(struct latency *l, uint64_t now_ms, uint64_t took_ms)
{
    latency_add_many(l, now_ms, took_ms, 1);
}

/* The time in milliseconds that 95 of 100 replies did not exceed, or LATENCY_UNKNOWN. */
uint32_t latency_p95_ms(const struct latency *l);
/* Like latency_p95_ms, but at least 1. Returns 0 if the percentile is unknown or the newest sample
 * is older than LATENCY_NOW_MS. */
uint32_t latency_felt_ms(const struct latency *l, uint64_t now_ms);

#endif
