/* run: see run.h. */
#include "server/core/redis/run.h"

#include "proto/base/bytes.h"
#include "proto/base/err.h"
#include "server/core/redis/context.h"
#include "server/core/redis/django.h"

#include <ctype.h>
#include <stdlib.h>

/* A command with up to this many words is decoded without an allocation. */
#define FEW_ARGS 16u
/* Bytes of the values that the commands after the first LIMIT_TXN_SMALL_ITEMS work on, since each
 * may copy its value. A long run then holds up its worker little longer than a short one can. */
#define TOUCHED_BYTES_MAX (32u << 20)
/* Steps for all patterns of one run, some tens of milliseconds: many times what a plain pattern
 * takes on the largest collection. */
#define GLOB_STEPS_MAX (16u << 20)

uint8_t *redis_run_write_head(uint8_t resp_version, uint64_t seed, uint8_t *to)
{
    to[0] = resp_version;
    bytes_put_le(to + 1, seed, 8);
    return to + REDIS_HEAD_BYTES;
}

size_t redis_run_call_bytes(const struct redis_call *call)
{
    size_t bytes = 4;

    for (size_t i = 0; i < call->n_args; i++)
        bytes += 4 + call->args[i].len;
    return bytes;
}

uint8_t *redis_run_write_call(const struct redis_call *call, uint8_t *to)
{
    bytes_put_le(to, call->n_args, 4);
    to += 4;
    for (size_t i = 0; i < call->n_args; i++) {
        bytes_put_le(to, call->args[i].len, 4);
        to = slice_put(to + 4, call->args[i]);
    }
    return to;
}

static bool take_head(struct slice *rest, struct redis_context *t)
{
    struct slice head;

    if (!slice_take(rest, REDIS_HEAD_BYTES, &head))
        return false;
    t->out.version = head.data[0];
    t->seed = bytes_get_le(head.data + 1, 8);
    return (t->out.version == 2 || t->out.version == 3) && rest->len > 0;
}

/* Only the first n_room words are put into `args`. False: the bytes are malformed, or no command
 * that runs here with its arity. */
static bool take_call(struct slice *rest, struct slice *args, size_t n_room, struct redis_call *ret)
{
    struct slice number, word;

    if (!slice_take(rest, 4, &number))
        return false;
    *ret = (struct redis_call){.args = args, .n_args = bytes_get_le(number.data, 4)};
    for (size_t i = 0; i < ret->n_args; i++) {
        if (!slice_take(rest, 4, &number) || !slice_take(rest, bytes_get_le(number.data, 4), &word))
            return false;
        if (i == 0)
            ret->command = redis_command_find(word);
        if (i < n_room)
            args[i] = word;
    }
    return ret->command && ret->command->run && redis_command_fits_arity(ret);
}

/* True if a float may be far longer when it is written out, as 1e4900 and 0x1p16000 are. */
static bool has_exponent(struct slice text)
{
    for (size_t i = 0; i < text.len; i++)
        if (tolower(text.data[i]) == 'e' || tolower(text.data[i]) == 'p')
            return true;
    return false;
}

/* The table says what a command may need. Only for SET do its options matter enough to be read. */
static void add_needs(const struct redis_call *call, struct redis_needs *needs)
{
    unsigned flags = call->command->flags;
    struct strings_set_facts facts = {.names_time = flags & REDIS_CLOCK};
    int64_t offset;

    if (call->command->id == REDIS_SETRANGE && decimal_read_shortest(call->args[2], &offset) &&
        offset > 0 && offset <= LIMIT_VALUE_BYTES)
        needs->gap_bytes += (uint64_t)offset;
    if ((call->command->id == REDIS_INCRBYFLOAT || call->command->id == REDIS_HINCRBYFLOAT) &&
        has_exponent(call->args[call->n_args - 1]))
        needs->gap_bytes += CONTEXT_FLOAT_BYTES;
    if (call->command->id == REDIS_SET && call->n_args <= FEW_ARGS)
        strings_set_survey(call, &facts);
    needs->write |= (flags & REDIS_WRITES) != 0;
    needs->space |= (flags & REDIS_GROWS) != 0;
    needs->time |= facts.names_time;
    needs->script |= redis_is_script(call->command);
    needs->n_commands++;
}

bool redis_run_survey(struct slice commands, struct redis_needs *ret)
{
    struct redis_needs needs = {0};
    struct slice args[FEW_ARGS];
    struct redis_call call;
    struct redis_context t;

    if (!take_head(&commands, &t))
        return false;
    while (commands.len > 0) {
        if (needs.n_commands == REDIS_COMMANDS_MAX || !take_call(&commands, args, FEW_ARGS, &call))
            return false;
        add_needs(&call, &needs);
    }
    *ret = needs;
    return true;
}

static void begin(struct redis_context *t, const struct redis_input *in, struct buf *replies)
{
    *t = (struct redis_context){
        .in = in,
        .out = {.buf = replies, .len_max = replies->len + LIMIT_COMMANDS_BYTES},
        .glob_steps = GLOB_STEPS_MAX};
    for (struct redis_key *key = in->keys; key < in->keys + in->n_keys; key++) {
        const struct state *present = key->present;

        key->changed = false;
        key->owned = NULL;
        key->next = (struct state){.kind = STATE_STRONG, .deleted = true};
        if (present && !state_is_gone(present))
            key->next = (struct state){.kind = STATE_STRONG,
                                       .type = present->type,
                                       .expires_ms = present->expires_ms,
                                       .value = present->value};
    }
}

