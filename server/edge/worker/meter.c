/* meter: what a worker counts: replies by verb and outcome, their latency, and work in progress.
 *
 * Counters live in the worker, whose thread writes them with relaxed stores. A reader sees a recent
 * value of each, not a consistent set, which is enough for operators.
 *
 * The clock is read twice per wake-up, not per request, because one reading costs a fifth of a
 * cached get. All requests of a wake-up start when the first is handled, and end when the sockets
 * have been written. So a latency includes all that a client waits for here: the queue of the
 * wake-up, the other replicas, the disk, the write.
 *
 * Log-linear buckets: below 4 us one each, above four for each power of two.
 */
#include "server/edge/worker/meter.h"
#include "proto/base/err.h"
#include "proto/base/number.h"
#include <uv.h>

#define SCALE_BITS 2u

static uint64_t now_us(void)
{
    return uv_hrtime() / 1000;
}

void meter_begin(struct meters *m)
{
    m->began_us = now_us();
}

uint64_t meter_tag_us(uint64_t tag)
{
    return tag >> METER_TAG_VERB_BITS;
}

void meter_refused(struct meters *m, enum wire_op op, enum meter_outcome outcome)
{
    meter_add(&m->answers[op][outcome], 1);
}

void meter_flush(struct meters *m)
{
    uint64_t now = m->n_pending > 0 ? now_us() : 0;

    for (uint32_t i = 0, n; i < m->n_pending; i += n) {
        uint64_t tag = m->pending[i], us = now - meter_tag_us(tag);

        for (n = 1; i + n < m->n_pending && m->pending[i + n] == tag;)
            n++;
        meter_add(&m->took[meter_tag_op(tag)][meter_bucket(us)], n);
        meter_add(&m->took_us[meter_tag_op(tag)], n * us);
    }
    m->n_pending = 0;
    m->began_us = 0;
}

bool meter_is_failure(enum meter_outcome outcome)
{
    return outcome >= METER_NO_QUORUM && outcome != METER_BAD_REQUEST && outcome != METER_DENIED;
}

enum meter_outcome meter_outcome_of(int code)
{
    switch (code < 0 ? -code : code) {
    case 0:
        return METER_OK;
    case ERR_TERM:
        return METER_NEW_TERM;
    case ERR_NO_QUORUM:
        return METER_NO_QUORUM;
    case ERR_UNKNOWN_OUTCOME:
        return METER_UNKNOWN;
    case ERR_DEADLINE:
        return METER_DEADLINE;
    case ERR_OVERLOADED:
    case ERR_FULL:
    case ERR_NO_MEMORY:
        return METER_OVERLOADED;
    case ERR_NO_SPACE:
        return METER_NO_SPACE;
    case ERR_CLOCK:
        return METER_CLOCK;
    case ERR_NOT_READY:
    case ERR_SHUTTING_DOWN:
        return METER_NOT_SERVING;
    case ERR_CORRUPT:
        return METER_CORRUPT;
    case ERR_BAD_REQUEST:
    case ERR_UNSUPPORTED:
    case ERR_KEY_TOO_LARGE:
    case ERR_KEY_EMPTY:
    case ERR_VALUE_TOO_LARGE:
    case ERR_UNKNOWN_BUCKET:
    case ERR_NOT_STRONG:
    case ERR_REFUSED:
    case ERR_WRONG_TYPE:
    case ERR_ARCHIVED:
    case ERR_STANDBY:
    case ERR_NOT_JSON:
    case ERR_NOT_NUMBER:
    case ERR_OVERFLOW:
    case ERR_TOO_OLD:
        return METER_BAD_REQUEST;
    case ERR_LOGIN:
    case ERR_DENIED:
        return METER_DENIED;
    default:
        return METER_ERROR;
    }
}

/* ---- the core's figures -------------------------------------------------------------------- */

/* The longest wait: milliseconds in the upper half, below them the reason and 1 + the node. */
#define LONGEST_MS_SHIFT 32u
#define LONGEST_FOR_SHIFT 16u
_Static_assert(LIMIT_NODES_MAX < UINT16_MAX, "a node's handle fits its bits");

#define COPY(field, ...) meter_set(&m->field, stats->field);

void meter_set_core(struct meters *m, const struct worker_stats *stats)
{
    const struct strong_waits *waits = &stats->waits;
    uint64_t ms = waits->longest_ms < UINT32_MAX ? waits->longest_ms : UINT32_MAX;
    uint64_t node = waits->longest_node < LIMIT_NODES_MAX ? waits->longest_node + 1 : 0;

    WORKER_FIGURES(COPY)
    meter_set(&m->unsettled_ms, stats->unsettled_ms);
    for (uint32_t i = 0; i < STRONG_WAITS; i++)
        meter_set(&m->waiting[i], waits->n_waiting[i]);
    meter_set(&m->longest,
              ms << LONGEST_MS_SHIFT | (uint64_t)waits->longest_for << LONGEST_FOR_SHIFT | node);
}

void meter_sum_waits(const struct meters *m, struct strong_waits *total)
{
    uint64_t longest = meter_get(&m->longest);
    uint32_t node = (uint16_t)longest;

    for (uint32_t i = 0; i < STRONG_WAITS; i++)
        total->n_waiting[i] += (uint32_t)meter_get(&m->waiting[i]);
    if (longest >> LONGEST_MS_SHIFT <= total->longest_ms)
        return;
    total->longest_ms = longest >> LONGEST_MS_SHIFT;
    total->longest_for = (enum strong_wait)(uint16_t)(longest >> LONGEST_FOR_SHIFT);
    total->longest_node = node ? node - 1 : UINT32_MAX;
}

/* ---- buckets ------------------------------------------------------------------------------- */

uint32_t meter_bucket(uint64_t us)
{
    return min_u32(scale_bucket(us, SCALE_BITS), METER_BUCKETS - 1);
}

uint64_t meter_bucket_us(uint32_t bucket)
{
    return scale_highest(bucket, SCALE_BITS);
}

uint64_t meter_quantile_us(const uint64_t buckets[METER_BUCKETS], double q)
{
    uint64_t total = 0, seen = 0;
    uint32_t i;
    double rank;

    for (i = 0; i < METER_BUCKETS; i++)
        total += buckets[i];
    if (total == 0)
        return 0;
    rank = q * (double)total;
    for (i = 0; i < METER_BUCKETS - 1; i++) {
        seen += buckets[i];
        if ((double)seen >= rank)
            break;
    }
    return meter_bucket_us(i);
}
