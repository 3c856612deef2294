/* cmd_kv: get, put, del, ttl: one key each. Many keys are handed to ../many/, ranges to
 * ../range/, writes with a condition to update.c. */
#include <stdio.h>
#include <sys/stat.h>
#include <unistd.h>

#include "client/command/condition.h"
#include "client/command/keys/kv_view.h"
#include "client/command/keys/update.h"
#include "client/command/login.h"
#include "client/command/progress.h"
#include "client/command/text/life.h"
#include "client/command/text/text.h"

#define HINT_KEYS_MAX 16 /* each costs a request, and more keys are not typed by hand */

/* Of the handle's last result. */
static struct quoit_expiry expiry_of(const struct quoit *q)
{
    struct quoit_expiry e = {.size = sizeof(e)};

    quoit_expiry(q, &e);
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
    char left[64];

    if (cli_is_json(cli)) {
        json_t *object = json_object();

        cli_json_key(cli, object, key);
        json_object_set_new(object, "found", json_boolean(r->code == 0));
        if (r->code == 0) {
            cli_json_moment(object, e->expires_ms);
            cli_json_known(object, "ttl_ms", e->expires_ms > 0, e->ttl_ms);
        }
        return cli_json_print(cli, object);
    }
    life_show(e->ttl_ms, left, sizeof(left));
    if (r->code == 0)
        puts(left);
    return CLI_OK;
}

/* 1 if a record of the key has a sort key, 0 if none has, -1 if that is not known in time. */
static int has_sort_keys(const struct cli *cli, struct quoit *q, struct slice key)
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
    int r = quoit_iter_new(q, &query, &options, &it);

    if (r == 0)
        r = quoit_iter_next(it, &record);
    quoit_iter_free(it);
    return r == 0 ? 1 : r == QUOIT_END ? 0 : -1;
}

static void report_sort_keys(const struct cli *cli, const char *key)
{
    const char *const *of = cli->opt.of;
    const char *bucket = of[OPT_BUCKET];
    bool is_del = cli->verb->run == cmd_del;

    report("the key %s records with sort keys:\n`quoit %s %s%s%s%s%s%s` %s them.",
           is_del ? "still has" : "has", is_del ? "del" : "scan", bucket ? "-b " : "",
           bucket ? bucket : "", bucket ? " " : "", of[OPT_HEX] ? "--hex " : "", key,
           is_del ? " --all" : "", is_del ? "deletes" : "shows");
}

/* A miss has a message and an exit code of its own, so only a person gets this hint for it. */
void hint_sort_keys(const struct cli *cli, struct quoit *q)
{
    struct buf key = {0};
    int has = 0;

    if (cli->quiet || cli_is_json(cli) || cli->opt.of[OPT_SORT] ||
        (!cli->err_tty && cli->verb->run != cmd_del))
        return;
    /* A scan that is denied would stand in the audit log. */
    if (!cli->err_tty && login_reach(cli, q, QUOIT_RIGHT_READ) != LOGIN_REACH_ALL)
        return;
    for (int i = 1; i < cli->opt.n_args && i <= HINT_KEYS_MAX && has >= 0; i++) {
        key.len = 0;
        cli_key(cli, cli->opt.args[i], &key);
        has = has_sort_keys(cli, q, buf_slice(&key));
        if (has > 0)
            report_sort_keys(cli, cli->opt.args[i]);
    }
    buf_deinit(&key);
}

/* For get and ttl, which differ only in what they print. */
static int get(struct cli *cli, struct quoit *q, struct slice key)
{
    struct quoit_options options = cli_key_options(cli);
    struct quoit_result r;
    struct quoit_expiry e;
    char shown[CLI_SHOWN_KEY_BYTES];
    int code;

    quoit_get(q, key.data, key.len, &options, &r);
    if (r.code < 0)
        return report_result(cli, cli->verb->name, key, &r);
    e = expiry_of(q);
    code = cli->verb->run == cmd_ttl ? print_ttl(cli, key, &r, &e) : print_get(cli, key, &r, &e);
    if (r.code != QUOIT_NOT_FOUND)
        return code;
    if (!cli->quiet) {
        cli_show_key(cli, key, shown);
        if (cli->opt.from_env[OPT_BUCKET])
            report("%s %s: not found in bucket %s (QUOIT_BUCKET)", cli->verb->name, shown,
                   cli->opt.of[OPT_BUCKET]);
        else
            report("%s %s: not found", cli->verb->name, shown);
    }
    hint_sort_keys(cli, q);
    return CLI_NOT_FOUND;
}

static int many(struct cli *cli, bool from_input)
{
    int code = update_refuse_many(cli, from_input ? "the lines of standard input" : "several");

    return code == CLI_OK ? cmd_many(cli, from_input) : code;
}

int cmd_get(struct cli *cli)
{
    return cli->opt.n_args > 2 ? many(cli, false) : cli_with_key(cli, get);
}

int cmd_ttl(struct cli *cli)
{
    return cli_with_key(cli, get);
}

/* Prints the result of a put or del: JSON if asked for, else a line on a terminal or with
 * --verbose. */
