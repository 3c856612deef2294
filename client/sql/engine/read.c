/* read: the native selects through which a statement's tables read. See run.h.
 *
 * The statement's thread steps them itself, so a row is not copied, and costs no switch of threads.
 */
#include <stdio.h>
#include <stdlib.h>

#include "client/sql/engine/run_state.h"
#include "proto/base/c_string.h"

/* Requests for the next pages leave only between turns, and the nodes should not idle. */
#define READING_TURN_MS 2u
#define ROWS_PER_CLOCK 16u /* reading the clock costs a tenth of a row */

struct sql_read {
    struct sql_run *run;
    struct sql_read *next;
    struct run_table *table; /* may be NULL */
    bool has_row;            /* `row` has been read, and not given yet */
    struct datum row[STATEMENT_COLUMNS_MAX];
    struct quoit_select select;
};

static void free_read(struct sql_read *read)
{
    if (read)
        select_deinit(&read->select);
    free(read);
}

int sql_read_open(struct sql_run *run, size_t table, const char *text,
                  const struct quoit_value *parameters, size_t n_parameters, struct sql_read **ret)
{
    const struct quoit_select *parent = run->select;
    struct quoit_mistake mistake = {0};
    struct run_table *t = table == SIZE_MAX ? NULL : &run->tables[table];
    struct sql_read *read = t ? t->early : NULL;
    struct quoit_select *s;
    int e;

    if (read) { /* a grouped table has only one select */
        t->early = NULL;
        *ret = read;
        return 0;
    }
    read = calloc(1, sizeof(*read));
    if (!read)
        return sql_run_fail_memory(run);
    s = &read->select;
    select_inherit(s, parent, read->row);
    if (t && run->bound.tables[table].is_target)
        s->supplied = parent->supplied;
    e = statement_parse(&s->statement, slice_str(text), parameters, n_parameters, &mistake);
    s->statement.outer_hash = run->bound.hash;
    if (e == 0 && t && run->bound.tables[table].is_listing && parent->page &&
        s->statement.program.n_orders > 0 && !(s->page = strdup(parent->page)))
        e = -ERR_NO_MEMORY;
    if (e < 0) {
        free_read(read);
        return e == -ERR_NO_MEMORY ? sql_run_fail_memory(run) : SQL_READ_REFUSED;
    }
    if (t)
        t->has_lookups |= n_parameters > run->bound.tables[table].n_parameters;
    read->run = run;
    read->table = t;
    read->next = run->reads;
    run->reads = *ret = read;
    return 0;
}

int sql_read_open_table(struct sql_run *run, size_t table, struct sql_read **ret)
{
    const struct bound_table *t = &run->bound.tables[table];
    char *text = NULL;
    size_t len;
    FILE *out = open_memstream(&text, &len);
    int e;

    if (!out)
        return sql_run_fail_memory(run);
    for (size_t i = 0; i < (t->is_grouped ? t->n_columns : 1); i++)
        fprintf(out, "%s %s", i == 0 ? "SELECT" : ",", t->columns[i].text);
    fprintf(out, " FROM %s%s%s%s%s", t->from, t->where[0] ? " WHERE " : "", t->where,
            t->group_by[0] ? " GROUP BY " : "", t->group_by);
    e = ferror(out);
    if (fclose(out) != 0 || e != 0 || !text)
        e = sql_run_fail_memory(run);
    else
        e = sql_read_open(run, table, text, t->parameters, t->n_parameters, ret);
    free(text);
    return e > 0 ? sql_run_fail(run, -ERR_INTERNAL, "the select of %s is not valid", t->bucket) : e;
}

/* ---- waiting ------------------------------------------------------------------------------- */

/* Fails the statement as soon as the select lacks a row. Returns the statement's code. */
static int check(struct sql_read *read)
{
    const struct quoit_select *s = &read->select;
    const struct failed_partitions *gaps =
        s->reader && !s->has_failed ? &s->reader->walk.gaps : NULL;
    struct sql_run *run = read->run;

    if (run->code < 0 || (s->code == 0 && (!gaps || gaps->n == 0)))
        return run->code;
    if (client_uv_clock() >= s->deadline_ms)
        return sql_run_fail(run, -ERR_DEADLINE, WALK_TOO_LATE);
    if (gaps && gaps->n > 0)
        return sql_run_fail(run, gaps->list[0].code,
                            "a partition of %s cannot be read, and this statement has no partial "
                            "result: %s",
                            s->statement.bucket, gaps->list[0].text);
    run->is_too_big = s->is_too_big;
    return sql_run_fail(run, s->code, "%s", s->text);
}

/* A refusal for a stale ring is a gap too, until the select has ended and made a new plan. */
static bool may_plan_again(const struct quoit_select *s)
{
    return s->n_rows == 0 && s->reader && s->reader->walk.gaps.n > 0 &&
           (s->reader->walk.gaps.list[0].code == -ERR_REFUSED ||
            page_retry_is_final(s->reader->walk.gaps.list[0].code));
}

