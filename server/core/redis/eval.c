/* eval: EVAL and EVAL_RO: gives a script (interpreter.h) its keys, and runs its commands.
 *
 * A script works on copies of the keys that it declares. They replace the run's keys when it ends,
 * so an aborted script writes nothing, and one in a MULTI cannot reach its neighbours' keys.
 *
 * All scripts of a run share one budget of work. So that many runs do not add up to a stall either,
 * a *long* run is followed by a pause, in which its worker gives each run only a short budget. A
 * run that needs more fails with OVERLOADED, and is retried. Short scripts never wait.
 */
#include "proto/base/err.h"
#include "proto/base/hash_index.h"
#include "server/core/redis/context.h"
#include "server/core/redis/interpreter.h"

#include <stdlib.h>

/* The most work of a run that is not long: enough for the script of a lock or a rate limiter. */
#define SHORT_WORK (INTERPRETER_WORK_MAX / 10)
/* Work for which the next long run waits a millisecond. The pause counts from the start of the
 * run, so it must outlast that even on a machine that is several times slower than assumed. */
#define WORK_PER_PAUSE_MS 200000u

/* The work of commands, in the interpreter's units. */
#define WORK_PER_WORD 200u /* to sort it among the fields of a hash */
#define WORK_PER_KEY_COMPARED 10u
#define WORK_PER_BYTE_HASHED 4u /* a command looks its key up several times */
#define WORK_PER_ENTRY_READ 20u /* of a hash or set */
#define WORK_PER_GLOB_STEP 3u
#define WORK_PER_FLOAT_DIGIT 100u
#define BYTES_COPIED_PER_WORK 2u
#define BYTES_COMPARED_PER_WORK 8u

/* An error repeats this many bytes of a key. */
#define SHOWN_BYTES 128u

struct script {
    struct redis_context *run;
    struct redis_input in; /* the copies */
    struct context_marks marks;
    struct hash_index index; /* of the copies; without slots if they are few */
};

/* ---- the commands of a script -------------------------------------------------------------- */

static void reply_time(uint64_t time_ms, struct resp *out)
{
    uint8_t room[DECIMAL_BYTES];

    resp_array(out, 2);
    resp_bulk(out, decimal_write((int64_t)(time_ms / 1000), room));
    resp_bulk(out, decimal_write((int64_t)(time_ms % 1000 * 1000), room));
}

static void run_without_keys(const struct script *s, const struct redis_call *call,
                             struct resp *out)
{
    enum redis_id id = call->command->id;

    if (id == REDIS_TIME)
        reply_time(s->in.time_ms, out);
    else if (id != REDIS_PING && id != REDIS_ECHO)
        resp_error(out, "ERR This Redis command is not allowed from script");
    else if (call->n_args == 1)
        resp_status(out, "PONG");
    else if (call->n_args == 2)
        resp_bulk(out, call->args[1]);
    else
        redis_command_refuse_arity(out, call->command->name);
}

/* Charges what is known beforehand. False, and the reply is written: the command does not run. */
static bool admit(struct redis_context *t, const struct redis_call *call, uint64_t *work)
{
    for (size_t i = 0; i < call->n_args; i++)
        *work += WORK_PER_WORD + call->args[i].len / BYTES_COMPARED_PER_WORK;
    for (size_t i = 0, n = redis_command_count_keys(call); i < n && *work <= INTERPRETER_WORK_MAX;
         i++) {
        struct slice name = redis_command_key_at(call, i);
        size_t n_before = t->n_probes;
        bool is_found = context_find(t, name);

        *work += t->index ? (t->n_probes - n_before) * WORK_PER_KEY_COMPARED +
                                name.len * WORK_PER_BYTE_HASHED
                          : t->in->n_keys * WORK_PER_KEY_COMPARED;
        if (!is_found) {
            resp_error(&t->out, "ERR the script uses the key '%.*s', which is not among its KEYS",
                       RESP_SHOWN(name, SHOWN_BYTES));
            return false;
        }
    }
    return *work <= INTERPRETER_WORK_MAX || context_refuse(t, "the script has run too long");
}

