/* write_rows: the second pass. See execute_state.h for the states of a row.
 *
 * An lww bucket has no conditions. There a delete is stamped with the version that was evaluated,
 * so any later write survives it, as after a range delete.
 */
#include "client/sql/dml/execute_state.h"

/* A row fails if it has lost this many races, and has been at it for a whole timeout. */
#define ROUNDS_MIN 100u

#define TOO_HOT "other clients keep changing it; `quoit patch` changes such a record in one step"
#define SEES_OWN_WRITES                                                                            \
    "another client has changed it, and the subquery on the same bucket would now see this "       \
    "statement's own writes"

static void finish(struct quoit_execute *x, struct execute_row *row, uint64_t *counter)
{
    row->state = ROW_DONE;
    x->progress.n_remaining--;
    (*counter)++;
}

static void fail(struct quoit_execute *x, struct execute_row *row, int code, struct slice why)
{
    char text[DEL_RULES_TEXT_BYTES];

    if (code == -ERR_CLOSED && x->code < 0) /* cancelled before it was sent */
        return;
    finish(x, row, code == -ERR_UNKNOWN_OUTCOME ? &x->progress.n_unknown : &x->progress.n_failed);
    execute_name_row(&row->found, why.len ? why : slice_str(err_text(code)), text);
    if (del_rules_failed(&x->failures, client_uv_clock(), x->options.timeout_ms, code,
                         slice_str(text)))
        execute_end(x, x->failures.code, "%s", x->failures.text);
}

/* ---- answers ------------------------------------------------------------------------------- */

static struct execute_row *answered_row(const struct session_done *done)
{
    struct quoit_execute *x = done->told;
    struct execute_row *row = done->ctx;

    x->n_asked--;
    row->is_asked = false;
    return row;
}

static void take_get(const struct session_done *done)
{
    struct quoit_execute *x = done->told;
    struct execute_row *row = answered_row(done);
    const struct wire_response *res = done->response;
    uint8_t digest[SIPHASH_BYTES];

    row->value.len = 0;
    if (done->code < 0) {
        fail(x, row, done->code, done->text);
    } else if (!res->u.get.found) {
        finish(x, row, &x->progress.n_skipped);
    } else if (buf_append_slice(&row->value, res->u.get.value) < 0) {
        fail(x, row, -ERR_NO_MEMORY, slice_str(""));
    } else {
        row->version = res->u.get.version;
        row->is_from_future =
            version_wall_ms(row->version.hlc) > version_wall_ms(res->now) + DEL_RULES_AHEAD_MS;
        row->state = slice_equal(execute_digest(x, res->u.get.value, digest), row->found.digest)
                         ? ROW_READY
                         : ROW_STALE;
    }
}

static void take_write(const struct session_done *done)
{
    struct quoit_execute *x = done->told;
    struct execute_row *row = answered_row(done);
    bool is_answered =
        done->code != -ERR_DEADLINE && done->code != -ERR_CLOSED && done->code != -ERR_UNREACHABLE;
    /* A stamped delete is retried like a read, so the session forgets its lost attempts. */
    bool may_be_done = !done->is_write && done->attempts > (is_answered ? 1u : 0u);

    if (done->code < 0) {
        fail(x, row, may_be_done ? -ERR_UNKNOWN_OUTCOME : done->code, done->text);
    } else if (!x->is_strong || done->response->u.update.done) {
        del_rules_deleted(&x->failures);
        finish(x, row, &x->progress.n_changed);
    } else if (x->batch.n_rounds >= ROUNDS_MIN &&
               client_uv_clock() - x->batch.begun_ms > x->options.timeout_ms) {
        fail(x, row, -ERR_OVERLOADED, slice_str(TOO_HOT));
    } else {
        row->state = ROW_UNREAD;
    }
}

/* ---- requests ------------------------------------------------------------------------------ */

static int make_write(struct quoit_execute *x, const struct execute_row *row,
                      struct session_request *req, const char **ret_why)
{
    bool is_delete = x->statement.is_delete;
    int e = assignments_apply(&x->statement, row->found.assigned, buf_slice(&row->value),
                              &x->edited, ret_why);

