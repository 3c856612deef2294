/* write_batch: batches pipelined writes to the same key, so that they share one sync.
 *
 * The batched commands stay WAITING in the queue. So if the batch is refused there is nothing to
 * undo: each command is then sent alone and gets its own reply. For example, a full disk accepts an
 * HDEL but not the HSET next to it. An unknown outcome or a lost response applies to the whole
 * batch.
 *
 * A batch needs the read permission, so without that a blind write goes alone. Nothing is batched
 * under a rate limit, which would be charged once for a hundred commands.
 */
#include "server/edge/redis/pipeline_impl.h"

/* Bytes of the commands of one batch. Beyond this, their bytes cost more than the sync. */
#define WRITE_BATCH_BYTES_MAX (256u << 10)

static bool may_join(const struct redis_job *first, const struct redis_job *job)
{
    return !job->goes_alone && job->call.command->flags & REDIS_WRITES &&
           !memory_limits_answers_with_value(&job->call) &&
           (!keys_is_blind(&job->call) || keys_permits(job->rc, RIGHT_READ, job->call.args[1])) &&
           slice_equal(job->call.args[1], first->call.args[1]);
}

/* Also true while the bucket is not known. */
static bool may_have_rate(struct redis_conn *rc, struct slice key)
{
    struct wire_error error;

    return redis_bucket_find(&rc->pipeline.bucket, rc->client.wl, &rc->client.auth, &error) < 0 ||
           auth_has_rate(&rc->client.auth,
                         &(struct key){.bucket = rc->pipeline.bucket.id, .partition = key});
}

/* The batch is cut, not freed: a request borrows from it even after its response. */
static void split(struct redis_job *first, size_t n_jobs)
{
    struct redis_batch *batch = first->state;

    for (struct redis_job *job = first; n_jobs-- > 0; job = job->follower)
        job->goes_alone = true;
    batch->commands.len = REDIS_HEAD_BYTES + redis_run_call_bytes(&first->call);
    keys_batch_send(first);
}

static void on_joined(struct redis_job *first, size_t n_jobs, const struct wire_response *res)
{
    struct slice rest = {0}, reply;

    if (!res->error.code) {
        rest = res->u.update.value;
    } else if (res->error.code != ERR_UNKNOWN_OUTCOME) {
        split(first, n_jobs);
        return;
    }
    for (struct redis_job *job = first; n_jobs-- > 0; job = job->follower) {
        if (res->error.code)
            redis_job_fail(job, &res->error, NULL);
        else if (rest.len > 0 && slice_take(&rest, resp_reply_bytes(rest), &reply) && reply.len > 0)
            resp_raw(&job->out, reply);
        else
            job_lose_reply(job);
        if (job != first)
            pipeline_job_joined(job);
    }
}

bool write_batch_begins(struct redis_job *first)
{
    struct wire_request req = {.op = OP_UPDATE, .level = LEVEL_QUORUM};
    struct redis_job *job = first;
    struct redis_batch *batch;
    size_t n_jobs = 0, bytes = 0;

    for (; job && n_jobs < LIMIT_TXN_SMALL_ITEMS && may_join(first, job); job = job->follower) {
        if (bytes + redis_run_call_bytes(&job->call) > WRITE_BATCH_BYTES_MAX)
            break;
        bytes += redis_run_call_bytes(&job->call);
        n_jobs++;
    }
    if (n_jobs < 2 || may_have_rate(first->rc, first->call.args[1]))
        return false;
    if (!(batch = keys_batch_new(first, 1, bytes)))
        return true;
    for (struct redis_job *joined = first; joined != job; joined = joined->follower)
        keys_batch_add(batch, &joined->call);
    req.key = batch->items[0].key;
    req.u.update = batch->items[0].update;
    req.value = batch->commands;
    redis_job_ask(first, &req, on_joined, n_jobs);
    return true;
}
