/* turn: see turn.h. Floats are long doubles and print with 17 decimals, as in Redis, so that the
 * same sums give the same text. */
#include "server/core/redis/turn.h"

#include "proto/base/err.h"

#include <ctype.h>
#include <errno.h>
#include <math.h>
#include <stdio.h>
#include <stdlib.h>

/* Keys are mostly named in the order of the input, so the search begins at the last one found. */
struct redis_key *turn_find(struct redis_turn *t, struct slice name)
{
    for (size_t i = 0; i < t->in->n_keys; i++) {
        if (slice_equal(t->in->keys[t->n_found].name, name))
            return &t->in->keys[t->n_found];
        t->n_found = (t->n_found + 1) % t->in->n_keys;
    }
    return NULL;
}

void turn_store(const struct redis_turn *t, struct redis_key *key, uint8_t type, struct slice value)
{
    uint64_t ttl_ms = t->in->bucket_ttl_ms, expires_ms = key->next.expires_ms;

    if (!turn_exists(key) && ttl_ms)
        expires_ms = min_u64(t->in->time_ms + min_u64(ttl_ms, LIMIT_EXPIRES_MS), LIMIT_EXPIRES_MS);
    turn_delete(key);
    key->next = (struct state){
        .kind = STATE_STRONG, .type = type, .expires_ms = expires_ms, .value = value};
}

bool turn_store_blob(struct redis_turn *t, uint8_t type, struct blob *value)
{
    if (!value) {
        t->out.error = -ERR_NO_MEMORY;
        return false;
    }
    turn_store(t, t->key, type, blob_slice(value));
    t->key->owned = value;
    return true;
}

void turn_delete(struct redis_key *key)
{
    blob_unref(key->owned);
    key->owned = NULL;
    key->next = (struct state){.kind = STATE_STRONG, .deleted = true};
    key->changed = true;
}

void turn_expire(const struct redis_turn *t, struct redis_key *key, int64_t at_ms)
{
    key->changed = true;
    if (at_ms <= (int64_t)t->in->time_ms)
        turn_delete(key);
    else
        key->next.expires_ms = min_u64((uint64_t)at_ms, LIMIT_EXPIRES_MS);
}

bool turn_moment(int64_t amount, bool in_seconds, uint64_t from_ms, int64_t *ret_ms)
{
    return !__builtin_mul_overflow(amount, in_seconds ? 1000 : 1, &amount) &&
           !__builtin_add_overflow(amount, from_ms, ret_ms);
}

bool turn_refuse(struct redis_turn *t, const char *text)
{
    resp_error(&t->out, "ERR %s", text);
    return false;
}

bool turn_refuse_time(struct redis_turn *t)
{
    resp_error(&t->out, "ERR invalid expire time in '%s' command", redis_commands[t->id].name);
    return false;
}

bool turn_has_type(struct redis_turn *t, uint8_t type)
{
    if (!turn_exists(t->key) || t->key->next.type == type)
        return true;
    resp_error(&t->out, "WRONGTYPE Operation against a key holding the wrong kind of value");
    return false;
}

bool turn_has_pairs(struct redis_turn *t, size_t first)
{
    if ((t->n_args - first) % 2 == 0)
        return true;
    redis_refuse_arity(&t->out, redis_commands[t->id].name);
    return false;
}

bool turn_integer(struct redis_turn *t, struct slice text, int64_t *ret)
{
    return resp_read_integer(text, ret) ||
           turn_refuse(t, "value is not an integer or out of range");
}

bool turn_add(struct redis_turn *t, int64_t a, int64_t b, int64_t *ret)
{
    return !__builtin_add_overflow(a, b, ret) ||
           turn_refuse(t, "increment or decrement would overflow");
}

bool turn_float(struct redis_turn *t, struct slice text, const char *error, long double *ret)
{
    char copy[TURN_FLOAT_BYTES], *end;
    long double number;

    if (text.len == 0 || text.len >= sizeof copy || isspace(text.data[0]))
        return turn_refuse(t, error);
    *slice_put((uint8_t *)copy, text) = 0;
    errno = 0;
    number = strtold(copy, &end);
    if (end != copy + text.len || isnan(number) ||
        (errno == ERANGE && (isinf(number) || number == 0)))
        return turn_refuse(t, error);
    *ret = number;
    return true;
}

bool turn_float_text(struct redis_turn *t, long double sum, char room[TURN_FLOAT_BYTES],
                     struct slice *ret)
{
    int len;

    if (!isfinite(sum))
        return turn_refuse(t, "increment would produce NaN or Infinity");
    len = snprintf(room, TURN_FLOAT_BYTES, "%.17Lf", sum);
    if (len <= 0) { /* libc allocates for long numbers */
        t->out.error = -ERR_NO_MEMORY;
        return false;
    }
    while (room[len - 1] == '0')
        len--;
    *ret = slice_of(room, (size_t)len - (room[len - 1] == '.'));
    if (slice_equal(*ret, slice_str("-0")))
        *ret = slice_from(*ret, 1);
    return true;
}
