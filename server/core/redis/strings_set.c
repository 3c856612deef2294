/* strings_set: SET and its legacy variants, and GETEX, which has the same expiry options. */
#include "server/core/redis/context.h"

enum when {
    WHEN_ALWAYS,
    WHEN_NX,
    WHEN_XX,
    WHEN_IFEQ
};
/* Those from LIFE_EX on have an amount. */
enum life {
    LIFE_UNSAID,
    LIFE_KEEP,
    LIFE_PERSIST,
    LIFE_EX,
    LIFE_PX,
    LIFE_EXAT,
    LIFE_PXAT,
    N_LIVES
};

struct setting {
    enum when when;
    enum life life;
    bool gives_old;
    struct slice value, expected, amount;
};

static enum life life_of(struct slice word, bool is_set)
{
    static const char *const words[N_LIVES] = {"",   "keepttl", "persist", "ex",
                                               "px", "exat",    "pxat"};

    for (enum life life = LIFE_KEEP; life < N_LIVES; life++)
        if (life != (is_set ? LIFE_PERSIST : LIFE_KEEP) && resp_is_word(word, words[life]))
            return life;
    return LIFE_UNSAID;
}

/* Options of one group exclude each other, but one may be repeated, and then the last counts. */
static bool read_options(const struct slice *args, size_t n_args, bool is_set, struct setting *s)
{
    for (size_t i = is_set ? 3 : 2; i < n_args; i++) {
        enum life life = life_of(args[i], is_set);
        enum when when = resp_is_word(args[i], "nx")     ? WHEN_NX
                         : resp_is_word(args[i], "xx")   ? WHEN_XX
                         : resp_is_word(args[i], "ifeq") ? WHEN_IFEQ
                                                         : WHEN_ALWAYS;

        if (life && (!s->life || s->life == life))
            s->life = life;
        else if (is_set && when && (!s->when || (s->when == when && when != WHEN_IFEQ)))
            s->when = when;
        else if (is_set && resp_is_word(args[i], "get"))
            s->gives_old = true;
        else
            return false;
        if (life < LIFE_EX && when != WHEN_IFEQ)
            continue;
        if (++i == n_args)
            return false;
        *(life ? &s->amount : &s->expected) = args[i];
    }
    return true;
}

/* False: a syntax error. */
static bool read_setting(enum redis_id id, const struct slice *args, size_t n_args,
                         struct setting *ret)
{
    *ret = (struct setting){.when = id == REDIS_SETNX ? WHEN_NX : WHEN_ALWAYS,
                            .gives_old = id == REDIS_GETSET,
                            .value = args[2]};
    if (id != REDIS_SETEX && id != REDIS_PSETEX)
        return read_options(args, n_args, true, ret);
    ret->life = id == REDIS_SETEX ? LIFE_EX : LIFE_PX;
    ret->amount = args[2];
    ret->value = args[3];
    return true;
}

static bool is_from_now(enum life life)
{
    return life == LIFE_EX || life == LIFE_PX;
}

static bool moment_of(enum life life, int64_t amount, uint64_t now_ms, int64_t *ret_ms)
{
    return amount > 0 && context_moment(amount, life == LIFE_EX || life == LIFE_EXAT,
                                        is_from_now(life) ? now_ms : 0, ret_ms);
}

/* *ret_ms stays if the setting names no time. */
static bool check_time(struct redis_context *t, const struct setting *s, int64_t *ret_ms)
{
    int64_t amount;

    return s->life < LIFE_EX ||
           (context_integer(t, s->amount, &amount) &&
            (moment_of(s->life, amount, t->in->time_ms, ret_ms) || context_refuse_time(t)));
}

static bool holds(const struct setting *s, const struct redis_key *key)
{
    if (s->when == WHEN_IFEQ)
        return context_exists(key) && slice_equal(key->next.value, s->expected);
    return !s->when || context_exists(key) == (s->when == WHEN_XX);
}

void strings_set(struct redis_context *t)
{
    struct setting s;
    int64_t at_ms = 0;
    bool is_met;

    if (!read_setting(t->id, t->args, t->n_args, &s)) {
        context_refuse(t, CONTEXT_SYNTAX);
        return;
    }
    if (!check_time(t, &s, &at_ms) ||
        ((s.gives_old || s.when == WHEN_IFEQ) && !context_has_type(t, TYPE_STRING)))
        return;
    is_met = holds(&s, t->key);
    if (t->id == REDIS_SETNX)
        resp_integer(&t->out, is_met);
    else if (s.gives_old && context_exists(t->key))
        resp_bulk(&t->out, t->key->next.value);
    else if (s.gives_old || !is_met)
        resp_null(&t->out);
    else
        resp_status(&t->out, "OK");
    if (!is_met)
        return;
    if (s.life != LIFE_KEEP)
        context_delete(t->key);
    context_store(t, t->key, TYPE_STRING, s.value);
    if (at_ms)
        context_expire(t, t->key, at_ms);
}

void strings_getex(struct redis_context *t)
{
    struct setting s = {0};
    int64_t at_ms = 0;

    if (!read_options(t->args, t->n_args, false, &s)) {
        context_refuse(t, CONTEXT_SYNTAX);
    } else if (!context_exists(t->key)) {
        resp_null(&t->out);
    } else if (context_has_type(t, TYPE_STRING) && check_time(t, &s, &at_ms)) {
        resp_bulk(&t->out, t->key->next.value);
        if (at_ms)
            context_expire(t, t->key, at_ms);
        if (s.life == LIFE_PERSIST && t->key->next.expires_ms) {
            t->key->next.expires_ms = 0;
            t->key->changed = true;
        }
    }
}

bool strings_set_survey(const struct redis_call *call, struct strings_set_facts *ret)
{
    struct setting s;

    if (!read_setting(call->command->id, call->args, call->n_args, &s))
        return false;
    *ret = (struct strings_set_facts){.names_time = s.life >= LIFE_EX, .gives_old = s.gives_old};
    return true;
}

bool redis_set_is_put(const struct redis_call *call, struct slice *ret_value,
                      struct wire_life *ret_life)
{
    struct wire_life life = {0};
    struct setting s;
    int64_t amount, ms;

    if (call->command->run != strings_set ||
        !read_setting(call->command->id, call->args, call->n_args, &s) || s.when || s.gives_old ||
        s.life == LIFE_KEEP)
        return false;
    if (s.life) {
        if (!decimal_read_shortest(s.amount, &amount) || !moment_of(s.life, amount, 0, &ms) ||
            (uint64_t)ms > (is_from_now(s.life) ? LIMIT_TTL_MS : LIMIT_EXPIRES_MS))
            return false;
        *(is_from_now(s.life) ? &life.ttl_ms : &life.expires_ms) = (uint64_t)ms;
    }
    *ret_value = s.value;
    *ret_life = life;
    return true;
}
