/* healing: `sim --healing` runs the real decision of self-healing beside the real workers.
 *
 * Of five nodes, two die an hour apart, and no operator acts. Clients write at quorum all the
 * time, and read each write back. A quarter of the keys gets its last write before the first death,
 * one before the rebuild and one during it, so that no later write can hide a loss.
 *
 *   - Every request succeeds.
 *   - Nothing moves before the delay is over.
 *   - Within the hour, the first node is out and holds nothing.
 *   - After the second death every key can be read and written at quorum, each replica that is up
 *     has the old keys, and the rules of check.c say that no acknowledged write is lost.
 *
 * The world knows exactly how long a node has been dead. `jobs --healing` has the voters' timers.
 */
#include "tests/sim/sim.h"

#include "proto/level.h"
#include "server/core/placement/job.h"
#include "server/core/ring/parked.h"
#include "server/core/self_healing/self_healing.h"

#include <stdlib.h>

#define HEALING_NODES 5u
#define QUARTER (SIM_PLAIN_KEYS_MAX / 4)
#define HOUR (3600 * SECOND)
#define DELAY_US (LIMIT_HEAL_AFTER_MS_DEFAULT * MS)
/* Between two turns of the clients and the driver, while no job runs and while one does. */
#define IDLE_TURN_US (30 * SECOND)
#define BUSY_TURN_US (200 * MS)
/* Rebuilds that are under way at a time. */
#define BEGUN_MAX 12u

void healing_choose(struct world *w)
{
    w->is_calm |= w->options.healing;
    if (w->options.healing)
        w->options.n_nodes = HEALING_NODES;
}

void healing_draw_cluster(struct world *w)
{
    if (!w->options.healing)
        return;
    w->replicas = 3;
    w->n_keys = SIM_PLAIN_KEYS_MAX;
    w->compare_ms = w->purge_age_ms = 0;
    w->moves = w->healed = true;
}

void healing_form(const struct world *w, struct wire_ring *first)
{
    if (!w->options.healing)
        return;
    first->level = LEVEL_HEALING;
    first->heal_after_ms = LIMIT_HEAL_AFTER_MS_DEFAULT;
}

/* ---- the driver ---------------------------------------------------------------------------- */

/* Members and nodes have the same numbers here. */
static void decide(struct world *w)
{
    struct healing_member members[HEALING_NODES];
    struct healing_view view = {.members = members, .wall_ms = verdict_true_ms(w)};
    struct wire_ring next;
    struct job_edit e;
    struct arena arena;
    int rc;

    for (uint32_t i = 0; i < HEALING_NODES; i++) {
        const struct node *n = &w->nodes[i];

        members[i] = (struct healing_member){.is_up = n->alive,
                                             .is_fit = n->alive,
                                             .is_overdue = !n->alive &&
                                                           w->now_us - n->disturbed_us >= DELAY_US};
    }
    if (!self_healing_has_work(rings_newest(w), &view))
        return;
    rings_open_edit(w, &e, &arena);
    rc = self_healing_round(rings_newest(w), &view, &arena, &next);
    if (rc < 0 || (rc > 0 && job_reopen(&e, &next) < 0))
        abort();
    rings_close_edit(w, &e, &arena);
}

static void drive(struct world *w)
{
    bool up[HEALING_NODES];
    uint32_t n_begun = 0, awaited;
    struct job_edit e;
    struct arena arena;

    if (!ring_job(rings_newest(w)))
        return;
    for (uint32_t i = 0; i < HEALING_NODES; i++)
        up[i] = w->nodes[i].alive;
    rings_open_edit(w, &e, &arena);
    for (size_t i = 0; i < e.next.n_steps && n_begun < BEGUN_MAX; i++) {
        const struct wire_step *step = &e.steps[i];
        const struct heard *heard = &w->heard[step->partition];

        n_begun++;
        if (!step->incarnation && job_waits(&e.next, step, up, &awaited) == JOB_WAIT_NOT) {
            check_replaced(w, step->partition, step->slot,
                           e.slot_member[step->partition * e.next.n_slots + step->slot]);
            job_begin(&e, i, up);
        } else if (heard->incarnation == step->incarnation && heard->phase == FILL_READY) {
            job_finish(&e, i);
        }
    }
    if (voters_next(&e.next, up).move != VOTERS_STAY)
        job_vote(&e, voters_next(&e.next, up));
    else if (e.n_left == 0)
        job_end(&e, verdict_true_ms(w));
    rings_close_edit(w, &e, &arena);
}

