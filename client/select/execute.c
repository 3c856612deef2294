/* execute: executes a prepared query, and builds the result rows. See select_state.h.
 *
 * The walk delivers each page exactly once, however often it was requested, and that is when its
 * partial aggregates (its fold) and counters are merged. Records stay in the walk's pages until the
 * application consumes their rows.
 */
#include <stdarg.h>
#include <stdio.h>

#include "client/library/local_reads.h"
#include "client/select/select_state.h"
#include "proto/base/bytes.h"
#include "proto/base/c_string.h"
#include "proto/base/number.h"
#include "proto/query/row_codec.h"

#define BYTE_ORDER_MARK "\xef\xbb\xbf"
#define POINTS_PER_POLL (SCAN_WINDOW_MIN / 2) /* so that their requests share system calls */

int select_fail(struct quoit_select *s, int code, const char *format, ...)
{
    va_list args;

    va_start(args, format);
    vsnprintf(s->text, sizeof(s->text), format, args);
    va_end(args);
    s->code = code;
    s->phase = SELECT_ENDED;
    s->has_failed = true;
    if (s->reader)
        walk_stop(&s->reader->walk, code, slice_str(s->text));
    return code;
}

int select_submit(struct quoit_select *s, struct session_request *req)
{
    int e;

    req->wire.level = (enum wire_level)s->options.level;
    req->wire.trace_id = s->trace_id;
    req->timeout_ms = s->options.timeout_ms;
    req->lane = s->options.lane;
    req->flags = s->options.flags | SESSION_BULK;
    req->told = s;
    e = local_reads_submit(s->q, req, false);
    return e == LOCAL_READS_LATER ? -ERR_FULL : e;
}

void select_interrupt(struct quoit_select *s, int code, const char *text)
{
    if (s->phase == SELECT_ENDED)
        return;
    session_withdraw(&s->q->session, s);
    select_end_search(s);
    if (s->phase != SELECT_READING) {
        select_fail(s, code, "%s", text);
        return;
    }
    if (s->listing)
        listing_put_back(s->listing);
    walk_abandon(&s->reader->walk, code, slice_str(text));
    s->code = s->join.code = code;
    if (text != s->join.text)
        c_string_copy(s->join.text, sizeof(s->join.text), slice_str(text));
}

/* ---- values -------------------------------------------------------------------------------- */

static struct quoit_value text_value(enum quoit_value_kind kind, struct slice text)
{
    return (struct quoit_value){
        .kind = kind, .text = text.len ? (const char *)text.data : "", .text_len = text.len};
}

static struct quoit_value value_of(const struct datum *d, char digits[DECIMAL_TEXT_BYTES])
{
    struct quoit_value v;

    switch (d->type) {
    case DATUM_NULL:
        return text_value(QUOIT_VALUE_NULL, slice_str("null"));
    case DATUM_BOOLEAN:
        v = text_value(QUOIT_VALUE_BOOL, slice_str(d->boolean ? "true" : "false"));
        v.integer = d->boolean;
        return v;
    case DATUM_STRING:
        return text_value(QUOIT_VALUE_STRING, d->bytes);
    case DATUM_ARRAY:
    case DATUM_OBJECT:
        return text_value(QUOIT_VALUE_JSON, d->bytes);
    default:
        v = text_value(d->type == DATUM_INTEGER ? QUOIT_VALUE_INTEGER
                       : d->type == DATUM_REAL  ? QUOIT_VALUE_DOUBLE
                                                : QUOIT_VALUE_BIG,
                       slice_of(digits, decimal_print(d, digits)));
        v.integer = d->type == DATUM_INTEGER ? d->integer : 0;
        v.number = datum_double(d);
        return v;
    }
}

static struct quoit_value stored_value(struct slice value)
{
    struct datum whole;

    if (!json_parser_get(value, path_of_root(PATH_VALUE), &whole))
        return text_value(QUOIT_VALUE_BYTES, value);
    slice_take_text(&value, BYTE_ORDER_MARK);
    return text_value(QUOIT_VALUE_JSON, value);
}

struct quoit_value select_value(const struct datum *d, bool is_stored,
                                char digits[DECIMAL_TEXT_BYTES])
{
    return is_stored && d->type == DATUM_STRING ? stored_value(d->bytes) : value_of(d, digits);
}

