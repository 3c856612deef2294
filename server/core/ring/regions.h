/* regions: the regions of a ring's members, and what the loss of each would stop. Pure.
 *
 * Releases before level 6 took a slash in a zone name for an ordinary character. So placement uses
 * regions only if the ring has `has_regions`, which a new cluster has from its first ring, and an
 * older one gets by an operator's plan (../placement/plan_regions.c). Without that flag it treats
 * each zone as a region. Reports always go by the names.
 */
#ifndef QUOIT_CORE_REGIONS_H
#define QUOIT_CORE_REGIONS_H

#include "proto/region.h"
#include "proto/wire/wire.h"

/* The member's region for placement. Here and below, members need not be the ring's own. */
static inline struct slice regions_of(const struct wire_ring *ring,
                                      const struct wire_member *member)
{
    return ring->has_regions ? region_of_zone(member->zone) : member->zone;
}

static inline bool regions_same(const struct wire_ring *ring, const struct wire_member *a,
                                const struct wire_member *b)
{
    return slice_equal(regions_of(ring, a), regions_of(ring, b));
}

/* True if some zone names a region. */
bool regions_are_named(const struct wire_member *members, size_t n);
/* True if, besides that, the members lie in at least two regions. */
bool regions_are_several(const struct wire_member *members, size_t n);

/* A member of the region in which all usable members that match the lead lie. NULL: none matches,
 * or they lie in several regions. */
const struct wire_member *regions_of_lead(const struct wire_ring *ring,
                                          const struct wire_member *members, size_t n,
                                          struct slice lead);
/* A member of the region that holds more than half of the shared ring's slots. NULL: there is no
 * such region, or the ring does not use regions. */
const struct wire_member *regions_of_majority(const struct wire_ring *ring);

/* Lists the regions by name; none unless regions_are_several. The names are borrowed from the ring.
 * The homes of transactions are not counted, as users do not see them. Returns 0 or
 * -ERR_NO_MEMORY. */
int regions_list_losses(const struct wire_ring *ring, struct arena *arena,
                        const struct wire_region_loss **ret, size_t *ret_n);

#endif
