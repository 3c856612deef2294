/* latency_snapshot: a snapshot of the latency histogram and the error count of data requests,
 * summed over all workers. The difference of two snapshots describes the interval between them.
 * Control thread. */
#ifndef QUOIT_EDGE_LATENCY_SNAPSHOT_H
#define QUOIT_EDGE_LATENCY_SNAPSHOT_H

#include "server/edge/worker/meter.h"

struct node;

struct latency_snapshot {
    uint64_t at_ms;
    uint64_t took[METER_BUCKETS]; /* histogram of response times */
    uint64_t n_errors;            /* requests that have failed, and not through a client's fault */
};

void latency_snapshot_take(const struct node *n, uint64_t now_ms, struct latency_snapshot *ret);
/* Subtracts the counts of *from from those of *to. Returns the number of responses between them. */
uint64_t latency_snapshot_since(const struct latency_snapshot *from, struct latency_snapshot *to);

#endif
