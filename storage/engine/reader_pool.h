/* reader_pool: threads that wait for the disk so that others need not.
 *
 *   owner of a queue --ask(what)-> asked --> a thread: read(what), discarded ---> done --> notify
 *         ^                                                                        |
 *         +----------------------------- reap(cookies) <--------------------------+
 *
 * A pool thread discards what it reads; the point is that the pages are in memory afterwards. The
 * requester then does the read itself, so no result has to be checked against writes made
 * meanwhile. The second read costs 2 us; waiting for the disk costs 60 us or more.
 *
 * Threads begin with the first ask and sleep while there is none. They are bulk threads (thread.h).
 * Each read wakes one of them twice, for the request and for the disk's answer. If it took the core
 * from the owner each time, the owner's cached reads would wait for all of the pool's threads.
 */
#ifndef QUOIT_STORAGE_READER_POOL_H
#define QUOIT_STORAGE_READER_POOL_H

#include <pthread.h>
#include <semaphore.h>

#include "proto/base/slice.h"

/* Number of threads: a disk gives most of its throughput with 8 reads in flight. */
#define READER_POOL_THREADS 8u

struct reader_request;

/* Runs on a thread of the pool; `reader` < READER_POOL_THREADS is its number. */
typedef void reader_fn(void *ctx, uint32_t reader, struct slice what);

struct reader_done {
    struct reader_request *first, **tail;
    _Atomic uint32_t n;
};

struct reader_pool {
    /* From a thread of the pool: the queue has something to reap. Must only wake it up. */
    void (*notify)(void *ctx, uint32_t queue);
    void *ctx;
    uint32_t n_queues;
    pthread_t threads[READER_POOL_THREADS];
    pthread_mutex_t lock;
    /* Counts `asked`. With a condition variable an owner could block: glibc's signal waits until
     * the threads that it woke earlier have been scheduled. */
    sem_t more;
    /* under lock */
    uint32_t n_threads;
    struct reader_request *asked, **asked_tail;
    struct reader_done *done; /* [n_queues] */
    bool started, stopping;
};

/* The caller has filled notify, ctx, n_queues. 0 or -ERR_NO_MEMORY. */
int reader_pool_init(struct reader_pool *p);
/* Ends the threads; what was not reaped is forgotten. */
void reader_pool_deinit(struct reader_pool *p);
/* Queues a read of `what`, which is copied. Any thread. False: no memory or no threads. */
bool reader_pool_ask(struct reader_pool *p, uint32_t queue, uint64_t cookie, reader_fn *read,
                     struct slice what);
/* Takes up to max cookies of finished reads, in any order. The queue's thread only. */
size_t reader_pool_reap(struct reader_pool *p, uint32_t queue, uint64_t *cookies, size_t max);

#endif
