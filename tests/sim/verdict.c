/* verdict: what control tells the workers of their wall clock, in runs with expiry.
 *
 * The real verdicts come from probes (membership_clock.c, with tests of its own). Here they come
 * from the world, which knows each node's skew, late and at intervals. They are wrong in the two
 * ways in which real ones can be: a node that is alone finds any clock right, and when all clocks
 * jump together, all are found right by all. Such a jump lasts longer than the purge age and not
 * for the time of trust.
 */
#include "tests/sim/sim.h"

#define LOOK_US (200 * MS)
#define YEAR_MS (365ull * 24 * 3600 * 1000)

/* A verdict is one number: bit 0 right, bits 1 and 2 the witnesses, from bit 8 on the lag. */
#define VERDICT_IS_RIGHT(v) ((v)&1)
#define VERDICT_WITNESSES(v) ((enum clock_witnesses)((v) >> 1 & 3))
#define VERDICT_BEHIND_MS(v) ((v) >> 8)

uint64_t verdict_true_ms(const struct world *w)
{
    return WALL_BASE_MS + w->now_us / MS;
}

void verdict_init(struct world *w)
{
    uint64_t at_us;

    if (!w->options.expiry || w->lurks || w->is_calm || !sim_chance(w, 200))
        return;
    at_us = sim_below(w, 3 * SECOND + SECOND / 2); /* some nodes start with the wrong time */
    sim_push(w, at_us, (struct item){.type = ITEM_MISLEAD, .a = YEAR_MS});
    sim_push(w, at_us + 700 * MS + sim_below(w, 700 * MS), (struct item){.type = ITEM_MISLEAD});
}

void verdict_start(struct world *w, struct node *n)
{
    n->verdicts = (struct verdicts){.told = UINT64_MAX};
    if (w->options.expiry)
        sim_push(w, w->now_us + sim_delay(w, SECOND),
                 (struct item){.type = ITEM_LOOK, .node = (uint16_t)n->index});
}

static enum clock_witnesses witnesses_of(const struct world *w, const struct node *n)
{
    uint32_t n_others = 0, n_there = 0;

    for (uint32_t i = 0; i < w->n_nodes; i++) {
        if (i == n->index || !members_has(w, n->ring, &w->nodes[i]))
            continue;
        n_others++;
        n_there += w->nodes[i].alive && !w->blocked[i][n->index] && !w->blocked[n->index][i];
    }
    return 2 * n_there >= n_others ? CLOCK_BY_MOST : n_there ? CLOCK_BY_SOME : CLOCK_BY_NOBODY;
}

static uint64_t judge(const struct world *w, const struct node *n)
{
    const int64_t granted_ms = LIMIT_CLOCK_AHEAD_MS;
    enum clock_witnesses witnesses = witnesses_of(w, n);

    if (witnesses == CLOCK_BY_NOBODY)
        return 1;
    if (n->skew_ms > granted_ms)
        return 0;
    return (uint64_t)(n->skew_ms < -granted_ms ? -n->skew_ms : 0) << 8 | witnesses << 1 | 1;
}

/* One worker hears that another node's clock is off, or no longer. It is often wrong, so two nodes
 * drive the purge rounds of a partition side by side. With strong keys that ends at the healing,
 * since two leaders side by side fail requests. */
static void spread_rumour(struct world *w, struct node *n)
{
    const struct node *about = &w->nodes[sim_below(w, w->n_nodes)];
    uint32_t worker = (uint32_t)sim_below(w, n->n_workers);
    uint64_t flags = (sim_chance(w, 700) ? 2u : 0u) | about->disk.near_full;

    node_tell(w, n, worker, 0,
              (struct item){.type = ITEM_NODE_FULL, .a = about->index, .b = flags});
}

static void look(struct world *w, struct node *n)
{
    struct verdicts *v = &n->verdicts;
    uint64_t verdict = judge(w, n), offset = node_wall_ms(w, n) - node_mono_ms(w, n);

    sim_push(w, w->now_us + LOOK_US, (struct item){.type = ITEM_LOOK, .node = (uint16_t)n->index});
    if (w->enabled[FAULT_BAD_CLOCK] && !(w->strong && w->healed) && sim_chance(w, 300))
        spread_rumour(w, n);
    /* A step may have come and gone between two looks: a worker then waits for a verdict. */
    if (verdict == v->told && offset == v->told_offset && !w->enabled[FAULT_BAD_CLOCK])
        return;
    v->told = verdict;
    v->told_offset = offset;
    if (VERDICT_BEHIND_MS(verdict) > v->behind_most_ms)
        v->behind_most_ms = VERDICT_BEHIND_MS(verdict);
    for (uint32_t i = 0; i < n->n_workers; i++)
        node_tell(w, n, i, sim_delay(w, 5 * MS),
                  (struct item){.type = ITEM_VERDICT, .a = offset, .b = verdict});
}

void verdict_item(struct world *w, struct node *n, const struct item *item)
{
    struct event in = {.type = EVENT_CLOCK,
                       .u.clock = {.right = VERDICT_IS_RIGHT(item->b),
                                   .offset_ms = (int64_t)item->a,
                                   .behind_ms = VERDICT_BEHIND_MS(item->b),
                                   .witnesses = VERDICT_WITNESSES(item->b)}};

    if (item->type == ITEM_LOOK) {
        look(w, n);
        return;
    }
    if (in.u.clock.witnesses != CLOCK_BY_NOBODY) {
        n->verdicts.is_agreed[item->worker] = true;
        n->verdicts.error_ms[item->worker] =
            (int64_t)(node_mono_ms(w, n) + item->a + in.u.clock.behind_ms - verdict_true_ms(w));
    }
    node_step(w, n, item->worker, &in);
}

bool verdict_time_ms(const struct world *w, const struct node *n, uint32_t worker, bool alone,
                     uint64_t *ret_ms)
{
    bool is_agreed = n->verdicts.is_agreed[worker];

    *ret_ms = is_agreed ? verdict_true_ms(w) + (uint64_t)n->verdicts.error_ms[worker]
                        : node_wall_ms(w, n);
    return is_agreed || alone;
}
