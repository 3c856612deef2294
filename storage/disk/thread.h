/* thread: starts the store's own threads. */
#ifndef QUOIT_STORAGE_THREAD_H
#define QUOIT_STORAGE_THREAD_H

#include <pthread.h>

/* pthread_create with all signals blocked except SIGSEGV, SIGBUS, SIGFPE and SIGABRT, which a
 * thread causes itself. The others are left to the caller's threads. `name` (at most 15 bytes)
 * shows in `top -H`. 0 or -ERR_NO_MEMORY. */
int thread_start(pthread_t *ret, const char *name, void *(*run)(void *), void *arg);
/* Sets SCHED_BATCH for the calling thread: it keeps its share of the processors, but does not
 * preempt a running thread when it wakes up. A refusal is ignored. */
void thread_is_bulk(void);

#endif
