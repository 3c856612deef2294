/* multi: MULTI, EXEC, DISCARD, WATCH and UNWATCH.
 *
 * An open MULTI keeps the jobs of its commands without running them. EXEC sends those on keys as
 * one batch (key_dispatch.c). Those about the connection run here once the batch has succeeded, and
 * their replies are interleaved with the others.
 *
 * A client may leave its MULTI open until the connection is closed as idle. So a command is queued
 * only if its user may run it, and all open MULTIs and watches together get only a share of the
 * worker's memory.
 *
 * WATCH reads a version for each key, which EXEC passes to the batch as a condition. So a watch
 * holds nothing on any other node, and ending it sends nothing. Watching an absent key costs a
 * write, unless the user may only read it (T17 in server/core/strong/README.md).
 */
#include "server/edge/redis/pipeline_impl.h"
#include <stdlib.h>

#define MULTI_ADVICE                                                                               \
    "Send fewer commands at a time, or send them without MULTI: in Python, "                       \
    "pipeline(transaction=False)"
#define MULTI_TOO_LARGE                                                                            \
    "a MULTI takes up to " MULTI_KEYS_MAX_TEXT " and 4 MiB, and names keys up to 2,000 times "     \
    "(1,000 at level 6, 100 below); nothing was written. " MULTI_ADVICE ". " MULTI_PARTS_ADVICE    \
    ", without WATCH and up to 32 MiB"
#define MULTI_ABORTED "EXECABORT Transaction discarded because of"
#define MULTI_ERRORS MULTI_ABORTED " previous errors."
#define MULTI_WRITE_ONLY                                                                           \
    MULTI_ABORTED                                                                                  \
    ": without the read permission, a MULTI takes up to " MULTI_KEYS_MAX_TEXT                      \
    ", counting repeats; nothing was written. " MULTI_ADVICE
#define MULTI_NO_MEMORY                                                                            \
    MULTI_ABORTED ": the node was short of memory, and this MULTI was the largest; nothing was "   \
                  "written. Send it again"
_Static_assert(LIMIT_TXN_ITEMS == 1000 && LIMIT_TXN_BYTES == 4 << 20 && REDIS_COMMANDS_MAX == 2000,
               "the sentences name all three");

/* Share of the worker's memory for commands and replies that open MULTIs may hold. The rest is 16
 * MiB at least, which takes any other command. */
#define MULTI_MEMORY_PERCENT 75u

struct redis_watch {
    struct version token;
    struct wire_txn_item check; /* asks for the token without a write */
    size_t key_len;
    uint8_t key[LIMIT_KEY_BYTES];
};

static struct redis_job *job_at(const struct list *link)
{
    return list_entry(link, struct redis_job, link);
}

static void make_room(const struct redis_conn *rc);

static void hold(struct redis_conn *rc, size_t bytes)
{
    rc->client.wl->multi_bytes +=
        bytes - rc->pipeline.multi.held_bytes; /* it wraps if they are fewer */
    rc->pipeline.multi.held_bytes = bytes;
}

/* ---- watches ------------------------------------------------------------------------------- */

static struct slice key_of(const struct redis_watch *watch)
{
    return slice_of(watch->key, watch->key_len);
}

static void unwatch(struct pipeline_multi *m)
{
    free(m->watches);
    m->watches = NULL;
    m->n_watches = m->bucket = m->databases = 0;
    m->is_broken = false;
}

static bool is_watched(const struct pipeline_multi *m, struct slice key)
{
    for (uint32_t i = 0; i < m->n_watches; i++)
        if (slice_equal(key_of(&m->watches[i]), key))
            return true;
    return false;
}

/* A client that has sent more commands already has not seen the error of its WATCH, and its EXEC
 * must not run unguarded. */
static void note_failed_watch(struct redis_conn *rc)
{
    rc->pipeline.multi.is_broken |= rc->pipeline.n_jobs > 1 || rc->has_more;
}

