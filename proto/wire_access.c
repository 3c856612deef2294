/* wire_access: the access value, and the results that tell clients of it.
 *
 * The functions pb_write_user and pb_write_token, and so every result, write no secret. Only
 * wire_access_pack and the packing of a request add salts, hashes, locks and parcels.
 *
 * What a node reads, a stored value or an order, is checked strictly. What a client reads may come
 * from a later version: there only lengths and names are checked. Each pb_read function returns
 * NULL, or the text for a BAD_REQUEST.
 */
#include "proto/wire_access_pb.h"

const char pb_access_no_memory[] = "out of memory";

static bool is_letter_or_digit(uint8_t c)
{
    return (c >= 'a' && c <= 'z') || (c >= 'A' && c <= 'Z') || (c >= '0' && c <= '9');
}

bool access_name_is_valid(struct slice name)
{
    if (name.len == 0 || name.len > LIMIT_NAME_BYTES || !is_letter_or_digit(name.data[0]))
        return false;
    for (size_t i = 1; i < name.len; i++) {
        uint8_t c = name.data[i];

        if (!is_letter_or_digit(c) && c != '-' && c != '_' && c != '.' && c != '@')
            return false;
    }
    return true;
}

/* Room for n elements, also if n is 0. */
static void *array_of(struct arena *arena, size_t n, size_t size)
{
    return arena_alloc(arena, n * size + 1);
}

/* ---- packing ------------------------------------------------------------------------------- */

Quoit__Role *pb_write_role(const struct wire_role *role, struct arena *arena)
{
    Quoit__Role *ret = arena_alloc(arena, sizeof(*ret));
    Quoit__Grant *grants = array_of(arena, role->n_grants, sizeof(*grants));
    Quoit__Grant **pointers = array_of(arena, role->n_grants, sizeof(Quoit__Grant *));

    if (!ret || !grants || !pointers)
        return NULL;
    for (size_t i = 0; i < role->n_grants; i++) {
        quoit__grant__init(&grants[i]);
        grants[i].rights = role->grants[i].rights;
        grants[i].bucket = role->grants[i].bucket;
        grants[i].prefix = pb_bytes(role->grants[i].prefix);
        pointers[i] = &grants[i];
    }
    quoit__role__init(ret);
    ret->name = pb_bytes(role->name);
    ret->n_grants = role->n_grants;
    ret->grants = pointers;
    return ret;
}

Quoit__User *pb_write_user(const struct wire_user *user, struct arena *arena)
{
    Quoit__User *ret = arena_alloc(arena, sizeof(*ret));
    Quoit__Password *password = arena_alloc(arena, sizeof(*password));
    ProtobufCBinaryData *roles = array_of(arena, user->n_roles, sizeof(*roles));

    if (!ret || !password || !roles)
        return NULL;
    for (size_t i = 0; i < user->n_roles; i++)
        roles[i] = pb_bytes(user->roles[i]);
    quoit__password__init(password);
    password->cost = user->password.cost;
    quoit__user__init(ret);
    ret->name = pb_bytes(user->name);
    ret->n_roles = user->n_roles;
    ret->roles = roles;
    ret->password = password->cost ? password : NULL;
    ret->connections = user->connections;
    return ret;
}

void pb_add_user_secrets(const struct wire_user *user, Quoit__User *pb)
{
    if (!pb->password)
        return;
    pb->password->salt = pb_bytes(slice_of(user->password.salt, ACCESS_SALT_BYTES));
    pb->password->hash = pb_bytes(slice_of(user->password.hash, ACCESS_SECRET_BYTES));
}

Quoit__RevokedKey *pb_write_revoked(const struct wire_revoked *revoked, struct arena *arena)
{
    Quoit__RevokedKey *ret = arena_alloc(arena, sizeof(*ret));

    if (!ret)
        return NULL;
    quoit__revoked_key__init(ret);
    ret->key = pb_bytes(slice_of(revoked->key.b, FINGERPRINT_BYTES));
    ret->name = pb_bytes(revoked->name);
    ret->expires_ms = revoked->expires_ms;
    return ret;
}

