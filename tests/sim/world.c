/* world: time, dispatch, and the course of a run.
 *
 *   faults for some seconds, clients at work         nothing that must hold may break
 *   heal, settle; what changes hands gets there
 *   clients at work, every request must succeed
 *   each key read through each node, at quorum and all
 *   silence                                          nothing is in flight, and no node is behind
 */
#include "tests/sim/backups.h"
#include "tests/sim/feed.h"
#include "tests/sim/queries.h"

#include "server/core/upkeep/tidy.h"

#include <stdarg.h>
#include <stdio.h>
#include <stdlib.h>

/* ---- small helpers ----------------------------------------------------------------------- */

uint64_t sim_below(struct world *w, uint64_t n)
{
    return prng_below(&w->prng, n);
}

bool sim_chance(struct world *w, uint32_t per_mille)
{
    return per_mille > 0 && prng_below(&w->prng, 1000) < per_mille;
}

/* Half below an eighth of most, some near most. */
uint64_t sim_delay(struct world *w, uint64_t most)
{
    uint64_t a = sim_below(w, 1024), b = sim_below(w, 1024), c = sim_below(w, 1024);

    return most * (a * b / 1024 * c / 1024) / 1024;
}

void sim_fail(struct world *w, const char *format, ...)
{
    va_list args;

    if (w->failed)
        return;
    w->failed = true;
    va_start(args, format);
    vsnprintf(w->why, sizeof(w->why), format, args);
    va_end(args);
    sim_trace(w, "FAILED: %s", w->why);
}

void sim_trace(struct world *w, const char *format, ...)
{
    va_list args;

    if (!w->options.trace)
        return;
    printf("%10.6f ", (double)w->now_us / 1e6);
    va_start(args, format);
    vprintf(format, args);
    va_end(args);
    putchar('\n');
}

static bool of_process(enum item_type type)
{
    return type <= ITEM_STOPPED;
}

void sim_push(struct world *w, uint64_t at_us, struct item item)
{
    item.at_us = at_us;
    if (of_process(item.type))
        item.generation = w->nodes[item.node].generation;
    heap_push(&w->heap, item);
}

/* ---- dispatch ---------------------------------------------------------------------------- */

static void mix(struct world *w, uint64_t v)
{
    w->hash = (w->hash ^ v) * 0x9e3779b97f4a7c15u;
    w->hash ^= w->hash >> 29;
}

static void hash_item(struct world *w, const struct item *item)
{
    mix(w, item->at_us);
    mix(w, (uint64_t)item->type << 32 | (uint64_t)item->node << 16 | item->worker);
    mix(w, item->a);
    mix(w, item->b);
    for (size_t i = 0; item->bytes && i < item->bytes->len; i += 8) {
        uint64_t v = 0;
        size_t left = item->bytes->len - i;

        memcpy(&v, item->bytes->data + i, left < 8 ? left : 8);
        mix(w, v);
    }
}

static void start_node(struct world *w, struct item *item)
{
    struct node *n = &w->nodes[item->node];

    if (!members_has(w, n->ring, n))
        return; /* not yet, or not any more */
    if (!n->alive)
        node_start(w, n);
    else if (n->stopping)
        sim_push(w, w->now_us + 50 * MS, *item);
}

