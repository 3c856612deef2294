/* select: the quoit_select functions: argument checks and blocking. See select_state.h. */
#include <stdlib.h>

#include "client/select/select_state.h"
#include "proto/base/c_string.h"
#include "proto/base/number.h"
#include "proto/results/sized.h"

static int refuse(struct quoit_mistake *mistake, int code, const char *why)
{
    chars_copy(mistake->text, sizeof(mistake->text), slice_str(why));
    return code;
}

static const char *read_how(const struct quoit_select_how *theirs, struct quoit_select_how *ret)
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

static int fill(struct quoit_select *s, const char *text, const struct quoit_select_how *how,
                struct quoit_mistake *mistake)
{
    const struct quoit *q = s->q;
    uint64_t now_ms = client_uv_clock(), ms = how->deadline_ms;
    int e = statement_parse(&s->statement, slice_str(text), how->parameters, how->n_parameters,
                            mistake);

    if (e < 0)
        return e;
    if (how->page && program_folds(&s->statement.program))
        return refuse(mistake, -ERR_BAD_REQUEST,
                      "a query with aggregates, groups or ORDER BY takes no page token");
    if (how->page && !(s->page = strdup(how->page)))
        return refuse(mistake, -ERR_NO_MEMORY, err_text(-ERR_NO_MEMORY));
    s->options.level = s->options.level ? s->options.level : q->config.level;
    s->options.timeout_ms = s->options.timeout_ms ? s->options.timeout_ms : q->config.timeout_ms;
    s->trace_id = q->trace_id;
    s->deadline_ms = ms && ms < WALK_NEVER - now_ms ? now_ms + ms : WALK_NEVER;
    s->parallel = how->parallel;
    s->max_partitions = how->max_partitions;
    return 0;
}

static int open_select(struct quoit *q, const char *text, const struct quoit_select_how *how,
                       const struct quoit_options *options, struct quoit_select **ret,
                       struct quoit_mistake *mistake)
{
    struct quoit_options o = options ? *options : (struct quoit_options){0};
    const char *why = text && ret ? handle_why_wrong(q, &o) : WIRE_MALFORMED "text or ret is NULL";
    struct quoit_select_how ours;
    struct quoit_select *s;
    int e;

    if (why || (why = read_how(how, &ours)))
        return refuse(mistake, -ERR_BAD_REQUEST, why);
    s = calloc(1, sizeof(*s));
    if (!s)
        return refuse(mistake, -ERR_NO_MEMORY, err_text(-ERR_NO_MEMORY));
    s->q = q;
    s->options = o;
    e = fill(s, text, &ours, mistake);
    if (e < 0) {
        quoit_select_close(s);
        return e;
    }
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
    e = open_select(q, text, how, options, ret, &ours);
    if (mistake)
        sized_write(mistake, &ours, sizeof(ours));
    return e;
}

void quoit_select_close(struct quoit_select *select)
{
    if (!select)
        return;
    select_forget_plan(select);
    statement_deinit(&select->statement);
    arena_deinit(&select->diagnostics.arena);
    free(select->page);
    free(select);
}

size_t quoit_select_columns(const struct quoit_select *select, const char *const **ret_names)
{
    if (ret_names)
        *ret_names = select->statement.names;
    return select->statement.n_columns;
}

void quoit_select_stop(struct quoit_select *select)
{
    select_interrupt(select, -ERR_CLOSED, READER_STOPPED);
}

/* ---- waiting ------------------------------------------------------------------------------- */

/* One turn of the handle, which waits for at most wait_ms. */
static void poll_once(struct quoit_select *s, uint64_t now_ms, uint64_t wait_ms)
{
    bool is_joining = s->join.n_asked > 0;

    if (s->phase == SELECT_READING && !(is_joining && (wait_ms == 0 || now_ms >= s->deadline_ms))) {
        reader_poll(s->reader, wait_ms);
        return;
    }
    wait_ms = min_u64(wait_ms, minus_u64(s->deadline_ms, now_ms));
    handle_turn(s->q, handle_wait_ms(s->q, wait_ms));
}

/* Repeats a step while it returns SELECT_WAIT, for up to wait_ms. */
static int await(struct quoit_select *s, int wait_ms, int (*step)(struct quoit_select *s))
{
    uint64_t now_ms, until_ms;
    bool has_polled = false;
    int e = step(s);

    if (e != SELECT_WAIT)
        return e;
    handle_begin_wait(s->q);
    now_ms = client_uv_clock();
    until_ms = wait_ms < 0 ? WALK_NEVER : now_ms + (uint64_t)wait_ms;
    for (; e == SELECT_WAIT; e = step(s)) {
        now_ms = client_uv_clock();
        if (s->phase == SELECT_PREPARING && now_ms >= s->deadline_ms) {
            select_interrupt(s, -ERR_DEADLINE, WALK_TOO_LATE);
        } else if (handle_is_to_stop(s->q)) {
            quoit_select_stop(s);
        } else if (!has_polled || now_ms < until_ms) {
            poll_once(s, now_ms, min_u64(minus_u64(until_ms, now_ms), s->options.timeout_ms));
            has_polled = true;
        } else if (s->phase != SELECT_READING || reader_ask(s->reader, now_ms)) {
            break; /* quoit_wait_ms tells of what was asked */
        }
    }
    return e;
}

static const char *why_wrong(const struct quoit_select *s)
{
    return s->q->in_turn ? HANDLE_IN_CALLBACK : handle_why_wrong(s->q, &s->options);
}

int quoit_select_next(struct quoit_select *select, int wait_ms, const struct quoit_value **ret_row,
                      struct quoit_result *ret)
{
    const char *why = ret_row ? why_wrong(select) : WIRE_MALFORMED "ret_row is NULL";
    int e;

    if (why)
        return handle_tell(select->q, -ERR_BAD_REQUEST, why, ret);
    e = await(select, wait_ms, select_next_row);
    if (e == 0)
        *ret_row = select->row;
    return handle_tell(select->q, e == QUOIT_END && select->code < 0 ? select->code : e,
                       select->text, ret);
}

int quoit_select_explain(struct quoit_select *select, int wait_ms, struct quoit_select_plan *told,
                         struct quoit_result *ret)
{
    const char *why = why_wrong(select);
    int e = 0;

    if (!told || !sized_valid(told))
        why = WIRE_MALFORMED "the size of struct quoit_select_plan was not set";
    else if (!select->is_explaining && select->phase != SELECT_PREPARING)
        why = "a select is explained before its first row is asked for";
    if (why)
        return handle_tell(select->q, -ERR_BAD_REQUEST, why, ret);
    select->is_explaining = true;
    if (!select->explained.text && (e = await(select, wait_ms, select_prepare)) == 0)
        select_explain(select);
    if (e == 0)
        sized_write(told, &select->explained, sizeof(select->explained));
    return handle_tell(select->q, e, select->text, ret);
}