/* A stored value may borrow from Lua, or from another key of the run. */
static void own_values(struct redis_context *t, const struct redis_call *call, uint64_t *work)
{
    for (size_t i = 0, n = redis_command_count_keys(call); i < n && !t->out.error; i++) {
        struct redis_key *key = context_find(t, redis_command_key_at(call, i));

        /* A command that has made a hash or set has counted its bytes. */
        if (!key->changed || !context_exists(key) || (key->owned && key->next.type != TYPE_STRING))
            continue;
        *work += key->next.value.len / BYTES_COPIED_PER_WORK;
        if (key->owned)
            continue;
        key->owned = blob_copy(key->next.value);
        key->next.value = blob_slice(key->owned);
        t->marks->text = 0; /* the copy may have the address of a freed value */
        if (!key->owned)
            t->out.error = -ERR_NO_MEMORY;
    }
}

/* The digits that a command on floats has read and written, at most. */
static size_t float_digits(const struct redis_context *t, size_t old_len)
{
    if (t->id != REDIS_INCRBYFLOAT && t->id != REDIS_HINCRBYFLOAT)
        return 0;
    return min_u64(t->key->next.value.len + t->args[t->n_args - 1].len + t->out.buf->len - old_len,
                   CONTEXT_FLOAT_BYTES);
}

static void run_on_keys(struct script *s, const struct redis_call *call, struct resp *out)
{
    struct redis_context t = {.in = &s->in,
                              .out = *out,
                              .seed = s->run->seed,
                              .marks = &s->marks,
                              .index = s->index.slots ? &s->index : NULL};
    uint64_t *work = &s->run->script_work;

    if (admit(&t, call, work)) {
        size_t glob_steps = (INTERPRETER_WORK_MAX - *work) / WORK_PER_GLOB_STEP + 1;
        size_t old_len = out->buf->len;

        t.glob_steps = glob_steps;
        context_run(&t, call);
        *work += (glob_steps - t.glob_steps) * WORK_PER_GLOB_STEP +
                 float_digits(&t, old_len) * WORK_PER_FLOAT_DIGIT +
                 t.n_entries_read * WORK_PER_ENTRY_READ +
                 t.name_bytes_read / BYTES_COMPARED_PER_WORK +
                 t.bytes_copied / BYTES_COPIED_PER_WORK;
        if (call->command->flags & REDIS_GROWS)
            own_values(&t, call, work);
    }
    s->run->seed = t.seed;
    *out = t.out;
}

static void on_call(void *context, const struct slice *args, size_t n_args, struct resp *out)
{
    struct redis_call call = {
        .command = redis_command_find(args[0]), .args = args, .n_args = n_args};
    struct script *s = context;

    if (!call.command) /* the search for advice compares all names */
        s->run->script_work += REDIS_N_COMMANDS * WORK_PER_WORD;
    if (call.command && !redis_command_fits_arity(&call))
        resp_error(out, "ERR Wrong number of args calling Redis command from script");
    else if (!redis_command_check(&call, out) || !call.command)
        return;
    else if (call.command->by != REDIS_BY_RUN || redis_is_script(call.command))
        run_without_keys(s, &call, out);
    else if (s->run->id == REDIS_EVAL_RO && call.command->flags & REDIS_WRITES)
        resp_error(out, "ERR Write commands are not allowed from read-only scripts.");
    else if (s->in.scripting.is_standby && call.command->flags & REDIS_WRITES)
        resp_error(out, "READONLY You can't write against a read-only standby.");
    else
        run_on_keys(s, &call, out);
}

/* ---- a script ------------------------------------------------------------------------------ */

