/* forwarding: see seam/forwarding.h. */
#include "server/core/seam/forwarding.h"
#include "proto/base/number.h"
#include "server/core/request/coordinator.h"

static bool is_here(const struct worker *w, const struct ring_slot *slot)
{
    return slot->state == SLOT_READY && slot->node == w->node;
}

static bool has_replica(const struct worker *w, const struct ring_entry *entry)
{
    for (uint32_t s = 0; s < entry->n_slots; s++)
        if (is_here(w, &entry->slots[s]))
            return true;
    return false;
}

uint32_t forwarding_target(const struct worker *w, const struct ring *ring,
                           const struct wire_request *req, uint64_t *ret_token)
{
    struct ring_place place = ring_locate(ring, &req->key);
    uint32_t partition = place.partition, owner;
    struct ring_entry entry;

    *ret_token = place.token;
    if (partition == RING_CLOSED)
        return w->index;
    owner = ring_owner(ring, partition, w->n_workers);
    /* Admission has judged the bucket by this ring. In the owner's it may be a hidden one. */
    if (owner == w->index || !ring_has_bucket(ring, req->key.bucket))
        return w->index;
    ring_lookup(ring, partition, &entry);
    /* A strong write needs only its leader, which is the primary unless that is down. */
    if (op_writes(req->op) && ring_bucket_is_strong(ring, req->key.bucket))
        return is_here(w, &entry.slots[entry.primary]) ? owner : w->index;
    return has_replica(w, &entry) ? owner : w->index;
}

bool forwarding_is_overloaded(struct worker *w, const struct wire_request *req)
{
    return coordinator_is_overloaded(w, req);
}

bool forwarding_has_unstamped(const struct worker *w)
{
    return !list_empty(&w->stamping);
}

struct forwarding_clock forwarding_clock_of(const struct worker *w)
{
    return (struct forwarding_clock){.hlc = w->clock.last, .bound_ms = w->clock.bound_ms};
}

void forwarding_clock_adopt(struct worker *w, struct forwarding_clock theirs, uint64_t now_ms,
                            uint64_t wall_ms)
{
    w->clock.bound_ms = max_u64(w->clock.bound_ms, theirs.bound_ms);
    if (theirs.hlc <= w->clock.last)
        return;
    clock_look(&w->clock, now_ms, wall_ms);
    clock_adopt(&w->clock, wall_ms, theirs.hlc);
}

void forwarding_set_stopping(struct worker *w, bool is_stopping)
{
    w->stopping = is_stopping;
}
