/* plan_steps: which slots change, in which order, and whether they can.
 *
 * A claim leaves holders that stay in their slots, and puts newcomers in slots of their own zone
 * first. The steps of a partition are therefore simply the slots whose member differs, and any
 * order of them is legal. The order chosen does the most urgent work first, in case the plan is
 * stopped:
 *
 *   1. slots that have lost their replica or never had one, partitions with the fewest live
 *      replicas first;
 *   2. slots of nodes that are being drained;
 *   3. the rest, scattered over the partitions, so that no node is the target of many in a row.
 *
 * The list is then simulated step by step. A step is refused if:
 *   - its target is down, or it is a MOVE and its source is down;
 *   - too few holders of its partition are up to fence and copy (GROW needs all, the others a
 *     quorum);
 *   - it is a MOVE, and the partition would have no quorum while the slot changes hands, although
 *     it would have one with all nodes up.
 *
 * A pin is not refused for a step that only has to wait for a member. That step is *pending*: the
 * job begins it when the member is back (job_wait.c).
 *
 * The simulation also picks a source for each REPLACE and GROW: the holder with the fewest copies
 * read from it.
 */
#include "proto/base/number.h"
#include "proto/region.h"
#include "server/core/placement/plan_impl.h"

#include <stdlib.h>

/* A step with its sort keys. */
struct ranked {
    struct plan_step step;
    uint32_t urgency;
    uint64_t scatter; /* of the partition */
};

/* Lower urgency comes first. For REPLACE and GROW it is the number of live replicas; for a MOVE it
 * is one of these. */
#define URGENCY_DRAIN (LIMIT_SLOTS_MAX + 1)
#define URGENCY_BALANCE (LIMIT_SLOTS_MAX + 2)

/* ---- the list ---------------------------------------------------------------------------- */

static bool is_up(const struct plan_work *w, uint32_t member)
{
    return member != PLAN_NONE && w->plan.shares[member].up;
}

static bool is_hollow(const struct plan_work *w, uint32_t partition, uint32_t slot)
{
    return w->hollow[(size_t)partition * w->plan.n_slots + slot];
}

/* The number of slots in a row that have a copy on a node that is up. *ret_slots: all its slots. */
static uint32_t count_up(const struct plan_work *w, uint32_t *table, uint32_t partition,
                         uint32_t *ret_slots)
{
    const uint32_t *row = plan_row(w, table, partition);
    uint32_t n_up = 0, n = 0;

    for (uint32_t s = 0; s < w->plan.n_slots; s++) {
        n += row[s] != PLAN_NONE;
        n_up += is_up(w, row[s]) && !is_hollow(w, partition, s);
    }
    if (ret_slots)
        *ret_slots = n;
    return n_up;
}

static enum plan_step_kind kind_of(const struct plan_work *w, uint32_t partition, uint32_t slot)
{
    uint32_t from = plan_row(w, w->before, partition)[slot];

    if (from == PLAN_NONE)
        return PLAN_STEP_GROW;
    return w->dead[from] || is_hollow(w, partition, slot) ? PLAN_STEP_REPLACE : PLAN_STEP_MOVE;
}

/* Appends a partition's steps of one kind. Each REPLACE or GROW adds a live replica, so the next
 * one is less urgent. */
static uint32_t list_kind(struct plan_work *w, uint32_t partition, enum plan_step_kind kind,
                          struct ranked *list, uint32_t live)
{
    const uint32_t *before = plan_row(w, w->before, partition);
    const uint32_t *after = plan_row(w, w->after, partition);
    uint32_t n = 0;

    for (uint32_t s = 0; s < w->plan.n_slots; s++) {
        struct ranked *r = &list[n];

        if ((before[s] == after[s] && !is_hollow(w, partition, s)) ||
            kind_of(w, partition, s) != kind)
            continue;
        r->step = (struct plan_step){.kind = kind,
                                     .partition = partition,
                                     .slot = s,
                                     .from = before[s],
                                     .to = after[s],
                                     .source = before[s]};
        r->scatter = mix_u64(partition + 1);
        r->urgency = kind != PLAN_STEP_MOVE                   ? live + n
                     : w->plan.members[before[s]].weight == 0 ? URGENCY_DRAIN
                                                              : URGENCY_BALANCE;
        n++;
    }
    return n;
}

static uint32_t list_partition(struct plan_work *w, uint32_t partition, struct ranked *list)
{
    uint32_t live = count_up(w, w->before, partition, NULL), n;

    n = list_kind(w, partition, PLAN_STEP_REPLACE, list, live);
    n += list_kind(w, partition, PLAN_STEP_GROW, list + n, live + n);
    return n + list_kind(w, partition, PLAN_STEP_MOVE, list + n, 0);
}

static int compare_ranked(const void *a, const void *b)
{
    const struct ranked *x = a, *y = b;

    if (x->urgency != y->urgency)
        return x->urgency < y->urgency ? -1 : 1;
    if (x->scatter != y->scatter)
        return x->scatter < y->scatter ? -1 : 1;
    return (x->step.slot > y->step.slot) - (x->step.slot < y->step.slot);
}

