/* cmd_scan: `quoit scan` prints the records of one key in order, `quoit ls` those of all keys that
 * have a prefix.
 *
 * The iterator may wait for minutes without giving a record, as when few keys have the prefix. So
 * Ctrl-C ends the process at once while it waits; the output ends with a whole line (rows.h).
 */
#include "client/command/range/ending.h"
#include "client/command/range/meter.h"
#include "client/command/range/rows.h"

#define SCAN_TICK_NS 100000000ull /* time between writing collected lines and showing progress */

struct scan {
    struct quoit_iter *it;
    struct rows rows;
    struct meter meter;
    struct ending ending;
    uint64_t tick_ns; /* of the last tick */
};

/* A few times a second: a reader gets what has come, and a person sees how far the scan is. */
static int tick(struct scan *s)
{
    uint64_t now_ns = clock_ns();

    if (now_ns - s->tick_ns < SCAN_TICK_NS)
        return 0;
    s->tick_ns = now_ns;
    if (s->meter.progress.shown && quoit_iter_progress(s->it, &s->ending.progress) == 0)
        meter_tell(&s->ending.progress, &s->meter);
    return rows_flush(&s->rows);
}

/* Prints records until the query ends, or until Ctrl-C. Returns 0, or why printing has failed. */
static int print_records(struct scan *s)
{
    struct quoit_record from;
    int r = 0;

    while (r == 0 && interrupt_ends_process(true)) {
        int code = quoit_iter_next(s->it, &from);

        interrupt_ends_process(false);
        if (code != 0) {
            s->ending.code = code < 0 ? code : 0;
            break;
        }
        r = rows_add(&s->rows,
                     &(struct line_record){.key = slice_of(from.key, from.key_len),
                                           .sort_key = slice_of(from.sort_key, from.sort_key_len),
                                           .value = slice_of(from.value, from.value_len),
                                           .expires_ms = quoit_iter_expires_ms(s->it)});
        if (r == 0)
            r = tick(s);
    }
    progress_clear(&s->meter.progress);
    return r < 0 ? r : rows_flush(&s->rows);
}

/* The last line of -o json, if something is left. */
static int print_rest(const struct ending *e)
{
    struct cli compact = *e->cli;
    json_t *object = FIELDS({field_text("page", e->progress.page), ending_field(e)});

    compact.output = OUTPUT_JSONL;
    json_object_del(object, "complete"); /* this line itself says that it is not */
    return cli_json_print(&compact, object);
}

static int finish(const struct ending *e)
{
    const struct cli *cli = e->cli;
    int code = ending_report(e), printed = CLI_OK;

    if (ending_is_refusal(e))
        return code;
    if (cli->output == OUTPUT_JSON && e->progress.page)
        printed = print_rest(e);
    else if (code != CLI_OK)
        ending_tell_page(e, "to fetch the rest later");
    else if (!cli->quiet)
        ending_tell_page(e, "more may follow");
    if (code == CLI_OK && e->progress.n_records == 0)
        selection_hint_nothing(e->selection, cli);
    return code == CLI_OK ? printed : code;
}

static int run(const struct cli *cli, const struct selection *selection)
{
    struct scan s = {.rows = {.cli = cli,
                              .has_keys = selection->key.len == 0,
                              .has_values = !selection->asked.keys_only},
                     .ending = ending_of(cli, selection)};
    int r, code;

    s.ending.code = quoit_iter_new(cli->q, &selection->asked, &selection->options, &s.it);
    if (s.ending.code < 0)
        return ending_report(&s.ending);
    interrupt_catch();
    meter_init(&s.meter, cli, cli->verb->name);
    s.meter.progress.shown &= !cli->out_tty; /* no progress line between records on a terminal */
    r = print_records(&s);
    if (r == 0)
        r = quoit_iter_progress(s.it, &s.ending.progress);
    if (r == -QUOIT_ERR_NO_MEMORY)
        report("%s: out of memory", selection->what); /* cli_finish reports errors of stdout */
    code = interrupted() ? CLI_INTERRUPTED : r < 0 ? CLI_ERROR : finish(&s.ending);
    quoit_iter_free(s.it);
    rows_deinit(&s.rows);
    return code;
}

static int scan(struct cli *cli, const char *key, const char *prefix, bool keys_only)
{
    CLEANUP(selection_deinit) struct selection selection = {0};
    int code = selection_read(&selection, cli, key, prefix);

    selection.asked.keys_only = keys_only;
    if (code == CLI_OK)
        code = selection_connect(&selection, cli);
    return code == CLI_OK ? run(cli, &selection) : code;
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
                       OPT_COUNT_ONLY, OPT_PAGE, OPT_DEADLINE, OPT_HEX),
    .common = OPTIONS(OPTS_OF_RECORDS, OPT_QUIET),
    .exits = ENDING_EXITS,
    .see_also = "quoit put, quoit ls, quoit del",
    .max_args = 1,
    .run = cmd_scan,
};

const struct verb verb_ls = {
    .name = "ls",
    .usage = "[PREFIX]",
    .summary = "List the keys that begin with PREFIX; reads all keys.",
    .about = "It reads all keys of the cluster, whatever PREFIX is, and prints them in no\n"
             "useful order. For what is asked often, use one key with sort keys, and `scan`.\n"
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
                "  quoit ls room: | cut -f1 | sort -u  each key once\n"
                "  quoit ls user: --values -o jsonl    in the format that import reads\n",
    .outputs = "raw|json|jsonl|table",
    .options = OPTIONS(OPT_FROM, OPT_TO, OPT_LIMIT, OPT_VALUES, OPT_PAGE, OPT_DEADLINE, OPT_HEX),
    .common = OPTIONS(OPTS_OF_RECORDS, OPT_QUIET),
    .exits = ENDING_EXITS,
    .see_also = "quoit scan, quoit count, quoit del, quoit export",
    .max_args = 1,
    .run = cmd_ls,
};
