/* key_dispatch: dispatches Redis commands on keys to the place where they run
 * (server/core/redis/run.h).
 *
 *   commands that         run                     request
 *   only read             here                    a get, or a transaction of gets
 *   write one key         at the key's leader     an update of kind UPDATE_COMMANDS
 *   write several keys    in the coordinator      a transaction with commands
 *
 * A blind write is sent as a plain put or delete, which needs no read permission. INCR and its
 * relatives are tried as an add, which costs less. On a standby,
 * scripts count as reading, and only their writes fail.
 */
#include "proto/level.h"
#include "server/base/decimal.h"
#include "server/core/seam/script_pause.h"
#include "server/edge/redis/pipeline_impl.h"
#include <stdlib.h>

/* The longest time by which a script waits beyond the pause of its worker. */
#define POSTPONE_MS 50u

/* Gives a result to a run. It tells the time only as what is left of its value's life. */
static void add_key(struct redis_input *in, struct slice name, const struct state *found,
                    uint64_t ttl_ms)
{
    uint64_t time_ms = found ? minus_u64(found->expires_ms, ttl_ms) : 0;

    in->keys[in->n_keys++] = (struct redis_key){.name = name, .present = found};
    if (time_ms && (!in->time_ms || time_ms < in->time_ms))
        in->time_ms = time_ms;
}

static struct state state_of(struct slice value, uint8_t type, uint64_t expires_ms)
{
    return (struct state){
        .kind = STATE_STRONG, .type = type, .expires_ms = expires_ms, .value = value};
}

/* Until the bucket is found, only the rights for all buckets count. */
bool keys_permits(struct redis_conn *rc, uint32_t rights, struct slice key)
{
    struct client *cl = &rc->client;
    struct wire_error error;

    (void)redis_bucket_find(&rc->pipeline.bucket, cl->wl, &cl->auth, &error);
    return auth_permits(&cl->auth, rights,
                        &(struct key){.bucket = rc->pipeline.bucket.id, .partition = key},
                        cl->wl->ring);
}

/* ---- batches ------------------------------------------------------------------------------- */

static void take_replies(struct redis_job *job, const struct slice *replies)
{
    scripts_note_reply(job->rc, &job->call, *replies);
    pipeline_job_replies(job);
    resp_raw(&job->out, *replies); /* it has no condition */
}

struct redis_batch *keys_batch_new(struct redis_job *job, size_t n_keys, size_t call_bytes)
{
    struct redis_batch *batch =
        malloc(sizeof(*batch) + n_keys * sizeof(batch->items[0]) +
               HASH_INDEX_SLOTS(n_keys) * sizeof(uint16_t) + REDIS_HEAD_BYTES + call_bytes);
    struct hash_index index;
    uint8_t *commands;

    if (!batch) {
        job_fail_with(job, ERR_NO_MEMORY);
        return NULL;
    }
    index = hash_index_empty((uint16_t *)(void *)&batch->items[n_keys], n_keys);
    commands = (uint8_t *)&index.slots[index.n_slots];
    redis_run_write_head(job->out.version, prng_next(&job->rc->client.wl->loop.prng), commands);
    *batch = (struct redis_batch){.rc = job->rc,
                                  .on_replies = take_replies,
                                  .commands = slice_of(commands, REDIS_HEAD_BYTES),
                                  .index = index};
    job->state = batch;
    return batch;
}

struct wire_txn_item *keys_batch_item(struct redis_batch *batch, struct slice key)
{
    uint64_t hash = hash_index_hash(&batch->index, key);
    uint16_t *slot;

    while (*(slot = hash_index_probe(&batch->index, &hash)))
        if (slice_equal(batch->items[*slot - 1].key.partition, key))
            return &batch->items[*slot - 1];
    batch->items[batch->n_items++] = (struct wire_txn_item){
        .key.partition = key, .update = {.kind = UPDATE_CHECK, .any_type = true}};
    *slot = (uint16_t)batch->n_items;
    return &batch->items[*slot - 1];
}