static int end(struct redis_context *t)
{
    if (!t->out.error)
        return 0;
    for (size_t i = 0; i < t->in->n_keys; i++) {
        context_delete(&t->in->keys[i]);
        t->in->keys[i].changed = false;
    }
    t->out.buf->len = t->out.len_max - LIMIT_COMMANDS_BYTES;
    return t->out.error;
}

void context_run(struct redis_context *t, const struct redis_call *call)
{
    for (size_t i = 0, n = redis_command_count_keys(call); i < n; i++) {
        struct redis_key *key = context_find(t, redis_command_key_at(call, i));

        if (!key) {
            t->out.error = -ERR_BAD_REQUEST;
            return;
        }
        if (i == 0)
            t->key = key;
    }
    t->id = call->command->id;
    t->args = call->args;
    t->n_args = call->n_args;
    call->command->run(t);
}

static void run_next(struct redis_context *t, struct slice *rest)
{
    struct slice few[FEW_ARGS], *many = NULL, again = *rest;
    struct redis_call call;

    if (!take_call(rest, few, FEW_ARGS, &call)) {
        t->out.error = -ERR_BAD_REQUEST;
        return;
    }
    if (call.n_args > FEW_ARGS) {
        many = malloc(call.n_args * sizeof *many);
        if (!many || !take_call(&again, many, call.n_args, &call))
            t->out.error = -ERR_NO_MEMORY;
    }
    if (!t->out.error && redis_command_check(&call, &t->out))
        context_run(t, &call);
    free(many);
}

static size_t owned_bytes(const struct redis_input *in)
{
    size_t bytes = 0;

    for (size_t i = 0; i < in->n_keys; i++)
        bytes += blob_slice(in->keys[i].owned).len;
    return bytes;
}

int redis_run(struct slice commands, const struct redis_input *in, struct buf *replies)
{
    struct context_marks marks = {0};
    size_t touched_bytes = 0;
    struct redis_context t;

    begin(&t, in, replies);
    t.marks = &marks;
    if (!take_head(&commands, &t))
        t.out.error = -ERR_BAD_REQUEST;
    for (uint32_t n = 0; commands.len > 0 && !t.out.error; n++) {
        if (n == REDIS_COMMANDS_MAX)
            t.out.error = -ERR_BAD_REQUEST;
        else
            run_next(&t, &commands);
        if (n >= LIMIT_TXN_SMALL_ITEMS && t.key)
            touched_bytes += t.key->next.value.len;
        if (!t.out.error &&
            (owned_bytes(in) > REDIS_OWNED_BYTES_MAX || touched_bytes > TOUCHED_BYTES_MAX))
            t.out.error = -ERR_FRAME_TOO_LARGE;
    }
    return end(&t);
}

int redis_run_call(const struct redis_call *call, uint8_t resp_version,
                   const struct redis_input *in, struct buf *replies)
{
    struct redis_context t;

    begin(&t, in, replies);
    t.out.version = resp_version;
    context_run(&t, call);
    return end(&t);
}

uint64_t redis_run_key_growth(const struct redis_key *key)
{
    if (!key->changed || !context_exists(key))
        return 0;
    if (!key->present)
        return key->name.len + key->next.value.len;
    return minus_u64(key->next.value.len, key->present->value.len);
}

/* The replies that are the same whenever the command writes. False: this is none of them. */
static bool recall_fixed(const struct redis_call *call, struct resp *out)
{
    enum redis_id id = call->command->id;
    redis_run_fn *run = call->command->run;
    struct strings_set_facts facts;

    if (id == REDIS_SETNX || id == REDIS_MSETNX || id == REDIS_HSETNX || run == keys_expire ||
        run == keys_persist || run == strings_delex || (run == keys_del && call->n_args == 2) ||
        ((id == REDIS_SADD || run == hashes_remove) && call->n_args == 3))
        resp_integer(out, 1);
    else if (id == REDIS_MSET || id == REDIS_HMSET ||
             (run == strings_set && call->n_args <= FEW_ARGS && strings_set_survey(call, &facts) &&
              !facts.gives_old))
        resp_status(out, "OK");
    else
        return false;
    return true;
}

/* The replies that stand in the written value. */
static bool recall_from_value(const struct redis_call *call, struct slice value, struct resp *out)
{
    redis_run_fn *run = django_is_incr(call) ? strings_incr : call->command->run;
    int64_t n;

    if ((run == hashes_incr || run == hashes_incrbyfloat) &&
        !hashes_find(value, call->args[2], &value))
        return false;
    if (run == strings_append || run == strings_setrange)
        resp_integer(out, (int64_t)value.len);
    else if ((run == strings_incr || run == hashes_incr) && decimal_read_shortest(value, &n))
        resp_integer(out, n);
    else if (run == strings_incrbyfloat || run == hashes_incrbyfloat || run == strings_getex)
        resp_bulk(out, value);
    else
        return false;
    return true;
}

int redis_run_recall(struct slice commands, const struct state *written, struct buf *replies)
{
    struct redis_context t = {.out = {.buf = replies}};
    size_t old_len = replies->len;
    struct slice args[FEW_ARGS];
    struct redis_call call;

    if (!take_head(&commands, &t) || !take_call(&commands, args, FEW_ARGS, &call) || commands.len)
        return REDIS_REPLY_LOST;
    if (!recall_fixed(&call, &t.out) &&
        (state_is_gone(written) || !recall_from_value(&call, written->value, &t.out)))
        return REDIS_REPLY_LOST;
    if (t.out.error)
        replies->len = old_len;
    return t.out.error;
}