Quoit__JoinToken *pb_write_token(const struct wire_join_token *token, struct arena *arena)
{
    Quoit__JoinToken *ret = arena_alloc(arena, sizeof(*ret));

    if (!ret)
        return NULL;
    quoit__join_token__init(ret);
    ret->name = pb_bytes(token->name);
    ret->expires_ms = token->expires_ms;
    ret->used_by = pb_id_or_none(&token->used_by);
    return ret;
}

/* A secret of zeros, which means "none", is packed as empty. */
static ProtobufCBinaryData secret_or_none(const uint8_t secret[ACCESS_SECRET_BYTES])
{
    return pb_bytes(slice_of(secret, access_secret_is_zero(secret) ? 0 : ACCESS_SECRET_BYTES));
}

void pb_add_token_secrets(const struct wire_join_token *token, Quoit__JoinToken *pb)
{
    pb->lock = secret_or_none(token->lock);
    pb->parcel = pb_bytes(token->parcel);
}

static Quoit__Role **write_roles(const struct wire_role *roles, size_t n, struct arena *arena)
{
    Quoit__Role **ret = array_of(arena, n, sizeof(Quoit__Role *));

    for (size_t i = 0; ret && i < n; i++) {
        ret[i] = pb_write_role(&roles[i], arena);
        if (!ret[i])
            return NULL;
    }
    return ret;
}

/* The value without its secrets. NULL: out of memory. */
static Quoit__Access *write_list(const struct wire_access *a, struct arena *arena)
{
    Quoit__Access *ret = arena_alloc(arena, sizeof(*ret));
    size_t n_failed = 0;

    if (!ret)
        return NULL;
    quoit__access__init(ret);
    ret->users = array_of(arena, a->n_users, sizeof(Quoit__User *));
    ret->roles = write_roles(a->roles, a->n_roles, arena);
    ret->revoked = array_of(arena, a->n_revoked, sizeof(Quoit__RevokedKey *));
    ret->tokens = array_of(arena, a->n_tokens, sizeof(Quoit__JoinToken *));
    if (!ret->users || !ret->roles || !ret->revoked || !ret->tokens)
        return NULL;
    for (size_t i = 0; i < a->n_users; i++) {
        ret->users[i] = pb_write_user(&a->users[i], arena);
        n_failed += !ret->users[i];
    }
    for (size_t i = 0; i < a->n_revoked; i++) {
        ret->revoked[i] = pb_write_revoked(&a->revoked[i], arena);
        n_failed += !ret->revoked[i];
    }
    for (size_t i = 0; i < a->n_tokens; i++) {
        ret->tokens[i] = pb_write_token(&a->tokens[i], arena);
        n_failed += !ret->tokens[i];
    }
    ret->n_users = a->n_users;
    ret->n_roles = a->n_roles;
    ret->n_revoked = a->n_revoked;
    ret->n_tokens = a->n_tokens;
    return n_failed ? NULL : ret;
}

int wire_access_pack(const struct wire_access *access, struct buf *out)
{
    struct arena arena;
    Quoit__Access *pb;
    int r = -ERR_NO_MEMORY;

    arena_init(&arena, PB_ACCESS_BUDGET);
    pb = write_list(access, &arena);
    if (pb) {
        pb->cursor_key = secret_or_none(access->cursor_key);
        pb->is_excerpt = access->is_excerpt;
        pb->n_changes = access->n_changes;
        pb->n_change_ids = access->n_change_ids;
        pb->change_ids = (uint64_t *)access->change_ids;
        for (size_t i = 0; i < access->n_users; i++)
            pb_add_user_secrets(&access->users[i], pb->users[i]);
        for (size_t i = 0; i < access->n_tokens; i++)
            pb_add_token_secrets(&access->tokens[i], pb->tokens[i]);
        r = quoit__access__get_packed_size(pb) ? pb_pack_bare(&pb->base, out) : 0;
    }
    arena_deinit(&arena);
    return r;
}