void keys_batch_add(struct redis_batch *batch, const struct redis_call *call)
{
    uint8_t *commands = (uint8_t *)(uintptr_t)batch->commands.data;

    batch->commands.len =
        (size_t)(redis_run_write_call(call, commands + batch->commands.len) - commands);
    batch->has_plain_write |=
        call->command->flags & REDIS_WRITES && !redis_is_script(call->command);
    for (size_t i = 0; i < redis_command_count_keys(call); i++) {
        struct wire_update *update = &keys_batch_item(batch, redis_command_key_at(call, i))->update;

        if (update->kind != UPDATE_COMMANDS)
            update->kind = call->command->flags & REDIS_WRITES ? UPDATE_COMMANDS : UPDATE_GET;
    }
}

static bool has_condition(const struct redis_batch *batch)
{
    /* Watched keys come first. */
    return batch->n_items > 0 && batch->items[0].update.condition != IF_ANY;
}

void keys_batch_fail(struct redis_job *job, const struct wire_error *error)
{
    struct redis_batch *batch = job->state;
    bool is_too_large = error->code == ERR_VALUE_TOO_LARGE || error->code == ERR_FRAME_TOO_LARGE;

    if (error->code == ERR_SWITCHED && has_condition(batch))
        batch->on_replies(job, NULL);
    else if (is_too_large && job->call.command->id == REDIS_EXEC)
        multi_refuse_size(job);
    else if (is_too_large && batch->n_items > 1)
        redis_job_refuse(job,
                         "ERR the values of a command on several keys may have 4 MiB together; "
                         "nothing was written. Use GET, SET and DEL for larger ones");
    else
        redis_job_fail(job, error, NULL);
}

/* The worker pauses long scripts. The jitter keeps those that wait from all trying at once. */
static void postpone(struct redis_job *job)
{
    struct worker_loop *wl = job->rc->client.wl;

    keys_batch_send(job);
    if (!job->has_failed)
        retry_delay(job->rc,
                    *worker_script_pause(wl->core) + prng_below(&wl->loop.prng, POSTPONE_MS));
}

/* Runs commands that only read, on the result of a get or of a transaction. */
static void run_batch(struct redis_job *job, const struct wire_response *res)
{
    struct redis_batch *batch = job->state;
    struct redis_key *keys = malloc((batch->n_items + 1) * (sizeof(*keys) + sizeof(struct state)));
    struct state *states;
    struct worker_loop *wl = job->rc->client.wl;
    struct redis_input in = {.keys = keys,
                             .scripting = {.now_ms = loop_now_ms(&wl->loop),
                                           .pause_end_ms = worker_script_pause(wl->core),
                                           .is_standby = batch->is_on_standby}};
    struct buf replies = {0};
    int rc;

    if (!keys) {
        job_fail_with(job, ERR_NO_MEMORY);
        return;
    }
    states = (struct state *)(void *)&keys[batch->n_items];
    if (res->type == RESULT_GET) {
        const struct wire_get_result *got = &res->u.get;

        states[0] = state_of(got->value, got->type, got->expires_ms);
        add_key(&in, batch->items[0].key.partition, got->found ? states : NULL, got->ttl_ms);
    }
    for (size_t i = 0; res->type == RESULT_TXN && i < batch->n_items; i++) {
        const struct wire_update_result *got = &res->u.txn.results[i];

        states[i] = state_of(got->value, got->type, got->expires_ms);
        add_key(&in, batch->items[i].key.partition, got->existed ? &states[i] : NULL, got->ttl_ms);
    }
    if (!in.time_ms)
        in.time_ms = loop_wall_ms(&wl->loop);
    rc = batch->commands.len > REDIS_HEAD_BYTES ? redis_run(batch->commands, &in, &replies) : 0;
    free(keys);
    if (rc == -ERR_OVERLOADED)
        postpone(job);
    else if (rc < 0)
        keys_batch_fail(job, &(struct wire_error){.code = -rc});
    else
        batch->on_replies(job, &(struct slice){replies.data, replies.len});
    buf_deinit(&replies);
}

static void on_batch(struct redis_job *job, size_t tag, const struct wire_response *res)
{
    struct redis_batch *batch = job->state;
    bool is_update = res->type == RESULT_UPDATE;
    const struct slice *replies = is_update ? &res->u.update.value : &res->u.txn.replies;

    if (res->error.code)
        keys_batch_fail(job, &res->error);
    else if (is_update ? !res->u.update.done
                       : res->type == RESULT_TXN && res->u.txn.outcome == TXN_REFUSED)
        batch->on_replies(job, NULL);
    else if (!job->has_writes)
        run_batch(job, res);
    else if (replies->len == 0)
        job_lose_reply(job);
    else
        batch->on_replies(job, replies);
}

