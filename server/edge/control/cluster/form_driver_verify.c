/* form_driver_verify: on a restart, checks that the nodes listed in --cluster or --join belong to
 * the same cluster as this node's data directory.
 *
 * Each listed peer gets one hello. The first round takes at most FORM_DRIVER_VERIFY_MS, and further
 * rounds follow while a member is missing. They ask strangers again, because a member may still be
 * started at such an address. This finds members that moved to an address that the ring does not
 * have yet, and a newer ring in which all members that this node knows have been replaced.
 *
 * An answer from another cluster is logged. It ends the process only if it comes in the first
 * round, no member has answered or dialled us by the end of that round, and
 * join_rules_find_mismatch says that directory and list are mixed up.
 *
 * The opposite case is form_driver_missed. A member that lost its disk and is started without a
 * list forms a cluster alone, and clients that know its address would write to a cluster that
 * nobody else knows. That node ends when a worker of the old cluster dials it: within
 * FORM_DRIVER_ALONE_MS, or at any later time while it stores no record, because the other nodes may
 * be down for hours after a power failure.
 */
#include "server/edge/control/cluster/form_driver_impl.h"

#include "server/edge/worker/worker_loop.h"

/* Index of a listed peer whose answer must end this process; f->n: there is none. */
static size_t find_mismatch(const struct form_driver *f)
{
    return f->judged || f->confirmed ? f->n : join_rules_find_mismatch(f->answers, f->n);
}

/* The answers would end this process, but a member still has time to dial us. */
static bool waits_for_members(const struct form_driver *f)
{
    return loop_now_ms(f->cluster->loop) < f->verify_until_ms && find_mismatch(f) < f->n;
}

static bool is_done(const struct form_driver *f)
{
    for (size_t i = 0; i < f->n; i++)
        if (f->peers[i].phase != LISTED_DONE)
            return false;
    return true;
}

/* A missing member may have moved to a listed address, and start later than this node. */
static bool misses_member(const struct form_driver *f)
{
    const struct cluster *c = f->cluster;
    struct membership_view view;

    for (uint32_t i = 0; i < ring_wire(c->ring)->n_members; i++)
        if (!membership_driver_view(&c->membership, ring_member_node(c->ring, i), &view) ||
            view.state != MEMBER_ALIVE)
            return true;
    return false;
}

/* A member that was started without its disk answers as a stranger until the disk is back. */
static void ask_strangers_again(struct form_driver *f)
{
    for (size_t i = 0; i < f->n; i++)
        if (f->peers[i].phase == LISTED_DONE && f->peers[i].stranger)
            listed_move(&f->peers[i], LISTED_WAITING);
}

void verify_end_round(struct form_driver *f)
{
    const struct wire_id *ours = &f->cluster->node->disk.cluster_id;
    size_t i = find_mismatch(f);

    if (i < f->n && wire_id_equal(&f->answers[i].other_cluster, ours))
        log_die("%s and this data belong to two clusters that were formed with the same "
                "certificates. They cannot be mixed. If this node was once started without "
                "--join, and nobody needs its data, remove %s.",
                f->peers[i].text, f->cluster->node->disk.dir);
    if (i < f->n)
        log_die("%s belongs to cluster %s, this data to %s. They cannot be mixed. Wrong "
                "--cluster or --join, or a used --data directory?",
                f->peers[i].text, LOG_ID(&f->answers[i].other_cluster), LOG_ID(ours));
    if (!f->judged)
        log_info(&f->cluster->node->log, "the listed peers have been checked", "confirmed=%s",
                 f->confirmed ? "yes" : "no");
    f->judged = true;
    f->verify_until_ms = loop_now_ms(f->cluster->loop) + FORM_DRIVER_VERIFY_MS;
    ask_strangers_again(f);
    if (is_done(f) || !misses_member(f))
        form_driver_stop(f);
}

static void looked_at(struct form_driver *f, struct listed_peer *p)
{
    listed_finish(p);
    if (!f->judged && is_done(f) && !waits_for_members(f))
        verify_end_round(f);
}

void form_driver_confirm(struct form_driver *f)
{
    f->confirmed = true;
}

void verify_recv_hello(struct form_driver *f, struct listed_peer *p, const struct wire_hello *hello)
{
    struct node *n = f->cluster->node;
    struct join_rules_self self = cluster_identity(f->cluster);
    struct join_rules_listed *answer = &f->answers[p - f->peers];
    bool ours = wire_id_equal(&hello->cluster_id, &n->disk.cluster_id) &&
                !join_rules_is_foreign(&self, hello);

    p->stranger = !ours;
    if (ours && !wire_id_equal(&hello->node_id, &n->disk.node_id)) {
        form_driver_confirm(f);
        control_links_found(&f->cluster->links, &hello->node_id, &p->address);
    } else if (join_rules_is_foreign(&self, hello) &&
               !wire_id_equal(&hello->cluster_id, &answer->other_cluster)) {
        answer->other_cluster = hello->cluster_id;
        log_error(&n->log, "a listed peer's address is answered by a node of another cluster",
                  "peer=%s cluster=%s ours=%s", LOG_STR(p->text), LOG_ID(&hello->cluster_id),
                  LOG_ID(&n->disk.cluster_id));
    }
    if (join_rules_is_outrun(&self, hello)) {
        listed_move(p, LISTED_UP); /* until its ring has come */
        cluster_ask_ring(f->cluster, &p->link->conn);
        return;
    }
    looked_at(f, p);
}

void verify_recv_ring(struct form_driver *f, struct listed_peer *p, const struct wire_ring *ring)
{
    if (ring)
        (void)ring_keeper_hear(&f->cluster->keeper, f->cluster, ring);
    looked_at(f, p);
}

/* True if this node stores no record. Writes of the last second may be missed. */
static bool stores_nothing(const struct cluster *c)
{
    const struct node *n = c->node;
    struct store_stats s;

    for (uint32_t i = 0; i < n->n_workers; i++)
        if (meter_get(&n->workers[i]->meters.looked_ms) == 0)
            return false; /* its records in memory are not counted yet */
    return n->store->ops->stats(n->store, c->loop->index, &s) == 0 &&
           s.n_records + WORKERS_SUM(n, records_in_memory) == 0;
}

void form_driver_missed(struct form_driver *f, const struct wire_hello *hello)
{
    struct cluster *c = f->cluster;
    struct join_rules_self self = cluster_identity(c);
    struct disk *d = &c->node->disk;
    char why[DISK_WHY_BYTES] = "";

    if (!join_rules_may_be_stray(&self, c->node->config.cluster.n > 0, hello))
        return;
    if (loop_now_ms(c->loop) >= f->alone_until_ms && !stores_nothing(c))
        return; /* records would be lost */
    (void)disk_set_stray(d, why);
    log_die("%.*s of cluster %s expects a member at this address, but %s was empty and has "
            "become a NEW cluster. Remove it, and start with --join and the peer address of a "
            "member. If it is to be a cluster of its own, start it with --cluster %s.%s%s",
            (int)hello->name.len, (const char *)hello->name.data, LOG_ID(&hello->cluster_id),
            d->dir, f->cluster->node->peer_text, why[0] ? " It could not be marked as such: " : "",
            why);
}
