/* access_change_roles: changes to roles and their grants.
 *
 * A role has one grant per pair of bucket and key prefix. GRANT adds permissions to that grant and
 * REVOKE removes them. Grants are purely additive, so a narrower prefix cannot be excluded from a
 * wider one. A REVOKE is therefore refused if it would remove nothing even though the role has the
 * permission for some of those keys.
 */
#include "proto/base/array.h"
#include "server/core/access/access.h"
#include "server/core/access/access_edit.h"

bool access_role_is_built_in(struct slice name)
{
    size_t n;
    const struct wire_role *roles = access_built_in_roles(&n);

    for (size_t i = 0; i < n; i++)
        if (slice_equal(roles[i].name, name))
            return true;
    return false;
}

static struct wire_role *find_role(const struct access_edit *e, struct slice name)
{
    size_t at = access_edit_role_at(e, name);

    return at < e->next.n_roles && slice_equal(e->roles[at].name, name) ? &e->roles[at] : NULL;
}

bool access_role_exists(const struct access_edit *e, struct slice name)
{
    return access_role_is_built_in(name) || find_role(e, name);
}

/* ---- grants -------------------------------------------------------------------------------- */

/* The index of the role's grant for the same bucket and prefix; n_grants: there is none. */
static size_t grant_at(const struct wire_role *role, const struct wire_grant *g)
{
    size_t at = 0;

    while (at < role->n_grants && (role->grants[at].bucket != g->bucket ||
                                   !slice_equal(role->grants[at].prefix, g->prefix)))
        at++;
    return at;
}

static int grant(struct access_edit *e, struct wire_role *role, const struct wire_role *order)
{
    struct wire_grant *grants =
        access_edit_copy(e, role->grants, role->n_grants, order->n_grants, sizeof(*grants));
    bool changes = false;

    if (!grants)
        return -ERR_NO_MEMORY;
    role->grants = grants;
    for (size_t i = 0; i < order->n_grants; i++) {
        const struct wire_grant *g = &order->grants[i];
        size_t at = grant_at(role, g);
        int at_bucket = array_search_u32(e->ring->buckets, e->ring->n_buckets, g->bucket);

        if (g->bucket && at_bucket < 0)
            return access_edit_refuse(e, ERR_UNKNOWN_BUCKET,
                                      "there is no bucket with id %u: `quoit admin bucket list` "
                                      "shows the buckets",
                                      g->bucket);
        if (at_bucket >= 0 && wire_ring_bucket(e->ring, (size_t)at_bucket).base)
            return access_edit_refuse(e, ERR_UNKNOWN_BUCKET,
                                      "bucket %u holds the entries of a global index: grant "
                                      "permissions on the indexed bucket",
                                      g->bucket);
        if (at == role->n_grants)
            grants[role->n_grants++] = (struct wire_grant){0, g->bucket, g->prefix};
        changes |= (g->rights & ~grants[at].rights) != 0;
        grants[at].rights |= g->rights;
    }
    if (role->n_grants > ACCESS_ROLE_GRANTS_MAX)
        return access_edit_refuse(e, ERR_REFUSED,
                                  "a role has at most %u grants: revoke one first, or add another "
                                  "role",
                                  ACCESS_ROLE_GRANTS_MAX);
    return changes ? ACCESS_TO_CHANGE : 0;
}

/* True if both grants give some right for some key. */
static bool overlap(const struct wire_grant *a, const struct wire_grant *b)
{
    size_t len = a->prefix.len < b->prefix.len ? a->prefix.len : b->prefix.len;

    return a->rights & b->rights && (!a->bucket || !b->bucket || a->bucket == b->bucket) &&
           slice_equal(slice_of(a->prefix.data, len), slice_of(b->prefix.data, len));
}

/* True if the role has one of the rights by other grants only. */
static bool has_it_otherwise(const struct wire_role *role, const struct wire_grant *g)
{
    size_t at = grant_at(role, g);
    struct wire_grant rest = *g;

    rest.rights &= at < role->n_grants ? ~role->grants[at].rights : RIGHTS_ALL;
    for (size_t i = 0; i < role->n_grants; i++)
        if (overlap(&role->grants[i], &rest))
            return true;
    return false;
}

