/* login_cache: see login_cache.h. */
#include "client/command/gateway/login_cache.h"

#include <stdlib.h>
#include <sys/epoll.h>

#include "client/command/gateway/share.h"
#include "client/library/cluster_identity.h"
#include "proto/base/array.h"
#include "proto/base/bytes.h"
#include "proto/base/c_string.h"
#include "proto/base/number.h"
#include "proto/os/clocks.h"
#include "proto/tls/crypto.h"

#define UNUSED_MIN 64u    /* handles without a request that are kept whatever their descriptors */
#define UNUSED_MAX 1024u  /* of all loops: with three nodes, each takes half a megabyte */
#define LOOPS_SHARING 4u  /* more loops than these get a quarter each, as each meets every user */
#define RENEW_MS 1000u    /* between two renewals of a login that is in use */
#define FRESH_MS 3000u    /* longer than that, so that a busy user never waits for a renewal */
#define UNUSED_MS 600000u /* how long a password stays in memory after its last request */
#define CALLERS_MAX 1024u /* addresses remembered for a login; a forgotten one logs in again */
#define PENDING_MAX 64u   /* logins under way */
#define PENDING_OF_CALLER_MAX 2u /* so that one address cannot fill those */

static struct login_list *chain_of(struct login_cache *cache, const char *user)
{
    size_t hash = 0;

    while (*user)
        hash = hash * 31 + (uint8_t)*user++;
    return &cache->by_user[hash % LOGIN_CHAINS];
}

void login_cache_wake(struct cached_login *login)
{
    if (!login->is_awake)
        LIST_INSERT_HEAD(&login->cache->awake, login, awake_link);
    login->is_awake = login->needs_poll = true;
}

static uint8_t *find_caller(const struct cached_login *l, const struct in6_addr *caller)
{
    for (size_t at = 0; at < l->callers.len; at += sizeof(*caller))
        if (!memcmp(l->callers.data + at, caller, sizeof(*caller)))
            return l->callers.data + at;
    return NULL;
}

static void count_guess(struct cached_login *l, const char *password, uint8_t *caller)
{
    uint8_t digest[ACCESS_SECRET_BYTES] = {0};

    if (crypto_sha256(slice_str(password), digest) == 0 &&
        array_has_u64(l->guesses, l->n_guesses, bytes_get_le(digest, 8)))
        return;
    if (l->n_guesses < LOGIN_GUESSES_MAX) {
        l->guesses[l->n_guesses++] = bytes_get_le(digest, 8);
        return;
    }
    l->n_guesses = 0;
    l->callers.len -= sizeof(struct in6_addr);
    memmove(caller, l->callers.data + l->callers.len, sizeof(struct in6_addr));
}

static bool matches(const struct cached_login *l, const struct credentials *wanted)
{
    return !l->is_retired && !strcmp(l->credentials.user, wanted->user) &&
           crypto_equal(l->credentials.password, wanted->password, strlen(wanted->password) + 1);
}

/* If the user has a handle already, this one has only vouched for a new address. */
static void merge(struct cached_login *l)
{
    for (struct cached_login *old = LIST_FIRST(chain_of(l->cache, l->credentials.user)); old;
         old = LIST_NEXT(old, link)) {
        if (old->is_pending || !matches(old, &l->credentials))
            continue;
        if (old->callers.len == CALLERS_MAX * sizeof(struct in6_addr))
            buf_consume(&old->callers, sizeof(struct in6_addr));
        l->is_retired = buf_append_slice(&old->callers, buf_slice(&l->callers)) == 0;
    }
}

static int open_share(struct cached_login *l)
{
    l->share = share_open(l->cache->config->shares, l->user);
    return l->share ? 0 : -QUOIT_ERR_NO_MEMORY;
}

/* A renewal that reaches no node leaves the login in the cache, so that an outage of the cluster
 * does not end in a storm of logins. */
