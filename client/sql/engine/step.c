/* step: prepares a statement, and steps it on its thread. See run_state.h.
 *
 * If the groups that the nodes make for a table do not fit into memory, the statement starts over
 * and SQLite groups. That is sound only before the first row, which therefore waits for all groups.
 */
#include "client/sql/engine/run_state.h"
#include "client/sql/sandbox.h"
#include "client/sql/table/tables.h"
#include "client/sql/value.h"
#include "proto/base/c_string.h"
#include "proto/base/number.h"

#define BATCH_BYTES ((size_t)256 << 10) /* two switches of threads for some thousand values */
#define CHECK_EVERY 100                 /* instructions of SQLite; a check reads the clock */
#define SPILL_SETTINGS "PRAGMA cache_size = -32768; BEGIN"
#define EXPLANATION "Runs on SQLite in the client."

int sql_step_yield_after(struct sql_run *run, uint64_t turn_ms)
{
    if (run->code == 0 && run->coroutine.is_running &&
        client_uv_clock() - run->resumed_ms >= turn_ms)
        coroutine_yield(&run->coroutine);
    return run->code;
}

static int on_progress(void *ctx)
{
    return sql_step_yield_after(ctx, RUN_TURN_MS) < 0;
}

/* ---- preparing ----------------------------------------------------------------------------- */

static int open_database(struct sql_run *run, sqlite3 **ret)
{
    if (sandbox_open(&run->vfs, ret) < 0)
        return sql_run_fail_sqlite(run, NULL, SQLITE_NOMEM);
    sqlite.progress_handler(*ret, CHECK_EVERY, on_progress, run);
    return 0;
}

int sql_run_spill(struct sql_run *run, sqlite3 **ret)
{
    int rc = SQLITE_OK;

    if (!run->spill && open_database(run, &run->spill) == 0)
        rc = sqlite.exec(run->spill, SPILL_SETTINGS, NULL, NULL, NULL);
    if (rc != SQLITE_OK)
        return sql_run_fail_sqlite(run, run->spill, rc);
    *ret = run->spill;
    return run->code;
}

/* Replaces `stmt`. Returns SQLite's code. */
static int compile(struct sql_run *run, const char *sql)
{
    sqlite.finalize(run->stmt);
    return sqlite.prepare_v2(run->db, sql, -1, &run->stmt, NULL);
}

static int evaluate(void *ctx, const char *sql, struct datum *ret, char *why, size_t why_bytes)
{
    struct sql_run *run = ctx;
    int rc = compile(run, sql);

    if (rc == SQLITE_OK)
        rc = sqlite.step(run->stmt);
    if (rc == SQLITE_ROW && sql_value_read(sqlite.column_value(run->stmt, 0), ret) == 0)
        return 0;
    return sandbox_failure(&run->vfs, run->db, rc == SQLITE_ROW ? SQLITE_NOMEM : rc, why,
                           why_bytes);
}

static int bind_source(struct sql_run *run, struct quoit_mistake *mistake)
{
    const struct sql_source *source = run->select->source;
    const struct binder_options options = {
        .parameters = source->parameters,
        .n_parameters = source->n_parameters,
        .pushdown = run->pushdown,
        .is_shallow = run->is_shallow,
        .is_listing = run->is_listing,
        .target_offset = run->select->target ? run->select->target->offset : 0,
        .evaluate = evaluate,
        .ctx = run};
    int rc, e;

    run->functions = (struct sql_functions){.run = run, .bound = &run->bound};
    rc = sql_functions_register(run->db, &run->functions);
    if (rc != SQLITE_OK)
        return sql_run_fail_sqlite(run, run->db, rc);
    sandbox_seal(run->db);
    e = binder_bind(&run->bound, source->text, &options, mistake);
    if (e < 0)
        return sql_run_fail(run, e, "%s", mistake->text);
    run->functions.checks = type_checks_new(&run->bound);
    return run->functions.checks ? 0 : sql_run_fail_memory(run);
}

