/* regions: see regions.h. */
#include "server/core/ring/regions.h"

#include "proto/base/array.h"
#include "server/core/ring/lead.h"
#include "server/core/ring/txn_homes.h"

#include <stdlib.h>

bool regions_are_named(const struct wire_member *members, size_t n)
{
    for (size_t i = 0; i < n; i++)
        if (region_of_zone(members[i].zone).len < members[i].zone.len)
            return true;
    return false;
}

bool regions_are_several(const struct wire_member *members, size_t n)
{
    for (size_t i = 1; i < n; i++)
        if (!slice_equal(region_of_zone(members[i].zone), region_of_zone(members[0].zone)))
            return regions_are_named(members, n);
    return false;
}

const struct wire_member *regions_of_lead(const struct wire_ring *ring,
                                          const struct wire_member *members, size_t n,
                                          struct slice lead)
{
    const struct wire_member *found = NULL;

    for (size_t i = 0; i < n; i++) {
        if (members[i].weight == 0 || !lead_matches(&members[i], lead))
            continue;
        if (found && !regions_same(ring, found, &members[i]))
            return NULL;
        found = &members[i];
    }
    return found;
}

/* The majority vote of Boyer and Moore, with each member's slots as its votes. */
const struct wire_member *regions_of_majority(const struct wire_ring *ring)
{
    int32_t n_slots[LIMIT_MEMBERS_MAX] = {0}, margin = 0;
    const struct wire_member *ahead = ring->members;

    if (!ring->has_regions)
        return NULL;
    for (size_t at = 0; at < (size_t)wire_ring_n_shared(ring) * ring->n_slots; at++)
        if (ring->slot_state[at] != SLOT_NONE)
            n_slots[ring->slot_member[at]]++;
    for (size_t i = 0; i < ring->n_members; i++) {
        margin += regions_same(ring, ahead, &ring->members[i]) ? n_slots[i] : -n_slots[i];
        ahead = margin < 0 ? &ring->members[i] : ahead;
        margin = abs(margin);
    }
    margin = 0;
    for (size_t i = 0; i < ring->n_members; i++)
        margin += regions_same(ring, ahead, &ring->members[i]) ? n_slots[i] : -n_slots[i];
    return margin > 0 ? ahead : NULL;
}

/* ---- losses -------------------------------------------------------------------------------- */

struct losses {
    struct wire_region_loss *list;
    size_t n;
    uint32_t region[LIMIT_MEMBERS_MAX]; /* per member: an index into the list */
};

static void name_regions(const struct wire_ring *ring, struct losses *l)
{
    for (size_t i = 0; i < ring->n_members; i++) {
        struct slice name = region_of_zone(ring->members[i].zone);

        while (l->region[i] < l->n && !slice_equal(l->list[l->region[i]].region, name))
            l->region[i]++;
        if (l->region[i] == l->n)
            l->list[l->n++] = (struct wire_region_loss){.region = name};
    }
}

static uint32_t count_outside(const uint32_t *regions, size_t n, uint32_t region)
{
    uint32_t n_outside = 0;

    for (size_t i = 0; i < n; i++)
        n_outside += regions[i] != region;
    return n_outside;
}

/* A REPLACING slot counts in the size of a majority, but has no copy yet. */
static void count_partition(const struct wire_ring *ring, uint32_t partition, struct losses *l)
{
    const struct wire_row *row = wire_ring_row(ring, partition);
    uint32_t regions[LIMIT_SLOTS_MAX], n_ready = 0, n_replacing = 0;
    size_t first = (size_t)partition * ring->n_slots;

    for (size_t at = first; at < first + ring->n_slots; at++) {
        n_replacing += ring->slot_state[at] == SLOT_REPLACING;
        if (ring->slot_state[at] == SLOT_READY)
            regions[n_ready++] = l->region[ring->slot_member[at]];
    }
    for (uint32_t k = 0; k < n_ready; k++) {
        uint32_t n_left = count_outside(regions, n_ready, regions[k]);

        if (array_has_u32(regions, k, regions[k]) || n_left > (n_ready + n_replacing) / 2)
            continue;
        l->list[regions[k]].n_no_quorum++;
        l->list[regions[k]].n_no_replica += n_left == 0;
        l->list[regions[k]].n_pinned += row && row->tag.len > 0;
    }
}

static int compare_losses(const void *a, const void *b)
{
    const struct wire_region_loss *x = a, *y = b;

    return slice_compare(x->region, y->region);
}

int regions_list_losses(const struct wire_ring *ring, struct arena *arena,
                        const struct wire_region_loss **ret, size_t *ret_n)
{
    uint32_t of_voters[LIMIT_VOTERS_MAX];
    struct losses l = {0};

    if (regions_are_several(ring->members, ring->n_members)) {
        l.list = arena_alloc(arena, ring->n_members * sizeof(*l.list));
        if (!l.list)
            return -ERR_NO_MEMORY;
        name_regions(ring, &l);
        for (uint32_t p = 0; p < wire_ring_n_shared(ring); p++)
            count_partition(ring, p, &l);
        for (size_t i = txn_homes_n_bounds(ring); i < ring->n_bounds; i++)
            if (ring->bounds[i].partition)
                count_partition(ring, ring->bounds[i].partition, &l);
        for (size_t i = 0; i < ring->n_voters; i++)
            of_voters[i] = l.region[ring->voters[i]];
        for (uint32_t r = 0; r < l.n; r++)
            l.list[r].stops_voters =
                count_outside(of_voters, ring->n_voters, r) <= ring->n_voters / 2;
        qsort(l.list, l.n, sizeof(*l.list), compare_losses);
    }
    *ret = l.list;
    *ret_n = l.n;
    return 0;
}
