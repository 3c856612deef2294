/* auth: authenticates a client's connection, and decides whether each of its requests is admitted.
 *
 * Every request goes through auth_admit once, before a worker or the control thread sees it. It is
 * checked against the current users and roles, so a change applies to open connections from their
 * next request on.
 *
 *                 plain text                 login with a password
 *          NEW -+------------> FREE ------------------+
 *               | no certificate                      v          right
 *               +------------> NOBODY <--- wrong --- CHECKING ---------> PASSWORD
 *               |                ^                    ^                     |
 *               |                '--------------------|--- it was changed --'
 *               '------------> CERTIFICATE -----------'
 *
 * FREE is unrestricted: a node accepts plain text only where everybody is trusted. No state leads
 * back to FREE or CERTIFICATE, so a failed login never keeps the permissions of the previous one.
 *
 * A data request that is authorized is then checked against the tenant's rate limits and quotas.
 */
#ifndef QUOIT_EDGE_AUTH_H
#define QUOIT_EDGE_AUTH_H

#include "server/core/ring/ring.h"
#include "server/edge/loop/conn.h"
#include "server/edge/process/node.h"

/* Without a limit of its own, a user gets all connections of a node but this share. The rest is
 * kept so that one program which leaks connections does not lock the others out. */
#define AUTH_KEPT_SHARE 8u

/* The sentence about a rate: a first part, a name and a figure. */
#define AUTH_RATE_WHY_BYTES (LIMIT_FIRST_PART_BYTES + LIMIT_NAME_BYTES + 192)

/* What the connections of one worker share. */
struct doorway {
    struct node *node;
    struct access *access; /* NULL: the node has not read its ring yet */
    uint64_t access_generation, tls_generation;
    uint64_t look;             /* grows when either generation does; from 1 */
    struct limiters *limiters; /* NULL: the worker's ring has no limits */
    const uint64_t *rate_told; /* the figure of a limit in `limiters` that rate_why is about */
    char rate_why[AUTH_RATE_WHY_BYTES];
    /* Set with the refusal for a limit, and cleared by auth_doorway_error. */
    uint32_t retry_after_ms;
    uint64_t limit, actual;
    /* These six hold until the next call of any auth function. */
    char why[LIMIT_ERROR_TEXT_BYTES]; /* the sentence of a refusal */
    uint32_t item;                  /* 1 + the index of the refused item of a transaction; else 0 */
    const struct bucket *successor; /* with SWITCHED: of the refused bucket, in the ring */
    struct buf prefixes;            /* of a scan that has passed */
    uint8_t cursor[LIMIT_CURSOR_BYTES];
    struct wire_update_result results[LIMIT_TXN_ITEMS]; /* of a screened transaction */
};

enum auth_state {
    AUTH_NEW = 0,
    AUTH_FREE,
    AUTH_NOBODY,
    AUTH_CERTIFICATE,
    AUTH_CHECKING,
    AUTH_PASSWORD
};

/* Why a connection that is not FREE has no user. */
enum auth_fault {
    AUTH_NO_FAULT = 0,
    AUTH_NO_LOGIN,
    AUTH_WRONG_PASSWORD,
    AUTH_OLD_PASSWORD,
    AUTH_UNKNOWN_USER,
    AUTH_NODE_CERTIFICATE,
    AUTH_OTHER_CERTIFICATE,
    /* After these, a password does not help either. */
    AUTH_EXPIRED,
    AUTH_REVOKED,
    AUTH_DISTRUSTED
};

struct auth {
    struct doorway *way;
    struct conn *conn;
    enum auth_state state;
    enum auth_fault fault;
    uint64_t look;                  /* of the doorway, when `fault` and `user` were found out */
    const struct access_user *user; /* NULL if there is a fault */
    struct user_conn_count *seat;   /* NULL: not counted as a connection of its user */
    uint64_t note_ms;               /* when its certificate is next noted as in use */
    struct auth_bill *bills;        /* of unanswered requests that are under a limit */
    size_t n_bills, bills_cap;
    uint64_t
        refused_ms;    /* rates have refused all its requests since then; 0: the last has passed */
    bool is_optional;  /* its client can do without it: see ../worker/client_optional.c */
    bool is_forwarded; /* its last login came from a trusted proxy, for this caller: */
    struct in6_addr forwarded_for;
    char name[LIMIT_NAME_BYTES + 1];
    uint8_t hash[ACCESS_SECRET_BYTES]; /* CHECKING, PASSWORD: the user's, when the login began */
};

