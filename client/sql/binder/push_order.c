/* push_order: offers a statement's ORDER BY to the native planner. See passes.h.
 *
 * That pays if the planner makes a listing of it (client/select/select_plan.h), which only the
 * bucket's definition tells. The engine asks, and then binds the statement again with is_listing.
 * SQLite then filters the rows as they come, and stops at its LIMIT.
 */
#include "client/sql/binder/passes.h"

/* Whether the result has at most one row for each record of one bucket. */
static bool has_plain_rows(const struct arm *arm)
{
    return !arm->next && !arm->is_grouped && !arm->is_distinct && !arm->has_window &&
           arm->sources && arm->sources->table && !arm->sources->next;
}

static bool is_native(const struct expr *term)
{
    const struct expr *e = expr_unaliased(term->first);

    return e->kind == EXPR_COLUMN && e->field && !e->coercion && strcmp(e->field->text, "*") != 0 &&
           !strstr(term->after, "NULLS");
}

void push_order(struct binder *b, struct subquery *q)
{
    size_t start = b->out.len;

    if (!has_plain_rows(q->arms))
        return;
    for (const struct expr *term = q->orders->first; term; term = term->next) {
        if (!is_native(term))
            return;
    }
    for (const struct expr *term = q->orders->first; term; term = term->next) {
        binder_put(b, term == q->orders->first ? " ORDER BY " : ", ");
        binder_put(b, expr_unaliased(term->first)->field->text);
        binder_put(b, term->after);
    }
    q->arms->sources->table->order_by = binder_keep(b, binder_cut(b, start));
    q->arms->sources->table->is_listing = b->options->is_listing;
    if (b->options->is_listing)
        q->orders = NULL;
}
