/* parse_expr: operators, by precedence climbing. See passes.h. */
#include "client/sql/binder/passes.h"

/* Exactly SQLite's, which parses the same operators again. */
enum precedence {
    BINDS_OR,
    BINDS_AND,
    BINDS_NOT,
    BINDS_EQUAL,
    BINDS_LESS,
    BINDS_BITS,
    BINDS_SUM,
    BINDS_PRODUCT,
    BINDS_CONCAT,
    BINDS_COLLATE,
    BINDS_SIGN
};

/* Of two that begin alike, the longer comes first. */
static const struct infix {
    const char *text, *sql;
    enum precedence precedence;
    enum expr_kind kind;
} infixes[] = {
    {"OR", " OR ", BINDS_OR, EXPR_OR},
    {"AND", " AND ", BINDS_AND, EXPR_AND},
    {"==", " = ", BINDS_EQUAL, EXPR_COMPARE},
    {"=", " = ", BINDS_EQUAL, EXPR_COMPARE},
    {"!=", " != ", BINDS_EQUAL, EXPR_COMPARE},
    {"<>", " != ", BINDS_EQUAL, EXPR_COMPARE},
    {"IS NOT DISTINCT FROM", " IS ", BINDS_EQUAL, EXPR_IS_NULL},
    {"IS DISTINCT FROM", " IS NOT ", BINDS_EQUAL, EXPR_IS_NULL},
    {"IS NOT", " IS NOT ", BINDS_EQUAL, EXPR_IS_NULL},
    {"IS", " IS ", BINDS_EQUAL, EXPR_IS_NULL},
    {"ISNULL", " ISNULL", BINDS_EQUAL, EXPR_IS_NULL},
    {"NOTNULL", " NOTNULL", BINDS_EQUAL, EXPR_IS_NULL},
    {"NOT NULL", " NOTNULL", BINDS_EQUAL, EXPR_IS_NULL},
    {"BETWEEN", " BETWEEN ", BINDS_EQUAL, EXPR_BETWEEN},
    {"NOT BETWEEN", " NOT BETWEEN ", BINDS_EQUAL, EXPR_BETWEEN},
    {"IN", " IN (", BINDS_EQUAL, EXPR_IN_LIST},
    {"NOT IN", " NOT IN (", BINDS_EQUAL, EXPR_IN_LIST},
    {"LIKE", " LIKE ", BINDS_EQUAL, EXPR_LIKE},
    {"NOT LIKE", " NOT LIKE ", BINDS_EQUAL, EXPR_LIKE},
    {"ILIKE", " REGEXP ", BINDS_EQUAL, EXPR_LIKE},
    {"NOT ILIKE", " NOT REGEXP ", BINDS_EQUAL, EXPR_LIKE},
    {"GLOB", " GLOB ", BINDS_EQUAL, EXPR_OTHER},
    {"NOT GLOB", " NOT GLOB ", BINDS_EQUAL, EXPR_OTHER},
    {"<<", " << ", BINDS_BITS, EXPR_OTHER},
    {">>", " >> ", BINDS_BITS, EXPR_OTHER},
    {"<=", " <= ", BINDS_LESS, EXPR_COMPARE},
    {">=", " >= ", BINDS_LESS, EXPR_COMPARE},
    {"<", " < ", BINDS_LESS, EXPR_COMPARE},
    {">", " > ", BINDS_LESS, EXPR_COMPARE},
    {"||", " || ", BINDS_CONCAT, EXPR_OTHER},
    {"->>", " ->> ", BINDS_CONCAT, EXPR_ARROW},
    {"->", " -> ", BINDS_CONCAT, EXPR_ARROW},
    {"&", " & ", BINDS_BITS, EXPR_OTHER},
    {"|", " | ", BINDS_BITS, EXPR_OTHER},
    {"+", " + ", BINDS_SUM, EXPR_OTHER},
    {"-", " - ", BINDS_SUM, EXPR_OTHER},
    {"*", " * ", BINDS_PRODUCT, EXPR_OTHER},
    {"/", " / ", BINDS_PRODUCT, EXPR_OTHER},
    {"%", " % ", BINDS_PRODUCT, EXPR_OTHER},
    {"COLLATE BINARY", " COLLATE BINARY", BINDS_COLLATE, EXPR_COLLATE},
    {"COLLATE NOCASE", " COLLATE NOCASE", BINDS_COLLATE, EXPR_COLLATE},
    {"COLLATE RTRIM", " COLLATE RTRIM", BINDS_COLLATE, EXPR_COLLATE},
};

static struct expr *parse_above(struct binder *b, enum precedence least);

/* By its bytes, since the lexer reads `a-1` as a path and a number, and `<<` as two signs. */
static bool take_sign(struct lexer *l, const char *sign)
{
    struct slice rest = slice_from(l->text, (size_t)(l->now.text.data - l->text.data));

    if (slice_begins(rest, slice_str("/*")) || !slice_take_text(&rest, sign))
        return false;
    lexer_go_to(l, rest.data);
    return true;
}

static const struct infix *take_infix(struct binder *b, enum precedence least)
{
    struct lexer *l = &b->lexer, before = *l;

    if (l->now.kind == LEXEME_END || lexeme_is_among(l->now, ", ) &&"))
        return NULL;
    for (size_t i = 0; i < sizeof(infixes) / sizeof(infixes[0]); i++) {
        const struct infix *op = &infixes[i];
        bool is_word = op->text[0] >= 'A' && op->text[0] <= 'Z';

        if (is_word ? !parse_words(b, op->text) : !take_sign(l, op->text))
            continue;
        if (op->precedence >= least)
            return op;
        *l = before;
        break;
    }
    return NULL;
}

