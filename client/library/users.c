/* users: see users.h. A result is a deep copy, because it must outlive its frame. */
#include "client/library/users.h"

#include <assert.h>

#include "proto/results/sized.h"
#include "proto/results/status.h"
#include "proto/tls/crypto.h"

#define NAME_RULE "1 to 64 letters, digits, '-', '_', '.' and '@', a letter or digit first"
#define PASSWORD_RULE "a password has 1 to 1024 bytes"

/* equal by value, which is the point: NOLINTBEGIN(misc-redundant-expression) */
static_assert(QUOIT_PASSWORD_BYTES_MAX == ACCESS_PASSWORD_BYTES_MAX, "limit");
static_assert(QUOIT_FINGERPRINT_BYTES == FINGERPRINT_BYTES, "size");
static_assert(QUOIT_LOCK_BYTES == ACCESS_SECRET_BYTES, "size");
static_assert(sizeof(struct quoit_password_hash) == sizeof(uint32_t) + ACCESS_HASH_BYTES, "size");
/* NOLINTEND(misc-redundant-expression) */
static_assert((int)QUOIT_ACCESS_LIST_HASHES == ACCESS_LIST_HASHES &&
                  (int)QUOIT_RIGHT_MONITOR == RIGHT_MONITOR &&
                  (int)QUOIT_LOGIN_BY_PASSWORD == LOGIN_BY_PASSWORD,
              "orders, rights and ways to log in");

/* ---- asking -------------------------------------------------------------------------------- */

bool users_is_password(const char *text)
{
    return text && *text && strlen(text) <= ACCESS_PASSWORD_BYTES_MAX;
}

static struct slice text_of(const char *text)
{
    return slice_str(text ? text : "");
}

const char *users_read_security(const struct quoit_security *theirs, struct quoit_security *ret)
{
    *ret = (struct quoit_security){0};
    if (!theirs)
        return NULL;
    if (!sized_valid(theirs))
        return "the size of struct quoit_security was not set";
    if (!sized_read(ret, sizeof(*ret), theirs))
        return "security: a field is set that this version of libquoit does not know";
    if (ret->tls_dir && !*ret->tls_dir)
        return "the name of the folder of certificates is empty";
    if (!ret->user != !ret->password)
        return "a user needs a password, and a password a user: give both, or neither";
    if (ret->user && !access_name_is_valid(slice_str(ret->user)))
        return "the name of a user has " NAME_RULE;
    return ret->user && !users_is_password(ret->password) ? PASSWORD_RULE : NULL;
}

static const char *read_password(const struct quoit_access_change *from, struct users_order *to)
{
    struct wire_password *hashed = &to->wire.user.password;

    if (from->password && from->hash)
        return WIRE_MALFORMED "give a password or its hash, not both";
    if (from->password && !users_is_password(from->password))
        return WIRE_MALFORMED PASSWORD_RULE;
    if (from->hash && from->hash->cost) {
        hashed->cost = from->hash->cost;
        memcpy(hashed->salt, from->hash->salt, sizeof(hashed->salt));
        memcpy(hashed->hash, from->hash->hash, sizeof(hashed->hash));
    }
    to->password = text_of(from->password);
    to->is_secret = from->password || hashed->cost;
    return NULL;
}

static const char *read_user(const struct quoit_access_change *from, struct users_order *to)
{
    enum wire_access_order order = to->wire.order;
    struct wire_user *user = &to->wire.user;
    const char *why = NULL;

    user->name = text_of(from->name);
    if (order == ACCESS_USER_ADD || order == ACCESS_USER_LIMIT)
        user->connections = from->connections;
    if (order == ACCESS_USER_ADD || order == ACCESS_USER_PASSWORD)
        why = read_password(from, to);
    if (why)
        return why;
    if (order != ACCESS_USER_ADD && order != ACCESS_USER_GRANT && order != ACCESS_USER_REVOKE)
        return NULL;
    if (from->n_roles > ACCESS_USER_ROLES_MAX)
        return WIRE_MALFORMED "a user has at most 8 roles";
    for (size_t i = 0; i < from->n_roles; i++)
        to->roles[i] = text_of(from->roles[i]);
    user->roles = to->roles;
    user->n_roles = from->n_roles;
    return NULL;
}

