/* slow_log: adds this node's recent slow requests to an activity report (activity.h). */
#ifndef QUOIT_EDGE_SLOW_LOG_H
#define QUOIT_EDGE_SLOW_LOG_H

#include "proto/wire/wire.h"

struct cluster;

/* Fills in ret->nodes[0].slow_ms and, if the request asks for that part, ret->slow, with all keys
 * shown. Waits for no worker. 0 or -ERR_NO_MEMORY. */
int slow_look(struct cluster *c, const struct wire_activity_request *req, struct arena *arena,
              struct wire_activity_result *ret);

#endif
