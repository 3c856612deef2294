/* comeback: what follows the rebuilds. Both need an ordinary plan (../placement/plan.h):
 *
 *   - a member that is out, and has been up for the delay, takes its share back or becomes a spare;
 *   - an operator's job that was interrupted gets the steps to its aim, which the ring still has in
 *     its weights, tags and pins.
 *
 * A plan that is refused is simply made again in the next round. The two share one plan if both are
 * due, because the job's aim may be out of reach without the member.
 */
#include "server/core/self_healing/self_healing_impl.h"

#include "server/core/value/format_units.h"

#include <stdio.h>

bool healing_comeback_is_due(const struct wire_ring *w, const struct healing_view *view,
                             uint32_t member)
{
    const struct wire_member *m = &w->members[member];

    return w->heal_after_ms && m->parked == PARKED_OUT && m->comeback != COMEBACK_NEVER &&
           view->members[member].is_fit && view->members[member].for_ms >= w->heal_after_ms &&
           !parked_in_maintenance(m, view->wall_ms);
}

/* A comeback waits for all members, so without this a second death would leave both idle. */
bool healing_can_stand_in(const struct wire_ring *w, const struct healing_view *view,
                          uint32_t member)
{
    return w->members[member].parked == PARKED_SPARE ||
           (w->members[member].parked_weight > 0 && healing_comeback_is_due(w, view, member));
}

/* The planner knows only whether a member is up. A move from a faulty store would never end. It
 * also takes a member that is out and down for lost, and would rebuild what a guard holds. */
static bool has_unsafe_step(const struct healing_round *h, const struct plan *plan)
{
    for (const struct plan_step *s = plan->steps; s < plan->steps + plan->n_steps; s++) {
        uint32_t to = (uint32_t)ring_member_of(h->ring, &plan->members[s->to].id), from;

        if (!healing_can_copy_from(h->view, to))
            return true;
        if (s->kind == PLAN_STEP_GROW)
            continue;
        from = (uint32_t)ring_member_of(h->ring, &plan->members[s->from].id);
        if (s->kind == PLAN_STEP_MOVE
                ? !healing_can_copy_from(h->view, from)
                : healing_is_gone(&h->w->members[from], &h->view->members[from]))
            return true;
    }
    return false;
}

/* change: may be NULL. Returns 1 with a plan that can be committed, 0, or -ERR_NO_MEMORY. */
static int make_plan(struct healing_round *h, const struct plan_change *change, bool keeps_shares,
                     struct plan *ret)
{
    const struct healing_view *v = h->view;
    struct plan_state *states = arena_alloc(h->edit.arena, h->w->n_members * sizeof(*states));
    struct plan_input in = {.ring = h->ring,
                            .changes = change,
                            .n_changes = change != NULL,
                            .keeps_shares = keeps_shares,
                            .states = states,
                            .n_states = h->w->n_members,
                            .partition_bytes = h->bytes,
                            .wall_ms = v->wall_ms};

    if (!states)
        return -ERR_NO_MEMORY;
    for (size_t i = 0; i < h->w->n_members; i++)
        states[i] = (struct plan_state){.id = h->w->members[i].id,
                                        .up = v->members[i].is_up,
                                        .disk_used_bytes = v->disks ? v->disks[i].used_bytes : 0,
                                        .disk_bytes = v->disks ? v->disks[i].capacity_bytes : 0};
    if (plan_make(&in, h->edit.arena, ret) < 0)
        return -ERR_NO_MEMORY;
    return ret->n_refusals == 0 && !has_unsafe_step(h, ret);
}

/* A plan that evens out shares would need the member that is down. */
static bool are_all_up(const struct healing_round *h)
{
    for (size_t i = 0; i < h->w->n_members; i++)
        if (!h->view->members[i].is_up && !h->w->members[i].parked)
            return false;
    return true;
}

/* Nobody has looked at this plan, so its targets must be well, and pass A5. */
static int make_careful_plan(struct healing_round *h, const struct plan_change *change,
                             struct plan *ret)
{
    int rc = are_all_up(h) ? make_plan(h, change, false, ret) : 0;

    for (size_t i = 0; rc == 1 && i < ret->n_members; i++) {
        uint32_t member = (uint32_t)ring_member_of(h->ring, &ret->members[i].id);

        if (ret->shares[i].in > 0 &&
            (!h->view->members[member].is_fit ||
             ret->shares[i].bytes_in >= healing_room_bytes(h->view, member)))
            rc = 0;
    }
    return rc;
}

static int commit(struct healing_round *h, const struct plan *plan, struct slice name)
{
    char *text = arena_alloc(h->edit.arena, LIMIT_JOB_TEXT_BYTES + 1);

    if (!text)
        return -ERR_NO_MEMORY;
    if (ring_job(h->ring))
        return job_replan(&h->edit, plan);
    snprintf(text, LIMIT_JOB_TEXT_BYTES + 1, "heal: %.*s is back", (int)name.len,
             (const char *)name.data);
    return job_commit(&h->edit, plan, slice_str(text), slice_str(HEALING_REQUESTER),
                      h->view->wall_ms);
}

static int record_comeback(struct healing_round *h, const struct wire_member *m, const char *what)
{
    return healing_record(h, m->name, what, "it has been up for %s",
                          format_units_time(h->w->heal_after_ms).s);
}

/* It becomes a spare only after it has handed over its replicas, since the death of a spare is not
 * healed. If nobody can take them, it is needed, and takes its share back. */
static int come_back(struct healing_round *h, uint32_t member)
{
    const struct wire_member *m = &h->w->members[member];
    struct plan_change weigh = {
        .kind = PLAN_CHANGE_WEIGHT, .id = m->id, .weight = m->parked_weight};
    struct plan plan;
    int rc = 0;

    if (m->parked_weight == 0) { /* it was being drained, and is left to that */
        parked_end(&h->edit.members[member]);
        return record_comeback(h, m, "is no longer out");
    }
    if (m->comeback == COMEBACK_SPARE && parked_is_idle(h->w, member)) {
        parked_begin(&h->edit.members[member], PARKED_SPARE);
        return record_comeback(h, m, "becomes a spare");
    }
    if (m->comeback == COMEBACK_SPARE)
        rc = make_careful_plan(h, NULL, &plan);
    if (rc == 1)
        return commit(h, &plan, m->name);
    if (rc == 0)
        rc = make_careful_plan(h, &weigh, &plan);
    if (rc <= 0)
        return rc;
    return commit(h, &plan, m->name) < 0 ? -ERR_NO_MEMORY
                                         : record_comeback(h, m, "takes its share back");
}

int healing_comeback_or_replan(struct healing_round *h)
{
    const struct wire_job *job = ring_job(h->ring);
    struct plan plan;
    int rc = 0;

    if (job && (job->state != JOB_RUNNING || !job->replan || h->w->n_steps > 0))
        return 0;
    for (uint32_t i = 0; i < h->w->n_members && rc == 0 && !h->edit.is_edited; i++)
        if (healing_comeback_is_due(h->w, h->view, i))
            rc = come_back(h, i);
    if (rc < 0 || h->edit.is_edited || !job)
        return rc;
    rc = make_plan(h, NULL, job->replan == REPLAN_PINS, &plan);
    return rc <= 0 ? rc : job_replan(&h->edit, &plan);
}
