/* ranges: a bucket's partitions as an operator has defined them. Pure.
 *
 * A range is an interval of the bucket without the steward's splits. All the intervals of one
 * tenant, or of a hash bucket, make one range with a number of parts, if they are placed alike.
 */
#ifndef QUOIT_COMMAND_ADMIN_SCHEMA_RANGES_H
#define QUOIT_COMMAND_ADMIN_SCHEMA_RANGES_H

#include "client/command/shared/schema/definition.h"

struct placement {
    const char *tag, *lead; /* "": none */
    uint32_t n_replicas;    /* 0: the cluster's */
    bool is_closed;
};

struct schema_range {
    struct slice low; /* an order key. The range ends at that of the next one */
    struct placement placement;
    bool is_tenant;   /* it has exactly the keys with one first part */
    uint32_t n_parts; /* of a tenant or a whole hash bucket; else 0 */
};

struct ranges {
    struct schema_range *list;
    size_t n; /* 0 for a bucket on the shared ring, and for a time bucket */
};

bool ranges_placement_equal(const struct placement *a, const struct placement *b);
/* True if the order key lies between two hashes, where no key or tenant names it. */
bool range_splits_hashes(const struct definition *d, struct slice low);
/* The key or tenant at which an order key lies, as a change of partitions takes it. */
struct slice range_key(const struct definition *d, struct slice low);

/* These allocate in the arena. False: no memory. */
bool ranges_of(const struct definition *d, struct arena *arena, struct ranges *ret);
/* Sets the intervals of *d. `entries` ascend, and the first has an empty `low`. After a tenant, the
 * placement of the last entry that is no tenant goes on. */
bool ranges_lay_out(struct ranges entries, struct arena *arena, struct definition *d);

#endif
