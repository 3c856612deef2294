/* ring_next: may a new ring replace the one that this node holds?
 *
 * Rings are decided elsewhere and arrive over the network. A ring of a higher epoch replaces the
 * held ring, on disk too, so the two are compared first. Numbers that may only grow must not have
 * shrunk, whatever the cause (a bug, a damaged peer, a new decision after a disk was rolled back).
 * Keeping the older ring is always safe: at worst, other nodes refuse requests that are based on
 * it.
 *
 * These may change: members, addresses, voters, primaries, slot states, steps, n_slots, n_replicas
 * and buckets (buckets.h). Partitions may be split; each part is then compared with the partition
 * that it came from. A new incarnation need not be at or above the held ring's next_incarnation: a
 * number may be assigned in one ring and appear in a slot only in a later one.
 *
 * A slot must not return to a former holder: that node lacks the writes made since, and the later
 * holder would delete its copy. Such a ring results from a recovery (register_recover.c) on a node
 * that had missed the last moves. Such a ring may also have an older access value, in which dropped
 * users and revoked keys would be valid again.
 *
 * The row of a bucket's own partition changes its band only for a fact of the new band
 * (floor_facts.h). While it holds the same keys in the same area, under the same fact, it is
 * compared like any partition. Otherwise it was split, merged, dropped or opened: then its fence
 * version and its incarnations are higher, and its area is new, or the one that all its keys had. A
 * recovered ring must neither undo a split, nor bring back a dropped area, nor pass for the drop of
 * a partition that it has never heard of.
 */
#include "server/core/ring/ring.h"

#include "server/core/ring/buckets.h"
#include "server/core/ring/txn_homes.h"

static bool same_space(const struct wire_ring *a, const struct wire_ring *b)
{
    return a->space.seed == b->space.seed &&
           memcmp(a->space.secret, b->space.secret, TOKEN_SECRET_BYTES) == 0;
}

/* One stay of a slot on a node. An incarnation never changes its slot or its node. */
struct residence {
    uint64_t incarnation;
    uint32_t slot;
    const struct wire_id *id;
};

/* Lists the existing slots of a partition, and the target of its MOVE if one has begun. */
static uint32_t list_residences(const struct ring *ring, uint32_t partition,
                                struct residence out[LIMIT_SLOTS_MAX + 1])
{
    const struct wire_member *members = ring_wire(ring)->members;
    const struct ring_move *move = ring_move(ring, partition);
    struct ring_entry e;
    uint32_t n = 0;

    ring_lookup(ring, partition, &e);
    for (uint32_t s = 0; s < e.n_slots; s++)
        if (e.slots[s].state != SLOT_NONE)
            out[n++] =
                (struct residence){e.slots[s].incarnation, s, &members[e.slots[s].member].id};
    if (move)
        out[n++] = (struct residence){move->incarnation, move->slot, &members[move->member].id};
    return n;
}

static bool slots_follow(const struct ring *held, uint32_t old, const struct ring *next,
                         uint32_t partition)
{
    struct residence before[LIMIT_SLOTS_MAX + 1], after[LIMIT_SLOTS_MAX + 1];
    uint32_t n_before = list_residences(held, old, before);
    uint32_t n_after = list_residences(next, partition, after);

    for (uint32_t a = 0; a < n_after; a++)
        for (uint32_t b = 0; b < n_before; b++)
            if (before[b].incarnation == after[a].incarnation &&
                (before[b].slot != after[a].slot || !wire_id_equal(before[b].id, after[a].id)))
                return false;
    return true;
}

static uint64_t loss_epoch(const struct ring *ring, uint32_t partition)
{
    const struct wire_row *row = ring_row(ring, partition);

    return row ? row->loss_epoch : 0;
}

/* True if a slot goes back to an earlier incarnation, or disappears. Each new holder of a slot has
 * a higher incarnation than the one before. Only a JOINING slot may disappear, and those of a
 * home's lost majority, which must not return. */
static bool gives_back(const struct ring *held, uint32_t old, const struct ring *next,
                       uint32_t partition)
{
    bool has_loss = loss_epoch(next, partition) > loss_epoch(held, old);
    struct ring_entry before, after;

    if (loss_epoch(next, partition) < loss_epoch(held, old))
        return true;
    ring_lookup(held, old, &before);
    ring_lookup(next, partition, &after);
    for (uint32_t s = 0; s < before.n_slots; s++) {
        bool is_there = s < after.n_slots && after.slots[s].state != SLOT_NONE;

        if (before.slots[s].state == SLOT_NONE)
            continue;
        if (is_there ? after.slots[s].incarnation < before.slots[s].incarnation
                     : before.slots[s].state != SLOT_JOINING && !has_loss)
            return true;
    }
    return false;
}

#define TEXT_FENCE "a fence version goes backward"

static const char *partition_fault(const struct ring *held, uint32_t old, const struct ring *next,
                                   uint32_t partition)
{
    if (ring_wire(next)->fence[partition] < ring_wire(held)->fence[old])
        return TEXT_FENCE;
    if (!slots_follow(held, old, next, partition))
        return "an incarnation has moved to another slot or node";
    if (gives_back(held, old, next, partition))
        return "slots are with former holders again: was it recovered from an older ring?";
    return NULL;
}

/* ---- rows ---------------------------------------------------------------------------------- */

/* The ends of a row's range name its band, bucket and area too. */
static bool holds_the_same(const struct ring *held, const struct ring *next, uint32_t partition)
{
    struct store_range a = ring_range(held, partition), b = ring_range(next, partition);

    return slice_equal(a.low, b.low) && slice_equal(a.high, b.high) &&
           ring_row(held, partition)->fact == ring_row(next, partition)->fact;
}

