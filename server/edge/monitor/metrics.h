/* metrics: this node's figures as Prometheus reads them. See metrics.c. */
#ifndef QUOIT_EDGE_METRICS_H
#define QUOIT_EDGE_METRICS_H

#include "proto/base/slice.h"

#define METRICS_CONTENT_TYPE "text/plain; version=0.0.4; charset=utf-8"

struct http;

/* Appends the page. shows_names: the first parts and users that have limits. 0 or -ERR_NO_MEMORY.
 * Control thread. */
int metrics_write(const struct http *h, bool shows_names, struct buf *out);

#endif
