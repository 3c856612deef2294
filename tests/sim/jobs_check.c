/* jobs_check: what must hold of rings while jobs change them, whatever happens meanwhile:
 *
 *   - each ring is whole and may follow the one before (ring.c, ring_next.c);
 *   - a partition has never fewer copies than before, but for one that is lost and being replaced;
 *   - who is READY has been filled as that incarnation;
 *   - a slot that is filled for a lost one or a new one comes with a higher fence version, and so
 *     does the ring that counts one more;
 *   - no node is the target of more steps than it may be;
 *   - a slot that joins is being filled by a step, or it would join for ever;
 *   - a job that another one replaces ends by that, and says so;
 *   - a cancelled job leaves no wish behind: members weigh what they did before it;
 *   - a job that is done has brought about what its plan said, and those vote who should;
 *   - an operator who was told that nothing has come of an order finds nothing of it, ever.
 *
 * jobs_parts.c adds the rules of buckets with partitions of their own, jobs_steward.c those of the
 * steward, and jobs_balance.c those of its balance.
 */
#include "tests/sim/jobs.h"

#include <stdio.h>
#include <stdlib.h>

#include "server/core/ring/voters.h"
#include "tests/sim/edits.h"

uint32_t plan_of(const struct wire_job *job)
{
    uint32_t plan = 0;

    if (job->text.len == 0 || job->text.data[0] != 'p') /* "recover", "heal" */
        return 0;
    for (size_t i = strlen("plan "); i < job->text.len; i++)
        plan = plan * 10 + job->text.data[i] - '0';
    return plan;
}

static bool was_ready(const struct ring_entry *before, uint64_t incarnation)
{
    for (uint32_t s = 0; s < before->n_slots; s++)
        if (before->slots[s].state == SLOT_READY && before->slots[s].incarnation == incarnation)
            return true;
    return false;
}

static bool was_there(const struct ring_entry *before, uint64_t incarnation)
{
    for (uint32_t s = 0; s < before->n_slots; s++)
        if (before->slots[s].incarnation == incarnation)
            return true;
    return false;
}

static bool has_step(const struct wire_ring *ring, uint64_t incarnation)
{
    for (size_t i = 0; i < ring->n_steps; i++)
        if (ring->steps[i].incarnation == incarnation)
            return true;
    return false;
}

static void check_entry(const struct world *w, const struct ring *next, uint32_t p)
{
    struct ring_entry before, after;

    ring_lookup(w->ring, p, &before);
    ring_lookup(next, p, &after);
    if (after.n_counted < before.n_counted || after.n_ready + 1 < before.n_ready ||
        (after.n_ready < before.n_ready && after.n_counted == after.n_ready))
        failed("partition %u has %u copies of %u, and had %u", p, after.n_ready, after.n_counted,
               before.n_ready);
    for (uint32_t s = 0; s < after.n_slots; s++) {
        const struct ring_slot *slot = &after.slots[s];

        if (slot->state == SLOT_READY && !was_ready(&before, slot->incarnation) &&
            !w->filled[filled_at(slot->incarnation)])
            failed("slot %u of partition %u is READY and was not filled", s, p);
        if (ring_slot_fills(slot) && !was_there(&before, slot->incarnation) &&
            after.fence <= before.fence)
            failed("slot %u of partition %u is filled under the old fence", s, p);
        if (slot->state == SLOT_JOINING && !has_step(ring_wire(next), slot->incarnation))
            failed("slot %u of partition %u joins, and nobody fills it", s, p);
    }
    if (after.n_counted > before.n_counted && after.fence <= before.fence)
        failed("partition %u has one copy more under the old fence", p);
}

static void check_targets(const struct wire_ring *ring)
{
    uint32_t n_in[LIMIT_MEMBERS_MAX] = {0};

    for (size_t i = 0; i < ring->n_steps; i++)
        if (ring->steps[i].incarnation && ++n_in[ring->steps[i].member] > 32)
            failed("a node is to take in more than 32 slots at a time");
}

