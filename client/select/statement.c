/* statement: see statement.h. This file parses the clauses, and generates the programs. */
#include <stdlib.h>

#include "client/select/parser.h"
#include "client/select/unsupported.h"
#include "proto/base/c_string.h"
#include "proto/base/err.h"
#include "proto/bucket_definition.h"

/* Words that may follow a bucket's name, here or in other SQL, and so are no alias without AS. */
#define CLAUSES                                                                                    \
    "USE LEFT JOIN INNER RIGHT FULL CROSS NATURAL ON USING WHERE GROUP ORDER LIMIT HAVING OFFSET " \
    "FETCH UNION INTERSECT EXCEPT"
#define NAME_BYTES "abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ0123456789-_."

/* ---- clauses ------------------------------------------------------------------------------- */

/* The name of a bucket or an index, which is no token: it may have `-`, and begin with a digit. */
static bool take_name(struct parser *p, const char *what, char ret[LIMIT_NAME_BYTES + 1])
{
    struct lexer *l = &p->lexer;
    struct slice first = l->now.text, name = slice_of(first.data, 0);
    const uint8_t *end = l->text.data + l->text.len;

    while (name.data + name.len < end &&
           memchr(NAME_BYTES, name.data[name.len], sizeof(NAME_BYTES) - 1))
        name.len++;
    lexer_expect(l, what);
    if (name.len > 0)
        lexer_go_to(l, name.data + name.len);
    else if (l->now.kind != LEXEME_STRING && !slice_begins(first, slice_str("\"")))
        return lexer_fail_here(l);
    else if (!parser_take_alias(p, &name))
        return false;
    if (!bucket_name_is_valid(name))
        return lexer_fail(l, lexer_since(l, first),
                          "%s has 1 to %u letters, digits, '-', '_' and '.', and begins with a "
                          "letter or a digit",
                          what, LIMIT_NAME_BYTES);
    chars_copy(ret, LIMIT_NAME_BYTES + 1, name);
    return true;
}

/* Without AS, a word is an alias only before a clause. So `users WHER age` fails at the WHER. */
static bool take_bucket(struct parser *p, char ret[LIMIT_NAME_BYTES + 1], struct slice *ret_alias)
{
    struct lexer *l = &p->lexer;
    struct lexeme next;

    if (!take_name(p, "the name of a bucket", ret))
        return false;
    next = lexer_peek(l);
    if (lexer_skip(l, "AS") || (l->now.kind == LEXEME_PATH && !lexeme_is_among(l->now, CLAUSES) &&
                                (next.kind == LEXEME_END || lexeme_is_among(next, CLAUSES " ; ,"))))
        return parser_take_alias(p, ret_alias);
    return true;
}

/* Notes the clause's two words as one. */
static bool take_clause(struct lexer *l, const char *word, const char *both)
{
    lexer_expect(l, both);
    return lexer_skip(l, word);
}

static bool take_index(struct parser *p)
{
    struct lexer *l = &p->lexer;

    p->statement->names_index = true;
    return lexer_need(l, "INDEX") && lexer_need(l, "(") &&
           (lexer_take(l, ")") ||
            (take_name(p, "the name of an index", p->statement->index) && lexer_need(l, ")")));
}

static bool take_side(struct parser *p, struct parser_output *ret)
{
    *ret = (struct parser_output){.kind = ITEM_PATH};
    return parser_take_path(p, &ret->text) && parser_read_field(p, ret->text, &ret->field);
}

/* *ret_by: the path of the first bucket that has the key. */
static bool take_join(struct parser *p, struct parser_output *ret_by)
{
    struct statement *s = p->statement;
    struct lexer *l = &p->lexer;
    struct parser_output sides[2];
    struct slice first;
    bool is_second;

    lexer_skip(l, "OUTER");
    if (!lexer_need(l, "JOIN"))
        return false;
    first = l->now.text;
    if (!take_bucket(p, s->other, &p->other))
        return false;
    p->own = p->own.len ? p->own : slice_str(s->bucket);
    p->other = p->other.len ? p->other : slice_str(s->other);
    if (slice_equal(p->own, p->other))
        return lexer_fail(l, lexer_since(l, first),
                          "both buckets are called %.*s: give this one an alias of its own",
                          LEXER_SHOW(p->other));
    if (!lexer_need(l, "ON") || !take_side(p, &sides[0]) || !lexer_need(l, "=") ||
        !take_side(p, &sides[1]))
        return false;
    is_second = sides[1].field.is_joined;
    if (sides[0].field.is_joined == is_second || lexeme_is_among(l->now, "AND OR") ||
        path_root(path_slice(&sides[is_second].field.path)) != PATH_KEY)
        return lexer_fail(l, lexer_since(l, sides[0].text),
                          "a join looks records up by their key alone: write ON %.*s._key = field",
                          LEXER_SHOW(p->other));
    *ret_by = sides[!is_second];
    return true;
}

