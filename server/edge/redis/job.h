/* job: a command of a Redis client from its turn to its reply, and the requests that it makes.
 *
 * A job is a chain of calls. The queue makes the first one. Each call may write to the reply, send
 * requests and fail the job; each request leads to one more call, with its result. The job ends
 * when a call returns and no request is left.
 *
 * Requests pass the door like those of any client, and are repeated as the library repeats them
 * (ask.c), so a call sees only the last word on a request.
 */
#ifndef QUOIT_EDGE_REDIS_JOB_H
#define QUOIT_EDGE_REDIS_JOB_H

#include "proto/wire.h"
#include "server/base/list.h"

struct redis_command;
struct redis_queue;

enum redis_job_stage {
    JOB_WAITING = 0, /* for earlier commands, or for the client to read */
    JOB_RUNNING,
    JOB_DONE /* its reply waits for earlier ones */
};

struct redis_job {
    struct redis_queue *queue;
    const struct redis_command *command;
    const struct slice *args; /* the command's name first; they live as long as the job */
    size_t n_args;
    uint32_t bucket; /* its id when the job began */
    void *state;     /* the command's own, or NULL */
    /* Frees `state` when the job ends, however it does. NULL: free() does. */
    void (*release)(void *state);
    struct buf reply; /* RESP. A job that ends with none has run out of memory */
    bool has_failed;

    /* The rest is the queue's. */
    uint8_t stage; /* enum redis_job_stage */
    uint32_t n_asks;
    struct list link;
};

/* Takes the result of a request, or the error with which it was given up. res is borrowed for the
 * call. `tag` is the one that was given with the request. Not called once the job has failed. */
typedef void redis_then(struct redis_job *job, size_t tag, const struct wire_response *res);

/* Sends a request that a worker answers: a get, write, scan or transaction. *req is copied, but
 * what it points to must stay until `then` is called, which is never before the present call has
 * returned. Its id, deadline, attempt and bucket are filled in here; no check of unpacking is made.
 * Requests run side by side, each with a deadline of its own, so the caller bounds their number.
 * A scan is not repeated in another bucket than job->bucket: it ends with SWITCHED. */
void redis_job_ask(struct redis_job *job, const struct wire_request *req, redis_then *then,
                   size_t tag);

/* Replaces the reply by the error, with its prefix. `before`: words to put in front of the
 * sentence, such as what was done already; or NULL. Requests that are not sent yet are dropped. */
void redis_job_fail(struct redis_job *job, const struct wire_error *error, const char *before);
/* The same with a whole text, such as "ERR syntax error". */
void redis_job_refuse(struct redis_job *job, const char *text);

#endif