/* Fills the row from the items of a record or group. Returns as select_join. */
static int make_row(struct quoit_select *s, const struct datum *own)
{
    const struct statement *st = &s->statement;
    struct datum joined[PROGRAM_ITEMS_MAX];
    int e = st->other[0] ? select_join(s, &own[st->join_item], joined) : 0;

    if (e < 0)
        select_interrupt(s, e, s->join.text);
    for (size_t i = 0; e == 0 && i < st->n_columns; i++) {
        const struct statement_column *column = &st->columns[i];
        const struct datum *d = column->is_joined ? &joined[column->item] : &own[column->item];

        if (s->table_row)
            s->table_row[i] = *d;
        else
            s->row[i] = select_value(d, column->is_stored, s->numbers[i]);
    }
    return e;
}

/* ---- reading ------------------------------------------------------------------------------- */

static void check_folded(struct quoit_select *s, int e)
{
    s->is_too_big |= e == -ERR_FULL && s->code == 0;
    if (e == -ERR_FULL)
        select_fail(s, -ERR_REFUSED,
                    s->statement.program.is_grouped
                        ? "the groups take more than %zu MiB: narrow the condition, or group by "
                          "fields that have fewer values"
                        : "the sorted rows take more than %zu MiB: add a LIMIT, narrow the "
                          "condition, or leave out ORDER BY",
                    SELECT_FOLD_BYTES_MAX >> 20);
    else if (e == -ERR_BAD_REQUEST)
        select_fail(s, -ERR_INTERNAL, SELECT_UNREADABLE);
    else if (e < 0)
        select_fail(s, e, "%s", err_text(e));
}

static void take_page(void *ctx, const struct wire_scan_result *page)
{
    struct quoit_select *s = ctx;

    s->has_page = true;
    diagnostics_add(&s->diagnostics, page);
    if (s->listing)
        listing_note_page(s->listing, page);
    if (s->fold && page->folded.len > 0)
        check_folded(s, partial_result_merge(s->fold, page->folded));
}

/* The tally does not show this: a newer node may have answered the repeated request. */
static void note_simplified(void *ctx, const struct session_done *done, uint64_t sent_ms)
{
    struct quoit_select *s = ctx;

    s->diagnostics.has_old_page |= done->is_simplified;
}

static void end_reading(struct quoit_select *s)
{
    int code = s->reader ? scan_executor_outcome(s->reader) : 0;
    struct quoit_progress progress;

    if (s->code == 0 && code < 0 && select_plans_anew(s, code))
        return;
    if (code < 0) {
        scan_executor_progress(s->reader, &progress);
        if (progress.n_gaps == 0 || (!s->has_page && code != -ERR_CLOSED &&
                                     (page_retry_is_final(code) || code == -ERR_REFUSED))) {
            select_fail(s, code, "%s", progress.n_gaps ? progress.gaps[0].text : progress.text);
            return;
        }
        select_describe_gaps(s);
    }
    s->code = code < 0 && s->code < 0 ? s->code : code;
    s->phase = s->fold && (s->has_page || code == 0) ? SELECT_GIVING : SELECT_ENDED;
    if (s->fold)
        tally_note_mixed_groups(&s->diagnostics.tally, partial_result_mixed_paths(s->fold));
    s->diagnostics.is_unfinished = false;
    s->diagnostics.is_cut_short = s->listing && listing_is_cut_short(s->listing);
    diagnostics_warn(&s->diagnostics, &s->statement);
    if (s->phase == SELECT_GIVING)
        check_folded(s, partial_result_finish(s->fold, &s->n_folded_rows));
}

/* A quarter of the time is left for the request in flight, and for the reply. */
static uint64_t cut_ms_of(const struct quoit_select *s)
{
    uint64_t now_ms = client_uv_clock();

    if (s->statement.limit == PROGRAM_NO_LIMIT || s->is_strict)
        return WALK_NEVER;
    return now_ms + min_u64(s->options.timeout_ms, minus_u64(s->deadline_ms, now_ms)) * 3 / 4;
}

static void begin_reading(struct quoit_select *s)
{
    const struct program *p = &s->plan.program;
    struct walk_config config;
    uint32_t n_all, n_needed;

    if (s->supplied.list && !program_folds(&s->statement.program)) {
        s->phase = SELECT_GIVING;
        return;
    }
    select_reach(s, &n_all, &n_needed);
    if (s->max_partitions && n_needed > s->max_partitions) {
        select_fail(s, -ERR_REFUSED,
                    "the query would ask %u partitions, and at most %u are allowed: narrow it by "
                    "_key or a global index, or allow more",
                    n_needed, s->max_partitions);
        return;
    }
    s->phase = SELECT_READING;
    if (program_folds(p) && !(s->fold = partial_result_new(p, mix_u64(s->q->session.config.seed),
                                                           SELECT_FOLD_BYTES_MAX))) {
        check_folded(s, -ERR_NO_MEMORY);
    } else if (!s->reader) {
        end_reading(s);
    } else {
        config = scan_executor_config(s->reader);
        config.deadline_ms = s->deadline_ms;
        config.window = s->parallel;
        config.on_kept = take_page;
        config.ctx = s->reader->ctx = s;
        s->reader->on_page = note_simplified;
        s->cut_ms = cut_ms_of(s);
        check_folded(s, s->listing ? listing_start(s->listing, &config)
                                   : scan_executor_start(s->reader, &config));
    }
}

