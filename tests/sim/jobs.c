/* jobs: some nodes, each with a rebalancer (server/core/rebalancer) and a register, and operators
 * who want the cluster to be another one, in virtual time.
 *
 *   jobs --seeds 1..400 [--trace]     a range; exit 1 at the first that fails
 *   jobs --twice --seeds 1..20        each must be the same run again
 *   jobs --partitions --seeds 1..100  with buckets that have partitions of their own: jobs_parts.c
 *   jobs --balance --seeds 1..100     the same, and the steward balances by load: jobs_balance.c
 *   jobs --demand --seeds 1..100      --partitions at level 6, with late writes: jobs_demand.c
 *   jobs --healing --seeds 1..15      instead, stories of self-healing: jobs_healing.c
 *
 * The seed is the run. One to five of up to eight nodes are members at first. Operators ask any
 * node to add, drain, remove and replace nodes, to change weights, also while a job is under way,
 * and to pause, go on with, limit and cancel it. Meanwhile messages are lost and late, nodes crash
 * and start again, some after so long that they are given up, networks are cut in two, rumours of
 * who is up are wrong, some slots cannot be filled, and one machine may be lost for good. What must
 * hold at all times is in jobs_check.c. Then all is healed: the job must end, without the node that
 * it replaces, and one more must come to its end.
 *
 * The nodes are of two versions, which they change when they start again, and operators ask to
 * raise the level of the cluster: jobs_levels.c. In some runs one node is made the only voter:
 * jobs_recover.c. With --partitions the steward works beside the operators: jobs_steward.c.
 */
#include "tests/sim/jobs.h"

#include <stdio.h>
#include <stdlib.h>

#define FAULTS_MS 30000u
/* Longer than all rests of the rebalancer and the register together, for each slot of a node one
 * after another. */
#define HEALED_MS 120000u
#define ORDER_MS 3000u
/* Waits for the steward's rest, of which each has room for a split, its moves, or a merge. */
#define RESTLESS_MAX 30u
/* Seeds with --partitions that do each kind of thing to partitions. */
#define COVERS_PARTS 20u

/* ---- small things ------------------------------------------------------------------------ */

uint64_t draw(struct world *w, uint64_t least, uint64_t most)
{
    return least + prng_below(&w->prng, most - least + 1);
}

bool chance(struct world *w, uint32_t percent)
{
    return prng_below(&w->prng, 100) < percent;
}

struct wire_id id_of(uint32_t index)
{
    return (struct wire_id){{(uint8_t)(index + 1)}};
}

void later(struct world *w, uint64_t us, struct item item)
{
    item.at_us = w->now_us + us;
    heap_push(&w->heap, item);
}

bool is_cut(const struct world *w, uint32_t a, uint32_t b)
{
    return w->side && (w->side >> a & 1) != (w->side >> b & 1);
}

/* ---- operators --------------------------------------------------------------------------- */

static struct wire_member newcomer(struct world *w, uint32_t index)
{
    static const char *const names[] = {"n1", "n2", "n3", "n4", "n5", "n6", "n7", "n8"};

    struct wire_member member = {.id = id_of(index),
                                 .name = slice_str(names[index]),
                                 .client_address = slice_str("c:1"),
                                 .peer_address = node_address(&w->nodes[index]),
                                 .zone = slice_str(index % 2 ? "a" : "b"),
                                 .weight = (uint32_t)draw(w, 1, 2)};

    if (w->balance.is_plain) {
        member.zone = (struct slice){0};
        member.weight = 1;
    }
    return member;
}

/* What may be wished of a node: it is no member, or it is one, up or down. */
static struct plan_change wish(struct world *w, const struct sim_node *n,
                               struct wire_member *member)
{
    uint32_t about = w->gone && chance(w, 50) ? w->gone - 1 : (uint32_t)draw(w, 0, w->n - 1);
    uint32_t other = (uint32_t)draw(w, 0, w->n - 1);
    struct wire_id id = id_of(about), other_id = id_of(other);