static void dispatch_world(struct world *w, struct item *item)
{
    switch ((enum item_type)item->type) {
    case ITEM_START:
        start_node(w, item);
        return;
    case ITEM_CONNECT:
        net_connect(w, item->node, (uint32_t)item->a);
        return;
    case ITEM_TIMEOUT:
        net_timeout(w, item->node, (uint32_t)item->a, item->b);
        return;
    case ITEM_ANSWER:
        client_answer(w, item);
        return;
    case ITEM_CLOSED:
        client_closed(w, item->a);
        return;
    case ITEM_LATE:
        client_late(w, item->a);
        return;
    case ITEM_CLIENT:
        client_act(w, (uint32_t)item->a);
        return;
    case ITEM_PUBLISH:
        if (!cutover_delays_ring(w, item) && !majority_delays_ring(w, item) &&
            !homes_delay_ring(w, item) && !week_withholds_ring(w, &w->nodes[item->node]))
            node_publish(w, &w->nodes[item->node], (uint32_t)item->a);
        return;
    case ITEM_DRIVE:
        rings_act(w);
        return;
    case ITEM_HEARD:
        rings_heard(w, item->a, (uint32_t)item->b);
        return;
    case ITEM_AMBUSH:
        ambush_item(w, item);
        return;
    case ITEM_MISLEAD:
        sim_trace(w, "all clocks are off by %llu ms", (unsigned long long)item->a);
        w->stats.covers[COVER_MISLED] += item->a != 0;
        w->misled_ms = item->a;
        return;
    case ITEM_DROP:
        expiry_drop(w);
        return;
    case ITEM_FAULT:
        fault_item(w, item);
        return;
    case ITEM_OVERDUE:
        scans_delete_late(w, (uint32_t)item->a);
        return;
    case ITEM_SCANNER:
        scans_act(w, (uint32_t)item->a);
        return;
    case ITEM_TASK:
        strong_act(w);
        return;
    case ITEM_ATTEMPT:
        strong_attempt(w, item->a);
        return;
    case ITEM_STRIKE:
        strong_strike(w, &w->nodes[item->node]);
        return;
    case ITEM_OPERATOR:
        parts_act(w);
        return;
    case ITEM_CUT:
        parts_cut(w, item);
        return;
    case ITEM_REACH:
        parts_reach(w);
        return;
    case ITEM_PAUSE:
        feed_pause_act(w);
        return;
    case ITEM_READER:
        feed_reader_act(w, &w->feed->readers[item->a]);
        return;
    case ITEM_QUERIER:
        queries_act(w, (uint32_t)item->a);
        return;
    case ITEM_INDEXER:
        queries_order_index(w);
        return;
    case ITEM_BACKUP:
        backups_act(w, (uint32_t)item->a);
        return;
    case ITEM_BALANCE:
        balance_act(w);
        return;
    case ITEM_CUTOVER:
        cutover_act(w);
        return;
    case ITEM_FEED:
        feed_turn(w, (uint32_t)item->a);
        return;
    default:
        sim_fail(w, "item %d is nobody's", item->type);
        return;
    }
}

static void dispatch(struct world *w, struct item *item)
{
    struct node *n = &w->nodes[item->node];

    if (!of_process(item->type)) {
        dispatch_world(w, item);
        return;
    }
    if (!n->alive || n->generation != item->generation)
        return;
    if (n->paused_us > w->now_us) {
        item->at_us = n->paused_us;
        heap_push(&w->heap, *item);
        item->bytes = NULL;
        item->read = NULL;
        return;
    }
    node_item(w, n, item);
}

/* Some thousand a second are usual: a worker that does not let time go by is one that spins. */
static void check_spins(struct world *w)
{
    if (w->now_us >= w->spin_us + 100 * MS) {
        w->spin_us = w->now_us;
        w->spin_items = w->stats.n_items;
    } else if (w->stats.n_items - w->spin_items > 100000) {
        sim_fail(w, "100,000 events in less than 100 ms: somebody spins");
    }
}

static void run_until(struct world *w, uint64_t until_us)
{
    while (!w->failed && w->heap.n > 0 && w->heap.items[0].at_us <= until_us) {
        struct item item = heap_pop(&w->heap);

        w->now_us = item.at_us;
        check_spins(w);
        w->stats.n_items++;
        hash_item(w, &item);
        dispatch(w, &item);
        item_free(&item);
    }
    w->now_us = w->failed ? w->now_us : until_us;
}

void sim_run_for(struct world *w, uint64_t us)
{
    run_until(w, w->now_us + us);
}

/* ---- the run ----------------------------------------------------------------------------- */

