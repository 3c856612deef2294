/* resolve: walks a query in the order in which its names become visible. See passes.h. */
#include "client/sql/binder/passes.h"

#define JSON_BUILDERS                                                                              \
    "JSON_ARRAY JSON_OBJECT JSON_GROUP_ARRAY JSON_GROUP_OBJECT JSON_QUOTE JSON_SET JSON_INSERT "   \
    "JSON_REPLACE"

static void resolve_subquery(struct binder *b, struct subquery *q, struct subquery *parent,
                             struct arm *outer)
{
    q->parent = parent;
    q->outer = outer;
    resolve_query(b, q);
}

/* SQLite copies a CTE for each use, so nested ones grow exponentially while no deadline is checked.
 * This many expressions take it some tens of MiB. */
#define EXPANDED_MAX 200000u

static struct cte *find_cte(struct binder *b, const struct subquery *q, struct slice name)
{
    struct cte *cte = q->ctes;

    for (; cte && !slice_equal(cte->name, name); cte = cte->next)
        binder_step(b);
    return cte;
}

/* ---- expressions --------------------------------------------------------------------------- */

static bool takes_path(const struct expr *e, const struct expr *operand)
{
    if (e->kind == EXPR_COMPARE)
        return (operand == e->first ? e->last : e->first)->kind == EXPR_LITERAL;
    if (e->kind > EXPR_COMPARE && e->kind <= EXPR_IS_NULL)
        return operand == e->first && (e->last == operand || e->last->kind == EXPR_LITERAL);
    return e->is_aggregate;
}

static void enter_call(struct binder *b, struct scope *scope, const struct expr *e)
{
    if (!scope->takes_aggregates)
        binder_fail(b, e->place,
                    "an aggregate may appear only among the items, and after HAVING and ORDER BY");
    scope->arm->has_window |= e->is_window;
    if (!e->is_aggregate)
        return;
    scope->arm->is_grouped = true;
    if (scope->item)
        scope->item->has_aggregate = true;
    scope->takes_aggregates = scope->sees_aliases = false;
}

/* SQLite reads `x IN name` as a table, and we as an array. */
static void check_array(struct binder *b, const struct subquery *q, const struct expr *array)
{
    for (; q && array->kind == EXPR_NAME; q = q->parent) {
        if (find_cte(b, q, parse_unquoted(b, array->word)))
            binder_fail(b, array->place,
                        "write IN (SELECT * FROM %.*s), or qualify the array of this name",
                        LEXER_SHOW(array->word));
    }
}

static void resolve_expr(struct binder *b, struct scope scope, struct expr *e)
{
    b->n_expanded += e != NULL;
    if (!e || e->kind == EXPR_LITERAL)
        return;
    if (e->kind == EXPR_NAME) {
        names_resolve(b, &scope, e);
        return;
    }
    binder_enter(b, e->place);
    if (e->query)
        resolve_subquery(b, e->query, scope.query, scope.arm);
    if (e->is_aggregate || e->is_window)
        enter_call(b, &scope, e);
    if (e->kind == EXPR_IN_ARRAY)
        check_array(b, scope.query, e->last);
    for (struct expr *x = e->first; x; x = x->next) {
        scope.takes_path = takes_path(e, x);
        resolve_expr(b, scope, x);
        if (e->kind == EXPR_OTHER || (e->kind == EXPR_CALL && !expr_calls(e, "COUNT")))
            predicates_mark(b, x, USE_COMPUTED);
        if (expr_calls(e, JSON_BUILDERS))
            assigned_keep_elements(b, x);
    }
    resolve_expr(b, scope, e->suffix);
    hints_check_expr(b, e);
    predicates_mark_words(b, e);
    if (e->kind >= EXPR_COMPARE)
        predicates_bind(b, e);
    coercions_choose(e);
    binder_leave(b);
}

static void resolve_condition(struct binder *b, struct scope scope, struct expr *e)
{
    resolve_expr(b, scope, e);
    if (!e)
        return;
    hints_check_condition(b, e);
    checks_note_type_tests(b, e);
}

/* ---- GROUP BY and ORDER BY ----------------------------------------------------------------- */

/* The item that a term names by its number or alias, or NULL. */
static struct item *find_term(struct binder *b, const struct arm *arm, const struct expr *e)
{
    if (e->kind != EXPR_LITERAL || e->value.type == DATUM_NULL)
        return names_find_alias(b, arm, e);
    if (e->word.len == 0)
        binder_fail(b, e->place,
                    "a constant neither sorts nor groups; a field has no quotes, or double ones");
    if (e->value.type != DATUM_INTEGER || e->value.integer < 1 ||
        (uint64_t)e->value.integer > arm->n_items)
        binder_fail(b, e->place, "there is no column %.*s: the query has %zu", LEXER_SHOW(e->word),
                    arm->n_items);
    return expr_arm_item(arm, (size_t)e->value.integer - 1);
}

