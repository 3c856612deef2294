/* opt: see opt.h. */
#include "client/command/opt.h"

#include <ctype.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

static const struct opt options[] = {
    {OPT_ENDPOINTS, 'e', "endpoints", "HOST:PORT,...", "QUOIT_ENDPOINTS",
     "nodes to connect to [127.0.0.1:7400]"},
    {OPT_BUCKET, 'b', "bucket", "NAME", "QUOIT_BUCKET", "the bucket of the keys [default]"},
    {OPT_TIMEOUT, 't', "timeout", "5s", "QUOIT_TIMEOUT", "give up after this long [5s]"},
    {OPT_CONSISTENCY, 'c', "consistency", "one|quorum|all", "QUOIT_CONSISTENCY",
     "replicas that must answer [quorum]"},
    {OPT_OUTPUT, 'o', "output", "FORMAT", "QUOIT_OUTPUT", "format of the results"},
    {OPT_DIRECT, 0, "direct", NULL, "QUOIT_DIRECT", "use exactly the endpoints given"},
    {OPT_TLS, 0, "tls", "DIR", "QUOIT_TLS", "encrypt, with the certificates in DIR"},
    {OPT_USER, 0, "user", "NAME", "QUOIT_USER", "log in with a password; asks for it"},
    {OPT_PASSWORD_FILE, 0, "password-file", "FILE", "QUOIT_PASSWORD_FILE",
     "read the password from FILE"},
    {OPT_PASSWORD_FD, 0, "password-fd", "N", "QUOIT_PASSWORD_FD",
     "read the password from descriptor N"},
    {OPT_VERBOSE, 'v', "verbose", NULL, "QUOIT_VERBOSE", "say on stderr what was done"},
    {OPT_QUIET, 'q', "quiet", NULL, "QUOIT_QUIET", "no progress, no notes; errors only"},
    {OPT_HELP, 'h', "help", NULL, NULL, "explain the verb"},
    {OPT_VERSION, 0, "version", NULL, NULL, "print the version"},
    {OPT_HEX, 0, "hex", NULL, NULL, "keys, sort keys and bounds are hexadecimal"},
    {OPT_HEX_VALUE, 0, "hex-value", NULL, NULL, "values are hexadecimal: no @ and no -"},
    {OPT_VALUE, 0, "value", "TEXT", NULL, "put: literal value; import: its column"},
    {OPT_TTL, 0, "ttl", "TIME", NULL, "time to live: 90s, 10m, 12h, 30d or never"},
    {OPT_REPEAT, 0, "repeat", NULL, NULL, "retry a lost write; it may be done twice"},
    {OPT_IF_ABSENT, 0, "if-absent", NULL, NULL, "only if the key does not exist"},
    {OPT_IF_PRESENT, 0, "if-present", NULL, NULL, "only if the key exists"},
    {OPT_IF_VERSION, 0, "if-version", "V", NULL, "only if it has this version, or token"},
    {OPT_IF_VALUE, 0, "if-value", "TEXT", NULL, "only if it has exactly this value"},
    {OPT_GET, 0, "get", NULL, NULL, "print the value that the key had"},
    {OPT_KEEP_TTL, 0, "keep-ttl", NULL, NULL, "a key that exists keeps its time to live"},
    {OPT_WITH_VERSION, 0, "with-version", NULL, NULL, "print the key's version as a first line"},
    {OPT_WAIT, 0, "wait", "TIME", NULL, "wait this long for the lock [for ever]"},
    {OPT_NO_WAIT, 0, "no-wait", NULL, NULL, "give up at once if the lock is held"},
    {OPT_KIND, 0, "kind", "lww|strong", NULL, "the kind of a new bucket [lww]"},
    {OPT_SORT, 0, "sort", "SORT", NULL, "the record's sort key; import: its column"},
    {OPT_FROM, 0, "from", "SORT", NULL, "only sort keys at or above SORT"},
    {OPT_TO, 0, "to", "SORT", NULL, "only sort keys below SORT"},
    {OPT_ALL, 0, "all", NULL, NULL, "all records of KEY, whatever the sort key"},
    {OPT_REVERSE, 0, "reverse", NULL, NULL, "highest sort key first"},
    {OPT_LIMIT, 0, "limit", "N", NULL, "print at most N records"},
    {OPT_KEYS_ONLY, 0, "keys-only", NULL, NULL, "print no values"},
    {OPT_VALUES, 0, "values", NULL, NULL, "print the values too"},
    {OPT_COUNT_ONLY, 0, "count", NULL, NULL, "print only the number of records"},
    {OPT_PAGE, 0, "page", "TOKEN", NULL, "go on where an earlier command ended"},
    {OPT_DEADLINE, 0, "deadline", "TIME", NULL, "end after TIME, and say what is missing"},
    {OPT_JSONL, 0, "jsonl", NULL, NULL, "JSON lines instead of key<TAB>value"},
    {OPT_IN_FLIGHT, 0, "in-flight", "N", NULL, "requests in flight at once [512]"},
    {OPT_MAX_ERRORS, 0, "max-errors", "N", NULL, "bad lines to name on stderr [20]"},
    {OPT_FORMAT, 0, "format", "export|csv|tsv|json", NULL, "format of the file [by its name]"},
    {OPT_KEY, 0, "key", "COLUMN", NULL, "column or member that is the key [key]"},
    {OPT_NO_HEADER, 0, "no-header", NULL, NULL, "the first row is a record, too"},
    {OPT_SEPARATOR, 0, "separator", "CHAR", NULL, "column separator [detects , ; or TAB]"},
    {OPT_ENCODING, 0, "encoding", "NAME", NULL, "character encoding, as in windows-1252"},
    {OPT_STOP_AFTER, 0, "stop-after", "N", NULL, "end after this many bad lines"},
    {OPT_REJECTS, 0, "rejects", "FILE", NULL, "write lines that were not stored to FILE"},
    {OPT_MIX, 0, "mix", "a|b|c|d|f", NULL, "YCSB workload"},
    {OPT_READS, 0, "reads", "PERCENT", NULL, "share of reads; the rest are writes [50]"},
    {OPT_WRITE, 0, "write", "put|add|cas", NULL, "what a write is [put]"},
    {OPT_KEYS, 0, "keys", "N", NULL, "number of keys, loaded first [100000]"},
    {OPT_VALUE_SIZE, 0, "value-size", "BYTES", NULL, "size of each value [100]"},
    {OPT_CLIENTS, 0, "clients", "N", NULL, "connections to each node [50]"},
    {OPT_DEPTH, 0, "depth", "N", NULL, "requests in flight per client [1]"},
    {OPT_DISTRIBUTION, 0, "distribution", "uniform|zipf|latest", NULL,
     "key choice [uniform, or the mix's]"},
    {OPT_RATE, 0, "rate", "OPS", NULL, "open loop: operations per second to start"},
    {OPT_DURATION, 0, "duration", "5s", NULL, "how long to measure [5s]"},
    {OPT_WARMUP, 0, "warmup", "1s", NULL, "how long to run before measuring [1s]"},
    {OPT_THREADS, 0, "threads", "N", NULL, "threads to spread the clients over [1]"},
    {OPT_SEED, 0, "seed", "N", NULL, "seed of the random choices [1]"},
    {OPT_PREFIX, 0, "prefix", "TEXT", NULL, "start of (sort) keys; in bench [bench:]"},
    {OPT_NO_LOAD, 0, "no-load", NULL, NULL, "reuse the keys of an earlier run"},
    {OPT_ASSERT, 0, "assert", "'p99_us<5000,...'", NULL, "exit 11 unless all assertions hold"},
    {OPT_DIR, 0, "dir", "DIR", NULL, "folder of the authority [quoit-certs]"},
    {OPT_VALID, 0, "valid", "TIME", NULL, "12h, 90d, 2y [1y; an authority 10y]"},
    {OPT_CLUSTER, 0, "cluster", "ID", NULL, "id of a running cluster [a new one]"},
    {OPT_NEXT, 0, "next", NULL, NULL, "make a second authority, to change over"},
    {OPT_RETIRE, 0, "retire", NULL, NULL, "drop the old authority after a change"},
    {OPT_FILE, 0, "file", "FILE", NULL, "write the token to FILE [stdout]"},
    {OPT_DROP, 0, "drop", NULL, NULL, "withdraw the token of this node"},
    {OPT_OLDER, 0, "older", NULL, NULL, "spare the newest key"},
    {OPT_FORCE, 0, "force", NULL, NULL, "even a key that is needed"},
    {OPT_CHECK, 0, "check", NULL, NULL, "exit 11 unless it is HEALTHY, for monitors"},
    {OPT_YES, 'y', "yes", NULL, NULL, "do it without asking"},
    {OPT_DRY_RUN, 0, "dry-run", NULL, NULL, "show what would be done, change nothing"},
    {OPT_DETACH, 0, "detach", NULL, NULL, "do not wait for the end of the job"},
    {OPT_ROLE, 0, "role", "ROLE,...", NULL, "add: the roles of the new user"},
    {OPT_ASK_PASSWORD, 0, "ask-password", NULL, NULL, "ask for a new password, twice"},
    {OPT_NEW_PASSWORD_FILE, 0, "new-password-file", "FILE", NULL,
     "read the new password from FILE"},
    {OPT_NONE, 0, "none", NULL, NULL, "password: remove it"},
    {OPT_ALL_BUCKETS, 0, "all-buckets", NULL, NULL, "the grant is for every bucket"},
    {OPT_VNODES, 0, "vnodes", NULL, NULL, "with -o json: who holds each partition"},
};

