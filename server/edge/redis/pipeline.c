/* pipeline: the command queue of one Redis connection: decides when a command starts, and when its
 * reply is sent.
 *
 *                 its turn                no request is left          all before it have left
 *     WAITING -------------> RUNNING -------------------------> DONE -------------------------> out
 *        ^                      |
 *        '----------------------' a read whose reply finds no room, or came early (fast_get.c)
 *
 * Commands on different keys run concurrently, so that the writes of a pipeline share syncs. A
 * command waits for the previous one on the same key, or is batched with it (write_batch.c). A read
 * also waits for all earlier writes, as its reply would anyway. A command with several keys or none
 * is a *barrier*: it starts when it is first in the queue, and nothing behind it starts until it is
 * done. Only barriers change the user, the database, the RESP version or the state of MULTI, so
 * each command reads these when it starts.
 *
 * A job also waits for memory for its reply (memory_limits.c).
 *
 * Responses arrive inside a step of the core, where nothing may be sent. So they only finish jobs
 * and append replies; run() starts jobs and sends requests.
 */
#include "server/edge/redis/keyspace.h"
#include "server/edge/redis/pipeline_impl.h"
#include <stdlib.h>

/* Interval of the looks whether a client has read enough for the next large reply. */
#define PIPELINE_LOOK_MS 5u
/* 2^64 over the golden ratio: the top bits of a product with it depend on all bits. */
#define HASH_FACTOR 0x9e3779b97f4a7c15u

static struct redis_job *job_at(struct list *link)
{
    return list_entry(link, struct redis_job, link);
}

/* ---- the end of a job ---------------------------------------------------------------------- */

void pipeline_job_replies(struct redis_job *job)
{
    struct buf *out = job_is_first(job) ? conn_out(&job->rc->client.conn) : NULL;

    if (!out)
        return;
    job->out.buf = out;
    job->out.len_max = 0;
    job->begin = out->len;
}

/* False: the reply is dropped, and the job waits for room. */
static bool keep_read(struct redis_job *job)
{
    struct pipeline *pipeline = &job->rc->pipeline;
    size_t bytes = job->out.buf->len - job->begin;

    pipeline_note_read(pipeline, bytes);
    if (bytes <= CONN_ANSWER_SMALL_BYTES || memory_limits_has_room(job, bytes))
        return true;
    job->out.buf->len = job->begin;
    buf_deinit(&job->reply);
    buf_init(&job->reply);
    job->owed_bytes = bytes;
    job->stage = REDIS_JOB_WAITING;
    pipeline->n_waiting++;
    return false;
}

static bool only_reads(const struct redis_job *job)
{
    const struct redis_command *command = job->call.command;

    return command->flags & REDIS_READS || (command->id == REDIS_EXEC && !job->has_writes);
}

void pipeline_job_called(struct redis_job *job)
{
    struct redis_conn *rc = job->rc;

    if (job->out.error && !job->has_failed && only_reads(job))
        job_fail_with(job, job->out.error);
    memory_limits_check_reply(job);
    if (job->n_requests == 0) {
        rc->pipeline.owed_bytes -= job->owed_bytes;
        if (!job_is_read(job) || keep_read(job))
            job->stage = REDIS_JOB_DONE;
        if (job->stage == REDIS_JOB_DONE && job->follower)
            job->follower->is_blocked = false;
        job->out.buf = &job->reply;
        job->begin = 0;
    }
    job_count(job);
}

void pipeline_job_waits(struct redis_job *job)
{
    job->rc->pipeline.owed_bytes -= job->owed_bytes;
    job->rc->pipeline.n_waiting++;
    job->stage = REDIS_JOB_WAITING;
}

void pipeline_job_joined(struct redis_job *job)
{
    job->rc->pipeline.n_waiting--;
    pipeline_job_called(job);
}

/* Appends the replies that are next, and frees their jobs. True if there were any. Not inside this
 * connection's client_ask, whose request borrows from a job even after its response. */
