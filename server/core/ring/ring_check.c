/* ring_check: see ring_check.h. */
#include "server/core/ring/ring_check.h"

#include "proto/level.h"
#include "server/core/ring/buckets.h"
#include "server/core/ring/drop_fence.h"
#include "server/core/ring/parked.h"
#include "server/core/ring/partition_map.h"
#include "server/core/ring/tenant_limits.h"
#include "server/core/ring/trash.h"
#include "server/core/ring/write_fence.h"

static bool text_ok(struct slice s, size_t len_min, size_t len_max)
{
    if (s.len < len_min || s.len > len_max || (s.len > 0 && !s.data))
        return false;
    for (size_t i = 0; i < s.len; i++)
        if (s.data[i] < 0x20 || s.data[i] == 0x7f)
            return false;
    return true;
}

static bool counts_ok(const struct wire_ring *w)
{
    return w->epoch > 0 && !wire_id_is_zero(&w->cluster_id) &&
           w->n_partitions <= LIMIT_PARTITIONS_MAX && w->n_rows <= LIMIT_PARTITIONS_MAX &&
           w->n_rows + LIMIT_PARTITIONS_MIN <= w->n_partitions &&
           __builtin_popcount(wire_ring_n_shared(w)) == 1 && w->n_replicas >= 1 &&
           w->n_replicas <= LIMIT_REPLICAS_MAX && w->n_slots >= 1 &&
           w->n_slots <= LIMIT_SLOTS_MAX && w->n_members >= 1 &&
           w->n_members <= LIMIT_MEMBERS_MAX && w->n_voters >= 1 &&
           w->n_voters <= LIMIT_VOTERS_MAX && w->n_voters <= w->n_members && w->n_buckets >= 1 &&
           w->n_buckets <= LIMIT_BUCKETS_MAX && w->n_steps <= LIMIT_STEPS_MAX &&
           w->n_jobs <= LIMIT_JOBS_MAX && w->n_deeds <= LIMIT_DEEDS_MAX && w->members &&
           w->voters && w->buckets && w->fence && w->primary && w->slot_member &&
           w->slot_incarnation && w->slot_state;
}

static bool members_ok(const struct wire_ring *w)
{
    for (size_t i = 0; i < w->n_members; i++) {
        const struct wire_member *m = &w->members[i];

        if (wire_id_is_zero(&m->id) || !text_ok(m->name, 1, LIMIT_NAME_BYTES) ||
            !text_ok(m->zone, 0, LIMIT_NAME_BYTES) ||
            !text_ok(m->client_address, 0, LIMIT_ADDRESS_BYTES) ||
            !text_ok(m->peer_address, 0, LIMIT_ADDRESS_BYTES))
            return false;
    }
    return true;
}

static bool voters_ok(const struct wire_ring *w)
{
    for (size_t i = 0; i < w->n_voters; i++) {
        if (w->voters[i] >= w->n_members)
            return false;
        for (size_t j = 0; j < i; j++)
            if (w->voters[j] == w->voters[i])
                return false;
    }
    return true;
}

/* Checks one slot of an entry, by itself and against the slots before it. */
static bool slot_ok(const struct wire_ring *w, size_t first, uint32_t slot)
{
    size_t at = first + slot;
    bool exists = w->slot_state[at] != SLOT_NONE;

    if (w->slot_state[at] > SLOT_REPLACING || exists != (w->slot_incarnation[at] != 0))
        return false;
    if (!exists)
        return true;
    if (w->slot_member[at] >= w->n_members || w->slot_incarnation[at] >= w->next_incarnation)
        return false;
    for (size_t i = first; i < at; i++)
        if (w->slot_state[i] != SLOT_NONE && (w->slot_member[i] == w->slot_member[at] ||
                                              w->slot_incarnation[i] == w->slot_incarnation[at]))
            return false;
    return true;
}

