/* pool: see pool.h. A thread that ends joins the one that ended before it. */
#include "client/command/gateway/pool.h"

#include <stdlib.h>

#include "proto/os/clocks.h"
#include "proto/os/thread.h"

#define READERS_MAX 32u /* each reads up to 16 MiB ahead, and holds up to 64 MiB of groups */

static const struct {
    unsigned n_max;
    const char *what;
} limits[POOL_N_SLOTS] = {
    [POOL_REQUEST] = {256, "running or waiting scans and statements"},
    [POOL_WATCH] = {256, "watches"},
    [POOL_READER] = {READERS_MAX, "running scans and statements"},
    [POOL_CHILD] = {4, "statements that need SQLite"},
};

struct idle_handle {
    struct quoit *q;
    struct buf login;
};

struct pool {
    pthread_mutex_t lock;
    pthread_cond_t released[POOL_N_SLOTS];
    unsigned n_used[POOL_N_SLOTS];
    struct idle_handle idle[READERS_MAX]; /* the oldest first */
    size_t n_idle;
    pthread_t ended; /* not joined yet */
    bool has_ended;
};

struct task {
    struct exchange *x;
    enum pool_slot slot;
    void (*run)(struct exchange *x);
};

static void idle_deinit(struct idle_handle *h)
{
    quoit_free(h->q);
    if (h->login.data)
        explicit_bzero(h->login.data, h->login.len);
    buf_deinit(&h->login);
}

struct pool *pool_new(void)
{
    struct pool *pool = calloc(1, sizeof(*pool));

    if (!pool)
        return NULL;
    pthread_mutex_init(&pool->lock, NULL);
    for (size_t i = 0; i < POOL_N_SLOTS; i++)
        thread_cond_init(&pool->released[i]);
    return pool;
}

void pool_free(struct pool *pool)
{
    if (!pool)
        return;
    pthread_mutex_lock(&pool->lock);
    for (size_t i = 0; i < POOL_N_SLOTS; i++) {
        while (pool->n_used[i] > 0)
            pthread_cond_wait(&pool->released[i], &pool->lock);
    }
    pthread_mutex_unlock(&pool->lock);
    if (pool->has_ended)
        pthread_join(pool->ended, NULL);
    for (size_t i = 0; i < pool->n_idle; i++)
        idle_deinit(&pool->idle[i]);
    for (size_t i = 0; i < POOL_N_SLOTS; i++)
        pthread_cond_destroy(&pool->released[i]);
    pthread_mutex_destroy(&pool->lock);
    free(pool);
}

/* ---- slots --------------------------------------------------------------------------------- */

static bool try_acquire(struct pool *pool, enum pool_slot slot, bool waits)
{
    bool is_free;

    pthread_mutex_lock(&pool->lock);
    if (waits && pool->n_used[slot] == limits[slot].n_max)
        thread_cond_wait(&pool->released[slot], &pool->lock, clock_ms() + POOL_TICK_MS);
    is_free = pool->n_used[slot] < limits[slot].n_max;
    pool->n_used[slot] += is_free;
    pthread_mutex_unlock(&pool->lock);
    return is_free;
}

static struct problem all_in_use(enum pool_slot slot)
{
    struct text why = text_format("the gateway has reached its limit of %u %s", limits[slot].n_max,
                                  limits[slot].what);

    return problem_of(-QUOIT_ERR_OVERLOADED, why.s);
}

bool pool_acquire(struct exchange *x, enum pool_slot slot, uint32_t timeout_ms,
                  struct problem *ret_problem)
{
    uint64_t until_ms = clock_ms() + (timeout_ms ? timeout_ms : x->config->cluster.timeout_ms);

    while (!try_acquire(x->config->pool, slot, true)) {
        if (exchange_is_gone(x) || clock_ms() >= until_ms) {
            *ret_problem = all_in_use(slot);
            return false;
        }
    }
    return true;
}

void pool_release(struct pool *pool, enum pool_slot slot)
{
    pthread_mutex_lock(&pool->lock);
    pool->n_used[slot]--;
    pthread_cond_signal(&pool->released[slot]);
    pthread_mutex_unlock(&pool->lock);
}

/* ---- threads ------------------------------------------------------------------------------- */