static bool take_from(struct parser *p)
{
    struct lexer *l = &p->lexer;
    struct parser_output by = {0};

    if (!lexer_need(l, "FROM") || !take_bucket(p, p->statement->bucket, &p->own) ||
        (take_clause(l, "USE", "USE INDEX") && !take_index(p)))
        return false;
    if (lexeme_is(l->now, ","))
        return lexer_fail(l, l->now.text, UNSUPPORTED_JOINS);
    if ((take_clause(l, "LEFT", "LEFT JOIN") && !take_join(p, &by)) || !parser_name_columns(p))
        return false;
    if (p->statement->other[0])
        p->join_output = parser_find_output(p, &by);
    return true;
}

static bool take_limit(struct parser *p)
{
    struct lexer *l = &p->lexer;
    struct slice place = l->now.text;
    struct datum n = {0};

    if (parser_is_at_constant(p) && !parser_take_constant(p, &n, NULL))
        return false;
    if (n.type != DATUM_INTEGER || n.integer < 0)
        return lexer_fail(l, place, "LIMIT takes a whole number from 0 to 2^63 - 1");
    p->statement->limit = (uint64_t)n.integer;
    return !lexeme_is(l->now, ",") || lexer_fail(l, l->now.text, UNSUPPORTED_OFFSET);
}

static bool take_end(struct parser *p)
{
    struct lexer *l = &p->lexer;

    if (lexer_skip(l, ";") && l->now.kind != LEXEME_END)
        return lexer_fail(l, l->now.text, "nothing may follow the `;`: run one query at a time");
    lexer_expect(l, "the end");
    if (l->now.kind != LEXEME_END)
        return lexer_fail_here(l);
    return p->n_marks == p->n_parameters ||
           lexer_fail(l, (struct slice){0}, "%zu %s given, but the query has %zu ?",
                      p->n_parameters, p->n_parameters == 1 ? "parameter was" : "parameters were",
                      p->n_marks);
}

static bool take_statement(struct parser *p)
{
    struct lexer *l = &p->lexer;

    return lexer_need(l, "SELECT") && parser_take_items(p) && take_from(p) &&
           (!lexer_take(l, "WHERE") || parser_take_condition(p)) &&
           (!take_clause(l, "GROUP", "GROUP BY") ||
            (lexer_need(l, "BY") && parser_take_groups(p))) &&
           (!take_clause(l, "ORDER", "ORDER BY") ||
            (lexer_need(l, "BY") && parser_take_orders(p))) &&
           (!lexer_take(l, "LIMIT") || take_limit(p)) && take_end(p);
}

/* ---- programs ------------------------------------------------------------------------------ */

static bool is_among(const struct path *list, size_t n, struct slice path)
{
    for (size_t i = 0; i < n; i++) {
        if (slice_equal(path_slice(&list[i]), path))
            return true;
    }
    return false;
}

static struct slice unqualified(const struct parser *p, const struct path *path, struct path *room)
{
    return parser_is_qualified(p, path_slice(path)) ? path_unqualified(path_slice(path), room)
                                                    : path_slice(path);
}

/* Whether a column is among the groups. Of `city` and `users.city` it takes the group's form. */
static bool find_group(const struct parser *p, struct path *column)
{
    struct path rooms[2];

    if (is_among(p->groups, p->n_groups, path_slice(column)))
        return true;
    for (size_t i = 0; i < p->n_groups; i++) {
        if (slice_equal(unqualified(p, &p->groups[i], &rooms[0]),
                        unqualified(p, column, &rooms[1]))) {
            *column = p->groups[i];
            return true;
        }
    }
    return false;
}

static bool check_groups(struct parser *p)
{
    bool is_grouped = p->n_groups > 0;

    for (size_t i = 0; i < p->n_outputs; i++)
        is_grouped |= p->outputs[i].kind >= ITEM_COUNT_ALL;
    for (size_t i = 0; is_grouped && i < p->n_outputs; i++) {
        struct parser_output *o = &p->outputs[i];

        if (o->kind < ITEM_COUNT_ALL && !o->field.is_joined &&
            (o->kind == ITEM_STORED || !find_group(p, &o->field.path)))
            return lexer_fail(&p->lexer, o->text,
                              "%.*s has many values in a group: name %s after GROUP BY, or take "
                              "an aggregate such as min",
                              LEXER_SHOW(o->text),
                              o->text.data[o->text.len - 1] == '*' ? "fields" : "it");
    }
    return true;
}

/* Keeps what the builder has so far. */
static bool write_program(struct parser *p, struct slice *ret)
{
    struct buf bytes = {0};
    int e = program_build_finish(&p->builder, &bytes);
    uint8_t *to = e < 0 ? NULL : arena_alloc(&p->statement->arena, bytes.len);

    if (to)
        *ret = slice_keep(&to, buf_slice(&bytes));
    buf_deinit(&bytes);
    if (e == -ERR_BAD_REQUEST)
        return parser_check_built(p, false, (struct slice){0});
    return to || parser_fail_memory(p);
}