static bool deliver(struct redis_conn *rc)
{
    struct pipeline *pipeline = &rc->pipeline;
    struct conn *c = &rc->client.conn;
    uint32_t n_before = pipeline->n_jobs;

    while (pipeline->n_jobs > 0 && job_at(pipeline->jobs.next)->stage == REDIS_JOB_DONE) {
        struct redis_job *job = job_at(pipeline->jobs.next);
        bool quits = job->quits;

        job_release(job);
        if (job->out.error || (job->reply.len > 0 && conn_out(c) &&
                               buf_append_slice(conn_out(c), buf_slice(&job->reply)) < 0))
            conn_close(c, -ERR_NO_MEMORY); /* it may have written, so no error would be true */
        pipeline->n_jobs--;
        list_remove(&job->link);
        if (job->is_kept)
            list_append(&pipeline->multi.jobs, &job->link);
        else
            job_free(job);
        if (quits)
            conn_finish(c);
    }
    if (pipeline->n_jobs == n_before || c->state != CONN_OPEN)
        return false;
    conn_sent(c);
    if (c->holds & HOLD_QUEUE && memory_limits_has_drained(rc))
        conn_release(c, HOLD_QUEUE);
    if (pipeline->n_jobs == 0 && c->is_busy)
        redis_conn_busy(rc, false);
    return true;
}

/* ---- the beginning of a job ---------------------------------------------------------------- */

static void begin_greeting(struct redis_job *job)
{
    enum greeted greeted;

    if (job->call.command->id == REDIS_RESET)
        multi_end(job->rc);
    greeted = redis_conn_command(job->rc, job->call.args, job->call.n_args, false, &job->reply);
    job->n_requests = greeted == CONN_COMMANDS_LATER;
    job->quits = greeted == CONN_COMMANDS_QUIT;
}

static void begin_walk(struct redis_job *job, size_t tag, const struct wire_response *res)
{
    if (res->error.code)
        redis_job_fail(job, &res->error, NULL);
    else
        redis_keyspace_run(job);
}

static void refuse_flush(struct redis_job *job)
{
    uint32_t database = job->rc->pipeline.bucket.database;

    resp_error(&job->out,
               "ERR the last SELECT was refused, so this would flush database %u; nothing was "
               "deleted. To flush that database, send SELECT %u first",
               database, database);
}

static void dispatch(struct redis_job *job)
{
    const struct redis_command *command = job->call.command;

    if (job->is_refused ||
        (!(command->flags & REDIS_BEFORE_AUTH) && !redis_conn_is_in(job->rc, &job->reply))) {
        select_note_refused(job->rc, &job->call);
        multi_refused(job);
        return;
    }
    if (redis_is_script(command) || command->by == REDIS_BY_SCRIPT)
        scripts_prepare(job);
    else
        pipeline_job_route(job);
}

void pipeline_job_route(struct redis_job *job)
{
    const struct redis_command *command = job->call.command;

    if (multi_takes(job))
        return;
    if (command->by == REDIS_BY_RUN)
        keys_begin(job);
    else if (command->by == REDIS_BY_SCRIPT)
        scripts_begin_subcommand(job);
    else if (command->id == REDIS_FLUSHDB && job->rc->has_failed_select)
        refuse_flush(job);
    else if (command->id == REDIS_SELECT)
        select_begin(job);
    else if (command->by == REDIS_BY_WALK) /* an empty request waits for the bucket */
        redis_job_ask(job, &(struct wire_request){0}, begin_walk, 0);
    else
        begin_greeting(job);
}

/* False: there is no room for its reply. */
static bool begin(struct redis_job *job)
{
    struct redis_conn *rc = job->rc;
    size_t owed_bytes = memory_limits_expected_bytes(job);

    if (!memory_limits_has_room(job, owed_bytes)) {
        client_wake(&rc->client, loop_now_ms(&rc->client.wl->loop) + PIPELINE_LOOK_MS);
        return false;
    }
    job->stage = REDIS_JOB_RUNNING;
    job->owed_bytes = owed_bytes;
    job->out.version = rc->resp;
    rc->pipeline.owed_bytes += owed_bytes;
    rc->pipeline.n_waiting--;
    dispatch(job);
    pipeline_job_called(job);
    return true;
}

/* Begins the jobs whose turn it is. No barrier stands before `at`, and if a read waits, no write
 * does. */
static void begin_from(struct redis_conn *rc, struct list *at)
{
    bool is_behind_write = false, is_behind_eval = false;

    for (; at != &rc->pipeline.jobs && rc->pipeline.n_waiting > 0; at = at->next) {
        struct redis_job *job = job_at(at);
        bool is_due = job->is_barrier ? job_is_first(job)
                                      : !job->is_blocked && !(is_behind_write && job_is_read(job));

        if (is_behind_eval && job->call.command == &redis_commands[REDIS_EVALSHA])
            is_due = false; /* the EVAL may bring its script */
        if ((job->stage == REDIS_JOB_WAITING && is_due && !begin(job)) || job->is_barrier)
            return;
        is_behind_eval |=
            job->stage == REDIS_JOB_WAITING && job->call.command == &redis_commands[REDIS_EVAL];
        is_behind_write |= job->stage != REDIS_JOB_DONE && !job->is_refused && !job_is_read(job);
    }
}

