/* cli: what all verbs share: parsing of options, keys and values; the handle; messages; exit codes;
 * JSON.
 *
 * stdout carries only results. Messages for people go to stderr through report().
 */
#ifndef QUOIT_CLIENT_CLI_H
#define QUOIT_CLIENT_CLI_H

#include "client/command/shared/cli/password.h"
#include "client/command/shared/cli/text_layout.h"
#include "client/command/shared/cli/verbs.h"
#include "proto/api/quoit.h"
#include "proto/base/slice.h"
#include "proto/json/object_fields.h"
#include "proto/text/text.h"

/* Exit codes. Each has the same meaning for all verbs. */
enum cli_exit {
    CLI_OK = 0,
    CLI_ERROR = 1,
    CLI_USAGE = 2,
    CLI_NOT_FOUND = 3,
    CLI_CONFLICT = 4,    /* a condition does not hold, or a lock is held */
    CLI_UNREACHABLE = 5, /* no node, or none that serves */
    CLI_UNKNOWN = 6,     /* a read: no answer in time; a write: outcome unknown */
    CLI_DENIED = 7,      /* TLS, the login or a right; nothing was done */
    CLI_NO_QUORUM = 8,   /* refused, nothing was written */
    CLI_SAFETY = 9,
    CLI_PARTIAL = 10,
    CLI_ASSERTION = 11,
    CLI_LOCK_LOST = 12,
    CLI_INTERRUPTED = 130
};

#define CLI_OUTPUTS "raw|json|jsonl|table|tsv|csv" /* the names of the formats, in their order */

enum cli_output {
    OUTPUT_DEFAULT,
    OUTPUT_RAW,
    OUTPUT_JSON,
    OUTPUT_JSONL,
    OUTPUT_TABLE,
    OUTPUT_TSV,
    OUTPUT_CSV
};

/* In front of a local variable: calls `deinit` with its address when it goes out of scope. */
#define CLEANUP(deinit) __attribute__((cleanup(deinit)))

#define CLI_REASON_BYTES 300     /* of a node's sentence within a message; a longer one is cut */
#define CLI_HINT_TIMEOUT_MS 500u /* of a request that only serves a hint; a person waits for it */
#define CLI_SEE_RIGHTS "`quoit whoami` shows your permissions."

struct cli {
    const struct verb *verb;
    struct opt_values opt;
    struct quoit_config config;
    struct quoit *q;        /* of cli_connect; the frame frees it when the verb has returned */
    struct quoit_life life; /* of --ttl; without it no field but the size is set */
    uint32_t bucket;        /* id of --bucket, set by cli_connect_bucket; 0: the default */
    uint8_t sort[QUOIT_KEY_BYTES_MAX]; /* of --sort */
    size_t sort_len;
    uint32_t spread;           /* of --spread; 0: none */
    struct password *password; /* of --user; shared by the copies of this struct */
    int password_fd;           /* of --password-fd */
    enum cli_output output;
    bool in_shell;
    bool needs_strong;           /* this use of the verb does, although its row does not say so */
    const char *shell_bucket;    /* that the shell is in, also if the verb takes none; or NULL */
    const struct buf *txn_lines; /* that the shell has collected for txn; or NULL */
    bool only_checks_lines;      /* txn parses txn_lines, and sends nothing */
    size_t line;                 /* number of the transaction's line that this stands for; or 0 */
    bool verbose, quiet;
    bool out_tty, err_tty;
};

/* Options of a request that fails at once if no node answers: a person waits for it. */
extern const struct quoit_options cli_at_once;

static inline bool cli_is_verb(const struct cli *cli, const char *name)
{
    return !strcmp(cli->verb->name, name);
}

static inline bool cli_is_json(const struct cli *cli)
{
    return cli->output == OUTPUT_JSON || cli->output == OUTPUT_JSONL;
}

/* True if stdout gets sentences: neither JSON nor --quiet is asked for. */
static inline bool cli_talks(const struct cli *cli)
{
    return !cli_is_json(cli) && !cli->quiet;
}

/* True if the only argument is a `-` that does not stand behind `--`. */
static inline bool cli_is_dash_alone(const struct cli *cli)
{
    return cli->opt.n_args == 2 && cli->opt.n_plain == 2 && !strcmp(cli->opt.args[1], "-");
}

