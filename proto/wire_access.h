/* wire_access: users, roles and their messages as plain structs. wire.h includes it, and packs
 * them. quoit.proto says what each field means. */
#ifndef QUOIT_PROTO_WIRE_ACCESS_H
#define QUOIT_PROTO_WIRE_ACCESS_H

#include "proto/identity.h"

/* Limits of the access value. It travels in every ring, so all of it must fit ACCESS_BYTES_MAX. */
#define ACCESS_BYTES_MAX (512u << 10)
#define ACCESS_USERS_MAX 1024u
#define ACCESS_ROLES_MAX 256u
#define ACCESS_USER_ROLES_MAX 8u /* with the next: a request is compared with 256 grants at most */
#define ACCESS_ROLE_GRANTS_MAX 32u
#define ACCESS_REVOKED_MAX 1024u
#define ACCESS_TOKENS_MAX 16u               /* machines that may be joining at one time */
#define ACCESS_PARCEL_BYTES_MAX (16u << 10) /* a key and a few certificates */
#define ACCESS_TOKEN_MS 3600000u            /* life of a join token */
#define ACCESS_PASSWORD_BYTES_MAX 1024u     /* room for any pass phrase */

#define ACCESS_REVOKED_NAME_BYTES 128u /* a kind of holder and its name */
#define ACCESS_BUILT_IN_MAX 16u   /* built-in users, or roles, that a list may add to the limits */
#define ACCESS_CHANGE_IDS_MAX 64u /* more changes than are decided while one order is in doubt */

#define ACCESS_SALT_BYTES 16u
#define ACCESS_SECRET_BYTES 32u
/* scrypt with N = 2^14, r = 8, p = 1: a check takes about 50 ms and 16 MiB. */
#define ACCESS_PASSWORD_COST 14u

/* The user that every cluster has: it has all rights, and logs in by certificate only. */
#define ACCESS_ROOT "root"

enum access_right {
    RIGHT_READ = 1,
    RIGHT_WRITE = 2,
    RIGHT_ADMIN = 4,
    RIGHT_MONITOR = 8,
    RIGHTS_ALL = 15
};

struct wire_grant {
    uint32_t rights;     /* enum access_right; not 0 */
    uint32_t bucket;     /* 0: every bucket, and the cluster itself */
    struct slice prefix; /* of partition keys; empty: all. Only with read and write */
};

struct wire_role {
    struct slice name;
    const struct wire_grant *grants;
    size_t n_grants;
};

struct wire_password {
    uint32_t cost;                                              /* 0: there is no password */
    uint8_t salt[ACCESS_SALT_BYTES], hash[ACCESS_SECRET_BYTES]; /* zero in a list for a client */
};

struct wire_user {
    struct slice name;
    const struct slice *roles; /* names */
    size_t n_roles;
    struct wire_password password;
    uint32_t connections; /* most connections to one node; 0: the node's default */
};

struct wire_revoked {
    struct fingerprint key;
    struct slice name; /* for people: "user ann", "node n2" */
    uint64_t expires_ms;
};

struct wire_join_token {
    uint8_t lock[ACCESS_SECRET_BYTES]; /* SHA-256 of the proof; zero in a list for a client */
    struct slice name;                 /* of the node that it is for */
    uint64_t expires_ms;
    struct slice parcel;    /* empty in a list for a client */
    struct wire_id used_by; /* zero: not used yet */
};

/* The access value of a cluster. Users and roles ascend by name, revoked keys by their bytes. */
struct wire_access {
    uint8_t cursor_key[ACCESS_SECRET_BYTES]; /* zero in a list for a client */
    const struct wire_user *users;
    const struct wire_role *roles; /* the built-in ones are in a list for a client only */
    const struct wire_revoked *revoked;
    const struct wire_join_token *tokens;
    size_t n_users, n_roles, n_revoked, n_tokens;
    /* Not in a list for a client; server/core/access/access_change.h says what they are for. */
    uint64_t n_changes;         /* since the cluster was formed */
    const uint64_t *change_ids; /* of the last changes, oldest first */
    size_t n_change_ids;
    bool is_excerpt; /* see server/core/access/excerpt.h */
};

enum wire_access_order {
    ACCESS_LIST = 0,
    ACCESS_USER_ADD = 1,
    ACCESS_USER_DROP = 2,
    ACCESS_USER_PASSWORD = 3,
    ACCESS_USER_GRANT = 4,
    ACCESS_USER_REVOKE = 5,
    ACCESS_USER_LIMIT = 6,
    ACCESS_ROLE_ADD = 7,
    ACCESS_ROLE_DROP = 8,
    ACCESS_ROLE_GRANT = 9,
    ACCESS_ROLE_REVOKE = 10,
    ACCESS_KEY_REVOKE = 11,
    ACCESS_TOKEN_ADD = 12,
    ACCESS_TOKEN_DROP = 13,
    ACCESS_ORDER_LAST = ACCESS_TOKEN_DROP
};

struct wire_access_request {
    enum wire_access_order order;
    struct wire_user user;        /* USER_x */
    struct wire_role role;        /* ROLE_x */
    struct wire_revoked revoked;  /* KEY_REVOKE */
    struct wire_join_token token; /* TOKEN_x */
};

struct wire_access_result {
    uint64_t epoch;
    const struct wire_access *list; /* LIST; otherwise NULL */
};

struct wire_login_request {
    struct slice user, password; /* both empty: only tell who is logged in */
};

enum wire_login_by {
    LOGIN_BY_NOTHING = 0, /* nobody is logged in, and this connection may do everything */
    LOGIN_BY_CERTIFICATE = 1,
    LOGIN_BY_PASSWORD = 2
};

struct wire_login_result {
    enum wire_login_by by;
    struct slice user;
    const struct wire_role *roles; /* with their grants */
    size_t n_roles;
};

struct wire_join_request {
    uint8_t proof[ACCESS_SECRET_BYTES];
    struct wire_id by; /* random, not zero: the same in all attempts of one machine */
};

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

/* The access value alone, as a ring holds it. Empty bytes are the value without entries. Unpacking
 * checks the limits above, names and order: 0, -ERR_BAD_REQUEST or -ERR_NO_MEMORY. */
int wire_access_pack(const struct wire_access *access, struct buf *out);
int wire_access_unpack(struct slice bytes, struct arena *arena, struct wire_access *ret);

#endif