static void prepare(struct sql_run *run, struct quoit_mistake *mistake)
{
    uint64_t seed = mix_u64(run->select->q->session.config.seed);
    int rc = SQLITE_OK;

    run->vfs.on_write = on_progress;
    run->vfs.ctx = run;
    if (open_database(run, &run->db) == 0 && bind_source(run, mistake) == 0 &&
        sql_tables_new(run, run->db, &run->bound, run->functions.checks, seed,
                       &run->virtual_tables) == 0)
        rc = compile(run, run->bound.sql);
    if (rc != SQLITE_OK) {
        sql_run_fail_sqlite(run, run->db, rc);
        if (sqlite.error_offset(run->db) >= 0)
            bound_locate(&run->bound, (size_t)sqlite.error_offset(run->db), mistake);
    }
}

/* Before 3.46, SQLite's parser has room for some 30 nested calls, and the checks take up to two
 * thirds of it. */
int sql_step_prepare(struct sql_run *run, struct quoit_mistake *mistake)
{
    prepare(run, mistake);
    if (run->code < 0 && !run->is_shallow && strstr(run->text, "parser stack overflow")) {
        sql_step_unprepare(run);
        *mistake = (struct quoit_mistake){.size = mistake->size};
        run->code = 0;
        run->text[0] = '\0';
        run->is_shallow = true;
        sql_run_doubt(run, "the statement is nested too deeply for its types and times to be "
                           "checked: move a part of it into WITH");
        if (run->code == 0)
            prepare(run, mistake);
    }
    return run->code < 0 ? select_refuse(mistake, run->code, run->text) : 0;
}

void sql_step_unprepare(struct sql_run *run)
{
    sqlite.finalize(run->stmt);
    sql_tables_free(run->virtual_tables);
    sql_reads_end(run);
    sqlite.close(run->db);
    sqlite.close(run->spill);
    type_checks_free(run->functions.checks);
    bound_deinit(&run->bound);
    run->functions.checks = NULL;
    run->stmt = NULL;
    run->virtual_tables = NULL;
    run->db = run->spill = NULL;
    run->bound = (struct bound_statement){0};
}

/* ---- planning ------------------------------------------------------------------------------ */

static const char *keep(struct sql_run *run, struct slice text)
{
    const char *kept = c_string_keep(&run->arena, text);

    if (!kept)
        sql_run_fail_memory(run);
    return kept;
}

static void add_plan(struct sql_run *run, struct sql_read *read, bool is_first,
                     struct quoit_select_plan *sum)
{
    const struct quoit_select_plan *plan;

    if (sql_read_explain(read, &plan) < 0)
        return;
    sum->n_needed += plan->n_needed;
    sum->n_partitions += plan->n_partitions;
    if (!is_first)
        return;
    sum->bucket = keep(run, slice_str(plan->bucket));
    sum->index = keep(run, slice_str(plan->index));
    sum->why_no_index = keep(run, slice_str(plan->why_no_index));
    sum->is_global = plan->is_global;
    sum->parallel = plan->parallel;
}

/* A wrong name of a bucket or index fails the statement even if SQLite would never read there.
 * `sum` may be NULL. */
static int plan_tables(struct sql_run *run, struct quoit_select_plan *sum)
{
    for (size_t i = 0; i < run->bound.n_tables && run->code == 0; i++) {
        struct sql_read *read;

        if (sql_read_open_table(run, i, &read) < 0)
            break;
        if (sum)
            add_plan(run, read, i == 0, sum);
        else
            sql_read_prepare(read);
        sql_read_close(read);
    }
    return run->code;
}

static int explain(struct sql_run *run)
{
    struct quoit_select_plan plan = {.bucket = "",
                                     .level = run->select->options.level,
                                     .index = "",
                                     .why_no_index = "",
                                     .limit = PROGRAM_NO_LIMIT,
                                     .joined = "",
                                     .uses_sqlite = true};
    struct buf text = {0};

    if (buf_append_slice(&text, slice_str(EXPLANATION)) < 0 ||
        (run->advice &&
         (buf_append(&text, " ", 1) < 0 || buf_append_slice(&text, slice_str(run->advice)) < 0 ||
          buf_append(&text, ".", 1) < 0)))
        sql_run_fail_memory(run);
    if (plan_tables(run, &plan) == 0 && sql_tables_explain(run->virtual_tables, &text) == 0) {
        plan.text = keep(run, buf_slice(&text));
        run->select->explained = plan;
    }
    buf_deinit(&text);
    return sql_step_yield_after(run, 0); /* no record is read before a row is asked for */
}

