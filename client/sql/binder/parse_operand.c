/* parse_operand: names, calls, windows, CASE, CAST and parentheses. See passes.h.
 *
 * No word is reserved: a keyword is a field wherever the next token only fits a field.
 */
#include "client/sql/binder/passes.h"

/* These follow an operand, and begin none. */
#define FOLLOWERS BINDER_COMPARISONS " , ) ; / % || -> & | IS IN BETWEEN LIKE ILIKE AS FROM"
#define LOGIC "AND OR WHEN THEN ELSE"
#define STRUCTURE "SELECT DISTINCT FROM WHERE GROUP HAVING ORDER LIMIT UNION JOIN ON AS IN " LOGIC

static bool is_before(const struct binder *b, const char *words)
{
    struct lexeme next = lexer_peek(&b->lexer);

    return next.kind == LEXEME_END || lexeme_is_among(next, words);
}

bool parse_is_at_query(const struct binder *b)
{
    if (lexeme_is(b->lexer.now, "VALUES"))
        return is_before(b, "(");
    return !b->is_native && lexeme_is_among(b->lexer.now, "SELECT WITH") &&
           !is_before(b, BINDER_COMPARISONS " , ) IS IN BETWEEN LIKE");
}

bool parse_distinct(struct binder *b)
{
    return !b->is_native && !is_before(b, FOLLOWERS) && !lexer_skip(&b->lexer, "ALL") &&
           lexer_skip(&b->lexer, "DISTINCT");
}

/* ---- windows ------------------------------------------------------------------------------- */

static struct expr *add_words(struct binder *b, struct expr *to, const char *words)
{
    return expr_add(to, words, expr_new(b, EXPR_OPAQUE, to->place));
}

static void parse_bound(struct binder *b, struct expr *window)
{
    static const char *const ends[] = {" UNBOUNDED PRECEDING", " UNBOUNDED FOLLOWING",
                                       " CURRENT ROW", NULL};
    const char *words = parse_choice(b, ends);

    if (!words) {
        expr_add(window, " ", parse_expr(b));
        words = lexeme_is(b->lexer.now, "PRECEDING") ? " PRECEDING" : " FOLLOWING";
        lexer_expect(&b->lexer, "PRECEDING");
        parse_need(b, words + 1);
    }
    add_words(b, window, words);
}

static void parse_frame(struct binder *b, struct expr *window)
{
    static const char *const units[] = {" ROWS", " RANGE", " GROUPS", NULL};
    static const char *const exclusions[] = {" EXCLUDE NO OTHERS", " EXCLUDE CURRENT ROW",
                                             " EXCLUDE GROUP", " EXCLUDE TIES", NULL};
    const char *words = parse_choice(b, units);

    if (!words)
        return;
    add_words(b, window, words);
    if (lexer_take(&b->lexer, "BETWEEN")) {
        parse_bound(b, add_words(b, window, " BETWEEN"));
        parse_need(b, "AND");
        add_words(b, window, " AND");
    }
    parse_bound(b, window);
    if ((words = parse_choice(b, exclusions)))
        add_words(b, window, words);
}

/* A name, or a definition in parentheses. SQLite takes a string for the name. */
struct expr *parse_window(struct binder *b)
{
    struct lexer *l = &b->lexer;
    struct expr *e = expr_new(b, EXPR_OPAQUE, l->now.text);
    size_t start = b->out.len;

    e->has_parentheses = lexer_take(l, "(");
    if (!e->has_parentheses || !lexeme_is_among(l->now, "PARTITION ORDER ROWS RANGE GROUPS )")) {
        binder_put_quoted(b, parse_name(b));
        add_words(b, e, (const char *)binder_cut(b, start).data);
    }
    if (!e->has_parentheses)
        return e;
    if (parse_words(b, "PARTITION BY"))
        parse_list(b, e, " PARTITION BY ");
    if (parse_words(b, "ORDER BY"))
        expr_add(e, " ORDER BY ", parse_terms(b, true));
    parse_frame(b, e);
    parse_need(b, ")");
    return e;
}

/* ---- operands ------------------------------------------------------------------------------ */

static struct slice lower_case(struct binder *b, struct slice word)
{
    uint8_t *to = binder_alloc(b, word.len);

    for (size_t i = 0; i < word.len; i++)
        to[i] = word.data[i] >= 'A' && word.data[i] <= 'Z' ? word.data[i] | 0x20 : word.data[i];
    return slice_of(to, word.len);
}

static struct expr *parse_call(struct binder *b)
{
    struct lexer *l = &b->lexer;
    struct expr *e = expr_new(b, EXPR_CALL, l->now.text);

    e->word = lower_case(b, l->now.text);
    if (e->word.data[0] == '"' || parse_name_len(e->word) < e->word.len ||
        slice_begins(e->word, slice_str("quoit_")) || expr_calls(e, "MATCH REGEXP"))
        binder_fail(b, e->place, "there is no function %.*s", LEXER_SHOW(e->place));
    lexer_step(l);
    lexer_step(l);
    if (lexeme_is(l->now, "*") && !expr_calls(e, "COUNT"))
        binder_fail(b, l->now.text, "only count takes *: name a field");
    if (!lexer_skip(l, "*") && !lexeme_is(l->now, ")")) {
        e->is_distinct = parse_distinct(b);
        parse_list(b, e, "");
    }
    if (lexeme_is(l->now, "ORDER"))
        binder_fail(b, l->now.text, "an aggregate takes no ORDER BY: sort its rows in a subquery");
    parse_need(b, ")");
    e->suffix = expr_new(b, EXPR_OPAQUE, e->place);
    if (parse_words(b, "FILTER (")) {
        parse_need(b, "WHERE");
        add_words(b, expr_add(e->suffix, " FILTER (WHERE ", parse_expr(b)), ")");
        parse_need(b, ")");
    }
    e->is_window = !is_before(b, FOLLOWERS) && lexer_skip(l, "OVER");
    if (e->is_window)
        expr_add(e->suffix, " OVER ", parse_window(b));
    e->is_aggregate =
        !e->is_window && (expr_calls(e, "COUNT SUM AVG TOTAL GROUP_CONCAT JSON_GROUP_ARRAY "
                                        "JSON_GROUP_OBJECT") ||
                          (expr_calls(e, "MIN MAX") && e->first == e->last));
    return e;
}

