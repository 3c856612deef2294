/* users: converts users, roles and the requests that change them between the structs of
 * quoit_access.h and wire messages. */
#ifndef QUOIT_CLIENT_USERS_H
#define QUOIT_CLIENT_USERS_H

#include "proto/api/quoit_access.h"
#include "proto/wire/wire.h"

/* An order for the wire. It points into itself, and borrows the program's strings. */
struct users_order {
    struct wire_access_request wire;
    struct slice password; /* the new one; empty: none */
    bool is_secret;        /* it has a parcel, or has or asks for hashes of passwords */
    struct slice roles[ACCESS_USER_ROLES_MAX];
    struct wire_grant grants[ACCESS_ROLE_GRANTS_MAX];
};

bool users_is_password(const char *text); /* accepts NULL */

/* These two take NULL for `theirs`, and return why it is not valid, or NULL. Static. */
const char *users_read_security(const struct quoit_security *theirs, struct quoit_security *ret);
const char *users_read_order(enum quoit_access_order order,
                             const struct quoit_access_change *theirs, struct users_order *ret);
/* Draws a salt and hashes the order's password, if it has one. Blocks for about 50 ms. 0, -ERR_IO
 * or -ERR_NO_MEMORY. */
int users_hash_password(struct users_order *order);

/* Fill the program's struct up to its `size` field; its lists live in the arena. 0, or
 * -ERR_NO_MEMORY with nothing written. Without an arena, users_fill_access gives no lists. */
int users_fill_whoami(const struct wire_login_result *from, struct arena *arena,
                      struct quoit_whoami *theirs);
int users_fill_access(const struct wire_access_result *from, struct arena *arena,
                      struct quoit_access *theirs);

#endif
