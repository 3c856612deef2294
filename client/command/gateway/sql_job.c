/* sql_job: see sql_job.h. */
#include "client/command/gateway/sql_job.h"

#include "client/command/gateway/pool.h"
#include "client/command/shared/views/printer.h"
#include "client/sql/no_sqlite.h"
#include "proto/os/clocks.h"

struct rows {
    struct quoit_select *select;
    struct quoit_select_progress progress;
    struct sql_outcome *outcome;
    struct envelope *out; /* rows collect in the tail until they are sent */
    struct buf names;     /* of the columns, escaped for JSON; each ends with a NUL */
    size_t n_columns;
    bool is_ndjson, has_rows;
};

void sql_outcome_fail(struct sql_outcome *outcome, int code, const char *text)
{
    outcome->status.code = code;
    outcome->status.detail = text_format("%s", text && *text ? text : quoit_error_text(code));
}

static void refuse(struct sql_outcome *outcome, int code, const struct quoit_mistake *mistake)
{
    sql_outcome_fail(outcome, code, mistake->text);
    outcome->status.place = mistake->has_place ? (uint32_t)mistake->offset + 1 : 0;
    outcome->may_need_sqlite = code == -QUOIT_ERR_REFUSED;
}

static void write_remarks(struct envelope *e, const char *const *remarks, size_t n)
{
    envelope_open(e, "remarks", '[');
    for (size_t i = 0; i < n; i++)
        envelope_text(e, NULL, remarks[i]);
    envelope_close(e, ']');
}

/* ---- SELECT -------------------------------------------------------------------------------- */

static void write_columns(struct rows *r)
{
    struct printer columns = {0};
    struct envelope *e = r->out;

    r->n_columns = columns.n_columns = quoit_select_columns(r->select, &columns.names);
    e->has_failed |= printer_number_duplicates(&columns) < 0;
    envelope_literal(e, "{\"columns\":[");
    for (size_t i = 0; i < r->n_columns && !e->has_failed; i++) {
        size_t at = e->out.len + strlen(i > 0 ? ",\"" : "\"");

        envelope_text(e, NULL, columns.names[i]);
        if (e->has_failed || buf_append(&r->names, e->out.data + at, e->out.len - at) < 0)
            e->has_failed = true;
        else
            r->names.data[r->names.len - 1] = '\0'; /* in place of the closing quote */
    }
    envelope_literal(e, r->is_ndjson ? "]}\n" : "],\"rows\":[");
    printer_deinit(&columns);
}

static void write_row(struct rows *r, const struct quoit_value *row)
{
    const char *name = (const char *)r->names.data;
    struct envelope *e = r->out;

    envelope_literal(e, r->is_ndjson ? "{\"row\":{" : r->has_rows ? ",{" : "{");
    for (size_t i = 0; i < r->n_columns && e->out.len <= GATEWAY_BODY_BYTES_MAX; i++) {
        struct slice text = slice_of(row[i].text, row[i].text_len);

        if (row[i].kind == QUOIT_VALUE_STRING)
            envelope_bytes(e, name, text);
        else if (row[i].kind == QUOIT_VALUE_JSON || row[i].kind == QUOIT_VALUE_BYTES)
            envelope_value(e, name, text);
        else
            envelope_json(e, name, text);
        name += strlen(name) + 1;
    }
    envelope_literal(e, r->is_ndjson ? "}}\n" : "}");
    r->has_rows = true;
}

static void write_end(struct rows *r)
{
    struct envelope *e = r->out;

    envelope_literal(e, r->is_ndjson ? "{" : "],");
    envelope_bool(e, "complete", !r->progress.is_cut_short);
    envelope_text(e, "page", r->progress.page);
    envelope_bool(e, "truncated", r->progress.is_truncated);
    envelope_int(e, "read", r->progress.n_read);
    envelope_int(e, "not_json", r->progress.n_not_json);
    write_remarks(e, r->progress.remarks, r->progress.n_remarks);
    envelope_literal(e, r->is_ndjson ? "}\n" : "}");
}

static bool fail_rows(struct rows *r, int code, const char *text)
{
    sql_outcome_fail(r->outcome, code, text);
    r->outcome->is_too_big = sql_dispatch_is_too_big(r->select);
    r->outcome->may_need_sqlite = code == -QUOIT_ERR_REFUSED && r->outcome->is_too_big;
    return false;
}

static bool check_gaps(struct rows *r)
{
    if (quoit_select_progress(r->select, &r->progress) < 0)
        return fail_rows(r, -QUOIT_ERR_NO_MEMORY, NULL);
    return r->progress.n_gaps == 0 || fail_rows(r, r->progress.gaps[0].code, r->progress.text);
}

