/* cmd_query: `quoit query` runs an SQL statement, and prints the rows or the query plan. */
#include <poll.h>
#include <unistd.h>

#include "client/command/query/query_input.h"
#include "client/command/query/write_statement.h"
#include "client/command/shared/scan/archive_reader.h"
#include "client/command/shared/scan/scan_progress.h"
#include "client/command/shared/scan/scan_summary.h"
#include "client/command/shared/views/printer.h"

#define QUERY_TICK_MS 100 /* between two looks at Ctrl-C, and two writes of collected rows */
#define QUERY_HOLD_MS 700 /* a table waits this long behind its first row for more of its widths */
#define QUERY_HEAP_BYTES (256u << 20) /* of SQLite: a runaway statement fails, and does not swap */

struct run {
    struct cli *cli;
    struct query_input sql_text;
    struct archive_reader *archive;
    struct quoit_select *select;
    struct quoit_execute *execute; /* in its place, for UPDATE and DELETE */
    struct quoit_select_plan plan;
    struct quoit_select_progress progress;
    struct quoit_result result;
    struct selection selection; /* for `scan_summary`: the subcommand's name, and the bucket */
    struct scan_summary scan_summary;
    struct printer printer;
    struct scan_progress progress_line;
    uint64_t tick_ns, first_row_ns;
};

static void run_deinit(struct run *run)
{
    quoit_select_close(run->select);
    quoit_execute_close(run->execute);
    archive_reader_close(&run->archive);
    printer_deinit(&run->printer);
    query_input_deinit(&run->sql_text);
}

/* ---- before the first row ------------------------------------------------------------------ */

static int read_options(const struct cli *cli, struct quoit_select_how *how)
{
    const char *page = cli->opt.of[OPT_PAGE];
    uint64_t parallel = 0, max_partitions = 0;
    int code = selection_deadline(cli, &how->deadline_ms);

    if (code == CLI_OK)
        code = cli_number(cli, OPT_PARALLEL, 1, QUOIT_SELECT_PARALLEL_MAX, &parallel);
    if (code == CLI_OK)
        code = cli_number(cli, OPT_MAX_PARTITIONS, 1, UINT32_MAX, &max_partitions);
    if (code == CLI_OK)
        code = cli_number(cli, OPT_MAX_TEMP, 0, INT64_MAX, &how->max_temp_bytes);
    if (cli->opt.of[OPT_MAX_TEMP] && how->max_temp_bytes == 0)
        how->max_temp_bytes = QUOIT_SELECT_NO_TEMP;
    how->process_heap_bytes = QUERY_HEAP_BYTES;
    how->parallel = (uint32_t)parallel;
    how->max_partitions = (uint32_t)max_partitions;
    how->strict = cli->opt.of[OPT_STRICT] != NULL;
    how->page = page && *page ? page : NULL;
    return code;
}

static int open_statement(struct run *run)
{
    struct quoit_select_how how = {.size = sizeof(how)};
    struct quoit_mistake mistake = {.size = sizeof(mistake)};
    struct query_input *s = &run->sql_text;
    int code = read_options(run->cli, &how), r;

    if (code == CLI_OK)
        code = query_input_read(s, run->cli);
    if (code == CLI_OK)
        code = cli_connect(run->cli);
    if (code != CLI_OK)
        return code;
    how.parameters = s->parameters;
    how.n_parameters = s->n_parameters;
    if (!interrupt_ends_process(true)) /* SQLite's compiler cannot be stopped */
        return CLI_INTERRUPTED;
    if (quoit_sql_writes(query_input_query(s)))
        r = quoit_execute_open(run->cli->q, query_input_query(s), &how, NULL, &run->execute,
                               &mistake);
    else
        r = quoit_select_open(run->cli->q, query_input_query(s), &how, NULL, &run->select,
                              &mistake);
    interrupt_ends_process(false);
    if (r == -QUOIT_ERR_NO_MEMORY)
        return report_exit(CLI_ERROR, "query: out of memory");
    if (r < 0) {
        query_input_report(s, &mistake);
        return CLI_USAGE;
    }
    if (run->select)
        run->printer.n_columns = quoit_select_columns(run->select, &run->printer.names);
    return cli_greet(run->cli);
}

