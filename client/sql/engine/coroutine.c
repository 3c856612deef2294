/* coroutine: see coroutine.h. */
#include "client/sql/engine/coroutine.h"

#include <assert.h>

#include "proto/os/thread.h"

static void await(sem_t *turn)
{
    while (sem_wait(turn) < 0) /* a signal */
        ;
}

static void *run_thread(void *arg)
{
    struct coroutine *c = arg;

    c->run(c->ctx);
    c->has_ended = true;
    sem_post(&c->paused);
    return NULL;
}

int coroutine_resume(struct coroutine *c)
{
    int e = 0;

    assert(!c->is_running && !c->has_ended);
    c->is_running = true;
    if (c->has_started) {
        sem_post(&c->resumed);
    } else {
        sem_init(&c->resumed, 0, 0);
        sem_init(&c->paused, 0, 0);
        e = thread_start(&c->thread, "quoit-sql", run_thread, c);
        c->has_started = e == 0;
    }
    if (e == 0)
        await(&c->paused);
    c->is_running = false;
    if (c->has_ended)
        pthread_join(c->thread, NULL);
    if (c->has_ended || e < 0) {
        sem_destroy(&c->resumed);
        sem_destroy(&c->paused);
    }
    return e;
}

void coroutine_yield(struct coroutine *c)
{
    sem_post(&c->paused);
    await(&c->resumed);
}
