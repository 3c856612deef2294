/* accept_loss: `quoitd accept-loss --data DIR [--yes]` lets an old copy of a data directory serve
 * as its node again.
 *
 * It is for a cluster in which too many nodes were rolled back to replace them all. Only quoit.json
 * changes: the copy gets a boot count above any in the lost history, and its hellos then tell other
 * nodes not to compare earlier boots (core/membership/disk_rollback.h).
 */
#include "server/edge/process/disk.h"
#include "server/edge/recover.h"

#include <stdio.h>

static const char help[] =
    "Usage: quoitd accept-loss --data DIR [--yes]\n"
    "Lets a node serve again although its data directory is an old copy.\n\n"
    "The cluster refuses a node that was restored from a file backup or a machine\n"
    "image. If a majority of the nodes still have their disks, replace the node: then\n"
    "nothing is lost. Use this command only if they do not. Run it on each node that\n"
    "was refused.\n\n"
    "      --data=DIR   The node's data directory, unless --config FILE names it\n"
    "      --yes        Apply the change; without this, only print what may be lost\n";

static int run(const struct config *k, bool yes)
{
    char why[DISK_WHY_BYTES];

    if (disk_accept_loss(k->data, yes, why) < 0) {
        fprintf(stderr, "quoitd: %s\n", why);
        return 1;
    }
    printf(
        "The other nodes %s take %s for the node's true data.\n\n"
        "  What may be lost: writes that the node acknowledged after the copy was made, unless\n"
        "  another node has kept them. Deleted keys may come back, counters may go back, and a\n"
        "  lock may be given to two holders: stop the clients of strong buckets until all\n"
        "  nodes are up. Users that were dropped and keys that were revoked may be valid again.\n"
        "  If a majority of the nodes has kept its disks, replace this node instead.\n\n%s\n",
        yes ? "will" : "would", k->data,
        yes ? "Done. Start quoitd again as before."
            : "Nothing has been changed. To do it: the same command with --yes.");
    return 0;
}

int accept_loss_run(int argc, char **argv)
{
    return recover_run_with(argc, argv, help, run);
}
