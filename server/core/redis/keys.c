/* keys: the Redis commands that work on a key of any type. */
#include "server/core/redis/context.h"
#include "server/core/redis/scan_args.h"

/* An error repeats this many bytes of an unknown option. */
#define OPTION_SHOWN_BYTES 128u

void keys_del(struct redis_context *t)
{
    int64_t n = 0;

    for (size_t i = 1; i < t->n_args; i++) {
        struct redis_key *key = context_find(t, t->args[i]);

        if (context_exists(key)) {
            context_delete(key);
            n++;
        }
    }
    resp_integer(&t->out, n);
}

void keys_exists(struct redis_context *t)
{
    int64_t n = 0;

    for (size_t i = 1; i < t->n_args; i++)
        n += context_exists(context_find(t, t->args[i]));
    resp_integer(&t->out, n);
}

void keys_type(struct redis_context *t)
{
    uint8_t type = t->key->next.type;
    const char *name = scan_args_type_name(type);

    resp_status(&t->out, context_exists(t->key) ? name : "none");
}

void keys_rename(struct redis_context *t)
{
    struct redis_key *from = t->key, *to = context_find(t, t->args[2]);
    bool moves = from != to && (t->id == REDIS_RENAME || !context_exists(to));

    if (!context_exists(from)) {
        context_refuse(t, "no such key");
        return;
    }
    if (moves) {
        context_delete(to);
        to->next = from->next;
        to->owned = blob_ref(from->owned);
        context_delete(from);
    }
    if (t->id == REDIS_RENAME)
        resp_status(&t->out, "OK");
    else
        resp_integer(&t->out, moves);
}

struct expire_if {
    bool nx, xx, gt, lt;
};

static bool read_expire_if(struct redis_context *t, struct expire_if *c)
{
    for (size_t i = 3; i < t->n_args; i++) {
        struct slice arg = t->args[i];
        bool *option = resp_is_word(arg, "nx")   ? &c->nx
                       : resp_is_word(arg, "xx") ? &c->xx
                       : resp_is_word(arg, "gt") ? &c->gt
                       : resp_is_word(arg, "lt") ? &c->lt
                                                 : NULL;

        if (!option) {
            resp_error(&t->out, "ERR Unsupported option %.*s", RESP_SHOWN(arg, OPTION_SHOWN_BYTES));
            return false;
        }
        *option = true;
    }
    if (c->nx && (c->xx || c->gt || c->lt))
        return context_refuse(t, "NX and XX, GT or LT options at the same time are not compatible");
    return !(c->gt && c->lt) ||
           context_refuse(t, "GT and LT options at the same time are not compatible");
}

/* A key without a moment counts as one with the latest of all. */
static bool expire_if_holds(const struct expire_if *c, int64_t old_ms, int64_t new_ms)
{
    if (!old_ms)
        return !c->xx && !c->gt;
    return !c->nx && (!c->gt || new_ms > old_ms) && (!c->lt || new_ms < old_ms);
}

void keys_expire(struct redis_context *t)
{
    bool in_seconds = t->id == REDIS_EXPIRE || t->id == REDIS_EXPIREAT;
    bool from_now = t->id == REDIS_EXPIRE || t->id == REDIS_PEXPIRE, is_done;
    struct expire_if condition = {0};
    int64_t amount, at_ms;

    if (!read_expire_if(t, &condition) || !context_integer(t, t->args[2], &amount))
        return;
    if (!context_moment(amount, in_seconds, from_now ? t->in->time_ms : 0, &at_ms)) {
        context_refuse_time(t);
        return;
    }
    is_done = context_exists(t->key) &&
              expire_if_holds(&condition, (int64_t)t->key->next.expires_ms, at_ms);
    if (is_done)
        context_expire(t, t->key, at_ms);
    resp_integer(&t->out, is_done);
}

void keys_persist(struct redis_context *t)
{
    bool had_moment = t->key->next.expires_ms != 0;

    t->key->changed |= had_moment;
    t->key->next.expires_ms = 0;
    resp_integer(&t->out, had_moment);
}

void keys_ttl(struct redis_context *t)
{
    bool in_seconds = t->id == REDIS_TTL || t->id == REDIS_EXPIRETIME;
    bool from_now = t->id == REDIS_TTL || t->id == REDIS_PTTL;
    uint64_t ms = minus_u64(t->key->next.expires_ms, from_now ? t->in->time_ms : 0);

    if (!t->key->next.expires_ms)
        resp_integer(&t->out, context_exists(t->key) ? -1 : -2);
    else
        resp_integer(&t->out, (int64_t)(in_seconds ? (ms + 500) / 1000 : ms));
}
