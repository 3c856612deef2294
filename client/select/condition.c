/* condition: compiles the WHERE clause to postfix instructions. See parser.h.
 *
 * Operators wait on a stack until one of lower precedence arrives (Dijkstra's shunting yard), so
 * there is no recursion.
 */
#include "client/select/parser.h"
#include "proto/base/array.h"
#include "proto/query/row_codec.h"

/* Each NOT, AND and OR becomes an instruction; the rest is for parentheses. */
#define WAITING_MAX (2 * PROGRAM_INSTRUCTIONS_MAX)
/* A list of this size stays in a program that has no room for all. It has 32 tests at most. */
#define SHORT_LIST_BYTES (PROGRAM_CONSTANT_BYTES_MAX / 32)
#define COMPARISONS "= == != <> < <= > >="

/* By how closely they bind. */
enum waiting {
    WAITING_PARENTHESIS,
    WAITING_OR,
    WAITING_AND,
    WAITING_NOT
};

struct yard {
    enum waiting stack[WAITING_MAX];
    size_t n, n_open;
};

/* One test while it is read. Its constants are the parser's. */
struct test {
    struct slice first; /* its first token */
    struct path path;
    enum program_op op;
    size_t n_constants;
    bool is_negated;
};

static const struct comparison {
    const char *signs;
    enum program_op op, mirrored;
} comparisons[] = {
    {"= ==", PROGRAM_EQ, PROGRAM_EQ}, {"!= <>", PROGRAM_NE, PROGRAM_NE},
    {"<", PROGRAM_LT, PROGRAM_GT},    {"<=", PROGRAM_LE, PROGRAM_GE},
    {">", PROGRAM_GT, PROGRAM_LT},    {">=", PROGRAM_GE, PROGRAM_LE},
};

/* ---- tests --------------------------------------------------------------------------------- */

static const struct comparison *take_comparison(struct lexer *l)
{
    for (size_t i = 0; i < sizeof(comparisons) / sizeof(comparisons[0]); i++) {
        if (lexeme_is_among(l->now, comparisons[i].signs)) {
            lexer_step(l);
            return &comparisons[i];
        }
    }
    lexer_expect(l, "a comparison (= != < <= > >=)");
    return NULL;
}

/* Keys and patterns are strings, so there a parameter stands for the text that was typed. */
static void prefer_typed(const struct parser *p, const struct test *t, struct slice typed,
                         struct datum *constant)
{
    struct slice path = path_slice(&t->path);
    struct path room;

    if (parser_is_qualified(p, path))
        path = path_unqualified(path, &room);
    if (typed.len > 0 && (t->op == PROGRAM_PREFIX || path_root(path) != PATH_VALUE)) {
        p->statement->uses_number_text |= constant->type != DATUM_STRING;
        *constant = datum_string(typed);
    }
}

static bool take_constant(struct parser *p, struct test *t, struct slice *ret_typed)
{
    struct datum *grown =
        array_grow(p->constants, &p->constants_cap, t->n_constants + 1, sizeof(*grown));

    if (!grown)
        return parser_fail_memory(p);
    p->constants = grown;
    return parser_take_constant(p, &p->constants[t->n_constants++], ret_typed);
}

static bool take_value(struct parser *p, struct test *t)
{
    struct lexer *l = &p->lexer;
    struct slice typed = {0}, text = {0};

    if (l->now.kind == LEXEME_PATH && !parser_is_at_constant(p) &&
        !lexeme_is_among(l->now, "AND OR GROUP ORDER LIMIT SELECT")) {
        return parser_take_path(p, &text) &&
               lexer_fail(l, text,
                          "%.*s is a field, and comparing two fields is not supported; a string "
                          "goes in single quotes",
                          LEXER_SHOW(text));
    }
    if (t->n_constants == STATEMENT_LIST_MAX)
        return lexer_fail(l, l->now.text, "IN takes at most %u values: run several queries",
                          STATEMENT_LIST_MAX);
    if (!take_constant(p, t, &typed))
        return false;
    prefer_typed(p, t, typed, &p->constants[t->n_constants - 1]);
    return true;
}

