/* login_credentials: the user and password with which a handle's connections authenticate. Pure.
 *
 * A handle may change its own password. Between that request and its response, or indefinitely if
 * the response is lost, either password may be the valid one. So the new one is kept as `next`, and
 * is adopted as soon as a node rejects the old one.
 */
#ifndef QUOIT_CLIENT_LOGIN_CREDENTIALS_H
#define QUOIT_CLIENT_LOGIN_CREDENTIALS_H

#include "proto/wire/wire.h"

#define LOGIN_NO_USERS "the node runs an older quoitd, which has no users: upgrade every node"
#define LOGIN_NO_HASHES                                                                            \
    "the node runs an older quoitd, which does not send password hashes: upgrade every node"
#define LOGIN_NOT_PRIVATE                                                                          \
    "a password or key is sent without TLS to loopback addresses only, and this node has another " \
    "address: connect with TLS and a folder of certificates (--tls DIR)"

struct login_password {
    size_t len; /* 0: none */
    uint8_t bytes[ACCESS_PASSWORD_BYTES_MAX];
};

struct login {
    char user[LIMIT_NAME_BYTES + 1]; /* "": connections do not log in */
    bool is_changing;                /* the order for `next` has not ended */
    bool is_next_sent;               /* it may have been carried out */
    bool uses_next;
    uint64_t spread_ms; /* until this time some nodes may not know the changed password yet */
    struct login_password password, next;
    uint8_t forwarded_for[16]; /* as in LoginRequest */
    size_t forwarded_for_len;
};

enum login_change {
    LOGIN_CHANGED,
    LOGIN_NOT_CHANGED,
    LOGIN_MAYBE_CHANGED
};

static inline bool login_is_set(const struct login *l)
{
    return l->user[0] != '\0';
}

/* The user is a valid name. Passwords have 1 to ACCESS_PASSWORD_BYTES_MAX bytes. */
void login_set(struct login *l, struct slice user, struct slice password);
void login_wipe(struct login *l);
struct slice login_user(const struct login *l);
/* The one to log in with. */
struct slice login_password(const struct login *l);

/* False: another change has not ended. */
bool login_begin_change(struct login *l, struct slice password);

/* These three return true if login_password is another one afterwards. */
bool login_use(struct login *l, struct slice password);
bool login_end_change(struct login *l, enum login_change how);
/* A node has refused login_password. */
bool login_refused(struct login *l);

#endif