/* For a batch in which only scripts may write. True if it is on a standby, and now only reads. */
static bool turn_into_reads(struct redis_batch *batch)
{
    struct redis_bucket *bucket = &batch->rc->pipeline.bucket;
    struct client *cl = &batch->rc->client;
    struct wire_error error;

    batch->is_on_standby =
        redis_bucket_find(bucket, cl->wl, &cl->auth, &error) == 0 && bucket->is_standby;
    for (size_t i = 0; batch->is_on_standby && i < batch->n_items; i++)
        if (batch->items[i].update.kind == UPDATE_COMMANDS)
            batch->items[i].update.kind = UPDATE_GET;
    return batch->is_on_standby;
}

void keys_batch_send(struct redis_job *job)
{
    struct redis_batch *batch = job->state;
    struct wire_txn_request txn = {.items = batch->items, .n_items = batch->n_items};
    struct wire_request req = {.level = LEVEL_QUORUM}; /* stays empty for scripts without keys */
    bool writes = wire_txn_writes(&txn) && (batch->has_plain_write || !turn_into_reads(batch));

    if (batch->n_items == 1)
        req.key = batch->items[0].key;
    if (batch->n_items == 1 && writes) {
        req.op = OP_UPDATE;
        req.u.update = batch->items[0].update;
        req.value = batch->commands;
    } else if (batch->n_items == 1 && !has_condition(batch)) {
        req.op = OP_GET;
        req.any_type = true;
    } else if (batch->n_items > 0) {
        req = (struct wire_request){.op = OP_TXN, .u.txn = txn};
        if (writes)
            req.u.txn.commands = batch->commands;
    }
    job->has_writes = writes;
    redis_job_ask(job, &req, on_batch, 0);
}

static void begin_batch(struct redis_job *job)
{
    size_t n_keys = redis_command_count_keys(&job->call), bytes = redis_run_call_bytes(&job->call);
    struct redis_batch *batch;

    if (REDIS_HEAD_BYTES + bytes > LIMIT_COMMANDS_BYTES) {
        job_fail_with(job, ERR_FRAME_TOO_LARGE);
    } else if ((batch = keys_batch_new(job, n_keys, bytes))) {
        keys_batch_add(batch, &job->call);
        keys_batch_send(job);
    }
}

/* ---- one key ------------------------------------------------------------------------------- */

/* Not inlined, so that a GET does not pay for its stack frame. */
static __attribute__((noinline)) int run_read(const struct redis_call *call, uint8_t resp_version,
                                              const struct wire_get_result *got, struct buf *out)
{
    struct state state = state_of(got->value, got->type, got->expires_ms);
    struct redis_key key;
    struct redis_input in = {.keys = &key};

    add_key(&in, call->args[1], got->found ? &state : NULL, got->ttl_ms);
    return redis_run_call(call, resp_version, &in, out);
}

int keys_reply_read(const struct redis_call *call, uint8_t resp_version,
                    const struct wire_get_result *got, struct buf *out)
{
    struct resp reply = {.buf = out, .version = resp_version};
    size_t len = out->len;

    if (call->command->id != REDIS_GET || !got->found || got->type != TYPE_STRING)
        return run_read(call, resp_version, got, out);
    resp_bulk(&reply, got->value);
    if (reply.error)
        out->len = len;
    return reply.error;
}

static void on_plain(struct redis_job *job, size_t op, const struct wire_response *res)
{
    pipeline_job_replies(job);
    if (res->error.code)
        redis_job_fail(job, &res->error, NULL);
    else if (op == OP_GET)
        job->out.error = keys_reply_read(&job->call, job->out.version, &res->u.get, job->out.buf);
    else if (op == OP_PUT)
        resp_status(&job->out, "OK");
    else
        resp_integer(&job->out, res->u.write.existed == EXISTED_YES);
}

static bool deletes(const struct redis_command *command)
{
    return command->id == REDIS_DEL || command->id == REDIS_UNLINK;
}