static void build(struct world *w)
{
    scans_choose(w);
    strong_choose(w);
    copies_init(w);
    parts_choose(w);
    feed_choose(w);
    queries_choose(w);
    balance_choose(w);
    week_choose(w);
    healing_choose(w);
    fault_draw(w);
    w->n_nodes = w->options.n_nodes ? w->options.n_nodes : 1 + (uint32_t)sim_below(w, 6);
    w->replicas = sim_chance(w, 600) ? 3 : 1 + (uint32_t)sim_below(w, 5);
    timelines_draw_cluster(w);
    if (w->moves && !w->options.n_nodes && w->n_nodes <= w->replicas)
        w->n_nodes = w->replicas + 1; /* there is somewhere to go */
    w->replicas = w->replicas < w->n_nodes ? w->replicas : w->n_nodes;
    w->n_clients = 1 + (uint32_t)sim_below(w, SIM_CLIENTS_MAX);
    w->sync_us = sim_chance(w, 700) ? 2 * MS : 60 * MS;
    w->n_keys = 1 + (uint32_t)sim_below(w, SIM_PLAIN_KEYS_MAX);
    if (w->feed || w->queries) /* so that partitions have several */
        w->n_keys = SIM_PLAIN_KEYS_MAX;
    /* Much less, and all are always about to compare, and put each other off. */
    w->compare_ms = sim_chance(w, w->moves ? 500 : 250) ? 1500 + (uint32_t)sim_below(w, 1000) : 0;
    if ((w->options.purge || w->options.expiry || w->enabled[FAULT_AMBUSH]) &&
        w->compare_ms % 2 == 0)
        w->compare_ms = 1501;
    w->purge_age_ms = w->compare_ms % 2 ? 100 + w->compare_ms / 4 : 0;
    if (w->enabled[FAULT_AMBUSH]) /* it waits for floors */
        w->purge_age_ms = 200;
    w->storm = sim_chance(w, 120);
    if (w->storm) { /* short, and all at once on one key */
        w->n_keys = 1;
        w->n_clients = SIM_CLIENTS_MAX;
    }
    strong_draw_cluster(w);
    homes_draw_cluster(w);
    balance_draw_cluster(w);
    week_draw_cluster(w);
    healing_draw_cluster(w);
    for (uint32_t i = 0; i < w->n_nodes; i++)
        node_init(w, i);
    rings_init(w);
    parts_create(w);
    scans_init(w);
    strong_draw_keys(w);
    feed_init(w);
    queries_init(w);
    timelines_init(w);
    cutover_init(w);
    majority_init(w);
    salvage_raise_level(w);
    parts_init(w);
    balance_init(w);
    backups_init(w);
    fault_init(w);
    verdict_init(w);
    net_init(w);
    for (uint32_t i = 0; i < w->n_nodes; i++)
        sim_push(w, sim_below(w, 500 * MS), (struct item){.type = ITEM_START, .node = (uint16_t)i});
    if (w->options.skew) {
        balance_tell_skew(w);
        return;
    }
    if (w->options.healing || w->options.week)
        return;
    client_init(w);
    if (w->moves)
        sim_push(w, SECOND, (struct item){.type = ITEM_DRIVE});
}

/* Reads every key through every node. */
static void read_all(struct world *w)
{
    for (uint32_t key = 0; key < w->n_keys - w->n_strong_keys; key++)
        for (uint32_t node = 0; node < w->n_nodes; node++)
            for (int all = 0; all < 2 && members_has(w, w->n_rings - 1, &w->nodes[node]); all++)
                client_call(w, 0,
                            (struct call){.op = OP_GET,
                                          .level = all ? LEVEL_ALL : LEVEL_QUORUM,
                                          .node = node,
                                          .key = key,
                                          .deadline_us = 3 * SECOND,
                                          .must_succeed = (!all || !w->rotten[key]) &&
                                                          !expiry_is_dropped(w, key)});
}

static void set_clients(struct world *w, bool active)
{
    w->clients[SIM_CLIENT_SCANS].active = w->clients[SIM_CLIENT_STRONG].active = active;
    w->clients[SIM_CLIENT_QUERIES].active = active;
    for (uint32_t i = 0; i < w->n_clients; i++) {
        w->clients[i].active = active;
        if (active)
            sim_push(w, w->now_us, (struct item){.type = ITEM_CLIENT, .a = i});
    }
}

