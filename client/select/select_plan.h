/* select_plan: the query planner: chooses which records of a bucket to read, and through which
 * index. Pure.
 *
 * A plan only narrows what is read; the whole condition is evaluated on all of it. So a plan is
 * correct as long as it excludes no match. In a range or list bucket it reads only the key
 * ranges that the whole condition allows (key_ranges.h). All else follows from the top-level
 * conjuncts, or *terms* (proto/query/program_terms.h).
 *
 *     term                          reads
 *     _key = or IN                  those keys, each as a partition of the walk
 *     _key LIKE                     that prefix
 *     a comparison or LIKE on _sort those sort keys
 *     = or IN, a named global index the entries of those values, each as a partition of the walk
 *
 * The local index is the one named in the query, else the first with an equality, else the first
 * with a range.
 *
 * In a query of the bucket `users`, `users.age` usually means the field `age`. But if the bucket
 * has an index on a field below `users`, its records do have such a member, so paths are taken
 * literally.
 */
#ifndef QUOIT_CLIENT_SELECT_SELECT_PLAN_H
#define QUOIT_CLIENT_SELECT_SELECT_PLAN_H

#include "client/library/scan/query_args.h"
#include "client/select/pushdown.h"
#include "client/select/statement.h"
#include "proto/query/index_value.h"

/* A sentence with two names and a path. */
#define SELECT_PLAN_WHY_BYTES 512u

/* It points into itself and into its statement, so it must not be moved. */
struct select_plan {
    struct quoit_query query; /* with `match`, for query_init_match; has no token or deadline */
    struct query_match match;
    struct program program; /* the statement's, as it runs on this bucket */
    bool is_empty;          /* no record can match; then the two above are not set */
    /* One record may come from two lookups. Nodes then do not fold, but send the records. */
    bool may_repeat;
    struct pushdown pushdown;
    const struct program_instruction *named_by; /* the term that gives the points, or NULL */
    uint16_t *constants;                        /* for each point, its constant of that term */
    char index[LIMIT_NAME_BYTES + 1];           /* "": none */
    char why[SELECT_PLAN_WHY_BYTES]; /* why no index is used, or why there is no plan; or "" */
    struct order_room keys, sort_keys;
    struct arena arena;
};

/* Copies what it needs of the bucket. is_served: false if the user may not read all of it. level:
 * of the cluster. Returns 0, -ERR_NO_MEMORY, or -ERR_REFUSED with `why`. select_plan_deinit accepts
 * a plan that has failed, and a zeroed one. */
int select_plan_make(struct select_plan *plan, const struct statement *s,
                     const struct bucket *bucket, bool is_served, uint32_t level);
void select_plan_deinit(struct select_plan *plan);

#endif
