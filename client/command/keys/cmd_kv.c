/* cmd_kv: get, put, del, ttl: one key each. Many keys are handed to many/, ranges to
 * cmd_del_range.c, writes with a condition to update.c. */
#include "client/command/keys/cmd_kv.h"

#include <stdio.h>
#include <sys/stat.h>
#include <unistd.h>

#include "client/command/keys/kv_view.h"
#include "client/command/keys/spread_counter.h"
#include "client/command/keys/update.h"
#include "client/command/shared/cli/condition.h"
#include "client/command/shared/cli/login.h"
#include "client/command/shared/cli/progress.h"
#include "client/command/shared/script/update_parse.h"
#include "client/command/shared/text/shell_quote.h"
#include "client/command/shared/text/ttl.h"
#include "proto/text/text.h"

#define HINT_KEYS_MAX 16 /* each costs a request, and more keys are not typed by hand */

/* Of the handle's last result. */
static struct quoit_expiry expiry_of(const struct cli *cli)
{
    struct quoit_expiry e = {.size = sizeof(e)};

    quoit_expiry(cli->q, &e);
    return e;
}

static int print_get(struct cli *cli, struct slice key, const struct quoit_result *r,
                     const struct quoit_expiry *e)
{
    if (cli_is_json(cli))
        return cli_json_print(cli, kv_view_get_json(cli, key, r, e));
    if (cli->output != OUTPUT_TABLE)
        kv_view_version_line(cli, r->code == 0 ? &r->version : NULL);
    if (r->code != 0)
        return CLI_OK;
    if (cli->output == OUTPUT_TABLE) {
        kv_view_table(cli, key, r, e);
        return CLI_OK;
    }
    return kv_view_value(cli, slice_of(r->value, r->value_len));
}

static int print_ttl(struct cli *cli, struct slice key, const struct quoit_result *r,
                     const struct quoit_expiry *e)
{
    json_t *object;

    if (!cli_is_json(cli)) {
        if (r->code == 0)
            puts(ttl_show(e->ttl_ms).s);
        return CLI_OK;
    }
    object = FIELDS({
        cli_field_key(cli, key),
        field_bool("found", r->code == 0),
        FIELD_IF(r->code == 0, cli_field_expiry(e->expires_ms)),
        FIELD_IF(r->code == 0, field_known("ttl_ms", e->expires_ms > 0, e->ttl_ms)),
    });
    return cli_json_print(cli, object);
}

/* 1 if a record of the key has a sort key, 0 if none has, -1 if that is not known in time. */
static int has_sort_keys(const struct cli *cli, struct slice key)
{
    struct quoit_query query = {.size = sizeof(query),
                                .key = key.data,
                                .key_len = key.len,
                                .from = "\0", /* the lowest sort key */
                                .from_len = 1,
                                .keys_only = true,
                                .limit = 1,
                                .deadline_ms = CLI_HINT_TIMEOUT_MS};
    struct quoit_options options = {
        .timeout_ms = CLI_HINT_TIMEOUT_MS, .flags = QUOIT_FAIL_FAST, .bucket = cli->bucket};
    struct quoit_iter *it = NULL;
    struct quoit_record record;
    int r = quoit_iter_new(cli->q, &query, &options, &it);

    if (r == 0)
        r = quoit_iter_next(it, &record);
    quoit_iter_free(it);
    return r == 0 ? 1 : r == QUOIT_END ? 0 : -1;
}

static void report_sort_keys(const struct cli *cli, struct slice key)
{
    bool is_del = cli_is_verb(cli, "del");

    report(
        "the key %s records with sort keys:\n`%s%s` %s them.", is_del ? "still has" : "has",
        shell_quote_command(is_del ? "del" : "scan", cli->opt.of[OPT_BUCKET], key, slice_str("")).s,
        is_del ? " --all" : "", is_del ? "deletes" : "shows");
}

