/* login_cache: one event loop's handles, by user and password.
 *
 * The nodes check every password. A caller shares a cached handle only after a login from its own
 * address has succeeded: otherwise an address that the nodes have blocked could keep guessing
 * against the cache. For the same reason, an address that tries many passwords for a cached user
 * must log in again; as at a node, its open connections are unaffected. Unverified logins have
 * limits of their own, and never evict a verified one.
 *
 * A login that is in use is *renewed* every few seconds: a node is asked whether it still holds.
 * A turn of the loop visits only the logins that are awake, so idle ones cost it nothing.
 */
#ifndef QUOIT_COMMAND_GATEWAY_LOGIN_CACHE_H
#define QUOIT_COMMAND_GATEWAY_LOGIN_CACHE_H

#include <sys/queue.h>

#include "client/command/gateway/headers.h"
#include "proto/text/text.h"

#define LOGIN_GUESSES_MAX 10u    /* different wrong passwords, as at a node */
#define LOGIN_CHAINS 256u        /* of the hash table by user */
#define LOGIN_EVENT (1ull << 62) /* in the data of an epoll event that points to a login */

struct cached_login {
    uint64_t id;      /* from 1, never reused */
    bool is_pending;  /* the nodes have not answered yet */
    bool is_renewing; /* likewise, but they have accepted it before */
    bool is_retired;  /* gets no new requests */
    bool is_refused;  /* serves no request at all */
    int code;         /* negative: the login or its last renewal has failed, as `why` says */
    struct text why;
    struct quoit *q;
    struct buf bucket_cache;
    char user[LIMIT_NAME_BYTES + 1];
    struct share *share;
    unsigned n_refs;

    LIST_ENTRY(cached_login) link, awake_link;
    bool is_awake, needs_poll;
    struct login_cache *cache;
    struct credentials credentials;
    struct quoit_whoami who;
    struct buf callers;                  /* struct in6_addr */
    uint64_t guesses[LOGIN_GUESSES_MAX]; /* hashes */
    unsigned n_guesses;
    uint64_t used_ms, asked_ms, accepted_ms;
};

struct login_cache {
    const struct gateway_config *config;
    int epoll_fd;                      /* the loop's */
    bool has_settled;                  /* a login or renewal has ended; the loop resets this */
    unsigned n_loops, descriptors_max; /* the loops share these for their unused handles */
    uint64_t last_id;
    LIST_HEAD(login_list, cached_login) by_user[LOGIN_CHAINS], awake;
};

/* Finds or starts a login, and takes a reference. previous_id: the login of the connection's last
 * request, or 0. NULL: try again after has_settled. */
struct cached_login *login_cache_get(struct login_cache *cache, const struct credentials *wanted,
                                     const struct in6_addr *caller, uint64_t previous_id,
                                     uint64_t now_ms);
/* The result points into both arguments. */
struct quoit_security login_cache_security(const struct cached_login *login, const char *address);
/* Starts a renewal if one is due. False: `must_be_fresh`, and no node has accepted the login in the
 * last seconds. Wait while is_renewing then, and look at `code`. */
bool login_cache_renew(struct cached_login *login, bool must_be_fresh);
/* The next poll runs the handle, and frees the login if that is retired and unused. */
void login_cache_wake(struct cached_login *login);
/* Runs the handles' callbacks. Lowers *wait_ms to their next timer. */
void login_cache_poll(struct login_cache *cache, int *wait_ms);
/* Call it ten times a second. Frees handles that are too old, or too many. */
void login_cache_tick(struct login_cache *cache, uint64_t now_ms);
void login_cache_deinit(struct login_cache *cache);

#endif