    *member = newcomer(w, ring_member_of(n->ring, &id) < 0 ? about : other);
    if (ring_member_of(n->ring, &id) < 0)
        return (struct plan_change){.kind = PLAN_CHANGE_ADD, .member = member};
    if (!w->nodes[about].r)
        return (struct plan_change){.kind = ring_member_of(n->ring, &other_id) < 0
                                                ? PLAN_CHANGE_REPLACE
                                                : PLAN_CHANGE_REMOVE,
                                    .id = id,
                                    .member = member};
    return (struct plan_change){.kind = chance(w, 50) ? PLAN_CHANGE_DRAIN : PLAN_CHANGE_WEIGHT,
                                .id = id,
                                .weight = (uint32_t)draw(w, 1, 3)};
}

/* Of the job under way: what has begun is finished, or the slot stays as it was. */
static void note_kept(struct sim_plan *noted, const struct wire_ring *ring, const struct plan *plan)
{
    for (size_t i = 0; plan->keeps && i < ring->n_steps; i++) {
        const struct wire_step *step = &ring->steps[i];

        if (plan->keeps[i]) {
            noted->holder[step->partition][step->slot] = ring->members[step->member].id.b[0];
            noted->changes[step->partition][step->slot] = true;
        } else if (step->incarnation && step->kind == STEP_GROW) {
            noted->holder[step->partition][step->slot] = 0;
        }
    }
}

/* The table that the plan leads to. */
static uint32_t note_plan(struct world *w, const struct sim_node *n, const struct plan *plan)
{
    const struct wire_ring *ring = plan->is_named ? &plan->edited : ring_wire(n->ring);
    struct sim_plan *noted = &w->plans[++w->n_plans];

    if (w->n_plans == PLANS_MAX - 1)
        failed("there are too many plans");
    for (uint32_t p = Q; p < ring->n_partitions; p++)
        noted->cut[p] = wire_ring_row(ring, p)->cut_epoch;
    for (uint32_t p = 0; p < ring->n_partitions; p++)
        for (uint32_t s = 0; s < ring->n_slots; s++)
            if (ring->slot_state[p * ring->n_slots + s] != SLOT_NONE)
                noted->holder[p][s] =
                    ring->members[ring->slot_member[p * ring->n_slots + s]].id.b[0];
    note_kept(noted, ring, plan);
    for (size_t i = 0; i < plan->n_steps; i++) {
        const struct plan_step *step = &plan->steps[i];

        noted->holder[step->partition][step->slot] = plan->members[step->to].id.b[0];
        noted->changes[step->partition][step->slot] = true;
    }
    return w->n_plans;
}

static void commit(struct world *w, struct sim_node *n, const struct plan *plan)
{
    struct rebalancer_event event = {0};
    char text[24];

    n->plan = plan->at_once ? 0 : note_plan(w, n, plan);
    w->totals->n_plans++;
    snprintf(text, sizeof(text), "plan %u", n->plan);
    event.u.order.order = ORDER_COMMIT;
    event.u.order.until_ms = w->now_us / 1000 + (w->healed ? ORDER_MS : draw(w, 20, ORDER_MS));
    event.u.order.plan = plan;
    event.u.order.text = slice_str(text);
    node_order(w, n, event);
}

/* It would join a cluster of a level that it does not know, and its hello says so. */
static bool has_outdated(const struct world *w, const struct sim_node *n,
                         const struct plan_change *changes, uint32_t n_changes)
{
    for (uint32_t i = 0; i < n_changes; i++)
        if ((changes[i].kind == PLAN_CHANGE_ADD || changes[i].kind == PLAN_CHANGE_REPLACE) &&
            w->nodes[changes[i].member->id.b[0] - 1].knows < ring_wire(n->ring)->level)
            return true;
    return false;
}

