/* select: the SELECT command.
 *
 * Many clients ignore its error, and would go on in the wrong database. So a SELECT of an enabled
 * database always succeeds. It only notes the number: a missing permission, or a bucket that cannot
 * be created, fails the commands that follow (bucket_lookup.c).
 */
#include "server/core/redis/databases.h"
#include "server/edge/redis/conn_commands.h"
#include "server/edge/redis/pipeline_impl.h"

#define OUT_OF_RANGE "ERR DB index is out of range"

bool select_is_enabled(const struct redis_conn *rc, int64_t database)
{
    const struct worker_loop *wl = rc->client.wl;

    return database >= 0 && database < BUCKET_REDIS_DATABASES &&
           (!wl->ring || database_state(ring_wire(wl->ring), wl->node->config.redis_bucket,
                                        (uint32_t)database) != DATABASE_DISABLED);
}

bool select_switches(const struct redis_conn *rc, const struct redis_call *call)
{
    int64_t database = 0;

    return call->command->id == REDIS_SELECT && decimal_read_shortest(call->args[1], &database) &&
           database != rc->pipeline.bucket.database && select_is_enabled(rc, database);
}

void select_note_refused(struct redis_conn *rc, const struct redis_call *call)
{
    int64_t database = 0;

    if (call->command && call->command->id == REDIS_SELECT)
        rc->has_failed_select |= call->n_args != 2 ||
                                 !decimal_read_shortest(call->args[1], &database) ||
                                 database != rc->pipeline.bucket.database;
}

static void refuse_disabled(struct redis_conn *rc, uint32_t database, struct resp *out)
{
    const struct worker_loop *wl = rc->client.wl;
    char advice[LIMIT_ERROR_TEXT_BYTES] = "";

    database_advise(ring_wire(wl->ring), wl->node->config.redis_bucket, database, advice,
                    sizeof(advice));
    resp_error(out, OUT_OF_RANGE ": quoit has only database 0 until an operator enables more: %s",
               advice);
    redis_conn_count_refusal(rc, REDIS_REFUSED_DATABASE);
}

void select_run(struct redis_conn *rc, const struct redis_call *call, struct resp *out)
{
    int64_t database = 0;

    rc->has_failed_select = true;
    if (!decimal_read_shortest(call->args[1], &database)) {
        resp_error(out, CONN_COMMANDS_NO_INTEGER);
    } else if (database < 0 || database >= BUCKET_REDIS_DATABASES) {
        resp_error(out, OUT_OF_RANGE);
        redis_conn_count_refusal(rc, redis_refusal_of(call->args[0]));
    } else if (!select_is_enabled(rc, database)) {
        refuse_disabled(rc, (uint32_t)database, out);
    } else if (rc->pipeline.multi.is_open && select_switches(rc, call)) {
        resp_error(out, SELECT_IN_MULTI); /* it was disabled when it was queued */
    } else {
        rc->pipeline.bucket = (struct redis_bucket){.database = (uint32_t)database};
        rc->has_failed_select = false;
        resp_status(out, "OK");
    }
}

static void on_waited(struct redis_job *job, size_t tag, const struct wire_response *res)
{
    job->quits = !job->rc->client.wl->ring;
    if (job->quits)
        redis_job_fail(job, &res->error, NULL);
    else
        select_run(job->rc, &job->call, &job->out);
}

void select_begin(struct redis_job *job)
{
    if (!job->rc->client.wl->ring && select_switches(job->rc, &job->call))
        redis_job_ask(job, &(struct wire_request){0}, on_waited, 0);
    else
        select_run(job->rc, &job->call, &job->out);
}
