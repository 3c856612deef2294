/* parked: members that are out or spare, and maintenance. Pure.
 *
 * A parked member has the weight 0, so no replica moves to it and it gets no vote. Unlike a
 * member that is being drained, it stays in the ring, which remembers its weight. A member that is
 * out can still hold replicas, also of new partitions that no other member fits.
 */
#ifndef QUOIT_CORE_PARKED_H
#define QUOIT_CORE_PARKED_H

#include "proto/wire/wire.h"

void parked_begin(struct wire_member *member, enum wire_parked parked);
/* Gives the member its weight back. Does nothing if it is not parked. */
void parked_end(struct wire_member *member);

/* The member's slots in any state. It scans the table. */
uint32_t parked_count_slots(const struct wire_ring *ring, uint32_t member);

/* True if the member is parked and holds nothing, so that it is not missed while it is down. */
static inline bool parked_is_idle(const struct wire_ring *ring, uint32_t member)
{
    return ring->members[member].parked && parked_count_slots(ring, member) == 0;
}

static inline bool parked_in_maintenance(const struct wire_member *member, uint64_t wall_ms)
{
    return wall_ms < member->maintenance_ms;
}

/* Checks the fields of self-healing in the ring, its members and its jobs. */
bool parked_is_sound(const struct wire_ring *ring);

#endif