/* True for a failure that is about the query, and not about the partitions that it reads. */
static bool is_about_query(int code)
{
    return code == -QUOIT_ERR_UNKNOWN_BUCKET || code == -QUOIT_ERR_BAD_REQUEST ||
           code == -QUOIT_ERR_REFUSED || code == -QUOIT_ERR_LEVEL_LOW ||
           code == -QUOIT_ERR_UNSUPPORTED;
}

/* A query that needs an archived period is refused, unless the fault is the archive's. */
static int report_archived(const struct run *run, const char *text)
{
    if (archive_reader_has_failed(run->archive))
        return report_exit(CLI_PARTIAL, "query: INCOMPLETE: %s.", text);
    return report_exit(CLI_SAFETY, "query: %s.", text);
}

static int report_failure(const struct run *run)
{
    const struct quoit_result *r = &run->result;

    if (r->code == -QUOIT_ERR_ARCHIVED && run->archive)
        return report_archived(run, r->text);
    if (r->code == -QUOIT_ERR_UNKNOWN_BUCKET || r->code == -QUOIT_ERR_NOT_STRONG ||
        (r->code == -QUOIT_ERR_DEADLINE && run->cli->opt.of[OPT_DEADLINE]))
        return report_exit(exit_of_code(r->code), "query: %s.", r->text);
    if (r->code == -QUOIT_ERR_BAD_REQUEST && (run->cli->opt.of[OPT_PAGE] || run->plan.uses_sqlite))
        return report_exit(CLI_USAGE, "query: %s.", r->text);
    return report_request(run->cli, "query", r);
}

static int find_plan(struct run *run)
{
    int r;

    interrupt_catch();
    do
        r = run->execute
                ? quoit_execute_explain(run->execute, QUERY_TICK_MS, &run->plan, &run->result)
                : quoit_select_explain(run->select, QUERY_TICK_MS, &run->plan, &run->result);
    while (r == QUOIT_NOT_FOUND && !interrupted());
    return interrupted() ? CLI_INTERRUPTED : r < 0 ? report_failure(run) : CLI_OK;
}

static int print_plan(const struct cli *cli, const struct quoit_select_plan *plan)
{
    static const char *const levels[] = {"one", "quorum", "all"};
    CLEANUP(buf_deinit) struct buf shown = {0};

    if (cli_is_json(cli))
        return cli_json_print(cli, FIELDS({
                                       field_bytes("text", slice_str(plan->text)),
                                       field_text("bucket", plan->bucket),
                                       field_int("needed", plan->n_needed),
                                       field_int("total", plan->n_partitions),
                                       field_int("parallel", plan->parallel),
                                       field_text("consistency", levels[plan->level - QUOIT_ONE]),
                                       field_said("index", plan->index),
                                       field_bool("global", plan->is_global),
                                       field_said("why_no_index", plan->why_no_index),
                                       field_bool("streams", plan->streams),
                                       field_bool("uses_sqlite", plan->uses_sqlite),
                                   }));
    if (text_show_lines(slice_str(plan->text), &shown) < 0 || buf_append(&shown, "", 1) < 0)
        return report_exit(CLI_ERROR, "query: out of memory");
    for (char *rest = (char *)shown.data; rest;) {
        const char *line = strsep(&rest, "\n");

        if (cli->out_tty)
            layout_words_to(stdout, "", (int)strspn(line, " "), line + strspn(line, " "));
        else
            puts(line);
    }
    return CLI_OK;
}

/* ---- the rows ------------------------------------------------------------------------------ */

static int look_at_progress(struct run *run)
{
    const struct quoit_select_progress *p = &run->progress;
    int r = quoit_select_progress(run->select, &run->progress);

    run->scan_summary.progress = (struct quoit_progress){.n_records = p->n_rows,
                                                         .n_partitions = p->n_partitions,
                                                         .n_done = p->n_done,
                                                         .gaps = p->gaps,
                                                         .n_gaps = p->n_gaps,
                                                         .text = p->text,
                                                         .page = p->page};
    return r;
}

/* A query with few matches would notice that only at its next row, perhaps after minutes. */
static bool is_output_closed(void)
{
    struct pollfd output = {.fd = STDOUT_FILENO};

    return poll(&output, 1, 0) > 0 && output.revents & POLLERR;
}