/* True if the fact that is named after the row still belongs to the same band, and is not written
 * again once the row has left it. */
static bool keeps_first_fact(const struct wire_row *before, const struct wire_row *after)
{
    if (before->fact)
        return after->fact && after->first_band == before->first_band;
    return (after->fact ? after->first_band : after->band) == before->band;
}

/* True if the fence version has risen by changes of the row, and not just by recoveries. */
static bool has_risen(uint32_t before, uint32_t after)
{
    uint32_t n_changes = (after - before) % RING_FENCE_JUMP;

    return n_changes > 0 && n_changes < RING_FENCE_JUMP / 2;
}

static bool has_only_new_slots(const struct ring *held, const struct ring *next, uint32_t partition)
{
    struct residence after[LIMIT_SLOTS_MAX + 1];
    uint32_t n = list_residences(next, partition, after);

    for (uint32_t i = 0; i < n; i++)
        if (after[i].incarnation < ring_wire(held)->next_incarnation)
            return false;
    return true;
}

/* True if the held ring has all keys of the partition in its area. */
static bool keeps_area(const struct wire_ring *held, const struct ring *next, uint32_t partition)
{
    const struct wire_ring *w = ring_wire(next);
    const struct wire_bound *bound = ring_bound(next, partition), *b;
    struct slice high = wire_bounds_high(w->bounds, w->n_bounds, (size_t)(bound - w->bounds));
    size_t at = wire_bounds_find(held->bounds, held->n_bounds, bound->bucket, bound->low);

    if (at >= held->n_bounds || held->bounds[at].bucket != bound->bucket)
        return false;
    for (b = &held->bounds[at]; b < held->bounds + held->n_bounds && b->bucket == bound->bucket &&
                                (!high.len || slice_compare(b->low, high) < 0);
         b++) {
        const struct wire_row *row = wire_ring_row(held, b->partition);

        if (!row || row->area != ring_row(next, partition)->area ||
            row->band != ring_row(next, partition)->band)
            return false;
    }
    return true;
}

static const char *row_fault(const struct ring *held, const struct ring *next, uint32_t partition)
{
    const struct wire_ring *a = ring_wire(held), *b = ring_wire(next);
    const struct wire_row *row = ring_row(next, partition);
    bool is_known = a->n_rows > 0 && partition < a->n_partitions;

    if (is_known && !keeps_first_fact(ring_row(held, partition), row))
        return "a partition has moved to another band";
    if (is_known && holds_the_same(held, next, partition))
        return partition_fault(held, partition, next, partition);
    if (is_known && b->fence[partition] < a->fence[partition])
        return TEXT_FENCE;
    if (is_known && !has_risen(a->fence[partition], b->fence[partition]))
        return "it misses the split, merge, drop or opening of a partition: was it recovered from "
               "an older ring?";
    /* The held ring may stem from a recovery on the wrong node, and have skipped these numbers. */
    if (b->fence[0] - a->fence[0] >= RING_FENCE_JUMP / 2)
        return NULL;
    if (row->area != 0 && row->area < a->next_area && !keeps_area(a, next, partition))
        return "a new partition has an old area";
    return has_only_new_slots(held, next, partition) ? NULL : "a new partition has an old slot";
}

/* ---- rings --------------------------------------------------------------------------------- */

static const char *table_fault(const struct ring *held, const struct ring *next)
{
    const struct wire_ring *a = ring_wire(held), *b = ring_wire(next);
    uint32_t n_before = wire_ring_n_shared(a), n_shared = wire_ring_n_shared(b);
    const char *fault = NULL;

    if (n_shared < n_before || b->n_rows < a->n_rows)
        return "it has fewer partitions";
    if (n_shared != n_before && a->n_rows > 0)
        return "it gives other numbers to the partitions of buckets";
    if (b->last_fact < a->last_fact)
        return "it lacks facts of partitions: was it recovered from an older ring?";
    if (txn_homes_last(b) < txn_homes_last(a))
        return "it lacks records of transactions: was it recovered from an older ring?";
    if (b->next_area < a->next_area)
        return "its next area goes backward";
    for (uint32_t p = 0; !fault && p < b->n_partitions; p++)
        fault = p < n_shared ? partition_fault(held, p / (n_shared / n_before), next, p)
                             : row_fault(held, next, p);
    return fault;
}

static uint32_t last_job(const struct wire_ring *w)
{
    return w->n_jobs ? w->jobs[w->n_jobs - 1].number : 0;
}

const char *ring_next_fault(const struct ring *held, const struct ring *next)
{
    const struct wire_ring *a = ring_wire(held), *b = ring_wire(next);
    const char *fault;

    if (!wire_id_equal(&a->cluster_id, &b->cluster_id))
        return "it is another cluster's";
    if (b->epoch <= a->epoch)
        return "it is not newer";
    if (!same_space(a, b))
        return "it places keys by other tokens";
    if (b->next_incarnation < a->next_incarnation)
        return "its next incarnation number goes backward";
    if (last_job(b) < last_job(a))
        return "its jobs' numbers go backward";
    if (b->level < a->level)
        return "its level goes backward";
    if (ring_access_changes(next) < ring_access_changes(held) || (a->access.len && !b->access.len))
        return "it lacks changes of users and permissions: was it recovered from an older ring?";
    fault = table_fault(held, next);
    return fault ? fault : buckets_next_fault(a, b);
}