static int print_written(struct cli *cli, const struct quoit *q, const char *what, struct slice key,
                         const struct quoit_result *r)
{
    struct quoit_expiry e = expiry_of(q);
    bool is_del = cli->verb->run == cmd_del;
    enum quoit_existed existed = is_del ? quoit_existed(q) : QUOIT_EXISTED_NOT_KNOWN;

    if (cli_is_json(cli)) {
        json_t *object = kv_view_write_json(cli, key, r, &e);

        if (existed != QUOIT_EXISTED_NOT_KNOWN)
            json_object_set_new(object, "existed", json_boolean(existed == QUOIT_EXISTED_YES));
        return cli_json_print(cli, object);
    }
    kv_view_version_line(cli, is_del ? NULL : &r->version);
    kv_view_say_written(cli, what, key, r, &e, existed);
    return CLI_OK;
}

static int put(struct cli *cli, struct quoit *q, struct slice key, const struct buf *value)
{
    struct quoit_options options = cli_key_options(cli);
    struct quoit_result r;

    interrupt_in_write(true);
    quoit_put_timed(q, key.data, key.len, value->data, value->len, &cli->life, &options, &r);
    interrupt_in_write(false);
    if (r.code < 0)
        return report_result(cli, "put", key, &r);
    return print_written(cli, q, "put", key, &r);
}

static int del(struct cli *cli, struct quoit *q, struct slice key)
{
    struct quoit_options options = cli_key_options(cli);
    struct quoit_result r;
    int code;

    interrupt_in_write(true);
    quoit_del(q, key.data, key.len, &options, &r);
    interrupt_in_write(false);
    if (r.code < 0)
        return report_result(cli, "del", key, &r);
    code = print_written(cli, q, "del", key, &r);
    hint_sort_keys(cli, q);
    return code;
}

static int put_argument(struct cli *cli, struct buf *value)
{
    const char *literal = cli->opt.of[OPT_VALUE], *text;

    if (literal && cli->opt.n_args == 3)
        return report_usage(cli, "put takes a value or --value, not both");
    if (!literal && cli->opt.n_args < 3)
        return report_usage(cli, "put needs a value: an argument, `-`, @FILE or --value");
    text = literal ? literal : cli->opt.args[2];
    if (!cli->opt.of[OPT_HEX_VALUE])
        return cli_value(cli, text, literal != NULL, value);
    if (text_hex_decode(slice_str(text), value) < 0)
        return report_usage(cli, "--hex-value %s: pairs of hexadecimal digits, like 00ff10", text);
    return CLI_OK;
}

int cmd_put(struct cli *cli)
{
    struct buf key, value;
    struct quoit *q = NULL;
    int code;

    if (cli_is_dash_alone(cli) && !cli->opt.of[OPT_VALUE])
        return many(cli, true);
    buf_init(&key);
    buf_init(&value);
    code = cli_key(cli, cli->opt.args[1], &key);
    if (code == CLI_OK)
        code = put_argument(cli, &value);
    if (code == CLI_OK && condition_option(&cli->opt)) {
        struct quoit_update update = {
            .kind = QUOIT_UPDATE_PUT, .value = value.data, .value_len = value.len};

        code = update_run(cli, "put", &update);
    } else if (code == CLI_OK) {
        code = cli_connect_bucket(cli, &q);
        if (code == CLI_OK)
            code = put(cli, q, buf_slice(&key), &value);
    }
    quoit_free(q);
    buf_deinit(&key);
    buf_deinit(&value);
    return code;
}

/* True if standard input is a pipe, a file or a socket: not a terminal, and not /dev/null. */
static bool input_may_be_list(void)
{
    struct stat st;

    return fstat(STDIN_FILENO, &st) == 0 && !S_ISCHR(st.st_mode);
}

int cmd_del(struct cli *cli)
{
    const char *const *of = cli->opt.of;

    if (of[OPT_HEX_VALUE] && !of[OPT_IF_VALUE])
        return report_usage(cli, "del takes --hex-value only with --if-value; --hex is for keys");
    if (of[OPT_FROM] || of[OPT_TO] || of[OPT_PREFIX] || of[OPT_ALL])
        return update_refuse_many(cli, "a range") == CLI_OK ? cmd_del_range(cli) : CLI_USAGE;
    if (cli->opt.n_args < 2)
        return report_usage(cli, "del needs KEY..., `-` for a list of keys, or --prefix");
    if (of[OPT_DRY_RUN] || of[OPT_YES])
        return report_usage(cli,
                            "del takes --%s only with --from, --to, --prefix or --all; single "
                            "records are deleted without a question",
                            of[OPT_DRY_RUN] ? "dry-run" : "yes");
    /* In 0.1.0, `del -` deleted the key "-". It still does where no list can be meant. */
    if (cli_is_dash_alone(cli) && input_may_be_list())
        return many(cli, true);
    if (cli->opt.n_args > 2)
        return many(cli, false);
    if (condition_option(&cli->opt))
        return update_run(cli, "del", &(struct quoit_update){.kind = QUOIT_UPDATE_DEL});
    return cli_with_key(cli, del);
}