/* A miss has a message and an exit code of its own, so only a person gets this hint for it. */
void hint_sort_keys(const struct cli *cli)
{
    CLEANUP(buf_deinit) struct buf key = {0};
    int has = 0;

    if (!cli_talks(cli) || cli->opt.of[OPT_SORT] || (!cli->err_tty && !cli_is_verb(cli, "del")))
        return;
    /* A scan that is denied would stand in the audit log. */
    if (!cli->err_tty && login_reach(cli, QUOIT_RIGHT_READ) != LOGIN_REACH_ALL)
        return;
    for (int i = 1; i < cli->opt.n_args && i <= HINT_KEYS_MAX && has >= 0; i++) {
        key.len = 0;
        cli_key(cli, cli->opt.args[i], &key);
        has = has_sort_keys(cli, buf_slice(&key));
        if (has > 0)
            report_sort_keys(cli, buf_slice(&key));
    }
}

/* For get and ttl, which differ only in what they print. */
static int get(struct cli *cli, struct slice key)
{
    struct quoit_options options = cli_key_options(cli);
    struct quoit_result r;
    struct quoit_expiry e;
    int code;

    if (cli_is_verb(cli, "ttl"))
        options.flags |= QUOIT_ANY_TYPE;
    quoit_get(cli->q, key.data, key.len, &options, &r);
    if (r.code < 0)
        return report_result(cli, cli->verb->name, key, &r);
    e = expiry_of(cli);
    code = cli_is_verb(cli, "ttl") ? print_ttl(cli, key, &r, &e) : print_get(cli, key, &r, &e);
    if (r.code != QUOIT_NOT_FOUND)
        return code;
    if (!cli->quiet && cli->opt.from_env[OPT_BUCKET])
        report("%s %s: not found in bucket %s (QUOIT_BUCKET)", cli->verb->name,
               cli_show_key(cli, key).s, cli->opt.of[OPT_BUCKET]);
    else if (!cli->quiet)
        report("%s %s: not found", cli->verb->name, cli_show_key(cli, key).s);
    hint_sort_keys(cli);
    return CLI_NOT_FOUND;
}

static int many(struct cli *cli, bool from_input)
{
    int code = update_refuse_many(cli, from_input ? "the lines of standard input" : "several");

    if (code == CLI_OK && cli->spread)
        return report_usage(cli, "%s takes --spread for one key: run it once for each record",
                            cli->verb->name);
    return code == CLI_OK ? cmd_many(cli, from_input) : code;
}

static int one(struct cli *cli, int (*run)(struct cli *cli, struct slice key))
{
    return cli_is_spread_counter(cli) ? spread_run_counter(cli, NULL) : cli_with_key(cli, run);
}

static int cmd_get(struct cli *cli)
{
    return cli->opt.n_args > 2 ? many(cli, false) : one(cli, get);
}

static int cmd_ttl(struct cli *cli)
{
    return one(cli, get);
}

/* Prints the result of a put or del: JSON if asked for, else a line on a terminal or with
 * --verbose. */
static int print_written(struct cli *cli, struct slice key, const struct quoit_result *r)
{
    struct quoit_expiry e = expiry_of(cli);
    bool is_del = cli_is_verb(cli, "del");
    enum quoit_existed existed = is_del ? quoit_existed(cli->q) : QUOIT_EXISTED_NOT_KNOWN;
    int code = CLI_OK;

    if (cli_is_json(cli))
        code = cli_json_print(
            cli, fields_add(kv_view_write_json(cli, key, r, &e), kv_view_existed(existed)));
    else
        kv_view_version_line(cli, is_del ? NULL : &r->version);
    if (kv_view_is_lost(cli->verb->name, code))
        return CLI_ERROR; /* as released, although CLI_PARTIAL would say more */
    kv_view_say_written(cli, cli->verb->name, key, r, &e, existed);
    return CLI_OK;
}

static int put(struct cli *cli, struct slice key, const struct buf *value)
{
    struct quoit_options options = cli_key_options(cli);
    struct quoit_result r;
    int code;

    interrupt_in_write(true);
    quoit_put_timed(cli->q, key.data, key.len, value->data, value->len, &cli->life, &options, &r);
    interrupt_in_write(false);
    if (r.code < 0)
        return report_result(cli, "put", key, &r);
    code = print_written(cli, key, &r);
    spread_hint_split(cli, key);
    return code;
}

