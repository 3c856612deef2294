/* Part of quoit_access.h: TLS, passwords, and the rights of who is logged in. */
#ifndef QUOIT_ACCESS_H
#error "include <quoit_access.h> instead"
#endif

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
    /* For a proxy that logs in with its caller's password: the caller's numeric IP address, without
     * brackets or port; otherwise NULL. A node that lists the proxy in --trusted-proxy uses it to
     * count wrong passwords, and in the audit log. Other nodes ignore it. Since 0.4.0. */
    const char *forwarded_for;
};

/* Like quoit_new, which it equals if `security` is NULL. Reads the folder, and copies user and
 * password; quoit_free wipes the copy. After a failure, `why` (may be NULL) says what is wrong.
 *
 * A node's certificate must name the host of an endpoint as it is written in the configuration,
 * or, for an address learned from the ring, the member's name. All nodes must belong to one
 * cluster.
 *
 * Renewing a certificate needs no new handle. The library checks the files before it connects,
 * at most once a second, and replaces a connection whose certificate has expired or was revoked.
 * If the new files are unusable, the old ones stay in force.
 *
 * After -QUOIT_ERR_TLS the library tries the other nodes and then fails at once, but it waits
 * for a node that is only slow or was reachable before. A node that has refused the password is
 * asked again after 1 s, 4 s, 16 s and then every 30 s; calls in between get the same refusal.
 * Nodes count wrong passwords by address, so several handles with a wrong password can get their
 * machine blocked. Calls then retry until their timeout, and end with -QUOIT_ERR_OVERLOADED.
 * -QUOIT_ERR_DENIED ends a scan or range delete; in a call with many keys, only that key fails. */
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
