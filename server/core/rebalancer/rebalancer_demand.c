/* rebalancer_demand: opens the periods that late writes are waiting for.
 *
 *     a worker --DEMAND--> its node's rebalancer --PEER_DEMAND--> the driver --> one ring for all
 *
 * Every member and client fetches each ring, so the driver gathers the requests and proposes at
 * most four such rings a second. It judges each period again by its own ring
 * (../steward/steward.h). Nothing is acknowledged or retried here: a write that still finds its
 * period closed asks again (../request/period_demand.h).
 */
#include "proto/base/number.h"
#include "server/core/rebalancer/rebalancer_impl.h"

void demand_add(struct rebalancer *r, uint64_t period, uint64_t wall_ms)
{
    struct rebalancer_demand *d = &r->demand;
    uint32_t at = d->n;

    while (at > 0 && d->periods[at - 1] >= period)
        at--;
    d->wall_ms = wall_ms;
    if (d->n == LIMIT_DEMANDS_MAX || (at < d->n && d->periods[at] == period))
        return;
    if (d->n == 0)
        d->due_ms = r->now_ms + REBALANCER_DEMAND_GATHER_MS;
    memmove(&d->periods[at + 1], &d->periods[at], (d->n++ - at) * sizeof(*d->periods));
    d->periods[at] = period;
}

/* It is never passed on: two nodes may each take the other for the driver. */
void demand_recv(struct rebalancer *r, const struct wire_demand *demand)
{
    for (size_t i = 0; i < demand->n_periods && rebalancer_drives(r); i++)
        demand_add(r, demand->periods[i], demand->wall_ms);
}

static void propose(struct rebalancer *r)
{
    struct rebalancer_demand *d = &r->demand;
    const struct wire_demand wanted = {d->periods, d->n, d->wall_ms};
    bool is_reached[LIMIT_MEMBERS_MAX];
    struct wire_ring next;
    struct arena arena;

    for (size_t i = 0; i < LIMIT_MEMBERS_MAX; i++)
        is_reached[i] = r->up[i] && !r->cut[i];
    arena_init(&arena, STEWARD_ARENA_BUDGET);
    if (steward_open_demanded(r->ring, &wanted, is_reached, &arena, &next) > 0 &&
        put_ring(r, PUT_CHANGE, &next, r->now_ms + REBALANCER_CHANGE_MS))
        d->next_ms = r->now_ms + REBALANCER_DEMAND_MS;
    arena_deinit(&arena);
}

static void send_to(struct rebalancer *r, const struct wire_id *driver)
{
    struct rebalancer_effect *e = rebalancer_emit(r, REBALANCER_SEND);

    e->to = *driver;
    e->msg = (struct wire_peer){.type = PEER_DEMAND,
                                .u.demand = {r->demand.periods, r->demand.n, r->demand.wall_ms}};
}

void demand_go_on(struct rebalancer *r)
{
    if (r->now_ms < demand_deadline_ms(r) || !rebalancer_room(r, 1))
        return;
    if (rebalancer_drives(r))
        propose(r);
    else if (rebalancer_driver(r))
        send_to(r, rebalancer_driver(r));
    r->demand.n = 0;
}

uint64_t demand_deadline_ms(const struct rebalancer *r)
{
    const struct rebalancer_demand *d = &r->demand;

    if (d->n == 0)
        return REBALANCER_NEVER;
    if (!rebalancer_drives(r))
        return d->due_ms;
    return max_u64(max_u64(d->due_ms, d->next_ms), put_deadline_ms(r));
}
