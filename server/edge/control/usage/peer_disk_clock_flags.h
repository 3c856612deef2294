/* peer_disk_clock_flags: tells the workers which members are out of disk space or have a wrong
 * clock. Tombstones are purged sooner on a full node, and other nodes take over the purge rounds of
 * a node with a wrong clock (server/core/upkeep/purge.h). Control thread. */
#ifndef QUOIT_EDGE_PEER_DISK_CLOCK_FLAGS_H
#define QUOIT_EDGE_PEER_DISK_CLOCK_FLAGS_H

#include <stdint.h>

#include "proto/base/limits.h"

struct cluster;

struct peer_health {
    uint8_t told[LIMIT_NODES_MAX]; /* by handle: LOAD_NO_SPACE and LOAD_CLOCK, as last told */
};

/* Call once a second. Tells the workers of the members that have changed. */
void peer_health_look(struct peer_health *f, struct cluster *c);

#endif