static bool finish(struct parser *p, struct program *ret)
{
    struct slice bytes = {0};

    return write_program(p, &bytes) &&
           (program_read(bytes, ret) ||
            lexer_fail(&p->lexer, (struct slice){0}, "%s", err_text(-ERR_INTERNAL)));
}

/* Adds the outputs of one bucket as items, and notes the item of each in items[]. */
static bool add_items(struct parser *p, bool is_joined, uint8_t *items)
{
    for (size_t i = 0; i < p->n_outputs; i++) {
        const struct parser_output *o = &p->outputs[i];

        if (o->field.is_joined != is_joined)
            continue;
        items[i] = p->builder.n_items;
        if (!parser_check_built(
                p, program_build_item(&p->builder, o->kind, path_slice(&o->field.path)), o->text))
            return false;
    }
    return true;
}

static bool write_programs(struct parser *p)
{
    struct statement *s = p->statement;
    /* Then nodes send the records as they are. */
    bool is_star =
        p->n_items == 1 && p->items[0].kind == ITEM_STORED && !s->other[0] && p->n_orders == 0;
    uint8_t items[sizeof(p->outputs) / sizeof(p->outputs[0])] = {0, 1, 2};

    if (!write_program(p, &s->condition) || (!is_star && !add_items(p, false, items)))
        return false;
    for (size_t i = 0; i < p->n_groups; i++) {
        if (!is_among(p->groups, i, path_slice(&p->groups[i])))
            program_build_group(&p->builder, path_slice(&p->groups[i]));
    }
    for (size_t i = 0; i < p->n_orders; i++)
        program_build_order(&p->builder, items[p->orders[i].item], p->orders[i].is_descending);
    /* The limit of plain rows is the walk's. It stays out of the program, and so out of tokens. */
    if (p->n_groups > 0 || p->n_orders > 0)
        p->builder.limit = s->limit;
    if (!finish(p, &s->program))
        return false;
    program_build_init(&p->builder);
    if (s->other[0] && (!add_items(p, true, items) || !finish(p, &s->joined)))
        return false;
    s->join_item = items[p->join_output];
    for (size_t i = 0; i < s->n_columns; i++) {
        s->columns[i] = (struct statement_column){.is_joined = p->outputs[i].field.is_joined,
                                                  .is_stored = p->outputs[i].kind == ITEM_STORED,
                                                  .item = items[i]};
    }
    for (size_t i = 0; i < s->program.n_paths; i++) {
        s->quoted_paths |= (uint32_t)is_among(p->quoted, p->n_quoted, s->program.paths[i]) << i;
        s->program.qualified_paths |= (uint32_t)parser_is_qualified(p, s->program.paths[i]) << i;
    }
    return true;
}

static bool parse(struct parser *p, struct slice text, struct quoit_mistake *mistake)
{
    lexer_init(&p->lexer, text, mistake);
    program_build_init(&p->builder);
    return take_statement(p) && check_groups(p) && write_programs(p);
}

static bool parse_again(struct parser *p, struct slice text, bool rounds,
                        struct quoit_mistake *mistake)
{
    p->statement->n_columns = 0;
    memset(&p->n_marks, 0, sizeof(*p) - offsetof(struct parser, n_marks));
    p->rounds = rounds;
    return parse(p, text, mistake);
}

/* After a pass that has rounded long integers: keeps its programs, and makes the exact ones. Their
 * constants take more room. If they do not fit, the query runs rounded, as it did in 0.3. */
static bool parse_exactly(struct parser *p, struct slice text, struct quoit_mistake *mistake)
{
    struct statement *s = p->statement;
    struct slice program = s->program.bytes, condition = s->condition;
    struct quoit_mistake before = *mistake;

    if (parse_again(p, text, false, mistake)) {
        s->rounded_program = program;
        s->rounded_condition = condition;
        return true;
    }
    if (p->lacks_memory)
        return false;
    *mistake = before;
    s->has_inexact_integer = true;
    return parse_again(p, text, true, mistake);
}

int statement_parse(struct statement *s, struct slice text, const struct quoit_value *parameters,
                    size_t n_parameters, struct quoit_mistake *mistake)
{
    struct parser *p = calloc(1, sizeof(*p));
    int e = 0;

    *s = (struct statement){.limit = PROGRAM_NO_LIMIT};
    arena_init(&s->arena, SIZE_MAX);
    if (!p) {
        *mistake = (struct quoit_mistake){.size = mistake->size};
        chars_append(mistake->text, sizeof(mistake->text), "%s", err_text(-ERR_NO_MEMORY));
        return -ERR_NO_MEMORY;
    }
    p->statement = s;
    p->parameters = parameters;
    p->n_parameters = n_parameters;
    p->rounds = true;
    if (!parse(p, text, mistake) || (p->has_long && !parse_exactly(p, text, mistake)))
        e = p->lacks_memory ? -ERR_NO_MEMORY : -ERR_BAD_REQUEST;
    free(p);
    return e;
}

void statement_deinit(struct statement *s)
{
    arena_deinit(&s->arena);
}
