/* fast_get: the fast path for a read of one key that has only reads before it.
 *
 * Its get is sent at once, so the gets of a pipeline share a batch (core/batch/README.md). Its job
 * has no request in retry.c. Only after an error does it get one, as if that had been sent, so no
 * request is admitted twice. A lone read needs no job at all if the worker answers at once.
 *
 * A read must not return an older value than the read of that key before it. So while that one is
 * unanswered, the result counts only if both have found the same version. Otherwise the job waits
 * for its turn, and reads again.
 */
#include "server/edge/redis/pipeline_impl.h"

/* With more words, a reply may be many times as long as the value. */
#define FAST_GET_WORDS_MAX 3u

/* reads_late shows that an earlier job has passed redis_conn_is_in. */
static bool suits(struct redis_conn *rc, const struct redis_call *call)
{
    struct pipeline *pipeline = &rc->pipeline;
    struct client *cl = &rc->client;
    struct wire_error error;

    return call->command->flags & REDIS_READS && call->command->keys == REDIS_KEYS_ONE &&
           call->n_args <= FAST_GET_WORDS_MAX && !pipeline->multi.is_open &&
           (pipeline->n_jobs == 0 ||
            (pipeline_only_reads(pipeline) && memory_limits_takes_small_read(pipeline))) &&
           cl->conn.state == CONN_OPEN && cl->conn.reads_late && auth_is_in(&cl->auth) &&
           conn_takes_answer(&cl->conn, pipeline->read_bytes) &&
           redis_bucket_find(&pipeline->bucket, cl->wl, &cl->auth, &error) == 0;
}

/* For the get with the last id. False: no memory, and the connection is closed. */
static bool give_job(struct redis_conn *rc, const struct redis_call *call)
{
    struct pipeline *pipeline = &rc->pipeline;
    struct redis_job *job = pipeline_job_running(rc, call);

    pipeline->lone_get = NULL;
    if (!job) {
        conn_close(&rc->client.conn, -ERR_NO_MEMORY);
        return false;
    }
    job->n_requests = 1;
    job->bucket = pipeline->bucket.id;
    job->get.id = pipeline->requests.last_id;
    job->get.sent_ms = loop_now_ms(&rc->client.wl->loop);
    job->get.is_early = job->is_blocked;
    list_append(&pipeline->fast_gets, &job->get.link);
    return true;
}

bool fast_get_takes(struct redis_conn *rc, const struct redis_call *call)
{
    struct pipeline *pipeline = &rc->pipeline;

    if (!suits(rc, call))
        return false;
    struct wire_request req = {.op = OP_GET,
                               .key = {.bucket = pipeline->bucket.id, .partition = call->args[1]},
                               .level = LEVEL_QUORUM,
                               .any_type = true};
    if (client_must_wait(&rc->client, &req, loop_now_ms(&rc->client.wl->loop)))
        return false;
    req.id = ++pipeline->requests.last_id;
    if (pipeline->n_jobs == 0 && (!rc->has_more || pipeline->read_bytes > CONN_ANSWER_SMALL_BYTES))
        pipeline->lone_get = call;
    else if (!give_job(rc, call))
        return true;
    client_ask(&rc->client, &req, (struct slice){0});
    if (pipeline->lone_get)
        worker_loop_read_batches(rc->client.wl);
    if (pipeline->lone_get)
        give_job(rc, call);
    return true;
}

/* ---- responses ----------------------------------------------------------------------------- */

bool fast_get_answered_lone(struct redis_conn *rc, const struct wire_response *res)
{
    struct pipeline *pipeline = &rc->pipeline;
    struct buf *out = conn_out(&rc->client.conn);

    if (res->error.code || res->u.get.value.len > CONN_ANSWER_SMALL_BYTES || !out ||
        keys_reply_read(pipeline->lone_get, rc->resp, &res->u.get, out) < 0) {
        give_job(rc, pipeline->lone_get);
        return false;
    }
    pipeline->lone_get = NULL;
    pipeline_note_read(pipeline, res->u.get.value.len);
    retry_note_served(rc);
    conn_sent(&rc->client.conn);
    return true;
}

static struct redis_job *take_job(struct pipeline *pipeline, uint64_t id)
{
    for (struct list *at = pipeline->fast_gets.next; at != &pipeline->fast_gets; at = at->next) {
        struct redis_job *job = list_entry(at, struct redis_job, get.link);

        if (job->get.id == id) {
            list_remove(at);
            job->n_requests = 0;
            return job;
        }
    }
    return NULL;
}

static bool agrees(const struct redis_fast_get *get, const struct wire_response *res)
{
    return get->has_earlier && !res->error.code && res->u.get.found == get->earlier.found &&
           res->u.get.expires_ms == get->earlier.expires_ms &&
           version_compare(res->u.get.version, get->earlier.version) == 0;
}

static void reply(struct redis_job *job, const struct wire_get_result *got)
{
    retry_note_served(job->rc);
    pipeline_job_replies(job);
    job->out.error = keys_reply_read(&job->call, job->out.version, got, job->out.buf);
    pipeline_job_called(job);
    if (job->follower && job->stage == REDIS_JOB_DONE) {
        struct redis_fast_get *next = &job->follower->get;

        next->has_earlier = true;
        next->earlier.found = got->found;
        next->earlier.expires_ms = got->expires_ms;
        next->earlier.version = got->version;
    }
}

bool fast_get_answered(struct redis_conn *rc, const struct wire_response *res)
{
    struct redis_job *job = take_job(&rc->pipeline, res->id);

    if (!job)
        return false;
    if (job->get.is_early && !agrees(&job->get, res)) {
        pipeline_job_waits(job);
    } else if (!res->error.code) {
        reply(job, &res->u.get);
    } else {
        keys_begin(job);
        if (job->n_requests > 0) {
            retry_note_sent(job, job->get.id, job->get.sent_ms);
            return false;
        }
        pipeline_job_called(job); /* it has failed for lack of memory */
    }
    return true;
}
