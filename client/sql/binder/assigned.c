/* assigned: keeps the types of what SET assigns. A condition becomes a boolean, since SQLite's 1
 * would not equal `true` in later queries. For the same reason, the elements of json_each keep
 * their types here, and in the JSON that any statement builds. So do the booleans that a write
 * takes from json_extract and ->>. See passes.h. */
#include "client/sql/binder/passes.h"

static bool has_word(const char *sql, const char *word)
{
    return sql && strstr(sql, word);
}

static bool is_condition(const struct expr *e)
{
    const char *op = e->last ? e->last->before : NULL;

    return e->kind >= EXPR_AND || has_word(op, " IS ") || has_word(op, "GLOB") ||
           has_word(op, "EXISTS") || has_word(e->after, "IN ()");
}

bool assigned_passes_on(const struct expr *e, const struct expr *operand)
{
    return has_word(operand->before, "THEN") || has_word(operand->before, "ELSE") ||
           (expr_calls(e, "IIF") && operand != e->first) ||
           expr_calls(e,
                      "COALESCE IFNULL JSON_ARRAY JSON_OBJECT JSON_SET JSON_INSERT JSON_REPLACE");
}

static void keep_boolean(struct binder *b, struct expr *e)
{
    binder_enter(b, e->place);
    if (is_condition(e)) {
        struct expr *condition = expr_new(b, EXPR_OTHER, e->place), around = *condition;

        *condition = *e;
        around.before = e->before;
        around.next = e->next;
        around.after = " WHEN 1 THEN x'31' WHEN 0 THEN x'30' END";
        condition->next = NULL;
        *e = around;
        expr_add(e, "CASE ", condition);
    } else if (e->kind == EXPR_QUERY) {
        assigned_keep_booleans(b, e->query);
    } else {
        for (struct expr *x = e->first; x; x = x->next) {
            if (assigned_passes_on(e, x))
                keep_boolean(b, x);
        }
    }
    binder_leave(b);
}

void assigned_keep_elements(struct binder *b, struct expr *e)
{
    const struct subquery *q;

    e = expr_unaliased(e);
    if (e->keeps_type || names_is_extract(e))
        return;
    binder_enter(b, e->place);
    e->keeps_type = true;
    q = e->kind == EXPR_COLUMN ? e->source->query : e->query;
    for (const struct arm *arm = q && q->is_resolved ? q->arms : NULL; arm; arm = arm->next)
        assigned_keep_elements(b, expr_arm_item(arm, e->query ? 0 : e->item->index)->expr);
    for (struct expr *x = e->first; x; x = x->next) {
        if (assigned_passes_on(e, x))
            assigned_keep_elements(b, x);
    }
    binder_leave(b);
}

/* `SET a = 1 AND b = 2` would store a boolean in a. */
static void check_separator(struct binder *b, const struct expr *e)
{
    if (e->kind == EXPR_AND && !is_condition(e->first) &&
        (e->first->kind == EXPR_LITERAL || e->first->kind == EXPR_OTHER) &&
        e->last->kind == EXPR_COMPARE && !e->last->has_parentheses &&
        strcmp(e->last->last->before, " = ") == 0)
        binder_fail(
            b, e->last->place,
            "assignments are separated by commas. If this is a condition, put it in parentheses");
}

/* A compound's values, and one that has an alias, may be compared with numbers. */
void assigned_keep_booleans(struct binder *b, const struct subquery *q)
{
    for (const struct item *item = q->arms->items; item && !q->arms->next; item = item->next) {
        if (item->expr && q == b->top)
            check_separator(b, item->expr);
        if (item->expr && !item->has_alias)
            keep_boolean(b, item->expr);
    }
}
