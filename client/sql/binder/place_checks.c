/* place_checks: walks what SQLite is to compute, and gives each comparison and conversion a check.
 * See bound_checks.h.
 *
 * On the way down it works out which wrong values can do harm. In `DELETE ... WHERE a = b`, only a
 * wrong true deletes a record; under NOT, or in NOT EXISTS, a wrong false does.
 */
#include "client/sql/binder/passes.h"
#include "proto/base/time_text.h"
#include "proto/query/scalar.h"

#define TYPE_TESTS "TYPEOF JSON_TYPE JSON_VALID"
#define ARITHMETIC "+ - * /"
#define PARTIAL_CALLS "MOD POW POWER SQRT LN LOG LOG2 LOG10 ASIN ACOS ACOSH ATANH"

static void walk_query(struct binder *b, struct site at, const struct subquery *q);

unsigned checks_negated(unsigned harm)
{
    return (harm & HARM_NULL) | (harm & HARM_TRUE ? HARM_FALSE : 0) |
           (harm & HARM_FALSE ? HARM_TRUE : 0);
}

/* ---- conversions --------------------------------------------------------------------------- */

static bool is_integer(const struct expr *e)
{
    return e->kind == EXPR_LITERAL ? e->value.type == DATUM_INTEGER
                                   : expr_is_operator(e, CHECKS_INTEGER_OPERATORS);
}

static void convert(struct binder *b, const struct site *at, enum check_rule rule, struct expr *e)
{
    unsigned classes = checks_classes_of(e);
    bool is_number = classes == 1u << DATUM_REAL;

    if (classes == 0 || checks_is_cast(e) ||
        (rule == CHECK_TEXT      ? is_number || classes == 1u << DATUM_STRING
         : rule == CHECK_INTEGER ? is_integer(e)
                                 : is_number))
        return;
    checks_add(b, at, rule, e, NULL);
    checks_probe(b, at->arm, e, PROBE_SUBJECT, 0);
}

/* For a check that the result is null only if an operand is. */
static void probe_nulls(struct binder *b, const struct site *at, struct expr *e,
                        const struct expr *subject)
{
    for (struct expr *x = e->first; x; x = x->next) {
        if (x == subject || x->kind != EXPR_LITERAL || x->value.type == DATUM_NULL)
            checks_probe(b, at->arm, x, x == subject ? PROBE_SUBJECT : PROBE_PARTNER, 0);
    }
    checks_probe(b, at->arm, e, PROBE_RESULT, 0);
}

/* SQLite gives null for a division by zero, and outside the domain of a function. */
static void check_defined(struct binder *b, const struct site *at, struct expr *e)
{
    bool is_safe = e->last->kind == EXPR_LITERAL && datum_class(&e->last->value) == DATUM_REAL &&
                   datum_double(&e->last->value) != 0;

    if (!expr_calls(e, PARTIAL_CALLS) && (!expr_is_operator(e, "/ %") || is_safe))
        return;
    checks_add(b, at, CHECK_DEFINED, e->last, NULL);
    probe_nulls(b, at, e, e->last);
}

static void check_time(struct binder *b, const struct site *at, struct expr *call,
                       struct expr *time)
{
    const struct expr *unit = call->first;

    checks_add(b, at, CHECK_TIME, time, NULL)->unit =
        unit != time && unit->kind == EXPR_LITERAL && unit->value.type == DATUM_STRING
            ? (uint8_t)scalar_unit(unit->value.bytes)
            : SCALAR_NONE;
    probe_nulls(b, at, call, time);
}

static void probe_terms(struct binder *b, const struct site *at, struct expr *e)
{
    if (!expr_is_operator(e, ARITHMETIC) && (e->kind != EXPR_LITERAL || !is_integer(e)))
        checks_probe(b, at->arm, e, PROBE_SUBJECT, 0);
    for (struct expr *x = e->first; x && expr_is_operator(e, ARITHMETIC); x = x->next)
        probe_terms(b, at, x);
}

/* SQLite goes on with reals if integers overflow. One check covers a whole calculation, because a
 * probe for each step would nest a long sum too deeply. */
static void check_exact(struct binder *b, const struct site *at, struct expr *e)
{
    checks_add(b, at, CHECK_EXACT, e, NULL);
    probe_terms(b, at, e);
    checks_probe(b, at->arm, e, PROBE_RESULT, 0);
}