    req->take = take_write;
    if (x->is_strong) {
        req->wire.op = OP_UPDATE;
        req->wire.value = buf_slice(&x->edited);
        req->wire.u.update = (struct wire_update){.kind = is_delete ? UPDATE_DELETE : UPDATE_PUT,
                                                  .condition = IF_VERSION,
                                                  .if_version = row->version,
                                                  .keeps_life = !is_delete};
    } else {
        req->wire.op = OP_DELETE;
        req->wire.u.stamp = row->is_from_future ? 0 : row->version.hlc;
        req->flags |= row->is_from_future ? 0 : SESSION_REPEAT;
    }
    return e;
}

/* False: the handle is full. */
static bool ask(struct quoit_execute *x, struct execute_row *row)
{
    /* A request outlasts a restart, but only until one has waited in vain. */
    struct session_request req = {
        .wire.key = {.bucket = x->options.bucket,
                     .partition = row->found.key,
                     .sort = row->found.sort},
        .wire.level = (enum wire_level)(
            x->is_strong && x->options.level == QUOIT_ONE ? QUOIT_QUORUM : x->options.level),
        .flags =
            SESSION_FIXED | SESSION_BULK | (x->failures.n_failed ? SESSION_HASTY : SESSION_PATIENT),
        .ctx = row};
    const char *why = "";
    int e = 0;

    if (row->state == ROW_READY) {
        e = make_write(x, row, &req, &why);
    } else {
        req.take = take_get;
        req.wire.op = OP_GET;
        req.wire.any_type = x->statement.is_delete;
    }
    if (e == 0) {
        why = "";
        e = execute_submit(x, &req);
    }
    if (e < 0 && e != -ERR_FULL)
        fail(x, row, e, slice_str(why));
    row->is_asked = e == 0;
    return e != -ERR_FULL;
}

/* As for pages, half of the handle's requests stay free. */
static void ask_all(struct quoit_execute *x)
{
    const struct session *session = &x->q->session;
    struct execute_batch *b = &x->batch;

    for (struct execute_row *row = b->rows; row < b->rows + b->n_rows && x->code == 0; row++) {
        if (x->n_asked > 0 && session->n_pending >= session->config.requests_max / 2)
            return;
        if (row->state == b->state && !row->is_asked && !ask(x, row))
            return;
    }
}

/* ---- records that have changed ------------------------------------------------------------- */

/* Ends the rows that the SELECT has not returned. */
static void end_stale(struct quoit_execute *x, int code, const char *why)
{
    struct execute_batch *b = &x->batch;

    for (struct execute_row *row = b->rows; row < b->rows + b->n_rows; row++) {
        if (row->state == ROW_STALE && code < 0)
            fail(x, row, code, slice_str(why));
        else if (row->state == ROW_STALE)
            finish(x, row, &x->progress.n_skipped);
    }
    execute_close_select(x);
}

static void begin_stale(struct quoit_execute *x)
{
    struct quoit_mistake mistake = {.size = sizeof(mistake)};
    struct execute_batch *b = &x->batch;
    size_t n = 0;
    int e;

    for (const struct execute_row *row = b->rows; row < b->rows + b->n_rows; row++) {
        if (row->state == ROW_STALE)
            b->stale[n++] = (struct quoit_record){.key = row->found.key.data,
                                                  .key_len = row->found.key.len,
                                                  .sort_key = row->found.sort.data,
                                                  .sort_key_len = row->found.sort.len,
                                                  .value = row->value.data,
                                                  .value_len = row->value.len};
    }
    x->target.supplied = (struct select_records){.list = b->stale, .n = n};
    if (x->target.n_mentions > 1 && x->progress.n_changed + x->progress.n_unknown > 0)
        end_stale(x, -ERR_REFUSED, SEES_OWN_WRITES);
    else if ((e = execute_open_select(x, &mistake)) < 0)
        end_stale(x, e, mistake.text);
}

