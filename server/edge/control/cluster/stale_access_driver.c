/* stale_access_driver: see stale_access_driver.h. In a large cluster, gossip may connect two given
 * nodes only once in several minutes. So each voter also announces its ring epoch to all nodes at
 * intervals. */
#include "server/edge/control/cluster/stale_access_driver.h"

#include "server/edge/control/cluster/cluster.h"

#include <inttypes.h>

/* Announcements within the time after which a node is cut off: most of them may be lost. */
#define CUT_OFF_ANNOUNCEMENTS 6u

static struct stale_access_voter last_heard(struct cluster *c, uint32_t member)
{
    struct membership_view view = {0};

    (void)membership_driver_view(&c->membership, ring_member_node(c->decided, member), &view);
    return (struct stale_access_voter){view.heard_ms, view.ring_epoch};
}

static void tell(struct cluster *c, bool is_cut_off)
{
    struct node *n = c->node;

    if (atomic_exchange(&n->access.is_cut_off, is_cut_off) == is_cut_off || !n->tls)
        return;
    log_write(&n->log, is_cut_off ? LOG_WARN : LOG_INFO,
              is_cut_off ? "cannot reach a majority of the voters: administrators are refused here"
                         : "a majority of the voters is reachable again",
              "epoch=%" PRIu64, ring_epoch(c->decided));
}

void stale_access_driver_look(struct stale_access_driver *d, struct cluster *c)
{
    const struct wire_ring *ring = ring_wire(c->decided);
    int self = ring_member_of(c->decided, &c->node->disk.node_id);
    struct stale_access_voter voters[LIMIT_VOTERS_MAX];
    uint64_t now_ms = loop_now_ms(c->loop);
    bool votes = false;

    if (d->rule.limit_ms == 0)
        *d = (struct stale_access_driver){{c->node->config.cut_off_ms, now_ms}, now_ms};
    for (size_t i = 0; i < ring->n_voters; i++) {
        voters[i] = last_heard(c, ring->voters[i]);
        if ((int)ring->voters[i] == self) {
            voters[i] = (struct stale_access_voter){now_ms, ring->epoch};
            votes = true;
        }
    }
    tell(c, stale_access_check(&d->rule, ring->epoch, voters, ring->n_voters, now_ms));
    if (votes && now_ms >= d->announced_ms + d->rule.limit_ms / CUT_OFF_ANNOUNCEMENTS) {
        d->announced_ms = now_ms;
        ring_transfer_announce(c);
    }
}