static bool is_idle(const struct world *w)
{
    for (uint32_t i = 0; i < w->n_nodes; i++)
        for (uint32_t k = 0; w->nodes[i].alive && k < w->nodes[i].n_workers; k++)
            if (!worker_idle(w->nodes[i].workers[k]))
                return false;
    return true;
}

static bool is_paused(const struct world *w)
{
    for (uint32_t i = 0; i < w->n_nodes; i++)
        if (w->nodes[i].paused_us > w->now_us)
            return true;
    return false;
}

/* Nobody tells them of later rings: what they have begun and what those are about may last until
 * its deadline. Who knows the newest has nothing to wait for. */
static void await_leavers(struct world *w)
{
    bool any = false;

    for (uint32_t i = 0; i < w->n_nodes; i++) {
        const struct node *n = &w->nodes[i];
        bool left = n->alive && !members_has(w, w->n_rings - 1, n);

        any |= left;
        if (left && n->ring == w->n_rings - 1)
            sim_fail(w, "%s was removed from the cluster a second ago, and has not stopped",
                     n->name);
    }
    if (any)
        run_until(w, w->now_us + 2 * SECOND);
}

/* One that is stuck begins anew, perhaps more than once. */
static void finish_steps(struct world *w)
{
    uint64_t limit_us = w->now_us + 60 * SECOND;

    while (!w->failed && (rings_unfinished(w) > 0 || is_paused(w)) && w->now_us < limit_us)
        run_until(w, w->now_us + 100 * MS);
    if (rings_unfinished(w) > 0)
        sim_fail(w, "%u steps do not end although everything is healed", rings_unfinished(w));
    run_until(w, w->now_us + (w->moves || w->parts ? SECOND : 0)); /* until all know */
    await_leavers(w);
}

static bool is_healing(const struct world *w)
{
    for (uint32_t i = 0; i < w->n_nodes; i++)
        for (uint32_t k = 0; w->nodes[i].alive && k < w->nodes[i].n_workers; k++) {
            struct worker_stats stats;

            worker_stats(w->nodes[i].workers[k], &stats);
            if (stats.n_damaged > 0)
                return true;
        }
    return false;
}

/* A damaged record is asked for again after a pause that doubles. So the next try comes at most as
 * long from now as the run has taken. */
static void await_heals(struct world *w)
{
    uint64_t limit_us = 2 * w->now_us;

    while (!w->failed && is_healing(w) && w->now_us < limit_us)
        run_until(w, w->now_us + SECOND);
}

/* A node that status would call behind, or that has yet to salvage something; or NULL. One that a
 * story has left with a full disk cannot catch up. */
static const struct node *some_behind(const struct world *w)
{
    for (uint32_t i = 0; i < w->n_nodes; i++)
        for (uint32_t k = 0; w->nodes[i].alive && k < w->nodes[i].n_workers; k++) {
            struct worker_stats stats;

            worker_stats(w->nodes[i].workers[k], &stats);
            if (stats.n_behind + stats.n_unsalvaged > 0 && !w->nodes[i].disk.full &&
                members_has(w, w->n_rings - 1, &w->nodes[i]))
                return &w->nodes[i];
        }
    return NULL;
}

/* Equal disks are not enough: status says DEGRADED until each node knows that it has caught up. */
static void await_caught_up(struct world *w)
{
    uint64_t limit_us = w->now_us + 60 * SECOND;

    while (!w->failed && some_behind(w) && w->now_us < limit_us)
        run_until(w, w->now_us + SECOND);
    if (some_behind(w))
        sim_fail(w, "%s stays behind although everything is healed", some_behind(w)->name);
}

/* A minute of comparing takes longer than all the rest of a run. */
static bool is_tidy_awaited(struct world *w)
{
    if (w->parts)
        return !w->compare_ms || sim_chance(w, 100);
    return w->moves && !w->compare_ms && sim_chance(w, 250);
}

