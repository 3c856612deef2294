/* ambush: what goes wrong just as a slot that is filled reaches a stage
 * (server/core/upkeep/fill.h).
 *
 * Some stages last for a sync, or less: faults at random times hardly ever meet them. So in some
 * runs somebody watches, and strikes at that moment:
 *
 *   GIVE_UP   the step is given up, and the node knows at once
 *   CANCEL    the same of the whole job; and for two seconds its disk takes nothing
 *   TARGET    the node crashes
 *   SOURCE    whoever has the slot crashes; or, if it may be sealed, is paused for longer than
 *             that is waited for
 *   DISK      a fill must note its source's new floors: its disk takes nothing for longer than a
 *             source may be sealed
 *   MOVE      a purge floor is on its way to a slot, late: the slot is moved at once, and sealed
 *             just when it has heard of it
 *
 * Few purges come to their end among other faults, and MOVE then mostly misses. So some runs
 * *lurk*: they have no other fault, no other move, and more deletes. They reach the stage TAKE.
 */
#include "tests/sim/sim.h"

#include "server/core/upkeep/fill.h"

enum strike {
    STRIKE_GIVE_UP,
    STRIKE_CANCEL,
    STRIKE_TARGET,
    STRIKE_SOURCE,
    N_STRIKES, /* of those at a stage */
    STRIKE_MOVE = N_STRIKES,
    STRIKE_DISK,
    STRIKE_NONE
};

#define LURK_SEEDS 8u /* seeds with an ambush per seed that lurks */

void ambush_draw(struct world *w)
{
    w->enabled[FAULT_AMBUSH] = w->moves && sim_chance(w, 600);
    w->lurks = w->enabled[FAULT_AMBUSH] && w->options.seed % LURK_SEEDS == 0;
    for (uint32_t f = 0; w->lurks && f < N_FAULTS; f++)
        w->enabled[f] &= f == FAULT_AMBUSH || f == FAULT_MOVE;
}

static bool is_set(const struct world *w)
{
    return w->enabled[FAULT_AMBUSH] && !w->healed;
}

/* What is seldom reached gets what it was waited for with; anything may strike anywhere. */
static enum strike choose(struct world *w, const struct fill *f)
{
    bool sealed = f->stage == FILL_STAGE_SEAL || f->stage == FILL_STAGE_FINAL;

    if (w->lurks && f->floors_changed && f->stage == FILL_STAGE_FINAL && sim_chance(w, 300))
        return STRIKE_DISK;
    if (f->floors_changed && sim_chance(w, f->stage == FILL_STAGE_TAKE ? 350 : 700))
        return f->stage == FILL_STAGE_TAKE ? STRIKE_GIVE_UP : STRIKE_CANCEL;
    if (w->lurks)
        return STRIKE_NONE;
    if (sealed && sim_chance(w, 80))
        return STRIKE_SOURCE;
    return sim_chance(w, 50) ? (enum strike)sim_below(w, N_STRIKES) : STRIKE_NONE;
}

void ambush_look(struct world *w, const struct node *n, const struct fill *f)
{
    enum strike strike = STRIKE_NONE;

    if (is_set(w) && f->stage < FILL_STAGE_READY)
        strike = choose(w, f);
    if (strike != STRIKE_NONE)
        sim_push(w, w->now_us,
                 (struct item){.type = ITEM_AMBUSH,
                               .node = (uint16_t)n->index,
                               .a = f->partition,
                               .b = strike | (uint64_t)f->stage << 8});
}

uint64_t ambush_delays(struct world *w, uint32_t to, const struct wire_peer *msg)
{
    uint64_t delay = 100 * MS + sim_below(w, 900 * MS);

    if (!is_set(w) || msg->type != PEER_PURGE || msg->u.purge.step != PURGE_CLOSE ||
        !sim_chance(w, 800))
        return 0;
    sim_push(w, w->now_us,
             (struct item){.type = ITEM_AMBUSH,
                           .node = (uint16_t)to,
                           .a = msg->replica.partition,
                           .b = STRIKE_MOVE | (w->now_us + delay) << 8});
    return delay;
}

static void strike_source(struct world *w, uint32_t partition, enum fill_stage stage)
{
    const struct ring_move *move = ring_move(rings_newest(w), partition);
    struct ring_entry e;
    struct node *n;

    if (!move)
        return;
    ring_lookup(rings_newest(w), partition, &e);
    n = &w->nodes[e.slots[move->slot].node];
    if (stage != FILL_STAGE_SEAL && stage != FILL_STAGE_FINAL) {
        fault_crash(w, n);
        return;
    }
    fault_pause(w, n, FILL_FINAL_MS * MS + 2 * SECOND);
    w->was_silent = true;
}

static void move_away(struct world *w, struct node *n, uint32_t partition, uint64_t heard_us)
{
    int to = rings_move_away(w, partition, n->index);
    uint64_t at_us = heard_us + sim_delay(w, 20 * MS);

    if (to < 0)
        return;
    node_publish_first(w, n);
    node_publish_first(w, &w->nodes[to]);
    for (uint32_t k = 0; k < w->nodes[to].n_workers; k++)
        sim_push(
            w, at_us,
            (struct item){.type = ITEM_PERMIT,
                          .node = (uint16_t)to,
                          .worker = (uint16_t)k,
                          .a = node_mono_ms(w, &w->nodes[to]) + (at_us - w->now_us) / MS + 5000});
}

void ambush_item(struct world *w, const struct item *item)
{
    struct node *n = &w->nodes[item->node];
    enum strike strike = (enum strike)(item->b & 0xff);
    uint32_t partition = (uint32_t)item->a;

    if (w->healed)
        return;
    w->stats.faults[FAULT_AMBUSH]++;
    sim_trace(w, "ambush %d at %s, partition %u", strike, n->name, partition);
    switch (strike) {
    case STRIKE_GIVE_UP:
        rings_give_up(w, partition);
        node_publish_first(w, n);
        break;
    case STRIKE_CANCEL:
        rings_cancel(w);
        node_publish_first(w, n);
        n->disk.refuses_us = w->now_us + 2 * SECOND;
        break;
    case STRIKE_TARGET:
        fault_crash(w, n);
        break;
    case STRIKE_SOURCE:
        strike_source(w, partition, (enum fill_stage)(item->b >> 8));
        break;
    case STRIKE_MOVE:
        move_away(w, n, partition, item->b >> 8);
        break;
    case STRIKE_DISK:
        n->disk.refuses_us = w->now_us + FILL_FINAL_MS * MS + SECOND;
        break;
    case STRIKE_NONE:
        break;
    }
}