static const char *read_role(const struct quoit_access_change *from, struct users_order *to)
{
    to->wire.role.name = text_of(from->name);
    if (to->wire.order == ACCESS_ROLE_DROP)
        return NULL;
    if (from->n_grants > ACCESS_ROLE_GRANTS_MAX)
        return WIRE_MALFORMED "a role has at most 32 grants";
    for (size_t i = 0; i < from->n_grants; i++) {
        const struct quoit_grant *grant = &from->grants[i];

        to->grants[i] = (struct wire_grant){.rights = grant->rights,
                                            .bucket = bucket_plain_id(grant->bucket),
                                            .prefix = slice_of(grant->prefix, grant->prefix_len)};
    }
    to->wire.role.grants = to->grants;
    to->wire.role.n_grants = from->n_grants;
    return NULL;
}

static void read_token(const struct quoit_access_change *from, struct users_order *to)
{
    to->wire.token.name = text_of(from->name);
    if (to->wire.order == ACCESS_TOKEN_DROP)
        return;
    memcpy(to->wire.token.lock, from->lock, sizeof(from->lock));
    to->wire.token.parcel = slice_of(from->parcel, from->parcel_len);
    to->is_secret = true;
}

/* What only the wire's rules refuse, such as a name, is found when the order is packed. */
const char *users_read_order(enum quoit_access_order order,
                             const struct quoit_access_change *theirs, struct users_order *ret)
{
    struct quoit_access_change change;

    *ret = (struct users_order){.wire.order = (enum wire_access_order)order};
    if ((int)order < 0 || order > QUOIT_ACCESS_LIST_HASHES)
        return WIRE_MALFORMED "no such action";
    ret->is_secret = order == QUOIT_ACCESS_LIST_HASHES;
    if (access_order_lists(ret->wire.order))
        return NULL;
    if (!theirs || !sized_valid(theirs))
        return WIRE_MALFORMED "the size of struct quoit_access_change was not set";
    if (!sized_read(&change, sizeof(change), theirs))
        return WIRE_MALFORMED "change: a field is set that this version of libquoit does not know";
    if (order <= QUOIT_ACCESS_USER_LIMIT)
        return read_user(&change, ret);
    if (order <= QUOIT_ACCESS_ROLE_REVOKE)
        return read_role(&change, ret);
    if (order == QUOIT_ACCESS_KEY_REVOKE) {
        memcpy(ret->wire.revoked.key.b, change.key, sizeof(change.key));
        ret->wire.revoked.name = text_of(change.name);
        ret->wire.revoked.expires_ms = change.expires_ms;
    } else {
        read_token(&change, ret);
    }
    return NULL;
}

int users_hash_password(struct users_order *order)
{
    struct wire_password *to = &order->wire.user.password;
    int r;

    if (order->password.len == 0)
        return 0;
    to->cost = ACCESS_PASSWORD_COST;
    r = secret_random(to->salt, sizeof(to->salt));
    return r < 0 ? r : secret_scrypt(order->password, to, to->hash);
}

/* ---- results ------------------------------------------------------------------------------- */

/* NULL for an empty list; also if memory lacks, and then *ok is false. */
static void *list_of(struct arena *arena, size_t n, size_t bytes, bool *ok)
{
    void *list = n ? arena_alloc(arena, n * bytes) : NULL;

    *ok &= list || n == 0;
    return list;
}

static const struct quoit_grant *fill_grants(const struct wire_role *from, struct arena *arena,
                                             bool *ok)
{
    struct quoit_grant *to = list_of(arena, from->n_grants, sizeof(*to), ok);

    for (size_t i = 0; to && i < from->n_grants; i++) {
        const struct wire_grant *grant = &from->grants[i];
        void *prefix = list_of(arena, grant->prefix.len, 1, ok);

        if (prefix)
            memcpy(prefix, grant->prefix.data, grant->prefix.len);
        to[i] = (struct quoit_grant){.rights = grant->rights,
                                     .bucket = grant->bucket,
                                     .prefix = prefix,
                                     .prefix_len = grant->prefix.len};
    }
    return to;
}

static const struct quoit_role *fill_roles(const struct wire_role *from, size_t n,
                                           struct arena *arena, bool *ok)
{
    struct quoit_role *to = list_of(arena, n, sizeof(*to), ok);

    for (size_t i = 0; to && i < n; i++) {
        to[i].name = status_text(arena, from[i].name, ok);
        to[i].grants = fill_grants(&from[i], arena, ok);
        to[i].n_grants = from[i].n_grants;
    }
    return to;
}