/* Changes: none, one or two. edit: NULL, or one more. False: it cannot be done. */
static bool wish_and_commit(struct world *w, struct sim_node *n, uint32_t n_changes,
                            const struct wire_change *edit)
{
    struct plan_state states[NODES_MAX];
    struct plan_change changes[2];
    struct wire_member members[2];
    struct plan_input in = {.ring = n->ring,
                            .changes = changes,
                            .n_changes = n_changes,
                            .edits = edit,
                            .n_edits = edit != NULL,
                            .states = states,
                            .n_states = w->n,
                            .wall_ms = stewards_wall_ms(w, n)};
    struct arena arena;
    struct plan plan;
    bool is_good;

    for (uint32_t i = 0; i < w->n; i++)
        states[i] = (struct plan_state){.id = id_of(i), .up = w->nodes[i].r != NULL};
    for (uint32_t i = 0; i < n_changes; i++)
        changes[i] = wish(w, n, &members[i]);
    if (has_outdated(w, n, changes, n_changes))
        return false;
    arena_init(&arena, 64u << 20);
    if (plan_make(&in, &arena, &plan) < 0)
        abort();
    is_good = plan.n_refusals == 0;
    w->totals->n_pinned += is_good && edit && edit->kind == CHANGE_PIN;
    if (w->trace && !is_good)
        printf("%9.3f a plan is refused: %s\n", (double)w->now_us / 1e3,
               plan_reason_name(plan.refusals[0].reason));
    if (is_good)
        commit(w, n, &plan);
    arena_deinit(&arena);
    return is_good;
}

static void order(struct world *w, struct sim_node *n, enum rebalancer_order what)
{
    struct rebalancer_event event = {0};

    n->plan = 0;
    event.u.order.order = what;
    event.u.order.until_ms = w->now_us / 1000 + draw(w, 20, ORDER_MS);
    event.u.order.value = (uint32_t)draw(w, 0, 2);
    node_order(w, n, event);
}

static void raise_level(struct world *w, struct sim_node *n)
{
    uint32_t level = (uint32_t)draw(w, 0, 19);

    levels_order(w, n, level == 0 || level == 3 ? level : LEVEL_NEW, draw(w, 20, ORDER_MS));
}

static void edit_partitions(struct world *w, struct sim_node *n)
{
    struct wire_change edit =
        w->totals->has_balance && chance(w, 50) ? balances_wish(w) : parts_wish(w, n);

    if (chance(w, 10))
        parts_order_bucket(w, n);
    else
        wish_and_commit(w, n, chance(w, 15), &edit);
}

static void operate(struct world *w)
{
    struct sim_node *n = &w->nodes[draw(w, 0, w->n - 1)];
    uint32_t what = (uint32_t)draw(w, 0, 99);
    const struct wire_job *job = n->r ? ring_job(n->ring) : NULL;

    if (w->healed || w->balance.is_plain)
        return;
    later(w, draw(w, 1000, 2000 * w->operate_ms), (struct item){.type = ITEM_OPERATE});
    if (!n->r || n->ordered)
        return;
    if (w->has_parts && chance(w, 50))
        edit_partitions(w, n);
    else if (!w->has_parts && chance(w, w->raise_percent))
        raise_level(w, n);
    else if (!job || what >= 100 - w->replace_percent)
        wish_and_commit(w, n, (uint32_t)draw(w, 0, 2), NULL);
    else if (job->state == JOB_PAUSED)
        order(w, n, what < 80 ? ORDER_RESUME : ORDER_CANCEL);
    else if (what < w->cancel_percent)
        order(w, n, ORDER_CANCEL);
    else if (what < 30)
        order(w, n, what < 15 ? ORDER_PAUSE : ORDER_LIMIT + what % 3);
}

/* ---- faults ------------------------------------------------------------------------------ */

static void crash_within_bounds(struct world *w, struct sim_node *n)
{
    uint32_t n_down = 0;

    for (uint32_t i = 0; i < w->n; i++)
        n_down += !w->nodes[i].r;
    if (!n->r || n_down >= w->most_down)
        return;
    node_crash(w, n);
    if (!w->gone && n->index > 0 && chance(w, w->gone_percent)) {
        w->gone = n->index + 1;
        return;
    }
    later(w, chance(w, 30) ? draw(w, 3000000, 15000000) : draw(w, 0, 1000000),
          (struct item){.type = ITEM_START, .node = (uint16_t)n->index, .generation = n->life});
}

