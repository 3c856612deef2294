/* fault: what goes wrong in a run, and the healing at its end.
 *
 * Each run draws which kinds of faults it has; each kind then begins again and again, at random
 * times, for a random while, until the world is healed. Whether clocks may jump beyond the guard,
 * whole clusters lose power, rings change under way: all is drawn, nothing is scripted. */
#include "tests/sim/sim.h"

#include <stdlib.h>

static const struct {
    const char *text;
} names[N_FAULTS] = {
#define FAULT_NAME(name, text) {text},
    FAULT_TABLE(FAULT_NAME)
#undef FAULT_NAME
};

/* Mean pause before the next one begins and most it lasts; 0: it is not begun, only enabled. */
static const struct {
    uint64_t pause_us, last_us;
} rhythm[N_FAULTS] = {
    [FAULT_CRASH] = {3 * SECOND, 0},
    [FAULT_STOP] = {5 * SECOND, 0},
    [FAULT_LINK] = {300 * MS, 0},
    [FAULT_PARTITION] = {4 * SECOND, 3 * SECOND},
    [FAULT_ONE_WAY] = {3 * SECOND, 3 * SECOND},
    [FAULT_LOSS] = {2 * SECOND, 4 * SECOND},
    [FAULT_DUPLICATE] = {2 * SECOND, 4 * SECOND},
    [FAULT_REORDER] = {2 * SECOND, 4 * SECOND},
    [FAULT_SLOW_NODE] = {3 * SECOND, 3 * SECOND},
    [FAULT_PAUSE] = {4 * SECOND, 3 * SECOND},
    [FAULT_SLOW_DISK] = {2 * SECOND, 3 * SECOND},
    [FAULT_SLOW_READ] = {2 * SECOND, 3 * SECOND},
    [FAULT_ROT] = {2 * SECOND, 0},
    [FAULT_FULL] = {SECOND, 3 * SECOND},
    [FAULT_BAD_CLOCK] = {2 * SECOND, 0},
    [FAULT_RING] = {100 * MS, 0},
    [FAULT_LOST] = {3 * SECOND, 0},
    [FAULT_RUMOUR] = {300 * MS, 0},
};

const char *fault_text(enum fault fault)
{
    return names[fault].text;
}

/* ---- single faults ----------------------------------------------------------------------- */

static struct node *some_node(struct world *w)
{
    return &w->nodes[sim_below(w, w->n_nodes)];
}

static void restart_later(struct world *w, const struct node *n)
{
    /* Now and then longer than a sealed slot is waited for. */
    uint64_t most = !w->healed && w->moves && sim_chance(w, 100) ? 60 * SECOND : 2 * SECOND;

    if (w->options.expiry && !w->healed && most < 8 * SECOND) /* often longer than the purge age */
        most = 8 * SECOND;
    if (w->options.timelines && !w->healed && most < 16 * SECOND) /* many settling rounds */
        most = 16 * SECOND;
    sim_push(w, w->now_us + 10 * MS + sim_delay(w, most),
             (struct item){.type = ITEM_START, .node = (uint16_t)n->index});
}

void fault_crash(struct world *w, struct node *n)
{
    if (!n->alive)
        return;
    node_crash(w, n);
    restart_later(w, n);
}

static void begin_crash(struct world *w)
{
    if (sim_chance(w, 150)) { /* the power of all goes */
        for (uint32_t i = 0; i < w->n_nodes; i++)
            fault_crash(w, &w->nodes[i]);
        return;
    }
    fault_crash(w, some_node(w));
}

static void begin_stop(struct world *w)
{
    struct node *n = some_node(w);

    if (!n->alive || n->stopping || n->paused_us > w->now_us)
        return;
    node_stop(w, n);
    restart_later(w, n);
}

static void begin_partition(struct world *w, bool one_way)
{
    uint64_t side = sim_below(w, 1u << w->n_nodes);

    for (uint32_t a = 0; a < w->n_nodes; a++)
        for (uint32_t b = 0; b < w->n_nodes; b++)
            if ((side >> a & 1) && !(side >> b & 1)) {
                net_block(w, a, b, true);
                if (!one_way)
                    net_block(w, b, a, true);
            }
}

