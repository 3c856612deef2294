/* Part of quoit_access.h: managing who may do what. */
#ifndef QUOIT_ACCESS_H
#error "include <quoit_access.h> instead"
#endif

/* ---- users, roles, revoked keys and join tokens --------------------------------------------- */

/* Each action reads `name` of struct quoit_access_change and the fields that its comment names. */
enum quoit_access_order {
    QUOIT_ACCESS_LIST = 0,          /* reads nothing; `change` may be NULL */
    QUOIT_ACCESS_USER_ADD = 1,      /* roles, password, connections */
    QUOIT_ACCESS_USER_DROP = 2,     /* nothing else */
    QUOIT_ACCESS_USER_PASSWORD = 3, /* password */
    QUOIT_ACCESS_USER_GRANT = 4,    /* roles */
    QUOIT_ACCESS_USER_REVOKE = 5,   /* roles */
    QUOIT_ACCESS_USER_LIMIT = 6,    /* connections */
    QUOIT_ACCESS_ROLE_ADD = 7,      /* grants */
    QUOIT_ACCESS_ROLE_DROP = 8,     /* nothing else */
    QUOIT_ACCESS_ROLE_GRANT = 9,    /* grants */
    QUOIT_ACCESS_ROLE_REVOKE = 10,  /* grants */
    QUOIT_ACCESS_KEY_REVOKE = 11,   /* key, expires_ms; the name is for people: "user ann" */
    QUOIT_ACCESS_TOKEN_ADD = 12,    /* lock, parcel; the name is that of the joining node */
    QUOIT_ACCESS_TOKEN_DROP = 13,   /* nothing else */
    QUOIT_ACCESS_LIST_HASHES = 14   /* like LIST, and tells `hashes` too; since 0.3.0 */
};

/* A password as the cluster keeps it: scrypt with N = 2^cost, r = 8, p = 1. */
struct quoit_password_hash {
    uint32_t cost; /* 0: there is no password */
    uint8_t salt[16];
    uint8_t hash[32];
};

struct quoit_access_change {
    size_t size;              /* sizeof(struct quoit_access_change), set by the program */
    const char *name;         /* of the user, role, key's holder or node */
    const char *const *roles; /* names */
    size_t n_roles;
    const char *password; /* NULL: the user has none, and logs in by certificate only */
    uint32_t connections; /* most connections of the user to one node; 0: the node's default */
    const struct quoit_grant *grants;
    size_t n_grants;
    uint8_t key[QUOIT_FINGERPRINT_BYTES];
    uint64_t expires_ms; /* end of the key's certificate, since 1970 */
    uint8_t lock[QUOIT_LOCK_BYTES];
    const void *parcel; /* sealed bytes that the joining node gets */
    size_t parcel_len;
    const struct quoit_password_hash *hash; /* in the place of `password`; since 0.3.0 */
};

struct quoit_user {
    const char *name;
    const char *const *roles; /* names */
    size_t n_roles;
    uint32_t connections; /* 0: the node's default */
    bool has_password;
};

struct quoit_revoked {
    uint8_t key[QUOIT_FINGERPRINT_BYTES];
    const char *name;    /* for people: "user ann", "node n2" */
    uint64_t expires_ms; /* end of its certificate, since 1970 */
};

struct quoit_join_token {
    const char *name;    /* of the node that it is for */
    uint64_t expires_ms; /* since 1970 */
    bool is_used;
};

/* A user or role that was dropped at level 7, and has not been added again. Since 0.5.0. */
struct quoit_dropped_name {
    const char *name;
    bool is_role;
    uint64_t at_ms; /* since 1970 */
};

/* Only the two actions that list fill the lists. They have all changes that were made through this
 * handle, and are valid until the next call with one of those actions. */
struct quoit_access {
    size_t size;    /* sizeof(struct quoit_access), set by the program */
    uint64_t epoch; /* of the ring that has the lists, or the change */
    const struct quoit_user *users;
    size_t n_users;
    const struct quoit_role *roles; /* the built-in ones too */
    size_t n_roles;
    const struct quoit_revoked *revoked;
    size_t n_revoked;
    const struct quoit_join_token *tokens;
    size_t n_tokens;
    const struct quoit_password_hash *hashes; /* [n_users]; NULL but after LIST_HASHES */
    /* Since 0.5.0: the last 256 at most, oldest first. Drops up to forgotten_ms may be missing. */
    const struct quoit_dropped_name *dropped;
    size_t n_dropped;
    uint64_t forgotten_ms;
};

/* Lists or changes who may do what. Needs the right admin, but a user that has logged in by
 * password may change its own; the handle then goes on with the new one. *told is written on
 * success, before the callback runs, so it must stay valid until then; it may be NULL.
 *
 * A new password is salted and hashed inside the call, which takes about 50 ms also in the
 * asynchronous form. Only the hash is sent.
 *
 * -QUOIT_ERR_TLS: the change has a password or a parcel, or hashes are asked for; the handle has no
 * TLS; and the node is not on a loopback address. Nothing was sent.
 * -QUOIT_ERR_REFUSED: nothing was changed, and the text says why.
 * -QUOIT_ERR_LEVEL_LOW: a change needs cluster level 4; see the text.
 * -QUOIT_ERR_UNKNOWN_OUTCOME, of a change only: look with QUOIT_ACCESS_LIST, or give it again.
 * -QUOIT_ERR_UNSUPPORTED: the node is too old to have users, or to tell hashes.
 * -QUOIT_ERR_BAD_REQUEST: a name, grant or password is not valid, or a size was not set. */
QUOIT_API int quoit_access_async(struct quoit *q, enum quoit_access_order order,
                                 const struct quoit_access_change *change,
                                 struct quoit_access *told, const struct quoit_options *options,
                                 quoit_callback callback, void *ctx);
QUOIT_API int quoit_access(struct quoit *q, enum quoit_access_order order,
                           const struct quoit_access_change *change, struct quoit_access *told,
                           const struct quoit_options *options, struct quoit_result *ret);
