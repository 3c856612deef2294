/* access: see access.h. Users and revoked keys are found by binary search; their order was checked
 * when the value was unpacked. A role that is assigned to a user but does not exist grants nothing.
 */
#include "server/core/access/access.h"

#include <stdatomic.h>
#include <stdlib.h>

#define NAME(text)                                                                                 \
    {                                                                                              \
        (const uint8_t *)(text), sizeof(text) - 1                                                  \
    }

struct access {
    atomic_uint refs;
    struct arena arena;
    struct slice bytes;
    struct wire_access wire;
    struct access_user *users; /* [wire.n_users] */
};

static const struct wire_grant all = {.rights = RIGHTS_ALL}, monitor = {.rights = RIGHT_MONITOR},
                               reader = {.rights = RIGHT_READ},
                               writer = {.rights = RIGHT_READ | RIGHT_WRITE};
static const struct wire_role built_in[] = {{NAME("admin"), &all, 1},
                                            {NAME("monitor"), &monitor, 1},
                                            {NAME("reader"), &reader, 1},
                                            {NAME("writer"), &writer, 1}};
#define N_BUILT_IN (sizeof(built_in) / sizeof(built_in[0]))

static const struct wire_user root_wire = {
    .name = NAME(ACCESS_ROOT), .roles = &built_in[0].name, .n_roles = 1};
static const struct access_user root = {&root_wire, built_in, 1};

const struct wire_role *access_built_in_roles(size_t *ret_n)
{
    *ret_n = N_BUILT_IN;
    return built_in;
}

static int compare_role(const void *name, const void *role)
{
    return slice_compare(*(const struct slice *)name, ((const struct wire_role *)role)->name);
}

static const struct wire_role *find_role(const struct wire_access *wire, struct slice name)
{
    const struct wire_role *role =
        bsearch(&name, built_in, N_BUILT_IN, sizeof(*role), compare_role);

    if (role || wire->n_roles == 0)
        return role;
    return bsearch(&name, wire->roles, wire->n_roles, sizeof(*role), compare_role);
}

static int resolve_user(struct access *a, const struct wire_user *wire, struct access_user *ret)
{
    struct wire_role *roles = arena_alloc(&a->arena, (wire->n_roles + 1) * sizeof(*roles));

    if (!roles)
        return -ERR_NO_MEMORY;
    *ret = (struct access_user){.wire = wire, .roles = roles};
    for (size_t i = 0; i < wire->n_roles; i++) {
        const struct wire_role *role = find_role(&a->wire, wire->roles[i]);

        if (role)
            roles[ret->n_roles++] = *role;
    }
    return 0;
}

static int fill(struct access *a, struct slice packed)
{
    uint8_t *bytes = arena_alloc(&a->arena, packed.len + 1);
    int rc;

    if (!bytes)
        return -ERR_NO_MEMORY;
    slice_put(bytes, packed);
    a->bytes = slice_of(bytes, packed.len);
    rc = wire_access_unpack(a->bytes, &a->arena, &a->wire);
    if (rc < 0)
        return rc;
    a->users = arena_alloc(&a->arena, (a->wire.n_users + 1) * sizeof(*a->users));
    if (!a->users)
        return -ERR_NO_MEMORY;
    for (size_t i = 0; rc == 0 && i < a->wire.n_users; i++)
        rc = resolve_user(a, &a->wire.users[i], &a->users[i]);
    return rc;
}

int access_new(struct slice packed, struct access **ret)
{
    struct access *a = calloc(1, sizeof(*a));
    int rc;

    if (!a)
        return -ERR_NO_MEMORY;
    atomic_init(&a->refs, 1);
    arena_init(&a->arena, WIRE_ARENA_BUDGET_RING);
    rc = fill(a, packed);
    if (rc < 0)
        access_unref(a);
    else
        *ret = a;
    return rc;
}

struct access *access_ref(struct access *a)
{
    atomic_fetch_add(&a->refs, 1);
    return a;
}

void access_unref(struct access *a)
{
    if (!a || atomic_fetch_sub(&a->refs, 1) > 1)
        return;
    arena_deinit(&a->arena);
    free(a);
}

struct slice access_bytes(const struct access *a)
{
    return a->bytes;
}

const struct wire_access *access_wire(const struct access *a)
{
    return &a->wire;
}

static int compare_user(const void *name, const void *user)
{
    return slice_compare(*(const struct slice *)name,
                         ((const struct access_user *)user)->wire->name);
}

const struct access_user *access_find_user(const struct access *a, struct slice name)
{
    if (slice_equal(name, root_wire.name))
        return &root;
    return bsearch(&name, a->users, a->wire.n_users, sizeof(*a->users), compare_user);
}

static int compare_revoked(const void *key, const void *revoked)
{
    return memcmp(key, &((const struct wire_revoked *)revoked)->key, sizeof(struct fingerprint));
}

bool access_is_revoked(const struct access *a, const struct fingerprint *key)
{
    return a->wire.n_revoked > 0 && bsearch(key, a->wire.revoked, a->wire.n_revoked,
                                            sizeof(*a->wire.revoked), compare_revoked);
}

static bool grant_has(const struct wire_grant *g, enum access_right right, uint32_t bucket,
                      struct slice key)
{
    uint32_t rights = g->rights & RIGHT_ADMIN && !g->bucket ? g->rights | RIGHT_MONITOR : g->rights;

    return rights & right && (!g->bucket || g->bucket == bucket) && g->prefix.len <= key.len &&
           (g->prefix.len == 0 || memcmp(g->prefix.data, key.data, g->prefix.len) == 0);
}

bool access_has(const struct access_user *u, enum access_right right, uint32_t bucket,
                struct slice key)
{
    for (size_t i = 0; i < u->n_roles; i++)
        for (size_t j = 0; j < u->roles[i].n_grants; j++)
            if (grant_has(&u->roles[i].grants[j], right, bucket, key))
                return true;
    return false;
}