static int await(struct sql_read *read, int (*step)(struct quoit_select *s))
{
    struct sql_run *run = read->run;

    if (read->select.n_rows % ROWS_PER_CLOCK == 0)
        sql_step_yield_after(run, READING_TURN_MS);
    while (run->code == 0) {
        int e = step(&read->select);

        if (e != SELECT_WAIT)
            return check(read) < 0 ? run->code : e;
        if (!may_plan_again(&read->select))
            check(read);
        run->awaited = &read->select;
        sql_step_yield_after(run, 0);
        run->awaited = NULL;
    }
    return run->code;
}

void sql_reads_excuse(struct sql_run *run)
{
    for (struct sql_read *read = run->reads; read; read = read->next) {
        struct quoit_select *s = &read->select;
        struct scan_executor *r = s->reader;

        if (s->is_asking) {
            session_withdraw(&s->q->session, s);
            s->is_asking = false;
            s->asked = 0;
        }
        if (r && r->ring == SCAN_EXECUTOR_RING_ASKED) {
            session_withdraw(&s->q->session, r);
            r->ring = SCAN_EXECUTOR_RING_NEEDED;
        }
        for (uint32_t i = 0; r && i < r->walk.n_lanes; i++)
            walk_lane(&r->walk, i)->request.is_ahead = true; /* see page_retry.h */
    }
}

int sql_read_prepare(struct sql_read *read)
{
    return await(read, select_prepare);
}

/* The statement's own plan, or else that of any other sort. */
static void take_order(struct sql_run *run, const struct select_plan *plan)
{
    run->is_listing = plan && plan->order.source;
    /* Lookups in another table read this one ahead of the rows. */
    run->has_tokens = run->is_listing && !run->bound.has_offset && run->bound.n_tables == 1;
    if (!run->is_listing)
        run->advice = plan ? c_string_keep(&run->arena, slice_str(plan->advice))
                           : SELECT_PLAN_SORTS_ALL ". " SELECT_PLAN_SERVED_ORDERS;
}

int sql_read_try_order(struct sql_run *run)
{
    const struct bound_table *t = run->bound.tables;
    struct sql_read *read = NULL;
    char *text = NULL;
    int e = 0;

    while (t < run->bound.tables + run->bound.n_tables && !t->order_by)
        t++;
    if (t < run->bound.tables + run->bound.n_tables) {
        if (asprintf(&text, "SELECT * FROM %s%s%s%s LIMIT 1", t->from, t->where[0] ? " WHERE " : "",
                     t->where, t->order_by) < 0)
            return sql_run_fail_memory(run);
        e = sql_read_open(run, SIZE_MAX, text, t->parameters, t->n_parameters, &read);
        free(text);
    }
    if (e >= 0 && (!read || sql_read_prepare(read) == 0))
        take_order(run, read ? &read->select.plan : NULL);
    sql_read_close(read);
    return run->code;
}

int sql_read_explain(struct sql_read *read, const struct quoit_select_plan **ret)
{
    int e;

    read->select.is_explaining = true;
    e = sql_read_prepare(read);
    if (e < 0)
        return e;
    select_explain(&read->select);
    *ret = &read->select.explained;
    return 0;
}

int sql_read_next(struct sql_read *read, const struct datum **ret_row)
{
    int e = read->has_row ? 0 : await(read, select_next_row);

    read->has_row = false;
    if (read->table)
        read->table->has_read = true;
    if (e == 0)
        *ret_row = read->row;
    return e;
}

int sql_reads_check_groups(struct sql_run *run)
{
    for (size_t i = 0; i < run->bound.n_tables && run->code == 0; i++) {
        struct sql_read *read = NULL;

        if (run->bound.tables[i].is_grouped && !run->tables[i].has_read)
            sql_read_open_table(run, i, &read);
        if (read)
            read->has_row = await(read, select_next_row) == 0;
        run->tables[i].early = read;
    }
    return run->code;
}

/* ---- counters ------------------------------------------------------------------------------ */

static void count(struct run_counts *counts, const struct quoit_select *s)
{
    counts->n_partitions += s->reader ? s->reader->walk.n_partitions : 0;
    counts->n_done += s->reader ? s->reader->walk.n_done : 0;
    counts->n_read += s->diagnostics.tally.n_read;
    counts->n_not_json += diagnostics_n_not_json(&s->diagnostics);
}

struct run_counts sql_reads_count(const struct sql_run *run)
{
    struct run_counts counts = run->closed;

    for (const struct sql_read *read = run->reads; read; read = read->next)
        count(&counts, &read->select);
    return counts;
}

static bool has_seen(const struct quoit_select *s, struct slice path)
{
    const struct program *p = &s->statement.program;
    const struct wire_tally *t = &s->diagnostics.tally;

    for (size_t i = 0; i < p->n_paths; i++) {
        if (slice_equal(p->paths[i], path))
            return t->numbers[i] + t->texts[i] > 0;
    }
    return path.len == 0 && (t->n_read > 0 || t->is_sifted || s->diagnostics.n_matches > 0);
}

