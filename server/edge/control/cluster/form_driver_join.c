/* form_driver_join: a node with an empty directory becomes a candidate of a running cluster.
 *
 * Every listed peer gets a hello. When all have answered or failed, one that belongs to a cluster
 * is asked for its ring. Once that ring is durable (ring_keeper.c), this node is a candidate and
 * gossips with the members. A node started with --cluster joins in the same way if a listed node
 * already has a cluster and this node has synced no proposal. That includes a node which its list
 * does not name, so that the later pods of a StatefulSet can have the options of the first ones.
 *
 * The rules for replies and rings are in server/core/membership/join_rules.c.
 */
#include "server/edge/control/cluster/form_driver_impl.h"

#include "proto/base/err.h"
#include "proto/level.h"
#include "server/edge/control/cluster/levels.h"

#include <inttypes.h>

/* Silent once a ring is being written: the peer that sent it closes its link, and the other peers
 * are no longer needed. */
void join_log_silent(const struct form_driver *f, struct listed_peer *p, const char *why)
{
    if (f->joining && !f->taking && !p->refused) {
        p->refused = ERR_UNREACHABLE;
        log_warn(&f->cluster->node->log, "cannot join yet", "peer=%s why=%s", LOG_STR(p->text),
                 LOG_STR(why));
    }
}

/* Closes the link, which is dialled again after a back-off. Logs when the error changes. */
static void retry_later(struct form_driver *f, struct listed_peer *p, int error, const char *why)
{
    if (p->refused != error)
        log_warn(&f->cluster->node->log, "cannot join yet", "peer=%s why=%s", LOG_STR(p->text),
                 LOG_STR(why));
    p->refused = error;
    conn_close(&p->link->conn, 0);
}

/* All listed peers that have a cluster must have the same one. */
static void check_clusters(struct form_driver *f, const struct listed_peer *p)
{
    for (size_t i = 0; i < f->n; i++)
        if (join_rules_is_other_cluster(&p->cluster_id, &f->peers[i].cluster_id))
            log_die("%s belongs to cluster %s, %s to cluster %s: --join and --cluster must "
                    "list peers of one cluster.",
                    f->peers[i].text, LOG_ID(&f->peers[i].cluster_id), p->text,
                    LOG_ID(&p->cluster_id));
        else if (p->ring_seed && f->peers[i].ring_seed && p->ring_seed != f->peers[i].ring_seed)
            log_die("%s and %s belong to two clusters that were formed with the same "
                    "certificates: --join and --cluster must list peers of one cluster.",
                    f->peers[i].text, p->text);
}

void join_refuse_unlisted(const struct form_driver *f)
{
    const struct node *n = f->cluster->node;

    if (n->config.cluster.n > 0 && f->self_index == f->n)
        log_die("--cluster must list this node's own peer address, %s, written the same way. A "
                "node that is not listed can only join, once a listed node has a cluster.",
                n->peer_text);
}

void join_ask_for_ring(struct form_driver *f)
{
    bool has_cluster = false;

    if (!f->joining || f->asked || f->taking)
        return;
    for (size_t i = 0; i < f->n; i++) {
        if (!f->peers[i].tried && f->peers[i].phase != LISTED_DONE)
            return;
        if (f->peers[i].phase == LISTED_UP)
            f->asked = &f->peers[i];
        has_cluster |= !wire_id_is_zero(&f->peers[i].cluster_id);
    }
    if (!has_cluster)
        join_refuse_unlisted(f);
    if (f->asked)
        cluster_ask_ring(f->cluster, &f->asked->link->conn);
}

void join_recv_hello(struct form_driver *f, struct listed_peer *p, const struct wire_peer *msg)
{
    int error = join_rules_check_join_reply(msg);

    if (error) {
        retry_later(f, p, error,
                    msg->error ? err_text(msg->error) : "it belongs to no cluster yet");
        return;
    }
    p->cluster_id = msg->u.hello.cluster_id;
    p->ring_seed = msg->u.hello.ring_seed;
    check_clusters(f, p);
    if (msg->u.hello.ring_level > level_max())
        levels_die(f->cluster, msg->u.hello.ring_level);
    listed_move(p, LISTED_UP);
    p->tried = true;
    p->refused = 0;
    join_ask_for_ring(f);
}

void join_recv_ring(struct form_driver *f, struct listed_peer *p, const struct wire_peer *msg)
{
    struct cluster *c = f->cluster;
    const struct wire_ring *wire = msg->u.ring_reply;
    struct join_rules_self self = cluster_identity(c);
    bool is_copy = false;
    int error;

    if (f->taking)
        return;
    error = join_rules_check_join_ring(&self, &p->cluster_id, msg, &is_copy);
    if (is_copy)
        log_die("%s is a copy of a member's directory, made before that member joined this "
                "cluster. Remove the copy, and start this node with an empty directory.",
                c->node->disk.dir);
    if (!error)
        error = -ring_keeper_take(&c->keeper, c, wire);
    if (error) {
        retry_later(f, p, error, err_text(error));
        return;
    }
    f->taking = true;
    log_info(&c->node->log, "joining a cluster", "cluster=%s epoch=%" PRIu64 " peer=%s",
             LOG_ID(&wire->cluster_id), wire->epoch, LOG_STR(p->text));
}

void form_driver_ring_lost(struct form_driver *f)
{
    f->taking = false; /* broken links are dialled again, and the ring is fetched anew */
}
