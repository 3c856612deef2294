/* groups: the hash table for GROUP BY, from a group's packed values to its aggregates. Used by
 * partial_result.h. Pure.
 *
 * Users control the values, so the hash is keyed. The groups are also linked in a list, newest
 * first, whose order does not depend on the hash key.
 */
#ifndef QUOIT_PROTO_QUERY_GROUPS_H
#define QUOIT_PROTO_QUERY_GROUPS_H

#include "proto/query/aggregate.h"

struct group {
    struct group *older;
    uint64_t hash;
    struct slice values; /* behind the aggregates */
    union aggregate aggregates[];
};

struct groups {
    uint64_t seed;
    size_t n_aggregates; /* of each group */
    struct group *newest;
    struct group **slots; /* open addressing; at most half are used */
    size_t n, n_slots;
    size_t bytes; /* the memory of the groups, without what their aggregates allocate */
};

/* Finds a group, or adds it with aggregates of zeros. NULL: no memory. */
struct group *groups_get(struct groups *g, struct slice values);
/* Takes the newest group out, for the caller to free; NULL: none is left. Nothing can be found or
 * added afterwards. */
struct group *groups_take(struct groups *g);

#endif
