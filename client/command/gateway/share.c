/* share: see share.h. One lock guards everything. Whoever releases a unit hands it over, so no
 * request waits for a unit that it may take. */
#include "client/command/gateway/share.h"

#include <stdlib.h>
#include <sys/queue.h>

#include "proto/base/c_string.h"
#include "proto/base/limits.h"
#include "proto/base/number.h"
#include "proto/os/clocks.h"
#include "proto/os/thread.h"

#define GONE_CHECK_MS 100u /* between two checks whether a waiting request's client has left */

static const struct resource {
    const char *name, *what;
    uint64_t limit, reserve;
} defaults[SHARE_N_RESOURCES] = {
    [SHARE_CONNECTION] = {"connections", "busy connections", 0, 0}, /* see shares_new */
    [SHARE_MEMORY] = {"memory", "for bodies and responses", GATEWAY_MEMORY_BYTES_MAX,
                      GATEWAY_MEMORY_BYTES_MAX / 2},
    [SHARE_THREAD] = {"threads", "running or waiting scans and statements", 256, 128},
    [SHARE_READER] = {"queries", "running scans and statements", SHARE_READERS_MAX,
                      SHARE_READERS_MAX / 2},
    [SHARE_CHILD] = {"sql_processes", "statements that need SQLite", 4, 2},
    [SHARE_WATCH] = {"watches", "watches", 256, 128},
};

struct share {
    LIST_ENTRY(share) link;
    struct shares *all;
    unsigned n_refs;
    uint64_t held[SHARE_N_RESOURCES];
    char user[LIMIT_NAME_BYTES + 1];
};

struct waiter {
    TAILQ_ENTRY(waiter) link;
    struct share *share;
    pthread_cond_t served;
    bool is_served;
};

struct shares {
    pthread_mutex_t lock;
    LIST_HEAD(share_list, share) users;
    struct resource resources[SHARE_N_RESOURCES];
    uint64_t used[SHARE_N_RESOURCES], n_refused[SHARE_N_RESOURCES];
    TAILQ_HEAD(waiter_queue, waiter) waiters[SHARE_N_RESOURCES]; /* the oldest first */
};

struct shares *shares_new(unsigned connections_max)
{
    struct shares *all = calloc(1, sizeof(*all));

    if (!all)
        return NULL;
    pthread_mutex_init(&all->lock, NULL);
    memcpy(all->resources, defaults, sizeof(defaults));
    /* The gateway accepts an eighth more than its limit. Half of those are left for refusals. */
    all->resources[SHARE_CONNECTION].limit = connections_max;
    all->resources[SHARE_CONNECTION].reserve = connections_max / 16;
    for (size_t i = 0; i < SHARE_N_RESOURCES; i++)
        TAILQ_INIT(&all->waiters[i]);
    return all;
}

void shares_free(struct shares *all)
{
    if (all)
        pthread_mutex_destroy(&all->lock);
    free(all);
}

struct share_usage shares_usage(struct shares *all, enum share_resource resource)
{
    pthread_mutex_lock(&all->lock);
    struct share_usage usage = {defaults[resource].name, all->used[resource],
                                all->n_refused[resource]};

    pthread_mutex_unlock(&all->lock);
    return usage;
}

struct share *share_open(struct shares *all, const char *user)
{
    pthread_mutex_lock(&all->lock);
    struct share *s = LIST_FIRST(&all->users);

    while (s && strcmp(s->user, user) != 0)
        s = LIST_NEXT(s, link);
    if (!s && (s = calloc(1, sizeof(*s)))) {
        s->all = all;
        c_string_copy(s->user, sizeof(s->user), slice_str(user));
        LIST_INSERT_HEAD(&all->users, s, link);
    }
    if (s)
        s->n_refs++;
    pthread_mutex_unlock(&all->lock);
    return s;
}