/* A WATCH that has failed watches nothing new. Its state is the job itself. */
static void end_watch(void *state)
{
    struct redis_job *job = state;
    struct pipeline_multi *m = &job->rc->pipeline.multi;

    if (job->has_failed) {
        m->n_watches = m->n_settled;
        note_failed_watch(job->rc);
    } else {
        m->databases |= 1u << job->rc->pipeline.bucket.database;
        resp_status(&job->out, "OK");
    }
    m->bucket = m->n_watches > 0 ? job->bucket : 0;
    hold(job->rc, m->n_watches * sizeof(*m->watches));
    make_room(job->rc);
}

static void on_watched(struct redis_job *job, size_t index, const struct wire_response *res)
{
    struct pipeline_multi *m = &job->rc->pipeline.multi;

    if (res->error.code == ERR_SWITCHED)
        m->is_broken = true;
    else if (res->error.code)
        redis_job_fail(job, &res->error, NULL);
    else
        m->watches[index].token =
            res->type == RESULT_TXN ? res->u.txn.results[0].version : res->u.get.version;
}

static void ask_token(struct redis_job *job, struct slice key, uint32_t index)
{
    struct wire_txn_item *check = &job->rc->pipeline.multi.watches[index].check;
    struct wire_request req = {
        .op = OP_GET, .key.partition = key, .level = LEVEL_QUORUM, .is_watch = true};

    if (!keys_permits(job->rc, RIGHT_WRITE, key)) {
        *check = (struct wire_txn_item){
            .key.partition = key,
            .update = {.kind = UPDATE_CHECK, .condition = IF_UNCHANGED, .any_type = true}};
        req = (struct wire_request){.op = OP_TXN, .u.txn = {.items = check, .n_items = 1}};
    }
    redis_job_ask(job, &req, on_watched, index);
}

static void watch(struct redis_job *job)
{
    struct pipeline_multi *m = &job->rc->pipeline.multi;
    size_t n_max = min_u64(m->n_watches + job->call.n_args - 1, multi_parts_keys_max(job->rc));
    struct redis_watch *watches = realloc(m->watches, n_max * sizeof(*watches));

    hold(job->rc, 0); /* its requests borrow from the watches, so nobody may end them now */
    job->state = job;
    job->release = end_watch;
    job->bucket = m->bucket;
    m->n_settled = m->n_watches;
    if (watches)
        m->watches = watches;
    else
        job_fail_with(job, ERR_NO_MEMORY);
    for (size_t i = 1; i < job->call.n_args && !job->has_failed; i++) {
        struct slice key = job->call.args[i];

        if (is_watched(m, key))
            continue;
        if (m->n_watches == n_max) {
            redis_job_refuse(job,
                             "ERR a connection watches up to " MULTI_KEYS_MAX_TEXT ": watch fewer");
            return;
        }
        m->watches[m->n_watches] = (struct redis_watch){.key_len = key.len};
        slice_put(m->watches[m->n_watches].key, key);
        ask_token(job, key, m->n_watches++);
    }
}

/* ---- gathering ----------------------------------------------------------------------------- */

static void drop_jobs(struct redis_conn *rc)
{
    while (!list_empty(&rc->pipeline.multi.jobs))
        job_free(job_at(rc->pipeline.multi.jobs.next));
    hold(rc, 0);
}

/* The first reason holds. */
static void abort_multi(struct pipeline_multi *m, const char *error)
{
    if (m->is_open && !m->abort)
        m->abort = error;
}

/* The other connection of the worker whose open MULTI holds most; NULL: none holds anything. */
static struct redis_conn *find_largest(const struct redis_conn *rc)
{
    const struct list *conns = &rc->client.wl->loop.conns;
    struct redis_conn *largest = NULL;

    for (struct list *at = conns->next; at != conns; at = at->next) {
        struct conn *c = list_entry(at, struct conn, all);
        struct redis_conn *other = (struct redis_conn *)c;

        if (c->handler == rc->client.conn.handler && other != rc &&
            other->pipeline.multi.held_bytes > (largest ? largest->pipeline.multi.held_bytes : 0))
            largest = other;
    }
    return largest;
}