/* Moves a long list to p->lists. An empty string stays in its place. */
static bool detach_list(struct parser *p, struct test *t)
{
    size_t n = t->n_constants = program_sort_list(p->constants, t->n_constants), bytes = 0;
    struct datum *values;
    uint8_t *to;

    for (size_t i = 0; i < n; i++)
        bytes += row_datum_bytes(&p->constants[i]);
    if (n == 1 || bytes <= SHORT_LIST_BYTES ||
        p->builder.n_instructions == PROGRAM_INSTRUCTIONS_MAX)
        return true;
    values = arena_alloc(&p->statement->arena, n * sizeof(*values) + bytes);
    if (!values)
        return parser_fail_memory(p);
    to = (uint8_t *)(values + n);
    for (size_t i = 0; i < n; i++) {
        values[i] = p->constants[i];
        if (values[i].type == DATUM_STRING) /* a parameter's text is only borrowed */
            values[i].bytes = slice_keep(&to, values[i].bytes);
    }
    p->lists[p->builder.n_instructions] = (struct program_list){values, (uint16_t)n};
    p->constants[0] = datum_string(slice_str(""));
    t->n_constants = 1;
    return true;
}

static bool take_list(struct parser *p, struct test *t)
{
    if (!lexer_need(&p->lexer, "("))
        return false;
    do {
        if (!take_value(p, t))
            return false;
    } while (lexer_take(&p->lexer, ","));
    return lexer_need(&p->lexer, ")") && (!p->lists || detach_list(p, t));
}

/* Makes the pattern a prefix, or the one string that it matches. escape: a byte, or -1. */
static bool read_pattern(struct parser *p, struct test *t, int escape, struct slice place)
{
    struct slice pattern = p->constants[0].bytes;
    uint8_t *to = arena_alloc(&p->statement->arena, pattern.len + 1);
    size_t len = 0;

    if (!to)
        return parser_fail_memory(p);
    t->op = PROGRAM_EQ;
    for (size_t i = 0; i < pattern.len; i++) {
        uint8_t c = pattern.data[i];

        if (c == '%' && c != escape)
            t->op = PROGRAM_PREFIX;
        else if (t->op == PROGRAM_PREFIX)
            return lexer_fail(&p->lexer, place,
                              "the only pattern of LIKE is 'prefix%%': no text may follow the %%");
        else if (c == '_' && c != escape)
            return lexer_fail(&p->lexer, place,
                              "the wildcard _ of LIKE is not supported; for an underscore, write "
                              "LIKE 'a!_b%%' ESCAPE '!'");
        else if (c == escape && ++i == pattern.len)
            return lexer_fail(&p->lexer, place, "this pattern ends with its ESCAPE character");
        else
            to[len++] = pattern.data[i];
    }
    p->constants[0] = datum_string(slice_of(to, len));
    return true;
}

static bool take_pattern(struct parser *p, struct test *t)
{
    struct lexer *l = &p->lexer;
    struct slice place = l->now.text, at;
    struct datum given;
    int escape = -1;

    if (!take_value(p, t))
        return false;
    if (lexer_skip(l, "ESCAPE")) {
        at = l->now.text;
        if (!parser_take_constant(p, &given, NULL))
            return false;
        if (given.type != DATUM_STRING || given.bytes.len != 1)
            return lexer_fail(l, at, "ESCAPE takes a string of one ASCII character");
        escape = given.bytes.data[0];
    }
    if (p->constants[0].type == DATUM_STRING)
        return read_pattern(p, t, escape, place);
    t->op = PROGRAM_EQ; /* with NULL, that is unknown too */
    return p->constants[0].type == DATUM_NULL ||
           lexer_fail(l, place, "the pattern of LIKE is a string, such as 'prefix%%'");
}

/* What follows the path of a test. */
static bool take_predicate(struct parser *p, struct test *t)
{
    struct lexer *l = &p->lexer;
    const struct comparison *comparison = take_comparison(l);

    if (comparison) {
        t->op = comparison->op;
        return take_value(p, t);
    }
    if (lexer_take(l, "IS")) {
        t->op = PROGRAM_IS_NULL;
        t->is_negated = lexer_take(l, "NOT");
        if (lexeme_is_among(l->now, "TRUE FALSE DISTINCT"))
            return lexer_fail(l, l->now.text,
                              "IS goes only with NULL: compare other values with = or !=");
        return lexer_need(l, "NULL");
    }
    t->is_negated = lexer_take(l, "NOT");
    if (lexer_take(l, "BETWEEN")) {
        t->op = PROGRAM_BETWEEN;
        return take_value(p, t) && lexer_need(l, "AND") && take_value(p, t);
    }
    if (lexer_take(l, "IN")) {
        t->op = PROGRAM_IN;
        return take_list(p, t);
    }
    t->op = PROGRAM_PREFIX;
    return lexer_need(l, "LIKE") && take_pattern(p, t);
}

