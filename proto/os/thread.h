/* thread: starts threads, and lets them wait. */
#ifndef QUOIT_PROTO_OS_THREAD_H
#define QUOIT_PROTO_OS_THREAD_H

#include <pthread.h>
#include <stdbool.h>
#include <stdint.h>

/* pthread_create with all signals blocked except SIGSEGV, SIGBUS, SIGFPE and SIGABRT, which a
 * thread causes itself. The others are left to the caller's threads. `name` (at most 15 bytes)
 * shows in `top -H`. 0 or -ERR_NO_MEMORY. */
int thread_start(pthread_t *ret, const char *name, void *(*run)(void *), void *arg);
/* Sets SCHED_BATCH for the calling thread: it keeps its share of the processors, but does not
 * preempt a running thread when it wakes up. A refusal is ignored. */
void thread_is_bulk(void);

/* pthread_cond_init for a condition whose deadlines are by clock_ms (clocks.h). */
void thread_cond_init(pthread_cond_t *cond);
/* pthread_cond_timedwait for such a condition. False: the deadline has passed. */
bool thread_cond_wait(pthread_cond_t *cond, pthread_mutex_t *lock, uint64_t until_ms);

#endif