static void fault(struct world *w)
{
    if (w->healed)
        return;
    later(w, draw(w, 1000, 2000 * w->fault_ms), (struct item){.type = ITEM_FAULT});
    if (w->side ? chance(w, 50) : chance(w, w->cut_percent))
        w->side = w->side ? 0 : (uint32_t)draw(w, 1, (1u << w->n) - 2);
    else
        crash_within_bounds(w, &w->nodes[draw(w, 0, w->n - 1)]);
}

/* Once all is healed the node is back at once, and only its memory is gone. */
static void strike(struct world *w, struct sim_node *n)
{
    if (!w->healed) {
        crash_within_bounds(w, n);
    } else if (n->r && w->balance.awaits_rest) {
        node_crash(w, n);
        node_start(w, n);
    }
}

static void gossip(struct world *w)
{
    struct sim_node *from = &w->nodes[draw(w, 0, w->n - 1)];
    struct sim_node *to = &w->nodes[draw(w, 0, w->n - 1)];

    later(w, draw(w, 1000, w->healed ? 5000 : 50000), (struct item){.type = ITEM_GOSSIP});
    if (from->r && to->r && ring_epoch(from->ring) > ring_epoch(to->ring) &&
        !is_cut(w, from->index, to->index))
        node_serve(w, to, buf_slice(&from->kept));
}

static void look(struct world *w, struct sim_node *n)
{
    later(w, draw(w, 50000, 500000),
          (struct item){.type = ITEM_LOOK, .node = (uint16_t)n->index, .generation = ANY_LIFE});
    if (n->r)
        node_look(w, n);
}

/* ---- the run ----------------------------------------------------------------------------- */

static void handle(struct world *w, const struct item *item)
{
    struct sim_node *n = &w->nodes[item->node];
    enum item_type type = (enum item_type)item->type;

    w->totals->n_events++;
    if (type == ITEM_STRIKE)
        strike(w, n);
    else if (type == ITEM_FAULT)
        fault(w);
    else if (type == ITEM_GOSSIP)
        gossip(w);
    else if (type == ITEM_OPERATE)
        operate(w);
    else if (type == ITEM_RECOVER && !w->healed)
        recover(w);
    else if (type == ITEM_DRIFT)
        stewards_drift(w);
    else if (type == ITEM_JUMP)
        stewards_jump(w);
    else if (type == ITEM_LOOK)
        look(w, n);
    else if (type == ITEM_START && !n->r && n->life == item->generation)
        node_start(w, n);
    else if (type < ITEM_START && n->r &&
             (item->generation == ANY_LIFE || item->generation == n->life))
        node_handle(w, n, item);
}

/* Until the time is over, or (if `until`) no job is under way. */
static void run(struct world *w, uint64_t ms, bool until)
{
    uint64_t end_us = w->now_us + ms * 1000;

    while (w->heap.n > 0 && w->heap.items[0].at_us <= end_us) {
        struct item item = heap_pop(&w->heap);
        uint64_t epoch = ring_epoch(w->ring);

        w->now_us = item.at_us;
        handle(w, &item);
        blob_unref(item.bytes);
        if (w->trace && ring_epoch(w->ring) > epoch) {
            const struct wire_ring *ring = ring_wire(w->ring);
            const struct wire_job *job = ring->n_jobs ? &ring->jobs[ring->n_jobs - 1] : NULL;

            printf("%9.3f epoch %llu: level %u, job %u in state %d, %zu steps, %zu voters of %zu\n",
                   (double)w->now_us / 1e3, (unsigned long long)ring->epoch, ring->level,
                   job ? job->number : 0, job ? (int)job->state : 0, ring->n_steps, ring->n_voters,
                   ring->n_members);
        }
        if (until && !ring_job(w->ring))
            return;
    }
    w->now_us = end_us;
}