static void parse_in(struct binder *b, struct expr *e, const char *sql)
{
    struct lexer *l = &b->lexer;

    if (!lexer_take(l, "(")) {
        if (l->now.kind != LEXEME_PATH)
            hints_fail_here(b);
        e->kind = EXPR_IN_ARRAY;
        expr_add(e, sql, parse_operand(b));
        return;
    }
    e->after = ")";
    if (parse_is_at_query(b)) {
        e->kind = EXPR_IN_QUERY;
        expr_add(e, sql, expr_new(b, EXPR_QUERY, l->now.text));
        e->last->query = parse_query(b);
        e->last->place = lexer_since(l, e->last->place);
    } else if (lexeme_is(l->now, ")")) {
        e->kind = EXPR_OTHER;
        e->after = e->is_negated ? " NOT IN ()" : " IN ()";
    } else {
        parse_list(b, e, sql);
    }
    parse_need(b, ")");
}

static void parse_is(struct binder *b, struct expr *e, const char *sql)
{
    struct expr *right = parse_above(b, BINDS_LESS);

    right->has_parentheses |= right->kind == EXPR_NOT;
    expr_add(e, sql, right);
    if (right->kind != EXPR_LITERAL || right->value.type != DATUM_NULL)
        e->kind = EXPR_OTHER;
    if (right->kind == EXPR_LITERAL && right->value.type == DATUM_BOOLEAN) {
        right->kind = EXPR_OTHER;
        right->after = right->value.boolean ? "TRUE" : "FALSE";
    }
}

/* A chain of AND or of OR is one expression, however long it is. */
static struct expr *parse_right(struct binder *b, struct expr *left, const struct infix *op)
{
    struct expr *e = left;

    if (op->precedence > BINDS_AND || left->kind != op->kind || left->has_parentheses)
        e = expr_add(expr_new(b, op->kind, left->place), "", left);
    e->is_negated = strstr(op->sql, "NOT") != NULL;
    if (op->kind == EXPR_COLLATE || strstr(op->sql, "NULL")) {
        e->after = op->sql;
    } else if (op->kind == EXPR_IS_NULL) {
        parse_is(b, e, op->sql);
    } else if (op->kind == EXPR_IN_LIST) {
        parse_in(b, e, op->sql);
    } else if (op->kind == EXPR_BETWEEN) {
        expr_add(e, op->sql, parse_above(b, BINDS_NOT));
        parse_need(b, "AND");
        expr_add(e, " AND ", parse_above(b, BINDS_LESS));
    } else {
        expr_add(e, op->sql, parse_above(b, op->precedence + 1));
        if (op->kind == EXPR_LIKE && lexer_skip(&b->lexer, "ESCAPE"))
            expr_add(e, " ESCAPE ", parse_above(b, BINDS_LESS));
    }
    return e;
}

/* False for a field of that name. */
static bool is_at_not(const struct binder *b, enum precedence least)
{
    struct lexeme next;

    if (!lexeme_is(b->lexer.now, "NOT") || (b->is_native && (!b->is_in_where || least > BINDS_NOT)))
        return false;
    next = lexer_peek(&b->lexer);
    return !lexeme_is_among(next, BINDER_COMPARISONS " IS , )") &&
           (b->is_in_where ||
            (next.kind != LEXEME_END && !lexeme_is_among(next, "; FROM AS ASC DESC HAVING")));
}

static struct expr *parse_prefixed(struct binder *b, enum precedence least)
{
    static const char *const signs[][2] = {{"-", "- "}, {"+", "+ "}, {"~", "~ "}};
    struct lexer *l = &b->lexer;
    struct slice first = l->now.text;

    if (is_at_not(b, least)) {
        lexer_step(l);
        return expr_add(expr_new(b, EXPR_NOT, first), "NOT ", parse_above(b, BINDS_NOT));
    }
    for (size_t i = 0; l->now.kind != LEXEME_NUMBER && i < sizeof(signs) / sizeof(signs[0]); i++) {
        if (take_sign(l, signs[i][0]))
            return expr_add(expr_new(b, EXPR_OTHER, first), signs[i][1],
                            parse_above(b, BINDS_SIGN));
    }
    return parse_operand(b);
}

static struct expr *parse_above(struct binder *b, enum precedence least)
{
    struct slice first = b->lexer.now.text;
    const struct infix *op;
    struct expr *e;

    binder_enter(b, first);
    for (e = parse_prefixed(b, least);; e = parse_right(b, e, op)) {
        e->place = lexer_since(&b->lexer, first);
        if (!(op = take_infix(b, least)))
            break;
    }
    binder_leave(b);
    return e;
}

struct expr *parse_expr(struct binder *b)
{
    return parse_above(b, BINDS_OR);
}

struct expr *parse_list(struct binder *b, struct expr *to, const char *before)
{
    do {
        expr_add(to, before, parse_expr(b));
        before = ", ";
    } while (lexer_take(&b->lexer, ","));
    return to;
}

struct expr *parse_terms(struct binder *b, bool has_directions)
{
    static const char *const directions[] = {" ASC NULLS FIRST",
                                             " ASC NULLS LAST",
                                             " ASC",
                                             " DESC NULLS FIRST",
                                             " DESC NULLS LAST",
                                             " DESC",
                                             " NULLS FIRST",
                                             " NULLS LAST",
                                             "",
                                             NULL};
    struct expr *list = expr_new(b, EXPR_OPAQUE, b->lexer.now.text);

    do {
        struct expr *e = parse_expr(b), *term = expr_add(expr_new(b, EXPR_TERM, e->place), "", e);

        term->after = has_directions ? parse_choice(b, directions) : "";
        expr_add(list, list->first ? ", " : "", term);
    } while (lexer_take(&b->lexer, ","));
    return list;
}