static void run(struct redis_conn *rc, struct list *from)
{
    struct pipeline *pipeline = &rc->pipeline;
    uint64_t turn_ns = 0;

    pipeline->is_running = true;
    for (bool goes_on = true; goes_on && rc->client.conn.state == CONN_OPEN;
         from = pipeline->jobs.next) {
        begin_from(rc, from);
        pipeline->has_news = false;
        goes_on = retry_send(rc, &turn_ns);
        pipeline->has_news |= deliver(rc) && pipeline->n_waiting > 0;
        goes_on = goes_on && pipeline->has_news;
    }
    pipeline->is_running = false;
}

/* ---- arrivals ------------------------------------------------------------------------------ */

/* Never stored, so it can be far cheaper than a token. */
static uint64_t hash_of(struct slice key)
{
    uint64_t hash = key.len, word;
    size_t at = 0;

    for (; at + sizeof(word) <= key.len; at += sizeof(word)) {
        memcpy(&word, key.data + at, sizeof(word));
        hash = (hash ^ word) * HASH_FACTOR;
        hash ^= hash >> 32;
    }
    for (word = 0; at < key.len; at++)
        word = word << 8 | key.data[at];
    return (hash ^ word) * HASH_FACTOR;
}

/* Adds a job to the summary of the queue. True if an earlier one may have its key. */
static inline bool note_job(struct pipeline *pipeline, struct redis_job *job)
{
    uint64_t *word, bit;
    bool is_seen;

    pipeline->has_only_reads &= job_is_read(job);
    if (job->is_barrier || job->is_refused)
        return false;
    job->key_hash = hash_of(redis_command_key_at(&job->call, 0));
    word = &pipeline->seen_keys[(job->key_hash >> 48) % PIPELINE_SEEN_WORDS];
    bit = 1ull << (job->key_hash >> 58);
    is_seen = *word & bit;
    *word |= bit;
    return is_seen;
}

/* Two keys with one hash only wait for each other. */
static void follow_key(struct redis_job *job)
{
    struct list *jobs = &job->rc->pipeline.jobs;

    for (struct list *at = jobs->prev; at != jobs && !job_at(at)->is_barrier; at = at->prev) {
        struct redis_job *before = job_at(at);

        if (before->is_refused || before->key_hash != job->key_hash)
            continue;
        job->is_blocked = before->stage != REDIS_JOB_DONE;
        before->follower = job;
        return;
    }
}

static inline void append(struct pipeline *pipeline, struct redis_job *job)
{
    if (pipeline->n_jobs == 1) {
        pipeline->has_only_reads = true;
        memset(pipeline->seen_keys, 0, sizeof(pipeline->seen_keys));
        note_job(pipeline, job_at(pipeline->jobs.next));
    }
    if (pipeline->n_jobs > 0 && note_job(pipeline, job))
        follow_key(job);
    list_append(&pipeline->jobs, &job->link);
    pipeline->n_jobs++;
    job_count(job);
}

static inline void note_growth(struct redis_conn *rc)
{
    struct conn *c = &rc->client.conn;

    if (rc->pipeline.n_jobs > 0 && !c->is_busy)
        redis_conn_busy(rc, true);
    if (memory_limits_is_full(rc))
        conn_hold(c, HOLD_QUEUE);
}

static void enqueue(struct redis_conn *rc, struct redis_job *job)
{
    struct pipeline *pipeline = &rc->pipeline;

    if (!job || job->out.error) {
        if (job)
            job_free(job);
        conn_close(&rc->client.conn, -ERR_NO_MEMORY);
        return;
    }
    append(pipeline, job);
    if (++pipeline->n_waiting > 1)
        client_wake(&rc->client, 0); /* one look serves all that arrive together */
    else if (job_is_first(job) || !job_at(pipeline->jobs.next)->is_barrier)
        run(rc, job_is_read(job) && !pipeline->has_only_reads ? pipeline->jobs.next : &job->link);
    note_growth(rc);
}

struct redis_job *pipeline_job_running(struct redis_conn *rc, const struct redis_call *call)
{
    struct redis_job *job = job_new(rc, call);

    if (!job)
        return NULL;
    job->stage = REDIS_JOB_RUNNING;
    job->owed_bytes = memory_limits_expected_bytes(job);
    rc->pipeline.owed_bytes += job->owed_bytes;
    append(&rc->pipeline, job);
    note_growth(rc);
    return job;
}