#define N_OPTIONS (sizeof(options) / sizeof(options[0]))

const struct opt *opt_find(enum opt_id id)
{
    size_t i;

    for (i = 0; i < N_OPTIONS; i++) {
        if (options[i].id == id)
            return &options[i];
    }
    return NULL;
}

/* ---- did you mean ------------------------------------------------------------------------ */

#define WORD_MAX 64 /* bytes of the longest name of a bucket, user or role */

static bool is_same(char a, char b)
{
    return tolower((unsigned char)a) == tolower((unsigned char)b);
}

/* Edits (insert, drop, replace, swap neighbours) between two short words, whatever their case. */
static size_t edits(const char *a, const char *b)
{
    size_t d[WORD_MAX + 1][WORD_MAX + 1], n = strlen(a), m = strlen(b), i, j, best;

    if (n > WORD_MAX || m > WORD_MAX)
        return WORD_MAX;
    for (i = 0; i <= n; i++)
        d[i][0] = i;
    for (j = 0; j <= m; j++)
        d[0][j] = j;
    for (i = 1; i <= n; i++) {
        for (j = 1; j <= m; j++) {
            best = d[i - 1][j - 1] + !is_same(a[i - 1], b[j - 1]);
            if (d[i - 1][j] + 1 < best)
                best = d[i - 1][j] + 1;
            if (d[i][j - 1] + 1 < best)
                best = d[i][j - 1] + 1;
            if (i > 1 && j > 1 && is_same(a[i - 1], b[j - 2]) && is_same(a[i - 2], b[j - 1]) &&
                d[i - 2][j - 2] + 1 < best)
                best = d[i - 2][j - 2] + 1;
            d[i][j] = best;
        }
    }
    return d[n][m];
}

