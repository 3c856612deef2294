/* check_digits: finds where a statement may use a number that has more digits than a double keeps.
 * See passes.h.
 *
 * SQLite's JSON functions round such a number. Their results get a check, which also sees the JSON.
 * Fields are rounded before SQLite or a node's condition sees them. So an UPDATE or DELETE lists
 * those that it compares, and ../engine/refuse.c looks at their digits in each selected record.
 * Where SQLite calculates with them, a check tells whether the result came close to its bound.
 */
#include "client/sql/binder/passes.h"

static bool is_comparison(const struct expr *e)
{
    return e && e->kind >= EXPR_COMPARE && e->kind <= EXPR_IN_LIST;
}

/* It asks for the rounding, or does not look at the digits. */
static bool accepts_rounding(const struct expr *e)
{
    return e && (strcmp(e->after, " AS REAL)") == 0 || e->kind == EXPR_IS_NULL ||
                 e->kind == EXPR_LIKE || expr_calls(e, "ROUND TYPEOF JSON_TYPE JSON_VALID COUNT"));
}

static const struct decimal_list *numbers_of(struct binder *b, const struct expr *comparison)
{
    const struct decimal_list *list = NULL;

    for (const struct expr *x = comparison->first; x; x = x->next) {
        struct decimal_list *more;

        if (x->kind != EXPR_LITERAL || datum_class(&x->value) != DATUM_REAL)
            continue;
        more = binder_check(b, arena_alloc(&b->bound->arena, sizeof(*more)));
        *more = (struct decimal_list){list, x->value};
        list = more;
    }
    return list;
}

/* ---- JSON functions ------------------------------------------------------------------------ */

/* The JSON from which the expression takes a value, or NULL. */
static struct expr *json_of(struct expr *e)
{
    struct expr *x = e->first;

    if (expr_is_element(e))
        return e->source->function->first;
    if (expr_is_extraction(e))
        return x;
    if (!names_is_extract(e))
        return NULL;
    while (x->next != e->last)
        x = x->next;
    return x;
}

static void check_json(struct binder *b, struct site at, const struct expr *parent, struct expr *e)
{
    bool has_only_constants = is_comparison(parent);
    const struct decimal_list *numbers = NULL;
    struct expr *json = json_of(e);
    struct bound_check *c;

    /* A member of it has its own check. */
    if (!json || accepts_rounding(parent) || (parent && names_is_extract(parent)))
        return;
    for (const struct expr *x = parent ? parent->first : NULL; x; x = x->next) {
        has_only_constants &= x == e || x->kind == EXPR_LITERAL;
        if (e->kind == EXPR_COLUMN && checks_is_cast(x) &&
            (parent->kind == EXPR_IN_QUERY || coercions_compares(parent, x)))
            return; /* with a probe, the column would take on the affinity of the CAST */
    }
    if (has_only_constants && !(numbers = numbers_of(b, parent)))
        return;
    at.whole = e;
    c = checks_add(b, &at, CHECK_DIGITS, e, NULL);
    c->numbers = numbers;
    c->is_of_elements = e->kind == EXPR_COLUMN;
    checks_probe(b, at.arm, json, PROBE_SUBJECT, 0);
    c->is_per_record |= b->bound->probes[json->probe - 1].is_per_record;
    checks_probe(b, at.arm, e, PROBE_RESULT, 0);
}

/* ---- the fields of an UPDATE or DELETE ----------------------------------------------------- */

static bool is_field(const struct expr *e)
{
    return e->kind == EXPR_COLUMN && e->field && e->field->path.len > 0 &&
           path_root(e->field->path) == PATH_VALUE;
}

/* A comparison whose operands are all known for a selected record. */
static bool is_of_record(const struct expr *e)
{
    bool is_known = is_comparison(e), has_field = false;

    for (const struct expr *x = is_known ? e->first : NULL; x; x = x->next) {
        is_known &= x->kind == EXPR_LITERAL || (is_field(x) && x->source->table->is_target);
        has_field |= is_field(x);
    }
    return is_known && has_field;
}

static struct bound_guess *list_field(struct binder *b, const struct expr *e)
{
    return native_list_field(b, &e->source->table->compared, e->field);
}

static void list_operands(struct binder *b, const struct expr *e)
{
    const struct decimal_list *numbers = numbers_of(b, e);
    bool has_long = false;
    size_t n = 0;

    for (const struct decimal_list *x = numbers; x; x = x->next)
        has_long |= decimal_is_long(&x->number);
    for (const struct expr *x = e->first; x; x = x->next) {
        struct bound_guess *g = is_field(x) ? list_field(b, x) : NULL;

        if (!g)
            continue;
        g->numbers = numbers;
        g->has_long_number = has_long;
        g->n_partners = n++;
    }
}