/* True if the verb's key is a counter that spreads, unless the verb means a range. */
static inline bool cli_is_spread_counter(const struct cli *cli)
{
    return cli->spread && cli->sort_len == 0;
}

/* True if the nodes will know a user: by a certificate, or by a password. */
static inline bool cli_logs_in(const struct cli *cli)
{
    return cli->opt.of[OPT_TLS] || cli->opt.of[OPT_USER];
}

/* True for a failure that the next key would meet as well, so that a long list should end. */
static inline bool cli_fails_every_key(int code)
{
    return code == -QUOIT_ERR_UNREACHABLE || code == -QUOIT_ERR_UNKNOWN_BUCKET ||
           code == -QUOIT_ERR_LEVEL_LOW || code == -QUOIT_ERR_UNSUPPORTED ||
           code == -QUOIT_ERR_LOGIN || code == -QUOIT_ERR_TLS || code == -QUOIT_ERR_SWITCHED;
}

/* ---- report.c: messages ---- */

/* Prints "quoit: ..." on stderr, wrapped at 80 columns with a hanging indent. */
void report(const char *format, ...) __attribute__((format(printf, 1, 2)));
/* Reports, and has the value `code`. A macro, so that static analysis knows that value. */
#define report_exit(code, ...) (report(__VA_ARGS__), (code))
/* Like report. For a line of a transaction, the message begins with "txn: line 3: ". */
void report_at(const struct cli *cli, const char *format, ...)
    __attribute__((format(printf, 2, 3)));
/* What messages call the command: the verb's name, or "txn: line 3". */
struct text report_subject(const struct cli *cli);
/* Prints a usage error and how to get help. Returns CLI_USAGE. */
int report_usage(const struct cli *cli, const char *format, ...)
    __attribute__((format(printf, 2, 3)));
/* Reports a failed request and what to do about it. Returns the exit code. `key` may be empty. */
int report_result(const struct cli *cli, const char *what, struct slice key,
                  const struct quoit_result *result);
/* Like report_result, for a request without a key. */
int report_request(const struct cli *cli, const char *what, const struct quoit_result *result);
/* Like report_result, for a failed change of the cluster: a plan's commit or an order to a job. */
int report_change(const struct cli *cli, const char *what, const struct quoit_result *result);
/* Says that a change of the cluster may have been done. `text` is the reason; without `advice` it
 * says that the command may be run again. Returns CLI_UNKNOWN. */
int report_unknown_change(const char *what, const char *text, const char *advice);
/* Says that the node does not know a request that needs `level`. Returns CLI_SAFETY. */
int report_older_node(const char *what, const struct quoit_result *result, unsigned level);
/* The same for level 5, which has partitions of buckets and tags. */
int report_too_old(const char *what, const struct quoit_result *result);
/* For the failure of an administrative request that came with level 6, and may be repeated. */
int report_level_6(const struct cli *cli, const char *what, bool is_change,
                   const struct quoit_result *r);
/* Says that no bucket has the name, and what to do. `meant` is a similar name, or NULL. */
void report_no_bucket(const struct cli *cli, const char *name, const char *meant);
/* Says that `what` needs a strong bucket, and how to get one. */
void report_not_strong(const struct cli *cli, const char *what);
/* The sentence of a refusal says what to do. This adds what only the command knows: which variable
 * has named the folder or the user. report_result calls it by itself. */
void report_access_advice(const struct cli *cli, int code);
int exit_of_code(int code);
/* The exit code that report_result returns for this verb and code. */
int exit_of_result(const struct cli *cli, const char *what, int code);

/* ---- cli.c ---- */

/* Fills the fields of `cli` from its options. CLI_OK, or an exit code after a message. */
int cli_setup(struct cli *cli);
/* The part of cli_setup that reads --ttl, --sort and --spread. */
int cli_setup_record(struct cli *cli);
/* Refuses the options that are neither common nor in `allowed`. `what` names the verb, with its
 * action if it has one. CLI_OK, or CLI_USAGE after a message. */
int cli_check_options(const struct cli *cli, const char *what, const enum opt_id *allowed);
/* Makes cli->q unless it exists, and reads the password of --user. CLI_OK, or an exit code after a
 * message. */