int pb_write_access_result(const struct wire_access_result *from, struct arena *arena,
                           Quoit__AccessResult *ret)
{
    quoit__access_result__init(ret);
    ret->epoch = from->epoch;
    ret->list = from->list ? write_list(from->list, arena) : NULL;
    return from->list && !ret->list ? -ERR_NO_MEMORY : 0;
}

int pb_write_login_result(const struct wire_login_result *from, struct arena *arena,
                          Quoit__LoginResult *ret)
{
    quoit__login_result__init(ret);
    ret->by = (Quoit__LoginBy)from->by;
    ret->user = pb_bytes(from->user);
    ret->n_roles = from->n_roles;
    ret->roles = write_roles(from->roles, from->n_roles, arena);
    return ret->roles ? 0 : -ERR_NO_MEMORY;
}

/* ---- unpacking ----------------------------------------------------------------------------- */

bool pb_read_exactly(ProtobufCBinaryData b, size_t len, uint8_t *ret)
{
    if (b.len == len)
        memcpy(ret, b.data, len);
    return b.len == len;
}

static const char *grant_wrong(const struct wire_grant *g)
{
    if (g->rights == 0 || g->rights & ~(uint32_t)RIGHTS_ALL)
        return WIRE_MALFORMED "rights is not a sum of read (1), write (2), admin (4), monitor (8)";
    if (g->prefix.len > 0 && g->rights & (RIGHT_ADMIN | RIGHT_MONITOR))
        return WIRE_MALFORMED "a prefix goes with read and write only";
    if (g->bucket && g->rights & RIGHT_MONITOR)
        return WIRE_MALFORMED "monitor is a right for the cluster, not for a bucket";
    return NULL;
}

const char *pb_read_role(const Quoit__Role *pb, enum pb_reader reader, struct arena *arena,
                         struct wire_role *ret)
{
    struct wire_grant *grants;

    if (!pb || !access_name_is_valid(pb_slice(pb->name)))
        return WIRE_MALFORMED "a role's name " ACCESS_NAME_RULE;
    if (pb->n_grants > ACCESS_ROLE_GRANTS_MAX)
        return WIRE_MALFORMED "a role has 32 grants at most";
    grants = array_of(arena, pb->n_grants, sizeof(*grants));
    if (!grants)
        return pb_access_no_memory;
    for (size_t i = 0; i < pb->n_grants; i++) {
        const Quoit__Grant *g = pb->grants[i];

        grants[i] = (struct wire_grant){g->rights, g->bucket, pb_slice(g->prefix)};
        if (g->prefix.len > LIMIT_KEY_BYTES)
            return WIRE_MALFORMED "a prefix is longer than any key";
        if (reader == PB_BY_NODE && grant_wrong(&grants[i]))
            return grant_wrong(&grants[i]);
    }
    *ret = (struct wire_role){pb_slice(pb->name), grants, pb->n_grants};
    return NULL;
}

static const char *read_password(const Quoit__Password *pb, enum pb_reader reader,
                                 struct wire_password *ret)
{
    if (!pb)
        return NULL;
    ret->cost = pb->cost;
    if (reader == PB_BY_CLIENT)
        return NULL;
    if (pb->cost != ACCESS_PASSWORD_COST)
        return WIRE_MALFORMED "a password's cost is not 14";
    if (!pb_read_exactly(pb->salt, ACCESS_SALT_BYTES, ret->salt) ||
        !pb_read_exactly(pb->hash, ACCESS_SECRET_BYTES, ret->hash))
        return WIRE_MALFORMED "a password has a salt of 16 bytes and a hash of 32";
    return NULL;
}

const char *pb_read_user(const Quoit__User *pb, enum pb_reader reader, struct arena *arena,
                         struct wire_user *ret)
{
    struct slice *roles;

