/* metrics_indexes: the metrics about this node's part of each index. Control thread. */
#ifndef QUOIT_EDGE_METRICS_INDEXES_H
#define QUOIT_EDGE_METRICS_INDEXES_H

#include "server/edge/monitor/prometheus.h"

struct control;

void metrics_write_indexes(struct prometheus *p, struct control *c);

#endif