int cli_connect(struct cli *cli);
/* Frees cli->q. A verb calls it only for a copy of `cli`, or to have the callbacks of requests
 * under way run while their memory exists. */
void cli_disconnect(struct cli *cli);
/* Checks that a node answers, and fetches the ring unless --direct is given. CLI_OK, or an exit
 * code after a message. */
int cli_greet(const struct cli *cli);
/* Checks the spelling of a bucket's name. CLI_OK, or CLI_USAGE after a message. */
int cli_bucket_name(const struct cli *cli, const char *name);
/* If the bucket does not stand on the line, where it comes from: "the shell is in". Else NULL. */
const char *cli_implied_bucket(const struct cli *cli);
/* The buckets, for a hint: none if the cluster does not tell them in time. They and the result of
 * cli_bucket_meant last until the handle's next request. */
struct quoit_buckets cli_buckets(struct quoit *q);
/* The bucket of which `name` may be a misspelling, or NULL. */
const char *cli_bucket_meant(struct quoit *q, const char *name);
/* Like cli_connect, for verbs that work on keys: also finds the id of --bucket. */
int cli_connect_bucket(struct cli *cli);
/* Finds the id of the bucket that an admin verb is about. CLI_OK, or an exit code after a message:
 * CLI_NOT_FOUND if there is none. */
int cli_admin_bucket(const struct cli *cli, const char *what, const char *name, uint32_t *ret_id);
/* Reads an option that takes one tag; *ret is NULL if it is not given. CLI_OK or CLI_USAGE. */
int cli_tag(const struct cli *cli, enum opt_id id, const char **ret);
/* Parses a numeric option in [min, max]; leaves *ret as it is if the option is not given. CLI_OK or
 * CLI_USAGE. */
int cli_number(const struct cli *cli, enum opt_id id, uint64_t min, uint64_t max, uint64_t *ret);
int cli_duration_us(const struct cli *cli, enum opt_id id, uint64_t *ret);
/* Like cli_number, for an option whose row lists its values as "a|b|c". *ret is the place of the
 * value in that list, from 0. */
int cli_choice(const struct cli *cli, enum opt_id id, unsigned *ret);
/* Appends the key given as an argument (hexadecimal with --hex). */
int cli_key(const struct cli *cli, const char *arg, struct buf *out);
/* A key for a message, with --sort and --spread as they are typed: "room:7 --sort 10:00". */
struct text cli_show_key(const struct cli *cli, struct slice key);
/* What the handle's last result, a conflict, has found, for a message: the value in quotes, "a
 * hash" or "a set". */
struct text cli_show_present(const struct cli *cli, const struct quoit_result *r);
/* The options of a get, put or del. They point into `cli`. */
struct quoit_options cli_key_options(const struct cli *cli);
/* Parses the verb's first argument as a key, makes a handle and calls `run`. Returns the exit
 * code. */
int cli_with_key(struct cli *cli, int (*run)(struct cli *cli, struct slice key));
/* Appends the value: literal, `-` standard input, `@file`. */
int cli_value(const struct cli *cli, const char *arg, bool literal, struct buf *out);
/* Writes stored data to stdout: unchanged to a pipe or file; to a terminal with control characters
 * escaped, so that the terminal does not act on them. 0, -QUOIT_ERR_IO, -QUOIT_ERR_NO_MEMORY. */
int cli_write(const struct cli *cli, struct slice bytes);
/* Like cli_write, for text that is JSON: a terminal gets JSON's own escapes. */
int cli_write_json(const struct cli *cli, struct slice json);
/* Closes stdout and returns `code`. If writing to stdout failed, reports that (except for a closed
 * pipe) and turns CLI_OK into CLI_ERROR. */
int cli_finish(int code);

/* Rows for FIELDS. This one is key, and sort_key if --sort gives one. */
struct field cli_field_key(const struct cli *cli, struct slice key);
/* expires_ms and expires, both null for 0. */
struct field cli_field_expiry(uint64_t expires_ms);
/* Prints the object and releases it: indented for json, on one line for jsonl. */
int cli_json_print(const struct cli *cli, json_t *object);

#endif
