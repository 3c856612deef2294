/* levels: checks that this node and the cluster understand each other.
 *
 * The ring holds the cluster's level, which names the formats and messages that all members
 * support. Each process supports a range of levels and states it in its own hello; no node's word
 * about another is used. The level is the last check of a hello, after cluster, id and boot. So an
 * old copy of a node still learns that it is one, and a removed node is still sent the ring.
 *
 * A node that meets a cluster of a level that it does not support ends with a sentence, because it
 * could read only a part of each ring. It ends when its hello is refused, or when it receives the
 * ring. If that ring no longer names it, the sentence says that it was removed.
 *
 * Versions from before levels speak another protocol, so each side takes the other for down. That
 * looks like a failure, so the log and the status explain it.
 */
#include "server/edge/control/cluster/levels.h"

#include "proto/base/err.h"
#include "proto/level.h"
#include "server/core/ring/ring.h"
#include "server/edge/control/cluster/cluster.h"

#include <stdio.h>

void levels_die(struct cluster *c, uint32_t level)
{
    const struct node *n = c->node;
    char found[32] = "a higher level";

    if (level)
        snprintf(found, sizeof(found), "level %u", level);
    log_die("the cluster has %s, and this version (quoitd " QUOIT_VERSION
            ") knows no level above %u. Start a newer quoitd on %s.",
            found, level_max(), n->disk.dir);
}

int levels_meet(struct cluster *c, uint32_t node, const struct wire_hello *hello)
{
    struct join_rules_self self = cluster_identity(c);

    if (node != DIRECTORY_NONE)
        (void)directory_set_speech(c->node->directory, node, hello);
    return join_rules_check_level(&self, hello);
}

void levels_check_ring(struct cluster *c, const struct wire_ring *ring)
{
    struct join_rules_self self = cluster_identity(c);

    if (ring->level <= level_max())
        return;
    if (join_rules_was_removed(&self, ring))
        cluster_die_removed(c, ring);
    levels_die(c, ring->level);
}

void levels_foreign(struct cluster *c, const struct wire_hello *hello)
{
    struct directory *d = c->node->directory;
    uint32_t node = directory_find(d, &hello->node_id);

    if (node == DIRECTORY_NONE || node == 0 || !c->decided ||
        !wire_id_equal(&hello->cluster_id, &ring_wire(c->decided)->cluster_id) ||
        ring_member_of(c->decided, &hello->node_id) < 0 || !directory_set_speech(d, node, hello))
        return;
    log_warn(&c->node->log,
             "a member runs a version that is not compatible with this one, and counts as down: "
             "start the new version there",
             "node=%s software=%s", LOG_SLICE(hello->name), LOG_SLICE(hello->software));
}

bool levels_is_foreign(const struct cluster *c, uint32_t node, char ret[LIMIT_NAME_BYTES + 1])
{
    struct directory_speech said;

    directory_speech(c->node->directory, node, &said);
    memcpy(ret, said.software, sizeof(said.software));
    return said.protocol != 0 && said.protocol != WIRE_PEER_PROTOCOL;
}

void levels_mark(struct cluster *c, uint32_t level)
{
    struct store *s = c->node->store;
    uint32_t format = STORE_FORMAT_RELEASED + level;
    char why[STORE_WHY_BYTES];

    /* For the first level every directory is marked at its start. */
    if (level > LEVEL_FIRST && s->ops->format(s) < format && s->ops->mark(s, format, why) < 0)
        log_die("%s.", why);
}
