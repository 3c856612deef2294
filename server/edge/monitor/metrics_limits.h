/* metrics_limits: the part of /metrics about the limits for tenants. Control thread. */
#ifndef QUOIT_EDGE_METRICS_LIMITS_H
#define QUOIT_EDGE_METRICS_LIMITS_H

#include "server/edge/monitor/prometheus.h"

struct control;

/* shows_names false: the labels name no first part and no user. */
void metrics_write_limits(struct prometheus *p, const struct control *c, bool shows_names);

#endif