static void check_key(struct binder *b, const struct site *at, struct expr *e)
{
    bool is_traced = checks_may_be_sought(at, e);

    checks_add(b, at, CHECK_KEY, e, NULL)->is_per_record &= !is_traced;
    if (!is_traced)
        checks_probe(b, at->arm, e, PROBE_SUBJECT, 0);
    else if (e->field)
        checks_probe_field(b, e->field, !e->source->table->is_grouped, PROBE_SUBJECT);
    else
        checks_trace(b, at->arm, e, PROBE_SUBJECT);
}

static void check_array(struct binder *b, struct site at, struct expr *e)
{
    struct bound_check *c;

    checks_add(b, &at, CHECK_TEST, e->last, NULL)->classes = 1u << DATUM_ARRAY;
    checks_probe(b, at.arm, e->last, PROBE_SUBJECT, 0);
    at.harm = e->is_negated ? checks_negated(at.harm) : at.harm;
    c = checks_add(b, &at, CHECK_COMPARE, e->first, e->last);
    c->is_pair = c->is_of_elements = true;
    checks_probe(b, at.arm, e->first, PROBE_SUBJECT, 0);
    checks_probe(b, at.arm, e->last, PROBE_PARTNER, TIME_EQUAL);
}

/* An aggregate compares only the values of one group. */
static void check_extreme(struct binder *b, const struct site *at, struct expr *call)
{
    size_t n_before = b->bound->n_checks;

    checks_sort(b, at, call->first, NULL);
    if (b->bound->n_checks == n_before || !call->is_aggregate || expr_has_collation(b, call->first))
        return;
    checks_probe(b, at->arm, call, PROBE_RESULT, 0);
    if (at->arm->group_end)
        checks_probe(b, at->arm, at->arm->group_end, PROBE_GROUP, 0);
}

/* For CASE, min and max, where any outcome of a comparison may give any value. */
static void check_choice(struct binder *b, struct site at, struct expr *e)
{
    at.harm = HARM_ALL;
    checks_compare(b, at, e);
}

/* The arguments that a constant format prints as numbers. A `*` takes one too. */
static void check_format(struct binder *b, const struct site *at, const struct expr *format)
{
    struct expr *x = format ? format->next : NULL;

    if (!x || format->kind != EXPR_LITERAL || format->value.type != DATUM_STRING)
        return;
    for (size_t i = 0, n_open = 0; x && i < format->value.bytes.len; i++) {
        char c = (char)format->value.bytes.data[i];

        if (!n_open || c == '%' || c == 'n') {
            n_open = !n_open && c == '%';
        } else if (c && !strchr("-+ #!,.0123456789l", c)) {
            if (strchr("diuoxXfeEgG*", c))
                convert(b, at, CHECK_NUMBER, x);
            n_open = c == '*';
            x = x->next;
        }
    }
}

static bool takes_number(const struct expr *call, const struct expr *argument)
{
    return expr_calls(call, CHECKS_NUMBER_CALLS " CHAR ZEROBLOB RANDOMBLOB NTILE") ||
           (argument != call->first && expr_calls(call, "SUBSTR SUBSTRING")) ||
           (argument == call->first->next && expr_calls(call, "LAG LEAD"));
}

static void check_call(struct binder *b, const struct site *at, struct expr *e)
{
    if (expr_calls(e, "SUM AVG"))
        convert(b, at, CHECK_SUM, e->first);
    else if (expr_calls(e, "PRINTF FORMAT"))
        check_format(b, at, e->first);
    else if (expr_calls(e, "IIF IF"))
        convert(b, at, CHECK_CONDITION, e->first);
    else if (expr_calls(e, "MIN MAX") && e->first == e->last)
        check_extreme(b, at, e);
    else if (expr_calls(e, "MIN MAX"))
        check_choice(b, *at, e);
    for (struct expr *x = e->first; x; x = x->next) {
        /* The edited text of a whole value is stored as it is, and so stays JSON. */
        bool is_whole = x->field && x->field->path.len == 1;

        if (times_is_argument(e, x))
            check_time(b, at, e, x);
        else if (takes_number(e, x))
            convert(b, at, CHECK_NUMBER, x);
        else if (at->is_assigned && !is_whole && expr_calls(e, CHECKS_TEXT_CALLS))
            convert(b, at, CHECK_TEXT, x);
    }
}

