/* config: the gateway's settings and limits. Constant once it serves, so any thread may read it. */
#ifndef QUOIT_COMMAND_GATEWAY_CONFIG_H
#define QUOIT_COMMAND_GATEWAY_CONFIG_H

#include "proto/api/quoit_access.h"
#include "proto/os/cidr.h"

/* A request body or an unstreamed response: the largest value in base64, with its envelope. */
#define GATEWAY_BODY_BYTES_MAX ((size_t)12 << 20)
#define GATEWAY_MEMORY_BYTES_MAX ((size_t)256 << 20) /* one user's bodies and responses */
#define GATEWAY_HEADER_BYTES_MAX ((size_t)32 << 10) /* with the request line; fits a resume token */
#define GATEWAY_CONNECTIONS_MAX 4096u

struct gateway_config {
    struct quoit_config cluster;
    struct quoit_security security; /* of --tls and --user */
    const char *zone;               /* that of `cluster`; or NULL */
    struct pool *pool;              /* has a lock of its own */
    struct shares *shares;          /* likewise */
    const char *idempotency_bucket; /* or NULL */
    const char *token;              /* of --token-file; or NULL */
    const char *origins, *hosts;    /* lists with commas; or NULL */
    struct cidr_list proxies;
    uint64_t read_timeout_ms; /* for a request's headers, and a pause in its body */
    const char *https_dir;    /* or NULL */
    bool needs_login;         /* a request without credentials is refused */
    bool requires_idempotency_key;
    bool logs_requests;
};

#endif
