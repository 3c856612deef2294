/* rebalancer_switch: what the orders of a switch (../value/switches.h) need beyond the buckets'
 * definitions: the members' states, and the grants. */
#include "server/core/rebalancer/rebalancer_impl.h"

#include "server/core/value/switches.h"

#include <stdio.h>

/* Both orders begin a wait for all members, in which writes would stand still. */
bool switch_lacks_member(struct rebalancer *r)
{
    const struct wire_ring *w = ring_wire(r->ring);
    enum wire_bucket_order order = r->order.bucket.order;

    if (order != BUCKET_PAUSE && order != BUCKET_SWITCH)
        return false;
    for (size_t i = 0; i < w->n_members; i++) {
        if (r->up[i] && !r->cut[i])
            continue;
        snprintf(r->order.why, sizeof(r->order.why),
                 "a switch needs all nodes, and %.*s is %s: bring it back or replace it first",
                 (int)w->members[i].name.len, (const char *)w->members[i].name.data,
                 r->up[i] ? "not reached" : "down");
        return true;
    }
    return false;
}

int switch_edit(struct rebalancer *r, struct wire_ring *next, struct arena *arena)
{
    const struct wire_bucket_request *order = &r->order.bucket;
    int rc = switches_change(next, order, r->wall_ms, arena);

    r->order.bucket_id = order->bucket.id;
    if (rc < 0 || order->order != BUCKET_SWITCH)
        return rc;
    return access_exchange(next, order->bucket.id, order->copy, prng_next(&r->prng) | 1, arena);
}
