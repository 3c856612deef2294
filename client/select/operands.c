/* operands: parses the paths, constants and names in a query. See parser.h. */
#include <math.h>

#include "client/select/parser.h"
#include "proto/base/err.h"
#include "proto/query/decimal_text.h"

bool parser_fail_memory(struct parser *p)
{
    p->lacks_memory = true;
    return lexer_fail(&p->lexer, (struct slice){0}, "%s", err_text(-ERR_NO_MEMORY));
}

bool parser_check_built(struct parser *p, bool is_built, struct slice place)
{
    return is_built || lexer_fail(&p->lexer, place, "%s", p->builder.why);
}

/* The text between the quotes of a token, in which two quotes are one. */
static bool unquote(struct parser *p, struct slice text, struct slice *ret)
{
    uint8_t *to = arena_alloc(&p->statement->arena, text.len);
    size_t len = 0;

    if (!to)
        return parser_fail_memory(p);
    for (size_t i = 1; i + 1 < text.len; i += text.data[i] == text.data[0] ? 2 : 1)
        to[len++] = text.data[i];
    *ret = slice_of(to, len);
    return true;
}

/* ---- paths --------------------------------------------------------------------------------- */

/* True if the text of a path is one name, bare or in quotes. */
static bool is_one_name(struct slice text)
{
    struct path path;
    size_t at;

    if (text.data[0] == '.' || path_parse(text, &path, &at))
        return false;
    return path.len == 1 ? !memchr(text.data, '.', text.len)
                         : path.bytes[1] == PATH_MEMBER && text.data[0] != '[' &&
                               path.len == 1 + path_step_bytes(path.bytes + 1);
}

bool parser_take_alias(struct parser *p, struct slice *ret)
{
    struct lexeme name = p->lexer.now;

    lexer_expect(&p->lexer, "a name");
    if (name.kind != LEXEME_STRING && (name.kind != LEXEME_PATH || !is_one_name(name.text)))
        return lexer_fail_here(&p->lexer);
    lexer_step(&p->lexer);
    return name.kind == LEXEME_PATH ? parser_name_path(p, name.text, ret)
                                    : unquote(p, name.text, ret);
}

bool parser_name_path(struct parser *p, struct slice text, struct slice *ret)
{
    *ret = text;
    return text.data[0] != '"' || !is_one_name(text) || unquote(p, text, ret);
}

bool parser_take_path(struct parser *p, struct slice *ret_text)
{
    struct lexer *l = &p->lexer;

    lexer_expect(l, "a field");
    if (l->now.kind != LEXEME_PATH || parser_is_at_constant(p))
        return lexer_fail_here(l);
    if (lexeme_is(lexer_peek(l), "("))
        return lexer_fail(l, l->now.text, "expected a field, but found the function %.*s",
                          LEXER_SHOW(l->now.text));
    *ret_text = l->now.text;
    lexer_step(l);
    return true;
}

/* Takes `name.` off the front of a path's text. */
static bool take_qualifier(struct slice *text, struct slice name)
{
    if (name.len == 0 || text->len <= name.len || !slice_begins(*text, name) ||
        text->data[name.len] != '.')
        return false;
    *text = slice_from(*text, name.len + 1);
    return true;
}

static bool begins_with_bucket(const struct parser *p, struct slice path)
{
    return p->own.len == 0 && slice_equal(path_first_name(path), slice_str(p->statement->bucket));
}

bool parser_is_qualified(const struct parser *p, struct slice path)
{
    return !p->names_member && begins_with_bucket(p, path) && path_has_qualifier(path);
}

bool parser_read_field(struct parser *p, struct slice text, struct parser_field *ret)
{
    struct slice rest = text;
    const char *why;
    size_t at;

    ret->is_joined = take_qualifier(&rest, p->other);
    if (!ret->is_joined)
        take_qualifier(&rest, p->own);
    why = path_parse(rest, &ret->path, &at);
    if (why)
        return lexer_fail(&p->lexer, text, "%s", why);
    if (begins_with_bucket(p, path_slice(&ret->path))) /* no bucket begins as `_value` does */
        p->names_member |= slice_begins(text, slice_str(".")) ||
                           slice_begins(text, slice_str("_")) ||
                           !path_has_qualifier(path_slice(&ret->path));
    if (slice_begins(text, slice_str("\"")) && is_one_name(text) &&
        p->n_quoted < LIMIT_PROGRAM_PATHS)
        p->quoted[p->n_quoted++] = ret->path;
    return true;
}

