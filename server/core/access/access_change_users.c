/* access_change_users: changes to users.
 *
 * An unknown name is an error even where the result would be as requested, as in DROP. An operator
 * who mistyped the name must not believe that somebody has been locked out.
 */
#include "server/core/access/access_edit.h"

static size_t role_at(const struct wire_user *user, struct slice role)
{
    size_t at = 0;

    while (at < user->n_roles && !slice_equal(user->roles[at], role))
        at++;
    return at;
}

/* Gives the roles of `order` to the user, or takes them away. */
static int change_roles(struct access_edit *e, struct wire_user *user,
                        const struct wire_user *order, bool gives)
{
    struct slice *roles =
        access_edit_copy(e, user->roles, user->n_roles, order->n_roles, sizeof(*roles));
    size_t n_before = user->n_roles;

    if (!roles)
        return -ERR_NO_MEMORY;
    user->roles = roles;
    for (size_t i = 0; i < order->n_roles; i++) {
        size_t at = role_at(user, order->roles[i]);

        if (!access_role_exists(e, order->roles[i]))
            return access_edit_refuse(e, ERR_REFUSED,
                                      "there is no role %.*s: `quoit admin role list` shows the "
                                      "roles",
                                      ACCESS_NAME(order->roles[i]));
        if (gives && at == user->n_roles)
            roles[user->n_roles++] = order->roles[i];
        else if (!gives && at < user->n_roles)
            access_edit_remove(roles, &user->n_roles, sizeof(*roles), at);
    }
    if (user->n_roles > ACCESS_USER_ROLES_MAX)
        return access_edit_refuse(e, ERR_REFUSED,
                                  "a user has at most %u roles: revoke one first, or put the "
                                  "grants into one role",
                                  ACCESS_USER_ROLES_MAX);
    return user->n_roles == n_before ? 0 : ACCESS_TO_CHANGE;
}

static bool same_password(const struct wire_password *a, const struct wire_password *b)
{
    return a->cost == b->cost && memcmp(a->salt, b->salt, ACCESS_SALT_BYTES) == 0 &&
           memcmp(a->hash, b->hash, ACCESS_SECRET_BYTES) == 0;
}

static bool same_user(const struct wire_user *a, const struct wire_user *b)
{
    for (size_t i = 0; i < a->n_roles; i++)
        if (role_at(b, a->roles[i]) == b->n_roles)
            return false;
    return a->n_roles == b->n_roles && a->connections == b->connections &&
           same_password(&a->password, &b->password);
}

/* held: the user that has the name, or NULL. */
static int add_user(struct access_edit *e, const struct wire_user *held,
                    const struct wire_user *order)
{
    struct wire_user user = *order, *gap;
    int rc;

    user.n_roles = 0;
    rc = change_roles(e, &user, order, true);
    if (rc < 0)
        return rc;
    if (held && same_user(held, &user))
        return 0;
    if (held)
        return access_edit_refuse(e, ERR_REFUSED,
                                  "user %.*s exists: `quoit admin user password`, `grant`, "
                                  "`revoke` and `limit` change it",
                                  ACCESS_NAME(order->name));
    if (e->next.n_users == ACCESS_USERS_MAX)
        return access_edit_refuse(e, ERR_REFUSED, "a cluster has at most %u users: drop one first",
                                  ACCESS_USERS_MAX);
    gap = access_edit_insert(e->users, &e->next.n_users, sizeof(*gap),
                             access_edit_user_at(e, user.name));
    *gap = user;
    access_edit_note_name(e, user.name, false, false);
    return ACCESS_TO_CHANGE;
}

/* USER_PASSWORD or USER_LIMIT. */
static int set_user(struct wire_user *held, enum wire_access_order order,
                    const struct wire_user *user)
{
    struct wire_user before = *held;

    if (order == ACCESS_USER_PASSWORD)
        held->password = user->password;
    else
        held->connections = user->connections;
    return same_user(held, &before) ? 0 : ACCESS_TO_CHANGE;
}

int access_change_user(struct access_edit *e, enum wire_access_order order,
                       const struct wire_user *user)
{
    size_t at = access_edit_user_at(e, user->name);
    bool exists = at < e->next.n_users && slice_equal(e->users[at].name, user->name);

    if (slice_equal(user->name, slice_str(ACCESS_ROOT)))
        return access_edit_refuse(
            e, ERR_REFUSED,
            "user " ACCESS_ROOT
            " is built in and cannot be changed: it has all permissions and no password. Add "
            "another user, or revoke one of its keys with `quoit cert revoke`");
    if (order == ACCESS_USER_ADD)
        return add_user(e, exists ? &e->users[at] : NULL, user);
    if (!exists)
        return access_edit_refuse(e, ERR_REFUSED,
                                  "there is no user %.*s: `quoit admin user list` shows the users",
                                  ACCESS_NAME(user->name));
    if (order == ACCESS_USER_GRANT || order == ACCESS_USER_REVOKE)
        return change_roles(e, &e->users[at], user, order == ACCESS_USER_GRANT);
    if (order != ACCESS_USER_DROP)
        return set_user(&e->users[at], order, user);
    access_edit_remove(e->users, &e->next.n_users, sizeof(*e->users), at);
    access_edit_note_name(e, user->name, false, true);
    return ACCESS_TO_CHANGE;
}
