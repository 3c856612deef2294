/* cluster_die: exits the process with an explanation when this node was removed from the cluster,
 * or runs on an outdated copy of its data. See cluster.h.
 *
 * Nothing is cleaned up: the store is built to survive a kill. */
#include "server/edge/control/cluster/cluster.h"

#include <inttypes.h>

void cluster_die_removed(struct cluster *c, const struct wire_ring *ring)
{
    log_die("this node was removed from cluster %s; the data in %s is not needed any more: "
            "remove it to use this machine again.",
            LOG_ID(&ring->cluster_id), c->node->disk.dir);
}

void cluster_die_outdated(struct cluster *c)
{
    struct disk *d = &c->node->disk;
    char why[DISK_WHY_BYTES] = "";

    (void)disk_set_outdated(d, why);
    log_die("another node has seen a later state of this node than that of its start %" PRIu64
            ": the data in %s is an old copy. " DISK_OUTDATED_ADVICE "%s%s",
            d->boot, d->dir, d->name, d->name, why[0] ? " It could not be marked as such: " : "",
            why);
}