bool keys_is_blind(const struct redis_call *call)
{
    struct wire_life life;
    struct slice value;

    return deletes(call->command) || redis_set_is_put(call, &value, &life) ||
           (call->command->id == REDIS_MSET && call->n_args % 2 == 1);
}

/* An add that is refused for the value has written nothing. The command then gives the error. */
static void on_add(struct redis_job *job, size_t tag, const struct wire_response *res)
{
    int code = res->error.code;
    int64_t sum;

    if (code == ERR_WRONG_TYPE || code == ERR_OVERFLOW || (!code && !res->u.update.done)) {
        begin_batch(job);
        return;
    }
    pipeline_job_replies(job);
    if (code)
        redis_job_fail(job, &res->error, NULL);
    else if (decimal_read(res->u.update.value, &sum))
        resp_integer(&job->out, sum);
    else
        job_lose_reply(job);
}

static bool is_add(const struct redis_job *job, struct wire_update *ret)
{
    const struct redis_call *call = &job->call;
    const struct ring *ring = job->rc->client.wl->ring;
    bool is_down = call->command->id == REDIS_DECR || call->command->id == REDIS_DECRBY;
    int64_t amount = 1;

    if ((!is_down && call->command->id != REDIS_INCR && call->command->id != REDIS_INCRBY) ||
        !ring || ring_wire(ring)->level < LEVEL_INTEGER_ADDS ||
        (call->n_args > 2 && !decimal_read_shortest(call->args[2], &amount)) || amount == INT64_MIN)
        return false;
    *ret = (struct wire_update){
        .kind = UPDATE_ADD, .condition = IF_INTEGER, .amount = is_down ? -amount : amount};
    return true;
}

static void begin_one(struct redis_job *job)
{
    const struct redis_command *command = job->call.command;
    struct wire_request req = {.key.partition = job->call.args[1], .level = LEVEL_QUORUM};

    if (command->flags & REDIS_READS) {
        req.op = OP_GET;
        req.any_type = true;
    } else if (job->follower && write_batch_begins(job)) {
        return;
    } else if (deletes(command)) {
        req.op = OP_DELETE;
    } else if (redis_set_is_put(&job->call, &req.value, &req.u.life)) {
        req.op = OP_PUT;
    } else if (is_add(job, &req.u.update)) {
        req.op = OP_UPDATE;
    } else {
        begin_batch(job);
        return;
    }
    redis_job_ask(job, &req, req.op == OP_UPDATE ? on_add : on_plain, req.op);
}

/* ---- dispatch ------------------------------------------------------------------------------ */

/* False, and the error is written: MSET or MSETNX is malformed or too large. */
static bool check_pairs(struct redis_job *job)
{
    const struct redis_call *call = &job->call;
    size_t n_pairs = call->n_args / 2, bytes = 0;
    bool is_mset = call->command->id == REDIS_MSET;

    for (size_t i = 2; i < call->n_args; i += 2)
        bytes += call->args[i].len;
    if (call->n_args % 2 == 0) {
        redis_command_refuse_arity(&job->out, call->command->name);
        return false;
    }
    if (bytes <= LIMIT_TXN_BYTES &&
        (n_pairs <= multi_parts_keys_max(job->rc) ||
         (is_mset && job->rc->client.wl->node->config.redis_split_batches)))
        return true;
    redis_conn_count_refusal(job->rc, REDIS_REFUSED_BATCH);
    resp_error(&job->out,
               "ERR '%s' takes up to " MULTI_KEYS_MAX_TEXT " and 4 MiB, as one "
               "transaction; nothing was written. Send several, or a pipeline of SET%s",
               call->command->name,
               is_mset && bytes <= LIMIT_TXN_BYTES ? ". " MULTI_PARTS_ADVICE : "");
    return false;
}

void keys_begin(struct redis_job *job)
{
    const struct redis_command *command = job->call.command;

    if (command->keys == REDIS_KEYS_PAIRS && !check_pairs(job))
        return;
    if (command->id == REDIS_MSET)
        multi_key_begin_mset(job);
    else if (!job->is_barrier && !redis_is_script(command))
        begin_one(job);
    else if (command->flags & REDIS_GROWS || redis_is_script(command)) /* also MSETNX, RENAME */
        begin_batch(job);
    else
        multi_key_begin(job);
}
