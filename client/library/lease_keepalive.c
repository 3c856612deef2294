/* lease_keepalive: the background thread that renews a lease. See lease.h.
 *
 * It borrows the lease's handle, which already has the ring and authenticated connections. A
 * separate handle would have to discover the cluster again, possibly during an outage.
 *
 * exit() cleans up OpenSSL while other threads are still running, which would crash a renewal over
 * TLS. So an exit handler first stops all renewals in the process. It is registered after a handle
 * has initialized OpenSSL, and therefore runs before OpenSSL's own.
 */
#include <poll.h>
#include <signal.h>
#include <stdlib.h>

#include "client/library/lease.h"

#define NAP_MS_MAX 1000u  /* a wait does not count the time for which the machine is suspended */
#define EXIT_WAIT_MS 2000 /* a renewal that hangs does not keep the process from ending */

static atomic_bool is_exiting;
static atomic_int n_renewing; /* threads */

static void end_renewals(void)
{
    is_exiting = true;
    for (int ms = 0; n_renewing > 0 && ms < EXIT_WAIT_MS; ms++)
        poll(NULL, 0, 1);
}

static void on_forked(void)
{
    n_renewing = 0;
}

static void watch_exit(void)
{
    pthread_atfork(NULL, NULL, on_forked);
    atexit(end_renewals);
}

static bool is_ending(void *ctx)
{
    return is_exiting || ((struct quoit_lease *)ctx)->is_ending;
}

/* Sleeps until the next renewal is due. False: the thread is to end. During the exit it sleeps on,
 * because the end of a thread calls OpenSSL too. */
static bool await_renewal(struct quoit_lease *l)
{
    uint64_t now_ms;

    pthread_mutex_lock(&l->mutex);
    while (!l->is_ending && ((now_ms = lease_now_ms()) < l->state.renew_ms || is_exiting)) {
        uint64_t left_ms = is_exiting ? NAP_MS_MAX : l->state.renew_ms - now_ms;
        uint64_t at_ms = clock_ms() + (left_ms < NAP_MS_MAX ? left_ms : NAP_MS_MAX);
        struct timespec at = {.tv_sec = (time_t)(at_ms / 1000),
                              .tv_nsec = (long)(at_ms % 1000 * 1000000)};

        pthread_cond_timedwait(&l->wake, &l->mutex, &at);
    }
    pthread_mutex_unlock(&l->mutex);
    return !l->is_ending;
}

static void *keep(void *ctx)
{
    struct quoit_lease *l = ctx;

    while (quoit_lease_is_held(l) && await_renewal(l)) {
        n_renewing++;
        if (!is_exiting)
            quoit_lease_renew(l, NULL);
        n_renewing--;
    }
    return NULL;
}

static void take_back(struct quoit_lease *l)
{
    pthread_cond_destroy(&l->wake);
    l->has_thread = l->q->is_lent = false;
    l->q->stop = l->stop_before;
}

int quoit_lease_keep(struct quoit_lease *l)
{
    static pthread_once_t once = PTHREAD_ONCE_INIT;
    struct quoit *q = l->q;
    pthread_condattr_t attributes;
    sigset_t all, before;
    int r;

    if (handle_is_forked(q) || q->is_lent || q->in_turn || quoit_pending(q) > 0 ||
        l->phase != LEASE_HELD)
        return -ERR_BAD_REQUEST;
    if (q->session.pool.has_tls)
        pthread_once(&once, watch_exit);
    pthread_condattr_init(&attributes);
    pthread_condattr_setclock(&attributes, CLOCK_MONOTONIC);
    pthread_cond_init(&l->wake, &attributes);
    pthread_condattr_destroy(&attributes);
    l->has_thread = q->is_lent = true;
    l->stop_before = q->stop;
    quoit_stop_when(q, is_ending, l);
    sigfillset(&all);
    pthread_sigmask(SIG_SETMASK, &all, &before);
    pthread_mutex_lock(&l->mutex); /* the thread makes no request before `borrower` is set */
    r = pthread_create(&q->borrower, NULL, keep, l);
    pthread_mutex_unlock(&l->mutex);
    pthread_sigmask(SIG_SETMASK, &before, NULL);
    if (r != 0)
        take_back(l);
    return r == 0 ? 0 : -ERR_NO_MEMORY;
}

void lease_end_thread(struct quoit_lease *l)
{
    if (!l->has_thread)
        return;
    pthread_mutex_lock(&l->mutex);
    l->is_ending = true;
    pthread_cond_signal(&l->wake);
    pthread_mutex_unlock(&l->mutex);
    pthread_join(l->q->borrower, NULL);
    take_back(l);
}
