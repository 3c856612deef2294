/* opt: parses the command line by one table.
 *
 * Every option has one entry in the table in opt.c, and each verb lists the options it takes. Help,
 * man page and completions are generated from the same table, so they cannot go out of date.
 * Options may come before or after the verb; `--` ends them; a lone `-` is an argument, and so is a
 * negative number behind the key of add, put and expire. A common option that is not given is taken
 * from the environment.
 */
#ifndef QUOIT_CLIENT_OPT_H
#define QUOIT_CLIENT_OPT_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

enum opt_id {
    OPT_END = 0, /* ends a verb's list */
    OPT_ENDPOINTS,
    OPT_BUCKET,
    OPT_TIMEOUT,
    OPT_CONSISTENCY,
    OPT_OUTPUT,
    OPT_DIRECT,
    OPT_TLS,
    OPT_USER,
    OPT_PASSWORD_FILE,
    OPT_PASSWORD_FD,
    OPT_VERBOSE,
    OPT_QUIET,
    OPT_HELP,
    OPT_VERSION,
    OPT_HEX,
    OPT_HEX_VALUE,
    OPT_VALUE,
    OPT_TTL,
    OPT_REPEAT,
    OPT_IF_ABSENT,
    OPT_IF_PRESENT,
    OPT_IF_VERSION,
    OPT_IF_VALUE,
    OPT_GET,
    OPT_KEEP_TTL,
    OPT_WITH_VERSION,
    OPT_WAIT,
    OPT_NO_WAIT,
    OPT_KIND,
    OPT_SORT,
    OPT_FROM,
    OPT_TO,
    OPT_ALL,
    OPT_REVERSE,
    OPT_LIMIT,
    OPT_KEYS_ONLY,
    OPT_VALUES,
    OPT_COUNT_ONLY,
    OPT_PAGE,
    OPT_DEADLINE,
    OPT_JSONL,
    OPT_IN_FLIGHT,
    OPT_MAX_ERRORS,
    OPT_FORMAT,
    OPT_KEY,
    OPT_NO_HEADER,
    OPT_SEPARATOR,
    OPT_ENCODING,
    OPT_STOP_AFTER,
    OPT_REJECTS,
    OPT_MIX,
    OPT_READS,
    OPT_WRITE,
    OPT_KEYS,
    OPT_VALUE_SIZE,
    OPT_CLIENTS,
    OPT_DEPTH,
    OPT_DISTRIBUTION,
    OPT_RATE,
    OPT_DURATION,
    OPT_WARMUP,
    OPT_THREADS,
    OPT_SEED,
    OPT_PREFIX,
    OPT_NO_LOAD,
    OPT_ASSERT,
    OPT_DIR,
    OPT_VALID,
    OPT_CLUSTER,
    OPT_NEXT,
    OPT_RETIRE,
    OPT_FILE,
    OPT_DROP,
    OPT_OLDER,
    OPT_FORCE,
    OPT_CHECK,
    OPT_VNODES,
    OPT_YES,
    OPT_DRY_RUN,
    OPT_DETACH,
    OPT_ROLE,
    OPT_ASK_PASSWORD,
    OPT_NEW_PASSWORD_FILE,
    OPT_NONE,
    OPT_ALL_BUCKETS,
    OPT_COUNT
};

struct opt {
    enum opt_id id;
    char letter;      /* 0: none */
    const char *name; /* without the dashes */
    const char *arg;  /* placeholder for its value in the help; NULL: a switch */
    const char *env;  /* its environment variable, or NULL; with one it is common to all verbs */
    const char *help;
};

struct opt_values {
    const char *of[OPT_COUNT];   /* value, "1" for a switch, NULL when not given */
    bool from_env[OPT_COUNT];    /* the value came from the environment */
    bool is_repeated[OPT_COUNT]; /* a value was given twice or more; the last one counts */
    const char **args;           /* the words that are no options, in the array of argv */
    int n_args, n_plain;         /* all of them; those before `--` */
};

const struct opt *opt_find(enum opt_id id); /* NULL if out of range */

/* Fills *ret from argv[1..] and the environment; args[0] is the verb. The arguments are moved to
 * the front of argv[1..], so there may be any number. 0, or -1 with a sentence in `message`.
 * Whether the options fit the verb is left to opt_check. */
int opt_parse(int argc, char **argv, struct opt_values *ret, char *message, size_t size);
/* Checks that every option given is common or in `allowed`. 0, or -1 with a sentence in
 * `message`. */
int opt_check(const struct opt_values *v, const char *verb, const enum opt_id *allowed,
              char *message, size_t size);

/* The entry of names[0..n) of which `word` is probably a misspelling, or NULL. */
const char *opt_suggest(const char *word, const char *const *names, size_t n);

#endif
