/* mark: the workers' meters of requests for records, added up at one time. The difference of two
 * marks tells of the time between them. Control thread. */
#ifndef QUOIT_EDGE_MARK_H
#define QUOIT_EDGE_MARK_H

#include "server/edge/worker/meter.h"

struct node;

struct mark {
    uint64_t at_ms;
    uint64_t took[METER_BUCKETS]; /* histogram of response times */
    uint64_t n_errors;            /* requests that have failed, and not through a client's fault */
};

void mark_take(const struct node *n, uint64_t now_ms, struct mark *ret);
/* Subtracts the counts of *from from those of *to. Returns the number of responses between them. */
uint64_t mark_since(const struct mark *from, struct mark *to);

#endif