static bool is_condition_of(const struct expr *e, const struct expr *x)
{
    if (e->kind == EXPR_AND || e->kind == EXPR_OR || e->kind == EXPR_NOT)
        return true;
    if (e->kind != EXPR_OTHER)
        return strcmp(x->before, " FILTER (WHERE ") == 0;
    if (strcmp(e->first->before, "CASE WHEN ") == 0)
        return x == e->first || strcmp(x->before, " WHEN ") == 0;
    return x == e->first && expr_word_is_among(slice_str(e->last->after), "TRUE FALSE");
}

static void check_operand(struct binder *b, const struct site *at, struct expr *x)
{
    const struct expr *e = at->whole;

    if (expr_is_operator(e, CHECKS_INTEGER_OPERATORS))
        convert(b, at, CHECK_INTEGER, x);
    else if (expr_is_operator(e, CHECKS_OPERATORS))
        convert(b, at, CHECK_NUMBER, x);
    else if (expr_is_operator(e, "||") && at->is_assigned)
        convert(b, at, CHECK_TEXT, x);
    else if (is_condition_of(e, x))
        convert(b, &(struct site){.whole = x, .arm = at->arm, .harm = HARM_ALL}, CHECK_CONDITION,
                x);
    else if (x->kind == EXPR_KEY)
        check_key(b, at, x->first);
}

static void check_expr(struct binder *b, const struct site *at, struct expr *e)
{
    for (struct expr *x = e->first; x; x = x->next)
        check_operand(b, at, x);
    if (at->is_assigned && !at->is_term && expr_is_operator(e, ARITHMETIC))
        check_exact(b, at, e);
    if (e->kind == EXPR_CALL) {
        check_call(b, at, e);
    } else if (e->kind == EXPR_IN_ARRAY) {
        check_array(b, *at, e);
    } else if (e->kind == EXPR_IN_QUERY && expr_is_key(e->first)) {
        checks_add(b, at, CHECK_KEY, e->last->query->arms->items->expr, NULL)->is_per_record =
            false;
        checks_probe_items(b, e->last->query, 0, PROBE_SUBJECT);
    } else if (e->kind == EXPR_OTHER && e->first && strcmp(e->first->before, "CASE ") == 0) {
        check_choice(b, *at, e);
    } else if (e->kind >= EXPR_COMPARE ? e->kind != EXPR_IS_NULL
                                       : e->kind == EXPR_OTHER && coercions_compares(e, e->first)) {
        checks_compare(b, *at, e);
    }
    if (at->is_stored)
        check_defined(b, at, e);
}

/* ---- type tests ---------------------------------------------------------------------------- */

static bool tests_type(const struct expr *e)
{
    bool is_found = expr_calls(e, TYPE_TESTS);

    for (const struct expr *x = e->first; x && !is_found; x = x->next)
        is_found = tests_type(x);
    return is_found;
}

/* As json_type does for a text that is not JSON, unless an earlier operand leaves that out. */
static bool may_fail(const struct expr *e)
{
    bool is_found = e->query || e->kind == EXPR_ARROW ||
                    (e->kind == EXPR_CALL && slice_begins(e->word, slice_str("json")) &&
                     !expr_calls(e, "JSON_VALID"));

    for (const struct expr *x = e->first; x && !is_found; x = x->next)
        is_found = may_fail(x);
    return is_found;
}

void checks_note_type_tests(struct binder *b, struct expr *e)
{
    for (struct expr *x = e->first; x; x = x->next) {
        if (expr_calls(e, TYPE_TESTS))
            predicates_mark(b, x, USE_TYPE_TESTED);
        else
            checks_note_type_tests(b, x);
    }
}

/* SQLite stops at the first operand of AND or OR that decides it. */
static void put_type_tests_first(struct expr *e)
{
    const char *sign = e->last->before;
    struct expr *rest = e->first, *later = NULL, **end = &later;

    e->first = e->last = NULL;
    while (rest) {
        struct expr *x = rest;

        rest = x->next;
        x->next = NULL;
        if (tests_type(x) && (!later || !may_fail(x))) {
            expr_add(e, e->first ? sign : "", x);
        } else {
            *end = x;
            end = &x->next;
        }
    }
    for (; later; later = rest) {
        rest = later->next;
        expr_add(e, e->first ? sign : "", later);
    }
}

/* ---- the walk ------------------------------------------------------------------------------ */

/* A field in SET that no record has is misspelt, unless a dot says otherwise. */
static void note_assigned(struct binder *b, const struct site *at, const struct expr *e)
{
    if (at->is_assigned && e->kind == EXPR_COLUMN && e->field && e->field->path.len > 1 &&
        !slice_begins(e->word, slice_str(".")))
        native_list_field(b, &e->source->table->assigned, e->field)->column = at->column;
    for (const struct expr *x = e->first; x && at->is_assigned && (e->field || e->is_pushed);
         x = x->next)
        note_assigned(b, at, x); /* the walk leaves out what the nodes compute */
}

