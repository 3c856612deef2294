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
 * with a range (plan_index.h).
 *
 * If the records come in the order of ORDER BY (plan_order.h), the plan is a *listing*: its program
 * has no orders, so its rows stream, end at the LIMIT, and have page tokens.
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
#include "proto/query/index_fields.h"

/* A sentence with two names and a path. */
#define SELECT_PLAN_WHY_BYTES 512u
#define SELECT_PLAN_SORTS_ALL "ORDER BY reads every match before the LIMIT applies"
#define SELECT_PLAN_SERVED_ORDERS                                                                  \
    "An index with --order-by can serve one field of one bucket, followed by _key and _sort"
#define SELECT_PLAN_SPLIT_IN                                                                       \
    "Run one query for each value, with = in place of IN: each stops at its LIMIT, and has page "  \
    "tokens"

struct select_plan_order {
    enum {
        SELECT_PLAN_UNORDERED,
        SELECT_PLAN_BY_KEYS,
        SELECT_PLAN_BY_INDEX /* also without ORDER BY; see listing.h */
    } source;
    bool descends, ties_descend;
};

struct select_plan_setting {
    uint32_t level;     /* of the cluster */
    bool is_denied;     /* the index does not serve this user */
    bool reads_archive; /* some pages come from an archive, which has no reverse */
};

/* It points into itself and into its statement, so it must not be moved. */
struct select_plan {
    struct quoit_query query; /* with `match`, for query_init_match; has no token or deadline */
    struct query_match match;
    struct program program; /* the statement's, as it runs on this bucket */
    bool is_empty;          /* no record can match; then the two above are not set */
    /* A record that changes may come from two lookups, or from two places in an ordered index.
     * Nodes then do not fold, but send the records. */
    bool may_repeat;
    struct pushdown pushdown;
    const struct program_instruction *named_by; /* the term that gives the points, or NULL */
    uint16_t *constants;                        /* for each point, its constant of that term */
    char index[LIMIT_NAME_BYTES + 1];           /* "": none */
    char why[SELECT_PLAN_WHY_BYTES];    /* why no index is used, or why there is no plan; or "" */
    char advice[SELECT_PLAN_WHY_BYTES]; /* how a sort could end at its LIMIT; or "" */
    struct select_plan_order order;
    struct index_fields fields; /* of the global index */
    struct index_bound positions[2];
    struct order_room keys, sort_keys;
    struct arena arena;
};

/* Copies what it needs of the bucket. Returns 0, -ERR_NO_MEMORY, or -ERR_REFUSED with `why`.
 * select_plan_deinit accepts a plan that has failed, and a zeroed one. */
int select_plan_make(struct select_plan *plan, const struct statement *s,
                     const struct bucket *bucket, struct select_plan_setting setting);
void select_plan_deinit(struct select_plan *plan);

/* A walk goes on after a record by its keys, which do not find its entry in an ordered index. */
static inline bool select_plan_has_tokens(const struct select_plan *plan)
{
    return !program_folds(&plan->program) &&
           (plan->fields.order.len == 0 || plan->order.source == SELECT_PLAN_BY_INDEX);
}

/* For the planner's files. Makes room for a point for each constant of the term, or for one without
 * a term; NULL: no memory. An empty point is not added. */
struct slice *select_plan_begin_points(struct select_plan *plan,
                                       const struct program_instruction *term);
void select_plan_add_point(struct select_plan *plan, struct slice *points, struct slice point,
                           uint16_t constant);

#endif
