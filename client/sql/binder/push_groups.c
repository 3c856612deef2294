/* push_groups: lets the nodes group, for a SELECT of one bucket whose WHERE they run. See passes.h.
 *
 * If they compute all its keys and aggregates, SQLite reads the groups as rows, and HAVING becomes
 * WHERE. For DISTINCT and count(DISTINCT x), to which duplicates mean nothing, the nodes group by
 * all that is read, and SQLite runs the statement as it is on what is left.
 */
#include "client/sql/binder/passes.h"

/* An expression that a column of the grouped table would replace. */
struct replacement {
    struct replacement *next;
    struct expr *expr;
    struct field *field;
};

struct grouped {
    struct arm *arm;
    bool only_deduplicates;
    struct field fields[STATEMENT_COLUMNS_MAX];
    size_t n_fields, n_keys; /* the keys come first */
    struct replacement *replacements;
};

/* Writes a field, or a call of fields and literals. False: it is something else. */
static bool put_item(struct binder *b, const struct grouped *g, const struct expr *e)
{
    if (e->kind == EXPR_COLUMN && e->source == g->arm->sources) {
        binder_put(b, e->field->text);
        return true;
    }
    if (e->kind != EXPR_CALL || e->is_distinct || (e->suffix && e->suffix->first))
        return false;
    binder_put_slice(b, e->word);
    binder_put(b, e->first ? "(" : "(*");
    for (const struct expr *x = e->first; x; x = x->next) {
        binder_put(b, x->before);
        if (x->kind == EXPR_LITERAL)
            native_put_literal(b, x);
        else if (!put_item(b, g, x))
            return false;
    }
    binder_put(b, ")");
    return true;
}

/* Notes that `e` is to be the column which the nodes compute as `item`. */
static bool replace(struct binder *b, struct grouped *g, struct expr *e, const struct expr *item)
{
    size_t start = b->out.len, i = 0;
    bool is_item = put_item(b, g, item);
    struct replacement *r;
    const char *text;

    /* The nodes return the key 5.0 as 5, which divides differently. */
    if (!is_item || (item->field && item->field->uses & USE_COMPUTED)) {
        b->out.len = start;
        return false;
    }
    text = (const char *)binder_cut(b, start).data;
    while (i < g->n_fields && strcmp(g->fields[i].text, text) != 0)
        i++;
    if (i == STATEMENT_COLUMNS_MAX)
        return false;
    if (i == g->n_fields)
        g->fields[g->n_fields++].text = binder_keep(b, slice_str(text));
    g->fields[i].uses |= e->uses;
    if (!item->is_aggregate && i == g->n_keys)
        g->n_keys++;
    r = binder_alloc(b, sizeof(*r));
    *r = (struct replacement){g->replacements, e, &g->fields[i]};
    g->replacements = r;
    return true;
}

/* Whether `e` can be computed from the groups. */
static bool cover(struct binder *b, struct grouped *g, struct expr *e)
{
    const struct expr *key;

    if (!e || e->kind == EXPR_ALIAS || e->kind == EXPR_LITERAL)
        return true;
    if (e->is_aggregate && !g->only_deduplicates)
        return replace(b, g, e, e);
    if (e->is_aggregate)
        return e->is_distinct && expr_calls(e, "COUNT") && expr_count(e) == 1 &&
               !e->suffix->first && replace(b, g, e->first, e->first);
    if ((key = grouping_find(b, g->arm, e)))
        return replace(b, g, e, key);
    if (e->kind == EXPR_COLUMN)
        return e->source != g->arm->sources;
    for (struct expr *x = e->first; x; x = x->next) {
        if (!cover(b, g, x))
            return false;
    }
    return cover(b, g, e->suffix);
}

static bool cover_terms(struct binder *b, struct grouped *g, const struct expr *terms)
{
    for (const struct expr *term = terms ? terms->first : NULL; term; term = term->next) {
        if (!replace(b, g, expr_unaliased(term->first), expr_unaliased(term->first)))
            return false;
    }
    return true;
}

static bool cover_arm(struct binder *b, struct grouped *g)
{
    const struct arm *arm = g->arm;
    struct expr *orders = arm->query->arms->next ? NULL : arm->query->orders;
    size_t n_keys;

    if (!cover_terms(b, g, arm->groups))
        return false;
    for (const struct item *item = arm->items; item; item = item->next) {
        if (item->is_stored ||
            !(arm->is_grouped ? cover(b, g, item->expr) : replace(b, g, item->expr, item->expr)))
            return false;
    }
    n_keys = g->n_fields;
    return cover(b, g, arm->having) && cover(b, g, arm->windows) &&
           (arm->is_grouped ? cover(b, g, orders)
                            : cover_terms(b, g, orders) && g->n_fields == n_keys);
}

static struct slice list_keys(struct binder *b, const struct grouped *g)
{
    size_t start = b->out.len;

    for (size_t i = 0; i < g->n_keys; i++)
        binder_put_number(b, i > 0 ? ", " : "", i + 1);
    return binder_cut(b, start);
}

static bool try_groups(struct binder *b, struct arm *arm, bool only_deduplicates)
{
    struct grouped *g = binder_alloc(b, sizeof(*g));
    struct source *s = arm->sources;
    size_t start = b->out.len;
    struct slice keys;

    g->arm = arm;
    g->only_deduplicates = only_deduplicates;
    if (!cover_arm(b, g))
        return false;
    keys = list_keys(b, g);
    for (size_t i = 0; i < g->n_fields; i++) {
        binder_put(b, i == 0 ? "SELECT " : ", ");
        binder_put(b, g->fields[i].text);
    }
    binder_put(b, " FROM ");
    binder_put(b, s->table->from);
    binder_put(b, s->where.len > 0 ? " WHERE " : "");
    binder_put_slice(b, s->where);
    binder_put(b, keys.len > 0 ? " GROUP BY " : "");
    binder_put_slice(b, keys);
    if (!native_takes(b, start))
        return false;
    s->table->is_grouped = true;
    s->table->group_by = binder_keep(b, keys);
    s->table->n_columns = 0;
    for (size_t i = 0; i < g->n_fields; i++)
        native_column(b, s, &g->fields[i], false);
    for (const struct replacement *r = g->replacements; r; r = r->next) {
        r->expr->source = s;
        r->expr->field = r->field;
    }
    return true;
}

void push_groups(struct binder *b, struct arm *arm)
{
    const struct source *s = arm->sources;

    if (!s || s->next || !s->table || s->is_correlated || (arm->where && !arm->where->is_pushed))
        return;
    arm->is_pushed = arm->is_grouped && try_groups(b, arm, false);
    if (!arm->is_pushed && (arm->is_grouped || arm->is_distinct))
        try_groups(b, arm, true);
}
