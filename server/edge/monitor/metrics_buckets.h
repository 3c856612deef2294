/* metrics_buckets: the metrics about buckets and skew. No label names a key, a partition or a user:
 * those are user data, and their cardinality is unbounded. */
#ifndef QUOIT_EDGE_METRICS_BUCKETS_H
#define QUOIT_EDGE_METRICS_BUCKETS_H

#include "server/edge/monitor/prometheus.h"

struct control;

void metrics_write_buckets(struct prometheus *p, struct control *c, struct arena *arena);

#endif
