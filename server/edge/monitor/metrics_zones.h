/* metrics_zones: the part of /metrics about traffic and round trips to zones, and slowness. */
#ifndef QUOIT_EDGE_METRICS_ZONES_H
#define QUOIT_EDGE_METRICS_ZONES_H

#include "server/edge/monitor/prometheus.h"

struct cluster;
struct wire_status_result;

/* status: NULL while there is no ring. */
void metrics_write_zones(struct prometheus *p, const struct cluster *c,
                         const struct wire_status_result *status);

#endif