/* Rounding can make two numbers equal, but never turns their order around. */
static bool can_do_harm(const struct expr *e, unsigned harm)
{
    const char *sign = e->kind == EXPR_COMPARE ? e->last->before : "=";

    return harm & (strchr(sign, '=') && !strchr(sign, '!') ? HARM_TRUE : HARM_FALSE) ||
           e->is_negated;
}

static void list_computed(struct binder *b, const struct site *at, const struct expr *e)
{
    struct bound_guess *g = list_field(b, e);

    g->is_computed = true;
    g->margin = at->margin;
}

/* True if the error of its value stays tiny beside the terms of the comparison above it. A
 * difference loses digits, so it must not be scaled afterwards. */
static bool keeps_margin(const struct expr *parent, const struct expr *e)
{
    if (expr_is_operator(e, "+ -") && e->first != e->last)
        return is_comparison(parent) ||
               (parent && expr_is_operator(parent, "+ -") && parent->first != parent->last);
    return is_field(e) || e->kind == EXPR_QUERY || expr_is_operator(e, "+ - * /") ||
           expr_calls(e, "ABS COALESCE IFNULL MIN MAX SUM AVG TOTAL");
}

static void probe_terms(struct binder *b, const struct site *at, const struct expr *sum)
{
    for (struct expr *x = sum->first; x && expr_is_operator(sum, "+ -"); x = x->next) {
        if (!expr_is_operator(x, "+ -"))
            checks_probe(b, at->arm, x, PROBE_RESULT, 0);
        probe_terms(b, at, x);
    }
}

/* Returns the comparison's margin. An equality has none, and SQLite may look up rows by it. */
static size_t check_margin(struct binder *b, struct site at, struct expr *e)
{
    bool can_probe = e->kind == EXPR_BETWEEN ||
                     (e->kind == EXPR_COMPARE && strpbrk(e->last->before, "<>!") != NULL);

    for (struct expr *x = e->first; x; x = x->next)
        can_probe &= x->kind != EXPR_OPAQUE && !checks_is_cast(x) && !expr_has_collation(b, x) &&
                     (!x->query || x->query->arms->n_items == 1);
    if (!can_probe || e->is_test || is_of_record(e) || expr_is_constant(e))
        return 0;
    at.whole = e;
    checks_add(b, &at, CHECK_MARGIN, e->first, NULL)->is_pair = e->kind == EXPR_COMPARE;
    for (struct expr *x = e->first; x; x = x->next) {
        checks_probe(b, at.arm, x, x == e->first ? PROBE_SUBJECT : PROBE_PARTNER, 0);
        probe_terms(b, &at, x);
    }
    return b->bound->n_checks;
}

static void note_comparison(struct binder *b, const struct site *at, const struct expr *e)
{
    if (is_of_record(e)) {
        list_operands(b, e);
        return;
    }
    for (const struct expr *x = e->first; x && can_do_harm(e, at->harm); x = x->next) {
        if (is_field(x) && !e->is_test)
            list_computed(b, at, x);
        if (x->kind == EXPR_LITERAL && x->value.is_rounded && at->margin)
            b->bound->checks[at->margin - 1].has_long_constant = true;
        else if (x->kind == EXPR_LITERAL && x->value.is_rounded)
            binder_fail(b, x->place,
                        "this number has more digits than a double keeps, so others may equal it. "
                        "Compare it directly with a field of the bucket that is changed");
    }
}

/* The walk leaves out what the nodes compute. */
static void note_pushed(struct binder *b, const struct expr *e)
{
    if (is_comparison(e))
        note_comparison(b, &(struct site){.harm = HARM_ALL}, e);
    for (const struct expr *x = e->first; x && !e->is_test; x = x->next)
        note_pushed(b, x);
}

void checks_digits(struct binder *b, struct site *at, struct expr *e)
{
    const struct expr *parent = at->whole == e ? NULL : at->whole;

    if (!e->is_pushed && (at->is_assigned || !expr_is_constant(e)))
        check_json(b, *at, parent, e);
    if (b->options->target_offset == 0)
        return;
    if (is_comparison(e))
        at->margin = check_margin(b, *at, e);
    else if (!keeps_margin(parent, e))
        at->margin = 0;
    if (e->is_pushed)
        note_pushed(b, e);
    else if (is_comparison(e))
        note_comparison(b, at, e);
    else if (is_field(e) && !at->is_assigned && !is_comparison(parent) && !accepts_rounding(parent))
        list_computed(b, at, e);
}