/* Replicas compare in 12 seconds, or in 20 after a node was silent for long. */
static void run(struct world *w)
{
    sim_run_for(w, w->storm ? 5 * SECOND : 6 * SECOND + sim_below(w, 12 * SECOND));
    sim_trace(w, "healing");
    if (w->compare_ms) /* what requests repair shows nothing */
        set_clients(w, false);
    fault_heal(w);
    run_until(w, w->now_us + (w->enabled[FAULT_BAD_CLOCK] ? 9 : 5) * SECOND);
    cutover_finish(w);
    finish_steps(w);
    if (w->compare_ms) {
        run_until(w, w->now_us + (w->was_silent ? 20 : 12) * SECOND);
        await_heals(w);
        check_converged(w);
        feed_settle(w);
        queries_settle(w);
        set_clients(w, true);
    }
    sim_trace(w, "now everything must succeed");
    w->demanding = true;
    run_until(w, w->now_us + 2 * SECOND);
    set_clients(w, false);
    run_until(w, w->now_us + 4 * SECOND);
    read_all(w);
    run_until(w, w->now_us + 4 * SECOND);
    scans_settle(w);
    expiry_check_gone(w);
    queries_finish(w);
    copies_tell(w);
    strong_finish(w);
    expiry_tell_absence(w);
    feed_finish(w);
    salvage_tell(w);
    for (int i = 0; i < 1000 && !w->failed && !is_idle(w); i++) /* replicas go on comparing */
        run_until(w, w->now_us + MS);
    if (!w->failed) {
        check_idle(w);
        linear_check(w);
        strong_check_histories(w);
    }
    if (!w->failed && is_tidy_awaited(w)) {
        run_until(w, w->now_us + TIDY_GRACE_MS * MS + 3 * SECOND);
        check_tidy(w);
        parts_check_tidy(w);
        check_owners(w);
    }
    await_caught_up(w);
}

void item_free(struct item *item)
{
    blob_unref(item->bytes);
    read_free(item->read);
    item->bytes = NULL;
    item->read = NULL;
}

static void demolish(struct world *w)
{
    for (size_t i = 0; i < w->heap.n; i++)
        item_free(&w->heap.items[i]);
    free(w->heap.items);
    net_deinit(w);
    linear_free(w);
    scans_free(w);
    strong_free(w);
    feed_free(w);
    backups_free(w);
    queries_free(w);
    free(w->copies);
    free(w->cutover);
    free(w->parts);
    for (uint32_t i = 0; i < w->n_nodes; i++)
        node_deinit(w, &w->nodes[i]);
    for (uint32_t i = 0; i < w->n_rings; i++)
        ring_unref(w->rings[i]);
    free(w->history.calls);
    free(w->history.written);
    arena_deinit(&w->arena);
    buf_deinit(&w->scratch);
    free(w);
}

bool sim_run(const struct sim_options *options, struct stats *stats, uint64_t *ret_hash,
             uint64_t *ret_us, char why[512])
{
    struct world *w = calloc(1, sizeof(*w));
    bool ok;

    if (!w)
        abort();
    w->options = *options;
    prng_init(&w->prng, options->seed);
    arena_init(&w->arena, 0);
    buf_init(&w->scratch);
    build(w);
    if (options->healing)
        healing_tell(w);
    else if (options->week)
        week_run(w);
    else
        run(w);
    ok = !w->failed;
    memcpy(why, w->why, sizeof(w->why));
    *ret_hash = w->hash;
    *ret_us = w->now_us;
    stats->n_items += w->stats.n_items;
    stats->n_messages += w->stats.n_messages;
    stats->n_requests += w->stats.n_requests;
    for (uint32_t i = 0; i < N_FAULTS; i++)
        stats->faults[i] += w->stats.faults[i] > 0;
    for (uint32_t i = 0; i < N_COVERS; i++)
        stats->covers[i] += w->stats.covers[i];
    for (uint32_t i = 0; i < FILL_TURNS_MAX; i++)
        stats->turns[i] += w->stats.turns[i];
    demolish(w);
    return ok;
}
