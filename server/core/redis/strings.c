/* strings: the Redis commands on strings, except those in strings_set.c. An absent key has an empty
 * value here, which is how most of them treat it. */
#include "server/core/redis/context.h"

static void write_string(struct redis_context *t, const struct redis_key *key)
{
    if (context_exists(key) && key->next.type == TYPE_STRING)
        resp_bulk(&t->out, key->next.value);
    else
        resp_null(&t->out);
}

void strings_get(struct redis_context *t)
{
    if (!context_has_type(t, TYPE_STRING))
        return;
    write_string(t, t->key);
    if (t->id == REDIS_GETDEL && context_exists(t->key))
        context_delete(t->key);
}

void strings_mget(struct redis_context *t)
{
    resp_array(&t->out, t->n_args - 1);
    for (size_t i = 1; i < t->n_args; i++)
        write_string(t, context_find(t, t->args[i]));
}

void strings_mset(struct redis_context *t)
{
    bool is_met = true;

    if (!context_has_pairs(t, 1))
        return;
    for (size_t i = 1; t->id == REDIS_MSETNX && i < t->n_args; i += 2)
        is_met &= !context_exists(context_find(t, t->args[i]));
    for (size_t i = 1; is_met && i < t->n_args; i += 2) {
        struct redis_key *key = context_find(t, t->args[i]);

        context_delete(key);
        context_store(t, key, TYPE_STRING, t->args[i + 1]);
    }
    if (t->id == REDIS_MSETNX)
        resp_integer(&t->out, is_met);
    else
        resp_status(&t->out, "OK");
}

static bool check_delex(struct redis_context *t)
{
    if (t->n_args != 2 && t->n_args != 4) {
        redis_command_refuse_arity(&t->out, "delex");
        return false;
    }
    if (t->n_args == 2 || !context_exists(t->key))
        return true;
    if (t->key->next.type != TYPE_STRING)
        return context_refuse(t, "Key should be of string type if conditions are specified");
    if (resp_is_word(t->args[2], "ifdeq") || resp_is_word(t->args[2], "ifdne"))
        return context_refuse(t, "quoit has no digests of values; use IFEQ or IFNE");
    return resp_is_word(t->args[2], "ifeq") || resp_is_word(t->args[2], "ifne") ||
           context_refuse(t, "Invalid condition. Use IFEQ, IFNE, IFDEQ, or IFDNE");
}

void strings_delex(struct redis_context *t)
{
    bool if_equal = t->n_args != 4 || resp_is_word(t->args[2], "ifeq"), is_met;

    if (t->id == REDIS_DELEX ? !check_delex(t) : !context_has_type(t, TYPE_STRING))
        return;
    is_met =
        context_exists(t->key) &&
        (t->n_args == 2 || slice_equal(t->key->next.value, t->args[t->n_args - 1]) == if_equal);
    if (is_met)
        context_delete(t->key);
    resp_integer(&t->out, is_met);
}

void strings_strlen(struct redis_context *t)
{
    if (context_has_type(t, TYPE_STRING))
        resp_integer(&t->out, (int64_t)t->key->next.value.len);
}

/* A negative place counts from the end. One before the beginning is the first byte. */
static uint64_t place_in(struct slice value, int64_t place)
{
    return place < 0 ? minus_u64(value.len, 0 - (uint64_t)place) : (uint64_t)place;
}

void strings_getrange(struct redis_context *t)
{
    struct slice value = t->key->next.value, part = {0};
    int64_t first, last;
    uint64_t from, to;

    if (!context_integer(t, t->args[2], &first) || !context_integer(t, t->args[3], &last) ||
        !context_has_type(t, TYPE_STRING))
        return;
    from = place_in(value, first);
    to = min_u64(place_in(value, last) + 1, value.len);
    if (from < to && !(first < 0 && first > last))
        part = slice_of(value.data + from, to - from);
    resp_bulk(&t->out, part);
}

/* A blob that begins with the key's value, and has room for `len` bytes; NULL: no memory. One that
 * the run has made is used again, and grows in steps, so a MULTI of APPENDs copies seldom. */
static struct blob *room_for(const struct redis_key *key, size_t len)
{
    struct blob *room;

    if (key->owned && len <= key->owned->len)
        return blob_ref(key->owned);
    room = blob_new(key->owned ? min_u64(len + len / 8, LIMIT_VALUE_BYTES) : len);
    if (room)
        slice_put(room->data, key->next.value);
    return room;
}

/* Writes the bytes over the value from `at` on. A gap before them is filled with zeros. */
static void overwrite(struct redis_context *t, uint64_t at, struct slice bytes)
{
    struct slice old = t->key->next.value;
    uint64_t len = max_u64(old.len, at + bytes.len);
    struct blob *value;

    if (len > LIMIT_VALUE_BYTES) {
        redis_command_refuse_length(&t->out);
        return;
    }
    value = room_for(t->key, len);
    if (value) {
        memset(value->data + old.len, 0, minus_u64(at, old.len));
        slice_put(value->data + at, bytes);
    }
    if (!context_store_blob(t, TYPE_STRING, value))
        return;
    t->key->next.value.len = len;
    resp_integer(&t->out, (int64_t)len);
}

void strings_append(struct redis_context *t)
{
    if (context_has_type(t, TYPE_STRING))
        overwrite(t, t->key->next.value.len, t->args[2]);
}

void strings_setrange(struct redis_context *t)
{
    int64_t at;

    if (!context_integer(t, t->args[2], &at))
        return;
    if (at < 0)
        context_refuse(t, "offset is out of range");
    else if (t->args[3].len == 0)
        strings_strlen(t);
    else if (context_has_type(t, TYPE_STRING))
        overwrite(t, (uint64_t)at, t->args[3]);
}

void strings_incr(struct redis_context *t)
{
    bool is_down = t->id == REDIS_DECR || t->id == REDIS_DECRBY;
    uint8_t room[DECIMAL_BYTES];
    int64_t amount = 1, n = 0;

    if (t->n_args > 2 && !context_integer(t, t->args[2], &amount))
        return;
    if (is_down && amount == INT64_MIN) {
        context_refuse(t, "decrement would overflow");
        return;
    }
    if (context_has_type(t, TYPE_STRING) &&
        (!context_exists(t->key) || context_integer(t, t->key->next.value, &n)) &&
        context_add(t, n, is_down ? -amount : amount, &n) &&
        context_store_blob(t, TYPE_STRING, blob_copy(decimal_write(n, room))))
        resp_integer(&t->out, n);
}

void strings_incrbyfloat(struct redis_context *t)
{
    char room[CONTEXT_FLOAT_BYTES];
    long double n = 0, amount = 0;
    struct slice sum = {0};

    if (context_has_type(t, TYPE_STRING) &&
        (!context_exists(t->key) || context_float(t, t->key->next.value, CONTEXT_NO_FLOAT, &n)) &&
        context_float(t, t->args[2], CONTEXT_NO_FLOAT, &amount) &&
        context_float_text(t, n + amount, room, &sum) &&
        context_store_blob(t, TYPE_STRING, blob_copy(sum)))
        resp_bulk(&t->out, sum);
}
