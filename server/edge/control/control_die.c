/* control_die: ends the process when it cannot go on. See control.h.
 *
 * Nothing is cleaned up: the store is built to survive a kill. */
#include "server/edge/control/control.h"

#include <inttypes.h>
#include <stdarg.h>
#include <stdio.h>

void control_die(struct control *c, const char *fmt, ...)
{
    char text[1024];
    va_list args;

    va_start(args, fmt);
    vsnprintf(text, sizeof(text), fmt, args);
    va_end(args);
    log_die("%s", text);
}

void control_die_removed(struct control *c, const struct wire_ring *ring)
{
    control_die(c,
                "this node was removed from cluster %s; the data in %s is not needed any more: "
                "remove it to use this machine again.",
                LOG_ID(&ring->cluster_id), c->node->disk.dir);
}

void control_die_outdated(struct control *c)
{
    struct disk *d = &c->node->disk;
    char why[DISK_WHY_BYTES] = "";

    (void)disk_set_outdated(d, why);
    control_die(c,
                "another node has seen a later state of this node than that of its start %" PRIu64
                ": the data in %s is an old copy. " DISK_OUTDATED_ADVICE "%s%s",
                d->boot, d->dir, d->name, d->name,
                why[0] ? " It could not be marked as such: " : "", why);
}
