/* cmd_kv: get, put, del: one key each. Many keys are handed to ../many/. */
#include <stdio.h>
#include <sys/stat.h>
#include <unistd.h>

#include "client/command/kv_view.h"
#include "client/command/text.h"

/* True if the only argument is a `-` that does not stand behind `--`. */
static bool is_dash_alone(const struct cli *cli)
{
    return cli->opt.n_args == 2 && cli->opt.n_plain == 2 && !strcmp(cli->opt.args[1], "-");
}

static int print_get(struct cli *cli, struct slice key, const struct quoit_result *r)
{
    if (cli_is_json(cli))
        return cli_json_print(cli, kv_view_get_json(key, r));
    if (r->code != 0)
        return CLI_OK;
    if (cli->output == OUTPUT_TABLE) {
        kv_view_table(key, r);
        return CLI_OK;
    }
    if (cli_write(cli, slice_of(r->value, r->value_len)) == -QUOIT_ERR_NO_MEMORY) {
        report("get: out of memory");
        return CLI_ERROR;
    }
    if (cli->out_tty)
        putchar('\n');
    return CLI_OK; /* cli_finish reports errors of stdout */
}

static int get(struct cli *cli, struct quoit *q, struct slice key)
{
    struct quoit_options options = cli_key_options(cli);
    struct quoit_result r;
    char shown[200];
    int code;

    quoit_get(q, key.data, key.len, &options, &r);
    if (r.code < 0)
        return report_result(cli, "get", key, &r);
    code = print_get(cli, key, &r);
    if (r.code != QUOIT_NOT_FOUND)
        return code;
    if (!cli->quiet) {
        text_show(key, shown, sizeof(shown));
        report("get %s: not found", shown);
    }
    return CLI_NOT_FOUND;
}

int cmd_get(struct cli *cli)
{
    return cli->opt.n_args > 2 ? cmd_many(cli, false) : cli_with_key(cli, get);
}

/* Prints the result of a put or del: JSON if asked for, else a line on a terminal or with
 * --verbose. */
static int print_written(struct cli *cli, const char *what, struct slice key,
                         const struct quoit_result *r)
{
    char shown[200];

    if (cli_is_json(cli))
        return cli_json_print(cli, kv_view_write_json(key, r));
    if (cli->verbose || (cli->err_tty && !cli->quiet)) {
        text_show(key, shown, sizeof(shown));
        report("%s %s: synced on %u %s (%s)", what, shown, r->replicas,
               r->replicas == 1 ? "replica" : "replicas", r->node);
    }
    return CLI_OK;
}

static int put(struct cli *cli, struct quoit *q, struct slice key, const struct buf *value)
{
    struct quoit_options options = cli_key_options(cli);
    struct quoit_result r;

    if (quoit_put(q, key.data, key.len, value->data, value->len, &options, &r) < 0)
        return report_result(cli, "put", key, &r);
    return print_written(cli, "put", key, &r);
}

static int del(struct cli *cli, struct quoit *q, struct slice key)
{
    struct quoit_options options = cli_key_options(cli);
    struct quoit_result r;

    if (quoit_del(q, key.data, key.len, &options, &r) < 0)
        return report_result(cli, "del", key, &r);
    return print_written(cli, "del", key, &r);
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
    struct quoit *q;
    int code;

    if (is_dash_alone(cli) && !cli->opt.of[OPT_VALUE])
        return cmd_many(cli, true);
    buf_init(&key);
    buf_init(&value);
    code = cli_key(cli, cli->opt.args[1], &key);
    if (code == CLI_OK)
        code = put_argument(cli, &value);
    if (code == CLI_OK)
        code = cli_connect(cli, &q);
    if (code == CLI_OK) {
        code = put(cli, q, buf_slice(&key), &value);
        quoit_free(q);
    }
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
    /* In 0.1.0, `del -` deleted the key "-". It still does where no list can be meant. */
    if (is_dash_alone(cli) && input_may_be_list())
        return cmd_many(cli, true);
    return cli->opt.n_args > 2 ? cmd_many(cli, false) : cli_with_key(cli, del);
}