void run_for(struct world *w, uint64_t ms)
{
    run(w, ms, false);
}

static void form(struct world *w, struct buf *out)
{
    struct wire_member members[NODES_MAX];
    struct ring_form_input in = {.members = members,
                                 .n_members = (uint32_t)draw(w, 1, w->n < 5 ? w->n : 5),
                                 .replicas = (uint32_t)draw(w, 2, 3),
                                 .n_partitions = Q,
                                 .cluster_id = {{99}}};
    struct wire_ring ring;
    struct arena arena;

    if (w->totals->has_balance)
        in.n_members = w->balance.is_plain ? w->n : w->n - 1;
    for (uint32_t i = 0; i < in.n_members; i++)
        members[i] = newcomer(w, i);
    arena_init(&arena, WIRE_ARENA_BUDGET_RING);
    if (w->healing.story)
        healings_form(w, &ring, &arena);
    else if (ring_form(&in, &arena, &ring) < 0)
        abort();
    else if (w->has_parts)
        parts_form(w, &ring, &arena);
    balances_form(w, &ring);
    if (wire_ring_pack(&ring, out) < 0 || ring_new(&ring, NULL, NULL, &w->ring) < 0)
        abort();
    levels_note(w, &ring, buf_slice(out));
    arena_deinit(&arena);
}

static void draw_faults(struct world *w)
{
    w->lost_percent = (uint32_t)draw(w, 0, 20);
    w->late_percent = (uint32_t)draw(w, 0, 15);
    w->fault_ms = (uint32_t)draw(w, 200, 3000);
    w->operate_ms = (uint32_t)draw(w, 50, 1000);
    w->most_down = (uint32_t)draw(w, 0, 2);
    w->cut_percent = chance(w, 50) ? 0 : (uint32_t)draw(w, 5, 40);
    w->stuck_percent = chance(w, 50) ? 0 : (uint32_t)draw(w, 1, 10);
    w->fill_ms = chance(w, 50) ? (uint32_t)draw(w, 1, 50) : (uint32_t)draw(w, 50, 2000);
    w->cancel_percent = chance(w, 50) ? 0 : (uint32_t)draw(w, 1, 10);
    w->replace_percent = chance(w, 30) ? 0 : (uint32_t)draw(w, 5, 50);
    w->gone_percent = chance(w, 50) ? 0 : (uint32_t)draw(w, 20, 100);
    w->version_percent = chance(w, 30) ? 0 : (uint32_t)draw(w, 5, 60);
    w->new_percent = (uint32_t)draw(w, 50, 100);
    w->raise_percent = chance(w, 30) ? 0 : (uint32_t)draw(w, 2, 30);
    w->refused_percent = chance(w, 50) ? 0 : (uint32_t)draw(w, 5, 60);
}

static void world_init(struct world *w, uint64_t seed, bool trace, struct totals *totals)
{
    struct buf ring;

    memset(w, 0, sizeof(*w));
    prng_init(&w->prng, seed);
    arena_init(&w->arena, WIRE_ARENA_BUDGET_RING);
    w->totals = totals;
    w->trace = trace;
    w->has_parts = totals->has_parts;
    w->now_us = 1000000;
    w->n = (uint32_t)draw(w, 3, NODES_MAX);
    w->plans = calloc(PLANS_MAX, sizeof(*w->plans));
    w->filled = calloc(INCARNATIONS_MAX, 1);
    w->decided = levels_new();
    if (!w->plans || !w->filled || !w->decided)
        abort();
    draw_faults(w);
    stewards_init(w);
    balances_init(w);
    healings_init(w, seed);
    buf_init(&ring);
    form(w, &ring);
    for (uint32_t i = 0; i < w->n; i++) {
        w->nodes[i].index = i;
        w->nodes[i].knows = chance(w, w->new_percent) ? LEVEL_NEW : LEVEL_OLD;
        keep(&w->nodes[i].kept, buf_slice(&ring));
        node_start(w, &w->nodes[i]);
        later(w, 0, (struct item){.type = ITEM_LOOK, .node = (uint16_t)i});
    }
    later(w, draw(w, 0, 1000000), (struct item){.type = ITEM_FAULT});
    later(w, 0, (struct item){.type = ITEM_GOSSIP});
    later(w, draw(w, 0, 1000000), (struct item){.type = ITEM_OPERATE});
    for (uint32_t k = 0; k < 2 && !w->balance.is_plain && chance(w, 20); k++)
        later(w, draw(w, 1000000, 1000 * FAULTS_MS), (struct item){.type = ITEM_RECOVER});
    buf_deinit(&ring);
}