static int list_steps(struct plan_work *w)
{
    struct plan *plan = &w->plan;
    struct ranked *list;
    size_t n = 0;

    for (size_t k = 0; k < (size_t)w->ring->n_partitions * plan->n_slots; k++)
        n += w->before[k] != w->after[k] || w->hollow[k];
    list = arena_alloc(&w->scratch, n * sizeof(*list));
    plan->steps = arena_alloc(w->arena, n * sizeof(*plan->steps));
    if (!list || !plan->steps)
        return -ERR_NO_MEMORY;
    for (uint32_t p = 0; p < w->ring->n_partitions; p++)
        plan->n_steps += list_partition(w, p, &list[plan->n_steps]);
    qsort(list, plan->n_steps, sizeof(*list), compare_ranked);
    for (size_t k = 0; k < plan->n_steps; k++)
        plan->steps[k] = list[k].step;
    return 0;
}

/* ---- simulating the steps ---------------------------------------------------------------- */

static uint32_t first_down(const struct plan_work *w, const uint32_t *row, uint32_t besides)
{
    for (uint32_t s = 0; s < w->plan.n_slots; s++)
        if (row[s] != PLAN_NONE && row[s] != besides && !is_up(w, row[s]))
            return row[s];
    return PLAN_NONE;
}

/* The step needs this member, which is down. Returns true if it is pending, and not refused. */
static bool lack(struct plan_work *w, enum plan_reason reason, uint32_t member,
                 const struct plan_step *step)
{
    if (w->may_wait && member != PLAN_NONE && reason != PLAN_ROW_LOST && reason != PLAN_NO_QUORUM) {
        w->awaited = member;
        return true;
    }
    plan_refuse(w, reason, member, step->partition, 1, 0);
    return false;
}

/* Checks that enough holders of the step's partition are up. Returns true if it is pending. */
static bool check_row(struct plan_work *w, const struct plan_step *step)
{
    const uint32_t *row = plan_row(w, w->now, step->partition);
    uint32_t n, n_up = count_up(w, w->now, step->partition, &n), quorum = n / 2 + 1;
    enum plan_reason reason;

    if (step->kind == PLAN_STEP_GROW && n_up < n)
        reason = PLAN_GROW_NEEDS_ALL;
    else if (n_up < quorum)
        reason = wire_ring_row(w->ring, step->partition) ? PLAN_ROW_LOST : PLAN_NO_QUORUM;
    else if (step->kind == PLAN_STEP_MOVE && n - 1 >= quorum && is_up(w, step->from) &&
             n_up - 1 < quorum)
        reason = PLAN_NO_SPARE;
    else
        return false;
    return lack(w, reason, first_down(w, row, PLAN_NONE), step);
}

/* Returns true if the step is pending. */
static bool check_step(struct plan_work *w, const struct plan_step *step)
{
    bool is_pending = false;

    if (!is_up(w, step->to))
        is_pending |= lack(w, PLAN_TARGET_DOWN, step->to, step);
    if (step->kind == PLAN_STEP_MOVE && !is_up(w, step->from))
        is_pending |= lack(w, PLAN_SOURCE_DOWN, step->from, step);
    return check_row(w, step) || is_pending;
}

/* Lower for a holder in the target's zone or region, and then for one that has fewer copies read
 * from it by earlier steps. */
static uint64_t source_cost(const struct plan_work *w, const struct plan_step *step,
                            uint32_t member)
{
    struct slice from = w->plan.members[member].zone, to = w->plan.members[step->to].zone;
    uint64_t distance = slice_equal(from, to)                                   ? 0
                        : slice_equal(region_of_zone(from), region_of_zone(to)) ? 1
                                                                                : 2;

    return distance << 32 | w->plan.shares[member].out;
}

/* The source of a step. For REPLACE and GROW: the holder that is up and costs least. */
static uint32_t choose_source(const struct plan_work *w, const struct plan_step *step)
{
    const uint32_t *row = plan_row(w, w->now, step->partition);
    uint32_t best = PLAN_NONE;

    if (step->kind == PLAN_STEP_MOVE)
        return step->from;
    for (uint32_t k = 0; k < w->plan.n_slots; k++) {
        /* not always from the first slot, or it would win all ties */
        uint32_t slot = (step->partition + k) % w->plan.n_slots, member = row[slot];

        if (is_up(w, member) && !is_hollow(w, step->partition, slot) &&
            (best == PLAN_NONE || source_cost(w, step, member) < source_cost(w, step, best)))
            best = member;
    }
    return best;
}

static void count_step(struct plan_work *w, struct plan_step *step)
{
    uint64_t bytes = w->bytes ? w->bytes[step->partition] : 0;

    step->bytes = bytes;
    w->plan.bytes += bytes;
    w->plan.shares[step->to].in++;
    w->plan.shares[step->to].bytes_in += bytes;
    if (step->source != PLAN_NONE)
        w->plan.shares[step->source].out++;
}

/* The steps of a partition run in order, so those behind a pending one are pending too. They are
 * not checked: the member is back by their turn. */
static void go_through(struct plan_work *w)
{
    bool is_pending[LIMIT_PARTITIONS_MAX] = {0};

    for (size_t k = 0; k < w->plan.n_steps; k++) {
        struct plan_step *step = &w->plan.steps[k];

        is_pending[step->partition] = is_pending[step->partition] || check_step(w, step);
        w->plan.n_pending += is_pending[step->partition];
        step->source = choose_source(w, step);
        plan_row(w, w->now, step->partition)[step->slot] = step->to;
        w->hollow[(size_t)step->partition * w->plan.n_slots + step->slot] = false;
        count_step(w, step);
    }
}

int plan_steps(struct plan_work *w)
{
    if (list_steps(w) < 0)
        return -ERR_NO_MEMORY;
    go_through(w);
    return 0;
}
