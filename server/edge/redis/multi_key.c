/* multi_key: MGET, EXISTS, DEL and UNLINK with several keys, and MSET.
 *
 * The keys are sent as one plain transaction if they and their values fit. Otherwise they go in
 * groups of 100, one after another. Items on the same key apply in order, so a key that is named
 * twice counts as it does in Redis. A group whose values are too large for a transaction is sent
 * key by key. So are deletes on a node that has no disk space for a transaction's intents, because
 * a plain delete needs none.
 */
#include "server/edge/redis/pipeline_impl.h"
#include <stdio.h>
#include <stdlib.h>

struct multi_key {
    size_t n_done; /* keys */
    size_t group_keys;
    size_t singly_end; /* keys before this one go alone */
    int64_t n_found;
    bool has_lost_count; /* a part was deleted by an attempt whose answer did not come */
    struct wire_txn_item items[];
};

static struct multi_key *multi_key_new(struct redis_job *job)
{
    size_t n_keys = redis_command_count_keys(&job->call);
    size_t n_items = n_keys <= multi_parts_keys_max(job->rc) ? n_keys : MULTI_PART_KEYS;
    struct multi_key *m = calloc(1, sizeof(*m) + n_items * sizeof(m->items[0]));

    if (m)
        m->group_keys = n_items;
    else
        job_fail_with(job, ERR_NO_MEMORY);
    job->state = m;
    return m;
}

/* ---- any number of keys -------------------------------------------------------------------- */

static bool deletes(const struct redis_job *job)
{
    return job->call.command->flags & REDIS_WRITES;
}

static void take_key(struct redis_job *job, bool is_found, uint8_t type, struct slice value)
{
    struct multi_key *m = job->state;

    m->n_done++;
    m->n_found += is_found;
    if (job->call.command->id != REDIS_MGET)
        return;
    if (is_found && type == TYPE_STRING)
        resp_bulk(&job->out, value);
    else
        resp_null(&job->out);
}

static void fail(struct redis_job *job, const struct wire_error *error)
{
    const struct multi_key *m = job->state;
    char before[96];

    snprintf(before, sizeof(before), "only the first %zu of %zu keys are known to be deleted",
             m->n_done, redis_command_count_keys(&job->call));
    redis_job_fail(job, error, deletes(job) && m->n_done > 0 ? before : NULL);
}

static void ask_part(struct redis_job *job);

static void on_part(struct redis_job *job, size_t n_keys, const struct wire_response *res)
{
    struct multi_key *m = job->state;
    bool may_go_singly =
        res->error.code == ERR_VALUE_TOO_LARGE || (res->error.code == ERR_NO_SPACE && deletes(job));

    if (may_go_singly && m->group_keys > MULTI_PART_KEYS) {
        m->group_keys = MULTI_PART_KEYS;
    } else if (may_go_singly && m->n_done >= m->singly_end) {
        m->singly_end = m->n_done + n_keys;
    } else if (res->error.code) {
        fail(job, &res->error);
    } else if (res->type == RESULT_GET) {
        take_key(job, res->u.get.found, res->u.get.type, res->u.get.value);
    } else if (res->type == RESULT_WRITE) {
        take_key(job, res->u.write.existed == EXISTED_YES, 0, (struct slice){0});
    } else if (res->u.txn.outcome == TXN_DONE_BEFORE) {
        m->n_done += n_keys;
        m->has_lost_count = true;
    } else {
        for (const struct wire_update_result *r = res->u.txn.results; n_keys-- > 0; r++)
            take_key(job, r->existed, r->type, r->value);
    }
    if (job->has_failed || job->out.error)
        return;
    if (m->n_done < redis_command_count_keys(&job->call))
        ask_part(job);
    else if (m->has_lost_count)
        job_lose_reply(job);
    else if (job->call.command->id != REDIS_MGET)
        resp_integer(&job->out, m->n_found);
}

static void ask_part(struct redis_job *job)
{
    struct multi_key *m = job->state;
    size_t n = min_u64(redis_command_count_keys(&job->call) - m->n_done, m->group_keys);
    struct wire_request req = {.op = OP_TXN, .u.txn = {.items = m->items, .n_items = n}};
    struct wire_update update = {.kind = UPDATE_DELETE};

    if (!deletes(job)) /* a check tells whether the key is there, and carries no value */
        update = (struct wire_update){.kind = job->call.command->id == REDIS_MGET ? UPDATE_GET
                                                                                  : UPDATE_CHECK,
                                      .any_type = true};
    for (size_t i = 0; i < n; i++)
        m->items[i] = (struct wire_txn_item){
            .key.partition = redis_command_key_at(&job->call, m->n_done + i), .update = update};
    if (m->n_done < m->singly_end)
        req = (struct wire_request){.op = deletes(job) ? OP_DELETE : OP_GET,
                                    .key = m->items[0].key,
                                    .level = LEVEL_QUORUM,
                                    .any_type = update.any_type};
    redis_job_ask(job, &req, on_part, n);
}

void multi_key_begin(struct redis_job *job)
{
    if (!multi_key_new(job))
        return;
    if (job->call.command->id == REDIS_MGET)
        resp_array(&job->out, redis_command_count_keys(&job->call));
    ask_part(job);
}

/* ---- MSET ---------------------------------------------------------------------------------- */

/* n_done: the keys that are written if `res` is no error. */
static void continue_mset(struct redis_job *job, size_t n_done, const struct wire_response *res)
{
    const struct slice *pairs = job->call.args + 1 + 2 * n_done;
    struct multi_key *m = job->state;
    size_t n = min_u64(redis_command_count_keys(&job->call) - n_done, m->group_keys);
    struct wire_request req = {.op = OP_TXN, .u.txn = {.items = m->items, .n_items = n}};

    if (res->error.code) {
        redis_job_fail(job, &res->error, NULL);
        return;
    }
    if (n == 0) {
        resp_status(&job->out, "OK");
        return;
    }
    job->is_partly_written = n_done > 0;
    for (size_t i = 0; i < n; i++)
        m->items[i] = (struct wire_txn_item){
            .key.partition = pairs[2 * i], .value = pairs[2 * i + 1], .update.kind = UPDATE_PUT};
    redis_job_ask(job, &req, continue_mset, n_done + n);
}

void multi_key_begin_mset(struct redis_job *job)
{
    if (multi_key_new(job))
        continue_mset(job, 0, &(struct wire_response){0});
}