static int del(struct cli *cli, struct slice key)
{
    struct quoit_options options = cli_key_options(cli);
    struct quoit_result r;
    int code;

    interrupt_in_write(true);
    quoit_del(cli->q, key.data, key.len, &options, &r);
    interrupt_in_write(false);
    if (r.code < 0)
        return report_result(cli, "del", key, &r);
    code = print_written(cli, key, &r);
    hint_sort_keys(cli);
    return code;
}

static int cmd_put(struct cli *cli)
{
    CLEANUP(buf_deinit) struct buf key = {0}, value = {0};
    int code;

    if (cli_is_dash_alone(cli) && !cli->opt.of[OPT_VALUE])
        return many(cli, true);
    if (cli_is_spread_counter(cli))
        return spread_run_counter(cli, NULL);
    if (condition_option(&cli->opt))
        return update_run(cli);
    code = cli_key(cli, cli->opt.args[1], &key);
    if (code == CLI_OK)
        code = update_parse_value(cli, &value);
    if (code == CLI_OK)
        code = cli_connect_bucket(cli);
    return code == CLI_OK ? put(cli, buf_slice(&key), &value) : code;
}

/* True if standard input is a pipe, a file or a socket: not a terminal, and not /dev/null. */
static bool input_may_be_list(void)
{
    struct stat st;

    return fstat(STDIN_FILENO, &st) == 0 && !S_ISCHR(st.st_mode);
}

static int cmd_del(struct cli *cli)
{
    const char *const *of = cli->opt.of;

    if (of[OPT_HEX_VALUE] && !of[OPT_IF_VALUE])
        return report_usage(cli, "del takes --hex-value only with --if-value; --hex is for keys");
    if (of[OPT_FROM] || of[OPT_TO] || of[OPT_PREFIX] || of[OPT_ALL] || of[OPT_START_KEY] ||
        of[OPT_END_KEY])
        return update_refuse_many(cli, "a range") == CLI_OK ? cmd_del_range(cli) : CLI_USAGE;
    if (cli->opt.n_args < 2)
        return report_usage(cli, "del needs KEY..., `-` for a list of keys, or --prefix");
    if (of[OPT_EXPLAIN])
        return report_usage(cli, "del takes --explain only for a range; `quoit where KEY` shows "
                                 "the partition of one key");
    if (of[OPT_DRY_RUN] || of[OPT_YES])
        return report_usage(cli,
                            "del takes --%s only with --from, --to, --prefix or --all, or with "
                            "--start or --end; single records are deleted without confirmation",
                            of[OPT_DRY_RUN] ? "dry-run" : "yes");
    /* In 0.1.0, `del -` deleted the key "-". It still does where no list can be meant. */
    if (cli_is_dash_alone(cli) && input_may_be_list())
        return many(cli, true);
    if (cli->opt.n_args > 2)
        return many(cli, false);
    if (condition_option(&cli->opt))
        return update_run(cli);
    return one(cli, del);
}

const struct verb verb_get = {
    .name = "get",
    .usage = "KEY...",
    .summary = "Print the value of each KEY.",
    .about = "Writes the value to stdout exactly as stored. On a terminal, unprintable bytes\n"
             "are shown in hexadecimal and a newline is added.\n"
             "With several keys, prints one line for each key found, in the order given: key,\n"
             "TAB, value, as in `quoit export`. If a script's list might have just one key,\n"
             "use -o jsonl, which always prints one line per key.\n"
             "Without --sort, reads only the record that has no sort key. With --spread,\n"
             "prints the total of a counter written by `quoit add --spread`.",
    .examples = "  quoit get user:42\n"
                "  quoit get photo:7 > photo.jpg\n"
                "  quoit get user:42 user:43 user:44\n"
                "  quoit get room:7 --sort 10:00       one of the records of a key\n"
                "  quoit get --hex 00ff10              a key that is not text\n"
                "  quoit get -o json user:42           value, version, replicas that answered\n"
                "  quoit get --with-version user:42    a line with the version, then the value\n"
                "  quoit get -- --odd                  a key that starts with a dash\n",
    .outputs = "raw|json|jsonl|table",
    .options = OPTIONS(OPT_SORT, OPT_SPREAD, OPT_HEX, OPT_WITH_VERSION),
    .common = OPTIONS(OPTS_OF_RECORDS),
    .exits = "0 found, 3 not found, 5 no node reachable, 6 timed out, 8 no quorum,\n"
             "      10 some keys were answered and some failed",
    .see_also = "quoit put, quoit scan, quoit where, `quoit help exit-codes`",
    .min_args = 1,
    .max_args = INT_MAX,
    .run = cmd_get,
};