static void on_whoami(struct quoit *q, const struct quoit_result *result, void *ctx)
{
    struct cached_login *l = ctx;

    l->code = result->code;
    l->why = text_format("%s", result->text);
    if (l->code == 0 && l->is_pending) {
        c_string_copy(l->user, sizeof(l->user), slice_str(l->who.user));
        l->code = open_share(l);
    }
    if (l->code == 0 && l->is_pending)
        merge(l);
    if (l->code == 0)
        l->accepted_ms = clock_ms();
    else if (l->is_pending || l->code == -QUOIT_ERR_LOGIN || l->code == -QUOIT_ERR_TLS)
        l->is_refused = l->is_retired = true;
    l->is_pending = l->is_renewing = false;
    l->cache->has_settled = true;
}

static int ask_whoami(struct cached_login *l, const struct quoit_options *options)
{
    l->who.size = sizeof(l->who);
    l->asked_ms = l->used_ms;
    return quoit_whoami_async(l->q, &l->who, options, on_whoami, l);
}

bool login_cache_renew(struct cached_login *login, bool must_be_fresh)
{
    /* It is new, or the cluster has no users. */
    if (login->accepted_ms == 0)
        return true;
    bool must_wait = must_be_fresh && login->used_ms >= login->accepted_ms + FRESH_MS;

    if (!login->is_renewing && (must_wait || login->used_ms >= login->asked_ms + RENEW_MS)) {
        login->code = ask_whoami(login, NULL);
        login->why.s[0] = '\0';
        login->is_renewing = login->code == 0;
        login_cache_wake(login);
    }
    return !must_wait;
}

struct quoit_security login_cache_security(const struct cached_login *login, const char *address)
{
    struct quoit_security security = login->cache->config->security;

    if (*login->credentials.user) {
        security.user = login->credentials.user;
        security.password = login->credentials.password;
        security.forwarded_for = address;
    }
    return security;
}

static int start(struct cached_login *l, const struct in6_addr *caller)
{
    const struct quoit_options options = {.flags = QUOIT_FAIL_FAST};
    struct epoll_event event = {.events = EPOLLIN, .data.u64 = (uintptr_t)l | LOGIN_EVENT};
    struct quoit_config config = l->cache->config->cluster;
    char address[INET6_ADDRSTRLEN];

    config.max_bytes = GATEWAY_MEMORY_BYTES_MAX; /* the bodies are charged already */
    cidr_ip_text(caller, address);
    struct quoit_security security = login_cache_security(l, address);

    l->why =
        text_format("the gateway cannot connect: it lacks memory, descriptors or its --tls files");
    if (buf_append(&l->callers, caller, sizeof(*caller)) < 0 ||
        quoit_new_secure(&config, &security, NULL, &l->q) < 0 ||
        epoll_ctl(l->cache->epoll_fd, EPOLL_CTL_ADD, quoit_fd(l->q), &event) < 0)
        return -QUOIT_ERR_UNREACHABLE;
    if (!security.user && !security.tls_dir)
        return open_share(l);
    int rc = ask_whoami(l, &options);

    l->is_pending = rc == 0;
    return rc;
}

/* Counts a cache miss as a guess. False: too many logins are under way. */
static bool admit_miss(struct login_cache *cache, const struct credentials *wanted,
                       const struct in6_addr *caller)
{
    unsigned n_pending = 0, n_of_caller = 0;

    for (struct cached_login *l = LIST_FIRST(&cache->awake); l; l = LIST_NEXT(l, awake_link)) {
        n_pending += l->is_pending;
        n_of_caller += l->is_pending && find_caller(l, caller);
    }
    for (struct cached_login *l = LIST_FIRST(chain_of(cache, wanted->user)); l;
         l = LIST_NEXT(l, link)) {
        uint8_t *known = find_caller(l, caller);

        if (known && !l->is_pending && !strcmp(l->credentials.user, wanted->user))
            count_guess(l, wanted->password, known);
    }
    return n_pending < PENDING_MAX && n_of_caller < PENDING_OF_CALLER_MAX;
}

