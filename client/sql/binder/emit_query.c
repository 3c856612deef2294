/* emit_query: writes the clauses of a query for SQLite. See passes.h.
 *
 * A query that is too large for the native planner comes here, and must keep its answer. So this
 * file also spells out the order and the group keys of proto/query/partial_result.h.
 */
#include "client/sql/binder/passes.h"

static void emit_root(struct binder *b, const char *before, const struct source *s, size_t column)
{
    binder_put(b, before);
    binder_put_number(b, "s", s->id);
    binder_put_number(b, ".c", column);
}

static void emit_item(struct binder *b, const struct arm *arm, const struct item *item)
{
    const struct field stored = {.text = "*", .path = path_of_root(PATH_VALUE)};
    struct expr *e = item->expr;

    if (item->is_stored) {
        emit_root(b, "", e->source, native_column(b, e->source, &stored, false));
    } else if (e->field && !e->source->table->is_grouped && !expr_is_key(e) &&
               (arm->query == b->top || !(e->field->uses & USE_COMPUTED)) &&
               (arm->is_distinct || grouping_find(b, arm, e))) {
        /* The group of 5 and 5.0 is shown as 5. */
        emit_between(b, "CASE ", e, "");
        emit_again(b, " WHEN ", e, " | 0");
        emit_again(b, " THEN ", e, " | 0");
        emit_again(b, " ELSE ", e, " END");
    } else if (arm->query != b->top && expr_is_element(e) && (e->probe || e->keeps_type)) {
        /* Beside a CAST to text, SQLite converts any number but that of a column. This has the
         * value of its first arm and the affinity of its last. */
        emit_between(b, "(SELECT ", e, " UNION ALL SELECT ");
        binder_put_number(b, "s", e->source->id);
        binder_put(b, ".value)");
    } else {
        emit_between(b, "", e, "");
    }
    binder_put_number(b, " AS c", item->index);
}

/* The conjuncts about the source alone, since `json_valid(a)` may be what protects the operand. */
static void emit_guards(struct binder *b, const struct source *s, struct expr *e)
{
    for (struct expr *x = e->first; x && e->kind == EXPR_AND; x = x->next)
        emit_guards(b, s, x);
    if (e->kind != EXPR_AND && index_joins_is_guard(e, s))
        emit_between(b, " AND (", e, ")");
}

/* A CAST on one side of an equality converts the other side. SQLite indexes a column only if that
 * does not happen to it, so the column gets a CAST too: the operand's own, or else that of the
 * other side, for the values that this would convert. No others can be equal. */
static void emit_indexed(struct binder *b, const struct source *s)
{
    struct expr operand = *s->indexed.operand;
    const char *own = checks_cast_of(&operand);
    const char *cast = own ? own : checks_cast_of(s->indexed.other);

    operand.indexed_by = NULL;
    binder_put(b, cast ? ", CAST(CASE WHEN 1" : ", (CASE WHEN 1");
    emit_guards(b, s, s->indexed.condition);
    if (cast && !own) {
        emit_again(b, " AND (", &operand, ") = ");
        emit_again(b, "CAST(", &operand, cast);
    }
    emit_between(b, " THEN ", &operand, " END");
    binder_put(b, cast ? cast : ")");
    binder_put(b, " AS e");
}

static bool has_keys(const struct source *s)
{
    const struct item *item = s->query && !s->is_recursion ? s->items : NULL;

    while (item && !item->is_joined_as_key)
        item = item->next;
    return item != NULL;
}

static void emit_rows(struct binder *b, const struct source *s)
{
    if (s->table) {
        binder_put_number(b, "t", (size_t)(s->table - b->bound->tables));
    } else if (s->cte) {
        binder_put_number(b, "w", s->cte->id);
    } else if (s->query) {
        binder_put(b, "(");
        emit_query(b, s->query);
        binder_put(b, ")");
    } else {
        emit_between(b, "", s->function, "");
    }
    binder_put_number(b, " AS s", s->id);
}

/* OFFSET keeps SQLite from inlining the added columns, so that it can index them. */
static void emit_with_join_columns(struct binder *b, const struct source *s)
{
    binder_put(b, "(SELECT *");
    for (const struct item *item = s->items; item; item = item->next) {
        if (item->is_joined_as_key) {
            binder_put_number(b, ", quoit_key(c", item->index);
            binder_put_number(b, ") AS k", item->index);
        }
    }
    if (s->indexed.operand)
        emit_indexed(b, s);
    binder_put(b, " FROM ");
    emit_rows(b, s);
    binder_put_number(b, " LIMIT -1 OFFSET 0) AS s", s->id);
}

