/* context: the execution context of one Redis command, and helpers for the functions that implement
 * commands. Private to this folder.
 *
 * A key's `next` is its state after the commands so far, or a tombstone if it is absent. A command
 * writes exactly one reply, and changes nothing until its last check has passed. If it runs out of
 * memory it sets the writer's error, which aborts the whole run.
 */
#ifndef QUOIT_CORE_REDIS_CONTEXT_H
#define QUOIT_CORE_REDIS_CONTEXT_H

#include "server/core/redis/run.h"

/* Length of the text of a float, and a zero: the largest long double has 4,933 digits. */
#define CONTEXT_FLOAT_BYTES 5120u

/* Number of marks: one for each 4 KiB of the largest collection. */
#define CONTEXT_MARKS 256u

/* Offsets of entries, in ascending order, in the collection that was last searched or made. A
 * search starts at the nearest, so that a hundred commands do not walk a large one each. */
struct context_marks {
    uintptr_t text; /* its address; it may have been freed */
    bool are_laid;
    uint32_t n;
    uint32_t at[CONTEXT_MARKS];
};

struct hash_index;

struct redis_context {
    const struct redis_input *in;
    struct resp out;
    uint64_t seed;
    size_t glob_steps;           /* left for the patterns of this run */
    struct context_marks *marks; /* NULL: the run has only one call */
    enum redis_id id;            /* these four are of the present command */
    const struct slice *args;
    size_t n_args;
    struct redis_key *key;          /* its first */
    size_t n_found;                 /* context_find searches from here */
    const struct hash_index *index; /* of the keys, for a script that has many; else NULL */
    size_t n_probes;                /* of that index, so far */
    uint64_t script_work;           /* what counts as spent of the budget of this run's scripts */
    bool has_short_budget;          /* see eval.c */
    /* What commands on hashes and sets have done, for which a script is charged. */
    size_t n_entries_read, name_bytes_read, bytes_copied;
};

/* Runs a call that has passed redis_command_check. */
void context_run(struct redis_context *t, const struct redis_call *call);

/* NULL only before the command runs: the key is not in the input. */
struct redis_key *context_find(struct redis_context *t, struct slice name);
/* The slot of `index` that has the key, or else the free one for it. */
uint16_t *context_slot(struct redis_context *t, struct slice name);

static inline bool context_exists(const struct redis_key *key)
{
    return !key->next.deleted;
}

/* The key's value becomes these bytes, which outlive the run. It keeps its moment, or gets that of
 * its bucket if it was absent. */
void context_store(const struct redis_context *t, struct redis_key *key, uint8_t type,
                   struct slice value);
/* The same for the first key, which takes over the blob. False for NULL: no memory. */
bool context_store_blob(struct redis_context *t, uint8_t type, struct blob *value);
void context_delete(struct redis_key *key);
/* Gives a key that exists a moment, or deletes it if that has passed. */
void context_expire(const struct redis_context *t, struct redis_key *key, int64_t at_ms);
/* The moment of a command's time: `amount` in seconds or milliseconds, from now or since 1970.
 * False: it overflows. */
bool context_moment(int64_t amount, bool in_seconds, uint64_t from_ms, int64_t *ret_ms);

/* Each of these writes the error, and returns false, if its check fails. */
bool context_refuse(struct redis_context *t, const char *text);
bool context_refuse_time(struct redis_context *t);
/* The first key is absent or of this type. */
bool context_has_type(struct redis_context *t, uint8_t type);
/* The words from `first` on come in pairs. */
bool context_has_pairs(struct redis_context *t, size_t first);
bool context_integer(struct redis_context *t, struct slice text, int64_t *ret);
bool context_add(struct redis_context *t, int64_t a, int64_t b, int64_t *ret);
/* `error`: what to say if the text is no float. */
bool context_float(struct redis_context *t, struct slice text, const char *error, long double *ret);
/* The text of a sum, in `room`. */
bool context_float_text(struct redis_context *t, long double sum, char room[CONTEXT_FLOAT_BYTES],
                        struct slice *ret);

#define CONTEXT_SYNTAX "syntax error"
#define CONTEXT_NO_FLOAT "value is not a valid float"

/* The functions that table.h names. One that serves several commands looks at t->id. */
typedef void redis_run_fn(struct redis_context *t);
redis_run_fn keys_del, keys_exists, keys_expire, keys_persist, keys_rename, keys_ttl, keys_type;
redis_run_fn strings_append, strings_delex, strings_get, strings_getrange, strings_incr,
    strings_incrbyfloat, strings_mget, strings_mset, strings_setrange, strings_strlen;
redis_run_fn eval_run;
redis_run_fn strings_getex, strings_set;
redis_run_fn hashes_count, hashes_get, hashes_incr, hashes_incrbyfloat, hashes_list, hashes_pop,
    hashes_put, hashes_remove, hashes_scan;

/* False: the text of the hash has no such field. */
bool hashes_find(struct slice text, struct slice name, struct slice *ret_value);

struct strings_set_facts {
    bool names_time, gives_old;
};

/* The options of a command that strings_set runs. False: they have a syntax error. */
bool strings_set_survey(const struct redis_call *call, struct strings_set_facts *ret);

#endif