/* A few times a second: a reader gets what has come, and a person sees how far the query is. */
static int tick(struct run *run)
{
    uint64_t now_ns = clock_ns();
    int r = 0;

    if (now_ns - run->tick_ns < QUERY_TICK_MS * 1000000ull)
        return 0;
    run->tick_ns = now_ns;
    if (run->printer.n_rows > 0 && (run->printer.format != OUTPUT_TABLE ||
                                    now_ns - run->first_row_ns >= QUERY_HOLD_MS * 1000000ull))
        r = printer_flush(&run->printer);
    if (r == 0 && run->progress_line.progress.shown && (r = look_at_progress(run)) == 0) {
        run->scan_summary.progress.n_records = run->progress.n_read;
        scan_progress_update(&run->scan_summary.progress, &run->progress_line);
    }
    return r == 0 && is_output_closed() ? -QUOIT_ERR_IO : r;
}

/* A query stops at an archived period, so chance decides which live ones it has read by then. */
static const struct quoit_gap *archived_gap(const struct run *run)
{
    for (size_t i = 0; i < run->progress.n_gaps; i++)
        if (run->progress.gaps[i].code == -QUOIT_ERR_ARCHIVED)
            return &run->progress.gaps[i];
    return NULL;
}

static int begin_rows(struct run *run)
{
    int r = look_at_progress(run);

    run->first_row_ns = clock_ns();
    run->printer.is_partial = !run->plan.streams && run->progress.n_gaps > 0;
    if (run->cli->out_tty) { /* no progress line between rows on a terminal */
        progress_clear(&run->progress_line.progress);
        run->progress_line.progress.shown = false;
    }
    return r;
}

/* Prints rows until the query ends, or until Ctrl-C. Returns 0, or why printing has failed. */
static int print_rows(struct run *run)
{
    const struct quoit_value *row;
    int r = 0;

    scan_progress_init(&run->progress_line, run->cli, "query");
    while (r == 0 && !interrupted()) {
        int code = quoit_select_next(run->select, QUERY_TICK_MS, &row, &run->result);

        if (code != 0 && code != QUOIT_NOT_FOUND) {
            run->scan_summary.code = code < 0 ? code : 0;
            break;
        }
        if (code == 0 && run->printer.n_rows == 0)
            r = begin_rows(run);
        if (run->printer.is_partial && archived_gap(run))
            break;
        if (code == 0 && r == 0)
            r = printer_add(&run->printer, row);
        if (r == 0)
            r = tick(run);
    }
    progress_clear(&run->progress_line.progress);
    return r < 0 ? r : printer_flush(&run->printer);
}

/* ---- the end ------------------------------------------------------------------------------- */

static bool is_cut_short(const struct run *run)
{
    return run->scan_summary.code == 0 && run->progress.is_cut_short;
}

static json_t *outcome_json(const struct run *run)
{
    const struct quoit_select_progress *p = &run->progress;
    struct scan_summary summary = run->scan_summary;

    summary.code = is_cut_short(run) ? -QUOIT_ERR_DEADLINE : summary.code; /* not `complete` */
    return FIELDS({scan_summary_field(&summary), field_text("page", p->page),
                   field_bool("truncated", p->is_truncated), field_int("read", p->n_read),
                   field_int("not_json", p->n_not_json),
                   field_texts("remarks", p->remarks, p->n_remarks)});
}

/* A gap has the number of a partition only if the query reads the whole shared ring. */
static void judge_gaps(struct run *run)
{
    struct quoit_options hint = {.timeout_ms = CLI_HINT_TIMEOUT_MS, .flags = QUOIT_FAIL_FAST};

    run->scan_summary.gaps_are_relative =
        run->plan.n_needed != run->plan.n_partitions || run->plan.is_global ||
        quoit_bucket_id(run->cli->q, run->plan.bucket, &run->selection.options.bucket, &hint,
                        NULL) < 0;
}

