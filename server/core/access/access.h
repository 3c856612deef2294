/* access: the cluster's users and roles, as an immutable value with fast lookups. Pure.
 *
 * It is built from the `access` bytes of a ring. The reference count is atomic, so threads may
 * share it. permissions.h says what a request needs, and access_change.h how the value is modified.
 */
#ifndef QUOIT_CORE_ACCESS_H
#define QUOIT_CORE_ACCESS_H

#include "proto/wire/wire.h"

struct access;

/* A user with the roles that it has. Lives as long as its access. */
struct access_user {
    const struct wire_user *wire;
    const struct wire_role *roles;
    size_t n_roles;
};

/* What a login rests on. */
struct access_proof {
    bool is_password;
    uint8_t hash[ACCESS_SECRET_BYTES]; /* is_password: the user's at that time */
    struct fingerprint key;            /* of the connection's certificate; zero: it has none */
};

/* Copies the bytes, which may be empty. 0, -ERR_BAD_REQUEST or -ERR_NO_MEMORY. */
int access_new(struct slice packed, struct access **ret);
struct access *access_ref(struct access *a);
void access_unref(struct access *a); /* accepts NULL */

struct slice access_bytes(const struct access *a);
const struct wire_access *access_wire(const struct access *a);

/* NULL: there is no such user. ACCESS_ROOT is always there. */
const struct access_user *access_find_user(const struct access *a, struct slice name);
bool access_is_revoked(const struct access *a, const struct fingerprint *key);

/* The roles that every cluster has, ascending by name: admin (all four rights), monitor, reader,
 * and writer (read and write). They cannot be changed. */
const struct wire_role *access_built_in_roles(size_t *ret_n);

/* True if the user has one right for a partition key of a bucket. With bucket 0: for the cluster.
 * Whoever has admin for the cluster has monitor too. */
bool access_has(const struct access_user *u, enum access_right right, uint32_t bucket,
                struct slice key);

#endif
