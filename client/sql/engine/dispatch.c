/* dispatch: the quoit_select functions. They check the arguments, and choose who runs the text.
 *
 * The native planner (client/select) runs what it can parse. SQLite gets the rest, and also starts
 * over with a select whose groups or sorted rows do not fit into memory; that has given no row yet.
 *
 * For tests, QUOIT_TEST_SQL gives every statement to SQLite. It says what the nodes still do:
 * `sqlite` (all that they can), `filters` or `nothing`.
 */
#include <stdlib.h>

#include "client/select/text_check.h"
#include "client/select/unsupported.h"
#include "client/sql/engine/run_state.h"
#include "client/sql/no_sqlite.h"
#include "proto/base/c_string.h"
#include "proto/results/sized.h"

const char *sql_dispatch_read_how(const struct quoit_select_how *theirs,
                                  struct quoit_select_how *ret)
{
    _Static_assert(QUOIT_SELECT_PARALLEL_MAX == 64, "the sentence below");
    *ret = (struct quoit_select_how){0};
    if (theirs && !sized_valid(theirs))
        return WIRE_MALFORMED "the size of struct quoit_select_how was not set";
    if (theirs && !sized_read(ret, sizeof(*ret), theirs))
        return WIRE_MALFORMED "how: a field is set that this version of libquoit does not know";
    if (ret->n_parameters > 0 && !ret->parameters)
        return WIRE_MALFORMED "how: parameters is NULL";
    if (ret->parallel > QUOIT_SELECT_PARALLEL_MAX)
        return "a query reads at most 64 partitions at a time";
    return NULL;
}

/* A program may have left the text of a number uninitialized if its statement does not use that. */
static struct slice text_of(const struct quoit_value *v, bool of_numbers)
{
    bool is_set = v->kind == QUOIT_VALUE_STRING || v->kind == QUOIT_VALUE_BIG ||
                  (of_numbers && v->kind != QUOIT_VALUE_NULL);

    return is_set && v->text ? slice_of(v->text, v->text_len) : (struct slice){0};
}

static int keep_source(struct quoit_select *s, struct slice text,
                       const struct quoit_select_how *how, bool of_numbers,
                       struct quoit_mistake *mistake)
{
    size_t n = how->n_parameters, bytes = sizeof(*s->source) + text.len;
    bool overflows = false;
    uint8_t *to;

    for (size_t i = 0; i < n; i++) {
        overflows |= __builtin_add_overflow(bytes, sizeof(struct quoit_value), &bytes);
        overflows |=
            __builtin_add_overflow(bytes, text_of(&how->parameters[i], of_numbers).len, &bytes);
    }
    if (overflows || !(s->source = malloc(bytes)))
        return select_refuse(mistake, -ERR_NO_MEMORY, err_text(-ERR_NO_MEMORY));
    to = (uint8_t *)&s->source->parameters[n];
    *s->source = (struct sql_source){.text = slice_of(to, text.len),
                                     .max_temp_bytes = how->max_temp_bytes,
                                     .process_heap_bytes = how->process_heap_bytes,
                                     .n_parameters = n};
    to = slice_put(to, text);
    for (size_t i = 0; i < n; i++) {
        struct slice its = text_of(&how->parameters[i], of_numbers);

        s->source->parameters[i] = how->parameters[i];
        s->source->parameters[i].text = its.data ? (const char *)to : NULL;
        to = slice_put(to, its);
    }
    return 0;
}

static bool may_use_sqlite(const struct quoit_select *s)
{
    return s->source->process_heap_bytes != NO_SQLITE_HEAP_BYTES;
}

/* *mistake is the native planner's at first. */
static int open_on_sqlite(struct quoit_select *s, enum binder_pushdown pushdown,
                          struct quoit_mistake *mistake)
{
    const struct quoit_mistake native = *mistake;
    const char *missing;

    if (!may_use_sqlite(s))
        return select_refuse(mistake, -ERR_REFUSED,
                             "the statement needs SQLite, which process_heap_bytes rules out");
    missing = sqlite_load();
    if (missing) {
        select_refuse(mistake, -ERR_BAD_REQUEST, missing);
        c_string_append(mistake->text, sizeof(mistake->text), ". Without it, %s", native.text);
        return -ERR_BAD_REQUEST;
    }
    *mistake = (struct quoit_mistake){0};
    return sql_run_new(s, pushdown, &s->sql, mistake);
}

static int parse(struct quoit_select *s, struct slice text, const struct quoit_select_how *how,
                 struct quoit_mistake *mistake)
{
    static const char *const modes[] = {[BINDER_PUSH_ALL] = "sqlite",
                                        [BINDER_PUSH_FILTERS] = "filters",
                                        [BINDER_PUSH_NOTHING] = "nothing"};
    const char *test = getenv("QUOIT_TEST_SQL");
    int forced = test ? c_string_find(modes, sizeof(modes) / sizeof(modes[0]), test) : -1;
    int e = statement_parse(&s->statement, text, how->parameters, how->n_parameters, mistake);
    bool is_native = e == 0 && forced < 0 && !s->statement.names_joined;

