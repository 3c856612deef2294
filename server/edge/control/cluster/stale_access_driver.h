/* stale_access_driver: keeps node.access.is_cut_off right (server/core/access/cut_off.h). Control
 * thread. */
#ifndef QUOIT_EDGE_STALE_ACCESS_DRIVER_H
#define QUOIT_EDGE_STALE_ACCESS_DRIVER_H

#include "server/core/access/cut_off.h"

struct cluster;

struct stale_access_driver {
    struct cut_off rule; /* limit_ms 0: there is no ring yet */
    uint64_t announced_ms;
};

/* Call with each ring, and after each tick of membership. */
void stale_access_driver_look(struct stale_access_driver *d, struct cluster *c);

#endif