static bool reads_time(const struct expr *e)
{
    bool is_found = false;

    for (const struct expr *x = e->first; x && e->kind == EXPR_CALL; x = x->next)
        is_found |= times_is_argument(e, x);
    return is_found;
}

/* True if the null of an unreadable time in this operand can make `e` null, but nothing else. */
static bool passes_null(const struct expr *e, const struct expr *x)
{
    return ((e->kind >= EXPR_COMPARE && e->kind <= EXPR_IN_LIST) ||
            expr_is_operator(e, CHECKS_OPERATORS)) &&
           (reads_time(x) || expr_is_operator(x, CHECKS_OPERATORS));
}

/* True if a null in this operand becomes the value of `e`, or a part of it. */
static bool keeps_null(const struct expr *e, const struct expr *x)
{
    if (expr_calls(e, "COALESCE IFNULL"))
        return x == e->last;
    return assigned_passes_on(e, x) || expr_is_operator(e, "|| " CHECKS_OPERATORS) ||
           expr_calls(e, CHECKS_NUMBER_CALLS " " CHECKS_TEXT_CALLS " MIN MAX") ||
           slice_begins(slice_str(e->after), slice_str(" AS "));
}

/* Where an operand of the site's expression stands. */
static struct site site_of(struct site at, const struct expr *x)
{
    const struct expr *e = at.whole;
    bool is_logic = e->kind == EXPR_AND || e->kind == EXPR_OR;
    bool is_case = e->kind == EXPR_OTHER && strcmp(e->after, " END") == 0;
    bool asks_for_rows =
        x->query && ((e->kind == EXPR_IN_QUERY && x == e->last) || strstr(x->before, "EXISTS"));

    if (e->kind == EXPR_NOT || (asks_for_rows && e->is_negated))
        at.harm = checks_negated(at.harm);
    else if (passes_null(e, x))
        at.harm |= HARM_TRUE | HARM_FALSE;
    else if (!is_logic && !asks_for_rows)
        at.harm = HARM_ALL;
    if (x->query && !asks_for_rows) /* any other row may give it any value */
        at.harm = HARM_ALL;
    if (asks_for_rows) /* a row is missing for a false as for a null */
        at.harm |= at.harm & (HARM_FALSE | HARM_NULL) ? HARM_FALSE | HARM_NULL : 0;
    if (!is_logic && !is_case)
        at.alternatives = NULL;
    else if (!at.alternatives && e->kind != EXPR_AND)
        at.alternatives = e;
    at.is_conjunct &= is_logic;
    at.is_stored = at.is_stored && keeps_null(e, x);
    at.is_term = expr_is_operator(e, ARITHMETIC);
    at.is_negated = e->kind == EXPR_NOT || (is_logic && at.is_negated);
    return at;
}

static void walk(struct binder *b, struct site at, struct expr *e)
{
    if (!e)
        return;
    note_assigned(b, &at, e);
    checks_digits(b, &at, e);
    if (e->is_pushed || e->field ||
        (!at.is_assigned && expr_is_constant(e) && !times_has_unreadable(b, e)))
        return;
    binder_enter(b, e->place);
    at.whole = e;
    if (e->kind == EXPR_AND || e->kind == EXPR_OR)
        put_type_tests_first(e);
    if (e->query)
        walk_query(b, at, e->query);
    for (struct expr *x = e->first; x; x = x->next)
        walk(b, site_of(at, x), x);
    walk(b, (struct site){.arm = at.arm, .harm = HARM_ALL, .is_per_record = at.is_per_record},
         e->suffix);
    if (e->first && e->kind == EXPR_TERM)
        checks_sort(b, &at, e->first->kind == EXPR_COLLATE ? e->first->first : e->first, NULL);
    else if (e->first)
        check_expr(b, &at, e);
    binder_leave(b);
}

static bool has_late_condition(const struct subquery *q)
{
    bool is_found = false;

    for (const struct arm *arm = q ? q->arms : NULL; arm; arm = arm->next) {
        for (const struct source *s = arm->sources; s; s = s->next)
            is_found |= arm->where && s->is_correlated;
    }
    return is_found;
}

/* SQLite merges a derived table's conditions with those around it, and tests those with a
 * correlated subquery last. The outer ones must wait too, or probes would see dropped rows. A bare
 * field has no probe, and stays fit for lookups. */