/* A test that begins with its constant. */
static bool take_mirrored(struct parser *p, struct test *t)
{
    struct lexer *l = &p->lexer;
    const struct comparison *comparison;
    struct slice typed = {0};

    if (!take_constant(p, t, &typed))
        return false;
    comparison = take_comparison(l);
    if (comparison ? parser_is_at_constant(p) : lexeme_is_among(l->now, "IS NOT IN BETWEEN LIKE"))
        return lexer_fail(l, t->first,
                          "a test needs a field, which comes before IS, IN, BETWEEN and LIKE; a "
                          "field has no quotes, or double ones");
    if (!comparison)
        return lexer_fail_here(l);
    t->op = comparison->mirrored;
    if (!parser_take_own_path(p, "WHERE", &t->path))
        return false;
    prefer_typed(p, t, typed, &p->constants[0]);
    return true;
}

static bool take_test(struct parser *p)
{
    struct test t = {.first = p->lexer.now.text};
    bool is_built;

    if (parser_is_at_constant(p)
            ? !take_mirrored(p, &t)
            : !parser_take_own_path(p, "WHERE", &t.path) || !take_predicate(p, &t))
        return false;
    is_built =
        program_build_test(&p->builder, t.op, path_slice(&t.path), p->constants, t.n_constants) &&
        (!t.is_negated || program_build_logic(&p->builder, PROGRAM_NOT));
    return parser_check_built(p, is_built, lexer_since(&p->lexer, t.first));
}

/* ---- logic --------------------------------------------------------------------------------- */

/* Takes the present token. */
static bool push(struct parser *p, struct yard *y, enum waiting what)
{
    if (y->n == WAITING_MAX)
        return lexer_fail(&p->lexer, p->lexer.now.text, "a condition may be nested at most %u deep",
                          WAITING_MAX);
    y->stack[y->n++] = what;
    y->n_open += what == WAITING_PARENTHESIS;
    lexer_step(&p->lexer);
    return true;
}

/* Emits the waiting operators that bind at least as closely as `least`. */
static bool pop(struct parser *p, struct yard *y, enum waiting least)
{
    static const enum program_op ops[] = {
        [WAITING_OR] = PROGRAM_OR, [WAITING_AND] = PROGRAM_AND, [WAITING_NOT] = PROGRAM_NOT};

    while (y->n > 0 && y->stack[y->n - 1] >= least) {
        if (!parser_check_built(p, program_build_logic(&p->builder, ops[y->stack[--y->n]]),
                                p->lexer.now.text))
            return false;
    }
    return true;
}

static bool is_at_not(const struct lexer *l)
{
    return lexeme_is(l->now, "NOT") && !lexeme_is_among(lexer_peek(l), COMPARISONS " IS");
}

/* A test, with the NOTs and parentheses around it. */
static bool take_operand(struct parser *p, struct yard *y)
{
    struct lexer *l = &p->lexer;

    while (is_at_not(l) || lexeme_is(l->now, "(")) {
        if (!push(p, y, lexeme_is(l->now, "(") ? WAITING_PARENTHESIS : WAITING_NOT))
            return false;
    }
    lexer_expect(l, "NOT");
    lexer_expect(l, "(");
    if (!take_test(p))
        return false;
    while (y->n_open > 0 && lexer_take(l, ")")) {
        if (!pop(p, y, WAITING_OR))
            return false;
        y->n--;
        y->n_open--;
    }
    return true;
}

bool parser_take_condition(struct parser *p)
{
    struct lexer *l = &p->lexer;
    struct yard y = {0};

    while (take_operand(p, &y)) {
        enum waiting next = lexeme_is(l->now, "AND") ? WAITING_AND : WAITING_OR;

        if (!lexeme_is_among(l->now, "AND OR")) {
            lexer_expect(l, "AND");
            lexer_expect(l, "OR");
            return y.n_open == 0 ? pop(p, &y, WAITING_OR) : lexer_fail_here(l);
        }
        if (!pop(p, &y, next) || !push(p, &y, next))
            break;
    }
    return false;
}