const struct verb verb_put = {
    .name = "put",
    .alias = "set",
    .usage = "KEY VALUE|-|@FILE",
    .summary = "Store VALUE under KEY, replacing any existing value.",
    .about = "Success means that the replicas required by --consistency have synced the value\n"
             "to disk. A key can have up to 400 bytes, and a value up to 8 MiB. `quoit set` is\n"
             "an alias.\n\n"
             "With --sort, a key can have many records, which `quoit scan` reads in order. The\n"
             "sort key counts towards the 400 bytes. For a write-hot key, --spread N shards\n"
             "its records over N keys; use the same N in every command for that KEY.\n\n"
             "`quoit put -` reads records from standard input, one per line: key, TAB, value,\n"
             "as in `quoit export`. Each line succeeds or fails independently. If a key\n"
             "appears twice, the last line wins.\n\n"
             "The key expires after --ttl. Without --ttl it gets the bucket's time to live,\n"
             "regardless of the previous value's expiry time.\n\n"
             "The --if options, --where, --get and --keep-ttl need a strong bucket and one\n"
             "key. If the condition does not hold, the current value and version are reported\n"
             "on stderr. --get prints that value on stdout, and --with-version prints both.",
    .examples = "  quoit put user:42 Ada\n"
                "  quoit put --ttl 10m code:ann 4711   expires in ten minutes\n"
                "  quoit put room:7 --sort 10:00 hi    one of the records of a key\n"
                "  quoit put -b orders 1001 paid       in the bucket orders\n"
                "  quoit put photo:7 @photo.jpg        the bytes of a file\n"
                "  date | quoit put now -              standard input, newline included\n"
                "  quoit put at --value @home          literally: no @ and no -\n"
                "  quoit put --hex-value flags 00ff    bytes that are not text\n"
                "  quoit put - < pairs.tsv             many keys, one per line\n"
                "  quoit put -c all user:42 Ada        only if every replica has it\n"
                "  quoit put -b seats 14C Ada --if-absent            only if the seat is free\n"
                "  quoit put -b seats 14C Bob --if-value Ada         compare and set\n"
                "  quoit put -b seats 14C Eve --get                  prints Bob\n",
    .outputs = "raw|json|jsonl",
    .options = OPTIONS(OPT_SORT, OPT_SPREAD, OPT_TTL, OPT_HEX, OPT_VALUE, OPT_HEX_VALUE,
                       OPT_IF_ABSENT, OPTS_OF_CONDITION, OPTS_OF_WHERE, OPT_GET, OPT_KEEP_TTL,
                       OPT_WITH_VERSION, OPT_REPEAT),
    .common = OPTIONS(OPTS_OF_RECORDS),
    .exits = "0 stored, 5 no node reachable (not stored), 6 outcome unknown,\n"
             "      8 no quorum (not stored), 1 other refusals (not stored), 10 some stored,\n"
             "      9 the key is closed, or the cluster's level too low (not stored),\n"
             "      4 the condition does not hold (not stored)",
    .see_also = "quoit get, quoit scan, quoit ttl, quoit add, quoit txn, quoit import",
    .min_args = 1,
    .max_args = 2,
    .writes = true,
    .run = cmd_put,
};