/* The item whose field has the term's name, as in `SELECT c.name FROM o JOIN c ... ORDER BY name`.
 * In a compound query, also one that is written alike. */
static struct item *find_namesake(struct binder *b, const struct arm *arm, const struct expr *e,
                                  bool is_compound)
{
    bool is_name = e->kind == EXPR_NAME && parse_name_len(e->word) == e->word.len;
    struct slice path = is_name ? names_path_of(b, parse_unquoted(b, e->word)) : e->place;
    struct item *found = NULL;
    size_t n = 0;

    if (!is_compound && (!arm->sources || !arm->sources->next))
        return NULL;
    for (struct item *item = arm->items; item; item = item->next) {
        binder_step(b);
        if (is_compound && slice_equal(item->place, e->place))
            return item;
        if (is_name && slice_equal(item->path, path)) {
            found = item;
            n++;
        }
    }
    return n == 1 ? found : NULL;
}

static void resolve_terms(struct binder *b, struct scope scope, const struct expr *terms,
                          bool is_compound)
{
    scope.sees_aliases = scope.takes_path = true;
    for (const struct expr *term = terms ? terms->first : NULL; term; term = term->next) {
        struct expr *e = term->first->kind == EXPR_COLLATE ? term->first->first : term->first;
        struct item *item = NULL;

        for (const struct arm *arm = scope.arm; arm && !item;
             arm = is_compound ? arm->next : NULL) {
            item = find_term(b, arm, e);
            item = item ? item : find_namesake(b, arm, e, is_compound);
        }
        if (!item && is_compound)
            binder_fail(b, e->place, "a compound query is sorted by a column's name or number");
        if (!item) {
            resolve_expr(b, scope, e);
            continue;
        }
        if (!scope.takes_aggregates && (item->has_aggregate || item->is_stored))
            binder_fail(b, e->place, "GROUP BY takes expressions, not aggregates or *");
        *e = (struct expr){
            .kind = EXPR_ALIAS, .place = e->place, .before = "", .after = "", .item = item};
    }
}

/* ---- FROM ---------------------------------------------------------------------------------- */

/* In the first arm of a CTE its own name is that of a bucket, as in PostgreSQL. */
static void resolve_table(struct binder *b, struct source *s)
{
    for (const struct subquery *q = s->arm->query; q; q = q->parent) {
        struct cte *cte = find_cte(b, q, s->name);

        if (!cte)
            continue;
        if (!cte->query->is_begun)
            binder_fail(b, s->place, "%.*s is defined later in this WITH: move or rename it",
                        LEXER_SHOW(s->name));
        cte->reads_namesake |= !cte->query->has_columns;
        if (cte->query->is_resolved ||
            (cte->query->has_columns && (q->says_recursive || !cte->reads_namesake))) {
            b->n_expanded += cte->n_expanded;
            if (b->n_expanded > EXPANDED_MAX)
                binder_fail(b, s->place,
                            "the statement is too large, because each use of a WITH table is a "
                            "copy of its query");
            s->cte = cte;
            s->query = cte->query;
            s->is_recursion = !cte->query->is_resolved;
            return;
        }
    }
    native_add_table(b, s);
}

static struct item *function_items(struct binder *b)
{
    static const char *const names[] = {"key", "value",  "type",    "atom",
                                        "id",  "parent", "fullkey", "path"};
    const size_t n = sizeof(names) / sizeof(names[0]);
    struct item *items = binder_alloc(b, n * sizeof(*items));

    for (size_t i = 0; i < n; i++) {
        items[i].next = i + 1 < n ? &items[i + 1] : NULL;
        items[i].name = slice_str(names[i]);
        items[i].path = names_path_of(b, items[i].name);
    }
    return items;
}

static void resolve_source(struct binder *b, struct scope scope, struct source *s)
{
    struct slice name = s->alias.len > 0 ? s->alias : s->name;

    if (name.len > 0 && names_find_source(b, s->arm, name) != s)
        binder_fail(b, s->place, "both buckets are called %.*s: give this one an alias of its own",
                    LEXER_SHOW(name));
    if (s->function) {
        resolve_expr(b, scope, s->function);
        s->items = function_items(b);
    } else if (s->query) {
        resolve_subquery(b, s->query, scope.query, scope.query->outer);
    } else {
        resolve_table(b, s);
    }
    if (s->query) {
        s->query->n_uses++;
        s->items = s->query->arms->items;
    }
    if (s->use_index && !s->table)
        binder_fail(b, s->place, "only a bucket takes USE INDEX");
    s->is_resolved = true;
}

