/* handshake_thread: see handshake_thread.h. */
#include "server/edge/loop/handshake_thread.h"

#include "proto/base/err.h"
#include "proto/os/thread.h"
#include <sched.h>
#include <stdlib.h>
#include <sys/resource.h>
#include <unistd.h>

static struct handshake_thread_job *pop(struct list *jobs)
{
    struct list *first = jobs->next;

    if (list_empty(jobs))
        return NULL;
    list_remove(first);
    return list_entry(first, struct handshake_thread_job, link);
}

/* SCHED_BATCH: being woken does not push the loop off its core. Either call may be forbidden; the
 * thread then runs like any other. */
static void step_back(void)
{
    struct sched_param param = {0};
    id_t self = (id_t)gettid();

    (void)pthread_setschedparam(pthread_self(), SCHED_BATCH, &param);
    (void)setpriority(PRIO_PROCESS, self, getpriority(PRIO_PROCESS, self) + HANDSHAKE_THREAD_NICE);
}

/* NULL: the thread is to end. */
static struct handshake_thread_job *wait_for_job(struct handshake_thread *s)
{
    struct handshake_thread_job *job = NULL;

    pthread_mutex_lock(&s->lock);
    while (!s->stops && !(job = pop(&s->todo)))
        pthread_cond_wait(&s->has_work, &s->lock);
    pthread_mutex_unlock(&s->lock);
    return job;
}

static void *run(void *arg)
{
    struct handshake_thread *s = arg;
    struct handshake_thread_job *job;

    step_back();
    while ((job = wait_for_job(s))) {
        struct slice in = slice_of(job->in.data, job->n_given);

        job->rc = tls_session_shake(job->session, &in, &job->out);
        buf_consume(&job->in, job->n_given - in.len);
        pthread_mutex_lock(&s->lock);
        list_append(&s->done, &job->link);
        pthread_mutex_unlock(&s->lock);
        s->on_done(s->ctx);
    }
    return NULL;
}

void handshake_thread_init(struct handshake_thread *s, void (*on_done)(void *ctx), void *ctx)
{
    *s = (struct handshake_thread){.on_done = on_done, .ctx = ctx};
    pthread_mutex_init(&s->lock, NULL);
    pthread_cond_init(&s->has_work, NULL);
    list_init(&s->todo);
    list_init(&s->done);
}

void handshake_thread_deinit(struct handshake_thread *s)
{
    struct list *at;

    if (!s->on_done)
        return;
    if (s->runs) {
        pthread_mutex_lock(&s->lock);
        s->stops = true;
        pthread_mutex_unlock(&s->lock);
        pthread_cond_signal(&s->has_work);
        pthread_join(s->thread, NULL);
    }
    list_splice(&s->done, &s->todo);
    for (at = s->done.next; at != &s->done;) {
        struct handshake_thread_job *job = list_entry(at, struct handshake_thread_job, link);

        at = at->next;
        handshake_thread_job_free(job);
    }
    pthread_cond_destroy(&s->has_work);
    pthread_mutex_destroy(&s->lock);
    s->on_done = NULL;
}

int handshake_thread_give(struct handshake_thread *s, struct handshake_thread_job *job,
                          bool is_urgent)
{
    if (!s->runs)
        s->runs = thread_start(&s->thread, "quoit-shaker", run, s) == 0;
    if (!s->runs)
        return -ERR_NO_MEMORY;
    s->n_jobs++;
    pthread_mutex_lock(&s->lock);
    list_append(is_urgent ? s->todo.next : &s->todo, &job->link);
    pthread_mutex_unlock(&s->lock);
    pthread_cond_signal(&s->has_work);
    return 0;
}

struct handshake_thread_job *handshake_thread_take(struct handshake_thread *s)
{
    struct handshake_thread_job *job;

    pthread_mutex_lock(&s->lock);
    job = pop(&s->done);
    pthread_mutex_unlock(&s->lock);
    if (job)
        s->n_jobs--;
    return job;
}

void handshake_thread_job_free(struct handshake_thread_job *job)
{
    tls_session_free(job->session);
    buf_deinit(&job->in);
    buf_deinit(&job->out);
    free(job);
}
