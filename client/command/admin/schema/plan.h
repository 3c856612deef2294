/* plan: the steps that give a cluster the schema of a file. Pure.
 *
 * What the file does not name is kept: buckets, indexes, limits, roles, tenants and pins. Within
 * a bucket, limit or role that it names, a missing property means the default. A step is *risky* if
 * it deletes data sooner, moves pinned data or revokes a permission.
 */
#ifndef QUOIT_COMMAND_ADMIN_SCHEMA_PLAN_H
#define QUOIT_COMMAND_ADMIN_SCHEMA_PLAN_H

#include "client/command/admin/schema/schema.h"

enum step_kind {
    STEP_CREATE,
    STEP_TTL,
    STEP_FEED,
    STEP_REDIS,
    STEP_POLICY,
    STEP_PARTITIONS,
    STEP_INDEX,
    STEP_LIMIT,
    STEP_ROLE,
    /* These two only have a text. */
    STEP_KEPT,
    STEP_REFUSED
};

struct step {
    struct step *next;
    enum step_kind kind;
    const char *text; /* safe for a terminal */
    const char *risk; /* why it needs --yes; NULL: it does not */
    struct schema_bucket *bucket;
    union {
        uint32_t policy_fields;
        struct quoit_edit edit; /* without its bucket */
        const struct quoit_index *index;
        const struct quoit_limit *limit;
        struct {
            const struct saved_role *role, *held; /* `held` may be NULL */
        };
    };
};

struct schema_plan {
    struct step *first, **end;
    struct arena *arena;
    size_t n_new_buckets, n_new_partitions; /* a global index takes a bucket too */
    bool has_failed;                        /* no memory */
    struct step spare;
};

/* Allocates in the arena of `wanted`, and gives its buckets the ids that they have `there`. */
void schema_plan_make(struct schema *wanted, const struct schema *there,
                      const struct quoit_status *status, struct schema_plan *ret);

#endif