static void emit_source(struct binder *b, const struct source *s)
{
    static const char *const joins[] = {" JOIN ", " LEFT JOIN ", " RIGHT JOIN ", " FULL JOIN "};

    binder_put(b, s == s->arm->sources ? " FROM " : s->is_cross ? " CROSS JOIN " : joins[s->join]);
    if (s->indexed.operand || has_keys(s))
        emit_with_join_columns(b, s);
    else
        emit_rows(b, s);
    emit_between(b, " ON ", s->on, "");
}

/* A computed item is named by its number, so that it is computed once. */
static void emit_term(struct binder *b, const struct expr *term, bool is_compound)
{
    struct expr *whole = term->first, *e = whole->kind == EXPR_COLLATE ? whole->first : whole;

    if (e->kind == EXPR_ALIAS && (is_compound || !expr_is_field(e))) {
        binder_put_number(b, "", e->item->index + 1);
        binder_put(b, whole->after);
    } else {
        emit_between(b, "", whole, "");
    }
    binder_put(b, term->after);
}

static void emit_arm(struct binder *b, const struct arm *arm)
{
    binder_put(b, arm->before);
    binder_put(b, arm->is_distinct ? "SELECT DISTINCT " : "SELECT ");
    for (const struct item *item = arm->items; item; item = item->next) {
        emit_item(b, arm, item);
        binder_put(b, item->next ? ", " : "");
    }
    emit_between(b, " FROM (VALUES ", arm->rows, ")");
    for (const struct source *s = arm->sources; s; s = s->next)
        emit_source(b, s);
    if (arm->where && !arm->where->is_pushed)
        emit_between(b, " WHERE ", arm->where, "");
    for (const struct expr *term = arm->groups && !arm->is_pushed ? arm->groups->first : NULL; term;
         term = term->next) {
        binder_put(b, term->before[0] ? ", " : " GROUP BY ");
        emit_term(b, term, false);
    }
    if (arm->group_end && arm->group_end->probe) {
        emit_between(b, " HAVING ", arm->group_end, "");
        emit_between(b, " AND (", arm->having, ")");
    } else {
        emit_between(b, arm->is_pushed ? " WHERE " : " HAVING ", arm->having, "");
    }
    emit_between(b, " WINDOW ", arm->windows, "");
}

/* Booleans are BLOBs, which SQLite sorts last. A term before each field's own moves them. */
static void emit_sorted(struct binder *b, const struct expr *terms, bool is_compound,
                        const char **before)
{
    for (const struct expr *term = terms ? terms->first : NULL; term; term = term->next) {
        struct expr *e = expr_unaliased(term->first);
        struct expr *of = e->is_aggregate && e->first && expr_calls(e, "MIN MAX") ? e->first : e;

        binder_put(b, *before);
        *before = ", ";
        if (!is_compound && expr_is_field(of) && !expr_is_key(of)) {
            emit_again(b, "", e, " NOT IN (x'30', x'31')");
            binder_put(b, term->after);
            binder_put(b, ", ");
        }
        emit_term(b, term, is_compound);
    }
}

static void emit_order(struct binder *b, const struct subquery *q)
{
    const struct arm *arm = q->arms;
    const char *before = " ORDER BY ";

    emit_sorted(b, q->orders, arm->next, &before);
    if (q != b->top || arm->next || arm->is_distinct)
        return;
    emit_sorted(b, arm->groups, false, &before);
    if (q->orders && !arm->is_grouped && arm->sources && arm->sources->table) {
        emit_root(b, ", ", arm->sources, 0);
        emit_root(b, ", ", arm->sources, 1);
    }
}

void emit_query(struct binder *b, const struct subquery *q)
{
    binder_enter(b, q->arms->place);
    for (const struct cte *cte = q->ctes; cte; cte = cte->next) {
        binder_put_number(b, cte == q->ctes ? "WITH w" : ", w", cte->id);
        binder_put(b, " AS");
        binder_put(b, cte->hint);
        binder_put(b, " (");
        emit_query(b, cte->query);
        binder_put(b, ") ");
    }
    for (const struct arm *arm = q->arms; arm; arm = arm->next)
        emit_arm(b, arm);
    emit_order(b, q);
    emit_between(b, "", q->limit, "");
    binder_leave(b);
}
