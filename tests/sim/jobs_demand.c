/* jobs_demand: in `jobs --demand`, late writes ask for periods of the steward's time bucket.
 *
 * Any node whose clock is right asks for any period around the present one, as a worker with an old
 * ring may. So the driver alone must refuse. What must hold: a ring that opens periods for writes
 * opens no past one that an operator has dropped.
 */
#include "tests/sim/jobs.h"

#include "proto/wire/on_demand_periods.h"
#include "server/core/placement/periods.h"

static uint32_t bucket_in(const struct wire_ring *ring)
{
    return ring->buckets[wire_ring_find_bucket(ring, slice_str("time"))];
}

static bool has_demand(const struct world *w, const struct ring *ring)
{
    return w->round_ms && ring && w->totals->has_demand;
}

static uint32_t present(const struct world *w)
{
    return period_at(PERIOD_HOUR, stewards_wall_ms(w, NULL));
}

void demands_ask(struct world *w)
{
    for (struct sim_node *n = w->nodes; n < w->nodes + w->n; n++) {
        if (!n->r || !has_demand(w, n->ring) || (w->jumped >> n->index & 1))
            continue;
        for (uint32_t number = present(w) - 4; number < present(w) + 4; number++)
            if (chance(w, 30))
                node_demand(w, n, on_demand_key(bucket_in(ring_wire(n->ring)), number));
    }
}

void demands_check_ring(struct world *w, const struct wire_ring *next)
{
    const struct wire_ring *before = ring_wire(w->ring);
    bool is_stewards = stewards_last_deed(next) != stewards_last_deed(before);
    bool is_demanded = is_stewards && slice_begins(next->deeds[next->n_deeds - 1].why,
                                                   slice_str("writes were waiting"));

    if (!has_demand(w, w->ring))
        return;
    w->totals->n_opened += is_demanded;
    for (uint32_t number = present(w) - DEMANDS_PERIODS; number < present(w); number++) {
        uint32_t *dropped = &w->dropped_periods[number % DEMANDS_PERIODS];
        bool was_closed = periods_is_closed(before, bucket_in(before), number);
        bool is_closed = periods_is_closed(next, bucket_in(next), number);

        if (!is_stewards && !was_closed && is_closed)
            *dropped = number;
        if (is_demanded && was_closed && !is_closed && *dropped == number)
            failed("a write opens %s, which an operator has dropped",
                   period_name(PERIOD_HOUR, number).s);
    }
}