const struct verb verb_del = {
    .name = "del",
    .alias = "delete",
    .usage = "KEY...|-|--prefix P",
    .summary = "Delete each KEY, or a range of records.",
    .about = "Deleting a key that does not exist also succeeds. Each key succeeds or fails\n"
             "independently. `quoit del -` reads keys from standard input, one per line,\n"
             "escaped as in `quoit export`. `quoit delete` is an alias.\n\n"
             "`del KEY` deletes one record: the one named by --sort, or the one without a sort\n"
             "key. Without --sort, it also reports whether the key has other records; -q skips\n"
             "that extra request.\n\n"
             "With --from, --to, --prefix or --all, deletes the records of KEY with matching\n"
             "sort keys, without confirmation. Without KEY, --prefix P deletes all keys that\n"
             "start with P, and --start and --end delete a key range. These read what\n"
             "`quoit ls` would, show the number of records, and ask for confirmation.\n"
             "A range delete is not atomic: records are deleted one by one, and those written\n"
             "after it started are kept. If a node was down, run the command again. --dry-run\n"
             "and --explain apply only to ranges. To remove whole partitions at once, use\n"
             "`quoit admin partitions drop`.\n\n"
             "In a strong bucket, del reports whether the key existed (on a terminal, with -v,\n"
             "or in JSON), and accepts the --if options, --where and --get, like `quoit put`.",
    .examples = "  quoit del user:42\n"
                "  quoit del user:43 user:44\n"
                "  quoit del room:7 --sort 10:00       one of the records of a key\n"
                "  quoit del room:7 --from 2026-01 --to 2026-06      January to May\n"
                "  quoit del room:7 --all              all records of the key\n"
                "  quoit del --prefix tmp:             count, then confirm; scripts use --yes\n"
                "  quoit del -b orders --start h --end p             from h to p, exclusive\n"
                "  quoit ls user: | grep -a :old$ | quoit del -\n"
                "                                      only for records without sort keys\n"
                "  quoit del -b seats 14C --if-value Ada             only if it is Ada's\n"
                "  quoit del -- -                      the key that is a dash\n"
                "  quoit del --hex 00ff10              a key that is not text\n",
    .outputs = "raw|json|jsonl",
    .options = OPTIONS(OPT_SORT, OPT_SPREAD, OPT_FROM, OPT_TO, OPT_PREFIX, OPT_START_KEY,
                       OPT_END_KEY, OPT_ALL, OPT_YES, OPT_DRY_RUN, OPT_EXPLAIN, OPT_LIVE, OPT_HEX,
                       OPT_IF_ABSENT, OPTS_OF_CONDITION, OPTS_OF_WHERE, OPT_HEX_VALUE, OPT_GET,
                       OPT_WITH_VERSION, OPT_REPEAT),
    .wordings = WORDINGS({OPT_PREFIX, "TEXT", "sort key prefix; without KEY: key prefix"},
                         {OPT_ALL, NULL, "all records of KEY"}),
    .common = OPTIONS(OPTS_OF_RECORDS, OPT_QUIET),
    .exits = "0 deleted, 5 no node reachable (not deleted), 6 outcome unknown,\n"
             "      8 no quorum (not deleted), 1 not confirmed, 10 some deleted, or a node\n"
             "      was down during a range delete, 4 the condition does not hold",
    .see_also = "quoit put, quoit scan, quoit ls, `quoit help exit-codes`",
    .max_args = INT_MAX,
    .writes = true,
    .run = cmd_del,
};

const struct verb verb_ttl = {
    .name = "ttl",
    .usage = "KEY",
    .summary = "Print the time until KEY expires, or `never`.",
    .about = "Expiry follows the nodes' clocks, not this machine's. To change the expiry time,\n"
             "write the value again: `quoit put --ttl 10m KEY VALUE`, or --ttl never. In a\n"
             "strong bucket, `quoit expire` and `quoit persist` change it without a put.",
    .examples = "  quoit ttl code:ann\n"
                "  quoit ttl code:ann -o json          milliseconds left, and the expiry time\n",
    .outputs = "raw|json|jsonl",
    .options = OPTIONS(OPT_SORT, OPT_SPREAD, OPT_HEX),
    .common = OPTIONS(OPTS_OF_RECORDS),
    .exits = "0 found, 3 not found or expired, 5 no node reachable, 6 timed out,\n"
             "      8 no quorum",
    .see_also = "quoit put, quoit expire, quoit admin bucket",
    .min_args = 1,
    .max_args = 1,
    .too_many = "ttl takes one KEY. In a strong bucket `quoit expire KEY 10m` sets the expiry "
                "time; in others, write the value again: `quoit put --ttl 10m KEY VALUE`",
    .run = cmd_ttl,
};