/* The keys of a record as one string. */
static struct slice name_of(const struct key *key, uint8_t room[2 + 2 * LIMIT_KEY_BYTES])
{
    bytes_put_be(room, key->partition.len, 2);
    return slice_of(room,
                    (size_t)(slice_put(slice_put(room + 2, key->partition), key->sort) - room));
}

/* Does the work that the nodes have left. Returns 0 with the row in *value, or as use_record. */
static int finish_record(struct quoit_select *s, const struct key *key, struct slice *value)
{
    struct datum data[LIMIT_PROGRAM_PATHS];
    int e = pushdown_read(&s->plan.pushdown, key, *value, &s->diagnostics.tally, data);

    if (e <= 0 || s->fold) {
        check_folded(s, e > 0 ? partial_result_add_data(s->fold, key, data, *value) : e);
        return QUOIT_END;
    }
    if (s->plan.program.n_items == 0)
        return 0;
    s->projected.len = 0;
    e = program_project_data(&s->plan.program, data, *value, &s->projected);
    check_folded(s, e);
    *value = buf_slice(&s->projected);
    return e;
}

/* Returns 0 with a row, SELECT_WAIT, or QUOIT_END if it has given no row. */
static int use_record(struct quoit_select *s, const struct key *key, struct slice value)
{
    const struct program *p = &s->plan.program;
    struct datum own[PROGRAM_ITEMS_MAX];
    int e = s->plan.pushdown.output == PUSHDOWN_RESULT ? 0 : finish_record(s, key, &value);

    if (e != 0)
        return e;
    if (s->fold)
        return select_fail(s, -ERR_INTERNAL, SELECT_UNREADABLE);
    if (p->sorted_paths && s->plan.pushdown.output == PUSHDOWN_RESULT)
        tally_note_sorted_keys(&s->diagnostics.tally, p, key);
    if (s->n_to_skip > 0) {
        s->n_to_skip--;
        return QUOIT_END;
    }
    if (p->n_items == 0) {
        own[0] = datum_string(key->partition);
        own[1] = datum_string(key->sort);
        own[2] = datum_string(value);
    } else if (!row_unpack(value, p->n_items, own)) {
        return select_fail(s, -ERR_INTERNAL, SELECT_UNREADABLE);
    }
    return make_row(s, own);
}

/* The same, but gives no row of a record that has come before. Then it sets *ret_is_repeat. */
static int use_once(struct quoit_select *s, const struct key *key, struct slice value,
                    bool *ret_is_repeat)
{
    uint8_t room[2 + 2 * LIMIT_KEY_BYTES];
    int e;

    *ret_is_repeat = s->plan.may_repeat && key_set_find(&s->seen, name_of(key, room));
    if (*ret_is_repeat)
        return QUOIT_END;
    e = use_record(s, key, value);
    if (e >= 0 && e != SELECT_WAIT && s->plan.may_repeat && s->seen.bytes < SELECT_SEEN_BYTES_MAX)
        key_set_add(&s->seen, name_of(key, room));
    return e;
}

/* The walk has a record. It is taken only once it has been used. */
static int take_record(struct quoit_select *s)
{
    struct walk *w = &s->reader->walk;
    struct quoit_record record = walk_peek(w);
    const struct key key = {.partition = slice_of(record.key, record.key_len),
                            .sort = slice_of(record.sort_key, record.sort_key_len)};
    bool is_repeat;
    int e = use_once(s, &key, slice_of(record.value, record.value_len), &is_repeat);

    if (e < 0 || e == SELECT_WAIT)
        return e;
    walk_take(w, &record);
    if (e == 0 && s->n_rows + 1 == s->statement.limit) /* it has no limit if the client filters */
        w->config.limit = w->n_records;
    if (is_repeat)
        walk_discount(w);
    return e;
}

/* At the start of a page, so that the nodes work while the program does. But once for each call,
 * which thus ends even if all records are dropped. */