/* The copies own nothing at first, so no command changes a value of the run in place. */
static bool copy_keys(struct script *s, const struct slice *names, size_t n)
{
    struct redis_context copies = {.in = &s->in};

    s->in.n_keys = 0;
    s->in.keys = malloc(n * sizeof *s->in.keys + HASH_INDEX_SLOTS(n) * sizeof(uint16_t));
    if (!s->in.keys)
        return false;
    if (n > LIMIT_TXN_SMALL_ITEMS) {
        s->index = hash_index_empty((uint16_t *)(void *)&s->in.keys[n], n);
        copies.index = &s->index;
    }
    for (size_t i = 0; i < n; i++) {
        if (context_find(&copies, names[i]))
            continue;
        s->in.keys[s->in.n_keys++] =
            (struct redis_key){.name = names[i], .next = context_find(s->run, names[i])->next};
        if (copies.index)
            *context_slot(&copies, names[i]) = (uint16_t)s->in.n_keys;
    }
    return true;
}

/* A changed copy that owns no value still has that of its original. */
static void keep_writes(const struct script *s)
{
    for (const struct redis_key *copy = s->in.keys; copy < s->in.keys + s->in.n_keys; copy++) {
        struct redis_key *key = context_find(s->run, copy->name);

        if (!copy->changed)
            continue;
        if (copy->owned || !context_exists(copy)) {
            context_delete(key);
            key->owned = blob_ref(copy->owned);
        }
        key->next = copy->next;
        key->changed = true;
    }
    if (s->run->marks)
        s->run->marks->text = 0; /* a new value may have the address of a freed one */
}

/* False: it was aborted. */
static bool interpret(struct redis_context *t, size_t n_keys)
{
    struct script s = {.run = t, .in = *t->in};
    struct interpreter_input in = {.body = t->args[1],
                                   .words = t->args + REDIS_SCRIPT_WORDS,
                                   .n_keys = n_keys,
                                   .n_words = t->n_args - REDIS_SCRIPT_WORDS,
                                   .seed = t->seed++,
                                   .work = &t->script_work,
                                   .call = on_call,
                                   .context = &s};
    bool has_ended;

    if (!copy_keys(&s, in.words, n_keys)) {
        t->out.error = -ERR_NO_MEMORY;
        return false;
    }
    has_ended = interpreter_run(&in, &t->out);
    if (has_ended && !t->out.error)
        keep_writes(&s);
    for (size_t i = 0; i < s.in.n_keys; i++)
        blob_unref(s.in.keys[i].owned);
    free(s.in.keys);
    return has_ended;
}

static void interpret_paced(struct redis_context *t, size_t n_keys)
{
    const struct redis_scripting *worker = &t->in->scripting;
    bool is_first = t->script_work == 0;

    if (is_first && worker->pause_end_ms && worker->now_ms < *worker->pause_end_ms) {
        t->has_short_budget = true;
        t->script_work = INTERPRETER_WORK_MAX - SHORT_WORK;
    }
    if (!interpret(t, n_keys) && t->has_short_budget && !t->out.error)
        t->out.error = -ERR_OVERLOADED;
    /* This script may be faultless, so its MULTI must not commit without it. */
    if (!is_first && t->script_work > INTERPRETER_WORK_MAX && !t->out.error)
        t->out.error = -ERR_FRAME_TOO_LARGE;
    if (worker->pause_end_ms && !t->has_short_budget && t->script_work > SHORT_WORK)
        *worker->pause_end_ms =
            worker->now_ms + min_u64(t->script_work, INTERPRETER_WORK_MAX) / WORK_PER_PAUSE_MS;
}

/* The connection has turned each EVALSHA whose script it knows into an EVAL. */
void eval_run(struct redis_context *t)
{
    bool has_body = t->id == REDIS_EVAL || t->id == REDIS_EVAL_RO;
    int64_t n_keys = 0;

    if ((has_body || t->args[1].len == INTERPRETER_SHA_BYTES) &&
        !context_integer(t, t->args[2], &n_keys))
        return;
    if (n_keys < 0)
        context_refuse(t, "Number of keys can't be negative");
    else if ((uint64_t)n_keys > t->n_args - REDIS_SCRIPT_WORDS)
        context_refuse(t, "Number of keys can't be greater than number of args");
    else if (!has_body)
        resp_error(&t->out, REDIS_NO_SCRIPT);
    else if (t->in->scripting.is_off)
        context_refuse(t, "scripts are switched off on the key's leader (--redis-scripts)");
    else
        interpret_paced(t, (size_t)n_keys);
}