    if (e == 0 && s->statement.names_joined) /* for a client that has no SQLite */
        select_refuse(mistake, e, "a joined field may appear only among the items");
    if (e == -ERR_NO_MEMORY || (is_native && !program_folds(&s->statement.program)))
        return e;
    if (e < 0 && quoit_sql_writes((const char *)text.data))
        return select_refuse(mistake, e, UNSUPPORTED_WRITES);
    e = keep_source(s, text, how, !is_native || s->statement.uses_number_text, mistake);
    if (e == 0 && !is_native)
        e = open_on_sqlite(s, forced < 0 ? BINDER_PUSH_ALL : (enum binder_pushdown)forced, mistake);
    if (e < 0 || !how->page ||
        (is_native ? !s->statement.program.is_grouped : s->sql->bound.sorts_to_limit))
        return e;
    return select_refuse(mistake, -ERR_BAD_REQUEST,
                         is_native ? SELECT_SORT_HAS_NO_PAGES : RUN_HAS_NO_PAGES);
}

static int fill(struct quoit_select *s, const char *text, const struct quoit_select_how *how,
                struct quoit_mistake *mistake)
{
    const struct quoit *q = s->q;
    uint64_t now_ms = client_uv_clock(), ms = how->deadline_ms;

    if (how->page && !(s->page = strdup(how->page)))
        return select_refuse(mistake, -ERR_NO_MEMORY, err_text(-ERR_NO_MEMORY));
    s->options.level = s->options.level ? s->options.level : q->config.level;
    s->options.timeout_ms = s->options.timeout_ms ? s->options.timeout_ms : q->config.timeout_ms;
    s->trace_id = q->trace_id;
    s->deadline_ms = ms && ms < WALK_NEVER - now_ms ? now_ms + ms : WALK_NEVER;
    s->parallel = how->parallel;
    s->max_partitions = how->max_partitions;
    s->is_strict = how->strict && !s->target; /* UPDATE and DELETE have more warnings to check */
    if (!text_check(slice_str(text), false, mistake))
        return -ERR_BAD_REQUEST;
    s->diagnostics.has_binary_key = text_has_binary_key(slice_str(text));
    s->diagnostics.is_of_write = s->target != NULL;
    return parse(s, slice_str(text), how, mistake);
}

static void note_target(struct quoit_select *s)
{
    const struct bound_statement *bound = s->sql ? &s->sql->bound : NULL;

    s->supplied = s->target->supplied;
    s->target->n_mentions = bound ? 0 : 1;
    for (size_t i = 0; bound && i < bound->n_tables; i++) {
        for (size_t j = 0; bound->tables[i].offset == s->target->offset && j < bound->n_tables; j++)
            s->target->n_mentions += !strcmp(bound->tables[i].bucket, bound->tables[j].bucket);
    }
}

bool sql_dispatch_is_runnable(const struct quoit_select *s)
{
    return s->sql && s->sql->is_runnable;
}

int sql_dispatch_open(struct quoit *q, const char *text, const struct quoit_select_how *how,
                      const struct quoit_options *options, struct sql_target *target,
                      struct quoit_select **ret, struct quoit_mistake *mistake)
{
    struct quoit_options o = options ? *options : (struct quoit_options){0};
    const char *why = text && ret ? handle_why_wrong(q, &o) : WIRE_MALFORMED "text or ret is NULL";
    struct quoit_select_how ours;
    struct quoit_select *s;
    int e;

    if (why || (why = sql_dispatch_read_how(how, &ours)))
        return select_refuse(mistake, -ERR_BAD_REQUEST, why);
    s = calloc(1, sizeof(*s));
    if (!s)
        return select_refuse(mistake, -ERR_NO_MEMORY, err_text(-ERR_NO_MEMORY));
    s->q = q;
    s->options = o;
    s->target = target;
    e = fill(s, text, &ours, mistake);
    if (e < 0) {
        quoit_select_close(s);
        return e;
    }
    if (target)
        note_target(s);
    *ret = s;
    return 0;
}

int quoit_select_open(struct quoit *q, const char *text, const struct quoit_select_how *how,
                      const struct quoit_options *options, struct quoit_select **ret,
                      struct quoit_mistake *mistake)
{
    struct quoit_mistake ours = {0};
    int e;

    if (mistake && !sized_valid(mistake))
        return -ERR_BAD_REQUEST;
    e = sql_dispatch_open(q, text, how, options, NULL, ret, &ours);
    if (mistake)
        sized_write(mistake, &ours, sizeof(ours));
    return e;
}

void quoit_select_close(struct quoit_select *select)
{
    if (!select)
        return;
    sql_run_free(select->sql);
    select_deinit(select);
    free(select->source);
    free(select);
}

