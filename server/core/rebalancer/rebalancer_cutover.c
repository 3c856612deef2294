/* rebalancer_cutover: the parts of a cutover (../ring/bucket_cutover.h) that need more than the
 * bucket definitions: the state of the members, and the grants.
 *
 * A RESUME after the names were exchanged needs members to have confirmed the exchange (C1). The
 * node that holds the request asks them itself, as the driver does (rebalancer_open.c). Which
 * members are up only decides whether the request waits for replies or is refused at once.
 */
#include "server/core/rebalancer/rebalancer_impl.h"

#include "proto/base/c_string.h"
#include "server/core/ring/bucket_cutover.h"

#include <stdio.h>

#define TEXT_UNCONFIRMED                                                                           \
    "the bucket was cut over to its copy, and refuses writes while nodes that missed the cutover " \
    "could answer reads from the old one. Writes resume when these are back, or are replaced or "  \
    "removed:"

static bool is_unconfirmed(const struct rebalancer *r)
{
    return r->order.order == ORDER_BUCKET && r->order.bucket.order == BUCKET_RESUME &&
           !cutover_may_resume(ring_wire(r->ring), &r->order.bucket, r->opening.has_answered);
}

static bool may_confirm(const struct rebalancer *r, size_t member)
{
    return r->opening.has_answered[member] || (r->up[member] && !r->cut[member]);
}

bool switch_awaits_members(const struct rebalancer *r)
{
    bool expected[LIMIT_MEMBERS_MAX];

    if (r->order.phase != ORDER_WAITING || !is_unconfirmed(r))
        return false;
    for (size_t i = 0; i < ring_wire(r->ring)->n_members; i++)
        expected[i] = may_confirm(r, i);
    return cutover_may_resume(ring_wire(r->ring), &r->order.bucket, expected);
}

/* Names the members that are down, or if those are not the cause, all that have not answered. */
static void tell_unconfirmed(struct rebalancer *r)
{
    const struct wire_ring *w = ring_wire(r->ring);
    bool has_waited = switch_awaits_members(r);
    const char *comma = "";

    snprintf(r->order.why, sizeof(r->order.why), TEXT_UNCONFIRMED);
    for (size_t i = 0; i < w->n_members; i++) {
        if (has_waited ? r->opening.has_answered[i] : may_confirm(r, i))
            continue;
        chars_append(r->order.why, sizeof(r->order.why), "%s %.*s", comma,
                     (int)w->members[i].name.len, (const char *)w->members[i].name.data);
        comma = ",";
    }
}

/* PAUSE and SWITCH begin a wait for all members, in which writes would stand still. */
bool switch_lacks_member(struct rebalancer *r)
{
    const struct wire_ring *w = ring_wire(r->ring);
    enum wire_bucket_order order = r->order.bucket.order;

    if (is_unconfirmed(r)) {
        tell_unconfirmed(r);
        return true;
    }
    if (order != BUCKET_PAUSE && order != BUCKET_SWITCH)
        return false;
    for (size_t i = 0; i < w->n_members; i++) {
        if (r->up[i] && !r->cut[i])
            continue;
        snprintf(r->order.why, sizeof(r->order.why),
                 "a cutover needs all nodes, and %.*s is %s: bring it back or replace it first",
                 (int)w->members[i].name.len, (const char *)w->members[i].name.data,
                 r->up[i] ? "not reached" : "down");
        return true;
    }
    return false;
}

int switch_edit(struct rebalancer *r, struct wire_ring *next, struct arena *arena)
{
    const struct wire_bucket_request *order = &r->order.bucket;
    int rc = cutover_change(next, order, r->wall_ms, arena);

    r->order.bucket_id = order->bucket.id;
    if (rc < 0 || order->order != BUCKET_SWITCH)
        return rc;
    return access_exchange(next, order->bucket.id, order->copy, prng_next(&r->prng) | 1, arena);
}