static void world_deinit(struct world *w)
{
    for (uint32_t i = 0; i < w->n; i++)
        node_free(&w->nodes[i]);
    for (size_t i = 0; i < w->heap.n; i++)
        blob_unref(w->heap.items[i].bytes);
    free(w->heap.items);
    arena_deinit(&w->arena);
    buf_deinit(&w->recovered);
    ring_unref(w->ring);
    free(w->balance.loads);
    free(w->plans);
    free(w->filled);
    free(w->decided);
}

static void print_stuck(const struct world *w)
{
    const struct wire_ring *ring = ring_wire(w->ring);
    char text[256];

    for (size_t i = 0; i < ring->n_steps && i < 5; i++) {
        const char *why = rebalancer_why(w->nodes[0].b, &ring->steps[i], NULL, text, sizeof(text));

        printf("\nkind %d of partition %u, slot %u, incarnation %llu: %s", ring->steps[i].kind,
               ring->steps[i].partition, ring->steps[i].slot,
               (unsigned long long)ring->steps[i].incarnation, why ? why : "goes on");
    }
}

static void expect_end(struct world *w, const char *what)
{
    run(w, HEALED_MS, true);
    if (!ring_job(w->ring))
        return;
    print_stuck(w);
    failed("%s does not end when all is well: %zu steps are left, %zu members, %zu voters", what,
           ring_wire(w->ring)->n_steps, ring_wire(w->ring)->n_members,
           ring_wire(w->ring)->n_voters);
}

static void resume(struct world *w)
{
    for (uint32_t k = 0; k < 20 && ring_job(w->ring) && ring_job(w->ring)->state == JOB_PAUSED;
         k++) {
        if (!w->nodes[0].ordered)
            order(w, &w->nodes[0], ORDER_RESUME);
        run(w, ORDER_MS, false);
    }
}

/* What somebody has left half done may be finished first, each once: then the plan is of
 * yesterday. */
static void check_last_job(struct world *w)
{
    struct sim_node *n = &w->nodes[1];

    for (uint32_t k = 0; k < LIMIT_VOTERS_MAX; k++) {
        if (!wish_and_commit(w, n, 0, NULL))
            failed("the cluster cannot even be balanced when all is well");
        run(w, ORDER_MS, false);
        if (n->ordered || (n->error != 0 && n->error != -ERR_STALE_PLAN))
            failed("an order comes to %d when all is well", n->error);
        expect_end(w, "the last job");
        run(w, 2 * ORDER_MS, false);
        if (n->error == 0)
            return;
    }
    failed("there is always another ring when all is well");
}

static void check_addresses(const struct world *w)
{
    const struct wire_ring *ring = ring_wire(w->ring);

    for (size_t i = 0; i < ring->n_members; i++)
        for (uint32_t k = 0; k < w->n; k++) {
            struct wire_id id = id_of(k);

            if (wire_id_equal(&id, &ring->members[i].id) &&
                !slice_equal(ring->members[i].peer_address, node_address(&w->nodes[k])))
                failed("the ring does not say where node %u is when all is well", k);
        }
}