const char *opt_suggest(const char *word, const char *const *names, size_t n)
{
    size_t i, e, best = 1 + strlen(word) / 3;
    const char *ret = NULL;

    for (i = 0; i < n; i++) {
        e = edits(word, names[i]);
        if (e <= best && e < strlen(names[i])) {
            if (!ret || e < best)
                ret = names[i];
            best = e;
        }
    }
    return ret;
}

/* ---- parsing ----------------------------------------------------------------------------- */

/* True for the names under which other programs take a password. */
static bool is_password_option(const char *word)
{
    static const char *const names[] = {"password", "new-password", "passwd", "pass"};

    for (size_t i = 0; i < sizeof(names) / sizeof(names[0]); i++) {
        if (!strcmp(word, names[i]))
            return true;
    }
    return false;
}

static int unknown_option(const char *text, size_t len, char *message, size_t size)
{
    const char *names[N_OPTIONS], *meant;
    char word[WORD_MAX + 1];
    size_t i;

    for (i = 0; i < N_OPTIONS; i++)
        names[i] = options[i].name;
    snprintf(word, sizeof(word), "%.*s", (int)len, text);
    meant = opt_suggest(word, names, N_OPTIONS);
    if (is_password_option(word))
        snprintf(message, size,
                 "there is no --%s: others see a command line, in ps and in the history. --user "
                 "NAME asks for the password, or reads --password-file FILE. To set one: "
                 "--ask-password, or --new-password-file FILE",
                 word);
    else if (meant)
        snprintf(message, size, "unknown option --%s (did you mean --%s?)", word, meant);
    else
        snprintf(message, size, "unknown option --%s; `quoit help` lists them", word);
    return -1;
}

