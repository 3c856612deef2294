/* coroutine: a function that can pause in the middle, as sqlite3_step cannot.
 *
 * It has a thread, which runs only while its owner waits in coroutine_resume. So the two share
 * their data without locks. Unlike a switched stack, a thread needs no help from sanitizers,
 * debuggers or the runtimes of other languages.
 */
#ifndef QUOIT_CLIENT_SQL_ENGINE_COROUTINE_H
#define QUOIT_CLIENT_SQL_ENGINE_COROUTINE_H

#include <pthread.h>
#include <semaphore.h>
#include <stdbool.h>

/* Zeroed but for the first two at first. One that has started must be resumed until it ends. */
struct coroutine {
    void (*run)(void *ctx);
    void *ctx;
    bool has_started, is_running, has_ended;
    pthread_t thread;
    sem_t resumed, paused;
};

/* Runs the function until it yields or ends. 0, or -ERR_NO_MEMORY if it cannot be started. */
int coroutine_resume(struct coroutine *c);
/* Called by the function. */
void coroutine_yield(struct coroutine *c);

#endif
