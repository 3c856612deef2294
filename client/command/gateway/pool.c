/* pool: see pool.h. A thread that ends joins the one that ended before it. */
#include "client/command/gateway/pool.h"

#include <stdlib.h>
#include <sys/resource.h>

#include "client/library/cluster_identity.h"
#include "proto/base/c_string.h"
#include "proto/base/limits.h"
#include "proto/os/clocks.h"
#include "proto/os/thread.h"

#define NICENESS 10    /* so that hundreds of these threads leave the event loops their turn */
#define IDLE_MAX 256u  /* handles, of all users; one user has up to SHARE_READERS_MAX */
#define IDLE_MS 60000u /* how long an idle handle, and so its password, is kept */

struct idle_handle {
    struct quoit *q;
    struct buf login;
    char user[LIMIT_NAME_BYTES + 1];
    uint64_t since_ms;
    unsigned n_descriptors;
};

struct pool {
    pthread_mutex_t lock;
    pthread_cond_t thread_ended;
    unsigned n_threads;
    struct idle_handle idle[IDLE_MAX]; /* the oldest first */
    size_t n_idle;
    unsigned n_descriptors; /* of those */
    pthread_t ended;        /* not joined yet */
    bool has_ended;
};

struct task {
    struct exchange *x;
    enum share_resource resource;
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
    thread_cond_init(&pool->thread_ended);
    return pool;
}

void pool_free(struct pool *pool)
{
    if (!pool)
        return;
    pthread_mutex_lock(&pool->lock);
    while (pool->n_threads > 0)
        pthread_cond_wait(&pool->thread_ended, &pool->lock);
    pthread_mutex_unlock(&pool->lock);
    if (pool->has_ended)
        pthread_join(pool->ended, NULL);
    for (size_t i = 0; i < pool->n_idle; i++)
        idle_deinit(&pool->idle[i]);
    pthread_cond_destroy(&pool->thread_ended);
    pthread_mutex_destroy(&pool->lock);
    free(pool);
}

bool pool_acquire(struct exchange *x, enum share_resource resource, uint32_t timeout_ms,
                  struct problem *ret_problem)
{
    uint64_t until_ms = clock_ms() + (timeout_ms ? timeout_ms : x->config->cluster.timeout_ms);

    if (share_wait(x, resource, until_ms))
        return true;
    *ret_problem = share_problem(x->share, resource);
    return false;
}

/* ---- threads ------------------------------------------------------------------------------- */

static void count_thread(struct pool *pool, bool starts)
{
    pthread_mutex_lock(&pool->lock);
    pool->n_threads = starts ? pool->n_threads + 1 : pool->n_threads - 1;
    pthread_cond_signal(&pool->thread_ended);
    pthread_mutex_unlock(&pool->lock);
}

static void *run_task(void *arg)
{
    const struct task task = *(struct task *)arg; /* the original is freed with the exchange */
    struct pool *pool = task.x->config->pool;
    struct share *share = task.x->share;
    pthread_t previous;
    bool has_previous;

    /* In Linux this affects only the thread, and the processes that it starts. */
    (void)setpriority(PRIO_PROCESS, 0, getpriority(PRIO_PROCESS, 0) + NICENESS);
    thread_is_bulk();
    task.run(task.x);
    share_release(share, task.resource, 1);
    pthread_mutex_lock(&pool->lock);
    previous = pool->ended;
    has_previous = pool->has_ended;
    pool->ended = pthread_self();
    pool->has_ended = true;
    pthread_mutex_unlock(&pool->lock);
    if (has_previous)
        pthread_join(previous, NULL);
    count_thread(pool, false);
    return NULL;
}

void pool_run(struct exchange *x, enum share_resource resource, void (*run)(struct exchange *x))
{
    struct task *task = exchange_alloc(x, sizeof(*task));
    pthread_t thread;

    if (!share_take(x->share, resource, 1)) {
        struct problem p = share_problem(x->share, resource);

        exchange_delay_reply(x);
        problem_send(x, &p);
        return;
    }
    count_thread(x->config->pool, true);
    if (task)
        *task = (struct task){x, resource, run};
    if (!task ||
        thread_start(&thread, resource == SHARE_WATCH ? "watch" : "read", run_task, task) < 0) {
        share_release(x->share, resource, 1);
        count_thread(x->config->pool, false);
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
    pool->n_descriptors -= h.n_descriptors;
    return h;
}

/* Returns the handle that has made room, if any: the user's own oldest, or else anyone's. */
static struct idle_handle add_idle(struct pool *pool, struct idle_handle h)
{
    struct idle_handle dropped = {0};
    size_t n_own = 0, oldest_own = 0;

    pthread_mutex_lock(&pool->lock);
    for (size_t i = 0; i < pool->n_idle; i++)
        if (!strcmp(pool->idle[i].user, h.user) && n_own++ == 0)
            oldest_own = i;
    if (n_own == SHARE_READERS_MAX || pool->n_idle == IDLE_MAX)
        dropped = remove_idle(pool, oldest_own);
    pool->idle[pool->n_idle++] = h;
    pool->n_descriptors += h.n_descriptors;
    pthread_mutex_unlock(&pool->lock);
    return dropped;
}

void pool_trim(struct pool *pool, unsigned descriptors_max)
{
    for (;;) {
        struct idle_handle dropped = {0};

        pthread_mutex_lock(&pool->lock);
        if ((pool->n_idle > 0 && clock_ms() >= pool->idle[0].since_ms + IDLE_MS) ||
            (pool->n_idle > SHARE_READERS_MAX && pool->n_descriptors > descriptors_max))
            dropped = remove_idle(pool, 0);
        pthread_mutex_unlock(&pool->lock);
        if (!dropped.q)
            return;
        idle_deinit(&dropped);
    }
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

    if (!pool_acquire(x, SHARE_READER, timeout_ms, ret_problem))
        return NULL;
    q = take_idle(x->config->pool, &x->security);
    r = q ? 0 : quoit_new_secure(&x->config->cluster, &x->security, why, &q);
    if (r < 0) {
        share_release(x->share, SHARE_READER, 1);
        *ret_problem = problem_of(r, why);
        return NULL;
    }
    quoit_trace(q, x->trace);
    quoit_stop_when(q, is_gone, x);
    return q;
}

void pool_return(struct exchange *x, struct quoit *q, int code)
{
    struct idle_handle h = {.q = q,
                            .login = login_of(&x->security),
                            .since_ms = clock_ms(),
                            .n_descriptors = cluster_count_descriptors(q)};

    c_string_copy(h.user, sizeof(h.user), slice_str(x->user));
    quoit_stop_when(q, NULL, NULL);
    /* A handle remembers a refused login, and a cancelled one has pages on their way. */
    if (h.login.len > 0 && code != -QUOIT_ERR_LOGIN && code != -QUOIT_ERR_CLOSED)
        h = add_idle(x->config->pool, h);
    idle_deinit(&h);
    share_release(x->share, SHARE_READER, 1);
}
