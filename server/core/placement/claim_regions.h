/* claim_regions: a claim (claim.h) that spreads over regions first, and over zones within them. */
#ifndef QUOIT_CORE_CLAIM_REGIONS_H
#define QUOIT_CORE_CLAIM_REGIONS_H

#include "server/core/placement/claim.h"

/* As claim_compute. Of `ring`, only has_regions and lead are read; without both, the result is that
 * of claim_compute. Shares are even within each region, and between regions as far as their numbers
 * of replicas allow. */
int claim_regions_compute(const struct wire_ring *ring, const struct claim_input *in,
                          struct arena *arena, struct claim *ret);
/* As claim_violations. A partition that only lacks replicas in the lead's region does not count. */
int claim_regions_violations(const struct wire_ring *ring, const struct claim_input *in,
                             uint32_t *ret);

#endif
