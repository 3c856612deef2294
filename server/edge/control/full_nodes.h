/* full_nodes: tells the workers which members refuse puts for lack of room. Tombstones are purged
 * sooner there (server/core/upkeep/purge.h). */
#ifndef QUOIT_EDGE_FULL_NODES_H
#define QUOIT_EDGE_FULL_NODES_H

#include <stdbool.h>

#include "proto/limits.h"

struct control;

struct full_nodes {
    bool told[LIMIT_NODES_MAX]; /* by handle: the workers were told that it is full */
};

/* Call once a second. Tells the workers of the members that have changed. */
void full_nodes_look(struct full_nodes *f, struct control *c);

#endif
