/* handshake_thread: a thread that computes the steps of TLS handshakes for one loop.
 *
 * A handshake costs about a millisecond, as much as a few hundred gets. On a low-priority thread, a
 * burst of new connections neither delays the loop nor takes its core. Each loop has its own
 * thread, so connections from peers never wait behind those from clients. The thread starts with
 * the first job, so a node without TLS has none.
 *
 * Call all functions from the loop's thread.
 */
#ifndef QUOIT_EDGE_HANDSHAKE_THREAD_H
#define QUOIT_EDGE_HANDSHAKE_THREAD_H

#include "proto/tls/tls_session.h"
#include "server/base/list.h"
#include <pthread.h>

/* Added to the thread's nice value. Beside a busy loop it still gets a quarter of the core, so that
 * a loaded node lets a thousand clients back in within seconds. */
#define HANDSHAKE_THREAD_NICE 5

struct conn;

/* One call of tls_session_shake. The job owns the session and both buffers. */
struct handshake_thread_job {
    struct list link;
    struct conn *conn; /* the thread never reads it; NULL: the connection has gone */
    struct tls_session *session;
    struct buf in;  /* afterwards: what was not consumed */
    size_t n_given; /* bytes at the front of `in` that the session gets */
    struct buf out;
    int rc;
};

struct handshake_thread {
    void (*on_done)(void *ctx); /* called on the handshake thread; NULL: not initialised */
    void *ctx;
    uint32_t n_jobs; /* given and not yet taken back */
    bool runs;
    pthread_t thread;
    pthread_mutex_t lock; /* for the fields below */
    pthread_cond_t has_work;
    struct list todo, done;
    bool stops;
};

void handshake_thread_init(struct handshake_thread *s, void (*on_done)(void *ctx), void *ctx);
/* Waits for the step under way, and frees all jobs. Accepts a zeroed handshake thread. */
void handshake_thread_deinit(struct handshake_thread *s);
/* is_urgent: before the jobs that wait. 0, or -ERR_NO_MEMORY: the job is still the caller's. */
int handshake_thread_give(struct handshake_thread *s, struct handshake_thread_job *job,
                          bool is_urgent);
/* The next job that is done, or NULL. */
struct handshake_thread_job *handshake_thread_take(struct handshake_thread *s);
void handshake_thread_job_free(struct handshake_thread_job *job);

#endif
