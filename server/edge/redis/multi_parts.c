/* multi_parts: what fits into one transaction, and how a larger MULTI is split.
 *
 * With --redis-split-batches, EXEC runs such a MULTI as several transactions, one after another.
 * `jobs` of the MULTI then holds the current part, and `later` the rest. A command that alone has
 * too many keys is cut into pieces. Each piece is a part, and their replies are merged.
 */
#include "proto/level.h"
#include "server/edge/redis/pipeline_impl.h"
#include <stdlib.h>

/* Memory for the commands of a MULTI that is split: some 50,000 small ones. It is below the least
 * that a worker gives to open MULTIs. */
#define SPLIT_HELD_BYTES_MAX (32u << 20)
/* Bytes of a part with several commands: the values that they replace need room too. */
#define PART_BYTES (LIMIT_TXN_BYTES / 2)

struct key_set {
    size_t n;
    struct slice keys[MULTI_PART_KEYS]; /* borrowed from the jobs */
};

static struct redis_job *first_of(const struct list *jobs)
{
    return list_entry(jobs->next, struct redis_job, link);
}

/* False: the set cannot take all keys of the call. */
static bool add_keys(struct key_set *set, const struct redis_call *call)
{
    for (size_t i = 0; i < redis_command_count_keys(call); i++) {
        struct slice key = redis_command_key_at(call, i);
        size_t at = 0;

        while (at < set->n && !slice_equal(set->keys[at], key))
            at++;
        if (at == MULTI_PART_KEYS)
            return false;
        set->keys[at] = key;
        set->n += at == set->n;
    }
    return true;
}

static uint32_t level_of(const struct redis_conn *rc)
{
    return rc->client.wl->ring ? ring_wire(rc->client.wl->ring)->level : LEVEL_FIRST;
}

size_t multi_parts_keys_max(const struct redis_conn *rc)
{
    return level_txn_items(level_of(rc));
}

static bool splits_batches(const struct redis_conn *rc)
{
    return rc->client.wl->node->config.redis_split_batches && rc->pipeline.multi.n_watches == 0;
}

/* Leaders of older versions run fewer commands. Only EXEC counts more distinct keys than a part
 * has, so a MULTI that may be split is split as soon as it might have too many. */
static size_t items_max(const struct redis_conn *rc)
{
    if (level_of(rc) >= LEVEL_LARGE_TXN && !splits_batches(rc))
        return REDIS_COMMANDS_MAX;
    return level_of(rc) >= LEVEL_DATABASES ? LIMIT_TXN_ITEMS : LIMIT_TXN_SMALL_ITEMS;
}

static void count(struct pipeline_multi *m, const struct redis_call *call)
{
    m->n_items += max_u64(redis_command_count_keys(call), 1);
    m->bytes += redis_run_call_bytes(call);
}

/* ---- gathering ----------------------------------------------------------------------------- */

static bool is_divisible(const struct redis_call *call)
{
    enum redis_id id = call->command->id;

    return id == REDIS_MGET || id == REDIS_EXISTS || id == REDIS_DEL || id == REDIS_UNLINK ||
           (id == REDIS_MSET && call->n_args % 2 == 1);
}

static bool may_split(const struct redis_job *job)
{
    const struct pipeline_multi *m = &job->rc->pipeline.multi;

    return splits_batches(job->rc) && m->held_bytes + job->own_bytes <= SPLIT_HELD_BYTES_MAX &&
           REDIS_HEAD_BYTES + redis_run_call_bytes(&job->call) <= LIMIT_TXN_BYTES &&
           (redis_command_count_keys(&job->call) <= multi_parts_keys_max(job->rc) ||
            is_divisible(&job->call));
}

int multi_parts_admit(struct redis_job *job)
{
    struct pipeline_multi *m = &job->rc->pipeline.multi;

    if (!m->keys) {
        m->keys = malloc(sizeof(*m->keys));
        if (!m->keys)
            return -ERR_NO_MEMORY;
        m->keys->n = 0;
    }
    count(m, &job->call);
    m->is_split = m->is_split || m->n_items > items_max(job->rc) ||
                  REDIS_HEAD_BYTES + m->bytes > LIMIT_TXN_BYTES ||
                  (level_of(job->rc) < LEVEL_LARGE_TXN && !add_keys(m->keys, &job->call));
    return m->is_split && !may_split(job) ? -ERR_FRAME_TOO_LARGE : 0;
}

