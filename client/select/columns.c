/* columns: parses the select list, GROUP BY and ORDER BY. See parser.h. */
#include "client/select/parser.h"
#include "proto/base/c_string.h"
#include "proto/query/decimal_text.h"
#include "proto/query/scalar.h"

#define TOO_MANY_COLUMNS "a query has at most %u columns: select _value, or an object as a whole"
/* Beside these words, two names in a row are other SQL than an item and its alias. */
#define NO_ITEMS "ALL DISTINCT NOT CASE SELECT"
#define NO_ALIASES                                                                                 \
    "FROM ISNULL NOTNULL NULL NOT AND OR IS IN BETWEEN LIKE ILIKE GLOB REGEXP MATCH COLLATE OVER " \
    "FILTER"

static const struct {
    const char *name;
    enum program_item_kind kind;
} aggregates[] = {{"COUNT", ITEM_COUNT},
                  {"SUM", ITEM_SUM},
                  {"AVG", ITEM_AVG},
                  {"MIN", ITEM_MIN},
                  {"MAX", ITEM_MAX}};

/* ---- as they are written ------------------------------------------------------------------- */

static bool take_argument(struct parser *p, struct parser_item *item)
{
    struct lexer *l = &p->lexer;

    lexer_step(l);
    lexer_step(l);
    if (lexeme_is(l->now, "*") && item->kind != ITEM_COUNT)
        return lexer_fail(l, l->now.text, "only count takes *: name a field");
    if (item->kind == ITEM_COUNT && (l->now.kind == LEXEME_NUMBER || lexeme_is(l->now, "*"))) {
        item->kind = ITEM_COUNT_ALL;
        lexer_step(l);
    } else if (!parser_take_path(p, &item->path)) {
        return false;
    }
    return lexer_need(l, ")");
}

static bool take_unit(struct parser *p, uint8_t *ret)
{
    struct slice place = p->lexer.now.text;
    struct datum name;

    if (!parser_take_constant(p, &name, NULL))
        return false;
    *ret = name.type == DATUM_STRING ? (uint8_t)scalar_unit(name.bytes) : SCALAR_NONE;
    return *ret || lexer_fail(&p->lexer, place, "the unit of date_trunc is " SCALAR_UNITS);
}

/* What follows the path of substr. */
static bool take_prefix_length(struct parser *p, uint8_t *ret)
{
    struct lexer *l = &p->lexer;
    struct slice first = l->now.text;
    struct datum from, n;

    if (!parser_take_constant(p, &from, NULL) || !lexer_need(l, ",") ||
        !parser_take_constant(p, &n, NULL))
        return false;
    if (from.type != DATUM_INTEGER || from.integer != 1 || n.type != DATUM_INTEGER ||
        n.integer < 1 || n.integer > SCALAR_PREFIX_MAX)
        return lexer_fail(l, lexer_since(l, first),
                          "nodes group only by the first 1 to %u characters", SCALAR_PREFIX_MAX);
    *ret = (uint8_t)(SCALAR_PREFIX + n.integer);
    return true;
}

/* A path, or a function of one. */
static bool take_scalar(struct parser *p, struct parser_item *item)
{
    struct lexer *l = &p->lexer;
    bool is_time = lexeme_is(l->now, "DATE_TRUNC");

    if ((!is_time && !lexeme_is_among(l->now, "SUBSTR SUBSTRING")) ||
        !lexeme_is(lexer_peek(l), "("))
        return parser_take_path(p, &item->path);
    lexer_step(l);
    lexer_step(l);
    if (is_time && (!take_unit(p, &item->function) || !lexer_need(l, ",")))
        return false;
    if (lexeme_is_among(l->now, LEXER_CLOCK_WORDS))
        return lexer_fail(l, l->now.text, "nodes group only by a function of a field");
    return parser_take_path(p, &item->path) &&
           (is_time || (lexer_need(l, ",") && take_prefix_length(p, &item->function))) &&
           lexer_need(l, ")");
}

/* A path, a function or an aggregate. */
static bool take_term(struct parser *p, struct parser_item *ret)
{
    struct lexer *l = &p->lexer;
    struct slice first = l->now.text;

    *ret = (struct parser_item){.kind = ITEM_PATH};
    for (size_t i = 0; i < sizeof(aggregates) / sizeof(aggregates[0]); i++) {
        if (lexeme_is(l->now, aggregates[i].name) && lexeme_is(lexer_peek(l), "("))
            ret->kind = aggregates[i].kind;
    }
    if (ret->kind == ITEM_PATH ? !take_scalar(p, ret) : !take_argument(p, ret))
        return false;
    ret->text = lexer_since(l, first);
    return true;
}

