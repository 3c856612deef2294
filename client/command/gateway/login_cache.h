/* login_cache: one event loop's handles, by user and password.
 *
 * The nodes check every password. A caller shares a cached handle only after a login from its own
 * address has succeeded: otherwise an address that the nodes have blocked could keep guessing
 * against the cache. For the same reason, an address that tries many passwords for a cached user
 * must log in again; as at a node, its open connections are unaffected. Unverified logins have
 * limits of their own, and never evict a verified one.
 */
#ifndef QUOIT_COMMAND_GATEWAY_LOGIN_CACHE_H
#define QUOIT_COMMAND_GATEWAY_LOGIN_CACHE_H

#include <sys/queue.h>

#include "client/command/gateway/headers.h"
#include "proto/text/text.h"

#define LOGIN_GUESSES_MAX 10u /* different wrong passwords, as at a node */

struct cached_login {
    uint64_t id;     /* from 1, never reused */
    bool needs_poll; /* set by epoll, and by whoever may have queued a request */
    bool is_pending; /* the nodes have not answered yet */
    bool is_retired; /* gets no new requests */
    int code;        /* negative: the login has failed, for the reason in `why` */
    struct text why;
    struct quoit *q;
    struct buf bucket_cache;
    char user[LIMIT_NAME_BYTES + 1];
    unsigned n_refs;

    LIST_ENTRY(cached_login) link;
    struct login_cache *cache;
    struct credentials credentials;
    struct quoit_whoami who;
    struct buf callers;                  /* struct in6_addr */
    uint64_t guesses[LOGIN_GUESSES_MAX]; /* hashes */
    unsigned n_guesses;
    uint64_t used_ms;
};

struct login_cache {
    const struct gateway_config *config;
    int epoll_fd;     /* the loop's. The data of an event points to needs_poll */
    bool has_settled; /* a pending login has ended; the loop resets this */
    uint64_t last_id;
    LIST_HEAD(login_list, cached_login) logins;
};

/* Finds or starts a login, and takes a reference. previous_id: the login of the connection's last
 * request, or 0. NULL: try again after has_settled. */
struct cached_login *login_cache_get(struct login_cache *cache, const struct credentials *wanted,
                                     const struct in6_addr *caller, uint64_t previous_id,
                                     uint64_t now_ms);
/* The result points into both arguments. */
struct quoit_security login_cache_security(const struct cached_login *login, const char *address);
/* Runs the handles' callbacks, and frees unneeded handles. Lowers *wait_ms to their next timer. */
void login_cache_poll(struct login_cache *cache, uint64_t now_ms, int *wait_ms);
void login_cache_deinit(struct login_cache *cache);

#endif