struct cursor {
    int argc, at;
    char **argv;
};

/* The value of an option: glued to it, or the next word. */
static int take_value(struct cursor *c, const struct opt *o, const char *glued,
                      struct opt_values *ret, char *message, size_t size)
{
    if (!o->arg) {
        if (glued) {
            snprintf(message, size, "--%s takes no value", o->name);
            return -1;
        }
        ret->of[o->id] = "1";
        return 0;
    }
    if (!glued) {
        if (c->at + 1 >= c->argc) {
            snprintf(message, size, "--%s needs a value (%s)", o->name, o->arg);
            return -1;
        }
        glued = c->argv[++c->at];
    }
    ret->is_repeated[o->id] = ret->of[o->id] != NULL;
    ret->of[o->id] = glued;
    return 0;
}

static int parse_long(struct cursor *c, const char *text, struct opt_values *ret, char *message,
                      size_t size)
{
    const char *equals = strchrnul(text, '=');
    size_t i, len = (size_t)(equals - text);

    for (i = 0; i < N_OPTIONS; i++) {
        if (strlen(options[i].name) == len && memcmp(options[i].name, text, len) == 0)
            return take_value(c, &options[i], *equals ? equals + 1 : NULL, ret, message, size);
    }
    return unknown_option(text, len, message, size);
}

/* -v, -qv, -ojson, -o json */
static int parse_short(struct cursor *c, const char *text, struct opt_values *ret, char *message,
                       size_t size)
{
    size_t i;

    for (; *text; text++) {
        for (i = 0; i < N_OPTIONS && options[i].letter != *text; i++)
            ;
        if (i == N_OPTIONS) {
            bool is_lock = ret->n_args && !strcmp(ret->args[0], "lock");

            snprintf(message, size, "unknown option -%c; %s behind `--`", *text,
                     is_lock ? "the command of a lock and its options go"
                             : "a key that starts with a dash goes");
            return -1;
        }
        if (options[i].arg)
            return take_value(c, &options[i], text[1] ? text + 1 : NULL, ret, message, size);
        ret->of[options[i].id] = "1";
    }
    return 0;
}

static bool env_false(const char *value)
{
    return !*value || !strcmp(value, "0") || !strcmp(value, "no") || !strcmp(value, "false");
}

static void from_environment(struct opt_values *ret)
{
    const char *value;
    size_t i;

    for (i = 0; i < N_OPTIONS; i++) {
        if (!options[i].env || ret->of[options[i].id])
            continue;
        value = getenv(options[i].env);
        if (value && *value && (options[i].arg || !env_false(value))) {
            ret->of[options[i].id] = options[i].arg ? value : "1";
            ret->from_env[options[i].id] = true;
        }
    }
}

/* True for the -5 of `add KEY -5`. No option has a digit as its letter. */
static bool is_negative_number(const struct opt_values *v, const char *text)
{
    static const char *const verbs[] = {"add", "put", "set", "expire"};

    for (size_t i = 0; v->n_args == 2 && i < sizeof(verbs) / sizeof(verbs[0]); i++) {
        if (!strcmp(v->args[0], verbs[i]))
            return text[1] >= '0' && text[1] <= '9';
    }
    return false;
}

