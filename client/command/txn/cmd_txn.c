/* cmd_txn: `quoit txn`. All lines are read and parsed before anything is sent. */
#include "client/command/shared/cli/progress.h"
#include "client/command/txn/script_file.h"
#include "client/command/txn/txn_view.h"

static int ask_outcome(struct cli *cli)
{
    struct quoit_result r;
    int code;

    if (cli->opt.n_args > 1)
        return report_usage(cli, "txn takes FILE or --outcome, not both");
    code = cli_connect(cli);
    if (code != CLI_OK)
        return code;
    quoit_txn_outcome(cli->q, cli->opt.of[OPT_OUTCOME], &cli_at_once, &r);
    code = txn_view_tell_outcome(cli, &r);
    if (code == CLI_OK && (fflush(stdout) != 0 || ferror(stdout)))
        return report_exit(CLI_PARTIAL, "txn: the transaction is DONE.");
    return code;
}

static int send_items(struct cli *cli, const struct script *s)
{
    struct quoit_item items[QUOIT_TXN_LARGE_ITEMS_MAX];
    struct quoit_txn told = {.size = sizeof(told)};
    struct quoit_result r;

    for (size_t i = 0; i < s->n_items; i++) {
        const struct script_line *l = s->items[i].line;

        items[i] = (struct quoit_item){.bucket = l->cli.bucket,
                                       .key = s->items[i].key.data,
                                       .key_len = s->items[i].key.len,
                                       .sort_key = l->cli.sort,
                                       .sort_key_len = l->cli.sort_len,
                                       .update = &l->update.u};
    }
    interrupt_catch_all(true);
    interrupt_catch_hangup();
    if (interrupted())
        return CLI_INTERRUPTED;
    quoit_stop_when(cli->q, interrupt_stops, NULL);
    quoit_txn(cli->q, items, s->n_items, &told, &cli_at_once, &r);
    /* Results may wait for a full pipe. A ticket is told before a signal may end the process. */
    if (s->writes && (r.code == 0 || r.code == QUOIT_DONE_BEFORE))
        interrupt_second_exits(CLI_PARTIAL);
    else
        interrupt_catch_all(r.code == -QUOIT_ERR_UNKNOWN_OUTCOME);
    return txn_view_tell(cli, s, &told, &r);
}

static int find_buckets(const struct cli *cli, struct script *s)
{
    int code = CLI_OK;

    for (size_t i = 0; i < s->n_lines && code == CLI_OK && !interrupted(); i++) {
        struct cli at = s->lines[i].cli;

        at.verb = cli->verb;
        code = cli_connect_bucket(&at);
        s->lines[i].cli.bucket = at.bucket;
    }
    return code == CLI_UNKNOWN ? CLI_ERROR : code; /* a time-out; exit code 6 has a ticket */
}

static int read_script(struct cli *cli, struct script **ret)
{
    CLEANUP(buf_deinit) struct buf text = {0};
    bool has_file = cli->opt.n_args > 1 && !cli_is_dash_alone(cli);
    int code;

    if (cli->txn_lines) {
        interrupt_catch();
        return script_parse(cli, buf_slice(cli->txn_lines), ret);
    }
    code = script_file_read(cli, has_file ? cli->opt.args[1] : NULL, &text);
    return code == CLI_OK ? script_parse(cli, buf_slice(&text), ret) : code;
}

static int check_options(const struct cli *cli)
{
    const char *bucket = cli->opt.of[OPT_BUCKET];

    /* In the shell, the option may be that of the shell's start. */
    if (opt_is_typed(&cli->opt, OPT_CONSISTENCY) && cli->config.level != QUOIT_QUORUM &&
        !cli->in_shell)
        return report_usage(cli, "a transaction always runs at quorum: leave out --consistency");
    return bucket ? cli_bucket_name(cli, bucket) : CLI_OK;
}

static int cmd_txn(struct cli *cli)
{
    struct script *s = NULL;
    int code = check_options(cli);

    if (code == CLI_OK && cli->opt.of[OPT_OUTCOME])
        return ask_outcome(cli);
    if (code == CLI_OK && !cli->only_checks_lines)
        code = cli_connect(cli); /* a password may stand before the lines, in standard input */
    if (code == CLI_OK)
        code = read_script(cli, &s);
    if (code == CLI_OK && s && !cli->only_checks_lines) {
        code = s->n_items > 0 ? find_buckets(cli, s)
                              : report_exit(CLI_USAGE, "txn: there are no lines, so nothing was "
                                                       "sent. See `quoit txn --help`.");
        if (code == CLI_OK)
            code = send_items(cli, s);
    }
    if (code == CLI_INTERRUPTED)
        report("txn: interrupted; nothing was written.");
    script_free(s);
    return code;
}

const struct verb verb_txn = {
    .name = "txn",
    .usage = "[FILE]",
    .summary = "Run several operations atomically; needs strong buckets.",
    .about = "Each line of FILE or standard input is a get, check, put, del, add, patch,\n"
             "expire or persist, written as in the shell, with its own options and -b. `check`\n"
             "only tests a condition; a get can have one too. If every condition holds, all\n"
             "lines take effect atomically; otherwise none does. The limit is 1,000 keys\n"
             "(100 below cluster level 7) and 4 MiB.\n\n"
             "Nothing is sent until all lines have been parsed. If the first line is `txn`,\n"
             "the last must be `commit`, which guards against truncated input. In the shell,\n"
             "`txn` collects the following lines until `commit` or `discard`.\n\n"
             "Each get, add and --get prints key, TAB and value, as in `quoit export`; a key\n"
             "without a value is printed alone. If the outcome is unknown, a transaction id is\n"
             "printed; pass it to --outcome to find out what happened.",
    .examples =
        "  quoit txn -b bank <<'END'\n"
        "  add acct:ann -30 --if-at-least 30\n"
        "  add acct:bob 30\n"
        "  END\n"
        "  echo 'get acct:ann acct:bob' | quoit txn -b bank      a consistent read\n"
        "  quoit txn -b bank -o json pay.txt                     also the versions\n"
        "  quoit txn --outcome ID                                0 done, 3 not, 6 unknown\n",
    .outputs = "raw|json|jsonl",
    .options = OPTIONS(OPT_OUTCOME),
    .common = OPTIONS(OPT_BUCKET, OPTS_OF_REQUEST, OPT_DIRECT, OPT_QUIET),
    .exits = "0 done, 10 done but the results are lost, 6 outcome unknown; not done:\n"
             "      4 a condition does not hold, 2 a wrong line, 5 no node reachable,\n"
             "      8 no quorum, 9 a key is closed, 1 other refusals, 130 interrupted",
    .see_also = "quoit put, quoit add, `quoit help shell`",
    .max_args = 1,
    .too_many = "txn takes its lines from one FILE, or from standard input: "
                "`echo 'add KEY 1' | quoit txn`",
    .writes = true,
    .needs_strong = true,
    .run = cmd_txn,
};
