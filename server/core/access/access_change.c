/* access_change: see access_change.h. A change is applied to a copy of the value, which is then
 * packed, because only packing shows whether it still fits. */
#include "server/core/access/access_change.h"

#include "proto/base/array.h"
#include "proto/level.h"
#include "server/core/access/access_edit.h"

static bool proof_holds(const struct access *access, const struct access_user *user,
                        const struct access_proof *proof)
{
    const struct wire_password *password = &user->wire->password;

    return !access_is_revoked(access, &proof->key) &&
           (!proof->is_password ||
            (password->cost && memcmp(password->hash, proof->hash, sizeof(proof->hash)) == 0));
}

/* Keeps a dismissed administrator, or the holder of an old password or key, from making a change
 * through a node that has not heard of that yet: the change is made to a ring that has it. */
static int check_asker(struct access_edit *e, const struct access_order *order)
{
    const struct access_user *user;
    struct access *access;
    bool is_allowed;
    int rc;

    if (order->is_join || order->asker.len == 0)
        return 0;
    rc = access_new(e->ring->access, &access);
    if (rc < 0)
        return rc;
    user = access_find_user(access, order->asker);
    is_allowed = user && proof_holds(access, user, &order->proof) &&
                 (access_has(user, RIGHT_ADMIN, 0, (struct slice){0}) ||
                  (order->request.order == ACCESS_USER_PASSWORD &&
                   slice_equal(order->request.user.name, order->asker)));
    access_unref(access);
    if (is_allowed)
        return 0;
    return access_edit_refuse(e, ERR_DENIED,
                              "user %.*s no longer has permission to do this: ask an administrator",
                              ACCESS_NAME(order->asker));
}

static int carry_out(struct access_edit *e, const struct access_order *order)
{
    const struct wire_access_request *req = &order->request;

    if (order->is_join)
        return access_use_token(e, &req->token);
    switch (req->order) {
    case ACCESS_USER_ADD:
    case ACCESS_USER_DROP:
    case ACCESS_USER_PASSWORD:
    case ACCESS_USER_GRANT:
    case ACCESS_USER_REVOKE:
    case ACCESS_USER_LIMIT:
        return access_change_user(e, req->order, &req->user);
    case ACCESS_ROLE_ADD:
    case ACCESS_ROLE_DROP:
    case ACCESS_ROLE_GRANT:
    case ACCESS_ROLE_REVOKE:
        return access_change_role(e, req->order, &req->role);
    case ACCESS_KEY_REVOKE:
        return access_revoke_key(e, &req->revoked);
    case ACCESS_TOKEN_ADD:
        return access_add_token(e, &req->token);
    case ACCESS_TOKEN_DROP:
        return access_drop_token(e, req->token.name);
    case ACCESS_LIST:
    case ACCESS_LIST_HASHES:
        break;
    }
    return 0;
}

/* Counts the change, and records its id. */
static int sign(struct access_edit *e, const struct access_order *order)
{
    struct wire_access *a = &e->next;
    uint64_t *ids = access_edit_copy(e, a->change_ids, a->n_change_ids, 1, sizeof(*ids));

    if (!ids)
        return -ERR_NO_MEMORY;
    if (a->n_change_ids == ACCESS_CHANGE_IDS_MAX)
        access_edit_remove(ids, &a->n_change_ids, sizeof(*ids), 0);
    ids[a->n_change_ids++] = order->id;
    a->change_ids = ids;
    a->n_changes++;
    if (access_secret_is_zero(a->cursor_key))
        memcpy(a->cursor_key, order->cursor_key, ACCESS_SECRET_BYTES);
    return 0;
}

static size_t bytes_max(const struct access_order *order)
{
    enum wire_access_order o = order->request.order;
    bool gives = o == ACCESS_USER_ADD || o == ACCESS_USER_GRANT || o == ACCESS_ROLE_ADD ||
                 o == ACCESS_ROLE_GRANT || o == ACCESS_TOKEN_ADD;

    return gives && !order->is_join ? ACCESS_BYTES_MAX - ACCESS_RESERVE_BYTES : ACCESS_BYTES_MAX;
}

static int pack(struct access_edit *e, const struct access_order *order, struct buf *out)
{
    size_t at = out->len;
    int rc = wire_access_pack(&e->next, out);

    if (rc == 0 && out->len - at > bytes_max(order)) {
        out->len = at;
        access_forget_expired_keys(e, &order->request.revoked.key);
        rc = wire_access_pack(&e->next, out);
    }
    if (rc == 0 && out->len - at > bytes_max(order) && e->next.n_dropped > 0) {
        out->len = at;
        access_edit_forget_names(e, 0);
        rc = wire_access_pack(&e->next, out);
    }
    if (rc < 0 || out->len - at <= bytes_max(order))
        return rc < 0 ? rc : ACCESS_TO_CHANGE;
    out->len = at;
    return access_edit_refuse(e, ERR_REFUSED,
                              "users, roles, revoked keys and join tokens would take more than "
                              "%zu KiB: drop some users, roles or tokens first",
                              bytes_max(order) >> 10);
}