/* A job without words, whose error the caller writes. */
static struct redis_job *new_refused(struct redis_conn *rc, const struct redis_command *command)
{
    struct redis_job *job = job_new(rc, &(struct redis_call){.command = command});

    if (job) {
        job->is_refused = job->has_failed = true;
        job->is_barrier = command && command->by == REDIS_BY_MULTI; /* see multi_refused */
    }
    return job;
}

/* A wrong number of arguments is not counted: Redis refuses that too. */
static void count_refusal(struct redis_conn *rc, const struct redis_call *call)
{
    if (!call->command) {
        redis_conn_count_refusal(rc, redis_refusal_of(call->args[0]));
        return;
    }
    for (size_t i = 0; redis_command_fits_arity(call) && i < redis_command_count_keys(call); i++)
        if (redis_command_key_at(call, i).len > LIMIT_KEY_BYTES) {
            redis_conn_count_refusal(rc, redis_refusal_of(slice_str("long_key")));
            return;
        }
}

void pipeline_refuse(struct redis_conn *rc, const char *error)
{
    struct redis_job *job = new_refused(rc, NULL);

    if (job)
        redis_job_refuse(job, error);
    enqueue(rc, job);
}

void pipeline_command(struct redis_conn *rc, const struct slice *argv, size_t argc)
{
    struct redis_call call = {.command = redis_command_find(argv[0]), .args = argv, .n_args = argc};
    struct buf error = {0};
    struct resp out = {.buf = &error, .version = rc->resp};
    struct redis_job *job;

    if (memory_limits_is_memory_short(rc) && redis_run_call_bytes(&call) > CONN_ANSWER_SMALL_BYTES)
        resp_error(&out, "OOM the node holds too many large commands and replies; nothing was "
                         "written. Send the command again later");
    else if (redis_command_check(&call, &out) && fast_get_takes(rc, &call))
        return;
    else if (!error.len && !out.error && (job = job_new(rc, &call))) {
        job->is_barrier = call.command->by != REDIS_BY_RUN ||
                          redis_command_count_keys(&call) != 1 ||
                          (redis_is_script(call.command) && call.command->flags & REDIS_READS);
        job_wipe(&call);
        enqueue(rc, job);
        return;
    }
    job_wipe(&call);
    count_refusal(rc, &call);
    /* A WATCH without keys leaves nothing unguarded. */
    job = error.len > 0 ? new_refused(rc, argc > 1 ? call.command : NULL) : NULL;
    if (job)
        resp_raw(&job->out, buf_slice(&error));
    buf_deinit(&error);
    enqueue(rc, job);
}

/* ---- events -------------------------------------------------------------------------------- */

void pipeline_response(struct redis_conn *rc, const struct wire_response *res)
{
    struct pipeline *pipeline = &rc->pipeline;

    if (pipeline->lone_get && fast_get_answered_lone(rc, res))
        return;
    if (list_empty(&pipeline->fast_gets) || !fast_get_answered(rc, res))
        retry_answered(rc, res);
    if (!pipeline->is_running)
        deliver(rc);
    pipeline->has_news |= pipeline->n_waiting > 0 || !list_empty(&pipeline->requests.unsent);
    if (pipeline->has_news && !pipeline->is_running)
        client_wake(&rc->client, 0);
}

void pipeline_wake(struct redis_conn *rc)
{
    run(rc, rc->pipeline.jobs.next);
}

void pipeline_conn_command_done(struct redis_conn *rc, struct slice reply)
{
    struct redis_job *job = job_at(rc->pipeline.jobs.next);

    resp_raw(&job->out, reply);
    job->n_requests = 0;
    pipeline_job_called(job);
    pipeline_wake(rc);
}

void pipeline_init(struct redis_conn *rc)
{
    struct pipeline *pipeline = &rc->pipeline;

    list_init(&pipeline->jobs);
    list_init(&pipeline->fast_gets);
    list_init(&pipeline->requests.unsent);
    list_init(&pipeline->requests.sent);
    list_init(&pipeline->multi.jobs);
    list_init(&pipeline->multi.later);
    memory_limits_init(pipeline);
}

void pipeline_deinit(struct redis_conn *rc)
{
    struct pipeline *pipeline = &rc->pipeline;

    retry_deinit(&pipeline->requests);
    while (!list_empty(&pipeline->jobs))
        job_free(job_at(pipeline->jobs.next));
    multi_end(rc);
}