static bool is_to_poll(const struct quoit_select *s)
{
    const struct lane *head = walk_lane(&s->reader->walk, 0);

    return s->reader->walk.taken.key_len == 0 && !s->has_polled &&
           (s->plan.match.n_points == 0 || head->state != LANE_DONE ||
            head->partition % POINTS_PER_POLL == 0);
}

static int read_listing(struct quoit_select *s)
{
    uint64_t limit = s->statement.limit;
    uint64_t n_wanted = limit == PROGRAM_NO_LIMIT ? limit : limit - s->n_rows + s->n_to_skip;
    struct listing_record record;
    int e = listing_next(s->listing, n_wanted, client_uv_clock() >= s->cut_ms, &record);
    bool is_repeat;

    if (e == LISTING_WAIT)
        return SELECT_WAIT;
    if (e == -ERR_FULL)
        return select_fail(s, -ERR_REFUSED,
                           "the rows whose order values begin with the same %u bytes take more "
                           "than %u MiB: add a smaller LIMIT, or leave out USE INDEX",
                           INDEX_STRING_BYTES, LISTING_BYTES_MAX >> 20);
    if (e < 0)
        return select_fail(s, e, "%s", err_text(e));
    if (e == LISTING_END) {
        end_reading(s);
        return QUOIT_END;
    }
    e = use_once(s, &record.key, record.value, &is_repeat);
    if (e >= 0 && e != SELECT_WAIT)
        listing_take(s->listing);
    return e;
}

static int read_on(struct quoit_select *s)
{
    enum walk_step step = scan_executor_advance(s->reader);
    struct walk *w = &s->reader->walk;

    /* Rows behind a gap would come before those of the next page, which fills it. */
    if (s->plan.order.source && s->statement.limit != PROGRAM_NO_LIMIT && w->gaps.n > 0 &&
        step != WALK_END) {
        walk_abandon(w, w->gaps.list[0].code, slice_str(w->gaps.list[0].text));
        return QUOIT_END;
    }
    if (step == WALK_WAIT || (step == WALK_END && select_seek_witnesses(s) == SELECT_WAIT))
        return SELECT_WAIT;
    if (step == WALK_END) {
        end_reading(s);
        return QUOIT_END;
    }
    if (is_to_poll(s)) {
        s->has_polled = true;
        if (s->table_row)
            scan_executor_ask(s->reader, client_uv_clock());
        else
            scan_executor_poll(s->reader, 0);
    }
    return s->phase == SELECT_READING ? take_record(s) : QUOIT_END;
}

static int give_folded(struct quoit_select *s)
{
    struct datum own[PROGRAM_ITEMS_MAX];
    uint64_t at = s->statement.offset + s->n_rows;

    if (at >= s->n_folded_rows || s->n_rows >= s->statement.limit) {
        s->phase = SELECT_ENDED;
        if (s->statement.other[0]) /* the join has run since the last page */
            diagnostics_warn(&s->diagnostics, &s->statement);
        return QUOIT_END;
    }
    if (!row_unpack(partial_result_row(s->fold, at), s->statement.program.n_items, own))
        return select_fail(s, -ERR_INTERNAL, SELECT_UNREADABLE);
    return make_row(s, own);
}

static int give_supplied(struct quoit_select *s)
{
    const struct quoit_record *record = s->supplied.list;
    struct key key;

    if (s->supplied.n == 0 || s->plan.is_empty) {
        s->phase = SELECT_ENDED;
        return QUOIT_END;
    }
    s->supplied.list++;
    s->supplied.n--;
    s->plan.pushdown.output = PUSHDOWN_RECORDS;
    s->plan.pushdown.filters = true;
    key = (struct key){.partition = slice_of(record->key, record->key_len),
                       .sort = slice_of(record->sort_key, record->sort_key_len)};
    return use_record(s, &key, slice_of(record->value, record->value_len));
}

int select_next_row(struct quoit_select *s)
{
    s->has_polled = false;
    while (s->phase != SELECT_ENDED) {
        int e = select_prepare(s);

        if (e == 0 && s->phase == SELECT_PREPARING) {
            begin_reading(s);
            continue;
        }
        if (e == 0)
            e = s->phase == SELECT_READING ? (s->listing ? read_listing(s) : read_on(s))
                : s->fold                  ? give_folded(s)
                                           : give_supplied(s);
        s->n_rows += e == 0;
        if (e == 0 || e == SELECT_WAIT)
            return e;
    }
    return QUOIT_END;
}
