/* command: see command.h. */
#include "server/core/redis/command.h"

#include "server/core/redis/context.h"

#include <stdio.h>

/* An error repeats this many bytes of an unknown name, and again of its arguments. */
#define ECHO_BYTES 128u
/* No command of the table has a longer name. */
#define NAME_BYTES_MAX 16u

const struct redis_command redis_commands[REDIS_N_COMMANDS] = {
#define ROW(id, name, arity, keys, flags, by, run, difference)                                     \
    {name, REDIS_##id, arity, REDIS_KEYS_##keys, flags, REDIS_BY_##by, run},
    REDIS_TABLE(ROW)
#undef ROW
};

static const struct absent {
    const char *what, *names, *advice;
} absents[] = {
#define ROW(what, names, advice) {what, names, advice},
    REDIS_ABSENT_TABLE(ROW)
#undef ROW
};

/* The compiler turns the rows into a few comparisons of numbers. */
const struct redis_command *redis_command_find(struct slice name)
{
    uint8_t lower[NAME_BYTES_MAX];

    if (name.len > sizeof lower)
        return NULL;
    for (size_t i = 0; i < name.len; i++)
        lower[i] = resp_lower(name.data[i]);
#define ROW(id, word, ...)                                                                         \
    _Static_assert(sizeof word - 1 <= NAME_BYTES_MAX, "the name fits");                            \
    if (name.len == sizeof word - 1 && memcmp(lower, word, sizeof word - 1) == 0)                  \
        return &redis_commands[REDIS_##id];
    REDIS_TABLE(ROW)
#undef ROW
    return NULL;
}

static const struct absent *find_absent(struct slice name)
{
    for (size_t i = 0; i < sizeof absents / sizeof *absents; i++)
        for (const char *at = absents[i].names; *at; at += *at == ' ') {
            size_t len = strcspn(at, " "), n = 0;

            while (len == name.len && n < len && resp_lower(name.data[n]) == (uint8_t)at[n])
                n++;
            if (n == len)
                return &absents[i];
            at += len;
        }
    return NULL;
}

/* Clients look for "unknown command" before they fall back to another, so both errors begin so. */
static void refuse_name(const struct redis_call *call, struct resp *out)
{
    const struct absent *absent = find_absent(call->args[0]);
    char args[ECHO_BYTES + sizeof "'' "] = "";
    size_t len = 0;

    if (absent) {
        resp_error(out, "ERR unknown command '%.*s': quoit has no %s; %s",
                   RESP_SHOWN(call->args[0], ECHO_BYTES), absent->what, absent->advice);
        return;
    }
    for (size_t i = 1; i < call->n_args && len < ECHO_BYTES; i++)
        len += (size_t)snprintf(args + len, sizeof args - len, "'%.*s' ",
                                RESP_SHOWN(call->args[i], ECHO_BYTES - len));
    resp_error(out, "ERR unknown command '%.*s', with args beginning with: %s",
               RESP_SHOWN(call->args[0], ECHO_BYTES), args);
}

bool redis_command_fits_arity(const struct redis_call *call)
{
    int arity = call->command->arity;

    return arity > 0 ? call->n_args == (size_t)arity : call->n_args >= (size_t)-arity;
}

void redis_command_refuse_arity(struct resp *out, const char *name)
{
    resp_error(out, "ERR wrong number of arguments for '%s' command", name);
}

static bool check_keys(const struct redis_call *call, struct resp *out)
{
    size_t n = redis_command_count_keys(call);

    if (n > LIMIT_TXN_ITEMS && redis_is_script(call->command)) {
        resp_error(out, "ERR a script takes up to 1,000 keys, as one transaction");
        return false;
    }
    for (size_t i = 0; i < n; i++) {
        size_t len = redis_command_key_at(call, i).len;

        if (len == 0 || len > LIMIT_KEY_BYTES) {
            resp_error(out, "ERR the key has %zu bytes, and quoit takes keys of 1 to %u bytes", len,
                       LIMIT_KEY_BYTES);
            return false;
        }
    }
    return true;
}

bool redis_command_check(const struct redis_call *call, struct resp *out)
{
    const struct redis_command *command = call->command;

    if (!command) {
        refuse_name(call, out);
        return false;
    }
    if (!redis_command_fits_arity(call)) {
        redis_command_refuse_arity(out, command->name);
        return false;
    }
    for (size_t i = 1; i < call->n_args; i++)
        if (call->args[i].len > LIMIT_VALUE_BYTES) {
            redis_command_refuse_length(out);
            return false;
        }
    return check_keys(call, out);
}

void redis_command_refuse_length(struct resp *out)
{
    resp_error(out,
               "ERR the value is larger than quoit's limit of %u MiB: split it over several keys",
               LIMIT_VALUE_BYTES >> 20);
}

/* Not inlined, so that the other commands do not pay for its stack frame. */
static __attribute__((noinline)) size_t count_declared(const struct redis_call *call)
{
    int64_t n;

    return decimal_read_shortest(call->args[2], &n) &&
                   (uint64_t)n <= call->n_args - REDIS_SCRIPT_WORDS
               ? (size_t)n
               : 0;
}

size_t redis_command_count_keys(const struct redis_call *call)
{
    enum redis_keys keys = call->command->keys;

    if (keys == REDIS_KEYS_COUNTED)
        return count_declared(call);
    if (keys == REDIS_KEYS_PAIRS)
        return call->n_args / 2;
    return keys == REDIS_KEYS_ALL ? call->n_args - 1 : keys == REDIS_KEYS_ONE;
}

struct slice redis_command_key_at(const struct redis_call *call, size_t i)
{
    if (redis_is_script(call->command))
        return call->args[REDIS_SCRIPT_WORDS + i];
    return call->args[1 + (call->command->keys == REDIS_KEYS_PAIRS ? 2 * i : i)];
}