static void unblock_all(struct world *w)
{
    for (uint32_t a = 0; a < w->n_nodes; a++)
        for (uint32_t b = 0; b < w->n_nodes; b++)
            if (a != b)
                net_block(w, a, b, false);
}

void fault_pause(struct world *w, struct node *n, uint64_t last_us)
{
    if (!n->alive)
        return;
    /* Never shortened: what waits for the end of a pause keeps its order. */
    if (w->now_us + last_us > n->paused_us)
        n->paused_us = w->now_us + last_us;
    n->disturbed_us = n->paused_us;
    for (uint32_t i = 0; i < w->n_nodes; i++)
        if (i != n->index) {
            net_watch(w, i, n->index);
            net_watch(w, n->index, i);
        }
}

/* Now and then by hours, as one that was set to local time; with the next jump that is over. */
static void jump_clock(struct world *w, struct node *n)
{
    int64_t by_ms = (int64_t)sim_below(w, 5000) - 2500;

    n->skew_ms += by_ms;
    n->skew_ms = n->skew_ms > 4000 ? 4000 : n->skew_ms < -4000 ? -4000 : n->skew_ms;
    if (by_ms % 8 == 0)
        n->skew_ms = (w->options.expiry ? 365 * 24 : 2) * 3600 * 1000ll;
    sim_trace(w, "%s: clock off by %lld ms", n->name, (long long)n->skew_ms);
}

static void set_slow(struct world *w, struct node *n, uint64_t slow_us)
{
    n->slow_us = slow_us;
    n->disturbed_us = w->now_us + 2 * slow_us;
}

/* Near its limit a disk has room for one and not for the next: see disk_submit. */
static void set_full(struct node *n, bool full)
{
    n->disk.near_full = full;
    n->disk.full = false;
    store_mem_set_full(n->disk.store, false);
}

/* One link, or all: somebody has restarted the switch. */
static void begin_break(struct world *w, const struct node *n)
{
    uint32_t other = (uint32_t)sim_below(w, w->n_nodes);
    bool all = sim_chance(w, 600);

    for (uint32_t a = 0; a < w->n_nodes; a++)
        for (uint32_t b = 0; b < w->n_nodes; b++)
            if (all || (a == n->index && b == other))
                net_break(w, a, b, 5 * MS);
}

/* Who takes the slot over has read all of it, and compares trees from then on. Here a damaged
 * record is in no tree at once; in a real store not before a scrub has found it, and says so. */
static bool is_leaving(const struct world *w, const struct node *n, uint32_t partition)
{
    const struct ring_move *move = ring_move(rings_newest(w), partition);
    struct ring_entry e;

    ring_lookup(rings_newest(w), partition, &e);
    return move && e.slots[move->slot].node == n->index;
}

/* One slot of a key at most, where two others can still answer for it. */
static void begin_rot(struct world *w, struct node *n)
{
    uint32_t key = (uint32_t)sim_below(w, w->n_keys);

    struct ring_entry e;

    ring_lookup(rings_newest(w), check_partition(w, key), &e);
    if (e.n_ready >= 3 && e.n_ready == e.n_counted && !w->rotten[key] &&
        !is_leaving(w, n, check_partition(w, key)) && disk_rot(w, n, key)) {
        w->rotten[key] = true;
        sim_trace(w, "%s: the record of key %u is corrupt", n->name, key);
    }
}

/* The machine comes back with an empty disk, in the place of another. */
static void begin_lost(struct world *w, struct node *n)
{
    if (n->stopping || !rings_lose_disk(w, n))
        return;
    w->stats.covers[COVER_LOST_DISK]++;
    restart_later(w, n);
}

/* Gossip may be wrong about anybody, and workers hear of it at different times. */
static void tell_seen(struct world *w, struct node *n, uint32_t about, enum wire_member_state state)
{
    for (uint32_t i = 0; i < n->n_workers; i++)
        node_tell(w, n, i, sim_delay(w, 50 * MS),
                  (struct item){.type = ITEM_NODE_SEEN, .a = about, .b = state});
}