/* The MULTI that is growing is spared, or many small idle ones would shut out every larger one. */
static void make_room(const struct redis_conn *rc)
{
    struct worker_loop *wl = rc->client.wl;
    size_t bytes_max = wl->loop.bounds.unsent_bytes_refuse / 100 * MULTI_MEMORY_PERCENT;
    struct redis_conn *largest;

    while (wl->multi_bytes > bytes_max && (largest = find_largest(rc))) {
        struct asker who;

        auth_asker(&largest->client.auth, &who);
        log_warn(wl->loop.log, "aborted the largest open MULTI: memory is short",
                 "address=%s user=%s bytes=%zu", LOG_STR(who.from), LOG_STR(who.user),
                 largest->pipeline.multi.held_bytes);
        abort_multi(&largest->pipeline.multi, MULTI_NO_MEMORY);
        drop_jobs(largest);
        unwatch(&largest->pipeline.multi);
        largest->pipeline.multi.is_broken = true;
    }
}

void multi_end(struct redis_conn *rc)
{
    struct pipeline_multi *m = &rc->pipeline.multi;

    list_splice(&m->jobs, &m->later);
    drop_jobs(rc);
    unwatch(m);
    free(m->keys);
    *m = (struct pipeline_multi){0};
    list_init(&m->jobs);
    list_init(&m->later);
}

void multi_refused(struct redis_job *job)
{
    struct pipeline_multi *m = &job->rc->pipeline.multi;
    struct buf error = job->reply;
    struct slice why = buf_slice(&error);

    abort_multi(m, MULTI_ERRORS);
    if (job->call.command && job->call.command->id == REDIS_WATCH)
        note_failed_watch(job->rc);
    if (!job->call.command || job->call.command->id != REDIS_EXEC || error.len < strlen("-\r\n"))
        return;
    why = slice_of(why.data + 1, why.len - strlen("-\r\n"));
    slice_take_text(&why, "ERR ");
    buf_init(&job->reply);
    resp_error(&job->out, MULTI_ABORTED ": %.*s", RESP_SHOWN(why, LIMIT_ERROR_TEXT_BYTES));
    buf_deinit(&error);
    multi_end(job->rc);
}

/* False: the job has failed. EXEC is judged again, so while the bucket is not known all pass. */
static bool check_rights(struct redis_job *job)
{
    const struct redis_call *call = &job->call;
    struct client *cl = &job->rc->client;
    struct redis_bucket *bucket = &job->rc->pipeline.bucket;
    uint32_t rights = (keys_is_blind(call) ? 0 : RIGHT_READ) |
                      (call->command->flags & REDIS_WRITES ? RIGHT_WRITE : 0);
    struct wire_error error;
    int rc = 0;

    if (redis_command_count_keys(call) == 0 ||
        redis_bucket_find(bucket, cl->wl, &cl->auth, &error) < 0)
        return true;
    for (size_t i = 0; i < redis_command_count_keys(call) && rc == 0; i++) {
        struct key key = {.bucket = bucket->id, .partition = redis_command_key_at(call, i)};

        rc = auth_admit_key(&cl->auth, call->command->name, rights, &key, cl->wl->ring);
    }
    if (rc < 0)
        redis_job_fail(
            job, &(struct wire_error){.code = -rc, .text = slice_str(cl->wl->doorway.why)}, NULL);
    return rc == 0;
}

static void refuse_batch(struct redis_job *job, const char *text)
{
    redis_conn_count_refusal(job->rc, REDIS_REFUSED_BATCH);
    redis_job_refuse(job, text);
}

/* The command that passes the limit is told so: python3-redis shows the first error of the queue,
 * and other clients that of EXEC. Once the MULTI is lost, nothing more is kept. */