struct cached_login *login_cache_get(struct login_cache *cache, const struct credentials *wanted,
                                     const struct in6_addr *caller, uint64_t previous_id,
                                     uint64_t now_ms)
{
    struct cached_login *l = LIST_FIRST(chain_of(cache, wanted->user));

    for (; l; l = LIST_NEXT(l, link))
        if (matches(l, wanted) &&
            (l->id == previous_id || !*wanted->user || find_caller(l, caller)))
            break;
    if (!l) {
        if (*wanted->user && !admit_miss(cache, wanted, caller))
            return NULL;
        l = calloc(1, sizeof(*l));
        if (!l)
            return NULL;
        l->id = ++cache->last_id;
        l->cache = cache;
        l->credentials = *wanted;
        l->used_ms = now_ms;
        l->code = start(l, caller);
        l->is_refused = l->is_retired = l->code < 0;
        LIST_INSERT_HEAD(chain_of(cache, wanted->user), l, link);
        login_cache_wake(l);
    }
    l->n_refs++;
    l->used_ms = now_ms;
    return l;
}

static void drop(struct cached_login *l)
{
    LIST_REMOVE(l, link);
    if (l->is_awake)
        LIST_REMOVE(l, awake_link);
    if (l->q)
        epoll_ctl(l->cache->epoll_fd, EPOLL_CTL_DEL, quoit_fd(l->q), NULL);
    quoit_free(l->q);
    share_close(l->share);
    buf_deinit(&l->bucket_cache);
    buf_deinit(&l->callers);
    crypto_wipe(&l->credentials, sizeof(l->credentials));
    free(l);
}

static void poll_handle(struct cached_login *l, int *wait_ms)
{
    int ms = l->needs_poll ? 0 : quoit_wait_ms(l->q);

    if (ms == 0) {
        l->needs_poll = false;
        quoit_poll(l->q, 0);
        ms = quoit_wait_ms(l->q);
    }
    if (ms >= 0 && ms < *wait_ms)
        *wait_ms = ms;
}

static bool is_unused(const struct cached_login *l)
{
    return l->n_refs == 0 && !l->is_pending;
}

void login_cache_poll(struct login_cache *cache, int *wait_ms)
{
    for (struct cached_login *l = LIST_FIRST(&cache->awake), *next; l; l = next) {
        next = LIST_NEXT(l, awake_link);
        if (l->q)
            poll_handle(l, wait_ms);
        if (l->is_retired && is_unused(l)) {
            drop(l);
        } else if (!l->q || (quoit_pending(l->q) == 0 && quoit_wait_ms(l->q) != 0)) {
            LIST_REMOVE(l, awake_link);
            l->is_awake = false;
        }
    }
}

/* Wakes the handles whose timers are due. Returns the unused one that should go, or NULL. */
static struct cached_login *sweep(struct login_cache *cache, uint64_t now_ms)
{
    struct cached_login *oldest = NULL;
    unsigned n_unused = 0, n_descriptors = 0;

    for (size_t i = 0; i < LOGIN_CHAINS; i++) {
        for (struct cached_login *l = LIST_FIRST(&cache->by_user[i]); l; l = LIST_NEXT(l, link)) {
            if (l->q && quoit_wait_ms(l->q) == 0)
                login_cache_wake(l);
            if (!l->q || !is_unused(l))
                continue;
            n_unused++;
            n_descriptors += cluster_count_descriptors(l->q);
            if (!oldest || l->used_ms < oldest->used_ms)
                oldest = l;
        }
    }
    if (n_unused > UNUSED_MAX / min_u32(cache->n_loops, LOOPS_SHARING) ||
        (n_unused > UNUSED_MIN && n_descriptors > cache->descriptors_max / cache->n_loops))
        return oldest;
    return oldest && now_ms - oldest->used_ms > UNUSED_MS ? oldest : NULL;
}

void login_cache_tick(struct login_cache *cache, uint64_t now_ms)
{
    struct cached_login *l;

    while ((l = sweep(cache, now_ms)))
        drop(l);
}

void login_cache_deinit(struct login_cache *cache)
{
    for (size_t i = 0; i < LOGIN_CHAINS; i++) {
        for (struct cached_login *l = LIST_FIRST(&cache->by_user[i]), *next; l; l = next) {
            next = LIST_NEXT(l, link);
            drop(l);
        }
    }
}
