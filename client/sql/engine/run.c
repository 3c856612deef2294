/* run: the side of a statement that the program's thread runs. See run_state.h. */
#include <stdarg.h>
#include <stdio.h>
#include <stdlib.h>

#include "client/sql/engine/run_state.h"
#include "client/sql/sandbox.h"
#include "proto/base/c_string.h"
#include "proto/base/number.h"

#define REMARK_BYTES 1024u /* the longest of a native select, and a bucket's name */

/* ---- failures and warnings, from either thread --------------------------------------------- */

int sql_run_fail(struct sql_run *run, int code, const char *format, ...)
{
    va_list args;

    if (run->code < 0)
        return run->code;
    va_start(args, format);
    vsnprintf(run->text, sizeof(run->text), format, args);
    va_end(args);
    run->code = code;
    return code;
}

int sql_run_fail_memory(struct sql_run *run)
{
    return sql_run_fail(run, -ERR_NO_MEMORY, "%s", err_text(-ERR_NO_MEMORY));
}

int sql_run_fail_sqlite(struct sql_run *run, sqlite3 *db, int rc)
{
    if (run->code == 0)
        run->code = sandbox_failure(&run->vfs, db, rc, run->text, sizeof(run->text));
    return run->code;
}

void sql_run_warn(struct sql_run *run, const char *format, ...)
{
    char text[REMARK_BYTES];
    va_list args;

    va_start(args, format);
    vsnprintf(text, sizeof(text), format, args);
    va_end(args);
    if (run->n_remarks == RUN_REMARKS_MAX || c_string_find(run->remarks, run->n_remarks, text) >= 0)
        return;
    run->remarks[run->n_remarks] = c_string_keep(&run->arena, slice_str(text));
    run->n_remarks += run->remarks[run->n_remarks] != NULL;
}

void sql_run_doubt(struct sql_run *run, const char *format, ...)
{
    char text[REMARK_BYTES];
    va_list args;

    va_start(args, format);
    vsnprintf(text, sizeof(text), format, args);
    va_end(args);
    if (run->select->target)
        sql_run_fail(run, -ERR_REFUSED, "%s", text);
    else
        sql_run_warn(run, "%s", text);
}

/* ---- turns --------------------------------------------------------------------------------- */

static void resume(struct sql_run *run)
{
    sqlite_enter();
    run->resumed_ms = client_uv_clock();
    if (coroutine_resume(&run->coroutine) < 0)
        sql_run_fail(run, -ERR_NO_MEMORY, "no thread can be started for the statement");
    sqlite_leave();
}

static bool has_ended(const struct sql_run *run)
{
    return run->coroutine.has_started ? run->coroutine.has_ended : run->code < 0;
}

static void set_runnable(struct sql_run *run, bool is_runnable)
{
    run->select->q->n_runnable += (uint32_t)is_runnable - run->is_runnable;
    run->is_runnable = is_runnable;
}

static void take_turn(struct sql_run *run, uint64_t until_ms)
{
    struct quoit_select *s = run->select;
    uint64_t now_ms = client_uv_clock();

    /* Only after new rows, or a program that always calls late would never see a time-out. */
    if (now_ms - run->resumed_ms > s->options.timeout_ms / 4 && run->n_given > run->n_excused) {
        run->n_excused = run->n_given;
        sql_reads_excuse(run);
    }
    if (now_ms >= s->deadline_ms)
        sql_run_fail(run, -ERR_DEADLINE, WALK_TOO_LATE);
    else if (handle_is_to_stop(s->q))
        sql_run_stop(run);
    else if (run->awaited && run->code == 0)
        select_poll(run->awaited, now_ms, minus_u64(until_ms, now_ms));
    else if (s->q->session.n_pending > 0)
        handle_turn(s->q, 0);
    if (!has_ended(run))
        resume(run);
}

/* Takes turns until is_ready, for up to wait_ms. Returns as sql_run_next. */
static int await(struct sql_run *run, int wait_ms, bool (*is_ready)(const struct sql_run *run))
{
    struct quoit *q = run->select->q;
    uint64_t until_ms = wait_ms < 0 ? WALK_NEVER : client_uv_clock() + (uint64_t)wait_ms;

    set_runnable(run, false);
    handle_begin_wait(q);
    q->stop.ask_ms = run->ask_ms; /* a steady trickle of rows must not put it off */
    for (bool is_first = true; !is_ready(run); is_first = false) {
        uint64_t now_ms = client_uv_clock();

        if (has_ended(run))
            return run->code < 0 ? run->code : QUOIT_END;
        if (!is_first && now_ms >= until_ms) {
            set_runnable(run, !run->awaited || !select_ask(run->awaited, now_ms));
            return SELECT_WAIT;
        }
        take_turn(run, until_ms);
        run->ask_ms = q->stop.ask_ms;
    }
    return 0;
}

static bool has_row(const struct sql_run *run)
{
    return run->batch_at < run->batch.len && run->code == 0;
}