/* Everybody hears of it: each worker at another time. */
static void tell_full(struct world *w, uint32_t about, bool full)
{
    for (uint32_t i = 0; i < w->n_nodes; i++)
        for (uint32_t k = 0; k < w->nodes[i].n_workers; k++)
            node_tell(w, &w->nodes[i], k, sim_delay(w, 1000 * MS),
                      (struct item){.type = ITEM_NODE_FULL, .a = about, .b = full});
}

/* Disks that were bought together fill up together. */
static void begin_full(struct world *w, struct node *n)
{
    bool all = sim_chance(w, 500);

    for (uint32_t i = 0; i < w->n_nodes; i++)
        if (all || i == n->index) {
            set_full(&w->nodes[i], true);
            tell_full(w, i, true);
        }
}

/* Returns the node that the end concerns. */
static uint32_t begin(struct world *w, enum fault fault)
{
    struct node *n = some_node(w);

    switch (fault) {
    case FAULT_CRASH:
        begin_crash(w);
        break;
    case FAULT_STOP:
        begin_stop(w);
        break;
    case FAULT_LINK:
        begin_break(w, n);
        break;
    case FAULT_PARTITION:
    case FAULT_ONE_WAY:
        begin_partition(w, fault == FAULT_ONE_WAY);
        break;
    case FAULT_LOSS:
        w->loss = 1 + (uint32_t)sim_below(w, 200);
        break;
    case FAULT_DUPLICATE:
        w->duplicate = 1 + (uint32_t)sim_below(w, 300);
        break;
    case FAULT_REORDER:
        w->reorder = 1 + (uint32_t)sim_below(w, 300);
        break;
    case FAULT_SLOW_NODE:
        set_slow(w, n, sim_delay(w, 100 * MS));
        break;
    case FAULT_PAUSE:
        fault_pause(w, n, sim_delay(w, rhythm[fault].last_us));
        break;
    case FAULT_SLOW_DISK:
        n->disk.sync_us = sim_delay(w, SECOND);
        break;
    case FAULT_SLOW_READ:
        n->disk.read_us = sim_delay(w, 300 * MS);
        break;
    case FAULT_ROT:
        begin_rot(w, n);
        break;
    case FAULT_FULL:
        begin_full(w, n);
        break;
    case FAULT_BAD_CLOCK:
        jump_clock(w, n);
        break;
    case FAULT_RING:
        rings_fence(w);
        break;
    case FAULT_RUMOUR:
        if (n->alive)
            tell_seen(w, n, (uint32_t)sim_below(w, w->n_nodes),
                      MEMBER_ALIVE + (enum wire_member_state)sim_below(w, MEMBER_STOPPED));
        regions_mislead(w, n);
        break;
    case FAULT_LOST:
        begin_lost(w, n);
        break;
    default:
        break;
    }
    return n->index;
}

static void end(struct world *w, enum fault fault, struct node *n)
{
    switch (fault) {
    case FAULT_PARTITION:
    case FAULT_ONE_WAY:
        unblock_all(w);
        break;
    case FAULT_LOSS:
        w->loss = 0;
        break;
    case FAULT_DUPLICATE:
        w->duplicate = 0;
        break;
    case FAULT_REORDER:
        w->reorder = 0;
        break;
    case FAULT_SLOW_NODE:
        set_slow(w, n, 0);
        break;
    case FAULT_SLOW_DISK:
        n->disk.sync_us = 0;
        break;
    case FAULT_SLOW_READ:
        n->disk.read_us = 0;
        break;
    case FAULT_FULL:
        for (uint32_t i = 0; i < w->n_nodes; i++) {
            set_full(&w->nodes[i], false);
            tell_full(w, i, false);
        }
        break;
    default:
        break;
    }
}

