/* grouping: refuses a column that has many values in a group, of which SQLite would return any one.
 * See passes.h. */
#include "client/sql/binder/passes.h"

/* Of a field, or of a function of one. */
static const struct field *field_of(const struct expr *e)
{
    for (const struct expr *x = e->first; x; x = x->next) {
        if (x->field)
            return x->field;
    }
    return e->field;
}

struct expr *grouping_find(struct binder *b, const struct arm *arm, struct expr *e)
{
    struct expr *found = NULL;

    for (const struct expr *term = arm->groups ? arm->groups->first : NULL; term;
         term = term->next) {
        struct expr *key =
            expr_unaliased(term->first->kind == EXPR_COLLATE ? term->first->first : term->first);

        /* Of `city` and `users.city`, the one that is written alike. */
        if (expr_equal(b, key, e) && (!found || field_of(key) == field_of(e)))
            found = key;
    }
    return found;
}

static bool has_root(struct binder *b, struct source *s, enum path_root root)
{
    struct field field = {.path = path_of_root(root)};
    struct expr e = {.kind = EXPR_COLUMN, .after = "", .source = s, .field = &field};

    return grouping_find(b, s->arm, &e);
}

/* Whether a group has one record of a bucket. In a join the key is taken to be enough, as in
 * `SELECT c.name, count(*) ... GROUP BY c._key`. */
static bool is_determined(struct binder *b, struct source *s)
{
    struct expr *partner = predicates_key_partner(s);

    if (partner && grouping_find(b, s->arm, partner))
        return true;
    return s->table && has_root(b, s, PATH_KEY) &&
           (s->arm->sources->next || has_root(b, s, PATH_SORT));
}

static void check_expr(struct binder *b, const struct arm *arm, struct expr *e)
{
    if (!e || e->is_aggregate || e->kind == EXPR_LITERAL || grouping_find(b, arm, e))
        return;
    if (e->kind == EXPR_COLUMN && e->source->arm == arm && !is_determined(b, e->source))
        binder_fail(b, e->place,
                    "%.*s has many values in a group: name %s after GROUP BY, or take an aggregate "
                    "such as min",
                    LEXER_SHOW(e->place), e->place.data[e->place.len - 1] == '*' ? "fields" : "it");
    for (struct expr *x = e->first; x; x = x->next)
        check_expr(b, arm, x);
    check_expr(b, arm, e->suffix);
}

void grouping_check(struct binder *b, const struct arm *arm)
{
    if (!arm->is_grouped)
        return;
    for (const struct item *item = arm->items; item; item = item->next)
        check_expr(b, arm, item->expr);
    check_expr(b, arm, arm->having);
    check_expr(b, arm, arm->windows);
    if (!arm->query->arms->next)
        check_expr(b, arm, arm->query->orders);
}
