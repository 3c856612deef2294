/* own_slots: what gets and puts need to know of a partition that this worker serves. Private to
 * server/core.
 *
 * It follows from the ring and from which nodes are up, and is computed when those change instead
 * of for each request. Only the plain case is described: this worker owns the partition, its slot
 * is READY, and no slot is being filled. For any other, the caller asks the ring.
 */
#ifndef QUOIT_CORE_OWN_SLOTS_H
#define QUOIT_CORE_OWN_SLOTS_H

#include "server/core/ring/ring.h"

struct own_slot {
    const struct ring_slot *slots; /* all of the partition, in worker.ring; NULL: it is not plain */
    uint32_t fence;
    uint8_t own : 7;   /* index of this worker's */
    bool is_first : 1; /* from the primary on, no slot before it is reachable */
    uint8_t up, down;  /* a bit for each READY slot that is reachable, and that is not */
    uint8_t n_up : 4, n_counted : 4;
};

_Static_assert(LIMIT_SLOTS_MAX <= 8, "a mask has a bit for each slot");

struct worker;

/* Call when worker.ring or worker_node_up has changed. */
void own_slots_update(struct worker *w);
/* True for a READY slot of this node. */
bool own_slots_is_here(const struct worker *w, const struct ring_slot *slot);
/* The partition's owner among the workers if this node has such a slot of it; otherwise w. */
uint32_t own_slots_coordinator(const struct worker *w, const struct ring *ring, uint32_t partition);

static inline struct wire_replica own_slot_replica(const struct own_slot *s, uint32_t partition,
                                                   uint32_t slot)
{
    return (struct wire_replica){.partition = partition,
                                 .slot = slot,
                                 .incarnation = s->slots[slot].incarnation,
                                 .fence = s->fence};
}

/* True if a message names this worker's slot as the ring has it. s may be NULL. */
static inline bool own_slot_is(const struct own_slot *s, const struct wire_replica *r)
{
    return s && r->slot == s->own && r->fence == s->fence &&
           r->incarnation == s->slots[s->own].incarnation;
}

#endif