static int report_summary(struct run *run)
{
    const struct quoit_select_progress *p = &run->progress;
    const struct cli *cli = run->cli;
    int code;

    if (!cli->quiet && *p->summary)
        report("query: %s.", p->summary);
    for (size_t i = 0; !cli->quiet && i < p->n_remarks; i++)
        report("query: %s.", p->remarks[i]);
    if (p->n_gaps > 0)
        judge_gaps(run);
    code = is_cut_short(run)
               ? report_exit(CLI_PARTIAL, "query: INCOMPLETE after %s, among stale index entries.",
                             text_counted(p->n_rows, "row").s)
               : scan_summary_report(&run->scan_summary);
    if (run->printer.is_partial)
        report("query: the rows are computed from the other partitions alone.");
    if (cli->output != OUTPUT_JSON && (code != CLI_OK || !cli->quiet))
        scan_summary_report_page(&run->scan_summary,
                                 code != CLI_OK ? "to fetch the rest later" : "more may follow");
    if (cli->output != OUTPUT_JSON && code == CLI_OK && !cli->quiet && p->is_truncated)
        report("query: more rows may follow the LIMIT. This query has no page token: use OFFSET.");
    return code;
}

/* Ends a query that has failed as a whole. Rows that it has printed are right, but not all. */
static int report_cut_off(struct run *run)
{
    if (run->printer.n_rows == 0)
        return report_failure(run);
    if (printer_end(&run->printer, outcome_json(run)) < 0)
        return CLI_ERROR;
    return report_exit(CLI_PARTIAL, "query: INCOMPLETE after %s: %s.",
                       text_counted(run->printer.n_rows, "row").s, run->result.text);
}

/* Ends a query that a warning has failed. */
static int report_strict(struct run *run)
{
    if (run->printer.n_rows > 0 && printer_end(&run->printer, outcome_json(run)) < 0)
        return CLI_ERROR;
    return report_exit(CLI_SAFETY, "query: refused by --strict: %s.", run->progress.text);
}

static int run_select(struct run *run)
{
    struct scan_summary *e = &run->scan_summary;
    const struct quoit_gap *gap;
    int r = print_rows(run), code;
    /* Partitions that were read before the lookup do not make that a partial result. */
    bool is_join_denied = *run->plan.joined && exit_of_code(e->code) == CLI_DENIED;

    if (interrupted())
        return CLI_INTERRUPTED;
    if (r == 0)
        r = look_at_progress(run);
    if (r == 0 && run->cli->opt.of[OPT_STRICT] && e->code == -QUOIT_ERR_REFUSED &&
        run->progress.n_remarks > 0)
        return report_strict(run);
    if (r == 0 && run->printer.n_rows == 0 && (gap = archived_gap(run)))
        return report_archived(run, gap->text);
    if (r == 0 && run->printer.n_rows == 0 && is_about_query(e->code))
        return report_failure(run);
    if (r == 0 && e->code < 0 && run->progress.uses_sqlite)
        return report_cut_off(run);
    if (is_join_denied)
        e->progress.n_done = 0;
    if (r == 0 && scan_summary_is_refusal(e))
        return scan_summary_report(e);
    if (r == 0)
        r = printer_end(&run->printer, outcome_json(run));
    if (r == -QUOIT_ERR_NO_MEMORY)
        report("query: out of memory"); /* cli_finish reports errors of stdout */
    code = r < 0 ? CLI_ERROR : report_summary(run);
    return code == CLI_PARTIAL && is_join_denied ? CLI_DENIED : code;
}

static int cmd_query(struct cli *cli)
{
    CLEANUP(run_deinit)
    struct run run = {.cli = cli,
                      .plan = {.size = sizeof(run.plan)},
                      .progress = {.size = sizeof(run.progress)},
                      .selection = {.what = "query"},
                      .printer = {.cli = cli}};
    int code = open_statement(&run);

    run.scan_summary = scan_summary_of(cli, &run.selection);
    if (code == CLI_OK && run.execute && !cli->in_shell && opt_is_typed(&cli->opt, OPT_ARCHIVE))
        return report_usage(cli, "query: an archive is read-only, so --archive needs a SELECT");
    if (code == CLI_OK && run.select)
        code = archive_reader_open(cli, &run.archive);
    run.selection.reads_archive = run.archive != NULL;
    if (code == CLI_OK && run.execute && !run.sql_text.explains)
        return write_statement_run(cli, run.execute);
    if (code == CLI_OK)
        code = find_plan(&run);
    if (code != CLI_OK)
        return code;
    if (run.plan.uses_sqlite && cli_is_json(cli) && printer_number_duplicates(&run.printer) < 0)
        return report_exit(CLI_ERROR, "query: out of memory");
    return run.sql_text.explains ? print_plan(cli, &run.plan) : run_select(&run);
}

