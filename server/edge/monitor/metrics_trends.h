/* metrics_trends: the part of /metrics with early warnings: the disk's forecast, replication lag,
 * and the results of the survey. */
#ifndef QUOIT_EDGE_METRICS_TRENDS_H
#define QUOIT_EDGE_METRICS_TRENDS_H

#include "server/edge/monitor/prometheus.h"

struct control;

void metrics_write_trends(struct prometheus *p, const struct control *c);

#endif
