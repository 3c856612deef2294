/* own_slots: see own_slots.h. */
#include "server/core/seam/core.h"

bool own_slots_is_here(const struct worker *w, const struct ring_slot *slot)
{
    return slot->state == SLOT_READY && slot->node == w->node;
}

uint32_t own_slots_coordinator(const struct worker *w, const struct ring *ring, uint32_t partition)
{
    const struct ring_slot *slots = ring_slots(ring, partition);

    for (uint32_t s = 0; s < ring_wire(ring)->n_slots; s++)
        if (own_slots_is_here(w, &slots[s]))
            return ring_owner(ring, partition, w->n_workers);
    return w->index;
}

static struct own_slot own_slot_of(const struct worker *w, uint32_t partition)
{
    struct own_slot found = {.own = LIMIT_SLOTS_MAX};
    struct ring_entry e;

    if (ring_owner(w->ring, partition, w->n_workers) != w->index)
        return found;
    ring_lookup(w->ring, partition, &e);
    for (uint32_t s = 0; s < e.n_slots; s++) {
        if (e.slots[s].state == SLOT_NONE)
            continue;
        if (e.slots[s].state != SLOT_READY || e.slots[s].node >= WORKER_NODES_MAX)
            return found;
        if (e.slots[s].node == w->node)
            found.own = s & 0x7f;
        if (worker_node_up(w, e.slots[s].node)) {
            found.up |= (uint8_t)(1u << s);
            found.n_up++;
        } else {
            found.down |= (uint8_t)(1u << s);
        }
    }
    while (found.up && !(found.up >> e.primary & 1))
        e.primary = (e.primary + 1) % e.n_slots;
    found.is_first = e.primary == found.own;
    found.fence = e.fence;
    found.n_counted = e.n_counted & 0xf;
    found.slots = found.own < LIMIT_SLOTS_MAX ? ring_slots(w->ring, partition) : NULL;
    return found;
}

void own_slots_update(struct worker *w)
{
    w->n_own_slots = w->ring ? (uint32_t)ring_wire(w->ring)->n_partitions : 0;
    for (uint32_t p = 0; p < w->n_own_slots; p++) {
        w->own_slots[p] = own_slot_of(w, p);
        w->coordinators[p] = (uint8_t)own_slots_coordinator(w, w->ring, p);
    }
}
