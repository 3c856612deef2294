/* emit_expr: writes an expression for SQLite, with the functions of client/sql/functions.h. See
 * passes.h. */
#include <math.h>
#include <stdio.h>

#include "client/sql/binder/passes.h"
#include "proto/base/array.h"
#include "proto/base/c_string.h"

#define JSON_RESULTS                                                                               \
    "JSON JSON_ARRAY JSON_OBJECT JSON_EXTRACT JSON_SET JSON_INSERT JSON_REPLACE JSON_REMOVE "      \
    "JSON_PATCH JSON_GROUP_ARRAY JSON_GROUP_OBJECT"

/* With 18 digits, since SQLite may round the shortest form to a neighbour. */
static void emit_real(struct binder *b, double real)
{
    char text[48];

    snprintf(text, sizeof(text), "%+.17e", real);
    binder_put_slice(b, slice_of(text, 2));
    binder_put(b, "."); /* the locale may have another point */
    binder_put(b, strrchr(text, 'e') - 17);
}

static void emit_literal(struct binder *b, const struct expr *e)
{
    const struct datum *d = &e->value;
    char digits[3];

    if (d->type == DATUM_WIDE && b->options->target_offset > 0)
        binder_fail(b, e->place,
                    "SQLite would round this integer: `quoit patch` stores it exactly");
    if (d->type == DATUM_BOOLEAN) {
        binder_put(b, d->boolean ? "x'31'" : "x'30'");
    } else if (d->type == DATUM_REAL && isfinite(d->real)) {
        emit_real(b, d->real);
    } else if (d->type == DATUM_STRING && d->bytes.len && memchr(d->bytes.data, 0, d->bytes.len)) {
        binder_put(b, "(x'");
        for (size_t i = 0; i < d->bytes.len; i++) {
            c_string_hex(d->bytes.data + i, 1, digits);
            binder_put(b, digits);
        }
        binder_put(b, "' || '')");
    } else {
        native_put_literal(b, e);
    }
    binder_put(b, e->after);
}

static void emit_column(struct binder *b, const struct expr *e, bool is_key)
{
    binder_put_number(b, "s", e->source->id);
    if (e->field) {
        binder_put_number(b, ".c", native_column(b, e->source, e->field, is_key));
    } else if (e->source->query) {
        binder_put_number(b, is_key ? ".k" : ".c", e->item->index);
    } else {
        binder_put(b, ".");
        binder_put_slice(b, e->item->name);
    }
}

/* json_each gives 1 for true, and text for an array or object. */
static void emit_element(struct binder *b, const struct expr *e)
{
    binder_put_number(b, "CASE s", e->source->id);
    binder_put(b, ".type WHEN 'true' THEN x'31' WHEN 'false' THEN x'30' ELSE quoit_from_json(");
    emit_column(b, e, false);
    binder_put(b, ") END");
}

/* SQLite looks up and indexes only columns, not the results of functions. */
static bool has_key_column(const struct expr *e)
{
    return e->kind == EXPR_COLUMN && (e->field ? !e->source->table->is_grouped
                                               : e->source->query && !e->source->is_recursion);
}

/* SQLite's own errors are about calls. */
static void note_place(struct binder *b, const struct expr *e)
{
    struct bound_statement *s = b->bound;

    s->places =
        binder_check(b, array_grow(s->places, &b->places_cap, s->n_places + 1, sizeof(*s->places)));
    s->places[s->n_places++] = (struct bound_place){
        b->out.len, (size_t)(e->place.data - b->lexer.text.data), e->place.len};
}

static void emit_call(struct binder *b, const struct expr *e)
{
    const char *around = expr_calls(e, JSON_RESULTS) ? "quoit_from_json(" : "";
    const char *before = "", *after = "";

    if (slice_begins(e->word, slice_str("json"))) {
        before = "quoit_to_json(";
        after = ")";
    } else if (expr_calls(e, "MIN MAX") && expr_count(e) == 1 && !expr_has_collation(b, e->first)) {
        around = "quoit_unrank(";
        before = "quoit_rank(";
        after = expr_calls(e, "MIN") ? ", 0)" : ", 1)";
    }
    binder_put(b, around);
    note_place(b, e);
    binder_put_slice(b, e->word);
    binder_put(b, e->is_distinct ? "(DISTINCT " : "(");
    for (struct expr *x = e->first; x; x = x->next) {
        binder_put(b, x->before);
        if (times_is_argument(e, x) && !expr_calls(e, "DATE_TRUNC"))
            times_emit_argument(b, e, x);
        else
            emit_between(b, before, x, after);
    }
    binder_put(b, ")");
    emit_between(b, "", e->suffix, "");
    binder_put(b, around[0] ? ")" : "");
}

static void emit_arrow(struct binder *b, const struct expr *e)
{
    emit_between(
        b, strstr(e->last->before, ">>") ? "(quoit_to_json(" : "quoit_from_json(quoit_to_json(",
        e->first, ")");
    emit_between(b, e->last->before, e->last, ")");
}