/* ---- the story ----------------------------------------------------------------------------- */

static struct node *some_alive(struct world *w)
{
    struct node *n;

    do
        n = &w->nodes[sim_below(w, HEALING_NODES)];
    while (!n->alive);
    return n;
}

static void call_keys(struct world *w, enum wire_op op, uint32_t n_keys)
{
    for (uint32_t key = 0; key < n_keys; key++)
        client_call(w, 0,
                    (struct call){.op = op,
                                  .level = LEVEL_QUORUM,
                                  .node = some_alive(w)->index,
                                  .key = key,
                                  .deadline_us = 3 * SECOND,
                                  .must_succeed = true});
}

/* Clients use the first n_keys, or two quarters while a job runs. */
static void go_on_until(struct world *w, uint64_t end_us, uint32_t n_keys)
{
    while (!w->failed && w->now_us < end_us) {
        bool is_busy;

        decide(w);
        drive(w);
        is_busy = ring_job(rings_newest(w)) != NULL;
        call_keys(w, OP_PUT, is_busy ? 2 * QUARTER : n_keys);
        sim_run_for(w, (is_busy ? BUSY_TURN_US : IDLE_TURN_US) / 2);
        call_keys(w, OP_GET, is_busy ? 2 * QUARTER : n_keys);
        sim_run_for(w, (is_busy ? BUSY_TURN_US : IDLE_TURN_US) / 2);
    }
}

static void check_old_keys(struct world *w)
{
    struct ring_entry e;

    for (uint32_t key = 2 * QUARTER; key < w->n_keys; key++) {
        check_lookup(w, rings_newest(w), key, &e);
        for (const struct ring_slot *s = e.slots; s < e.slots + e.n_slots; s++)
            if (s->state != SLOT_READY ||
                version_compare(w->nodes[s->node].disk.shadow.durable[key], w->history.floor[key]) <
                    0)
                sim_fail(w, "n%u lacks key %u after the healing", s->node, key);
    }
}

void healing_tell(struct world *w)
{
    struct node *first;
    uint32_t n_rings;

    sim_run_for(w, SIM_STARTED_US);
    drive(w); /* ends the job of the first ring */
    call_keys(w, OP_PUT, w->n_keys);
    sim_run_for(w, IDLE_TURN_US);
    n_rings = w->n_rings;
    first = some_alive(w);
    node_crash(w, first);
    go_on_until(w, first->disturbed_us + DELAY_US - IDLE_TURN_US, 3 * QUARTER);
    if (w->n_rings != n_rings)
        sim_fail(w, "the ring has changed before the delay was over");
    go_on_until(w, first->disturbed_us + HOUR, QUARTER);
    if (ring_job(rings_newest(w)) || !parked_is_idle(ring_wire(rings_newest(w)), first->index))
        sim_fail(w, "%s is not healed an hour after its death", first->name);
    check_old_keys(w);
    node_crash(w, some_alive(w));
    go_on_until(w, w->now_us + 2 * DELAY_US, QUARTER);
    call_keys(w, OP_GET, w->n_keys);
    sim_run_for(w, 4 * SECOND);
    call_keys(w, OP_PUT, w->n_keys);
    sim_run_for(w, 4 * SECOND);
    if (!w->failed)
        linear_check(w);
}
