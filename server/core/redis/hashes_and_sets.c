/* hashes_and_sets: the Redis commands on hashes and sets. A set is a hash without values.
 *
 * Both are stored as sorted text (proto/redis_collection.h). A change sorts its arguments and
 * merges them in, so no command scans the text more than three times, however many arguments it
 * has.
 */
#include "proto/base/err.h"
#include "proto/redis_collection.h"
#include "server/base/prng.h"
#include "server/core/redis/context.h"
#include "server/core/redis/glob.h"
#include "server/core/redis/scan_args.h"

#include <math.h>
#include <stdlib.h>

/* Distance of marks when they are laid. */
#define MARK_BYTES ((size_t)LIMIT_COLLECTION_BYTES / CONTEXT_MARKS)

static bool is_hash(const struct redis_context *t)
{
    return redis_commands[t->id].name[0] == 'h';
}

static uint8_t type_of(const struct redis_context *t)
{
    return is_hash(t) ? TYPE_HASH : TYPE_SET;
}

/* As collection_next, for the type of the command. */
static bool next_entry(struct redis_context *t, struct slice *rest, struct collection_entry *ret)
{
    if (!collection_next(rest, is_hash(t), ret))
        return false;
    t->n_entries_read++;
    t->name_bytes_read += ret->name.len;
    return true;
}

static size_t count_entries(struct redis_context *t)
{
    struct slice rest = t->key->next.value;
    struct collection_entry entry;
    size_t n = 0;

    while (next_entry(t, &rest, &entry))
        n++;
    return n;
}

/* NULL: no memory, and the run has failed. */
static struct collection_entry *new_entries(struct redis_context *t, size_t n)
{
    struct collection_entry *entries = calloc(n ? n : 1, sizeof *entries);

    if (!entries)
        t->out.error = -ERR_NO_MEMORY;
    return entries;
}

/* Moves *rest to the first entry that is not below the name. True if that has the name; then
 * *ret_value is set, and *ret_behind is the text behind it. */
static bool seek(struct redis_context *t, struct slice *rest, struct slice name,
                 struct slice *ret_value, struct slice *ret_behind)
{
    struct collection_entry entry;

    for (struct slice behind = *rest; next_entry(t, &behind, &entry);) {
        int order = slice_compare(entry.name, name);

        if (order == 0) {
            *ret_value = entry.value;
            *ret_behind = behind;
        }
        if (order >= 0)
            return order == 0;
        *rest = behind;
    }
    return false;
}

bool hashes_find(struct slice text, struct slice name, struct slice *ret_value)
{
    struct redis_context t = {.id = REDIS_HGET};
    struct slice behind;

    return seek(&t, &text, name, ret_value, &behind);
}

/* The marks of the first key's text. Laying them takes a walk, so a first search has none. */
static struct context_marks marks_of(struct redis_context *t)
{
    struct slice text = t->key->next.value, rest = text;
    struct context_marks *marks = t->marks;
    struct collection_entry entry;

    if (marks->text != (uintptr_t)text.data) {
        *marks = (struct context_marks){.text = (uintptr_t)text.data};
    } else if (!marks->are_laid && text.len > MARK_BYTES) {
        while (marks->n < CONTEXT_MARKS && next_entry(t, &rest, &entry))
            if (text.len - rest.len >= (marks->n + 1) * MARK_BYTES)
                marks->at[marks->n++] = (uint32_t)(text.len - rest.len);
        marks->are_laid = true;
    }
    return *marks;
}

/* Takes the marks from `first` on whose entries are not above the name, and moves *rest, which is
 * an end of the first key's text, to the last of them. Returns the next mark. */
static uint32_t leap(struct redis_context *t, const struct context_marks *marks, uint32_t first,
                     struct slice name, struct slice *rest)
{
    struct slice text = t->key->next.value;
    struct collection_entry entry;

    for (; first < marks->n && marks->at[first] < text.len; first++) {
        struct slice marked = slice_from(text, marks->at[first]), behind = marked;

        if (!next_entry(t, &behind, &entry) || slice_compare(entry.name, name) > 0)
            break;
        if (marked.len < rest->len)
            *rest = marked;
    }
    return first;
}

/* As hashes_find, in the first key. */
static bool find(struct redis_context *t, struct slice name, struct slice *ret_value)
{
    struct slice rest = t->key->next.value, behind;

    if (t->marks) {
        struct context_marks marks = marks_of(t);

        leap(t, &marks, 0, name, &rest);
    }
    return seek(t, &rest, name, ret_value, &behind);
}

/* Merges n sorted entries into the first key's text, or takes them out, and makes the marks those
 * of the new text. Returns how many of the entries were there. */
