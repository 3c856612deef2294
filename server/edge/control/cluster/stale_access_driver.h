/* stale_access_driver: detects that this node has not heard from a majority of the voters for so
 * long that its copy of the users and permissions may be stale. It then sets a flag in node.access,
 * and administrators are refused here. The rule is in server/core/access. Control thread. */
#ifndef QUOIT_EDGE_STALE_ACCESS_DRIVER_H
#define QUOIT_EDGE_STALE_ACCESS_DRIVER_H

#include "server/core/access/stale_access.h"

struct cluster;

struct stale_access_driver {
    struct stale_access rule; /* limit_ms 0: there is no ring yet */
    uint64_t announced_ms;
};

/* Call with each ring, and after each tick of membership. */
void stale_access_driver_look(struct stale_access_driver *d, struct cluster *c);

#endif
