/* ring_limits: see ring_limits.h. */
#include "server/core/value/ring_limits.h"

#include "proto/level.h"
#include "server/core/value/buckets.h"

#include <stdlib.h>

static int compare_subjects(const void *a, const void *b)
{
    const struct wire_limit *x = a, *y = b;

    if (x->bucket != y->bucket)
        return x->bucket < y->bucket ? -1 : 1;
    return x->bucket ? slice_compare(x->first_part, y->first_part)
                     : slice_compare(x->user, y->user);
}

const struct wire_limit *ring_limits_find(const struct wire_ring *ring,
                                          const struct wire_limit *subject)
{
    if (ring->n_limits == 0)
        return NULL;
    return bsearch(subject, ring->limits, ring->n_limits, sizeof(*subject), compare_subjects);
}

bool ring_limits_are_sound(const struct wire_ring *ring)
{
    if (ring->n_limits > (ring->level < LEVEL_LIMITS ? 0 : LIMIT_LIMITS_MAX))
        return false;
    for (size_t i = 0; i < ring->n_limits; i++) {
        const struct wire_limit *l = &ring->limits[i];

        if (l->id == 0 || wire_limit_fault(l) || (i > 0 && compare_subjects(l - 1, l) >= 0) ||
            (l->bucket && buckets_find(ring, l->bucket) < 0))
            return false;
    }
    return true;
}
