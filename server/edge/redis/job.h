/* job: one Redis command from its arrival to its reply, and the requests that it issues.
 *
 * A job is a chain of callbacks. The queue (pipeline.c) makes the first call when it is the job's
 * turn. Each call may write to the reply, issue requests and fail the job, and each request leads
 * to one more call with its result. The job ends when a call returns and no request is outstanding.
 *
 * Requests are admitted like those of any client, and retried as the client library would
 * (retry.c), so a callback sees only a request's final result.
 */
#ifndef QUOIT_EDGE_REDIS_JOB_H
#define QUOIT_EDGE_REDIS_JOB_H

#include "proto/wire/wire.h"
#include "server/base/list.h"
#include "server/core/redis/command.h"

struct redis_conn;

enum redis_job_stage {
    REDIS_JOB_WAITING = 0, /* for earlier commands, or for room for its reply */
    REDIS_JOB_RUNNING,
    REDIS_JOB_DONE /* its reply waits for earlier ones */
};

/* A get that fast_get.c has sent for a job. */
struct redis_fast_get {
    struct list link; /* in pipeline.fast_gets until its response */
    uint64_t id, sent_ms;
    bool is_early;    /* the read of its key before it was unanswered at sent_ms */
    bool has_earlier; /* that read has now found `earlier` */
    struct {
        bool found;
        uint64_t expires_ms;
        struct version version;
    } earlier;
};

struct redis_job {
    struct redis_conn *rc;
    struct redis_call call; /* its words live as long as the job */
    struct resp out;        /* takes the reply; an error of it fails the job */
    uint32_t bucket;        /* the id that its first request went to; 0: none yet */
    void *state;            /* the command's own, or NULL */
    size_t state_bytes;     /* what that has gathered for the reply */
    /* Frees `state` when the reply leaves or the connection closes. NULL: free() does. */
    void (*release)(void *state);
    struct blob *script; /* its body from the cache, or NULL */
    bool has_failed;
    bool is_partly_written; /* a part of its batch is, so any failure is UNKNOWN */
    bool was_overloaded;    /* a request has got OVERLOADED since the command last cleared this */

    /* The rest is the queue's. */
    bool is_refused; /* it has its error from the start, and no words */
    bool is_barrier; /* it runs alone */
    bool is_blocked; /* an earlier command on its key is not done */
    bool goes_alone; /* a batch that it had joined was refused */
    bool is_kept;    /* after its reply it goes to the MULTI */
    bool has_writes; /* its batch has a command that may write */
    bool quits;      /* its reply is the last */
    enum redis_job_stage stage;
    uint32_t n_requests;
    uint64_t key_hash;          /* of its one key; set once the queue has two jobs */
    struct redis_job *follower; /* the next command on that key, or NULL */
    struct buf reply;           /* out.buf, unless that is the connection's */
    size_t begin;               /* of the reply in out.buf */
    size_t own_bytes;           /* of this struct with the words */
    size_t counted_bytes;       /* what it adds to the bytes of the queue */
    size_t owed_bytes;          /* the expected size of its reply */
    struct list link;
    struct redis_fast_get get;
    struct slice words[];
};

/* Takes the result of a request, or the error with which it was given up. res is borrowed for the
 * call. `tag` is the one that was given with the request. Not called once the job has failed. */
typedef void redis_then(struct redis_job *job, size_t tag, const struct wire_response *res);

/* Makes a get, write, scan, transaction or a note for the history. *req is copied, but
 * what it points to must stay until `then` is called, which is never before the present call has
 * returned. Its id, deadline, attempt and bucket are filled in here; its limits are not checked.
 * Requests run side by side, each with a deadline of its own, so the caller bounds their number.
 * A scan, and what belongs to a WATCH, goes to job->bucket only: else it ends with SWITCHED.
 * With is_handed it is the node's own: it keeps its bucket and skips the auth layer, and if it is
 * empty, `then` gets NULL without waiting for a bucket. */
void redis_job_ask(struct redis_job *job, const struct wire_request *req, redis_then *then,
                   size_t tag);
/* Gives the job's latest request less time than the default for all its attempts. */
void redis_job_limit(struct redis_job *job, uint32_t timeout_ms);

/* Replaces the reply by the error, with its prefix. `before`: what the job has done already, as
 * words to put in front of the sentence; or NULL. Requests that are not sent yet are dropped. */
void redis_job_fail(struct redis_job *job, const struct wire_error *error, const char *before);
/* The same with a whole text, such as "ERR syntax error". */
void redis_job_refuse(struct redis_job *job, const char *text);

#endif
