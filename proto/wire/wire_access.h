/* wire_access: limits on users and roles, and the encoding of the access control data on its own.
 * The messages are in quoit.proto. */
#ifndef QUOIT_PROTO_WIRE_ACCESS_H
#define QUOIT_PROTO_WIRE_ACCESS_H

#include "proto/enums.wire.h"
#include "proto/wire/cert_identity.h"

/* Limits of the access value. It travels in every ring, so all of it must fit ACCESS_BYTES_MAX. */
#define ACCESS_BYTES_MAX (512u << 10)
#define ACCESS_USERS_MAX 1024u
#define ACCESS_ROLES_MAX 256u
#define ACCESS_USER_ROLES_MAX 8u /* with the next: a request is compared with 256 grants at most */
#define ACCESS_ROLE_GRANTS_MAX 32u
#define ACCESS_REVOKED_MAX 1024u
#define ACCESS_DROPPED_MAX 256u             /* a quarter of all users, in 20 KiB */
#define ACCESS_TOKENS_MAX 16u               /* machines that may be joining at one time */
#define ACCESS_PARCEL_BYTES_MAX (16u << 10) /* a key and a few certificates */
#define ACCESS_TOKEN_MS 3600000u            /* life of a join token */
#define ACCESS_PASSWORD_BYTES_MAX 1024u     /* room for any pass phrase */

#define ACCESS_REVOKED_NAME_BYTES 128u /* a kind of holder and its name */
#define ACCESS_BUILT_IN_MAX 16u   /* built-in users, or roles, that a list may add to the limits */
#define ACCESS_CHANGE_IDS_MAX 64u /* more changes than are decided while one order is in doubt */

#define ACCESS_SALT_BYTES 16u
#define ACCESS_SECRET_BYTES 32u
#define ACCESS_HASH_BYTES (ACCESS_SALT_BYTES + ACCESS_SECRET_BYTES) /* both, as a list tells them */
/* scrypt with N = 2^14, r = 8, p = 1: a check takes about 50 ms and 16 MiB. */
#define ACCESS_PASSWORD_COST 14u

/* The user that every cluster has: it has all rights, and logs in by certificate only. */
#define ACCESS_ROOT "root"

#define RIGHTS_ALL (RIGHT_READ | RIGHT_WRITE | RIGHT_ADMIN | RIGHT_MONITOR)

/* Of users and roles: 1 to LIMIT_NAME_BYTES letters, digits, '-', '_', '.' and '@', beginning with
 * a letter or digit. */
bool access_name_is_valid(struct slice name);
#define ACCESS_NAME_RULE                                                                           \
    "has 1 to 64 letters, digits, '-', '_', '.' and '@', and begins with a letter or a digit"

/* A secret of zeros means that there is none. */
static inline bool access_secret_is_zero(const uint8_t secret[ACCESS_SECRET_BYTES])
{
    uint8_t bits = 0;

    for (size_t i = 0; i < ACCESS_SECRET_BYTES; i++)
        bits |= secret[i];
    return bits == 0;
}

static inline bool access_order_lists(enum wire_access_order order)
{
    return order == ACCESS_LIST || order == ACCESS_LIST_HASHES;
}

struct wire_access;

/* The access value alone, as a ring holds it. Empty bytes are the value without entries. Unpacking
 * checks the limits above, names and order: 0, -ERR_BAD_REQUEST or -ERR_NO_MEMORY. */
int wire_access_pack(const struct wire_access *access, struct buf *out);
int wire_access_unpack(struct slice bytes, struct arena *arena, struct wire_access *ret);

#endif
