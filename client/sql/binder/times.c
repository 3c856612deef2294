/* times: the arguments of the date functions. See passes.h. */
#include "client/sql/binder/passes.h"

bool times_is_argument(const struct expr *call, const struct expr *x)
{
    if (expr_calls(call, "STRFTIME DATE_TRUNC"))
        return x == call->first->next;
    return expr_calls(call, "TIMEDIFF") ||
           (x == call->first && expr_calls(call, "DATE TIME DATETIME JULIANDAY UNIXEPOCH"));
}

/* The first modifier may say what a number counts, so quoit_time sees it too. */
void times_emit_argument(struct binder *b, const struct expr *call, struct expr *x)
{
    if (b->options->is_shallow) {
        emit_between(b, "", x, "");
        return;
    }
    emit_between(b, "quoit_time(", x, "");
    if (x->next && !times_is_argument(call, x->next))
        emit_again(b, ", ", x->next, "");
    binder_put(b, ")");
}

/* An error is left to the statement, which may never compute this. */
static bool gives_null(struct binder *b, struct expr *call, struct expr *time)
{
    char why[sizeof(b->lexer.mistake->text)];
    size_t start = b->out.len;
    struct datum value = {0};

    emit_again(b, "SELECT ", call, " IS NULL");
    emit_again(b, " AND (", time, ") IS NOT NULL");
    return b->options->evaluate(b->options->ctx, (const char *)binder_cut(b, start).data, &value,
                                why, sizeof(why)) == 0 &&
           value.integer;
}

bool times_has_unreadable(struct binder *b, struct expr *constant)
{
    for (struct expr *x = constant->first; x; x = x->next) {
        if (times_has_unreadable(b, x) ||
            (times_is_argument(constant, x) && gives_null(b, constant, x)))
            return true;
    }
    return false;
}
