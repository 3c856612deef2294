/* orders: what operators say of the job to which the steps belong.
 *
 *   RUNNING <-> PAUSED      what has begun goes on, and nothing else begins
 *      |           |
 *      '-----------+--> CANCELLING --> CANCELLED    what waits is dropped, what has begun ends
 *
 * By the edits that rebalancer_orders.c makes of such orders, so that the workers see in their
 * rings what they would see there. At any time another job may take the place of the one under way,
 * and keep some of its steps.
 */
#include "tests/sim/sim.h"

#include "server/core/placement/job.h"

#include <stdlib.h>

static const char *const states[] = {
    [JOB_RUNNING] = "running", [JOB_PAUSED] = "paused", [JOB_CANCELLING] = "cancelled"};

enum wire_job_state orders_state(struct job_edit *e)
{
    const struct wire_job *job = job_of(e);

    return job ? job->state : JOB_DONE;
}

static void set_state(struct world *w, struct job_edit *e, enum wire_job_state state)
{
    static const bool all_up[SIM_NODES_MAX] = {[0 ... SIM_NODES_MAX - 1] = true};

    sim_trace(w, "the job under way is %s", states[state]);
    if (state == JOB_CANCELLING)
        job_cancel(e, all_up);
    else
        job_set_state(e, state);
    w->stats.covers[COVER_PAUSED] += state == JOB_PAUSED;
    w->stats.covers[COVER_CANCELLED] += state == JOB_CANCELLING;
}

/* keeps: so many of 1000 steps that have begun. */
static void commit(struct world *w, struct job_edit *e, uint32_t keeps)
{
    const struct wire_ring *ring = ring_wire(e->ring);
    struct wire_member members[SIM_NODES_MAX];
    bool kept[SIM_ROWS_MAX];
    struct plan plan = {.epoch = ring->epoch,
                        .members = members,
                        .n_members = ring->n_members,
                        .n_slots = (uint32_t)ring->n_slots,
                        .keeps = kept};

    memcpy(members, ring->members, ring->n_members * sizeof(members[0]));
    members_change(w, &plan, members);
    for (size_t i = 0; i < ring->n_steps; i++)
        kept[i] = sim_chance(w, keeps);
    w->stats.covers[COVER_REPLACED] += job_of(e) != NULL;
    if (job_commit(e, &plan, (struct slice){0}, (struct slice){0}, w->now_us / MS) < 0)
        abort();
    sim_trace(w, "another job begins, with %zu steps of the last", e->n_left);
}

static size_t count_begun(const struct job_edit *e)
{
    size_t n = 0;

    for (size_t i = 0; i < e->next.n_steps; i++)
        n += e->steps[i].incarnation != 0;
    return n;
}

void orders_press(struct world *w, struct job_edit *e)
{
    if (orders_state(e) != JOB_RUNNING || count_begun(e) < e->n_left)
        commit(w, e, 1000);
}

void orders_cancel(struct world *w, struct job_edit *e)
{
    enum wire_job_state state = orders_state(e);

    if (state == JOB_RUNNING || state == JOB_PAUSED)
        set_state(w, e, JOB_CANCELLING);
}

void orders_act(struct world *w, struct job_edit *e)
{
    enum wire_job_state state = orders_state(e);

    if (state == JOB_DONE) {
        if (sim_chance(w, w->healed ? 1000 : 300))
            commit(w, e, 0);
    } else if (w->healed) { /* what has begun has to end in any state */
        if (state == JOB_PAUSED && count_begun(e) == 0)
            set_state(w, e, JOB_RUNNING);
    } else if (sim_chance(w, w->enabled[FAULT_MEMBERS] ? 15 : 5)) {
        commit(w, e, 700);
    } else if (state != JOB_CANCELLING && sim_chance(w, 20)) {
        set_state(w, e, JOB_CANCELLING);
    } else if (state == JOB_RUNNING && sim_chance(w, 15)) {
        set_state(w, e, JOB_PAUSED);
    } else if (state == JOB_PAUSED && sim_chance(w, 150)) {
        set_state(w, e, JOB_RUNNING);
    }
}

void orders_end(struct world *w, struct job_edit *e)
{
    enum wire_job_state state = orders_state(e);

    if (state == JOB_DONE || e->n_left > 0 ||
        (state != JOB_CANCELLING && !sim_chance(w, w->healed ? 0 : 30)))
        return;
    job_end(e, w->now_us / MS);
    sim_trace(w, "the job has ended");
}
