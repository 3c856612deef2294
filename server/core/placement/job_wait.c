/* job_wait: whether a step can begin, and end, with the nodes that are up. The plan checks the same
 * for each step (plan_steps.c), but hours may pass before the step's turn comes. */
#include "server/core/placement/job.h"

struct row {
    uint32_t n_counted, n_up; /* slots that quorums count; READY slots on nodes that are up */
    uint32_t down;            /* another holder that is down or not READY; n_members: none */
    bool has_target;          /* the step's target already holds a slot of the partition */
};

static struct row read_row(const struct wire_ring *ring, const struct wire_step *step,
                           const bool *up)
{
    size_t first = (size_t)step->partition * ring->n_slots;
    struct row row = {.down = (uint32_t)ring->n_members};

    for (uint32_t s = 0; s < ring->n_slots; s++) {
        enum wire_slot_state state = (enum wire_slot_state)ring->slot_state[first + s];
        uint32_t member = ring->slot_member[first + s];

        if (state == SLOT_NONE)
            continue;
        row.n_counted += state != SLOT_JOINING;
        row.has_target |= member == step->member &&
                          (s != step->slot || state != SLOT_REPLACING); /* a retry is allowed */
        if (state == SLOT_READY && up[member])
            row.n_up++;
        else if (s != step->slot)
            row.down = member;
    }
    return row;
}

enum job_wait job_waits(const struct wire_ring *ring, const struct wire_step *step, const bool *up,
                        uint32_t *ret_member)
{
    size_t at = (size_t)step->partition * ring->n_slots + step->slot;
    uint32_t holder = ring->slot_member[at];
    struct row row = read_row(ring, step, up);
    uint32_t quorum = row.n_counted / 2 + 1, n_others;
    bool is_held = ring->slot_state[at] != SLOT_NONE, is_enough;

    if (row.has_target || is_held != (step->kind != STEP_GROW))
        return JOB_WAIT_ENTRY;
    *ret_member = step->member;
    if (!up[step->member])
        return JOB_WAIT_TARGET;
    *ret_member = holder;
    if (step->kind == STEP_MOVE && (ring->slot_state[at] != SLOT_READY || !up[holder]))
        return JOB_WAIT_SOURCE;
    n_others = row.n_up - (is_held && ring->slot_state[at] == SLOT_READY && up[holder]);
    if (step->kind == STEP_GROW)
        is_enough = row.n_up == row.n_counted;
    else if (step->kind == STEP_REPLACE)
        is_enough = n_others >= quorum;
    else /* while the source is sealed the others must make a quorum, if there are enough slots */
        is_enough = row.n_up >= quorum && (row.n_counted - 1 < quorum || n_others >= quorum);
    *ret_member = row.down;
    return is_enough ? JOB_WAIT_NOT : JOB_WAIT_OTHERS;
}

/* Besides its target, a MOVE needs only its source. The other steps need the replicas that they
 * copy from: a majority for REPLACE, all for GROW. */
bool job_can_end(const struct wire_ring *ring, const struct wire_step *step, const bool *up)
{
    size_t at = (size_t)step->partition * ring->n_slots + step->slot;
    struct row row = read_row(ring, step, up);

    if (!up[step->member])
        return false;
    if (step->kind == STEP_MOVE)
        return up[ring->slot_member[at]];
    return row.n_up >= (step->kind == STEP_GROW ? row.n_counted : row.n_counted / 2 + 1);
}