static void *run_task(void *arg)
{
    const struct task task = *(struct task *)arg; /* the original is freed with the exchange */
    struct pool *pool = task.x->config->pool;
    pthread_t previous;
    bool has_previous;

    task.run(task.x);
    pthread_mutex_lock(&pool->lock);
    previous = pool->ended;
    has_previous = pool->has_ended;
    pool->ended = pthread_self();
    pool->has_ended = true;
    pthread_mutex_unlock(&pool->lock);
    if (has_previous)
        pthread_join(previous, NULL);
    pool_release(pool, task.slot);
    return NULL;
}

void pool_run(struct exchange *x, enum pool_slot slot, void (*run)(struct exchange *x))
{
    struct task *task = exchange_alloc(x, sizeof(*task));
    pthread_t thread;

    if (!try_acquire(x->config->pool, slot, false)) {
        struct problem p = all_in_use(slot);

        problem_send(x, &p);
        return;
    }
    if (task)
        *task = (struct task){x, slot, run};
    if (!task || thread_start(&thread, slot == POOL_WATCH ? "watch" : "read", run_task, task) < 0) {
        pool_release(x->config->pool, slot);
        problem_reply_code(x, -QUOIT_ERR_NO_MEMORY, NULL);
    }
}

/* ---- handles ------------------------------------------------------------------------------- */

/* All that tells two logins apart. Empty without memory. */
static struct buf login_of(const struct quoit_security *s)
{
    /* The password is last, so that growing the buffer leaves no copy of it behind. */
    const char *const parts[] = {s->tls_dir, s->forwarded_for, s->user, s->password};
    struct buf login = {0};

    for (size_t i = 0; i < sizeof(parts) / sizeof(parts[0]); i++) {
        const char *part = parts[i] ? parts[i] : "";

        if (buf_append(&login, part, strlen(part) + 1) < 0) {
            login.len = 0;
            break;
        }
    }
    return login;
}

static struct idle_handle remove_idle(struct pool *pool, size_t i)
{
    struct idle_handle h = pool->idle[i];

    memmove(&pool->idle[i], &pool->idle[i + 1], (--pool->n_idle - i) * sizeof(h));
    return h;
}

static struct quoit *take_idle(struct pool *pool, const struct quoit_security *security)
{
    struct idle_handle wanted = {.login = login_of(security)}, found = {0};
    struct quoit *q;

    pthread_mutex_lock(&pool->lock);
    for (size_t i = pool->n_idle; i > 0 && !found.q; i--) {
        if (slice_equal(buf_slice(&pool->idle[i - 1].login), buf_slice(&wanted.login)))
            found = remove_idle(pool, i - 1);
    }
    pthread_mutex_unlock(&pool->lock);
    q = found.q;
    found.q = NULL;
    idle_deinit(&found);
    idle_deinit(&wanted);
    return q;
}

static bool is_gone(void *x)
{
    return exchange_is_gone(x);
}

struct quoit *pool_borrow(struct exchange *x, uint32_t timeout_ms, struct problem *ret_problem)
{
    char why[QUOIT_WHY_BYTES] = "";
    struct quoit *q;
    int r;

    if (!pool_acquire(x, POOL_READER, timeout_ms, ret_problem))
        return NULL;
    q = take_idle(x->config->pool, &x->security);
    r = q ? 0 : quoit_new_secure(&x->config->cluster, &x->security, why, &q);
    if (r < 0) {
        pool_release(x->config->pool, POOL_READER);
        *ret_problem = problem_of(r, why);
        return NULL;
    }
    quoit_trace(q, x->trace);
    quoit_stop_when(q, is_gone, x);
    return q;
}

void pool_return(struct exchange *x, struct quoit *q, int code)
{
    struct idle_handle h = {.q = q, .login = login_of(&x->security)}, dropped = h;
    struct pool *pool = x->config->pool;

    quoit_stop_when(q, NULL, NULL);
    /* A handle remembers a refused login, and a cancelled one has pages on their way. */
    if (h.login.len > 0 && code != -QUOIT_ERR_LOGIN && code != -QUOIT_ERR_CLOSED) {
        dropped = (struct idle_handle){0};
        pthread_mutex_lock(&pool->lock);
        if (pool->n_idle == READERS_MAX)
            dropped = remove_idle(pool, 0);
        pool->idle[pool->n_idle++] = h;
        pthread_mutex_unlock(&pool->lock);
    }
    idle_deinit(&dropped);
    pool_release(pool, POOL_READER);
}
