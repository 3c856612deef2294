/* full_nodes: see full_nodes.h. Members say by gossip whether they have room. */
#include "server/edge/control/full_nodes.h"
#include "server/edge/control/control.h"

static bool is_full(const struct control *c, uint32_t node)
{
    struct membership_view view;

    return membership_driver_view(&c->membership, node, &view) && (view.load.flags & LOAD_NO_SPACE);
}

void full_nodes_look(struct full_nodes *f, struct control *c)
{
    for (uint32_t i = 0; c->ring && i < ring_wire(c->ring)->n_members; i++) {
        struct event event = {.type = EVENT_NODE_FULL};
        uint32_t node = ring_member_node(c->ring, i);

        if (node >= LIMIT_NODES_MAX || f->told[node] == is_full(c, node))
            continue;
        event.u.node_full.node = node;
        event.u.node_full.full = !f->told[node];
        if (control_feed_all(c, &event)) /* else retry in a second */
            f->told[node] = !f->told[node];
    }
}
