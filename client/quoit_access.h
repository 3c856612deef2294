/* quoit_access.h: the part of libquoit for encryption, users and rights. It includes quoit.h.
 *
 *     struct quoit_security security = {.size = sizeof(security), .tls_dir = "/etc/app/quoit"};
 *     char why[QUOIT_WHY_BYTES];
 *
 *     if (quoit_new_secure(&config, &security, why, &q) < 0)
 *         fprintf(stderr, "%s\n", why);
 *
 * All calls of quoit.h work with such a handle. Three more failures may end any of them. Each comes
 * with a sentence, and means that nothing was done:
 *   - -QUOIT_ERR_TLS: one side has no TLS, or refuses the other's certificate;
 *   - -QUOIT_ERR_LOGIN: nobody is logged in, or the user's password or certificate was refused;
 *   - -QUOIT_ERR_DENIED: the user lacks a right.
 *
 * A node that refuses a connection or a login is left for the others. When no node is left, calls
 * fail at once, without waiting for their timeout.
 */
#ifndef QUOIT_ACCESS_H
#define QUOIT_ACCESS_H

#include "quoit.h"

#ifdef __cplusplus
extern "C" {
#endif

#define QUOIT_WHY_BYTES 512u           /* room for a sentence and its final zero */
#define QUOIT_PASSWORD_BYTES_MAX 1024u /* one password */
#define QUOIT_FINGERPRINT_BYTES 32u    /* SHA-256 of a public key */
#define QUOIT_LOCK_BYTES 32u           /* SHA-256 of a join token's proof */

/* ---- a handle with TLS or a password -------------------------------------------------------- */

struct quoit_security {
    size_t size; /* sizeof(struct quoit_security), set by the program */
    /* A folder with ca.crt; to log in by certificate also tls.crt and tls.key; optionally ca.crl.
     * Changed files are used for new connections. The handle never falls back to plain text.
     * NULL: no TLS. */
    const char *tls_dir;
    /* Both or neither. Every connection logs in with them, whatever its certificate says. Without
     * TLS a password is sent to loopback addresses only; other nodes count as -QUOIT_ERR_TLS. */
    const char *user, *password;
};

/* Like quoit_new, which it equals if `security` is NULL. Reads the folder, and copies user and
 * password; quoit_free wipes the copy. After a failure, `why` (may be NULL) says what is wrong. */
QUOIT_API int quoit_new_secure(const struct quoit_config *config,
                               const struct quoit_security *security, char why[QUOIT_WHY_BYTES],
                               struct quoit **ret);

/* Gives a handle that has a user another password to log in with, for example after somebody else
 * has changed it. Sends no request, and does not change the password in the cluster. Returns 0, or
 * -QUOIT_ERR_BAD_REQUEST: the handle has no user, or the password is empty or too long. */
QUOIT_API int quoit_use_password(struct quoit *q, const char *password);

/* ---- rights --------------------------------------------------------------------------------- */

enum quoit_right {
    QUOIT_RIGHT_READ = 1,
    QUOIT_RIGHT_WRITE = 2,
    QUOIT_RIGHT_ADMIN = 4, /* includes monitor, but neither read nor write */
    QUOIT_RIGHT_MONITOR = 8
};

struct quoit_grant {
    uint32_t rights;    /* enum quoit_right, at least one */
    uint32_t bucket;    /* from quoit_bucket_id; 0: every bucket, and the cluster itself */
    const void *prefix; /* of keys; prefix_len 0: all keys. Only with read and write */
    size_t prefix_len;
};

/* Names of roles and users have 1 to 64 letters, digits, '-', '_', '.' and '@', and begin with a
 * letter or a digit. */
struct quoit_role {
    const char *name;
    const struct quoit_grant *grants;
    size_t n_grants;
};

enum quoit_login_by {
    QUOIT_LOGIN_BY_NOTHING = 0, /* nobody is logged in, and the node allows everything */
    QUOIT_LOGIN_BY_CERTIFICATE = 1,
    QUOIT_LOGIN_BY_PASSWORD = 2
};

/* Its pointers are valid until the next quoit_whoami. */
struct quoit_whoami {
    size_t size; /* sizeof(struct quoit_whoami), set by the program */
    enum quoit_login_by by;
    const char *user; /* "": nobody */
    const struct quoit_role *roles;
    size_t n_roles;
};

/* Asks a node who is logged in. *told is written on success, before the callback runs, so it must
 * stay valid until then; it may be NULL.
 *
 * -QUOIT_ERR_UNSUPPORTED: the node is too old to have users.
 * -QUOIT_ERR_BAD_REQUEST: the size was not set. */
QUOIT_API int quoit_whoami_async(struct quoit *q, struct quoit_whoami *told,
                                 const struct quoit_options *options, quoit_callback callback,
                                 void *ctx);
QUOIT_API int quoit_whoami(struct quoit *q, struct quoit_whoami *told,
                           const struct quoit_options *options, struct quoit_result *ret);

/* ---- users, roles, revoked keys and join tokens --------------------------------------------- */

/* Each order reads `name` of struct quoit_access_change and the fields that its comment names. */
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
    QUOIT_ACCESS_TOKEN_DROP = 13    /* nothing else */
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

/* Only QUOIT_ACCESS_LIST fills the lists. They have all changes that were made through this handle,
 * and are valid until the next call with that order. */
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
};

/* Lists or changes who may do what. Needs the right admin, but a user that has logged in by
 * password may change its own; the handle then goes on with the new one. *told is written on
 * success, before the callback runs, so it must stay valid until then; it may be NULL.
 *
 * A new password is salted and hashed inside the call, which takes about 50 ms also in the
 * asynchronous form. Only the hash is sent.
 *
 * -QUOIT_ERR_TLS: the order has a password or a parcel, the handle has no TLS, and the node is not
 * on a loopback address. Nothing was sent.
 * -QUOIT_ERR_REFUSED: nothing was changed, and the text says why.
 * -QUOIT_ERR_LEVEL_LOW: a change needs cluster level 4; see the text.
 * -QUOIT_ERR_UNKNOWN_OUTCOME, of a change only: look with QUOIT_ACCESS_LIST, or give it again.
 * -QUOIT_ERR_UNSUPPORTED: the node is too old to have users.
 * -QUOIT_ERR_BAD_REQUEST: a name, grant or password is not valid, or a size was not set. */
QUOIT_API int quoit_access_async(struct quoit *q, enum quoit_access_order order,
                                 const struct quoit_access_change *change,
                                 struct quoit_access *told, const struct quoit_options *options,
                                 quoit_callback callback, void *ctx);
QUOIT_API int quoit_access(struct quoit *q, enum quoit_access_order order,
                           const struct quoit_access_change *change, struct quoit_access *told,
                           const struct quoit_options *options, struct quoit_result *ret);

#ifdef __cplusplus
}
#endif

#endif