static void gather(struct redis_job *job)
{
    struct pipeline_multi *m = &job->rc->pipeline.multi;

    if (job->call.command->flags & REDIS_NO_MULTI)
        redis_job_refuse(job, "ERR Command not allowed inside a transaction");
    if (select_switches(job->rc, &job->call))
        redis_job_refuse(job, SELECT_IN_MULTI);
    if (job->has_failed)
        redis_conn_count_refusal(job->rc, redis_refusal_of(slice_str("multi")));
    if (job->has_failed || !check_rights(job)) {
        select_note_refused(job->rc, &job->call);
        abort_multi(m, MULTI_ERRORS);
        return;
    }
    if (!m->abort) {
        int rc = multi_parts_admit(job);

        if (rc == -ERR_FRAME_TOO_LARGE) {
            refuse_batch(job, "ERR " MULTI_TOO_LARGE);
            abort_multi(m, MULTI_ABORTED ": " MULTI_TOO_LARGE);
            return;
        }
        if (rc < 0) {
            job_fail_with(job, rc);
            abort_multi(m, MULTI_ERRORS);
            return;
        }
        job->is_kept = true;
        hold(job->rc, m->held_bytes + job->own_bytes);
        make_room(job->rc);
    }
    resp_status(&job->out, "QUEUED");
}

/* ---- EXEC ---------------------------------------------------------------------------------- */

static redis_then run_part;

static void begin_reply(struct redis_job *job)
{
    const struct list *jobs = &job->rc->pipeline.multi.jobs;
    size_t n = 0;

    for (const struct list *at = jobs->next; at != jobs; at = at->next)
        n++;
    resp_array(&job->out, n);
}

static void reply_exec(struct redis_job *job, const struct slice *replies)
{
    struct list *jobs = &job->rc->pipeline.multi.jobs;
    struct slice rest, reply = {0};

    if (!replies) {
        resp_null_array(&job->out);
        return;
    }
    if (job->rc->pipeline.multi.is_split)
        job->is_partly_written |= job->has_writes;
    else
        begin_reply(job);
    rest = *replies;
    for (struct list *at = jobs->next; at != jobs && !job->has_failed; at = at->next) {
        const struct redis_call *call = &job_at(at)->call;

        if (call->command->by == REDIS_BY_CONNECTION)
            redis_conn_command(job->rc, call->args, call->n_args, true, job->out.buf);
        else if (call->command->id == REDIS_UNWATCH)
            resp_status(&job->out, "OK");
        else if (slice_take(&rest, resp_reply_bytes(rest), &reply) && reply.len > 0)
            multi_parts_reply(job, reply);
        else
            job_lose_reply(job);
        scripts_note_reply(job->rc, call, reply);
    }
    /* An empty request defers the next part, because this one's request still borrows its jobs. */
    if (!job->has_failed && !job->out.error && !list_empty(&job->rc->pipeline.multi.later))
        redis_job_ask(job, &(struct wire_request){0}, run_part, 0);
}

static void end_exec(void *state)
{
    struct redis_batch *batch = state;

    multi_end(batch->rc);
    free(batch);
}

static void run_exec(struct redis_job *job, struct pipeline_multi *m)
{
    void *previous = job->state; /* the batch of the part before */
    struct redis_batch *batch = keys_batch_new(job, m->n_watches + m->n_items, m->bytes);
    bool is_blind = multi_write_only_suits(job->rc);

    if (!batch)
        return;
    free(previous);
    job->release = end_exec;
    job->bucket = m->bucket;
    batch->on_replies = reply_exec;
    for (uint32_t i = 0; i < m->n_watches; i++) {
        struct wire_update *update = &keys_batch_item(batch, key_of(&m->watches[i]))->update;

        update->condition = IF_UNCHANGED;
        update->if_version = m->watches[i].token;
    }
    for (struct list *at = m->jobs.next; at != &m->jobs; at = at->next)
        if (job_at(at)->call.command->by == REDIS_BY_RUN)
            (is_blind ? multi_write_only_add : keys_batch_add)(batch, &job_at(at)->call);
    if (batch->n_items > multi_parts_keys_max(job->rc))
        refuse_batch(job, m->n_watches ? MULTI_ABORTED ": with the watched ones, " MULTI_TOO_LARGE
                          : is_blind   ? MULTI_WRITE_ONLY
                                       : MULTI_ABORTED ": " MULTI_TOO_LARGE);
    else if (batch->n_items == 0 && batch->commands.len == REDIS_HEAD_BYTES)
        reply_exec(job, &(struct slice){0});
    else if (is_blind)
        multi_write_only_send(job);
    else
        keys_batch_send(job);
}

