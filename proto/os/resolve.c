/* resolve: looks up a host name without blocking the caller.
 *
 * Rings and configurations carry names, and both server and client look them up. The system's
 * resolver cannot be interrupted, and blocks for half a minute if its servers are dead. A thread
 * pool that is joined by its owner, like libuv's, would delay a close or the exit of the process
 * for that long. So each lookup gets a detached thread, which shares only a reference-counted block
 * with the caller. Under the block's lock the wake callback is either set, or cleared for good. The
 * thread of a dropped lookup ends when the resolver returns, or with the process. The caller limits
 * the number of lookups.
 */
#include "proto/os/resolve.h"

#include <pthread.h>
#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

struct resolve {
    pthread_mutex_t lock;
    unsigned refs;      /* the thread and the caller */
    resolve_wake *wake; /* NULL: woken, or dropped */
    void *ctx;
    bool answered;
    int status;
    struct addrinfo *list;
    char port[8], host[]; /* for the thread alone */
};

static void unref(struct resolve *q)
{
    unsigned left;

    pthread_mutex_lock(&q->lock);
    left = --q->refs;
    pthread_mutex_unlock(&q->lock);
    if (left > 0)
        return;
    if (q->list)
        freeaddrinfo(q->list);
    pthread_mutex_destroy(&q->lock);
    free(q);
}

static void *thread_main(void *arg)
{
    static const struct addrinfo hints = {.ai_family = AF_UNSPEC, .ai_socktype = SOCK_STREAM};
    struct resolve *q = arg;
    struct addrinfo *list = NULL;
    int status = getaddrinfo(q->host, q->port, &hints, &list);

    pthread_mutex_lock(&q->lock);
    q->answered = true;
    q->status = status;
    q->list = status == 0 ? list : NULL;
    if (q->wake)
        q->wake(q->ctx);
    q->wake = NULL;
    pthread_mutex_unlock(&q->lock);
    unref(q);
    return NULL;
}

/* Starts a detached thread with all signals blocked: signals are for the program's own threads. */
static int thread_start(struct resolve *q)
{
    sigset_t all, before;
    pthread_attr_t attr;
    pthread_t thread;
    int r;

    if (pthread_attr_init(&attr) != 0)
        return -1;
    pthread_attr_setdetachstate(&attr, PTHREAD_CREATE_DETACHED);
    sigfillset(&all);
    pthread_sigmask(SIG_SETMASK, &all, &before);
    r = pthread_create(&thread, &attr, thread_main, q);
    pthread_sigmask(SIG_SETMASK, &before, NULL);
    pthread_attr_destroy(&attr);
    return r == 0 ? 0 : -1;
}

struct resolve *resolve_ask(const char *host, uint16_t port, resolve_wake *wake, void *ctx)
{
    size_t len = strlen(host) + 1;
    struct resolve *q = calloc(1, sizeof(*q) + len);

    if (!q)
        return NULL;
    pthread_mutex_init(&q->lock, NULL);
    q->wake = wake;
    q->ctx = ctx;
    memcpy(q->host, host, len);
    snprintf(q->port, sizeof(q->port), "%u", (unsigned)port);
    q->refs = 2;
    if (thread_start(q) < 0) {
        q->refs = 1;
        unref(q);
        return NULL;
    }
    return q;
}

bool resolve_answer(struct resolve *q, int *ret_status, const struct addrinfo **ret_list)
{
    bool answered;

    pthread_mutex_lock(&q->lock);
    answered = q->answered;
    *ret_status = q->status;
    *ret_list = q->list;
    pthread_mutex_unlock(&q->lock);
    return answered;
}

void resolve_drop(struct resolve *q)
{
    pthread_mutex_lock(&q->lock);
    q->wake = NULL;
    pthread_mutex_unlock(&q->lock);
    unref(q);
}