void auth_doorway_init(struct doorway *way, struct node *node);
void auth_doorway_deinit(struct doorway *way); /* accepts one that is all zero */

void auth_init(struct auth *d, struct doorway *way, struct conn *conn);
void auth_deinit(struct auth *d);
/* True if the connection is FREE, or has a user and counts as one of its connections. */
bool auth_is_in(const struct auth *d);
/* The address of the client, or with port 0 that of the caller whom a trusted proxy has named. */
void auth_caller(const struct auth *d, struct sockaddr_storage *ret);
void auth_asker(const struct auth *d, struct asker *ret);

/* ---- auth_admit.c ---------------------------------------------------------------------------- */

#define AUTH_BLIND 1 /* the user may write a key of the request but not read it */

/* 0 or AUTH_BLIND: the request passes. It may have been narrowed to what the user may see, and
 * a transaction's id is now the user's own. A negative error: it is refused, with the sentence in
 * way->why, and way->item. ring: the worker's, or NULL. */
int auth_admit(struct auth *d, struct wire_request *req, const struct ring *ring);
/* The error with which auth_admit has just returned rc. */
struct wire_error auth_doorway_error(struct doorway *way, int rc);
/* For what is no request, such as a large frame that is still arriving: 0 if somebody is logged in,
 * else as auth_admit. what: its name in the audit log. */
int auth_admit_user(struct auth *d, const char *what);
/* The same for what needs these rights (enum access_right) for a whole bucket, although each of its
 * requests needs less. */
int auth_admit_bucket(struct auth *d, const char *what, uint32_t rights, uint32_t bucket,
                      const struct ring *ring);
/* True if the connection has these rights for the key, also if a cutover has already taken them to
 * the bucket's copy. Refuses and audits nothing. */
bool auth_permits(struct auth *d, uint32_t rights, const struct key *key, const struct ring *ring);
/* As auth_admit_bucket, for a key whose request comes later. */
int auth_admit_key(struct auth *d, const char *what, uint32_t rights, const struct key *key,
                   const struct ring *ring);
/* Returns the response as the client may see it: `res` itself, or a changed copy in *room.
 * is_blind: its request has passed as AUTH_BLIND. */
const struct wire_response *auth_redact(struct auth *d, const struct wire_response *res,
                                        bool is_blind, struct wire_response *room);
/* The same for the result of a transaction that has passed as AUTH_BLIND. */
const struct wire_response *auth_redact_txn(struct auth *d, const struct wire_response *res,
                                            const struct wire_txn_request *txn,
                                            const struct ring *ring, struct wire_response *room);

/* ---- auth_rate_limit.c
 * --------------------------------------------------------------------------- */

/* Takes the node's present limits. Call with each new ring. */
void auth_doorway_follow(struct doorway *way);
/* True if a request for this key would pay to a rate, of requests or of bytes. */
bool auth_has_rate(struct auth *d, const struct key *key);
/* Charges the rates of the user and the bucket for work without a key. Returns as auth_admit. */
int auth_pay(struct auth *d, uint32_t bucket, size_t bytes);
/* Call with each response while d->n_bills > 0, before it is screened. Pays for the `bytes` of its
 * keys and values, or for the stored values that the request has worked on if they are longer.
 * txn: as the reply shows it, or NULL. Returns as auth_redact does. */
const struct wire_response *auth_settle(struct auth *d, const struct wire_response *res,
                                        const struct wire_txn_request *txn, size_t bytes,
                                        struct wire_response *room);

/* ---- auth_login.c ---------------------------------------------------------------------------- */

#define AUTH_LATER 1

/* Takes a login that has passed auth_admit, and wipes its password. 0: *ret is the answer, valid
 * until the next call of any auth function. A negative error, with the sentence in way->why.
 * AUTH_LATER: a LETTER_LOGIN with this id and tag will come to the connection's loop; handle no
 * request of the connection until then. */
int auth_login(struct auth *d, const struct wire_request *req, uint64_t tag,
               const struct ring *ring, struct wire_login_result *ret);
/* Takes the verdict of a LETTER_LOGIN. 0 or negative, as above. */
int auth_login_checked(struct auth *d, enum password_verdict verdict,
                       struct wire_login_result *ret);

#endif
