/* apply: see apply.h. */
#include "client/command/shared/schema/apply.h"

#include "proto/wire/wire_access.h"

#define PLAN_TRIES_MAX 8u /* the steward may change the ring between a plan and its commit */

static bool interferes(const struct quoit_plan *plan)
{
    bool removes = false;

    for (size_t i = 0; i < plan->n_shares; i++)
        removes |= plan->shares[i].leaving && plan->shares[i].slots_after == 0;
    return !plan->is_at_once && (plan->replaces || removes);
}

static int plan_and_commit(struct quoit *q, const struct quoit_edit *edits, size_t n_edits,
                           bool is_alone, struct quoit_result *ret)
{
    ret->code = -QUOIT_ERR_STALE_PLAN;
    for (unsigned n = 0; n < PLAN_TRIES_MAX && ret->code == -QUOIT_ERR_STALE_PLAN; n++) {
        if (quoit_plan_edits(q, edits, n_edits, 0, NULL, ret) < 0)
            continue;
        if (is_alone && interferes(ret->plan)) {
            ret->code = -QUOIT_ERR_REFUSED;
            ret->text = "another job is moving data or draining a node: try again when it has "
                        "ended. `quoit admin jobs` shows it";
        } else {
            quoit_plan_edits(q, edits, n_edits, ret->plan->epoch, NULL, ret);
        }
    }
    return ret->code;
}

int apply_edits(struct quoit *q, const struct quoit_edit *edits, size_t n_edits,
                struct quoit_result *ret)
{
    return plan_and_commit(q, edits, n_edits, false, ret);
}

int apply_edits_alone(struct quoit *q, const struct quoit_edit *edits, size_t n_edits,
                      struct quoit_result *ret)
{
    return plan_and_commit(q, edits, n_edits, true, ret);
}

int apply_access(struct quoit *q, enum quoit_access_order what, struct quoit_access_change change,
                 struct quoit_result *ret)
{
    change.size = sizeof(change);
    return quoit_access(q, what, &change, NULL, NULL, ret);
}

int apply_role(struct quoit *q, const struct quoit_role *held, struct quoit_access_change wanted,
               struct quoit_result *ret)
{
    struct quoit_grant surplus[ACCESS_ROLE_GRANTS_MAX];
    struct quoit_access_change less = {.name = wanted.name, .grants = surplus};

    for (size_t i = 0; i < held->n_grants; i++) {
        struct quoit_grant g = held->grants[i];

        for (const struct quoit_grant *w = wanted.grants; w < wanted.grants + wanted.n_grants; w++)
            if (w->bucket == g.bucket &&
                slice_equal(slice_of(w->prefix, w->prefix_len), slice_of(g.prefix, g.prefix_len)))
                g.rights &= ~w->rights;
        if (g.rights)
            surplus[less.n_grants++] = g;
    }
    if (less.n_grants > 0 && apply_access(q, QUOIT_ACCESS_ROLE_REVOKE, less, ret) < 0)
        return ret->code;
    return wanted.n_grants > 0 ? apply_access(q, QUOIT_ACCESS_ROLE_GRANT, wanted, ret) : 0;
}

int apply_user(struct quoit *q, const struct quoit_user *held, struct quoit_access_change wanted,
               struct quoit_result *ret)
{
    const char *surplus[ACCESS_USER_ROLES_MAX];
    struct quoit_access_change less = {.name = wanted.name, .roles = surplus};

    for (size_t i = 0; i < held->n_roles; i++) {
        bool is_wanted = false;

        for (size_t k = 0; k < wanted.n_roles; k++)
            is_wanted |= !strcmp(wanted.roles[k], held->roles[i]);
        if (!is_wanted)
            surplus[less.n_roles++] = held->roles[i];
    }
    if ((less.n_roles > 0 && apply_access(q, QUOIT_ACCESS_USER_REVOKE, less, ret) < 0) ||
        (wanted.hash && apply_access(q, QUOIT_ACCESS_USER_PASSWORD, wanted, ret) < 0) ||
        apply_access(q, QUOIT_ACCESS_USER_LIMIT, wanted, ret) < 0)
        return ret->code;
    return wanted.n_roles > 0 ? apply_access(q, QUOIT_ACCESS_USER_GRANT, wanted, ret) : 0;
}
