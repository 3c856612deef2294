/* voters: which members vote on rings.
 *
 * A member is usable if its weight is above 0: the cluster must not depend on a member that is
 * being drained. voters_count and voters_fit_regions give the number of voters. They are taken from
 * the regions in turn, and from the zones within them, so that none holds a majority where that can
 * be avoided. If one region holds most of the shared ring, it gets the odd voter, so that only its
 * loss is fatal. Within a zone, current voters come first, then the lowest ids. The set therefore
 * changes only for a reason, and every node computes the same set, whatever the order of the
 * members.
 *
 * One ring adds or removes at most one voter (register.h says why), so a change passes through even
 * numbers of voters. A voter is added before another is removed, as long as there is room: on the
 * way, the cluster is never weaker than at both ends.
 *
 * Whether a member is up does not affect the wanted set. It affects only the order: members that
 * are up are added first and removed last, so a lost member does not keep the others from voting.
 * But the cluster should not stay at an even number: of two voters both must be up, and four
 * survive no more losses than three.
 */
#include "server/core/ring/voters.h"

#include "proto/base/array.h"
#include "server/core/ring/regions.h"

uint32_t voters_count(size_t n_usable)
{
    return n_usable >= VOTERS_SEVEN_FROM   ? 7
           : n_usable >= VOTERS_FIVE_FROM  ? 5
           : n_usable >= VOTERS_THREE_FROM ? 3
                                           : n_usable > 0;
}

static uint32_t n_in_zone(const struct wire_ring *ring, const uint32_t *chosen, uint32_t n,
                          uint32_t member)
{
    uint32_t in_zone = 0;

    for (uint32_t i = 0; i < n; i++)
        in_zone += slice_equal(ring->members[chosen[i]].zone, ring->members[member].zone);
    return in_zone;
}

static uint32_t n_in_region(const struct wire_ring *ring, const uint32_t *chosen, uint32_t n,
                            uint32_t member)
{
    uint32_t in_region = 0;

    for (uint32_t i = 0; i < n; i++)
        in_region += regions_same(ring, &ring->members[chosen[i]], &ring->members[member]);
    return in_region;
}

/* True if n voters can be chosen so that no region has a majority. */
static bool can_spread(const struct wire_ring *ring, uint32_t n)
{
    uint32_t chosen[LIMIT_VOTERS_MAX] = {0}, k = 0;

    for (uint32_t i = 0; i < ring->n_members && k < n; i++)
        if (ring->members[i].weight > 0 && n_in_region(ring, chosen, k, i) < n / 2)
            chosen[k++] = i;
    return k == n;
}

uint32_t voters_fit_regions(const struct wire_ring *ring, uint32_t n)
{
    for (uint32_t fewer = n; ring->has_regions && fewer > 1; fewer -= 2)
        if (can_spread(ring, fewer))
            return fewer;
    return n;
}

/* major: a member of the region that gets the odd voter, or NULL. */
static bool is_better(const struct wire_ring *ring, const struct wire_member *major,
                      const uint32_t *chosen, uint32_t n, uint32_t a, uint32_t b)
{
    uint32_t region_a = n_in_region(ring, chosen, n, a), region_b = n_in_region(ring, chosen, n, b);
    bool is_major = major && regions_same(ring, major, &ring->members[a]);
    uint32_t zone_a = n_in_zone(ring, chosen, n, a), zone_b = n_in_zone(ring, chosen, n, b);
    bool is_a = array_has_u32(ring->voters, ring->n_voters, a),
         is_b = array_has_u32(ring->voters, ring->n_voters, b);

    if (region_a != region_b)
        return region_a < region_b;
    if (major && is_major != regions_same(ring, major, &ring->members[b]))
        return is_major;
    if (zone_a != zone_b)
        return zone_a < zone_b;
    if (is_a != is_b)
        return is_a;
    return memcmp(ring->members[a].id.b, ring->members[b].id.b, WIRE_ID_BYTES) < 0;
}

static void insert(uint32_t *list, uint32_t n, uint32_t member)
{
    while (n > 0 && list[n - 1] > member) {
        list[n] = list[n - 1];
        n--;
    }
    list[n] = member;
}

uint32_t voters_wanted(const struct wire_ring *ring, uint32_t out[LIMIT_VOTERS_MAX])
{
    const struct wire_member *major = regions_of_majority(ring);
    size_t n_usable = 0;
    uint32_t n;

    for (size_t i = 0; i < ring->n_members; i++)
        n_usable += ring->members[i].weight > 0;
    if (n_usable == 0) { /* no usable member: the current voters stay */
        for (uint32_t i = 0; i < ring->n_voters; i++)
            insert(out, i, ring->voters[i]);
        return (uint32_t)ring->n_voters;
    }
    n = voters_fit_regions(ring, voters_count(n_usable));
    for (uint32_t k = 0; k < n; k++) {
        uint32_t best = UINT32_MAX;

        for (uint32_t i = 0; i < ring->n_members; i++)
            if (ring->members[i].weight > 0 && !array_has_u32(out, k, i) &&
                (best == UINT32_MAX || is_better(ring, major, out, k, i, best)))
                best = i;
        insert(out, k, best);
    }
    return n;
}

static bool can(const bool *can_vote, uint32_t member)
{
    return !can_vote || can_vote[member];
}

struct voters_step voters_next(const struct wire_ring *ring, const bool *can_vote)
{
    uint32_t wanted[LIMIT_VOTERS_MAX], n = voters_wanted(ring, wanted);
    struct voters_step add = {0}, wait = {0}, remove = {0};
    uint32_t n_able = 0;

    for (uint32_t i = n; i-- > 0;) {
        if (array_has_u32(ring->voters, ring->n_voters, wanted[i]))
            continue;
        if (can(can_vote, wanted[i])) {
            add = (struct voters_step){VOTERS_ADD, wanted[i]};
            n_able++;
        } else {
            wait = (struct voters_step){VOTERS_ADD, wanted[i]};
        }
    }
    for (size_t i = 0; i < ring->n_voters; i++)
        if (!array_has_u32(wanted, n, ring->voters[i]) &&
            (remove.move == VOTERS_STAY || can(can_vote, remove.member) ||
             !can(can_vote, ring->voters[i])))
            remove = (struct voters_step){VOTERS_REMOVE, ring->voters[i]};
    if (n_able == 0 || (n_able == 1 && wait.move == VOTERS_ADD && remove.move == VOTERS_STAY &&
                        ring->n_voters % 2 == 1))
        add = wait;
    if (add.move == VOTERS_STAY || ring->n_voters > n || ring->n_voters == LIMIT_VOTERS_MAX)
        return remove;
    return add;
}