static void resolve_from(struct binder *b, struct scope scope)
{
    for (struct source *s = scope.arm->sources; s; s = s->next)
        resolve_source(b, scope, s);
    for (struct source *s = scope.arm->sources; s; s = s->next) {
        struct expr *partner;

        resolve_condition(b, scope, s->on);
        partner = predicates_key_partner(s);
        if (partner && s->join == JOIN_LEFT && partner->kind == EXPR_COLUMN)
            s->table->skips_sort_keys = true;
    }
}

/* ---- queries ------------------------------------------------------------------------------- */

static void resolve_item(struct binder *b, struct scope scope, struct item *item)
{
    bool is_name = item->expr->kind == EXPR_NAME;

    scope.item = item;
    scope.takes_path = scope.takes_aggregates = true;
    if (is_name)
        item->path = names_resolve(b, &scope, item->expr);
    else
        resolve_expr(b, scope, item->expr);
    if (b->options->target_offset > 0 && scope.query == b->top)
        predicates_mark_word(b, item->expr); /* SET city = Oslo */
    if (!item->has_alias)
        item->name = is_name && parse_name_len(item->place) == item->place.len
                         ? parse_unquoted(b, item->place)
                         : item->place;
    if (item->has_alias || !is_name)
        item->path = names_path_of(b, item->name);
    names_add_item(b, scope.arm, item);
}

static void resolve_arm(struct binder *b, struct arm *arm)
{
    struct scope scope = {.query = arm->query, .arm = arm};
    struct item *written = arm->items;

    arm->items = NULL;
    arm->is_grouped = arm->groups != NULL;
    resolve_from(b, scope);
    resolve_expr(b, scope, arm->rows);
    for (struct item *next; written; written = next) {
        next = written->next;
        if (written->expr)
            resolve_item(b, scope, written);
        else
            names_expand_star(b, arm, written);
    }
    if (arm->having && !arm->is_grouped)
        binder_fail(b, arm->having_place, "HAVING needs GROUP BY or an aggregate: use WHERE");
    resolve_condition(b, scope, arm->where);
    resolve_terms(b, scope, arm->groups, false);
    scope.takes_aggregates = true;
    resolve_expr(b, scope, arm->windows);
    scope.sees_aliases = true;
    resolve_condition(b, scope, arm->having);
}

/* Gives the items of the first arm the names of a CTE's column list. */
static void rename_items(struct binder *b, const struct subquery *q)
{
    const struct expr *name = q->columns->first;

    if (expr_count(q->columns) != q->arms->n_items)
        binder_fail(b, q->columns->place, "%zu columns are named, but the query has %zu",
                    expr_count(q->columns), q->arms->n_items);
    for (struct item *item = q->arms->items; item; item = item->next, name = name->next) {
        item->outer_name = name->word;
        item->path = names_path_of(b, name->word);
    }
}

static void merge_arm(struct binder *b, const struct subquery *q, const struct arm *arm)
{
    const struct item *own = arm->items;

    if (arm->n_items != q->arms->n_items)
        binder_fail(b, arm->place, "this has %zu columns, but the first SELECT has %zu",
                    arm->n_items, q->arms->n_items);
    for (struct item *item = q->arms->items; item; item = item->next, own = own->next) {
        item->is_field = (own == item || item->is_field) && expr_is_field(own->expr);
        item->is_key = (own == item || item->is_key) && expr_is_key(own->expr);
    }
}

void resolve_query(struct binder *b, struct subquery *q)
{
    binder_enter(b, q->arms->place);
    q->is_begun = true;
    for (struct cte *cte = q->ctes; cte; cte = cte->next) {
        size_t n_before = b->n_expanded++;

        if (find_cte(b, q, cte->name) != cte)
            binder_fail(b, cte->place, "%.*s is defined twice", LEXER_SHOW(cte->name));
        resolve_subquery(b, cte->query, q, q->outer);
        cte->n_expanded = b->n_expanded - n_before;
    }
    for (struct arm *arm = q->arms; arm; arm = arm->next) {
        resolve_arm(b, arm);
        merge_arm(b, q, arm);
        if (!arm->next)
            resolve_terms(b, (struct scope){.query = q, .arm = q->arms, .takes_aggregates = true},
                          q->orders, arm != q->arms);
        grouping_check(b, arm);
        if (q->columns && !q->has_columns)
            rename_items(b, q);
        q->has_columns = true;
    }
    resolve_expr(b, (struct scope){.query = q}, q->limit);
    q->is_resolved = true;
    binder_leave(b);
}