bool sql_run_has_seen(const struct sql_run *run, size_t table, struct slice path)
{
    const struct run_table *t = &run->tables[table];

    for (const struct sql_read *read = run->reads; read; read = read->next) {
        if (read->table == t && has_seen(&read->select, path))
            return true;
    }
    return t->sum && has_seen(&t->sum->select, path);
}

/* Warnings are about all batches of a join's lookups together. A select with fewer paths has only
 * planned or counted. Takes over the read. */
static void add_to_sum(struct sql_read **sum, struct sql_read *read)
{
    const struct program *p = &read->select.statement.program;
    struct quoit_select *kept = *sum ? &(*sum)->select : NULL;
    struct diagnostics diagnostics = read->select.diagnostics;

    if (read->select.has_page && (!kept || p->n_paths > kept->statement.program.n_paths)) {
        select_forget_plan(&read->select);
        read->select.diagnostics = diagnostics;
        free_read(*sum);
        *sum = read;
        return;
    }
    if (kept && p->n_paths == kept->statement.program.n_paths)
        diagnostics_merge(&kept->diagnostics, &kept->statement.program, &diagnostics, p);
    free_read(read);
}

static void keep_token(struct sql_read *read)
{
    struct quoit_select_progress progress = {.size = sizeof(progress)};
    struct sql_run *run = read->run;

    if (select_progress(&read->select, &progress) < 0 ||
        (progress.page && !(run->page = c_string_keep(&run->arena, slice_str(progress.page)))))
        sql_run_fail_memory(run);
}

void sql_read_close(struct sql_read *read)
{
    struct sql_read **link;

    if (!read)
        return;
    for (link = &read->run->reads; *link != read;)
        link = &(*link)->next;
    *link = read->next;
    if (read->run->has_tokens && read->select.statement.program.n_orders > 0 &&
        read->select.n_rows > 0)
        keep_token(read);
    count(&read->run->closed, &read->select);
    read->run->closed.n_partitions = read->run->closed.n_done; /* the rest was not needed */
    if (read->table)
        add_to_sum(&read->table->sum, read);
    else
        free_read(read);
}

/* The path's bit in a program, or 0. */
static uint32_t bit_of(const struct program *p, struct slice path)
{
    uint32_t bit = 0;

    for (size_t i = 0; i < p->n_paths; i++)
        bit |= (uint32_t)slice_equal(p->paths[i], path) << i;
    return bit;
}

static const char *rounding_of(const struct quoit_select *s, const struct bound_guess *g)
{
    uint32_t bit = bit_of(&s->statement.program, g->path);

    return bit ? s->diagnostics.of_rounded[__builtin_ctz(bit)] : NULL;
}

/* The remark that speaks against an UPDATE or DELETE, or NULL. */
static const char *find_harm(const struct sql_run *run, const struct bound_table *t,
                             const struct quoit_select *s)
{
    const struct diagnostics *f = &s->diagnostics;

    for (const struct bound_guess *g = t->assigned; g && !t->is_target; g = g->next) {
        if (rounding_of(s, g))
            return rounding_of(s, g);
    }
    for (const struct bound_guess *g = t->compared; g && !t->is_target; g = g->next) {
        if (rounding_of(s, g) && type_checks_may_decide(run->functions.checks, g, false))
            return rounding_of(s, g);
    }
    if (f->of_ties && !t->is_target) /* refuse.c judges each row of the target */
        return f->of_ties;
    return t->has_harmful_skips && f->of_skips ? f->of_skips : f->of_wrong_rows;
}

static void warn(struct sql_run *run, const struct bound_table *t, struct quoit_select *s)
{
    const struct program *p = &s->statement.program;
    bool is_lookup = run->tables[t - run->bound.tables].has_lookups;

    for (const struct bound_guess *g = t->type_tested; g; g = g->next)
        s->diagnostics.type_tested_paths |= bit_of(p, g->path);
    for (size_t i = 0; i < t->n_columns && is_lookup; i++) {
        uint32_t bit = t->columns[i].is_key ? bit_of(p, t->columns[i].path) : 0;
        unsigned classes = bit ? p->classes[__builtin_ctz(bit)] : 0;

        /* The field may also have been looked up as it is, with values of one type. */
        if (classes >> DATUM_STRING & classes >> DATUM_REAL & 1)
            s->diagnostics.key_paths |= bit;
    }
    diagnostics_warn(&s->diagnostics, &s->statement);
    if (run->select->target && find_harm(run, t, s))
        sql_refuse_skips(run, t->bucket, find_harm(run, t, s));
    for (size_t i = 0; i < s->diagnostics.n_remarks; i++) {
        if (run->bound.n_tables > 1)
            sql_run_warn(run, "in %s, %s", s->statement.bucket, s->diagnostics.remarks[i]);
        else
            sql_run_warn(run, "%s", s->diagnostics.remarks[i]);
    }
}

void sql_reads_end(struct sql_run *run)
{
    for (struct run_table *t = run->tables; t < run->tables + BINDER_TABLES_MAX; t++) {
        sql_read_close(t->early);
        if (t->sum && run->code == 0)
            warn(run, &run->bound.tables[t - run->tables], &t->sum->select);
        free_read(t->sum);
        *t = (struct run_table){0};
    }
}
