/* rebalancer_access: computes the next ring for a change to users, roles, revoked keys or join
 * tokens.
 *
 * The request is evaluated again against each newer ring. A proposal with an unknown outcome is
 * recognized by the request's id (access_change.h). If too many changes have followed for that, the
 * request is not retried, and its outcome stays unknown.
 */
#include "server/core/rebalancer/rebalancer_impl.h"

#include "server/core/ring/tenant_limits.h"

#include <stdio.h>

_Static_assert(ACCESS_WHY_BYTES <= sizeof(((struct rebalancer_order_held *)0)->why),
               "an order has room for the sentence");

static bool is_forgotten(const struct rebalancer *r)
{
    return r->order.is_unknown &&
           ring_access_changes(r->ring) > r->order.access_changes + ACCESS_CHANGE_IDS_MAX;
}

static int pack_next(struct rebalancer *r, struct slice access)
{
    struct rebalancer_order_held *o = &r->order;
    struct wire_ring next = *ring_wire(r->ring);
    const struct wire_access_request *req = &o->access->request;
    struct arena arena;
    int rc = 0;

    next.epoch++;
    next.access = access;
    o->ring.len = 0;
    arena_init(&arena, WIRE_ARENA_BUDGET_RING);
    if (!o->access->is_join && req->order == ACCESS_USER_DROP)
        rc = tenant_limits_end(&next, 0, req->user.name, &arena);
    if (rc == 0)
        rc = wire_ring_pack(&next, &o->ring);
    arena_deinit(&arena);
    if (rc < 0)
        return -ERR_NO_MEMORY;
    if (o->ring.len > LIMIT_REGISTER_RING_BYTES) {
        snprintf(o->why, sizeof(o->why),
                 "the ring would take more than %u MiB: wait for the end of the job, or drop "
                 "users, roles or tokens",
                 LIMIT_REGISTER_RING_BYTES >> 20);
        return -ERR_REFUSED;
    }
    o->epoch = next.epoch;
    if (!o->is_unknown)
        o->access_changes = ring_access_changes(r->ring);
    return ACCESS_TO_CHANGE;
}

int access_order_judge(struct rebalancer *r)
{
    struct rebalancer_order_held *o = &r->order;
    struct buf access;
    int rc;

    buf_init(&access);
    rc = access_change(ring_wire(r->ring), o->access, r->wall_ms, &access, o->why);
    if (rc != 0 && is_forgotten(r)) {
        o->why[0] = 0;
        rc = -ERR_UNKNOWN_OUTCOME;
    } else if (rc == ACCESS_TO_CHANGE) {
        rc = pack_next(r, buf_slice(&access));
    }
    buf_deinit(&access);
    return rc;
}