static const struct quoit_user *fill_users(const struct wire_access *from, struct arena *arena,
                                           bool *ok)
{
    struct quoit_user *to = list_of(arena, from->n_users, sizeof(*to), ok);

    for (size_t i = 0; to && i < from->n_users; i++) {
        const struct wire_user *user = &from->users[i];
        const char **roles = list_of(arena, user->n_roles, sizeof(const char *), ok);

        for (size_t j = 0; roles && j < user->n_roles; j++)
            roles[j] = status_text(arena, user->roles[j], ok);
        to[i] = (struct quoit_user){.name = status_text(arena, user->name, ok),
                                    .roles = roles,
                                    .n_roles = user->n_roles,
                                    .connections = user->connections,
                                    .has_password = user->password.cost != 0};
    }
    return to;
}

/* NULL also if the result has none, or not one for each user. */
static const struct quoit_password_hash *fill_hashes(const struct wire_access_result *from,
                                                     struct arena *arena, bool *ok)
{
    size_t n =
        from->hashes.len == from->list->n_users * ACCESS_HASH_BYTES ? from->list->n_users : 0;
    struct quoit_password_hash *to = list_of(arena, n, sizeof(*to), ok);

    for (size_t i = 0; to && i < n; i++) {
        const uint8_t *salt = from->hashes.data + i * ACCESS_HASH_BYTES;

        to[i].cost = from->list->users[i].password.cost;
        memcpy(to[i].salt, salt, sizeof(to[i].salt));
        memcpy(to[i].hash, salt + sizeof(to[i].salt), sizeof(to[i].hash));
    }
    return to;
}

static const struct quoit_revoked *fill_revoked(const struct wire_access *from, struct arena *arena,
                                                bool *ok)
{
    struct quoit_revoked *to = list_of(arena, from->n_revoked, sizeof(*to), ok);

    for (size_t i = 0; to && i < from->n_revoked; i++) {
        memcpy(to[i].key, from->revoked[i].key.b, sizeof(to[i].key));
        to[i].name = status_text(arena, from->revoked[i].name, ok);
        to[i].expires_ms = from->revoked[i].expires_ms;
    }
    return to;
}

static const struct quoit_join_token *fill_tokens(const struct wire_access *from,
                                                  struct arena *arena, bool *ok)
{
    struct quoit_join_token *to = list_of(arena, from->n_tokens, sizeof(*to), ok);

    for (size_t i = 0; to && i < from->n_tokens; i++) {
        to[i].name = status_text(arena, from->tokens[i].name, ok);
        to[i].expires_ms = from->tokens[i].expires_ms;
        to[i].is_used = !wire_id_is_zero(&from->tokens[i].used_by);
    }
    return to;
}

static const struct quoit_dropped_name *fill_dropped(const struct wire_access *from,
                                                     struct arena *arena, bool *ok)
{
    struct quoit_dropped_name *to = list_of(arena, from->n_dropped, sizeof(*to), ok);

    for (size_t i = 0; to && i < from->n_dropped; i++)
        to[i] = (struct quoit_dropped_name){.name = status_text(arena, from->dropped[i].name, ok),
                                            .is_role = from->dropped[i].is_role,
                                            .at_ms = from->dropped[i].at_ms};
    return to;
}

int users_fill_whoami(const struct wire_login_result *from, struct arena *arena,
                      struct quoit_whoami *theirs)
{
    struct quoit_whoami ours = {.by = (enum quoit_login_by)from->by, .n_roles = from->n_roles};
    bool ok = true;

    ours.user = status_text(arena, from->user, &ok);
    ours.roles = fill_roles(from->roles, from->n_roles, arena, &ok);
    if (!ok)
        return -ERR_NO_MEMORY;
    sized_write(theirs, &ours, sizeof(ours));
    return 0;
}

int users_fill_access(const struct wire_access_result *from, struct arena *arena,
                      struct quoit_access *theirs)
{
    const struct wire_access *list = from->list;
    struct quoit_access ours = {.epoch = from->epoch};
    bool ok = true;

    if (list && arena) {
        ours.users = fill_users(list, arena, &ok);
        ours.n_users = list->n_users;
        ours.roles = fill_roles(list->roles, list->n_roles, arena, &ok);
        ours.n_roles = list->n_roles;
        ours.revoked = fill_revoked(list, arena, &ok);
        ours.n_revoked = list->n_revoked;
        ours.tokens = fill_tokens(list, arena, &ok);
        ours.n_tokens = list->n_tokens;
        ours.dropped = fill_dropped(list, arena, &ok);
        ours.n_dropped = list->n_dropped;
        ours.forgotten_ms = list->forgotten_ms;
        ours.hashes = fill_hashes(from, arena, &ok);
    }
    if (!ok)
        return -ERR_NO_MEMORY;
    sized_write(theirs, &ours, sizeof(ours));
    return 0;
}