static struct expr *parse_case(struct binder *b, struct expr *e)
{
    struct lexer *l = &b->lexer;

    if (!lexer_take(l, "WHEN")) {
        expr_add(e, "CASE ", parse_expr(b));
        parse_need(b, "WHEN");
    }
    do {
        expr_add(e, e->first ? " WHEN " : "CASE WHEN ", parse_expr(b));
        parse_need(b, "THEN");
        expr_add(e, " THEN ", parse_expr(b));
    } while (lexer_take(l, "WHEN"));
    if (lexer_take(l, "ELSE"))
        expr_add(e, " ELSE ", parse_expr(b));
    parse_need(b, "END");
    e->after = " END";
    return e;
}

/* SQLite would take any other type for NUMERIC, and make 2025 of a date. */
static struct expr *parse_cast(struct binder *b, struct expr *e)
{
    static const char *const types[][2] = {
        {"INTEGER INT BIGINT SMALLINT TINYINT INT2 INT4 INT8", " AS INTEGER)"},
        {"REAL FLOAT DOUBLE FLOAT4 FLOAT8", " AS REAL)"},
        {"TEXT VARCHAR NVARCHAR CHAR CHARACTER CLOB", " AS TEXT)"},
        {"NUMERIC DECIMAL", " AS NUMERIC)"},
        {"BLOB", " AS BLOB)"}};
    struct lexer *l = &b->lexer;

    expr_add(e, "CAST(", parse_expr(b));
    parse_need(b, "AS");
    for (size_t i = 0; i < sizeof(types) / sizeof(types[0]); i++) {
        if (lexeme_is_among(l->now, types[i][0]))
            e->after = types[i][1];
    }
    if (!e->after[0])
        binder_fail(b, l->now.text,
                    "CAST takes INTEGER, REAL, NUMERIC, TEXT or BLOB; for times, use date(x) or "
                    "datetime(x)");
    lexer_step(l);
    if (lexeme_is_among(l->now, "PRECISION VARYING"))
        lexer_step(l);
    if (lexer_skip(l, "(")) {
        while (l->now.kind == LEXEME_NUMBER || lexeme_is(l->now, ","))
            lexer_step(l);
        parse_need(b, ")");
    }
    parse_need(b, ")");
    return e;
}

static struct expr *parse_parentheses(struct binder *b, struct slice first, bool is_query)
{
    struct expr *e = expr_new(b, is_query ? EXPR_QUERY : EXPR_OPAQUE, first);

    if (is_query)
        e->query = parse_query(b);
    else if (expr_count(parse_list(b, e, "")) == 1)
        e = e->first;
    e->has_parentheses = true;
    parse_need(b, ")");
    e->place = lexer_since(&b->lexer, first);
    return e;
}

/* As `order` is in `SELECT order o, total FROM`. */
static bool is_before_alias(const struct binder *b)
{
    struct lexer ahead = b->lexer;

    lexer_step(&ahead);
    return ahead.now.kind == LEXEME_PATH && !lexeme_is_among(b->lexer.now, "SELECT DISTINCT") &&
           lexeme_is_among(lexer_peek(&ahead), ", FROM");
}

static bool is_at_structure(const struct binder *b)
{
    struct lexeme next = lexer_peek(&b->lexer);

    if (b->is_native || !lexeme_is_among(b->lexer.now, STRUCTURE) || is_before_alias(b))
        return false;
    if (next.kind == LEXEME_NUMBER)
        return next.text.data[0] != '+' && next.text.data[0] != '-';
    return !is_before(b, FOLLOWERS " " LOGIC " " BINDER_CLAUSES " " BINDER_JOINS
                                   " + - * NOT END ASC DESC NULLS COLLATE GLOB ROWS RANGE");
}

struct expr *parse_operand(struct binder *b)
{
    struct lexer *l = &b->lexer;
    struct slice first = l->now.text;
    struct expr *e;

    hints_check_operand(b);
    if ((e = parse_literal(b)))
        return e;
    if (lexer_skip(l, "("))
        return parse_parentheses(b, first, parse_is_at_query(b));
    lexer_expect(l, "an expression");
    if (l->now.kind != LEXEME_PATH || is_at_structure(b))
        hints_fail_here(b);
    if (parse_words(b, "EXISTS ("))
        return expr_add(expr_new(b, EXPR_OPAQUE, first), "EXISTS ",
                        parse_parentheses(b, first, true));
    if (parse_words(b, "CAST ("))
        return parse_cast(b, expr_new(b, EXPR_OTHER, first));
    if (!b->is_native && lexeme_is(l->now, "CASE") &&
        !is_before(b, FOLLOWERS " " BINDER_CLAUSES " * AND OR THEN ELSE END ASC DESC")) {
        lexer_step(l);
        return parse_case(b, expr_new(b, EXPR_OTHER, first));
    }
    if (lexeme_is(lexer_peek(l), "("))
        return parse_call(b);
    e = expr_new(b, EXPR_NAME, first);
    e->word = first;
    lexer_step(l);
    return e;
}
