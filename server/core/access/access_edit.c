/* access_edit: see access_edit.h. Lists are searched from the front: they are short, and change
 * seldom. */
#include "server/core/access/access_edit.h"

#include <stdarg.h>
#include <stdio.h>

#include "proto/base/number.h"
#include "proto/level.h"

void *access_edit_copy(struct access_edit *e, const void *list, size_t n, size_t n_more,
                       size_t size)
{
    void *copy = arena_alloc(e->arena, (n + n_more) * size + 1);

    return copy && n > 0 ? memcpy(copy, list, n * size) : copy;
}

void *access_edit_insert(void *list, size_t *n, size_t size, size_t at)
{
    uint8_t *gap = (uint8_t *)list + at * size;

    memmove(gap + size, gap, (*n - at) * size);
    ++*n;
    return gap;
}

void access_edit_remove(void *list, size_t *n, size_t size, size_t at)
{
    uint8_t *gap = (uint8_t *)list + at * size;

    --*n;
    memmove(gap, gap + size, (*n - at) * size);
}

size_t access_edit_user_at(const struct access_edit *e, struct slice name)
{
    size_t at = 0;

    while (at < e->next.n_users && slice_compare(e->users[at].name, name) < 0)
        at++;
    return at;
}

size_t access_edit_role_at(const struct access_edit *e, struct slice name)
{
    size_t at = 0;

    while (at < e->next.n_roles && slice_compare(e->roles[at].name, name) < 0)
        at++;
    return at;
}

void access_edit_forget_names(struct access_edit *e, size_t n)
{
    while (e->next.n_dropped > n) {
        e->next.forgotten_ms = max_u64(e->next.forgotten_ms, e->dropped[0].at_ms);
        access_edit_remove(e->dropped, &e->next.n_dropped, sizeof(*e->dropped), 0);
    }
}

void access_edit_note_name(struct access_edit *e, struct slice name, bool is_role, bool is_dropped)
{
    for (size_t i = e->next.n_dropped; i-- > 0;)
        if (e->dropped[i].is_role == is_role && slice_equal(e->dropped[i].name, name))
            access_edit_remove(e->dropped, &e->next.n_dropped, sizeof(*e->dropped), i);
    if (!is_dropped || e->ring->level < LEVEL_DROPPED_NAMES)
        return;
    access_edit_forget_names(e, ACCESS_DROPPED_MAX - 1);
    e->dropped[e->next.n_dropped++] =
        (struct wire_dropped_name){.name = name, .is_role = is_role, .at_ms = e->wall_ms};
}

int access_edit_refuse(struct access_edit *e, int error, const char *fmt, ...)
{
    va_list args;

    va_start(args, fmt);
    vsnprintf(e->why, ACCESS_WHY_BYTES, fmt, args);
    va_end(args);
    return -error;
}

static int prune_grants(struct access_edit *e, struct wire_role *role)
{
    struct wire_grant *kept = access_edit_copy(e, NULL, 0, role->n_grants, sizeof(*kept));
    size_t n = 0;

    if (!kept)
        return -ERR_NO_MEMORY;
    for (size_t i = 0; i < role->n_grants; i++)
        if (!bucket_ids_have(e->ring->dropped, bucket_number(role->grants[i].bucket)))
            kept[n++] = role->grants[i];
    role->grants = kept;
    role->n_grants = n;
    return 0;
}

int access_edit_open(struct access_edit *e)
{
    struct wire_access *a = &e->next;
    int rc = wire_access_unpack(e->ring->access, e->arena, a);

    if (rc < 0)
        return rc;
    a->users = e->users = access_edit_copy(e, a->users, a->n_users, 1, sizeof(*a->users));
    a->roles = e->roles =
        access_edit_copy(e, a->roles, a->n_roles, ACCESS_BUILT_IN_MAX, sizeof(*a->roles));
    a->revoked = e->revoked = access_edit_copy(e, a->revoked, a->n_revoked, 1, sizeof(*a->revoked));
    a->tokens = e->tokens = access_edit_copy(e, a->tokens, a->n_tokens, 1, sizeof(*a->tokens));
    a->dropped = e->dropped = access_edit_copy(e, a->dropped, a->n_dropped, 1, sizeof(*a->dropped));
    if (!e->users || !e->roles || !e->revoked || !e->tokens || !e->dropped)
        return -ERR_NO_MEMORY;
    for (size_t i = a->n_tokens; i-- > 0;)
        if (e->tokens[i].expires_ms <= e->wall_ms)
            access_edit_remove(e->tokens, &a->n_tokens, sizeof(*e->tokens), i);
    for (size_t i = 0; rc == 0 && i < a->n_roles; i++)
        rc = prune_grants(e, &e->roles[i]);
    return rc;
}
