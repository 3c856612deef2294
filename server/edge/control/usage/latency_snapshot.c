/* latency_snapshot: see latency_snapshot.h. */
#include "server/edge/control/usage/latency_snapshot.h"
#include "server/edge/worker/worker_loop.h"

void latency_snapshot_take(const struct node *n, uint64_t now_ms, struct latency_snapshot *ret)
{
    *ret = (struct latency_snapshot){.at_ms = now_ms};
    for (uint32_t verb = 0; verb < METER_VERBS; verb++) {
        if (!op_touches_records((enum wire_op)verb))
            continue;
        for (uint32_t b = 0; b < METER_BUCKETS; b++)
            ret->took[b] += WORKERS_SUM(n, took[verb][b]);
        for (enum meter_outcome outcome = 0; outcome < METER_OUTCOMES; outcome++)
            if (meter_is_failure(outcome))
                ret->n_errors += WORKERS_SUM(n, answers[verb][outcome]);
    }
}

uint64_t latency_snapshot_since(const struct latency_snapshot *from, struct latency_snapshot *to)
{
    uint64_t n = 0;

    for (uint32_t b = 0; b < METER_BUCKETS; b++) {
        to->took[b] -= from->took[b];
        n += to->took[b];
    }
    to->n_errors -= from->n_errors;
    return n;
}