const struct verb verb_query = {
    .name = "query",
    .usage = "SQL [PARAMETER...]",
    .summary = "Query, update or delete JSON values with SQL.",
    .about = "  SELECT ... FROM bucket [USE INDEX (name)] ...;\n"
             "  UPDATE bucket SET path = expression, ... [WHERE condition];\n"
             "  DELETE FROM bucket [WHERE condition];\n\n"
             "The dialect is SQLite's, with joins, subqueries, WITH and window functions, plus\n"
             "ILIKE, date_trunc and 'x' IN tags. A column is a path such as age, address.city\n"
             "or tags[0]; _key and _sort are the key and the sort key. A missing field is\n"
             "NULL. Types are not converted, so the string '31' is not greater than 30;\n"
             "`quoit import --types auto` imports numbers as numbers.\n\n"
             "Each ? is bound to a PARAMETER: 30 and -1.5 are numbers, true and false are\n"
             "booleans, and anything else, including 007, is a string. text:30 is the string\n"
             "30. SQL can be - for standard input, or @FILE. In the shell, just type the SQL.\n\n"
             "A query scans the whole bucket unless key conditions or an index narrow it;\n"
             "--explain shows which. The output is a table on a terminal and TSV in a pipe,\n"
             "with \\N for NULL. In CSV, text that a spreadsheet would run as a formula is\n"
             "prefixed with an apostrophe. Unreadable partitions are reported on stderr, and\n"
             "the result covers the rest. Plain rows can be paginated with --page, as in\n"
             "`quoit scan`, and so can rows in the order of their keys or of an index.\n\n"
             "What the nodes cannot compute runs in this process, on SQLite. Such a query\n"
             "fails if a partition is unreadable, and may spill to $TMPDIR; --max-temp 0\n"
             "forbids that. It has pages only in the order of the keys or of an index.\n\n"
             "UPDATE and DELETE count their rows and ask before they write. Each row is\n"
             "atomic, but the statement is not. UPDATE needs a strong bucket.\n\n"
             "With --strict, a warning is an error. A query may have printed rows by then;\n"
             "UPDATE and DELETE have written nothing.",
    .examples = "  quoit query \"SELECT city, count(*) FROM users WHERE age > 30 GROUP BY city\"\n"
                "  quoit query \"SELECT * FROM users WHERE email = ?\" \"text:$email\"\n"
                "  quoit query \"SELECT name, age FROM users ORDER BY age DESC LIMIT 10\" -o csv\n"
                "  quoit query \"UPDATE shop SET price = price * 2 WHERE stock < 5\" --dry-run\n"
                "  quoit query --explain @report.sql\n",
    .outputs = "table|tsv|csv|json|jsonl|raw",
    .options =
        OPTIONS(OPT_LIVE, OPT_EXPLAIN, OPT_PAGE, OPT_DEADLINE, OPT_PARALLEL, OPT_MAX_PARTITIONS,
                OPT_MAX_TEMP, OPT_STRICT, OPT_NO_HEADER, OPT_YES, OPT_DRY_RUN),
    .common =
        OPTIONS(OPT_CONSISTENCY, OPTS_OF_REQUEST, OPT_DIRECT, OPT_ZONE, OPT_ARCHIVE, OPT_QUIET),
    .wordings = WORDINGS({OPT_EXPLAIN, NULL, "only show the query plan"},
                         {OPT_DRY_RUN, NULL, "UPDATE, DELETE: only count the rows"},
                         {OPT_NO_HEADER, NULL, "omit the header row of a table or CSV"}),
    .exits = "0 done, even with no rows; 2 invalid query; 9 refused;\n"
             "      10 incomplete; if nothing could be read: 5, 6 or 8, as `quoit scan`",
    .see_also = "quoit import, quoit admin index, quoit scan, quoit count",
    .min_args = 1,
    .max_args = INT_MAX,
    .run = cmd_query,
};