int opt_parse(int argc, char **argv, struct opt_values *ret, char *message, size_t size)
{
    struct cursor c = {.argc = argc, .at = 1, .argv = argv};
    bool only_args = false;
    const char *text;
    int r = 0;

    *ret = (struct opt_values){.args = (const char **)(void *)(argv + 1)};
    for (; c.at < argc && r == 0; c.at++) {
        text = argv[c.at];
        if (only_args || text[0] != '-' || !text[1] || is_negative_number(ret, text)) {
            ret->args[ret->n_args++] = text;
            ret->n_plain += !only_args;
        } else if (!strcmp(text, "--")) {
            only_args = true;
        } else if (text[1] == '-') {
            r = parse_long(&c, text + 2, ret, message, size);
        } else {
            r = parse_short(&c, text + 1, ret, message, size);
        }
    }
    from_environment(ret);
    return r;
}

/* What to type instead of an option that a verb does not take, or NULL. */
static const char *instead_of(const char *verb, enum opt_id id)
{
    static const char nodes[] = "nodes are added with `quoit admin add NODE...`";
    static const struct {
        const char *verb;
        enum opt_id id;
        const char *text;
    } hints[] = {
        {"ls", OPT_REVERSE,
         "keys come in no order; `quoit scan KEY --reverse` reads the records of one key "
         "backwards, and `quoit ls | sort -r` sorts"},
        {"ls", OPT_PREFIX, "the prefix is its argument: `quoit ls PREFIX`"},
        {"ls", OPT_COUNT_ONLY, "`quoit count PREFIX` counts"},
        {"ls", OPT_KEYS_ONLY, "it prints no values unless --values is given"},
        {"count", OPT_PREFIX, "the prefix is its argument: `quoit count PREFIX`"},
        {"scan", OPT_VALUES, "it prints the values unless --keys-only is given"},
        {"scan", OPT_SORT, "records always come in order; `quoit get KEY --sort SORT` reads one"},
        {"get", OPT_FROM, "`quoit scan KEY --from SORT` reads a range of records"},
        {"get", OPT_ALL, "`quoit scan KEY` prints all records of a key"},
        {"get", OPT_PREFIX, "`quoit ls PREFIX --values` prints the keys that have a prefix"},
        {"where", OPT_SORT, "all records of a key lie on the same nodes: `quoit where KEY`"},
        {"add", OPT_YES, nodes},
        {"add", OPT_DRY_RUN, nodes},
        {"add", OPT_DETACH, nodes},
        {"add", OPT_REPEAT, "it is sent again by itself, and never done twice"},
        {"expire", OPT_TTL, "the time is its argument: `quoit expire KEY 10m`"},
        {"admin bucket set", OPT_KIND,
         "a kind cannot be changed; make a new bucket, and copy with export and import"},
    };

    for (size_t i = 0; i < sizeof(hints) / sizeof(hints[0]); i++) {
        if (hints[i].id == id && !strcmp(hints[i].verb, verb))
            return hints[i].text;
    }
    return NULL;
}

static int not_taken(const char *verb, const struct opt *o, char *message, size_t size)
{
    const char *instead = instead_of(verb, o->id);

    if (instead)
        snprintf(message, size, "%s does not take --%s: %s", verb, o->name, instead);
    else
        snprintf(message, size, "%s does not take --%s; see `quoit %s --help`", verb, o->name,
                 verb);
    return -1;
}

int opt_check(const struct opt_values *v, const char *verb, const enum opt_id *allowed,
              char *message, size_t size)
{
    const enum opt_id *a;
    size_t i;

    for (i = 0; i < N_OPTIONS; i++) {
        if (!v->of[options[i].id] || options[i].env || options[i].id == OPT_HELP ||
            options[i].id == OPT_VERSION)
            continue;
        for (a = allowed; *a != OPT_END && *a != options[i].id; a++)
            ;
        if (*a == OPT_END)
            return not_taken(verb, &options[i], message, size);
    }
    return 0;
}