static int revoke(struct access_edit *e, struct wire_role *role, const struct wire_role *order)
{
    const struct wire_role before = *role;
    struct wire_grant *grants =
        access_edit_copy(e, role->grants, role->n_grants, 0, sizeof(*grants));
    bool changes = false;

    if (!grants)
        return -ERR_NO_MEMORY;
    role->grants = grants;
    for (size_t i = 0; i < order->n_grants; i++) {
        const struct wire_grant *g = &order->grants[i];
        size_t at = grant_at(role, g);

        if (has_it_otherwise(&before, g))
            return access_edit_refuse(
                e, ERR_REFUSED,
                "role %.*s has that permission through a grant with another bucket or prefix: "
                "revoke it as `quoit admin role list` shows it",
                ACCESS_NAME(role->name));
        if (at == role->n_grants)
            continue;
        changes |= (grants[at].rights & g->rights) != 0;
        grants[at].rights &= ~g->rights;
        if (grants[at].rights == 0)
            access_edit_remove(grants, &role->n_grants, sizeof(*grants), at);
    }
    return changes ? ACCESS_TO_CHANGE : 0;
}

/* ---- roles --------------------------------------------------------------------------------- */

static bool same_grants(const struct wire_role *a, const struct wire_role *b)
{
    for (size_t i = 0; i < a->n_grants; i++) {
        size_t at = grant_at(b, &a->grants[i]);

        if (at == b->n_grants || b->grants[at].rights != a->grants[i].rights)
            return false;
    }
    return a->n_grants == b->n_grants;
}

/* held: the role that has the name, or NULL. */
static int add_role(struct access_edit *e, const struct wire_role *held,
                    const struct wire_role *order)
{
    struct wire_role role = {.name = order->name}, *gap;
    int rc = grant(e, &role, order);

    if (rc < 0)
        return rc;
    if (held && same_grants(held, &role))
        return 0;
    if (held)
        return access_edit_refuse(e, ERR_REFUSED,
                                  "role %.*s exists, with other grants: `quoit admin role grant` "
                                  "and `revoke` change them",
                                  ACCESS_NAME(order->name));
    if (e->next.n_roles == ACCESS_ROLES_MAX)
        return access_edit_refuse(e, ERR_REFUSED, "a cluster has at most %u roles: drop one first",
                                  ACCESS_ROLES_MAX);
    gap = access_edit_insert(e->roles, &e->next.n_roles, sizeof(*gap),
                             access_edit_role_at(e, role.name));
    *gap = role;
    access_edit_note_name(e, role.name, true, false);
    return ACCESS_TO_CHANGE;
}

/* A user must not keep the name of a dropped role: a later role of that name would be its own. */
static int drop_role(struct access_edit *e, struct slice name)
{
    for (size_t i = 0; i < e->next.n_users; i++)
        for (size_t j = 0; j < e->users[i].n_roles; j++)
            if (slice_equal(e->users[i].roles[j], name))
                return access_edit_refuse(e, ERR_REFUSED,
                                          "user %.*s has role %.*s: take it from all users first, "
                                          "with `quoit admin user revoke`",
                                          ACCESS_NAME(e->users[i].name), ACCESS_NAME(name));
    access_edit_remove(e->roles, &e->next.n_roles, sizeof(*e->roles), access_edit_role_at(e, name));
    access_edit_note_name(e, name, true, true);
    return ACCESS_TO_CHANGE;
}

int access_change_role(struct access_edit *e, enum wire_access_order order,
                       const struct wire_role *role)
{
    struct wire_role *held = find_role(e, role->name);

    if (access_role_is_built_in(role->name))
        return access_edit_refuse(e, ERR_REFUSED,
                                  "role %.*s is built in and cannot be changed: add a role with "
                                  "another name",
                                  ACCESS_NAME(role->name));
    if (order == ACCESS_ROLE_ADD)
        return add_role(e, held, role);
    if (!held)
        return access_edit_refuse(e, ERR_REFUSED,
                                  "there is no role %.*s: `quoit admin role list` shows the roles",
                                  ACCESS_NAME(role->name));
    if (order == ACCESS_ROLE_DROP)
        return drop_role(e, role->name);
    return order == ACCESS_ROLE_GRANT ? grant(e, held, role) : revoke(e, held, role);
}