/* json_extract and ->> give 1 for true. */
static void emit_extraction(struct binder *b, const struct expr *e)
{
    emit_again(b, "CASE quoit_to_json(", e->first, ")");
    emit_again(b, " -> (", e->last, ") WHEN 'true' THEN x'31' WHEN 'false' THEN x'30' ELSE ");
    (e->kind == EXPR_CALL ? emit_call : emit_arrow)(b, e);
    binder_put(b, " END");
}

/* A plus keeps `(a, b) IN` from the virtual table, which would get it without its collations. */
static void emit_operands(struct binder *b, const struct expr *e)
{
    bool is_row_in =
        (e->kind == EXPR_IN_LIST || e->kind == EXPR_IN_QUERY) && e->first->kind == EXPR_OPAQUE;

    binder_put(b, is_row_in ? "+(" : "");
    for (struct expr *x = e->first; x; x = x->next)
        emit_between(b, x->before, x, "");
    binder_put(b, e->after);
    binder_put(b, is_row_in ? ")" : "");
}

static void emit_bare(struct binder *b, struct expr *e)
{
    if (e->is_pushed) {
        binder_put(b, "1");
    } else if (e->keeps_type && expr_is_element(e)) {
        emit_element(b, e);
    } else if (e->keeps_type && b->options->target_offset > 0 && expr_is_extraction(e)) {
        emit_extraction(b, e);
    } else if (e->field || e->kind == EXPR_COLUMN) {
        emit_column(b, e, false);
    } else if (e->kind == EXPR_KEY && has_key_column(e->first) && !e->first->probe) {
        emit_column(b, e->first, true);
    } else if (e->is_test && e->kind < EXPR_LIKE) {
        binder_put_number(b, "quoit_test(", native_add_test(b, e));
        emit_between(b, ", ", e->first, ")");
    } else if (e->kind == EXPR_LITERAL) {
        emit_literal(b, e);
    } else if (e->kind == EXPR_ALIAS) {
        emit_between(b, "(", e->item->expr, ")");
    } else if (e->kind == EXPR_QUERY) {
        emit_query(b, e->query);
    } else if (e->kind == EXPR_CALL) {
        emit_call(b, e);
    } else if (e->kind == EXPR_ARROW) {
        emit_arrow(b, e);
    } else if (e->kind == EXPR_IN_ARRAY) {
        emit_between(b, e->is_negated ? "(NOT quoit_contains(" : "(quoit_contains(", e->last, "");
        emit_between(b, ", ", e->first, "))");
    } else {
        emit_operands(b, e);
    }
}

static bool makes_blob(const struct expr *e)
{
    return (e->kind == EXPR_OPAQUE && (e->after[0] | 0x20) == 'x' && e->after[1] == '\'') ||
           strcmp(e->after, " AS BLOB)") == 0 || expr_calls(e, "UNHEX RANDOMBLOB");
}

/* A user's BLOB must not pass for one of those in value.h. */
static void emit_checked(struct binder *b, struct expr *e)
{
    bool is_checked = makes_blob(e) && !e->is_bytes;

    if (e->first &&
        (expr_calls(e, "HEX LENGTH OCTET_LENGTH QUOTE") || strcmp(e->after, " AS TEXT)") == 0))
        e->first->is_bytes = true;
    binder_put(b, is_checked ? "quoit_bytes(" : "");
    emit_bare(b, e);
    binder_put(b, is_checked ? ")" : "");
}

static void emit_coerced(struct binder *b, struct expr *e)
{
    /* The value stands twice, between these. */
    static const char *const forms[][3] = {
        [COERCE_TRUTH] = {"CASE (", ") WHEN x'31' THEN 1 WHEN x'30' THEN 0 ELSE (", ") END"},
        [COERCE_TIME] = {"coalesce(date_trunc('second', ", "), ", ")"}};

    if (e->coercion == COERCE_NOTHING) {
        emit_checked(b, e);
        return;
    }
    for (size_t i = 0; i < 2; i++) {
        binder_put(b, forms[e->coercion][i]);
        emit_checked(b, e);
    }
    binder_put(b, forms[e->coercion][2]);
}

void emit_again(struct binder *b, const char *before, struct expr *e, const char *after)
{
    binder_enter(b, e->place);
    binder_put(b, before);
    binder_put(b, e->has_parentheses ? "(" : "");
    emit_coerced(b, e);
    binder_put(b, e->has_parentheses ? ")" : "");
    binder_put(b, after);
    binder_leave(b);
}

void emit_between(struct binder *b, const char *before, struct expr *e, const char *after)
{
    if (!e)
        return;
    binder_put(b, before);
    if (e->indexed_by) {
        binder_put_number(b, "s", e->indexed_by->id);
        binder_put(b, ".e");
        binder_put(b, after);
        return;
    }
    binder_put(b, e->is_late ? "(SELECT " : "");
    emit_again(b, e->probe ? "quoit_check(" : "", e, "");
    if (e->probe) {
        binder_put_number(b, ", ", e->probe);
        binder_put(b, ")");
    }
    binder_put(b, e->is_late ? ")" : "");
    binder_put(b, after);
}
