/* cmd_scan: `quoit scan` prints the records of one key in order, `quoit ls` those of all keys that
 * have a prefix or lie between two bounds. */
#include "client/command/range/explain.h"
#include "client/command/range/scan_summary.h"
#include "client/command/range/stream.h"

static int scan(struct cli *cli, const char *key, const char *prefix, bool keys_only)
{
    CLEANUP(selection_deinit) struct selection selection = {0};
    CLEANUP(rows_deinit)
    struct rows rows = {.cli = cli, .has_keys = !key, .has_values = !keys_only};
    int code = selection_read(&selection, cli, key, prefix);

    selection.asked.keys_only = keys_only;
    if (code == CLI_OK)
        code = selection_connect(&selection, cli);
    if (code != CLI_OK)
        return code;
    return cli->opt.of[OPT_EXPLAIN] ? explain(cli, &selection) : stream_print(&selection, &rows);
}

static int cmd_scan(struct cli *cli)
{
    const char *const *of = cli->opt.of;

    if (cli->opt.n_args < 2)
        return report_usage(cli, "scan needs the KEY whose records it prints; `quoit ls [PREFIX]` "
                                 "lists the records of all keys");
    if (of[OPT_COUNT_ONLY] && of[OPT_LIMIT])
        return report_usage(cli,
                            "--count counts all records between the bounds: leave out --limit");
    if (of[OPT_COUNT_ONLY])
        return cmd_count_of(cli, cli->opt.args[1], of[OPT_PREFIX]);
    return scan(cli, cli->opt.args[1], of[OPT_PREFIX], of[OPT_KEYS_ONLY] != NULL);
}

static int cmd_ls(struct cli *cli)
{
    return scan(cli, NULL, cli->opt.n_args > 1 ? cli->opt.args[1] : NULL, !cli->opt.of[OPT_VALUES]);
}

const struct verb verb_scan = {
    .name = "scan",
    .usage = "KEY",
    .summary = "Print the records of KEY, in the order of their sort keys.",
    .about = "One line per record: sort key, TAB, value, escaped as `quoit export` does it.\n"
             "Sort keys compare byte by byte. --from is the lower bound and is included, --to\n"
             "is the upper bound and is not, also with --reverse. All records of a key lie in\n"
             "one partition, so a scan is cheap however large the cluster is.\n"
             "--spread N merges the N keys that `quoit put --spread N` has written.\n"
             "A scan is no snapshot: records that are written meanwhile may be in it or not.\n"
             "When --limit or a failure ends it early, stderr tells a token for --page, which\n"
             "does not expire. With -o json the token is in a last line of its own instead;\n"
             "-o jsonl prints only records. --timeout applies to each request, --deadline to\n"
             "the whole command. -q leaves out the token that follows --limit on stderr.\n"
             "An empty --page starts from the beginning.\n"
             "These lines are not for `quoit import` or `quoit put -`; to copy records, use\n"
             "`quoit export --jsonl`.",
    .examples = "  quoit scan room:7\n"
                "  quoit scan room:7 --reverse --limit 10            the last ten\n"
                "  quoit scan room:7 --from 2026-01 --to 2026-06     January to May\n"
                "  quoit scan room:7 --prefix 2026-12-22 --count     how many on that day\n"
                "  quoit scan room:7 --limit 100 -o json             records, then the token\n",
    .outputs = "raw|json|jsonl|table",
    .options = OPTIONS(OPT_FROM, OPT_TO, OPT_PREFIX, OPT_REVERSE, OPT_LIMIT, OPT_KEYS_ONLY,
                       OPT_COUNT_ONLY, OPT_SPREAD, OPT_PAGE, OPT_DEADLINE, OPT_HEX),
    .common = OPTIONS(OPTS_OF_RECORDS, OPT_QUIET),
    .exits = SCAN_SUMMARY_EXITS,
    .see_also = "quoit put, quoit ls, quoit del",
    .max_args = 1,
    .run = cmd_scan,
};

const struct verb verb_ls = {
    .name = "ls",
    .usage = "[PREFIX]",
    .summary = "List the keys that begin with PREFIX; may read all keys.",
    .about = "In a bucket that was made with --by range, keys come in order, also --reverse,\n"
             "and only those that are asked for are read. With --by list, a PREFIX like eu:\n"
             "reads only the keys of that first part. In other buckets it reads all keys,\n"
             "whatever PREFIX is, and prints them in no useful order. --explain reads nothing,\n"
             "and shows the partitions that would be read, with bounds, nodes and sizes.\n"
             "--start is the lower bound of the keys and is included, --end the upper bound\n"
             "and is not, also with --reverse. Keys compare byte by byte.\n"
             "PREFIX is taken as it is: there are no wildcards.\n"
             "One line per record: the key, and TAB and the sort key if it has one, escaped as\n"
             "`quoit export` does it. With --values: key, TAB, sort key, TAB, value; without\n"
             "it no value leaves its node. --from and --to bound the sort keys, not the keys.\n"
             "Partitions that cannot be read are named on stderr, and the others are listed.\n"
             "Tokens for --page, --deadline and JSON are as in `quoit scan`. -q leaves out the\n"
             "token that follows --limit; an empty --page starts from the beginning.\n"
             "Without -o jsonl, these lines are not for `quoit import` or `quoit put -`;\n"
             "to copy records, use `quoit export --jsonl`.",
    .examples = "  quoit ls user: --limit 20\n"
                "  quoit ls user: | sort\n"
                "  quoit ls -b orders --start h --end p              from h on, and below p\n"
                "  quoit ls -b orders ann: --reverse --limit 10      the last ten of ann:\n"
                "  quoit ls -b orders --start h --explain            what that would read\n"
                "  quoit ls room: | cut -f1 | sort -u  each key once\n"
                "  quoit ls user: --values -o jsonl    in the format that import reads\n",
    .outputs = "raw|json|jsonl|table",
    .options = OPTIONS(OPT_START_KEY, OPT_END_KEY, OPT_FROM, OPT_TO, OPT_REVERSE, OPT_LIMIT,
                       OPT_VALUES, OPT_EXPLAIN, OPT_PAGE, OPT_DEADLINE, OPT_HEX),
    .common = OPTIONS(OPTS_OF_RECORDS, OPT_QUIET),
    .exits = SCAN_SUMMARY_EXITS,
    .see_also = "quoit scan, quoit count, quoit del, quoit export",
    .max_args = 1,
    .run = cmd_ls,
};