    if (!pb || !access_name_is_valid(pb_slice(pb->name)))
        return WIRE_MALFORMED "a user's name " ACCESS_NAME_RULE;
    if (pb->n_roles > ACCESS_USER_ROLES_MAX)
        return WIRE_MALFORMED "a user has 8 roles at most";
    roles = array_of(arena, pb->n_roles, sizeof(*roles));
    if (!roles)
        return pb_access_no_memory;
    for (size_t i = 0; i < pb->n_roles; i++) {
        roles[i] = pb_slice(pb->roles[i]);
        if (!access_name_is_valid(roles[i]))
            return WIRE_MALFORMED "a role's name " ACCESS_NAME_RULE;
    }
    *ret = (struct wire_user){.name = pb_slice(pb->name),
                              .roles = roles,
                              .n_roles = pb->n_roles,
                              .connections = pb->connections};
    return read_password(pb->password, reader, &ret->password);
}

const char *pb_read_revoked(const Quoit__RevokedKey *pb, struct wire_revoked *ret)
{
    if (!pb || !pb_read_exactly(pb->key, FINGERPRINT_BYTES, ret->key.b))
        return WIRE_MALFORMED "a revoked key is a fingerprint of 32 bytes";
    if (pb_read_text(pb->name, ACCESS_REVOKED_NAME_BYTES, &ret->name) < 0)
        return WIRE_MALFORMED "a revoked key's name is not printable ASCII, 128 bytes at most";
    ret->expires_ms = pb->expires_ms;
    return NULL;
}

const char *pb_read_token(const Quoit__JoinToken *pb, struct wire_join_token *ret)
{
    memset(ret, 0, sizeof(*ret));
    if (!pb || pb->name.len == 0 || pb_read_text(pb->name, LIMIT_NAME_BYTES, &ret->name) < 0)
        return WIRE_MALFORMED "a token's name is not printable ASCII, 1 to 64 bytes";
    if (pb_read_id_or_none(pb->used_by, &ret->used_by) < 0)
        return WIRE_MALFORMED "used_by is not 16 bytes";
    ret->expires_ms = pb->expires_ms;
    return NULL;
}

const char *pb_read_token_secrets(const Quoit__JoinToken *pb, struct wire_join_token *ret)
{
    if (!pb_read_exactly(pb->lock, ACCESS_SECRET_BYTES, ret->lock) ||
        access_secret_is_zero(ret->lock))
        return WIRE_MALFORMED "a token's lock is a SHA-256 of 32 bytes";
    if (pb->parcel.len == 0 || pb->parcel.len > ACCESS_PARCEL_BYTES_MAX)
        return WIRE_MALFORMED "a token's parcel has 1 to 16384 bytes";
    ret->parcel = pb_slice(pb->parcel);
    return NULL;
}

static int read_roles(Quoit__Role *const *pb, size_t n, enum pb_reader reader, struct arena *arena,
                      const struct wire_role **ret)
{
    struct wire_role *roles = array_of(arena, n, sizeof(*roles));
    const char *wrong = roles ? NULL : pb_access_no_memory;

    for (size_t i = 0; !wrong && i < n; i++)
        wrong = pb_read_role(pb[i], reader, arena, &roles[i]);
    *ret = roles;
    return pb_access_code(wrong);
}

static bool counts_ok(const Quoit__Access *pb, enum pb_reader reader)
{
    size_t n_built_in = reader == PB_BY_CLIENT ? ACCESS_BUILT_IN_MAX : 0;

    return pb->n_users <= ACCESS_USERS_MAX + n_built_in &&
           pb->n_roles <= ACCESS_ROLES_MAX + n_built_in && pb->n_revoked <= ACCESS_REVOKED_MAX &&
           pb->n_tokens <= ACCESS_TOKENS_MAX;
}

/* Reads the four lists into a zeroed *ret. */
static int read_lists(const Quoit__Access *pb, enum pb_reader reader, struct arena *arena,
                      struct wire_access *ret)
{
    if (!counts_ok(pb, reader))
        return -ERR_BAD_REQUEST;
    struct wire_user *users = array_of(arena, pb->n_users, sizeof(*users));
    struct wire_revoked *revoked = array_of(arena, pb->n_revoked, sizeof(*revoked));
    struct wire_join_token *tokens = array_of(arena, pb->n_tokens, sizeof(*tokens));
    const char *wrong = users && revoked && tokens ? NULL : pb_access_no_memory;