static bool is_at_bare_alias(const struct lexer *l)
{
    return l->now.kind == LEXEME_PATH && !lexeme_is_among(l->now, NO_ALIASES) &&
           lexeme_is_among(lexer_peek(l), ", FROM");
}

static bool take_item(struct parser *p, struct parser_item *ret)
{
    struct lexer *l = &p->lexer;
    struct slice first = l->now.text;
    bool needs_as = lexeme_is_among(l->now, NO_ITEMS);

    *ret = (struct parser_item){.kind = ITEM_STORED};
    if (l->now.kind == LEXEME_PATH && lexeme_is(lexer_peek(l), ".*")) {
        ret->path = first;
        lexer_step(l);
    }
    if (lexer_take(l, ret->path.len ? ".*" : "*")) {
        ret->text = lexer_since(l, first);
        return true;
    }
    lexer_expect(l, "an aggregate");
    if (lexeme_is(l->now, "FROM") && !lexeme_is_among(lexer_peek(l), ", AS FROM")) {
        lexer_expect(l, "a field");
        return lexer_fail_here(l);
    }
    if (!take_term(p, ret))
        return false;
    if (lexer_take(l, "AS") || (!needs_as && is_at_bare_alias(l)))
        return parser_take_alias(p, &ret->alias);
    return true;
}

bool parser_take_items(struct parser *p)
{
    struct lexer *l = &p->lexer;

    do {
        if (p->n_items == STATEMENT_COLUMNS_MAX)
            return lexer_fail(l, l->now.text, TOO_MANY_COLUMNS, STATEMENT_COLUMNS_MAX);
        if (!take_item(p, &p->items[p->n_items++]))
            return false;
    } while (lexer_take(l, ","));
    return true;
}

/* ---- columns ------------------------------------------------------------------------------- */

static bool read_output(struct parser *p, const struct parser_item *item, struct parser_output *ret)
{
    *ret = (struct parser_output){.kind = item->kind,
                                  .text = item->text,
                                  .alias = item->alias,
                                  .field.function = item->function};
    if (item->path.len > 0 && !parser_read_field(p, item->path, &ret->field))
        return false;
    return !ret->field.is_joined || item->kind == ITEM_PATH ||
           lexer_fail(&p->lexer, item->text,
                      "an aggregate of a joined field is not supported: the join comes after the "
                      "groups");
}

static bool add_column(struct parser *p, const struct parser_output *output, struct slice name)
{
    struct statement *s = p->statement;

    if (s->n_columns == STATEMENT_COLUMNS_MAX)
        return lexer_fail(&p->lexer, output->text, TOO_MANY_COLUMNS, STATEMENT_COLUMNS_MAX);
    p->outputs[p->n_outputs++] = *output;
    s->names[s->n_columns] = c_string_keep(&s->arena, name);
    return s->names[s->n_columns++] || parser_fail_memory(p);
}

static bool add_star(struct parser *p, const struct parser_item *item)
{
    static const enum path_root roots[] = {PATH_KEY, PATH_SORT, PATH_VALUE};
    struct parser_output output = {.text = item->text};
    struct slice own = p->own.len > 0 ? p->own : slice_str(p->statement->bucket);
    char name[PATH_TEXT_BYTES], root[PATH_TEXT_BYTES];

    output.field.is_joined = item->path.len > 0 && slice_equal(item->path, p->other);
    if (item->path.len > 0 && !output.field.is_joined && !slice_equal(item->path, own))
        return lexer_fail(&p->lexer, item->text,
                          "%.*s is no alias of a bucket; to get an object, select it without .*",
                          LEXER_SHOW(item->path));
    for (size_t i = 0; i < sizeof(roots) / sizeof(roots[0]); i++) {
        struct slice path = path_of_root(roots[i]);

        output.kind = roots[i] == PATH_VALUE ? ITEM_STORED : ITEM_PATH;
        output.field.path.len = (uint16_t)path.len;
        slice_put(output.field.path.bytes, path);
        c_string_copy(name, sizeof(name), slice_of(item->text.data, item->text.len - 1));
        c_string_append(name, sizeof(name), "%s", path_print(path, false, root));
        if (!add_column(p, &output, slice_str(name)))
            return false;
    }
    return true;
}

static bool add_term(struct parser *p, const struct parser_item *item)
{
    struct parser_output output;
    struct slice name = item->alias;

    return read_output(p, item, &output) &&
           (name.len > 0 || parser_name_path(p, item->text, &name)) && add_column(p, &output, name);
}

bool parser_name_columns(struct parser *p)
{
    for (const struct parser_item *item = p->items; item < p->items + p->n_items; item++) {
        if (item->kind == ITEM_STORED ? !add_star(p, item) : !add_term(p, item))
            return false;
    }
    return true;
}