static void run_part(struct redis_job *job, size_t tag, const struct wire_response *res)
{
    drop_jobs(job->rc);
    if (res->error.code)
        redis_job_fail(job, &res->error, NULL);
    else if (!multi_parts_next(job))
        job_fail_with(job, ERR_NO_MEMORY);
    else
        run_exec(job, &job->rc->pipeline.multi);
}

static void run_split(struct redis_job *job)
{
    begin_reply(job);
    multi_parts_begin(job);
    run_part(job, 0, &(struct wire_response){0});
}

void multi_refuse_size(struct redis_job *job)
{
    if (multi_parts_fall_back(job->rc)) {
        begin_reply(job);
        multi_parts_begin(job);
        redis_job_ask(job, &(struct wire_request){0}, run_part, 0); /* as in reply_exec */
        return;
    }
    refuse_batch(job, "ERR the values of a MULTI's keys may have 4 MiB together, or less with "
                      "over 100 commands, and its scripts share one work limit; nothing was "
                      "written. " MULTI_ADVICE);
}

static void exec(struct redis_job *job)
{
    struct pipeline_multi *m = &job->rc->pipeline.multi;

    hold(job->rc, 0); /* its request borrows from the jobs, so nobody may abort it now */
    if (m->abort)
        redis_job_refuse(job, m->abort);
    else if (m->databases & ~(1u << job->rc->pipeline.bucket.database))
        redis_job_refuse(job, MULTI_ABORTED ": keys of another database are watched");
    else if (m->is_broken)
        resp_null_array(&job->out);
    else if (m->is_split)
        run_split(job);
    else
        run_exec(job, m);
    if (!job->state)
        multi_end(job->rc);
}

/* ---- dispatch ------------------------------------------------------------------------------ */

static void take_inside(struct redis_job *job, enum redis_id id)
{
    if (id == REDIS_EXEC) {
        exec(job);
    } else if (id == REDIS_DISCARD) {
        multi_end(job->rc);
        resp_status(&job->out, "OK");
    } else if (id == REDIS_MULTI) {
        redis_job_refuse(job, "ERR MULTI calls can not be nested");
    } else if (id == REDIS_WATCH) {
        redis_job_refuse(job, "ERR WATCH inside MULTI is not allowed");
    } else {
        gather(job);
    }
}

static void take_outside(struct redis_job *job, enum redis_id id)
{
    struct pipeline_multi *m = &job->rc->pipeline.multi;

    if (id == REDIS_EXEC) {
        redis_job_refuse(job, "ERR EXEC without MULTI");
    } else if (id == REDIS_DISCARD) {
        redis_job_refuse(job, "ERR DISCARD without MULTI");
    } else if (id == REDIS_WATCH) {
        watch(job);
    } else {
        if (id == REDIS_UNWATCH) {
            unwatch(m);
            hold(job->rc, 0);
        }
        m->is_open = id == REDIS_MULTI;
        resp_status(&job->out, "OK");
    }
}

bool multi_takes(struct redis_job *job)
{
    const struct redis_command *command = job->call.command;

    if (job->rc->pipeline.multi.is_open && command->id != REDIS_QUIT && command->id != REDIS_RESET)
        take_inside(job, command->id);
    else if (command->by == REDIS_BY_MULTI)
        take_outside(job, command->id);
    else
        return false;
    return true;
}
