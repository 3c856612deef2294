/* http_auth: authenticates an HTTP request, and decides whether it may read the metrics or the web
 * console's data. Control thread. See http_auth.c. */
#ifndef QUOIT_EDGE_HTTP_AUTH_H
#define QUOIT_EDGE_HTTP_AUTH_H

#include "server/edge/process/node.h"

#define HTTP_AUTH_WHY_BYTES (TLS_WHY_BYTES + 64u)

/* But for the first, these are statuses of HTTP. */
enum http_auth_answer {
    HTTP_AUTH_LATER = 0, /* a password is being checked: ask again when http_auth_is_ready */
    HTTP_AUTH_OK = 200,
    HTTP_AUTH_LOGIN = 401,
    HTTP_AUTH_DENIED = 403,
    HTTP_AUTH_BLOCKED = 429,
    HTTP_AUTH_BUSY = 503
};

/* A check of a password that is under way. */
struct http_auth_check;

struct http_auth_request {
    const struct sockaddr_storage *from;
    const struct identity *certificate; /* checked; IDENTITY_NONE: none was shown */
    const char *name, *password;        /* of a login by password; or both NULL */
    bool is_for_page;
};

/* The user of a request that has passed. */
struct http_auth_pass {
    struct access *access; /* a reference, which the caller gives up */
    const struct access_user *user;
};

/* *check is NULL at first, and is set only while the answer is HTTP_AUTH_LATER. A refusal comes
 * with a sentence, and is in the audit log, unless the page merely has no login yet. *ret is set
 * with HTTP_AUTH_OK. */
enum http_auth_answer http_auth_ask(struct node *n, const struct http_auth_request *req,
                                    struct http_auth_check **check, char why[HTTP_AUTH_WHY_BYTES],
                                    struct http_auth_pass *ret);
bool http_auth_is_ready(const struct http_auth_check *check);
/* Gives up a check, ready or not. Accepts NULL. */
void http_auth_check_unref(struct http_auth_check *check);

/* Puts a connection that is refused for its TLS, or for the lack of it, into the audit log. */
void http_auth_audit_tls(struct node *n, const struct sockaddr_storage *from, const char *why);

#endif