static void delay_columns(struct binder *b, const struct arm *arm, struct expr *e)
{
    e->is_late = e->kind == EXPR_COLUMN && e->source->arm == arm && !e->source->is_recursion &&
                 has_late_condition(e->source->query) && (e->probe || !e->item->is_field) &&
                 !expr_has_collation(b, e);
    for (struct expr *x = e->first; x; x = x->next)
        delay_columns(b, arm, x);
}

static void walk_condition(struct binder *b, struct site at, struct expr *e)
{
    at.is_conjunct = true;
    at.whole = e;
    if (!e)
        return;
    at.harm = e->query ? HARM_ALL : at.harm;
    walk(b, at, e);
    if (!expr_is_constant(e))
        convert(b, &at, CHECK_CONDITION, e);
    delay_columns(b, at.arm, e);
}

/* True if a row that meets its conditions can only add to the rows of its query. */
static bool only_filters(const struct arm *arm)
{
    const struct subquery *q = arm->query;
    bool is_plain = !arm->is_grouped && !arm->has_window && !q->limit;

    for (const struct arm *a = q->arms; a; a = a->next)
        is_plain &= !strstr(a->before, "EXCEPT");
    for (const struct source *s = arm->sources; s; s = s->next)
        is_plain &= s->join == JOIN_INNER;
    return is_plain;
}

static void walk_arm(struct binder *b, struct site at, const struct arm *arm)
{
    struct site value = {
        .arm = arm, .harm = HARM_ALL, .is_assigned = at.is_assigned, .column = at.column};
    struct site filter = value;

    filter.harm = only_filters(arm) ? at.harm : HARM_ALL;

    for (const struct item *item = arm->items; item; item = item->next) {
        struct site own = value;

        own.margin = arm->having || arm->query->arms->next ? 0 : at.margin;
        own.is_per_record = b->options->target_offset > 0 && arm->query->names_top;
        if (arm == b->top->arms && b->options->target_offset > 0)
            own = (struct site){.arm = arm,
                                .harm = HARM_ALL,
                                .is_assigned = true,
                                .is_stored = true,
                                .column = item->index};
        walk(b, own, item->expr);
    }
    for (const struct source *s = arm->sources; s; s = s->next) {
        if (s->cte)
            s->cte->harm |= s->query->arms->next ? HARM_ALL : filter.harm; /* it may recur */
        else if (s->query)
            walk_query(b, filter, s->query);
        if (s->table)
            s->table->has_harmful_skips = filter.harm & HARM_NULL;
        walk(b, value, s->function);
        walk_condition(b, filter, s->on);
    }
    walk_condition(b, filter, arm->where);
    for (const struct expr *term = arm->groups ? arm->groups->first : NULL; term; term = term->next)
        walk(b, value, term->first);
    walk_condition(b, filter, arm->having);
    walk(b, value, arm->windows);
    walk(b, value, arm->rows);
    if (strstr(arm->before, "INTERSECT") || strstr(arm->before, "EXCEPT"))
        checks_set_operation(b, &value, arm);
}

/* The last comes first, since it may use those before it. */
static void walk_ctes(struct binder *b, const struct cte *ctes)
{
    for (const struct cte *done = NULL, *cte; done != ctes; done = cte) {
        for (cte = ctes; cte->next != done; cte = cte->next)
            continue;
        walk_query(b, (struct site){.harm = cte->harm}, cte->query);
    }
}

static void walk_query(struct binder *b, struct site at, const struct subquery *q)
{
    struct site value = {.arm = q->arms, .harm = HARM_ALL};

    binder_enter(b, q->arms->place);
    for (const struct arm *arm = q->arms; arm; arm = arm->next)
        walk_arm(b, at, arm);
    for (struct expr *term = q->orders ? q->orders->first : NULL; term; term = term->next) {
        value.whole = term;
        if (q->arms->next)
            checks_sort(b, &value, term->first->first ? term->first->first : term->first, q);
        else
            walk(b, value, term);
    }
    walk_ctes(b, q->ctes);
    binder_leave(b);
}

void checks_place(struct binder *b)
{
    for (struct arm *arm = b->arms; arm; arm = arm->next_of_all) {
        if (!arm->having)
            continue;
        arm->group_end = expr_new(b, EXPR_LITERAL, arm->having_place);
        arm->group_end->value = datum_integer(1);
    }
    walk_query(b, (struct site){.harm = HARM_TRUE}, b->top);
}