static void free_if_unused(struct share *s)
{
    if (s->n_refs > 0)
        return;
    for (size_t i = 0; i < SHARE_N_RESOURCES; i++)
        if (s->held[i] > 0)
            return;
    LIST_REMOVE(s, link);
    free(s);
}

void share_close(struct share *s)
{
    if (!s)
        return;
    struct shares *all = s->all;

    pthread_mutex_lock(&all->lock);
    s->n_refs--;
    free_if_unused(s);
    pthread_mutex_unlock(&all->lock);
}

static bool take(struct share *s, enum share_resource resource, uint64_t amount)
{
    const struct resource *r = &s->all->resources[resource];
    uint64_t held = s->held[resource], n_free = r->limit + r->reserve - s->all->used[resource];

    if (amount > min_u64(r->limit - held, n_free) ||
        held * r->reserve > (n_free - amount) * r->limit)
        return false;
    s->held[resource] += amount;
    s->all->used[resource] += amount;
    return true;
}

bool share_take(struct share *s, enum share_resource resource, size_t amount)
{
    pthread_mutex_lock(&s->all->lock);
    bool is_taken = take(s, resource, amount);

    s->all->n_refused[resource] += !is_taken;
    pthread_mutex_unlock(&s->all->lock);
    return is_taken;
}

bool share_wait(const struct exchange *x, enum share_resource resource, uint64_t until_ms)
{
    struct waiter w = {.share = x->share};
    struct shares *all = x->share->all;

    thread_cond_init(&w.served);
    pthread_mutex_lock(&all->lock);
    w.is_served = take(w.share, resource, 1);
    TAILQ_INSERT_TAIL(&all->waiters[resource], &w, link);
    while (!w.is_served && !exchange_is_gone(x) && clock_ms() < until_ms)
        thread_cond_wait(&w.served, &all->lock, min_u64(until_ms, clock_ms() + GONE_CHECK_MS));
    TAILQ_REMOVE(&all->waiters[resource], &w, link);
    all->n_refused[resource] += !w.is_served && !exchange_is_gone(x);
    pthread_mutex_unlock(&all->lock);
    pthread_cond_destroy(&w.served);
    return w.is_served;
}

/* False: nobody who waits may take a unit. */
static bool serve_next(struct shares *all, enum share_resource resource)
{
    struct waiter *next = NULL;

    for (struct waiter *w = TAILQ_FIRST(&all->waiters[resource]); w; w = TAILQ_NEXT(w, link))
        if (!w->is_served && (!next || w->share->held[resource] < next->share->held[resource]))
            next = w;
    if (!next || !take(next->share, resource, 1))
        return false;
    next->is_served = true;
    pthread_cond_signal(&next->served);
    return true;
}

void share_release(struct share *s, enum share_resource resource, size_t amount)
{
    struct shares *all = s->all;

    if (amount == 0)
        return;
    pthread_mutex_lock(&all->lock);
    s->held[resource] -= amount;
    all->used[resource] -= amount;
    while (serve_next(all, resource))
        continue;
    free_if_unused(s);
    pthread_mutex_unlock(&all->lock);
}

static struct text amount_text(enum share_resource resource, uint64_t amount)
{
    return resource == SHARE_MEMORY ? text_bytes(amount) : text_format("%u", (unsigned)amount);
}

struct problem share_problem(const struct share *s, enum share_resource resource)
{
    const struct resource *r = &s->all->resources[resource];

    pthread_mutex_lock(&s->all->lock);
    uint64_t held = s->held[resource];

    pthread_mutex_unlock(&s->all->lock);
    struct text why =
        text_format("the gateway has no room for this request in the user's share: "
                    "the user has %s, and a user who is alone may have %s %s",
                    amount_text(resource, held).s, amount_text(resource, r->limit).s, r->what);

    return problem_of(resource == SHARE_CONNECTION ? -QUOIT_ERR_TOO_MANY_CONNECTIONS
                                                   : -QUOIT_ERR_OVERLOADED,
                      why.s);
}