static size_t merge(struct redis_context *t, const struct collection_entry *entries, size_t n,
                    bool removes, struct context_marks *marks, struct blob *into)
{
    struct slice text = t->key->next.value, rest = text;
    uint32_t n_moved = 0, shift = 0; /* it wraps if the text has shrunk */
    uint8_t *to = into->data;
    size_t n_found = 0;

    for (size_t i = 0; i < n; i++) {
        struct slice from = rest, value, behind;
        uint32_t n_passed = leap(t, marks, n_moved, entries[i].name, &rest);
        bool is_found = seek(t, &rest, entries[i].name, &value, &behind);

        while (n_moved < n_passed)
            marks->at[n_moved++] += shift;
        to = slice_put(to, slice_of(from.data, from.len - rest.len));
        if (is_found)
            rest = behind;
        if (!removes)
            to = collection_put(to, &entries[i], is_hash(t));
        n_found += is_found;
        shift = (uint32_t)((size_t)(to - into->data) + rest.len - text.len);
    }
    while (n_moved < marks->n)
        marks->at[n_moved++] += shift;
    marks->text = (uintptr_t)into->data;
    into->len = (size_t)(slice_put(to, rest) - into->data);
    return n_found;
}

/* Stores or removes the entries, which it sorts. Returns how many were added or removed; -1: the
 * error is written. Storing a field again is a change, storing a member again is none. */
static int64_t change(struct redis_context *t, struct collection_entry *entries, size_t n,
                      bool removes)
{
    size_t room = t->key->next.value.len, n_found, n_changed;
    struct context_marks marks = {0};
    struct blob *text;

    n = collection_sort(entries, n);
    for (size_t i = 0; !removes && i < n; i++)
        room += collection_entry_bytes(&entries[i], is_hash(t));
    text = blob_new(room);
    if (!text) {
        t->out.error = -ERR_NO_MEMORY;
        return -1;
    }
    if (t->marks)
        marks = marks_of(t);
    n_found = merge(t, entries, n, removes, &marks, text);
    t->bytes_copied += text->len;
    n_changed = removes ? n_found : n - n_found;
    if (text->len > LIMIT_COLLECTION_BYTES) {
        resp_error(&t->out,
                   "ERR the %s would be larger than quoit's limit of %u MiB: split it over several "
                   "keys",
                   is_hash(t) ? "hash" : "set", LIMIT_COLLECTION_BYTES >> 20);
        blob_unref(text);
        return -1;
    }
    if (n_changed > 0 && text->len == 0)
        context_delete(t->key);
    else if (n_changed > 0 || (is_hash(t) && !removes))
        context_store_blob(t, type_of(t), blob_ref(text));
    if (t->marks && t->key->owned == text)
        *t->marks = marks;
    blob_unref(text);
    return (int64_t)n_changed;
}

/* The same for the words behind the key. */
static int64_t change_by_args(struct redis_context *t, bool removes)
{
    size_t step = is_hash(t) && !removes ? 2 : 1, n = (t->n_args - 2) / step;
    struct collection_entry *entries = new_entries(t, n);
    int64_t n_changed;

    if (!entries)
        return -1;
    for (size_t i = 0; i < n; i++) {
        entries[i].name = t->args[2 + i * step];
        if (step == 2)
            entries[i].value = t->args[3 + i * step];
    }
    n_changed = change(t, entries, n, removes);
    free(entries);
    return n_changed;
}

void hashes_put(struct redis_context *t)
{
    struct slice value;
    int64_t n = 0;

    if ((is_hash(t) && !context_has_pairs(t, 2)) || !context_has_type(t, type_of(t)))
        return;
    if (t->id != REDIS_HSETNX || !find(t, t->args[2], &value))
        n = change_by_args(t, false);
    if (n >= 0 && t->id == REDIS_HMSET)
        resp_status(&t->out, "OK");
    else if (n >= 0)
        resp_integer(&t->out, n);
}

void hashes_remove(struct redis_context *t)
{
    int64_t n = context_has_type(t, type_of(t)) ? change_by_args(t, true) : -1;

    if (n >= 0)
        resp_integer(&t->out, n);
}

void hashes_incr(struct redis_context *t)
{
    struct collection_entry entry = {.name = t->args[2]};
    uint8_t room[DECIMAL_BYTES];
    int64_t amount, n = 0;

    if (!context_integer(t, t->args[3], &amount) || !context_has_type(t, TYPE_HASH))
        return;
    if (find(t, entry.name, &entry.value) && !decimal_read_shortest(entry.value, &n)) {
        context_refuse(t, "hash value is not an integer");
        return;
    }
    if (!context_add(t, n, amount, &n))
        return;
    entry.value = decimal_write(n, room);
    if (change(t, &entry, 1, false) >= 0)
        resp_integer(&t->out, n);
}

void hashes_incrbyfloat(struct redis_context *t)
{
    struct collection_entry entry = {.name = t->args[2]};
    char room[CONTEXT_FLOAT_BYTES];
    long double amount = 0, n = 0;

    if (!context_float(t, t->args[3], CONTEXT_NO_FLOAT, &amount))
        return;
    if (isinf(amount))
        context_refuse(t, "value is NaN or Infinity");
    else if (context_has_type(t, TYPE_HASH) &&
             (!find(t, entry.name, &entry.value) ||
              context_float(t, entry.value, "hash value is not a float", &n)) &&
             context_float_text(t, n + amount, room, &entry.value) &&
             change(t, &entry, 1, false) >= 0)
        resp_bulk(&t->out, entry.value);
}