size_t parser_find_output(struct parser *p, const struct parser_output *output)
{
    for (size_t i = 0; i < p->n_outputs; i++) {
        const struct parser_output *o = &p->outputs[i];

        if (o->kind == output->kind && o->field.is_joined == output->field.is_joined &&
            o->field.function == output->field.function &&
            slice_equal(path_slice(&o->field.path), path_slice(&output->field.path)))
            return i;
    }
    p->outputs[p->n_outputs] = *output;
    return p->n_outputs++;
}

/* ---- groups and orders --------------------------------------------------------------------- */

static bool take_position(struct parser *p, struct parser_output *ret)
{
    struct lexer *l = &p->lexer;
    size_t n = p->statement->n_columns;
    struct datum number;

    decimal_read(l->now.text, &number);
    if (number.type != DATUM_INTEGER || number.integer < 1 || (uint64_t)number.integer > n)
        return lexer_fail(l, l->now.text, "there is no column %.*s: the query has %zu",
                          LEXER_SHOW(l->now.text), n);
    *ret = p->outputs[number.integer - 1];
    lexer_step(l);
    return true;
}

/* The column that has the text of a path as its alias, or NULL. */
static const struct parser_output *find_alias(const struct parser *p, struct slice text)
{
    if (text.len > 2 && text.data[0] == '"')
        text = slice_of(text.data + 1, text.len - 2);
    for (size_t i = 0; text.len > 0 && i < p->statement->n_columns; i++) {
        if (slice_equal(p->outputs[i].alias, text))
            return &p->outputs[i];
    }
    return NULL;
}

/* True if the only column of this name is a field of the joined bucket. */
static bool names_joined(const struct parser *p, const struct parser_output *name)
{
    size_t n = 0, n_joined = 0;

    if (name->kind != ITEM_PATH || name->field.function ||
        memchr(name->text.data, '.', name->text.len) ||
        memchr(name->text.data, '[', name->text.len))
        return false;
    for (const struct parser_output *o = p->outputs; o < p->outputs + p->statement->n_columns;
         o++) {
        bool is_namesake = o->kind == ITEM_PATH && !o->field.function && o->alias.len == 0 &&
                           slice_equal(path_slice(&o->field.path), path_slice(&name->field.path));

        n += is_namesake;
        n_joined += is_namesake && o->field.is_joined;
    }
    return n == 1 && n_joined == 1;
}

/* A column by its position or alias, or else a path or an aggregate. */
static bool take_reference(struct parser *p, const char *clause, struct parser_output *ret)
{
    struct lexer *l = &p->lexer;
    struct slice first = l->now.text;
    const struct parser_output *aliased;
    struct parser_item item;

    lexer_expect(l, "a column's number, its alias");
    if (l->now.kind == LEXEME_NUMBER) {
        if (!take_position(p, ret))
            return false;
    } else if (!take_term(p, &item)) {
        return false;
    } else if (item.kind == ITEM_PATH && (aliased = find_alias(p, item.path))) {
        if (item.function)
            return lexer_fail(l, item.path, "nodes group only by a function of a field");
        *ret = *aliased;
    } else if (!read_output(p, &item, ret)) {
        return false;
    } else {
        p->statement->names_joined |= names_joined(p, ret);
    }
    ret->text = lexer_since(l, first);
    return !ret->field.is_joined ||
           lexer_fail(l, ret->text, "a joined field may appear only among the items, not after %s",
                      clause);
}

bool parser_take_groups(struct parser *p)
{
    struct lexer *l = &p->lexer;
    struct parser_output group = {0};

    do {
        if (!take_reference(p, "GROUP BY", &group))
            return false;
        if (group.kind != ITEM_PATH)
            return lexer_fail(l, group.text, "GROUP BY takes fields, not aggregates or *");
        if (p->n_groups == LIMIT_PROGRAM_PATHS)
            return lexer_fail(l, group.text, "GROUP BY takes at most %u fields",
                              LIMIT_PROGRAM_PATHS);
        p->groups[p->n_groups++] = group.field;
    } while (lexer_take(l, ","));
    return true;
}

bool parser_take_orders(struct parser *p)
{
    struct lexer *l = &p->lexer;
    struct parser_output by = {0};

    do {
        if (!take_reference(p, "ORDER BY", &by))
            return false;
        if (p->n_orders == PROGRAM_ORDERS_MAX)
            return lexer_fail(l, by.text, "ORDER BY takes at most %u items", PROGRAM_ORDERS_MAX);
        if (by.kind == ITEM_STORED) /* it sorts as _value does, and not by its text */
            by.kind = ITEM_PATH;
        p->orders[p->n_orders].item = (uint8_t)parser_find_output(p, &by);
        p->orders[p->n_orders++].is_descending = !lexer_take(l, "ASC") && lexer_take(l, "DESC");
    } while (lexer_take(l, ","));
    return true;
}
