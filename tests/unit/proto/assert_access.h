/* assert_access: compares the messages of wire_access.h, field by field. */
#ifndef QUOIT_TESTS_UNIT_ASSERT_ACCESS_H
#define QUOIT_TESTS_UNIT_ASSERT_ACCESS_H

#include "proto/wire/wire.h"
#include "tests/unit/test.h"

static inline void assert_roles(const struct wire_role *a, const struct wire_role *b, size_t n)
{
    for (size_t i = 0; i < n; i++) {
        assert_true(slice_equal(a[i].name, b[i].name));
        assert_int_equal(a[i].n_grants, b[i].n_grants);
        for (size_t j = 0; j < a[i].n_grants; j++) {
            assert_int_equal(a[i].grants[j].rights, b[i].grants[j].rights);
            assert_int_equal(a[i].grants[j].bucket, b[i].grants[j].bucket);
            assert_true(slice_equal(a[i].grants[j].prefix, b[i].grants[j].prefix));
        }
    }
}

/* Without secrets, those of b must be zero. */
static inline void assert_user(const struct wire_user *a, const struct wire_user *b, bool secrets)
{
    struct wire_password bare = {.cost = a->password.cost};

    assert_true(slice_equal(a->name, b->name));
    assert_int_equal(a->n_roles, b->n_roles);
    for (size_t i = 0; i < a->n_roles; i++)
        assert_true(slice_equal(a->roles[i], b->roles[i]));
    assert_int_equal(a->connections, b->connections);
    assert_memory_equal(secrets ? &a->password : &bare, &b->password, sizeof(bare));
}

static inline void assert_revoked(const struct wire_revoked *a, const struct wire_revoked *b)
{
    assert_true(fingerprint_equal(&a->key, &b->key) && slice_equal(a->name, b->name));
    assert_true(a->expires_ms == b->expires_ms);
}

static inline void assert_join_token(const struct wire_join_token *a,
                                     const struct wire_join_token *b, bool secrets)
{
    assert_true(slice_equal(a->name, b->name) && wire_id_equal(&a->used_by, &b->used_by));
    assert_true(a->expires_ms == b->expires_ms);
    if (secrets)
        assert_true(!memcmp(a->lock, b->lock, sizeof(a->lock)) &&
                    slice_equal(a->parcel, b->parcel));
    else
        assert_true(access_secret_is_zero(b->lock) && b->parcel.len == 0);
}

static inline void assert_access(const struct wire_access *a, const struct wire_access *b,
                                 bool secrets)
{
    assert_true(a->n_users == b->n_users && a->n_roles == b->n_roles);
    assert_true(a->n_revoked == b->n_revoked && a->n_tokens == b->n_tokens);
    for (size_t i = 0; i < a->n_users; i++)
        assert_user(&a->users[i], &b->users[i], secrets);
    assert_roles(a->roles, b->roles, a->n_roles);
    for (size_t i = 0; i < a->n_revoked; i++)
        assert_revoked(&a->revoked[i], &b->revoked[i]);
    for (size_t i = 0; i < a->n_tokens; i++)
        assert_join_token(&a->tokens[i], &b->tokens[i], secrets);
    if (!secrets) {
        assert_true(access_secret_is_zero(b->cursor_key) && b->n_change_ids == 0);
        return;
    }
    assert_memory_equal(a->cursor_key, b->cursor_key, ACCESS_SECRET_BYTES);
    assert_true(a->n_changes == b->n_changes && a->n_change_ids == b->n_change_ids);
    for (size_t i = 0; i < a->n_change_ids; i++)
        assert_true(a->change_ids[i] == b->change_ids[i]);
}

/* Does nothing for other operations. */
static inline void assert_access_request(const struct wire_request *a, const struct wire_request *b)
{
    if (a->op == OP_LOGIN)
        assert_true(slice_equal(a->u.login.user, b->u.login.user) &&
                    slice_equal(a->u.login.forwarded_for, b->u.login.forwarded_for) &&
                    slice_equal(a->u.login.password, b->u.login.password));
    if (a->op == OP_JOIN)
        assert_memory_equal(&a->u.join, &b->u.join, sizeof(a->u.join));
    if (a->op != OP_ACCESS)
        return;
    assert_int_equal(a->u.access->order, b->u.access->order);
    assert_user(&a->u.access->user, &b->u.access->user, true);
    assert_roles(&a->u.access->role, &b->u.access->role, 1);
    assert_revoked(&a->u.access->revoked, &b->u.access->revoked);
    assert_join_token(&a->u.access->token, &b->u.access->token, true);
}

/* b is what a client has read of a. */
static inline void assert_access_result(const struct wire_response *a,
                                        const struct wire_response *b)
{
    if (a->type == RESULT_LOGIN) {
        assert_int_equal(a->u.login.by, b->u.login.by);
        assert_true(slice_equal(a->u.login.user, b->u.login.user));
        assert_int_equal(a->u.login.n_roles, b->u.login.n_roles);
        assert_roles(a->u.login.roles, b->u.login.roles, a->u.login.n_roles);
    } else if (a->type == RESULT_ACCESS) {
        assert_true(a->u.access.epoch == b->u.access.epoch);
        assert_true(slice_equal(a->u.access.hashes, b->u.access.hashes));
        assert_true(!a->u.access.list == !b->u.access.list);
        if (a->u.access.list && b->u.access.list)
            assert_access(a->u.access.list, b->u.access.list, false);
    } else {
        assert_true(slice_equal(a->u.join_parcel, b->u.join_parcel));
    }
}

#endif