static void check_result(const struct world *w, const struct wire_ring *ring, uint32_t plan)
{
    const struct sim_plan *wanted = &w->plans[plan];

    if (voters_next(ring, NULL).move != VOTERS_STAY)
        failed("the job is done, and others are to vote");
    for (uint32_t p = 0; plan && !wanted->is_curtailed && p < ring->n_partitions; p++)
        for (uint32_t s = 0;
             s < ring->n_slots && (p < Q || wire_ring_row(ring, p)->cut_epoch == wanted->cut[p]);
             s++) {
            size_t at = (size_t)p * ring->n_slots + s;
            uint32_t holder = ring->slot_state[at] == SLOT_NONE
                                  ? 0
                                  : ring->members[ring->slot_member[at]].id.b[0];

            if (holder != wanted->holder[p][s] ||
                (wanted->changes[p][s] && ring->slot_state[at] != SLOT_READY))
                failed("slot %u of partition %u is node %u's (state %u) when the job is done, and "
                       "was to be node %u's",
                       s, p, holder, ring->slot_state[at], wanted->holder[p][s]);
        }
}

/* was: the last job before the newest came. */
static void check_replaced(struct world *w, const struct wire_ring *next,
                           const struct wire_job *was)
{
    const struct wire_job *job = &next->jobs[next->n_jobs - 1];

    if (!was || wire_job_has_ended(was))
        return;
    w->totals->n_replaced++;
    if (next->n_jobs < 2 || job[-1].number != was->number || job[-1].state != JOB_CANCELLED ||
        job[-1].replaced_by != job->number ||
        memcmp(&job->bounds, &was->bounds, sizeof(job->bounds)) != 0)
        failed("job %u does not say that job %u has replaced it", was->number, job->number);
}

static void note_weights(struct world *w, const struct ring *ring)
{
    for (uint32_t node = 0; node < w->n; node++) {
        struct wire_id id = id_of(node);
        int i = ring_member_of(ring, &id);

        if (i < 0 || !ring_job(ring))
            w->idle_weight[node] = i < 0 ? 0 : ring_wire(ring)->members[i].weight;
    }
}

/* Newcomers stay with what they have got, and had no weight before. */
static void check_cancelled(const struct world *w, const struct wire_ring *ring)
{
    for (size_t i = 0; i < ring->n_members; i++) {
        uint32_t node = ring->members[i].id.b[0], before = w->idle_weight[node - 1];

        if (before && ring->members[i].weight != before)
            failed("the job is cancelled, and node %u weighs %u instead of %u", node,
                   ring->members[i].weight, before);
    }
}

/* The last job, against what it was. */
static void check_job(struct world *w, const struct wire_ring *before, const struct wire_ring *next)
{
    const struct wire_job *job = next->n_jobs ? &next->jobs[next->n_jobs - 1] : NULL;
    const struct wire_job *was = before->n_jobs ? &before->jobs[before->n_jobs - 1] : NULL;
    bool is_new = job && (!was || was->number != job->number);

    if (!job)
        return;
    if (is_new) {
        w->totals->n_jobs++;
        check_replaced(w, next, was);
        for (size_t i = 0; i < next->n_steps; i++)
            w->totals->n_steps[next->steps[i].kind]++;
        if (w->plans[plan_of(job)].lost)
            failed("plan %u is a job, and was told to have come to nothing", plan_of(job));
    }
    if (!wire_job_has_ended(job) || (!is_new && wire_job_has_ended(was)))
        return;
    w->totals->n_done += job->state == JOB_DONE;
    w->totals->n_cancelled += job->state == JOB_CANCELLED;
    if (job->state == JOB_DONE)
        check_result(w, next, plan_of(job));
    else
        check_cancelled(w, next);
}