size_t quoit_select_columns(const struct quoit_select *select, const char *const **ret_names)
{
    if (ret_names)
        *ret_names = select->sql ? select->sql->names : select->statement.names;
    return select->sql ? select->sql->n_columns : select->statement.n_columns;
}

void quoit_select_stop(struct quoit_select *select)
{
    if (select->sql)
        sql_run_stop(select->sql);
    else
        select_interrupt(select, -ERR_CLOSED, SCAN_EXECUTOR_STOPPED);
}

static const char *why_wrong(const struct quoit_select *s)
{
    return s->q->in_turn ? HANDLE_IN_CALLBACK : handle_why_wrong(s->q, &s->options);
}

bool sql_dispatch_is_too_big(const struct quoit_select *s)
{
    return s->is_too_big;
}

/* If SQLite cannot take the select, its failure stands. */
void sql_dispatch_load_sqlite(void)
{
    (void)sqlite_load();
}

void sql_dispatch_start_over(struct quoit_select *s)
{
    struct quoit_mistake mistake = {0};

    if (!may_use_sqlite(s))
        return;
    s->is_too_big = false;
    if (!sqlite_load() && sql_run_new(s, BINDER_PUSH_FILTERS, &s->sql, &mistake) == 0)
        select_forget_plan(s);
}

/* Skipped records fail plain rows at once, or a page token could lead past their warning. Other
 * warnings, such as of a field that no record has, hold only at the end. */
static const char *native_warning(struct quoit_select *s)
{
    struct diagnostics *d = &s->diagnostics;

    select_warn_so_far(s);
    return s->phase != SELECT_READING && s->code == 0 && d->n_remarks > 0 ? d->remarks[0]
                                                                          : d->of_skips;
}

/* Returns `e`, the outcome of a step, unless a warning fails the select. */
static int fail_on_warning(struct quoit_select *s, int e)
{
    const char *warning;

    if (s->sql)
        warning = e == QUOIT_END && s->sql->n_remarks > 0 ? s->sql->remarks[0] : NULL;
    else
        warning = s->has_failed ? NULL : native_warning(s);
    if (!warning)
        return e;
    s->has_strict_failure = true;
    return s->sql ? sql_run_fail(s->sql, -ERR_REFUSED, "%s", warning)
                  : select_fail(s, -ERR_REFUSED, "%s", warning);
}

int quoit_select_next(struct quoit_select *select, int wait_ms, const struct quoit_value **ret_row,
                      struct quoit_result *ret)
{
    const char *why = ret_row ? why_wrong(select) : WIRE_MALFORMED "ret_row is NULL";
    int e = 0;

    if (why)
        return handle_tell(select->q, -ERR_BAD_REQUEST, why, ret);
    if (!select->sql)
        e = select_await(select, wait_ms, select_next_row);
    if (!select->sql && select->target && e == 0)
        e = sql_refuse_native_row(select);
    if (select->is_too_big)
        sql_dispatch_start_over(select);
    if (select->sql)
        e = sql_run_next(select->sql, wait_ms);
    else if (e == QUOIT_END && select->code < 0)
        e = select->code;
    if (select->is_strict)
        e = fail_on_warning(select, e);
    if (e == 0)
        *ret_row = select->sql ? select->sql->row : select->row;
    return handle_tell(select->q, e, select->sql ? select->sql->text : select->text, ret);
}

int quoit_select_explain(struct quoit_select *select, int wait_ms, struct quoit_select_plan *told,
                         struct quoit_result *ret)
{
    const char *why = why_wrong(select);
    int e = 0;

    if (!told || !sized_valid(told))
        why = WIRE_MALFORMED "the size of struct quoit_select_plan was not set";
    else if (!select->is_explaining && (select->phase != SELECT_PREPARING ||
                                        (select->sql && select->sql->coroutine.has_started)))
        why = "a select is explained before its first row is asked for";
    if (why)
        return handle_tell(select->q, -ERR_BAD_REQUEST, why, ret);
    select->is_explaining = true;
    if (select->sql)
        e = sql_run_explain(select->sql, wait_ms);
    else if (!select->explained.text && (e = select_await(select, wait_ms, select_prepare)) == 0)
        select_explain(select);
    if (e == 0)
        sized_write(told, &select->explained, sizeof(select->explained));
    return handle_tell(select->q, e, select->sql ? select->sql->text : select->text, ret);
}

int quoit_select_progress(struct quoit_select *select, struct quoit_select_progress *ret)
{
    struct quoit_select_progress ours;

    if (!ret || !sized_valid(ret))
        return -ERR_BAD_REQUEST;
    if (!select->sql)
        return select_progress(select, ret);
    sql_run_progress(select->sql, &ours);
    sized_write(ret, &ours, sizeof(ours));
    return 0;
}
