/* text_check: see text_check.h. */
#include "client/select/text_check.h"

#include "client/select/lexer.h"
#include "proto/base/utf8.h"

#define RANGES "< <= > >= BETWEEN"
#define KEYWORDS                                                                                   \
    "SELECT DISTINCT FROM WHERE AND OR NOT IS NULL IN LIKE ILIKE BETWEEN AS ON JOIN BY ASC DESC "  \
    "HAVING LIMIT OFFSET UNION WITH CASE WHEN THEN ELSE END UPDATE SET DELETE INSERT EXPLAIN"

struct check {
    struct lexer lexer;
    bool writes;
    const uint8_t *next;    /* the first character that has not been looked at */
    struct lexeme previous; /* token */
    struct lexeme test;     /* the operator that compares a key with the token; or none */
    bool has_negation;      /* so far; a key that matches nothing may then select everything */
};

static struct slice rest_from(const struct check *c, const uint8_t *at)
{
    return slice_from(c->lexer.text, (size_t)(at - c->lexer.text.data));
}

static bool is_line_break(uint32_t code)
{
    return code == '\r' || code == '\v' || code == '\f' || code == 0x85 || code == 0x2028 ||
           code == 0x2029;
}

static bool is_unusual_space(uint32_t code)
{
    return code == 0xa0 || (code >= 0x2000 && code <= 0x200b) || code == 0x202f || code == 0x3000 ||
           code == 0xfeff || (code > 127 && is_line_break(code));
}

/* ---- comments ------------------------------------------------------------------------------ */

static void check_line_comment(struct check *c, struct slice comment)
{
    struct slice line_break = {0};

    for (size_t n; comment.len > 0; comment = slice_from(comment, n > 0 ? n : 1)) {
        uint32_t code;

        n = utf8_read(comment, &code);
        if (n > 0 && is_line_break(code)) {
            line_break = slice_of(comment.data, n);
        } else if (line_break.data && code != ' ' && code != '\t') {
            lexer_fail(&c->lexer, line_break,
                       "this character looks like a line break but does not end the -- comment, "
                       "so the text after it would be ignored: replace it with a newline");
            return;
        }
    }
}

/* `blanks` is what lies between two tokens. */
static void check_comments(struct check *c, struct slice blanks)
{
    while (blanks.len > 0) {
        const uint8_t *end = blanks.data;

        if (slice_begins(blanks, slice_str("/*"))) {
            end = (const uint8_t *)memmem(blanks.data + 2, blanks.len - 2, "*/", 2) + 1;
        } else if (slice_begins(blanks, slice_str("--"))) {
            end = memchr(blanks.data, '\n', blanks.len);
            end = end ? end : blanks.data + blanks.len - 1;
            check_line_comment(c,
                               slice_of(blanks.data, (size_t)(end - blanks.data) + (*end != '\n')));
        }
        blanks = slice_from(blanks, (size_t)(end - blanks.data) + 1);
    }
}

/* ---- tokens -------------------------------------------------------------------------------- */

static bool is_key(struct lexeme token)
{
    const uint8_t *dot =
        token.kind == LEXEME_PATH ? memchr(token.text.data, '.', token.text.len) : NULL;

    if (dot)
        token.text = slice_from(token.text, (size_t)(dot - token.text.data) + 1);
    return lexeme_is_among(token, "_KEY _SORT");
}

static void follow_key_test(struct check *c, struct lexeme now)
{
    bool continues = now.kind == LEXEME_STRING || lexeme_is_among(now, "? (") ||
                     (lexeme_is(now, ",") && lexeme_is(c->test, "IN")) ||
                     (lexeme_is(now, "AND") && lexeme_is(c->test, "BETWEEN"));

    if (is_key(c->previous) && lexeme_is_among(now, "= == IN LIKE " RANGES))
        c->test = now;
    else if (!continues)
        c->test = (struct lexeme){0};
    c->has_negation |= lexeme_is_among(now, "EXCEPT CASE") ||
                       (lexeme_is(now, "NOT") && !lexeme_is(c->previous, "IS"));
}

/* A bound in the wrong encoding moves a range, but 0xff is the usual end of a prefix. */
static bool may_be_binary(const struct check *c, struct lexeme token, uint32_t byte)
{
    return token.kind == LEXEME_STRING && c->test.text.data && !c->has_negation &&
           (!c->writes || byte == 0xff || !lexeme_is_among(c->test, RANGES));
}

/* Between two words that are no keywords, such a space may be part of a field's name. */
static bool separates(const struct check *c, struct lexeme token, struct slice space)
{
    const uint8_t *end = token.text.data + token.text.len, *after = space.data + space.len;
    struct lexeme left = token, right = token;

    if (token.kind == LEXEME_STRING || memchr(token.text.data, '"', token.text.len))
        return false;
    if (space.data == token.text.data || after >= end ||
        lexeme_is_among(c->previous, "FROM JOIN UPDATE"))
        return true;
    left.text.len = (size_t)(space.data - token.text.data);
    right.text = slice_of(after, 0);
    while (after + right.text.len < end && after[right.text.len] < 128)
        right.text.len++;
    return lexeme_is_among(left, KEYWORDS) || lexeme_is_among(right, KEYWORDS);
}

/* A bad token may end within a character, so `next` can lie beyond the start of the next one. */
static void check_token(struct check *c, struct lexeme token)
{
    if (c->next < token.text.data)
        c->next = token.text.data;
    while (c->next < token.text.data + token.text.len && !c->lexer.has_failed) {
        uint32_t code;
        size_t n = utf8_read(rest_from(c, c->next), &code);
        struct slice character = slice_of(c->next, n > 0 ? n : 1);

        if (n == 0 && !may_be_binary(c, token, code))
            lexer_fail(&c->lexer, character,
                       "the byte 0x%02x is not UTF-8, so the text is probably Windows-1252 or "
                       "UTF-16: save it as UTF-8. Give a key or value that is not UTF-8 as a "
                       "parameter, with ? in its place",
                       code);
        else if (n > 0 && is_unusual_space(code) && separates(c, token, character))
            lexer_fail(&c->lexer, character,
                       "this is U+%04X, and no-break spaces and their like separate no words: "
                       "replace it with a plain space, or put a name that has it in double quotes",
                       code);
        c->next += character.len;
    }
}

static bool is_plain(struct slice text)
{
    for (size_t i = 0; i < text.len; i++) {
        if (text.data[i] > 127 || is_line_break(text.data[i]))
            return false;
    }
    return true;
}

bool text_check(struct slice text, bool writes, struct quoit_mistake *mistake)
{
    struct check c = {.writes = writes, .next = text.data};
    struct lexer *l = &c.lexer;

    if (is_plain(text))
        return true;
    for (lexer_init(l, text, mistake);; lexer_step(l)) {
        struct lexeme now = l->now;

        check_comments(&c, slice_of(l->taken_end, (size_t)(now.text.data - l->taken_end)));
        follow_key_test(&c, now);
        check_token(&c, now);
        if (l->has_failed || now.kind == LEXEME_END)
            return !l->has_failed;
        c.previous = now;
    }
}

bool text_has_binary_key(struct slice text)
{
    struct lexer l;

    if (is_plain(text))
        return false;
    for (lexer_init(&l, text, NULL); l.now.kind != LEXEME_END; lexer_step(&l)) {
        for (size_t at = 0, n; l.now.kind == LEXEME_STRING && at < l.now.text.len;
             at += n ? n : 1) {
            uint32_t code;

            n = utf8_read(slice_from(l.now.text, at), &code);
            if (n == 0 && code != 0xff)
                return true;
        }
    }
    return false;
}