static void refresh(struct quoit_execute *x, const struct quoit_value *cells)
{
    struct execute_batch *b = &x->batch;

    for (struct execute_row *row = b->rows; row < b->rows + b->n_rows; row++) {
        const char *why;
        int e;

        if (row->state != ROW_STALE || !slice_equal(row->found.key, dml_cell(cells, DML_KEY)) ||
            !slice_equal(row->found.sort, dml_cell(cells, DML_SORT)))
            continue;
        e = assignments_pack(&x->statement, cells, &row->assigned, &why);
        row->found.assigned = buf_slice(&row->assigned);
        row->found.digest = execute_digest(x, buf_slice(&row->value), row->digest);
        row->state = ROW_READY;
        if (e < 0)
            fail(x, row, e, slice_str(why));
        return;
    }
}

static bool evaluate_stale(struct quoit_execute *x)
{
    const struct quoit_value *cells;
    struct quoit_result result;
    int e = execute_next_row(x, &cells, &result);

    if (e == 0)
        refresh(x, cells);
    else if (e != QUOIT_NOT_FOUND)
        end_stale(x, e, result.text);
    return e != QUOIT_NOT_FOUND;
}

/* ---- batches ------------------------------------------------------------------------------- */

void execute_clear_batch(struct execute_batch *b)
{
    for (; b->n_rows > 0; b->n_rows--) {
        buf_deinit(&b->rows[b->n_rows - 1].value);
        buf_deinit(&b->rows[b->n_rows - 1].assigned);
    }
}

static void begin_batch(struct quoit_execute *x)
{
    struct execute_batch *b = &x->batch;
    int e = row_spool_refill(&x->spool);
    struct spooled_row found;
    size_t bytes = 0;

    execute_clear_batch(b);
    b->n_rounds = 0;
    b->begun_ms = client_uv_clock();
    while (b->n_rows < EXECUTE_BATCH_ROWS && bytes < EXECUTE_BATCH_BYTES &&
           row_spool_take(&x->spool, &found)) {
        b->rows[b->n_rows++] = (struct execute_row){.state = ROW_UNREAD, .found = found};
        bytes += found.value_bytes;
    }
    if (b->n_rows == 0)
        execute_end_spool(x, e < 0 ? e : -ERR_IO);
}

static bool has_row(const struct execute_batch *b, enum execute_row_state state)
{
    for (size_t i = 0; i < b->n_rows; i++) {
        if (b->rows[i].state == state)
            return true;
    }
    return false;
}

/* Waits for the requests in flight, since their answers make the counts exact. */
static bool wind_down(struct quoit_execute *x)
{
    struct execute_batch *b = &x->batch;
    uint64_t now_ms = client_uv_clock();

    for (size_t i = 0; i < b->n_rows; i++) {
        if (b->rows[i].is_asked && (b->state != ROW_READY || now_ms >= x->cancel_ms))
            session_stop(&x->q->session, now_ms, NULL, &b->rows[i]);
    }
    if (x->n_asked > 0)
        return false;
    execute_close_select(x);
    if (x->progress.n_remaining == 0) /* a stop has come too late to matter */
        x->code = 0;
    if (x->failures.n_failed > 0)
        execute_end(x, x->failures.code, "%s", x->failures.text);
    if (x->progress.n_unknown > 0)
        x->code = -ERR_UNKNOWN_OUTCOME;
    x->phase = EXECUTE_ENDED;
    return true;
}

bool execute_write(struct quoit_execute *x)
{
    struct execute_batch *b = &x->batch;

    if (x->code < 0 || x->progress.n_remaining == 0)
        return wind_down(x);
    if (x->progress.n_matched > 1 &&
        !bulk_note_is_done(&x->note, x->q, x->options.bucket,
                           x->statement.is_delete ? BULK_DELETE : BULK_UPDATE,
                           x->progress.n_matched))
        return false;
    if (x->select)
        return evaluate_stale(x);
    if (b->state == ROW_DONE) {
        if (!has_row(b, ROW_UNREAD))
            begin_batch(x);
        b->state = ROW_UNREAD;
        b->n_rounds++;
    } else if (!has_row(b, b->state)) {
        b->state++;
    } else if (b->state == ROW_STALE) {
        begin_stale(x);
    } else {
        ask_all(x);
        return !has_row(b, b->state);
    }
    return true;
}