/* ---- parts --------------------------------------------------------------------------------- */

bool multi_parts_fall_back(struct redis_conn *rc)
{
    struct pipeline_multi *m = &rc->pipeline.multi;
    bool fits_part = true;

    if (m->is_split || !m->keys || !splits_batches(rc))
        return false;
    m->keys->n = 0;
    for (const struct list *at = m->jobs.next; at != &m->jobs && fits_part; at = at->next)
        fits_part = add_keys(m->keys, &list_entry(at, struct redis_job, link)->call);
    m->is_split = !fits_part;
    return m->is_split;
}

void multi_parts_begin(struct redis_job *exec)
{
    struct pipeline_multi *m = &exec->rc->pipeline.multi;

    m->part_items_max = multi_write_only_suits(exec->rc) ? MULTI_PART_KEYS : items_max(exec->rc);
    list_splice(&m->later, &m->jobs);
}

/* Moves the first keys of a command to a new job. NULL: no memory. */
static struct redis_job *cut_piece(struct redis_job *whole)
{
    struct redis_call *rest = &whole->call;
    size_t n_words = (size_t)MULTI_PART_KEYS * (rest->command->keys == REDIS_KEYS_PAIRS ? 2 : 1);
    struct redis_job *piece =
        job_new(whole->rc, &(struct redis_call){rest->command, rest->args, 1 + n_words});

    rest->args += n_words;
    rest->n_args -= n_words;
    whole->words[rest->args - whole->words] = whole->words[0];
    return piece;
}

static void add_to_part(struct pipeline_multi *m, struct redis_job *job)
{
    count(m, &job->call);
    list_remove(&job->link);
    list_append(&m->jobs, &job->link);
}

static bool needs_cut(const struct redis_call *call)
{
    return redis_command_count_keys(call) > MULTI_PART_KEYS && is_divisible(call);
}

static bool joins_part(struct pipeline_multi *m, const struct redis_call *call)
{
    return m->n_items + max_u64(redis_command_count_keys(call), 1) <= m->part_items_max &&
           m->bytes + redis_run_call_bytes(call) <= PART_BYTES && add_keys(m->keys, call);
}

bool multi_parts_next(struct redis_job *exec)
{
    struct pipeline_multi *m = &exec->rc->pipeline.multi;
    struct redis_job *job = first_of(&m->later);

    m->n_items = m->bytes = m->keys->n = 0;
    if (needs_cut(&job->call)) {
        if (m->piece == PIECE_NONE && job->call.command->id == REDIS_MGET)
            resp_array(&exec->out, redis_command_count_keys(&job->call));
        m->piece = PIECE_MORE;
        job = cut_piece(job);
    } else if (m->piece == PIECE_MORE) {
        m->piece = PIECE_LAST;
    }
    if (!job)
        return false;
    (void)add_keys(m->keys, &job->call);
    add_to_part(m, job);
    while (m->piece == PIECE_NONE && !list_empty(&m->later) &&
           joins_part(m, &first_of(&m->later)->call))
        add_to_part(m, first_of(&m->later));
    return true;
}

void multi_parts_reply(struct redis_job *exec, struct slice reply)
{
    struct pipeline_multi *m = &exec->rc->pipeline.multi;
    const uint8_t *line_end;
    size_t line_bytes;
    int64_t n = 0;

    if (m->piece == PIECE_NONE) {
        resp_raw(&exec->out, reply);
        return;
    }
    line_end = memchr(reply.data, '\n', reply.len);
    line_bytes = line_end ? (size_t)(line_end + 1 - reply.data) : reply.len;
    if (reply.data[0] == '*')
        resp_raw(&exec->out, slice_of(reply.data + line_bytes, reply.len - line_bytes));
    else if (reply.data[0] == ':' &&
             decimal_read_shortest(slice_of(reply.data + 1, minus_u64(line_bytes, 3)), &n))
        m->piece_sum += n;
    else if (reply.data[0] != '+')
        job_lose_reply(exec);
    if (m->piece == PIECE_MORE || exec->has_failed)
        return;
    if (reply.data[0] == ':')
        resp_integer(&exec->out, m->piece_sum);
    else if (reply.data[0] == '+')
        resp_raw(&exec->out, reply);
    m->piece = PIECE_NONE;
    m->piece_sum = 0;
}
