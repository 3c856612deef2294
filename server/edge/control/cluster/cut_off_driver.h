/* cut_off_driver: keeps node.access.is_cut_off right (server/core/access/cut_off.h). Control
 * thread. */
#ifndef QUOIT_EDGE_CUT_OFF_DRIVER_H
#define QUOIT_EDGE_CUT_OFF_DRIVER_H

#include "server/core/access/cut_off.h"

struct cluster;

struct cut_off_driver {
    struct cut_off rule; /* limit_ms 0: there is no ring yet */
    uint64_t announced_ms;
};

/* Call with each ring, and after each tick of membership. */
void cut_off_driver_look(struct cut_off_driver *d, struct cluster *c);

#endif
