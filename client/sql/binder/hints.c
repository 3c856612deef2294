/* hints: errors with advice, for the forms of other dialects and for slips to which SQLite would
 * give a senseless answer. See passes.h. client/select/unsupported.c has those of both parsers. */
#include "client/sql/binder/passes.h"

#define PATTERNS "regular expressions are not supported: use LIKE, ILIKE or GLOB"
/* datetime() writes a space, which sorts before the T of stored times. */
#define ISO_TIME "strftime('%Y-%m-%dT%H:%M:%S', "
#define ARRAYS "write x IN (1, 2), x IN (SELECT ...), or x IN tags for an array"

struct hint {
    const char *words;
    const char *next; /* only before one of these words; NULL: before any */
    const char *text;
};

/* Where the parser cannot go on. */
static const struct hint dead_ends[] = {
    {":", ":", "a cast is written CAST(x AS INTEGER); for times, use date(x) or datetime(x)"},
    {"NATURAL USING", NULL, "NATURAL and USING need a schema: write ON a.id = b.id"},
    {"REGEXP RLIKE SIMILAR MATCH ~", NULL, PATTERNS},
    {"NOT !", "REGEXP RLIKE SIMILAR MATCH ~", PATTERNS},
    {"COLLATE", NULL, "the collations are BINARY, NOCASE and RTRIM"},
    {"AT", "TIME", "there are no time zones: add an offset, as in datetime(ts, '+2 hours')"},
    {"WITHIN", "GROUP", "WITHIN GROUP is not supported: use ntile or percent_rank with OVER"},
    {"ON", "(", "DISTINCT ON is not supported: filter by row_number() OVER (PARTITION BY ...)"},
    {"@", ">", "@> is not supported: " ARRAYS},
    {"#", ">", "a nested field is written with dots and brackets: address.city, tags[0]"},
    {"^", NULL, "a power is written pow(x, y)"},
    {"(", "SELECT", "a query in parentheses cannot stand here: write SELECT * FROM (...)"},
    {"INDEXED", "BY", "an index is named by USE INDEX (name)"},
};

/* Where an operand begins. */
static const struct hint operands[] = {
    {"EXTRACT DATE_PART", "(", "a part of a time is written CAST(strftime('%Y', ts) AS INTEGER)"},
    {"ANY SOME ALL", "(", "ANY and ALL are not supported: " ARRAYS},
    {"POSITION STRPOS", "(", "the position of a string is instr(text, part)"},
    {"ROLLUP CUBE", "(", "ROLLUP and CUBE are not supported: add the totals with UNION ALL"},
};

static const char *const functions[][2] = {
    {"NOW GETDATE", "date('now'), unixepoch() or " ISO_TIME "'now')"},
    {"TO_CHAR DATE_FORMAT YEAR MONTH", "strftime('%Y-%m', ts)"},
    {"TO_TIMESTAMP FROM_UNIXTIME", "datetime(seconds, 'unixepoch')"},
    {"STRING_AGG", "group_concat(x, ', ')"},
    {"ARRAY_AGG JSON_AGG JSONB_AGG", "json_group_array(x)"},
    {"ARRAY_LENGTH CARDINALITY JSONB_ARRAY_LENGTH", "json_array_length(x)"},
    {"UNNEST JSONB_ARRAY_ELEMENTS", "FROM users u, json_each(u.tags) t"},
    {"GREATEST LEAST", "max(a, b) or min(a, b)"},
    {"CONCAT", "a || b"},
    {"LEFT RIGHT", "substr(x, 1, n) or substr(x, -n)"},
};

static void check_hints(struct binder *b, const struct hint *hints, size_t n)
{
    const struct lexer *l = &b->lexer;

    for (const struct hint *h = hints; h < hints + n; h++) {
        if (lexeme_is_among(l->now, h->words) &&
            (!h->next || lexeme_is_among(lexer_peek(l), h->next)))
            binder_fail(b, l->now.text, "%s", h->text);
    }
}

void hints_fail_here(struct binder *b)
{
    check_hints(b, dead_ends, sizeof(dead_ends) / sizeof(dead_ends[0]));
    lexer_fail_here(&b->lexer);
    binder_end(b, -ERR_BAD_REQUEST);
}