/* True if all rows were read. */
static bool read_rows(struct rows *r, struct sql_sink *sink)
{
    uint64_t sent_ms = clock_ms();
    struct buf *out = &r->out->out;

    while (!r->out->has_failed) {
        const struct quoit_value *row;
        struct quoit_result result;
        int code = quoit_select_next(r->select, POOL_TICK_MS, &row, &result);
        size_t len;

        if (code < 0)
            return fail_rows(r, code, result.text);
        if (code == QUOIT_END)
            return check_gaps(r);
        if (code == 0 && !r->has_rows && !check_gaps(r)) /* partial aggregates are wrong rows */
            return false;
        if (code == 0)
            write_row(r, row);
        if (out->len > GATEWAY_BODY_BYTES_MAX)
            return fail_rows(r, -QUOIT_ERR_VALUE_TOO_LARGE, "a row is too large for a response");
        len = r->has_rows && !r->out->has_failed ? out->len : 0;
        if (len < POOL_CHUNK_BYTES && clock_ms() - sent_ms < POOL_TICK_MS)
            continue;
        if (!sink->take(sink, slice_of(out->data, len)))
            return fail_rows(r, -QUOIT_ERR_CLOSED, NULL);
        out->len -= len;
        sent_ms = clock_ms();
    }
    return fail_rows(r, -QUOIT_ERR_NO_MEMORY, NULL);
}

static void run_select(const struct sql_job *job, struct quoit *q, struct sql_sink *sink,
                       struct sql_outcome *outcome)
{
    struct quoit_mistake mistake = {.size = sizeof(mistake)};
    struct rows r = {.progress = {.size = sizeof(r.progress)},
                     .outcome = outcome,
                     .out = &outcome->tail,
                     .is_ndjson = job->kind == SQL_JOB_NDJSON};
    int code = quoit_select_open(q, job->sql, &job->how, &job->options, &r.select, &mistake);

    if (code < 0) {
        refuse(outcome, code, &mistake);
        return;
    }
    r.out->is_one_line = r.is_ndjson;
    write_columns(&r);
    if (job->is_too_big)
        sql_dispatch_start_over(r.select);
    if (read_rows(&r, sink))
        write_end(&r);
    if (r.out->has_failed)
        fail_rows(&r, -QUOIT_ERR_NO_MEMORY, NULL);
    if (outcome->status.code < 0)
        buf_deinit(&r.out->out);
    quoit_select_close(r.select);
    buf_deinit(&r.names);
}

/* ---- UPDATE and DELETE --------------------------------------------------------------------- */

static int finish_pass(struct quoit_execute *execute, bool writes, struct sql_sink *sink,
                       struct quoit_result *ret)
{
    for (;;) {
        int r = (writes ? quoit_execute_write : quoit_execute_count)(execute, POOL_TICK_MS, ret);

        if (r != QUOIT_NOT_FOUND)
            return r;
        if (!sink->take(sink, slice_str("")))
            quoit_execute_stop(execute);
    }
}

static void write_counts(struct envelope *e, const struct quoit_execute_progress *p,
                         bool is_complete)
{
    envelope_open(e, NULL, '{');
    envelope_int(e, "matched", p->n_matched);
    envelope_int(e, "changed", p->n_changed);
    envelope_int(e, "skipped", p->n_skipped);
    envelope_int(e, "failed", p->n_failed);
    envelope_int(e, "unknown", p->n_unknown);
    envelope_int(e, "remaining", p->n_remaining);
    envelope_bool(e, "complete", is_complete);
    write_remarks(e, p->remarks, p->n_remarks);
    envelope_close(e, '}');
}

static void run_execute(const struct sql_job *job, struct quoit *q, struct sql_sink *sink,
                        struct sql_outcome *outcome)
{
    struct quoit_execute_progress progress = {.size = sizeof(progress)};
    struct quoit_mistake mistake = {.size = sizeof(mistake)};
    struct quoit_execute *execute;
    struct quoit_result result;
    int r = quoit_execute_open(q, job->sql, &job->how, &job->options, &execute, &mistake);
    bool has_written;

    if (r < 0) {
        refuse(outcome, r, &mistake);
        return;
    }
    r = finish_pass(execute, false, sink, &result);
    if (r == 0 && job->kind == SQL_JOB_WRITE)
        r = sink->begin_writes(sink) ? finish_pass(execute, true, sink, &result)
                                     : -QUOIT_ERR_CLOSED;
    quoit_execute_progress(execute, &progress);
    has_written = progress.n_changed + progress.n_unknown > 0;
    if (r == 0 || has_written)
        write_counts(&outcome->tail, &progress, r == 0);
    if (outcome->tail.has_failed) {
        buf_deinit(&outcome->tail.out);
        r = -QUOIT_ERR_NO_MEMORY;
    }
    if (r < 0)
        sql_outcome_fail(outcome, has_written ? -QUOIT_ERR_UNKNOWN_OUTCOME : r, result.text);
    quoit_execute_close(execute);
}

void sql_job_run(const struct sql_job *job, struct quoit *q, struct sql_sink *sink,
                 struct sql_outcome *outcome)
{
    quoit_stop_when(q, NULL, NULL); /* the sink decides */
    if (job->kind == SQL_JOB_JSON || job->kind == SQL_JOB_NDJSON)
        run_select(job, q, sink, outcome);
    else
        run_execute(job, q, sink, outcome);
}
