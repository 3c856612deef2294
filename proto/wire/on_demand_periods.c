/* on_demand_periods: see on_demand_periods.h. A period is listed if an odd number of entries lie at
 * or below it. */
#include "proto/wire/on_demand_periods.h"

#include "proto/base/number.h"
#include "proto/time_period.h"

static size_t count_up_to(const struct wire_policy *p, uint32_t number)
{
    size_t n = 0;

    while (n < p->n_on_demand && p->on_demand[n] <= number)
        n++;
    return n;
}

enum on_demand_verdict on_demand_judge(const struct wire_policy *p, uint32_t number,
                                       uint64_t wall_ms)
{
    if (p->is_manual || p->n_on_demand == 0)
        return ON_DEMAND_OFF;
    if (p->keep_ms && number < period_at(p->every, minus_u64(wall_ms, p->keep_ms)))
        return ON_DEMAND_EXPIRED;
    if (number > period_at(p->every, wall_ms) + policy_ahead(p))
        return ON_DEMAND_EARLY;
    return count_up_to(p, number) % 2 ? ON_DEMAND_OPENS : ON_DEMAND_DROPPED;
}

bool on_demand_set(struct wire_policy *p, uint32_t first, uint32_t end, bool is_listed)
{
    uint32_t list[LIMIT_ON_DEMAND_MAX + 2];
    size_t n = first ? count_up_to(p, first - 1) : 0, rest = count_up_to(p, end), n_lost;
    bool differs;

    memcpy(list, p->on_demand, n * sizeof(*list));
    if (n % 2 != is_listed)
        list[n++] = first;
    if (rest % 2 != is_listed && end != ON_DEMAND_NO_END)
        list[n++] = end;
    while (rest < p->n_on_demand)
        list[n++] = p->on_demand[rest++];
    n_lost = n > LIMIT_ON_DEMAND_MAX ? 2 : 0;
    n -= n_lost;
    differs = n != p->n_on_demand || memcmp(p->on_demand, list + n_lost, n * sizeof(*list)) != 0;
    memcpy(p->on_demand, list + n_lost, n * sizeof(*list));
    p->n_on_demand = n;
    return differs;
}
