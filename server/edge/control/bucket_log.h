/* bucket_log: logs the buckets that were created, changed or dropped between two rings, and
 * the partitions that were dropped or opened. Every member does, so a drop leaves a trace in each
 * log. */
#ifndef QUOIT_EDGE_BUCKET_LOG_H
#define QUOIT_EDGE_BUCKET_LOG_H

#include "proto/wire.h"
#include "server/edge/process/log.h"

void bucket_log_changes(struct logger *log, const struct wire_ring *before,
                        const struct wire_ring *after);

#endif
