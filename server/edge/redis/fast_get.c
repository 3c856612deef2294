/* fast_get: the fast path for a single-key read on an otherwise idle connection. It needs no job.
 *
 * The get is sent at once, and the worker often needs only its own store to answer it.
 * The reply then goes straight to the connection. In every other case the command gets its job
 * afterwards, as if the job had sent the get, so no request is admitted twice.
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

    return pipeline->n_jobs == 0 && !pipeline->multi.is_open &&
           call->command->flags & REDIS_READS && call->command->keys == REDIS_KEYS_ONE &&
           call->n_args <= FAST_GET_WORDS_MAX && cl->conn.state == CONN_OPEN &&
           cl->conn.reads_late && auth_is_in(&cl->auth) &&
           conn_takes_answer(&cl->conn, pipeline->read_bytes) &&
           redis_bucket_find(&pipeline->bucket, cl->wl, &cl->auth, &error) == 0;
}

static void give_job(struct redis_conn *rc)
{
    struct redis_job *job = pipeline_job_running(rc, rc->pipeline.fast_get);

    rc->pipeline.fast_get = NULL;
    if (job)
        keys_begin(job);
    if (job && job->n_requests > 0)
        retry_note_sent(job);
    else
        conn_close(&rc->client.conn, -ERR_NO_MEMORY);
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
    pipeline->fast_get = call;
    client_ask(&rc->client, &req, (struct slice){0});
    if (pipeline->fast_get)
        worker_loop_read_batches(rc->client.wl);
    if (pipeline->fast_get)
        give_job(rc);
    return true;
}

bool fast_get_answered(struct redis_conn *rc, const struct wire_response *res)
{
    struct pipeline *pipeline = &rc->pipeline;
    struct buf *out = conn_out(&rc->client.conn);

    if (res->error.code || res->u.get.value.len > CONN_ANSWER_SMALL_BYTES || !out ||
        keys_reply_read(pipeline->fast_get, rc->resp, &res->u.get, out) < 0) {
        give_job(rc);
        return false;
    }
    pipeline->fast_get = NULL;
    pipeline_note_read(pipeline, res->u.get.value.len);
    retry_note_served(rc);
    conn_sent(&rc->client.conn);
    return true;
}