static bool placed_ok(const struct wire_ring *w)
{
    for (size_t i = 0; i < w->n_placed; i++)
        if (w->placed[i].partition >= w->n_partitions || w->placed[i].slot >= w->n_slots ||
            (i > 0 && wire_placed_order(&w->placed[i - 1]) >= wire_placed_order(&w->placed[i])))
            return false;
    return w->n_placed <= LIMIT_PLACED_MAX;
}

static bool jobs_ok(const struct wire_ring *w)
{
    for (size_t i = 0; i < w->n_jobs; i++)
        if (w->jobs[i].number <= (i ? w->jobs[i - 1].number : 0) ||
            !text_ok(w->jobs[i].text, 0, LIMIT_JOB_TEXT_BYTES) ||
            !text_ok(w->jobs[i].by, 0, LIMIT_JOB_BY_BYTES) ||
            (i + 1 < w->n_jobs && !wire_job_has_ended(&w->jobs[i])))
            return false;
    if (w->n_jobs > 0 && !wire_job_has_ended(&w->jobs[w->n_jobs - 1]))
        return true;
    for (size_t i = 0; i < w->n_steps; i++) /* the steward's */
        if (w->steps[i].kind != STEP_MOVE ||
            (w->steps[i].partition < wire_ring_n_shared(w) && w->level < LEVEL_PARTITIONS))
            return false;
    return true;
}

bool ring_check_begun(const struct wire_ring *w, const struct wire_step *step)
{
    size_t first = (size_t)step->partition * w->n_slots, at = first + step->slot;

    if (step->kind != STEP_MOVE)
        return w->slot_state[at] == (step->kind == STEP_GROW ? SLOT_JOINING : SLOT_REPLACING) &&
               w->slot_member[at] == step->member && w->slot_incarnation[at] == step->incarnation;
    if (w->slot_state[at] != SLOT_READY || step->incarnation >= w->next_incarnation)
        return false;
    for (size_t i = first; i < first + w->n_slots; i++)
        if (w->slot_state[i] != SLOT_NONE &&
            (w->slot_member[i] == step->member || w->slot_incarnation[i] == step->incarnation))
            return false;
    return true;
}

bool ring_check_step(const struct wire_ring *w, const struct wire_step *step)
{
    return step->kind >= STEP_MOVE && step->kind <= STEP_GROW &&
           step->partition < w->n_partitions && step->slot < w->n_slots &&
           step->member < w->n_members && wire_ring_replicas(w, step->partition) > 0;
}

uint32_t ring_count_slots(const struct wire_ring *w, uint32_t partition, uint32_t state)
{
    uint32_t n = 0;

    for (uint32_t s = 0; s < w->n_slots; s++)
        n += w->slot_state[(size_t)partition * w->n_slots + s] == state;
    return n;
}

bool ring_check_entry(const struct wire_ring *w, uint32_t partition)
{
    size_t first = (size_t)partition * w->n_slots;
    uint32_t n_wanted = wire_ring_replicas(w, partition);

    for (uint32_t s = 0; s < w->n_slots; s++)
        if (!slot_ok(w, first, s))
            return false;
    if (w->fence[partition] == 0 || w->primary[partition] >= w->n_slots)
        return false;
    if (n_wanted == 0)
        return ring_count_slots(w, partition, SLOT_NONE) == w->n_slots;
    return ring_count_slots(w, partition, SLOT_READY) <= n_wanted &&
           w->slot_state[first + w->primary[partition]] == SLOT_READY;
}

bool ring_check_whole(const struct wire_ring *w)
{
    return counts_ok(w) && members_ok(w) && voters_ok(w) && buckets_are_sound(w) && jobs_ok(w) &&
           placed_ok(w) && parked_is_sound(w) && partition_map_are_sound(w) && trash_is_sound(w) &&
           tenant_limits_are_sound(w) && drop_fence_are_sound(w) && write_fence_are_sound(w);
}
