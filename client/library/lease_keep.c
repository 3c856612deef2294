/* lease_keep: the thread that renews a lease. See lease.h.
 *
 * It borrows the lease's handle, which knows the ring and has connections that are logged in. A
 * handle of its own would have to find the cluster anew, perhaps during an outage.
 */
#include <signal.h>

#include "client/library/lease.h"

#define NAP_MS_MAX 1000u /* a wait does not count the time for which the machine is suspended */

static bool is_ending(void *ctx)
{
    return ((struct quoit_lease *)ctx)->is_ending;
}

/* Sleeps until the next renewal is due. False: the thread is to end. */
static bool await_renewal(struct quoit_lease *l)
{
    uint64_t now_ms;

    pthread_mutex_lock(&l->mutex);
    while (!l->is_ending && (now_ms = lease_now_ms()) < l->state.renew_ms) {
        uint64_t left_ms = l->state.renew_ms - now_ms;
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

    while (quoit_lease_is_held(l) && await_renewal(l))
        quoit_lease_renew(l, NULL);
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
    struct quoit *q = l->q;
    pthread_condattr_t attributes;
    sigset_t all, before;
    int r;

    if (handle_is_forked(q) || q->is_lent || q->in_turn || quoit_pending(q) > 0 ||
        l->phase != LEASE_HELD)
        return -ERR_BAD_REQUEST;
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
