/* txn_homes: see txn_homes.h. */
#include "server/core/ring/txn_homes.h"

#include "proto/level.h"

const struct wire_policy txn_homes_policy = {.is_manual = true};

size_t txn_homes_bound(const struct wire_ring *ring, uint32_t home)
{
    uint8_t low = (uint8_t)home;

    return wire_bounds_find(ring->bounds, ring->n_bounds, BUCKET_HOMES, slice_of(&low, 1));
}

size_t txn_homes_n_bounds(const struct wire_ring *ring)
{
    if (ring->n_bounds == 0 || ring->bounds[0].bucket != BUCKET_HOMES)
        return 0;
    return txn_homes_bound(ring, UINT8_MAX) + 1;
}

bool txn_homes_are_sound(const struct wire_ring *ring)
{
    size_t n = txn_homes_n_bounds(ring);
    uint32_t home = 0;

    if (n == 0)
        return true;
    for (size_t i = 1; i < n; i++) {
        const struct wire_bound *b = &ring->bounds[i];

        home += b->low.len == 1;
        if (b->low.data[0] != home || (b->partition == 0) != (i + 1 == n) ||
            (b->partition && wire_own_row(ring, b->partition)->waits_for))
            return false;
    }
    return ring->level >= LEVEL_REGIONS && ring->bounds[0].partition == 0 &&
           ring->bounds[n - 1].low.len == 1 && home <= TXN_HOMES_MAX + 1;
}

uint32_t txn_homes_last(const struct wire_ring *ring)
{
    size_t n = txn_homes_n_bounds(ring);

    return n > 0 ? ring->bounds[n - 1].low.data[0] - 1u : 0;
}

const struct wire_row *txn_homes_row(const struct wire_ring *ring, uint32_t home)
{
    return wire_own_row(ring, ring->bounds[txn_homes_bound(ring, home)].partition);
}

bool txn_homes_have(const struct wire_ring *ring, uint32_t partition)
{
    size_t n = partition < wire_ring_n_shared(ring) ? 0 : txn_homes_n_bounds(ring);

    for (size_t i = 0; i < n; i++)
        if (ring->bounds[i].partition == partition)
            return true;
    return false;
}

uint32_t txn_homes_find(const struct wire_ring *ring, const struct wire_row *row)
{
    size_t n = row && row->tag.len + row->lead.len > 0 ? txn_homes_n_bounds(ring) : 0;

    for (size_t i = 1; i + 1 < n; i++) {
        const struct wire_bound *b = &ring->bounds[i];

        if (b->low.len == 1 && slice_equal(wire_own_row(ring, b->partition)->tag, row->tag) &&
            slice_equal(wire_own_row(ring, b->partition)->lead, row->lead))
            return b->low.data[0];
    }
    return 0;
}

/* Keys with one pin stay on its nodes, whatever their leads. */
static bool share_home(const struct wire_row *a, const struct wire_row *b)
{
    return slice_equal(a->tag, b->tag) && (a->tag.len > 0 || slice_equal(a->lead, b->lead));
}

/* A read-only transaction needs a home too: its careful pass leaves intents. */
uint32_t txn_homes_choose(const struct ring *ring, const struct wire_txn_request *txn)
{
    const struct wire_row *first = NULL;
    bool writes = wire_txn_writes(txn);

    if (txn_homes_n_bounds(ring_wire(ring)) == 0)
        return 0;
    for (size_t i = 0; i < txn->n_items; i++) {
        const struct key *key = &txn->items[i].key;
        uint32_t p;

        if (writes && !update_kind_writes(txn->items[i].update.kind))
            continue;
        p = bucket_is_own(key->bucket) ? ring_locate(ring, key).partition : RING_CLOSED;
        if (p == RING_CLOSED || (first && !share_home(first, ring_row(ring, p))))
            return 0;
        first = first ? first : ring_row(ring, p);
    }
    return txn_homes_find(ring_wire(ring), first);
}

uint32_t txn_homes_partition(const struct ring *ring, const struct wire_txn_request *txn)
{
    uint32_t partition = RING_CLOSED;

    for (size_t i = 0; i < txn->n_items; i++) {
        const struct key *key = &txn->items[i].key;
        uint32_t its =
            ring_has_bucket(ring, key->bucket) ? ring_locate(ring, key).partition : RING_CLOSED;

        if (its == RING_CLOSED || (i > 0 && its != partition))
            return RING_CLOSED;
        partition = its;
    }
    return partition;
}