/* value: NULL if the name is not there. */
static void write_found(struct redis_context *t, const struct slice *value)
{
    if (t->id != REDIS_HGET && t->id != REDIS_HMGET)
        resp_integer(&t->out, value != NULL);
    else if (value)
        resp_bulk(&t->out, *value);
    else
        resp_null(&t->out);
}

static int by_name(const void *name, const void *entry)
{
    return slice_compare(*(const struct slice *)name,
                         ((const struct collection_entry *)entry)->name);
}

static void get_many(struct redis_context *t)
{
    struct slice rest = t->key->next.value;
    size_t n = count_entries(t);
    struct collection_entry *entries = new_entries(t, n);

    if (!entries)
        return;
    for (size_t i = 0; i < n; i++)
        next_entry(t, &rest, &entries[i]);
    resp_array(&t->out, t->n_args - 2);
    for (size_t i = 2; i < t->n_args; i++) {
        const struct collection_entry *entry =
            bsearch(&t->args[i], entries, n, sizeof *entries, by_name);

        write_found(t, entry ? &entry->value : NULL);
    }
    free(entries);
}

void hashes_get(struct redis_context *t)
{
    struct slice value;

    if (!context_has_type(t, type_of(t)))
        return;
    if (t->id == REDIS_HMGET || t->id == REDIS_SMISMEMBER)
        get_many(t);
    else
        write_found(t, find(t, t->args[2], &value) ? &value : NULL);
}

void hashes_count(struct redis_context *t)
{
    if (context_has_type(t, type_of(t)))
        resp_integer(&t->out, (int64_t)count_entries(t));
}

static void write_entry(struct redis_context *t, const struct collection_entry *entry)
{
    if (t->id != REDIS_HVALS)
        resp_bulk(&t->out, entry->name);
    if (is_hash(t) && t->id != REDIS_HKEYS)
        resp_bulk(&t->out, entry->value);
}

void hashes_list(struct redis_context *t)
{
    struct slice rest = t->key->next.value;
    struct collection_entry entry;

    if (!context_has_type(t, type_of(t)))
        return;
    if (t->id == REDIS_HGETALL)
        resp_map(&t->out, count_entries(t));
    else if (t->id == REDIS_SMEMBERS)
        resp_set(&t->out, count_entries(t));
    else
        resp_array(&t->out, count_entries(t));
    while (next_entry(t, &rest, &entry))
        write_entry(t, &entry);
}

void hashes_scan(struct redis_context *t)
{
    struct slice rest = t->key->next.value;
    struct collection_entry *entries, entry;
    struct scan_args words;
    uint64_t cursor;
    size_t n = 0;

    /* As in Redis, the options of a key that is absent are not read. */
    if (!scan_args_cursor(t->args[2], &t->out, &cursor) || !context_has_type(t, type_of(t)) ||
        !scan_args_options(t->args + 3, context_exists(t->key) ? t->n_args - 3 : 0, false, &t->out,
                           &words))
        return;
    entries = new_entries(t, count_entries(t));
    if (!entries)
        return;
    while (next_entry(t, &rest, &entry))
        if (glob_matches_within(words.pattern, entry.name, &t->glob_steps))
            entries[n++] = entry;
    if (t->glob_steps == 0) {
        context_refuse(t, SCAN_ARGS_SLOW);
    } else {
        resp_array(&t->out, 2);
        resp_bulk(&t->out, slice_str("0"));
        resp_array(&t->out, is_hash(t) ? 2 * n : n);
        for (size_t i = 0; i < n; i++)
            write_entry(t, &entries[i]);
    }
    free(entries);
}

/* Takes each member with the chance of those still wanted among those still to come, which makes
 * every choice of n members equally likely. */
static void pop(struct redis_context *t, size_t n, size_t n_members)
{
    struct collection_entry *entries = new_entries(t, n);
    struct slice rest = t->key->next.value;
    struct prng prng;

    if (!entries)
        return;
    prng_init(&prng, t->seed++);
    for (size_t i = 0; i < n && next_entry(t, &rest, &entries[i]); n_members--)
        if (prng_below(&prng, n_members) < n - i)
            write_entry(t, &entries[i++]);
    change(t, entries, n, true);
    free(entries);
}

void hashes_pop(struct redis_context *t)
{
    int64_t count = 1;

    if (t->n_args > 3) {
        context_refuse(t, CONTEXT_SYNTAX);
    } else if (t->n_args == 3 && (!decimal_read_shortest(t->args[2], &count) || count < 0)) {
        context_refuse(t, "value is out of range, must be positive");
    } else if (context_has_type(t, TYPE_SET)) {
        size_t n_members = count_entries(t), n = min_u64((uint64_t)count, n_members);

        if (t->n_args == 3)
            resp_set(&t->out, n);
        else if (n == 0)
            resp_null(&t->out);
        pop(t, n, n_members);
    }
}