static bool is_replaced(const struct wire_ring *ring, size_t slot)
{
    for (size_t i = 0; i < ring->n_steps; i++)
        if (ring->steps[i].kind == STEP_REPLACE &&
            (size_t)ring->steps[i].partition * ring->n_slots + ring->steps[i].slot == slot)
            return true;
    return false;
}

/* The job makes all its copies anew: it need not come back. */
static bool is_given_up(const struct world *w, uint32_t index)
{
    const struct wire_ring *ring = ring_wire(w->ring);
    struct wire_id id = id_of(index);
    int member = ring_member_of(w->ring, &id);

    if (!ring_job(w->ring) || member < 0 || ring->members[member].weight > 0)
        return false;
    for (size_t k = 0; k < (size_t)ring->n_partitions * ring->n_slots; k++)
        if (ring->slot_state[k] == SLOT_READY && (int)ring->slot_member[k] == member &&
            !is_replaced(ring, k))
            return false;
    return true;
}

static void start_all(struct world *w, uint32_t but)
{
    for (uint32_t i = 0; i < w->n; i++)
        if (!w->nodes[i].r && i != but)
            node_start(w, &w->nodes[i]);
}

/* One at most stays away: not the first, which is asked. */
static uint32_t find_given_up(const struct world *w)
{
    for (uint32_t i = 1; i < w->n; i++)
        if (!w->nodes[i].r && is_given_up(w, i))
            return i;
    return w->n;
}

/* All run the new version, and then the level is raised at the first try. */
static void check_raise(struct world *w)
{
    const struct wire_ring *ring = ring_wire(w->ring);
    struct sim_node *n = &w->nodes[ring->members[draw(w, 0, ring->n_members - 1)].id.b[0] - 1];

    for (uint32_t i = 0; i < w->n; i++)
        if (w->nodes[i].knows < LEVEL_NEW) {
            node_crash(w, &w->nodes[i]);
            node_start(w, &w->nodes[i]);
            run(w, 500, false);
        }
    run(w, 2 * ORDER_MS, false);
    levels_order(w, n, LEVEL_NEW, ORDER_MS);
    run(w, ORDER_MS, false);
    if (n->ordered || n->error != 0)
        failed("raising the level comes to %d when all is well", n->error);
    for (uint32_t i = 0; i < w->n; i++)
        if (ring_wire(w->nodes[i].ring)->level != LEVEL_NEW)
            failed("node %u does not come to know the new level", i);
}

/* Until no ring was made for longer than the steward waits with a merge. */
static void await_rest(struct world *w)
{
    uint64_t epoch = 0, ms = (uint64_t)w->round_ms * 2 * STEWARD_SMALL_ROUNDS + ORDER_MS;

    if (!w->round_ms)
        return;
    for (uint32_t k = 0; epoch != ring_epoch(w->ring); k++) {
        if (k == RESTLESS_MAX)
            failed("the steward does not come to rest");
        epoch = ring_epoch(w->ring);
        run(w, ms, false);
    }
}

static void check_liveness(struct world *w)
{
    w->healed = true;
    w->healed_us = w->now_us;
    w->side = 0;
    start_all(w, find_given_up(w));
    run(w, 2 * ORDER_MS, false);
    resume(w);
    expect_end(w, "the job");
    start_all(w, w->n);
    run(w, 2 * ORDER_MS, false);
    balances_await_rest(w);
    await_rest(w);
    check_last_job(w);
    await_rest(w);
    check_addresses(w);
    if (w->round_ms)
        stewards_check_rest(w);
    if (w->has_parts)
        parts_check_end(w);
    else
        check_raise(w);
}

static uint64_t run_seed(uint64_t seed, bool trace, void *ctx)
{
    struct totals *totals = ctx;
    static struct world w;
    uint64_t hash;

    world_init(&w, seed, trace, totals);
    if (w.healing.story) {
        healings_tell(&w);
    } else {
        run(&w, FAULTS_MS, false);
        check_liveness(&w);
    }
    totals->n_seeds++;
    hash = w.hash;
    world_deinit(&w);
    return hash;
}

