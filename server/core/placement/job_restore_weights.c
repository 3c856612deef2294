/* job_restore_weights: remembers the members' weights from before a job, so that a cancel restores
 * them.
 *
 * Committing a plan sets the new weights at once; weight 0 makes a member leave. If those weights
 * stayed after a cancel, every later plan would continue the cancelled change. So a job keeps the
 * old value of each weight that it changed, until it ends. A cancelled job with such a list also
 * restores the earlier voters. A job that replaces another keeps that job's changes, and remembers
 * the weights from before both.
 *
 * The list is stored as bytes (struct wire_job): per member, its id and its weight. Member indices
 * would not do, because they change whenever a member joins or leaves.
 */
#include "proto/base/array.h"
#include "proto/base/bytes.h"
#include "server/core/placement/job.h"

#define ENTRY_BYTES (WIRE_ID_BYTES + sizeof(uint32_t))

static void write_entry(uint8_t *to, const struct wire_id *id, uint32_t weight)
{
    memcpy(to, id->b, WIRE_ID_BYTES);
    bytes_put_be(to + WIRE_ID_BYTES, weight, 4);
}

/* Returns false if the job has not changed the member's weight. */
static bool find_weight(struct slice weights, const struct wire_id *id, uint32_t *ret)
{
    for (size_t at = 0; at + ENTRY_BYTES <= weights.len; at += ENTRY_BYTES) {
        const uint8_t *entry = weights.data + at;

        if (memcmp(entry, id->b, WIRE_ID_BYTES) != 0)
            continue;
        *ret = (uint32_t)bytes_get_be(entry + WIRE_ID_BYTES, 4);
        return true;
    }
    return false;
}

int job_note_weights(struct job_edit *e, struct slice before, struct slice *ret)
{
    const struct wire_ring *w = ring_wire(e->ring);
    uint8_t *list = arena_alloc(e->arena, w->n_members * ENTRY_BYTES);
    size_t n = 0;

    if (!list)
        return -ERR_NO_MEMORY;
    for (size_t i = 0; i < e->next.n_members; i++) {
        int old = ring_member_of(e->ring, &e->members[i].id);
        uint32_t weight;

        if (old < 0)
            continue; /* a newcomer has no earlier weight */
        weight = wire_member_weight(&w->members[old]);
        find_weight(before, &e->members[i].id, &weight);
        if (weight != wire_member_weight(&e->members[i]))
            write_entry(&list[n++ * ENTRY_BYTES], &e->members[i].id, weight);
    }
    *ret = slice_of(list, n * ENTRY_BYTES);
    return 0;
}

/* True if the member has a slot or a vote. */
static bool is_needed(const struct job_edit *e, uint32_t member)
{
    size_t n_flat = (size_t)e->next.n_partitions * e->next.n_slots;

    if (array_has_u32(e->voters, e->next.n_voters, member))
        return true;
    for (size_t k = 0; k < n_flat; k++)
        if (e->slot_state[k] != SLOT_NONE && e->slot_member[k] == member)
            return true;
    return false;
}

void job_restore_weights(struct job_edit *e, const bool *up)
{
    const struct wire_job *job = job_of(e);
    uint32_t weight;

    for (uint32_t i = 0; i < e->next.n_members; i++) {
        if (!find_weight(job->weights, &e->members[i].id, &weight) || !(up[i] || is_needed(e, i)))
            continue;
        if (e->members[i].parked)
            e->members[i].parked_weight = weight;
        else
            e->members[i].weight = weight;
    }
}
