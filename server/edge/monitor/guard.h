/* guard: who a request comes from, and whether it may read the metrics or the figures of the page.
 * Control thread. See guard.c. */
#ifndef QUOIT_EDGE_GUARD_H
#define QUOIT_EDGE_GUARD_H

#include "server/edge/process/node.h"

#define GUARD_WHY_BYTES (TLS_WHY_BYTES + 64u)

/* But for the first, these are statuses of HTTP. */
enum guard_answer {
    GUARD_LATER = 0, /* a password is being checked: ask again when guard_is_ready */
    GUARD_OK = 200,
    GUARD_LOGIN = 401,
    GUARD_DENIED = 403,
    GUARD_BLOCKED = 429,
    GUARD_BUSY = 503
};

/* A check of a password that is under way. */
struct guard_check;

struct guard_request {
    const struct sockaddr_storage *from;
    const struct identity *certificate; /* checked; IDENTITY_NONE: none was shown */
    const char *name, *password;        /* of a login by password; or both NULL */
    bool is_for_page;
};

/* The user of a request that has passed. */
struct guard_pass {
    struct access *access; /* a reference, which the caller gives up */
    const struct access_user *user;
};

/* *check is NULL at first, and is set only while the answer is GUARD_LATER. A refusal comes with a
 * sentence, and is in the audit log, unless the page merely has no login yet. *ret is set with
 * GUARD_OK. */
enum guard_answer guard_ask(struct node *n, const struct guard_request *req,
                            struct guard_check **check, char why[GUARD_WHY_BYTES],
                            struct guard_pass *ret);
bool guard_is_ready(const struct guard_check *check);
/* Gives up a check, ready or not. Accepts NULL. */
void guard_check_unref(struct guard_check *check);

/* Puts a connection that is refused for its TLS, or for the lack of it, into the audit log. */
void guard_audit_tls(struct node *n, const struct sockaddr_storage *from, const char *why);

#endif
