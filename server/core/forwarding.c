/* forwarding: see seam/forwarding.h. */
#include "server/core/seam/forwarding.h"
#include "proto/base/number.h"
#include "proto/wire/decision_list.h"
#include "server/core/batch/batch.h"
#include "server/core/request/coordinator.h"
#include "server/core/request/op.h"
#include "server/core/ring/txn_homes.h"

/* As forwarding_target, but whatever the load. Not inlined: most requests need only a table. */
static __attribute__((noinline)) uint32_t target_in(const struct worker *w, const struct ring *ring,
                                                    const struct wire_request *req,
                                                    uint32_t partition)
{
    struct ring_entry entry;

    /* Admission has judged the bucket by this ring. In the owner's it may be a hidden one. */
    if (!ring_has_bucket(ring, req->key.bucket))
        return w->index;
    ring_lookup(ring, partition, &entry);
    /* A strong write needs only its leader, which is the primary unless that is down. */
    if (op_writes(req->op) && ring_bucket_is_strong(ring, req->key.bucket) &&
        !own_slots_is_here(w, &entry.slots[entry.primary]))
        return w->index;
    return own_slots_coordinator(w, ring, partition);
}

uint32_t forwarding_target(struct worker *w, const struct ring *ring,
                           const struct wire_request *req, struct forwarding_place *ret_place)
{
    struct ring_place place = ring_locate(ring, &req->key);
    uint32_t to;

    *ret_place = (struct forwarding_place){
        .in_ring = place, .ring_epoch = ring == w->ring ? w->ring_epoch : ring_epoch(ring)};
    if (place.partition == RING_CLOSED)
        return w->index;
    if (ring == w->ring && batch_knows_bucket(w, req->key.bucket) &&
        (req->op == OP_GET || !w->batches->bucket.is_strong))
        to = w->coordinators[place.partition];
    else
        to = target_in(w, ring, req, place.partition);
    return to == w->index || coordinator_is_overloaded(w, req) ? w->index : to;
}

void forwarding_charge(struct worker *w, const struct wire_request *req, uint64_t now_ms,
                       uint64_t patience_ms, struct forwarding_charge *ret)
{
    *ret = (struct forwarding_charge){.begun_ms = now_ms,
                                      .patience_ms = (uint32_t)patience_ms,
                                      .bytes = (uint32_t)op_cost_bytes(req),
                                      .is_write = op_writes(req->op)};
    w->ops_used++;
    w->inflight_bytes += ret->bytes;
    if (ret->is_write) {
        w->n_writes++;
        w->write_bytes += ret->bytes;
    }
}

void forwarding_release(struct worker *w, const struct forwarding_charge *charge, uint64_t now_ms)
{
    w->ops_used--;
    w->inflight_bytes -= charge->bytes;
    if (charge->is_write) {
        w->n_writes--;
        w->write_bytes -= charge->bytes;
    }
    admission_ended(charge->is_write ? &w->writes : &w->reads, now_ms, charge->begun_ms,
                    charge->patience_ms);
}

bool forwarding_has_unstamped(const struct worker *w)
{
    return !list_empty(&w->stamping);
}

/* As if that node had as many workers as this one: it may not have told their number yet. */
static struct addr primary_of(const struct worker *w, uint32_t partition)
{
    struct ring_entry entry;

    ring_lookup(w->ring, partition, &entry);
    return (struct addr){.node = entry.slots[entry.primary].node,
                         .worker = ring_owner(w->ring, partition, w->n_workers)};
}

void forwarding_place_decision(const struct worker *w, struct wire_txn_request *txn)
{
    uint32_t only = w->ring ? txn_homes_partition(w->ring, txn) : RING_CLOSED;
    struct addr wanted = {.node = w->node, .worker = w->index};
    uint8_t bytes[DECISION_LIST_BYTES];

    if (only != RING_CLOSED && txn->n_items > 1)
        wanted = primary_of(w, only);
    for (uint32_t n = 0; w->ring && n < DECISION_LIST_TRIES; n++) {
        uint32_t list = decision_list_of(&txn->id);
        struct key key = {.bucket = BUCKET_DECISIONS, .partition = decision_list(list, bytes)};
        struct addr its = primary_of(w, ring_locate(w->ring, &key).partition);

        if (its.node == wanted.node && its.worker == wanted.worker)
            return;
        decision_list_set(&txn->id, list + 1);
    }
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
