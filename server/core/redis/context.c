/* context: see context.h. Floats are long doubles and print with 17 decimals, as in Redis, so that
 * the same sums give the same text. */
#include "server/core/redis/context.h"

#include "proto/base/err.h"
#include "proto/base/hash_index.h"

#include <ctype.h>
#include <errno.h>
#include <math.h>
#include <stdio.h>
#include <stdlib.h>

uint16_t *context_slot(struct redis_context *t, struct slice name)
{
    uint64_t hash = hash_index_hash(t->index, name);
    uint16_t *slot;

    do {
        slot = hash_index_probe(t->index, &hash);
        t->n_probes++;
    } while (*slot && !slice_equal(t->in->keys[*slot - 1].name, name));
    return slot;
}

/* Keys are mostly named in the order of the input, so the search begins at the last one found. */
struct redis_key *context_find(struct redis_context *t, struct slice name)
{
    if (t->index) {
        uint16_t number = *context_slot(t, name);

        return number ? &t->in->keys[number - 1] : NULL;
    }
    for (size_t i = 0; i < t->in->n_keys; i++) {
        if (slice_equal(t->in->keys[t->n_found].name, name))
            return &t->in->keys[t->n_found];
        t->n_found = (t->n_found + 1) % t->in->n_keys;
    }
    return NULL;
}

void context_store(const struct redis_context *t, struct redis_key *key, uint8_t type,
                   struct slice value)
{
    uint64_t ttl_ms = t->in->bucket_ttl_ms, expires_ms = key->next.expires_ms;

    if (!context_exists(key) && ttl_ms)
        expires_ms = min_u64(t->in->time_ms + min_u64(ttl_ms, LIMIT_EXPIRES_MS), LIMIT_EXPIRES_MS);
    context_delete(key);
    key->next = (struct state){
        .kind = STATE_STRONG, .type = type, .expires_ms = expires_ms, .value = value};
}

bool context_store_blob(struct redis_context *t, uint8_t type, struct blob *value)
{
    if (!value) {
        t->out.error = -ERR_NO_MEMORY;
        return false;
    }
    context_store(t, t->key, type, blob_slice(value));
    t->key->owned = value;
    return true;
}

void context_delete(struct redis_key *key)
{
    blob_unref(key->owned);
    key->owned = NULL;
    key->next = (struct state){.kind = STATE_STRONG, .deleted = true};
    key->changed = true;
}

void context_expire(const struct redis_context *t, struct redis_key *key, int64_t at_ms)
{
    key->changed = true;
    if (at_ms <= (int64_t)t->in->time_ms)
        context_delete(key);
    else
        key->next.expires_ms = min_u64((uint64_t)at_ms, LIMIT_EXPIRES_MS);
}

bool context_moment(int64_t amount, bool in_seconds, uint64_t from_ms, int64_t *ret_ms)
{
    return !__builtin_mul_overflow(amount, in_seconds ? 1000 : 1, &amount) &&
           !__builtin_add_overflow(amount, from_ms, ret_ms);
}

bool context_refuse(struct redis_context *t, const char *text)
{
    resp_error(&t->out, "ERR %s", text);
    return false;
}

bool context_refuse_time(struct redis_context *t)
{
    resp_error(&t->out, "ERR invalid expire time in '%s' command", redis_commands[t->id].name);
    return false;
}

bool context_has_type(struct redis_context *t, uint8_t type)
{
    if (!context_exists(t->key) || t->key->next.type == type)
        return true;
    resp_error(&t->out, "WRONGTYPE Operation against a key holding the wrong kind of value");
    return false;
}

bool context_has_pairs(struct redis_context *t, size_t first)
{
    if ((t->n_args - first) % 2 == 0)
        return true;
    redis_command_refuse_arity(&t->out, redis_commands[t->id].name);
    return false;
}

bool context_integer(struct redis_context *t, struct slice text, int64_t *ret)
{
    return decimal_read_shortest(text, ret) ||
           context_refuse(t, "value is not an integer or out of range");
}

bool context_add(struct redis_context *t, int64_t a, int64_t b, int64_t *ret)
{
    return !__builtin_add_overflow(a, b, ret) ||
           context_refuse(t, "increment or decrement would overflow");
}

bool context_float(struct redis_context *t, struct slice text, const char *error, long double *ret)
{
    char copy[CONTEXT_FLOAT_BYTES], *end;
    long double number;

    if (text.len == 0 || text.len >= sizeof copy || isspace(text.data[0]))
        return context_refuse(t, error);
    *slice_put((uint8_t *)copy, text) = 0;
    errno = 0;
    number = strtold(copy, &end);
    if (end != copy + text.len || isnan(number) ||
        (errno == ERANGE && (isinf(number) || number == 0)))
        return context_refuse(t, error);
    *ret = number;
    return true;
}

bool context_float_text(struct redis_context *t, long double sum, char room[CONTEXT_FLOAT_BYTES],
                        struct slice *ret)
{
    int len;

    if (!isfinite(sum))
        return context_refuse(t, "increment would produce NaN or Infinity");
    len = snprintf(room, CONTEXT_FLOAT_BYTES, "%.17Lf", sum);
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