/* ---- stepping ------------------------------------------------------------------------------ */

static int add_row(struct sql_run *run)
{
    for (size_t i = 0; i < run->n_columns; i++) {
        char digits[DECIMAL_TEXT_BYTES];
        struct quoit_value v;

        if (sql_value_export(sqlite.column_value(run->stmt, (int)i), run->bound.is_stored[i],
                             digits, &v) < 0)
            return sql_run_fail_sqlite(run, run->db, SQLITE_NOMEM);
        if (buf_append(&run->batch, &v, sizeof(v)) < 0 ||
            buf_append(&run->batch, v.text, v.text_len) < 0)
            return sql_run_fail_memory(run);
    }
    run->has_rows = true;
    return run->batch.len >= BATCH_BYTES ? sql_step_yield_after(run, 0) : run->code;
}

/* An UPDATE or DELETE that evaluates records again has checked them in its first pass. */
static int check_guesses(struct sql_run *run)
{
    return run->select->supplied.list ? 0 : sql_tables_check_guesses(run->virtual_tables);
}

/* An expression that stands in several places is named once. */
static void warn(struct sql_run *run)
{
    const struct bound_check *checks = run->bound.checks, *told[RUN_REMARKS_MAX];
    char text[TYPE_CHECKS_TEXT_BYTES];
    size_t n = 0;

    for (size_t i = 0; i < run->bound.n_checks && n < RUN_REMARKS_MAX; i++) {
        size_t k = 0;

        while (k < n &&
               (told[k]->rule != checks[i].rule || strcmp(told[k]->text, checks[i].text) != 0 ||
                strcmp(told[k]->subject.text, checks[i].subject.text) != 0))
            k++;
        if (k < n || !type_checks_find_warning(run->functions.checks, i, text))
            continue;
        told[n++] = &checks[i];
        sql_run_warn(run, "%s", text);
    }
    sql_tables_warn(run->virtual_tables);
    if (run->select->diagnostics.has_binary_key)
        sql_run_warn(run, DIAGNOSTICS_BINARY_KEY);
}

static void step_all(struct sql_run *run)
{
    int rc;

    while ((rc = sqlite.step(run->stmt)) == SQLITE_ROW) {
        if (!run->has_rows && (sql_reads_check_groups(run) < 0 || check_guesses(run) < 0))
            return;
        if ((run->select->target && sql_refuse_row(run) < 0) || add_row(run) < 0)
            return;
    }
    if (rc != SQLITE_DONE)
        sql_run_fail_sqlite(run, run->db, rc);
    else if (check_guesses(run) == 0)
        warn(run);
}

static void start_over(struct sql_run *run)
{
    struct quoit_mistake mistake = {0};

    sql_step_unprepare(run);
    run->pushdown = BINDER_PUSH_FILTERS;
    run->is_listing = run->has_tokens = false;
    run->closed = (struct run_counts){0};
    run->code = 0;
    run->text[0] = '\0';
    if (run->select->page)
        sql_run_fail(run, -ERR_BAD_REQUEST, RUN_HAS_NO_PAGES);
    else if (sql_step_prepare(run, &mistake) == 0)
        step_all(run);
}

static void plan_order(struct sql_run *run)
{
    struct quoit_mistake mistake = {0};

    if (run->bound.sorts_to_limit && sql_read_try_order(run) == 0 && run->is_listing) {
        sql_step_unprepare(run);
        sql_step_prepare(run, &mistake);
    }
    if (run->select->page && !run->has_tokens)
        sql_run_fail(run, -ERR_BAD_REQUEST, RUN_HAS_NO_PAGES);
}

void sql_step_execute(void *ctx)
{
    struct sql_run *run = ctx;
    const struct quoit_select *s = run->select;

    plan_order(run);
    if (run->code == 0 &&
        (s->is_explaining && !s->explained.text ? explain(run) : plan_tables(run, NULL)) == 0)
        step_all(run);
    if (run->is_too_big && !run->has_rows)
        start_over(run);
    sql_step_unprepare(run);
}