static void print_totals(const struct totals *t)
{
    printf(
        "%llu seeds, %llu events, %llu crashes, %llu epochs, %llu reads; %llu plans, %llu jobs "
        "(%llu done, %llu cancelled, %llu replaced) of %llu moves, %llu replacements, %llu more; "
        "orders:",
        (unsigned long long)t->n_seeds, (unsigned long long)t->n_events,
        (unsigned long long)t->n_crashes, (unsigned long long)t->n_epochs,
        (unsigned long long)t->n_reads, (unsigned long long)t->n_plans,
        (unsigned long long)t->n_jobs, (unsigned long long)t->n_done,
        (unsigned long long)t->n_cancelled, (unsigned long long)t->n_replaced,
        (unsigned long long)t->n_steps[STEP_MOVE], (unsigned long long)t->n_steps[STEP_REPLACE],
        (unsigned long long)t->n_steps[STEP_GROW]);
    for (int i = 0; i < 64; i++)
        if (t->n_errors[i])
            printf(" %llu %s", (unsigned long long)t->n_errors[i], err_name(i));
    printf("; the level was raised %llu times, %llu nodes met one that they did not know, %llu old "
           "versions did not start on marked directories, %llu nodes were made the only voter; "
           "orders:",
           (unsigned long long)t->n_raised, (unsigned long long)t->n_outdated,
           (unsigned long long)t->n_kept_out, (unsigned long long)t->n_recovered);
    for (int i = 0; i < 64; i++)
        if (t->n_raises[i])
            printf(" %llu %s", (unsigned long long)t->n_raises[i], err_name(i));
    if (t->has_parts)
        printf("; %llu pins, %llu rows dropped, %llu opened, %llu born of splits and merges; the "
               "steward's splits, merges, moves, opens, pins and drops:",
               (unsigned long long)t->n_pinned, (unsigned long long)t->n_dropped,
               (unsigned long long)t->n_opened, (unsigned long long)t->n_cut);
    for (size_t i = 0; t->has_parts && i < STEWARDS_VERBS; i++)
        printf(" %llu", (unsigned long long)t->n_deeds[i]);
    if (t->has_balance)
        printf("; balances under steady, shifting and alternating loads: %llu %llu %llu, of %llu "
               "primaries and %llu moves, %llu by a new driver",
               (unsigned long long)t->n_balances[SHAPE_STEADY],
               (unsigned long long)t->n_balances[SHAPE_SHIFTING],
               (unsigned long long)t->n_balances[SHAPE_ALTERNATING],
               (unsigned long long)t->n_balance_primaries, (unsigned long long)t->n_balance_moves,
               (unsigned long long)t->n_new_drivers);
    printf("\n");
}

static bool has_seen_all(const struct totals *t)
{
    if (t->has_balance)
        return t->n_balances[SHAPE_STEADY] && t->n_balances[SHAPE_SHIFTING] &&
               t->n_balances[SHAPE_ALTERNATING] && t->n_balance_primaries && t->n_balance_moves &&
               t->n_new_drivers;
    for (size_t i = 0; i < STEWARDS_VERBS; i++)
        if (t->n_deeds[i] == 0)
            return false;
    return t->n_pinned && t->n_opened;
}

int main(int argc, char **argv)
{
    struct totals totals = {.has_balance = argc > 1 && strcmp(argv[1], "--balance") == 0};

    totals.has_healing = argc > 1 && strcmp(argv[1], "--healing") == 0;
    totals.has_demand = argc > 1 && strcmp(argv[1], "--demand") == 0;
    totals.has_parts = totals.has_demand || totals.has_balance || totals.has_healing ||
                       (argc > 1 && strcmp(argv[1], "--partitions") == 0);
    if (!seeds_run(argc - totals.has_parts, argv + totals.has_parts, "jobs", run_seed, &totals))
        return 2;
    print_totals(&totals);
    return totals.has_parts && !totals.has_healing && totals.n_seeds >= COVERS_PARTS &&
           !has_seen_all(&totals);
}