void fault_item(struct world *w, struct item *item)
{
    enum fault fault = (enum fault)item->a;
    struct item next = {.type = ITEM_FAULT, .a = fault};
    uint64_t last = rhythm[fault].last_us;

    if (w->healed)
        return;
    if (item->b) {
        end(w, fault, &w->nodes[item->node]);
        return;
    }
    sim_trace(w, "fault: %s", names[fault].text);
    w->stats.faults[fault]++;
    next.node = (uint16_t)begin(w, fault);
    sim_push(w, w->now_us + 100 * MS + sim_below(w, 2 * rhythm[fault].pause_us), next);
    next.b = 1;
    if (last)
        sim_push(w, w->now_us + 10 * MS + sim_below(w, last), next);
}

/* ---- the beginning and the end ----------------------------------------------------------- */

static void draw_clocks(struct world *w)
{
    int64_t most = w->enabled[FAULT_SKEW] ? 200 : w->one_clock ? 0 : 5;

    w->stats.faults[FAULT_SKEW] += w->enabled[FAULT_SKEW];
    for (uint32_t i = 0; i < w->n_nodes; i++) {
        w->nodes[i].skew_ms = (int64_t)sim_below(w, (uint64_t)(2 * most + 1)) - most;
        w->nodes[i].drift_ppm = w->enabled[FAULT_SKEW] ? (int32_t)sim_below(w, 2000) - 1000 : 0;
    }
}

void fault_draw(struct world *w)
{
    uint64_t share = 100 + sim_below(w, 600); /* calm runs and wild ones */

    if (w->is_dense || w->is_duel)
        share /= w->is_duel ? 20 : 3;
    for (uint32_t f = 0; f < N_FAULTS; f++)
        w->enabled[f] = !w->is_calm && sim_chance(w, (uint32_t)share);
    w->enabled[FAULT_SKEW] |= w->strong && w->options.expiry && !w->is_calm;
    w->one_clock =
        !w->enabled[FAULT_SKEW] && !w->enabled[FAULT_BAD_CLOCK] && w->options.seed % 4 != 0;
    w->moves = (w->options.moves && !w->is_calm) || w->enabled[FAULT_MOVE];
    w->enabled[FAULT_LOST] &= w->moves;
    ambush_draw(w);
    /* Who leaves keeps the driver busy, and an ambush waits for slots of its own. */
    w->enabled[FAULT_MEMBERS] = w->moves && !w->enabled[FAULT_AMBUSH] && sim_chance(w, 700);
}

void fault_init(struct world *w)
{
    for (uint32_t f = 0; f < N_FAULTS; f++) {
        if (w->enabled[f] && rhythm[f].pause_us)
            sim_push(w, SECOND + sim_below(w, 2 * rhythm[f].pause_us),
                     (struct item){.type = ITEM_FAULT, .a = f});
    }
    w->stats.faults[FAULT_TIGHT] += w->enabled[FAULT_TIGHT];
    w->stats.faults[FAULT_MOVE] += w->moves;
    w->stats.faults[FAULT_MEMBERS] += w->enabled[FAULT_MEMBERS];
    draw_clocks(w);
}

void fault_heal(struct world *w)
{
    w->healed = true;
    w->loss = w->duplicate = w->reorder = 0;
    unblock_all(w);
    for (uint32_t i = 0; i < w->n_nodes; i++) {
        struct node *n = &w->nodes[i];

        set_slow(w, n, 0);
        set_full(n, false);
        n->disturbed_us = n->paused_us > w->now_us ? n->paused_us : w->now_us;
        n->disk.sync_us = n->disk.read_us = 0;
        n->skew_ms = w->one_clock ? 0 : (int64_t)sim_below(w, 200) - 100;
        n->drift_ppm = 0;
        if (n->alive && w->enabled[FAULT_TIGHT])
            fault_crash(w, n);             /* comes back with room for all */
        else if (!n->alive || n->stopping) /* it was to come back much later, perhaps */
            restart_later(w, n);
        for (uint32_t k = 0; n->alive && k < w->n_nodes; k++)
            tell_seen(w, n, k, MEMBER_ALIVE);
        regions_tell_truth(w, n);
        if (w->strong) /* leaders go by what they have heard of disks and clocks */
            tell_full(w, i, false);
    }
    rings_publish(w, SECOND);
}
