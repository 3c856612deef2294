/* select: blocks on a select's steps, and ends it. See select_state.h. */
#include <stdlib.h>

#include "client/select/select_state.h"
#include "proto/base/c_string.h"
#include "proto/base/number.h"

int select_refuse(struct quoit_mistake *mistake, int code, const char *why)
{
    c_string_copy(mistake->text, sizeof(mistake->text), slice_str(why));
    return code;
}

void select_inherit(struct quoit_select *s, const struct quoit_select *parent, struct datum *row)
{
    s->q = parent->q;
    s->options = parent->options;
    s->trace_id = parent->trace_id;
    s->deadline_ms = parent->deadline_ms;
    s->parallel = parent->parallel;
    s->max_partitions = parent->max_partitions;
    s->diagnostics.is_of_write = parent->diagnostics.is_of_write;
    s->table_row = row;
}

void select_deinit(struct quoit_select *s)
{
    select_forget_plan(s);
    statement_deinit(&s->statement);
    arena_deinit(&s->diagnostics.arena);
    free(s->page);
}

void select_poll(struct quoit_select *s, uint64_t now_ms, uint64_t wait_ms)
{
    bool is_joining;

    s = select_searching(s) ? select_searching(s) : s;
    is_joining = s->join.n_asked > 0;
    wait_ms = min_u64(wait_ms, s->options.timeout_ms);
    if (s->phase == SELECT_READING && !(is_joining && (wait_ms == 0 || now_ms >= s->deadline_ms))) {
        scan_executor_poll(s->reader, wait_ms);
        return;
    }
    wait_ms = min_u64(wait_ms, minus_u64(s->deadline_ms, now_ms));
    handle_turn(s->q, handle_wait_ms(s->q, wait_ms));
}

bool select_ask(struct quoit_select *s, uint64_t now_ms)
{
    s = select_searching(s) ? select_searching(s) : s;
    return s->phase != SELECT_READING || scan_executor_ask(s->reader, now_ms);
}

int select_await(struct quoit_select *s, int wait_ms, int (*step)(struct quoit_select *s))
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
            select_interrupt(s, -ERR_CLOSED, SCAN_EXECUTOR_STOPPED);
        } else if (!has_polled || now_ms < until_ms) {
            select_poll(s, now_ms, minus_u64(until_ms, now_ms));
            has_polled = true;
        } else if (select_ask(s, now_ms)) {
            break; /* quoit_wait_ms tells of what was asked */
        }
    }
    return e;
}