/* Whether `next` is the -01 of a date. */
static bool continues_date(struct lexeme now, struct lexeme next)
{
    return next.kind == LEXEME_NUMBER && next.text.data == now.text.data + now.text.len &&
           next.text.data[0] == '-' && next.text.len <= 3;
}

void hints_check_operand(struct binder *b)
{
    struct lexeme now = b->lexer.now, next = lexer_peek(&b->lexer);
    bool is_before_digit = next.kind == LEXEME_NUMBER && next.text.data[0] >= '0';
    struct slice amount;

    if (now.kind == LEXEME_NUMBER && now.text.len == 4 && continues_date(now, next)) {
        struct lexer ahead = b->lexer;

        lexer_step(&ahead);
        if (continues_date(next, lexer_peek(&ahead)) || slice_begins(next.text, slice_str("-0")))
            binder_fail(b, next.text,
                        "this would be a subtraction. A name with a hyphen goes in double quotes, "
                        "and a date in single ones");
    }
    if (lexeme_is(now, "?") && is_before_digit)
        binder_fail(b, now.text, "a parameter is written ?, and has no name or number");
    if (now.kind != LEXEME_PATH)
        return;
    if (lexeme_is(now, "INTERVAL") && (next.kind == LEXEME_STRING || is_before_digit)) {
        amount = is_before_digit ? slice_str("30 days") : parse_unquoted(b, next.text);
        binder_fail(b, now.text,
                    "there are no intervals: write date('now', '-%.*s') or %s'now', '-%.*s')",
                    LEXER_SHOW(amount), ISO_TIME, LEXER_SHOW(amount));
    }
    if (lexeme_is_among(now, "DATE TIME TIMESTAMP TIMESTAMPTZ") && next.kind == LEXEME_STRING)
        binder_fail(b, now.text, "times are plain strings: leave this word out");
    if (lexeme_is(now, "TOP") && is_before_digit)
        binder_fail(b, now.text, "TOP is not supported: end the query with LIMIT");
    check_hints(b, operands, sizeof(operands) / sizeof(operands[0]));
}

void hints_check_condition(struct binder *b, const struct expr *e)
{
    if (e->kind == EXPR_AND || e->kind == EXPR_OR || e->kind == EXPR_NOT) {
        for (const struct expr *x = e->first; x; x = x->next)
            hints_check_condition(b, x);
    } else if (!e->has_parentheses && expr_is_operator(e, "<< >>")) {
        lexer_go_to(&b->lexer, e->first->place.data + e->first->place.len);
        binder_fail(b, slice_of(b->lexer.now.text.data + 1, 1),
                    "this shifts bits: compare with < or >, or put the shift in parentheses");
    }
}

static bool is_time(const struct expr *e)
{
    return expr_calls(e, "DATE TIME DATETIME");
}

/* `tenant = "germany"`. */
static void check_quotes(struct binder *b, const struct expr *e)
{
    for (const struct expr *x = e->first->next; x; x = x->next) {
        if (x->kind == EXPR_COLUMN && x->place.data[0] == '"' &&
            parse_name_len(x->place) == x->place.len && (x->field || x->item->parent))
            binder_fail(b, x->place,
                        "%.*s is a field; a string goes in single quotes. To compare two fields, "
                        "write .%.*s",
                        LEXER_SHOW(x->place), LEXER_SHOW(x->place));
    }
}

void hints_check_expr(struct binder *b, const struct expr *e)
{
    for (size_t i = 0; i < sizeof(functions) / sizeof(functions[0]); i++) {
        if (expr_calls(e, functions[i][0]))
            binder_fail(b, e->place, "there is no function %.*s: write %s", LEXER_SHOW(e->word),
                        functions[i][1]);
    }
    if (expr_is_operator(e, "+ -") && e->first != e->last &&
        (is_time(e->first) || is_time(e->last)))
        binder_fail(b, e->place,
                    "a time is a string: write date('now', '-30 days'), or julianday(a) - "
                    "julianday(b)");
    if (e->kind >= EXPR_COMPARE && e->kind <= EXPR_LIKE && e->first->kind != EXPR_LITERAL &&
        !b->is_native)
        check_quotes(b, e);
}