    for (size_t i = 0; !wrong && i < pb->n_users; i++)
        wrong = pb_read_user(pb->users[i], reader, arena, &users[i]);
    for (size_t i = 0; !wrong && i < pb->n_revoked; i++)
        wrong = pb_read_revoked(pb->revoked[i], &revoked[i]);
    for (size_t i = 0; !wrong && i < pb->n_tokens; i++) {
        wrong = pb_read_token(pb->tokens[i], &tokens[i]);
        if (!wrong && reader == PB_BY_NODE)
            wrong = pb_read_token_secrets(pb->tokens[i], &tokens[i]);
    }
    if (wrong)
        return pb_access_code(wrong);
    ret->users = users;
    ret->n_users = pb->n_users;
    ret->n_roles = pb->n_roles;
    ret->revoked = revoked;
    ret->n_revoked = pb->n_revoked;
    ret->tokens = tokens;
    ret->n_tokens = pb->n_tokens;
    return read_roles(pb->roles, pb->n_roles, reader, arena, &ret->roles);
}

static bool is_in_order(const struct wire_access *a)
{
    for (size_t i = 1; i < a->n_users; i++)
        if (slice_compare(a->users[i - 1].name, a->users[i].name) >= 0)
            return false;
    for (size_t i = 1; i < a->n_roles; i++)
        if (slice_compare(a->roles[i - 1].name, a->roles[i].name) >= 0)
            return false;
    for (size_t i = 1; i < a->n_revoked; i++)
        if (memcmp(a->revoked[i - 1].key.b, a->revoked[i].key.b, FINGERPRINT_BYTES) >= 0)
            return false;
    return true;
}

int wire_access_unpack(struct slice bytes, struct arena *arena, struct wire_access *ret)
{
    const Quoit__Access empty = QUOIT__ACCESS__INIT;
    struct wire_access access = {0};
    ProtobufCMessage *msg = NULL;
    int r = bytes.len > ACCESS_BYTES_MAX ? -ERR_BAD_REQUEST : 0;

    if (r == 0 && bytes.len > 0)
        r = pb_unpack(&quoit__access__descriptor, bytes, arena, &msg);
    const Quoit__Access *pb = msg ? (const Quoit__Access *)msg : &empty;
    if (r == 0)
        r = read_lists(pb, PB_BY_NODE, arena, &access);
    if (r < 0)
        return r;
    if (!is_in_order(&access) || pb->n_change_ids > ACCESS_CHANGE_IDS_MAX ||
        (pb->cursor_key.len > 0 &&
         !pb_read_exactly(pb->cursor_key, ACCESS_SECRET_BYTES, access.cursor_key)))
        return -ERR_BAD_REQUEST;
    access.is_excerpt = pb->is_excerpt;
    access.n_changes = pb->n_changes;
    access.change_ids = pb->change_ids;
    access.n_change_ids = pb->n_change_ids;
    *ret = access;
    return 0;
}

int pb_read_access_result(const Quoit__AccessResult *pb, struct arena *arena,
                          struct wire_access_result *ret)
{
    struct wire_access *list;

    ret->epoch = pb->epoch;
    if (!pb->list)
        return 0;
    list = arena_alloc(arena, sizeof(*list));
    if (!list)
        return -ERR_NO_MEMORY;
    memset(list, 0, sizeof(*list));
    ret->list = list;
    return read_lists(pb->list, PB_BY_CLIENT, arena, list);
}

int pb_read_login_result(const Quoit__LoginResult *pb, struct arena *arena,
                         struct wire_login_result *ret)
{
    if ((unsigned int)pb->by > LOGIN_BY_PASSWORD || pb->n_roles > ACCESS_USER_ROLES_MAX ||
        pb_read_text(pb->user, LIMIT_NAME_BYTES, &ret->user) < 0)
        return -ERR_BAD_REQUEST;
    ret->by = (enum wire_login_by)pb->by;
    ret->n_roles = pb->n_roles;
    return read_roles(pb->roles, pb->n_roles, PB_BY_CLIENT, arena, &ret->roles);
}
