/* target: decodes a request's method and URL into a route and its arguments. Pure.
 *
 * The path is split before it is unescaped, and is never normalized, so any bytes can be a key.
 * A `+` is a space in the query string only.
 */
#ifndef QUOIT_COMMAND_GATEWAY_TARGET_H
#define QUOIT_COMMAND_GATEWAY_TARGET_H

#include "proto/base/slice.h"

#define TARGET_PARAMS_MAX 32u /* more than any route takes */

/* X(name, method, path). The handler of a row is route_NAME. HEAD takes the route of GET. */
#define API_ROUTES(X)                                                                              \
    X(get, "GET", "/buckets/{bucket}/keys/{key}")                                                  \
    X(put, "PUT", "/buckets/{bucket}/keys/{key}")                                                  \
    X(delete, "DELETE", "/buckets/{bucket}/keys/{key}")                                            \
    X(patch, "PATCH", "/buckets/{bucket}/keys/{key}")                                              \
    X(increment, "POST", "/buckets/{bucket}/keys/{key}/increment")                                 \
    X(expire, "POST", "/buckets/{bucket}/keys/{key}/expire")                                       \
    X(scan, "GET", "/buckets/{bucket}/keys")                                                       \
    X(watch, "GET", "/buckets/{bucket}/watch")                                                     \
    X(watch_post, "POST", "/buckets/{bucket}/watch")                                               \
    X(tenant, "GET", "/buckets/{bucket}/tenants/{tenant}")                                         \
    X(open, "POST", "/buckets/{bucket}/tenants/{tenant}/open")                                     \
    X(pin, "POST", "/buckets/{bucket}/tenants/{tenant}/pin")                                       \
    X(limit, "POST", "/buckets/{bucket}/tenants/{tenant}/limit")                                   \
    X(batch, "POST", "/batch")                                                                     \
    X(transaction, "POST", "/transactions")                                                        \
    X(outcome, "GET", "/transactions/{ticket}")                                                    \
    X(cancel, "POST", "/cancel")                                                                   \
    X(query, "POST", "/query")                                                                     \
    X(execute, "POST", "/execute")                                                                 \
    X(buckets, "GET", "/buckets")                                                                  \
    X(whoami, "GET", "/whoami")
/* These need no login, and are also served without /v1. */
#define OPEN_ROUTES(X)                                                                             \
    X(openapi, "GET", "/openapi.json")                                                             \
    X(healthz, "GET", "/healthz")                                                                  \
    X(readyz, "GET", "/readyz")                                                                    \
    X(metrics, "GET", "/metrics")
#define ROUTES(X) API_ROUTES(X) OPEN_ROUTES(X)
#define ROUTE_ID(name, ...) ROUTE_##name,

enum route {
    ROUTES(ROUTE_ID) ROUTE_NONE
};

static inline bool route_is_open(enum route route)
{
    return route >= ROUTE_openapi;
}

/* Each slice is unescaped and is followed by a NUL, but may also contain one. */
struct target {
    enum route route;
    const char *bucket, *ticket; /* NULL if the route has none */
    struct slice key;            /* or the tenant; ?encoding= is not applied */
    struct target_param {
        const char *name; /* no two are equal */
        struct slice value;
    } params[TARGET_PARAMS_MAX];
    size_t n_params;
    char allow[48]; /* after 405: the methods of this path */
};

/* Decodes `url` in place, and *ret points into it. Returns 0; or 400, 404 or 405 and a static
 * sentence. */
unsigned target_parse(const char *method, char *url, struct target *ret, const char **ret_why);
/* The value of a query parameter. Its `data` is NULL if it is absent. */
struct slice target_param(const struct target *t, const char *name);

#endif
