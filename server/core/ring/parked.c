/* parked: see parked.h. */
#include "server/core/ring/parked.h"

#include "proto/level.h"

void parked_begin(struct wire_member *member, enum wire_parked parked)
{
    member->parked_weight = wire_member_weight(member);
    member->weight = 0;
    member->parked = parked;
    member->comeback = COMEBACK_SHARE;
}

void parked_end(struct wire_member *member)
{
    member->weight = wire_member_weight(member);
    member->parked_weight = 0;
    member->parked = PARKED_NONE;
    member->comeback = COMEBACK_SHARE;
}

uint32_t parked_count_slots(const struct wire_ring *ring, uint32_t member)
{
    uint32_t n = 0;

    for (size_t at = 0; at < (size_t)ring->n_partitions * ring->n_slots; at++)
        n += ring->slot_state[at] != SLOT_NONE && ring->slot_member[at] == member;
    return n;
}

bool parked_is_sound(const struct wire_ring *ring)
{
    bool needs_level = ring->heal_after_ms != 0;

    for (size_t i = 0; i < ring->n_members; i++) {
        const struct wire_member *m = &ring->members[i];

        if (m->parked > PARKED_OUT || m->comeback > COMEBACK_NEVER || m->guard > GUARD_LAST ||
            (m->parked ? m->weight : m->parked_weight) != 0)
            return false;
        needs_level |= m->parked || m->out_ms || m->maintenance_ms || m->guard;
    }
    for (size_t i = 0; i < ring->n_jobs; i++) {
        if (ring->jobs[i].replan > (ring->jobs[i].is_healing ? REPLAN_SHARES : REPLAN_NONE))
            return false;
        needs_level |= ring->jobs[i].is_healing;
    }
    return !needs_level || ring->level >= LEVEL_HEALING;
}