static int change(struct access_edit *e, const struct access_order *order, struct buf *out)
{
    int rc = access_edit_open(e);

    if (rc < 0 || array_has_u64(e->next.change_ids, e->next.n_change_ids, order->id))
        return rc; /* 0: the order was carried out before */
    rc = check_asker(e, order);
    if (rc == 0)
        rc = carry_out(e, order);
    if (rc != ACCESS_TO_CHANGE)
        return rc;
    if (e->ring->level < LEVEL_ACCESS)
        return -ERR_LEVEL_LOW;
    rc = sign(e, order);
    return rc < 0 ? rc : pack(e, order, out);
}

int access_change(const struct wire_ring *ring, const struct access_order *order, uint64_t wall_ms,
                  struct buf *out, char why[ACCESS_WHY_BYTES])
{
    struct arena arena;
    struct access_edit e = {.ring = ring, .wall_ms = wall_ms, .arena = &arena, .why = why};
    int rc;

    why[0] = 0;
    arena_init(&arena, WIRE_ARENA_BUDGET_RING);
    rc = change(&e, order, out);
    arena_deinit(&arena);
    return rc;
}

static int exchange(struct access_edit *e, uint32_t a, uint32_t b, uint64_t id, struct buf *out)
{
    int rc = access_edit_open(e);

    for (size_t i = 0; rc == 0 && i < e->next.n_roles; i++) {
        struct wire_role *role = &e->roles[i];
        struct wire_grant *grants =
            access_edit_copy(e, role->grants, role->n_grants, 1, sizeof(*grants));

        if (!grants)
            return -ERR_NO_MEMORY;
        for (struct wire_grant *g = grants; g < grants + role->n_grants; g++)
            if (g->bucket == a || g->bucket == b)
                g->bucket = g->bucket == a ? b : a;
        role->grants = grants;
    }
    if (rc == 0)
        rc = sign(e, &(struct access_order){.id = id});
    return rc < 0 ? rc : wire_access_pack(&e->next, out);
}

int access_exchange(struct wire_ring *ring, uint32_t a, uint32_t b, uint64_t id,
                    struct arena *arena)
{
    struct arena own;
    struct access_edit e = {.ring = ring, .arena = &own};
    struct buf packed = {0};
    uint8_t *to;
    int rc;

    if (ring->access.len == 0)
        return 0;
    arena_init(&own, WIRE_ARENA_BUDGET_RING);
    rc = exchange(&e, a, b, id, &packed);
    to = rc == 0 ? arena_alloc(arena, packed.len) : NULL;
    if (to)
        ring->access = slice_keep(&to, buf_slice(&packed));
    arena_deinit(&own);
    buf_deinit(&packed);
    return to ? 0 : -ERR_NO_MEMORY;
}

int access_list_hashes(const struct wire_ring *ring, struct arena *arena, struct slice *ret)
{
    struct wire_access access;
    int rc = wire_access_unpack(ring->access, arena, &access);
    uint8_t *hashes = rc == 0 ? arena_alloc(arena, access.n_users * ACCESS_HASH_BYTES + 1) : NULL;

    if (!hashes)
        return rc < 0 ? rc : -ERR_NO_MEMORY;
    for (size_t i = 0; i < access.n_users; i++) {
        const struct wire_password *password = &access.users[i].password;

        memcpy(hashes + i * ACCESS_HASH_BYTES, password->salt, ACCESS_SALT_BYTES);
        memcpy(hashes + i * ACCESS_HASH_BYTES + ACCESS_SALT_BYTES, password->hash,
               ACCESS_SECRET_BYTES);
    }
    *ret = slice_of(hashes, access.n_users * ACCESS_HASH_BYTES);
    return 0;
}

int access_list(const struct wire_ring *ring, uint64_t wall_ms, struct arena *arena,
                struct wire_access *ret)
{
    struct access_edit e = {.ring = ring, .wall_ms = wall_ms, .arena = arena};
    size_t n_built_in;
    const struct wire_role *built_in = access_built_in_roles(&n_built_in);
    int rc = access_edit_open(&e);

    if (rc < 0)
        return rc;
    for (size_t i = 0; i < n_built_in; i++) {
        struct wire_role *role = access_edit_insert(e.roles, &e.next.n_roles, sizeof(*role),
                                                    access_edit_role_at(&e, built_in[i].name));

        *role = built_in[i];
    }
    for (size_t i = 0; i < e.next.n_users; i++)
        e.users[i].password = (struct wire_password){.cost = e.users[i].password.cost};
    for (size_t i = 0; i < e.next.n_tokens; i++) {
        memset(e.tokens[i].lock, 0, ACCESS_SECRET_BYTES);
        e.tokens[i].parcel = (struct slice){0};
    }
    memset(e.next.cursor_key, 0, ACCESS_SECRET_BYTES);
    *ret = e.next;
    return 0;
}
