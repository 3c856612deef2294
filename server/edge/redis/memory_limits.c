/* memory_limits: limits the memory that the commands of one Redis connection may hold.
 *
 * The connection is not read while its queue is full. A job starts only if there is memory for its
 * expected reply. If a read's reply turns out too large, it is dropped and the read is repeated
 * later. A write cannot be repeated, so one that may return a value is expected to return the
 * largest possible.
 */
#include "server/edge/redis/pipeline_impl.h"

/* Commands in the queue, and so writes of one connection that share a sync. At this number, or at
 * half of MEMORY_LIMITS_BYTES_MAX, the connection is not read until half of the commands have
 * left. */
#define MEMORY_LIMITS_JOBS_MAX 512u
/* Bytes of words, of replies that wait and of expected replies: four of the largest values. */
#define MEMORY_LIMITS_BYTES_MAX (4 * (size_t)LIMIT_VALUE_BYTES + (1u << 20))
/* The reply that a connection's first read is expected to have. */
#define MEMORY_LIMITS_FIRST_READ_BYTES (256u << 10)

bool memory_limits_answers_with_value(const struct redis_call *call)
{
    enum redis_id id = call->command->id;

    for (size_t i = 3; id == REDIS_SET && i < call->n_args; i++)
        if (resp_is_word(call->args[i], "get"))
            return true;
    return id == REDIS_GETSET || id == REDIS_GETDEL || id == REDIS_GETEX || id == REDIS_SPOP ||
           redis_is_script(call->command);
}

size_t memory_limits_expected_bytes(const struct redis_job *job)
{
    if (job_is_read(job))
        return max_u64(job->owed_bytes, job->rc->pipeline.read_bytes);
    if (job->is_barrier) /* it runs alone, so it only must not add to a full connection */
        return CONN_ANSWER_SMALL_BYTES + 1;
    return !job->is_refused && memory_limits_answers_with_value(&job->call) ? LIMIT_VALUE_BYTES : 0;
}

bool memory_limits_has_room(const struct redis_job *job, size_t reply_bytes)
{
    const struct pipeline *pipeline = &job->rc->pipeline;

    if (!conn_takes_answer(&job->rc->client.conn, reply_bytes))
        return false;
    return job_is_first(job) ||
           (pipeline->bytes + pipeline->owed_bytes + reply_bytes <= MEMORY_LIMITS_BYTES_MAX &&
            (reply_bytes <= CONN_ANSWER_SMALL_BYTES || !memory_limits_is_memory_short(job->rc)));
}

bool memory_limits_takes_small_read(const struct pipeline *pipeline)
{
    return pipeline->read_bytes <= CONN_ANSWER_SMALL_BYTES &&
           pipeline->bytes + pipeline->owed_bytes + pipeline->read_bytes <= MEMORY_LIMITS_BYTES_MAX;
}

static bool holds(const struct redis_conn *rc, uint32_t n_jobs)
{
    const struct pipeline *pipeline = &rc->pipeline;

    return pipeline->n_jobs >= n_jobs ||
           (pipeline->n_jobs > 0 &&
            (pipeline->bytes >= MEMORY_LIMITS_BYTES_MAX / 2 || memory_limits_is_memory_short(rc)));
}

bool memory_limits_is_full(const struct redis_conn *rc)
{
    return holds(rc, MEMORY_LIMITS_JOBS_MAX);
}

bool memory_limits_has_drained(const struct redis_conn *rc)
{
    return !holds(rc, MEMORY_LIMITS_JOBS_MAX / 2);
}

/* Many connections may have begun while there was room. */
static void shed_reply(struct redis_job *job)
{
    const struct loop *loop = &job->rc->client.wl->loop;

    if (job->out.buf->len - job->begin <= CONN_OUT_RESUME_BYTES || job_is_read(job) ||
        !(memory_limits_is_memory_short(job->rc) || loop_has_too_much_unsent(loop)))
        return;
    if (job->call.command->flags & REDIS_WRITES || job->has_writes)
        job_lose_reply(job);
    else
        job_fail_with(job, ERR_NO_MEMORY);
}

void memory_limits_check_reply(struct redis_job *job)
{
    if (job->n_requests == 0)
        shed_reply(job);
    else if (job->reply.len + job->state_bytes > CONN_ANSWER_SMALL_BYTES &&
             memory_limits_is_memory_short(job->rc) && !job->has_writes)
        job_fail_with(job, ERR_NO_MEMORY);
}

void memory_limits_init(struct pipeline *pipeline)
{
    pipeline->read_bytes = MEMORY_LIMITS_FIRST_READ_BYTES;
}