bool parser_take_own_path(struct parser *p, const char *clause, struct path *ret)
{
    struct parser_field field;
    struct slice text = {0};

    if (!parser_take_path(p, &text) || !parser_read_field(p, text, &field))
        return false;
    if (field.is_joined)
        return lexer_fail(&p->lexer, text,
                          "a joined field may appear only among the items, not after %s", clause);
    *ret = field.path;
    return true;
}

/* ---- constants ----------------------------------------------------------------------------- */

bool parser_is_at_constant(const struct parser *p)
{
    struct lexeme now = p->lexer.now;

    return now.kind == LEXEME_NUMBER || now.kind == LEXEME_STRING ||
           lexeme_is_among(now, "? NULL TRUE FALSE");
}

/* True if all of the text is an integer. */
static bool read_big(struct slice text, struct datum *ret)
{
    return text.len > 0 && decimal_read(text, ret) == text.len && ret->type != DATUM_REAL;
}

static bool has_only_digits(struct slice number)
{
    return !memchr(number.data, '.', number.len) && !memchr(number.data, 'e', number.len) &&
           !memchr(number.data, 'E', number.len);
}

static bool read_parameter(struct parser *p, struct datum *ret, struct slice *ret_typed)
{
    struct slice place = p->lexer.now.text;
    const struct quoit_value *v;

    if (p->n_marks++ >= p->n_parameters)
        return lexer_fail(&p->lexer, place, "this ? is parameter %zu, but %zu %s given", p->n_marks,
                          p->n_parameters, p->n_parameters == 1 ? "was" : "were");
    v = &p->parameters[p->n_marks - 1];
    if (v->kind == QUOIT_VALUE_NULL)
        return true;
    if (v->kind == QUOIT_VALUE_BOOL)
        *ret = datum_boolean(v->integer != 0);
    else if (v->kind == QUOIT_VALUE_INTEGER)
        *ret = datum_integer(v->integer);
    else if (v->kind == QUOIT_VALUE_DOUBLE && !isnan(v->number))
        *ret = datum_real(v->number);
    else if (v->kind == QUOIT_VALUE_STRING && (v->text || v->text_len == 0))
        *ret = datum_string(slice_of(v->text, v->text_len));
    else if (v->kind != QUOIT_VALUE_BIG || !v->text ||
             !read_big(slice_of(v->text, v->text_len), ret))
        return lexer_fail(&p->lexer, place,
                          "parameter %zu is not NULL, a boolean, a number or a string", p->n_marks);
    if (ret_typed && v->text)
        *ret_typed = slice_of(v->text, v->text_len);
    return true;
}

static bool note_rounded(struct parser *p, const struct datum *number)
{
    struct decimal_list *more = arena_alloc(&p->statement->arena, sizeof(*more));

    if (!more)
        return parser_fail_memory(p);
    *more = (struct decimal_list){p->statement->rounded, *number};
    p->statement->rounded = more;
    return true;
}

bool parser_take_constant(struct parser *p, struct datum *ret, struct slice *ret_typed)
{
    struct lexer *l = &p->lexer;
    bool is_read = true;

    *ret = (struct datum){.type = DATUM_NULL};
    lexer_expect(l, "a number, a 'string', TRUE, FALSE, NULL or ?");
    if (!parser_is_at_constant(p))
        return lexer_fail_here(l);
    if (l->now.kind == LEXEME_NUMBER) {
        decimal_read(l->now.text, ret);
        p->statement->has_inexact_integer |=
            ret->type == DATUM_REAL && has_only_digits(l->now.text);
        is_read = !ret->is_rounded || note_rounded(p, ret);
    } else if (l->now.kind == LEXEME_STRING) {
        ret->type = DATUM_STRING;
        is_read = unquote(p, l->now.text, &ret->bytes);
    } else if (lexeme_is(l->now, "?")) {
        is_read = read_parameter(p, ret, ret_typed);
    } else if (!lexeme_is(l->now, "NULL")) {
        *ret = datum_boolean(lexeme_is(l->now, "TRUE"));
    }
    p->has_long |= datum_is_long(ret);
    if (p->rounds)
        *ret = datum_rounded(ret);
    lexer_step(l);
    return is_read;
}
