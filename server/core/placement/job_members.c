/* job_members: edits the voters and the members of a ring.
 *
 * A ring names members by index. Removing a member shifts the indices, so they are rewritten
 * everywhere: in voters, slots and steps.
 */
#include "server/core/placement/job.h"

#include <assert.h>

void job_set_addresses(struct job_edit *e, uint32_t member, struct slice client, struct slice peer)
{
    e->members[member].client_address = client;
    e->members[member].peer_address = peer;
    e->is_edited = true;
}

void job_vote(struct job_edit *e, struct voters_step change)
{
    size_t n = 0;

    if (change.move == VOTERS_STAY)
        return;
    e->is_edited = true;
    if (change.move == VOTERS_ADD) {
        assert(e->next.n_voters < LIMIT_VOTERS_MAX);
        e->voters[e->next.n_voters++] = change.member;
        return;
    }
    for (size_t i = 0; i < e->next.n_voters; i++)
        if (e->voters[i] != change.member)
            e->voters[n++] = e->voters[i];
    assert(n > 0 && n + 1 == e->next.n_voters);
    e->next.n_voters = n;
}

/* Marks the members that must stay: those with a weight, a vote or a slot, and targets of steps. A
 * member that went out while it was leaving may still run, so it also stays while a drop waits. */
static void mark_needed(const struct job_edit *e, bool *needed)
{
    size_t n_flat = (size_t)e->next.n_partitions * e->next.n_slots;

    for (size_t i = 0; i < e->next.n_members; i++)
        needed[i] =
            wire_member_weight(&e->members[i]) > 0 || (e->members[i].parked && e->next.n_drops > 0);
    for (size_t i = 0; i < e->next.n_voters; i++)
        needed[e->voters[i]] = true;
    for (size_t k = 0; k < n_flat; k++)
        if (e->slot_state[k] != SLOT_NONE)
            needed[e->slot_member[k]] = true;
    for (size_t i = 0; i < e->next.n_steps; i++)
        if (e->steps[i].kind != STEP_NONE)
            needed[e->steps[i].member] = true;
}

static bool voted(const struct job_edit *e, const struct wire_id *id)
{
    const struct wire_ring *w = ring_wire(e->ring);

    for (size_t i = 0; i < w->n_voters; i++)
        if (wire_id_equal(&w->members[w->voters[i]].id, id))
            return true;
    return false;
}

static void renumber(struct job_edit *e, const uint32_t *number)
{
    size_t n_flat = (size_t)e->next.n_partitions * e->next.n_slots;

    for (size_t i = 0; i < e->next.n_voters; i++)
        e->voters[i] = number[e->voters[i]];
    for (size_t k = 0; k < n_flat; k++)
        e->slot_member[k] = e->slot_state[k] == SLOT_NONE ? 0 : number[e->slot_member[k]];
    for (size_t i = 0; i < e->next.n_steps; i++)
        if (e->steps[i].kind != STEP_NONE)
            e->steps[i].member = number[e->steps[i].member];
}

uint32_t job_drop_leavers(struct job_edit *e)
{
    bool needed[LIMIT_MEMBERS_MAX];
    uint32_t number[LIMIT_MEMBERS_MAX], n = 0, n_asked = 0;

    mark_needed(e, needed);
    for (uint32_t i = 0; i < e->next.n_members; i++) {
        if (!needed[i]) {
            if (!voted(e, &e->members[i].id))
                continue;
            n_asked++;
        }
        number[i] = n;
        e->members[n++] = e->members[i];
    }
    if (n < e->next.n_members) {
        e->next.n_members = n;
        e->is_edited = true;
        renumber(e, number);
    }
    return n_asked;
}
