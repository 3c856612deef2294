/* peer_disk_clock_flags: see peer_disk_clock_flags.h. Members report both conditions by gossip. */
#include "server/edge/control/usage/peer_disk_clock_flags.h"
#include "server/edge/control/cluster/cluster.h"

static uint8_t flags_of(const struct cluster *c, uint32_t node)
{
    struct membership_view view;

    if (!membership_driver_view(&c->membership, node, &view))
        return 0;
    return view.load.flags & (LOAD_NO_SPACE | LOAD_CLOCK);
}

void peer_health_look(struct peer_health *f, struct cluster *c)
{
    for (uint32_t i = 0; c->ring && i < ring_wire(c->ring)->n_members; i++) {
        struct event event = {.type = EVENT_NODE_FULL};
        uint32_t node = ring_member_node(c->ring, i);
        uint8_t flags = node < LIMIT_NODES_MAX ? flags_of(c, node) : 0;

        if (node >= LIMIT_NODES_MAX || f->told[node] == flags)
            continue;
        event.u.node_full.node = node;
        event.u.node_full.full = flags & LOAD_NO_SPACE;
        event.u.node_full.clock_off = flags & LOAD_CLOCK;
        if (cluster_feed_all(c, &event)) /* else retry in a second */
            f->told[node] = flags;
    }
}