int sql_run_next(struct sql_run *run, int wait_ms)
{
    int e = 0;

    if (!has_row(run)) {
        run->batch.len = run->batch_at = 0;
        e = await(run, wait_ms, has_row);
    }
    for (size_t i = 0; e == 0 && i < run->n_columns; i++) {
        struct quoit_value *v = &run->row[i];

        memcpy(v, run->batch.data + run->batch_at, sizeof(*v));
        v->text = (const char *)run->batch.data + run->batch_at + sizeof(*v);
        run->batch_at += sizeof(*v) + v->text_len;
    }
    run->n_given += e == 0;
    return e;
}

static bool is_explained(const struct sql_run *run)
{
    return run->select->explained.text != NULL;
}

int sql_run_explain(struct sql_run *run, int wait_ms)
{
    return await(run, wait_ms, is_explained);
}

/* It may be called from a callback, so the statement unwinds only in its next turn. */
void sql_run_stop(struct sql_run *run)
{
    if (!has_ended(run) || has_row(run))
        sql_run_fail(run, -ERR_CLOSED, SCAN_EXECUTOR_STOPPED);
}

void sql_run_progress(struct sql_run *run, struct quoit_select_progress *ret)
{
    static const struct statement no_paths;
    struct run_counts counts = sql_reads_count(run);

    if (counts.n_read != run->total.tally.n_read) {
        run->total.tally.n_read = counts.n_read;
        run->total.tally.n_not_json = counts.n_not_json;
        diagnostics_summarize(&run->total, &no_paths, "");
        diagnostics_advise(&run->total, counts.n_read > run->limit ? run->advice : NULL);
    }
    *ret = (struct quoit_select_progress){.n_rows = run->n_given,
                                          .text = run->text,
                                          .n_read = counts.n_read,
                                          .n_not_json = counts.n_not_json,
                                          .summary = run->total.summary,
                                          .remarks = run->remarks,
                                          .uses_sqlite = true};
    ret->is_truncated = run->code < 0 || !has_ended(run) || has_row(run);
    if (!ret->is_truncated && run->n_given >= run->limit) {
        ret->page = run->page;
        ret->is_truncated = !run->has_tokens || run->n_given == 0;
    }
    if (run->code < 0 && !run->select->has_strict_failure)
        return;
    ret->n_partitions = (uint32_t)min_u64(counts.n_partitions, UINT32_MAX);
    ret->n_done = (uint32_t)min_u64(counts.n_done, UINT32_MAX);
    ret->n_remarks = has_ended(run) ? run->n_remarks : 0;
}

/* ---- life ---------------------------------------------------------------------------------- */

static int keep_outline(struct sql_run *run)
{
    run->limit = run->bound.limit;
    run->n_columns = run->bound.n_columns;
    run->names = arena_alloc(&run->arena, run->n_columns * sizeof(*run->names));
    run->row = arena_alloc(&run->arena, run->n_columns * sizeof(*run->row));
    if (!run->names || !run->row)
        return -ERR_NO_MEMORY;
    for (size_t i = 0; i < run->n_columns; i++) {
        run->names[i] = c_string_keep(&run->arena, slice_str(run->bound.names[i]));
        if (!run->names[i])
            return -ERR_NO_MEMORY;
    }
    return 0;
}

static int init(struct sql_run *run, struct quoit_mistake *mistake)
{
    const struct sql_source *source = run->select->source;
    int e;

    run->coroutine = (struct coroutine){.run = sql_step_execute, .ctx = run};
    run->ask_ms = client_uv_clock() + HANDLE_ASK_MS;
    arena_init(&run->arena, SIZE_MAX);
    sqlite_enter();
    if (source->process_heap_bytes > 0)
        sqlite.hard_heap_limit64((sqlite3_int64)min_u64(source->process_heap_bytes, INT64_MAX));
    e = temp_vfs_init(&run->vfs, source->max_temp_bytes);
    if (run->select->target && run->select->target->now_ms)
        run->vfs.now_ms = run->select->target->now_ms;
    else if (run->select->target)
        run->select->target->now_ms = run->vfs.now_ms;
    if (e == 0)
        e = sql_step_prepare(run, mistake);
    sqlite_leave();
    return e < 0 ? e : keep_outline(run);
}

int sql_run_new(struct quoit_select *select, enum binder_pushdown pushdown, struct sql_run **ret,
                struct quoit_mistake *mistake)
{
    struct sql_run *run = calloc(1, sizeof(*run));
    int e = -ERR_NO_MEMORY;

    if (run) {
        run->select = select;
        run->pushdown = pushdown;
        e = init(run, mistake);
    }
    if (e == -ERR_NO_MEMORY)
        select_refuse(mistake, e, err_text(e));
    if (e < 0)
        sql_run_free(run);
    else
        *ret = run;
    return e;
}

void sql_run_free(struct sql_run *run)
{
    /* A child has not got the thread that could unwind, and shares the files with its parent. */
    if (!run || handle_is_forked(run->select->q))
        return;
    set_runnable(run, false);
    sql_run_stop(run);
    while (!has_ended(run))
        resume(run);
    sqlite_enter();
    sql_step_unprepare(run);
    temp_vfs_deinit(&run->vfs);
    sqlite_leave();
    buf_deinit(&run->batch);
    arena_deinit(&run->arena);
    free(run);
}
