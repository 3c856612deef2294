/* route_sql: /query and /execute.
 *
 * A statement is first tried in the gateway, with SQLite forbidden. If that refuses it, a child
 * process starts it over.
 *
 * JSON is sent only when it is complete. NDJSON starts with its first rows; a later failure is its
 * last line, and also breaks off the HTTP response, for clients that do not look at that line.
 */
#include "client/command/gateway/args.h"
#include "client/command/gateway/pool.h"
#include "client/command/gateway/sql_child.h"
#include "client/command/gateway/sql_job.h"
#include "client/sql/no_sqlite.h"

#define MEDIA_NDJSON "application/x-ndjson"
#define TEMP_BYTES (1u << 30) /* of one statement's temporary files */

struct answer {
    struct sql_sink sink; /* first, for the casts */
    struct exchange *x;
    struct sql_job job;
    struct sql_outcome outcome;
    struct problem problem; /* the first one */
    struct envelope json;
    bool is_streaming, is_writing;
};

static bool fail(struct answer *a, int code, const char *text)
{
    if (!a->problem.status)
        a->problem = problem_of(code, text);
    return false;
}

static bool collect(struct answer *a, struct slice rows)
{
    if (a->json.out.len + rows.len > GATEWAY_BODY_BYTES_MAX)
        return fail(a, -QUOIT_ERR_VALUE_TOO_LARGE,
                    "the result is too large for one JSON document: add a LIMIT, or stream it "
                    "with Accept: " MEDIA_NDJSON);
    return (exchange_charge(a->x, rows.len) && buf_append_slice(&a->json.out, rows) == 0) ||
           fail(a, -QUOIT_ERR_NO_MEMORY, NULL);
}

static bool stream(struct answer *a, struct slice rows)
{
    if (!a->is_streaming) {
        exchange_add_header(a->x, "X-Accel-Buffering", "no");
        exchange_stream(a->x, MEDIA_NDJSON);
        a->is_streaming = true;
    }
    return exchange_write(a->x, rows) || fail(a, -QUOIT_ERR_CLOSED, NULL);
}

static bool take(struct sql_sink *sink, struct slice rows)
{
    struct answer *a = (struct answer *)sink;

    /* A lost connection alone does not leave a statement half done. */
    if (a->is_writing)
        return !exchange_is_gone(a->x) || !exchange_is_stopping(a->x);
    if (exchange_is_gone(a->x))
        return fail(a, -QUOIT_ERR_CLOSED, NULL);
    return rows.len == 0 || (a->job.kind == SQL_JOB_NDJSON ? stream(a, rows) : collect(a, rows));
}

static bool begin_writes(struct sql_sink *sink)
{
    struct answer *a = (struct answer *)sink;

    a->is_writing = take(sink, slice_str(""));
    return a->is_writing;
}

static bool read_query_string(struct answer *a)
{
    uint64_t *ms = &a->job.how.deadline_ms;
    const char *deadline;
    struct args args;

    args_of_query(&args, a->x, &a->problem);
    a->job.options = args_options(&args);
    deadline = args_text(&args, "deadline");
    if (deadline && (text_duration_ms(deadline, ms) < 0 || *ms == 0))
        args_refuse(&args, "`deadline` must be a duration with its unit, such as 10s");
    return args_end(&args);
}

static bool read_body(struct answer *a)
{
    bool is_query = a->x->target.route == ROUTE_query;
    struct sql_job *job = &a->job;
    struct args args;

    args_of_json(&args, a->x, a->x->body, &a->problem);
    job->sql = args_text(&args, "sql");
    job->how.parameters = args_parameters(&args, &job->how.n_parameters);
    job->how.strict = args_bool(&args, "strict");
    job->how.max_partitions = (uint32_t)args_number(&args, "max_partitions", 1, INT32_MAX);
    if (is_query) {
        const char *accept = exchange_header(a->x, "Accept"), *page = args_text(&args, "page");

        job->kind = accept && strcasestr(accept, MEDIA_NDJSON) ? SQL_JOB_NDJSON : SQL_JOB_JSON;
        job->how.page = page && *page ? page : NULL;
    } else {
        job->kind = args_bool(&args, "dry_run") ? SQL_JOB_DRY_RUN : SQL_JOB_WRITE;
        if (exchange_header(a->x, "Idempotency-Key"))
            args_refuse(&args, "a statement is not atomic, so it takes no Idempotency-Key");
    }
    if (!job->sql)
        args_refuse(&args, "`sql` is missing");
    else if (is_query && quoit_sql_writes(job->sql))
        args_refuse(&args, "/v1/query runs SELECT, and /v1/execute runs UPDATE and DELETE");
    return args_end(&args);
}

static void run(struct answer *a)
{
    struct quoit *q = pool_borrow(a->x, a->job.options.timeout_ms, &a->problem);

    if (!q)
        return;
    sql_job_run(&a->job, q, &a->sink, &a->outcome);
    pool_return(a->x, q, a->outcome.status.code);
    if (a->outcome.may_need_sqlite)
        a->outcome.status.place = 0; /* where the native planner gave up, which is no mistake */
    if (a->outcome.may_need_sqlite &&
        pool_acquire(a->x, SHARE_CHILD, a->job.options.timeout_ms, &a->problem)) {
        a->job.is_too_big = a->outcome.is_too_big;
        sql_child_run(&a->job, a->x, &a->sink, &a->outcome);
        share_release(a->x->share, SHARE_CHILD, 1);
    }
    if (a->outcome.status.code != 0)
        fail(a, a->outcome.status.code, a->outcome.status.detail.s);
}

static void send_failure(struct answer *a)
{
    const struct sql_outcome *outcome = &a->outcome;
    struct envelope e = {0};

    if (a->is_streaming)
        envelope_literal(&e, "{\"complete\":false,\"error\":");
    problem_open(&e, NULL, &a->problem);
    if (outcome->status.place > 0)
        envelope_int(&e, "offset", outcome->status.place - 1);
    if (a->is_writing && outcome->tail.out.len > 0)
        envelope_json(&e, "progress", buf_slice(&outcome->tail.out));
    if (!a->is_streaming) {
        problem_finish(a->x, &a->problem, &e);
        return;
    }
    envelope_literal(&e, "}}\n");
    if (!e.has_failed)
        exchange_write(a->x, buf_slice(&e.out));
    exchange_end(a->x, false);
    buf_deinit(&e.out);
}

static void serve(struct exchange *x)
{
    struct answer a = {.sink = {take, begin_writes},
                       .x = x,
                       .job.how = {.size = sizeof(a.job.how),
                                   .max_temp_bytes = TEMP_BYTES,
                                   .process_heap_bytes = NO_SQLITE_HEAP_BYTES}};

    if (read_query_string(&a) && read_body(&a))
        run(&a);
    if (!a.problem.status && !a.is_writing)
        take(&a.sink, buf_slice(&a.outcome.tail.out));
    if (a.problem.status)
        send_failure(&a);
    else if (a.is_streaming)
        exchange_end(x, true);
    else
        problem_or_json(x, a.is_writing ? &a.outcome.tail : &a.json, a.is_writing);
    buf_deinit(&a.outcome.tail.out);
    buf_deinit(&a.json.out);
}

void route_query(struct exchange *x)
{
    pool_run(x, SHARE_THREAD, serve);
}

void route_execute(struct exchange *x)
{
    pool_run(x, SHARE_THREAD, serve);
}