static struct ring *unpack(struct world *w, struct slice packed)
{
    struct wire_ring wire;
    struct ring *ring;

    arena_reset(&w->arena, WIRE_ARENA_BUDGET_RING);
    if (wire_ring_unpack(packed, &w->arena, &wire) < 0 || ring_new(&wire, NULL, NULL, &ring) < 0)
        failed("what is decided is no ring");
    return ring;
}

void check_decided(struct world *w, struct slice packed)
{
    struct ring *next = unpack(w, packed);
    const char *fault;

    if (ring_epoch(next) <= ring_epoch(w->ring)) {
        ring_unref(next);
        return;
    }
    if (ring_epoch(next) != ring_epoch(w->ring) + 1)
        failed("an epoch is missing");
    fault = ring_next_fault(w->ring, next);
    if (fault)
        failed("a ring must not follow: %s", fault);
    if (filled_at(ring_wire(next)->next_incarnation) >= INCARNATIONS_MAX)
        failed("too many steps are begun");
    fault = edits_fault(ring_wire(w->ring), ring_wire(next));
    if (fault || ring_wire(next)->n_partitions > ROWS_MAX)
        failed("%s", fault ? fault : "there are too many rows");
    for (uint32_t p = 0; p < ring_wire(next)->n_partitions; p++)
        if (!parts_check_row(w, next, p))
            check_entry(w, next, p);
    parts_check_undo(w, next);
    if (w->healing.story)
        healings_check_ring(w, next);
    else
        stewards_check_ring(w, ring_wire(next));
    demands_check_ring(w, ring_wire(next));
    balances_check_ring(w, next);
    check_targets(ring_wire(next));
    check_job(w, ring_wire(w->ring), ring_wire(next));
    note_weights(w, next);
    levels_check_decided(w, ring_wire(w->ring), ring_wire(next));
    levels_note(w, ring_wire(next), packed);
    ring_unref(w->ring);
    w->ring = next;
    w->totals->n_epochs++;
}

/* It is put in the place of the last one without anybody's vote. A job that was being cancelled
 * goes on with what it had begun. */
void check_recovered(struct world *w, struct slice packed)
{
    struct ring *next = unpack(w, packed);
    const char *fault = ring_next_fault(w->ring, next);
    const struct wire_job *job = ring_job(w->ring);

    if (job && job->state == JOB_CANCELLING)
        w->plans[plan_of(job)].is_curtailed = true;
    if (fault)
        failed("a ring that was recovered must not follow: %s", fault);
    if (ring_wire(next)->level != ring_wire(w->ring)->level ||
        !slice_equal(ring_wire(next)->extra, ring_wire(w->ring)->extra))
        failed("a ring that was recovered has another level, or other fields");
    levels_note(w, ring_wire(next), packed);
    ring_unref(w->ring);
    w->ring = next;
}

static bool has_job(const struct world *w, uint32_t plan)
{
    const struct wire_ring *ring = ring_wire(w->ring);

    for (size_t i = 0; i < ring->n_jobs; i++)
        if (plan_of(&ring->jobs[i]) == plan)
            return true;
    return false;
}

void check_ordered(struct world *w, const struct sim_node *n, const struct rebalancer_effect *e)
{
    if (!n->ordered)
        failed("node %u is told of an order that it did not get", n->index);
    if (w->now_us / 1000 > n->order_until_ms)
        failed("node %u is told the outcome of an order too late", n->index);
    w->totals->n_errors[-e->error]++;
    if (n->plan == 0)
        return;
    if (e->error == 0 && !has_job(w, n->plan))
        failed("plan %u is no job, and was told to be", n->plan);
    if (e->error == 0 || e->error == -ERR_UNKNOWN_OUTCOME)
        return;
    if (has_job(w, n->plan))
        failed("plan %u is a job, and is told to have come to nothing (%d)", n->plan, e->error);
    w->plans[n->plan].lost = true;
}
