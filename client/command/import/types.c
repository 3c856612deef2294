/* types: see types.h. */
#include "client/command/import/types.h"

#include <stdlib.h>
#include <strings.h>

#include "client/command/import/csv.h"
#include "client/command/import/numeral.h"
#include "client/command/text/typed.h"
#include "proto/err.h"
#include "proto/query/datum.h"

static const struct {
    const char *word;
    const char *wants; /* what a cell must be; NULL: anything */
    enum numeral_style style;
} kinds[TYPES] = {
    [TYPE_TEXT] = {"text"},
    [TYPE_AUTO] = {"auto"},
    [TYPE_NUMBER] = {"number", "a number like 1234.5", NUMERAL_PLAIN},
    [TYPE_POINT] = {"decimal-point", "a number like 1,234.5", NUMERAL_POINT},
    [TYPE_COMMA] = {"decimal-comma", "a number like 1.234,5", NUMERAL_COMMA},
    [TYPE_BOOLEAN] = {"boolean", "true or false, yes or no, 1 or 0"},
};

const char *types_word(enum type type)
{
    return kinds[type].word;
}

static bool is_word(struct slice s, const char *word)
{
    return s.len == strlen(word) && (s.len == 0 || !strncasecmp((const char *)s.data, word, s.len));
}

/* ---- the option ---------------------------------------------------------------------------- */

struct wish {
    bool is_default; /* `auto`, for all columns that are not named */
    struct slice name;
    enum type type;
};

/* Takes the next part of the option, and the comma behind it. A name may have commas, but no =. */
static bool take_wish(const char **rest, struct wish *ret)
{
    const char *word = *rest, *equals = strchr(word, '=');
    size_t len = strcspn(word, ",");

    *ret = (struct wish){.is_default = is_word(csv_trimmed(slice_of(word, len)), "auto")};
    if (!ret->is_default) {
        if (!equals)
            return false;
        ret->name = csv_trimmed(slice_of(word, (size_t)(equals - word)));
        word = equals + 1;
        len = strcspn(word, ",");
    }
    while (ret->type < TYPES && !is_word(csv_trimmed(slice_of(word, len)), kinds[ret->type].word))
        ret->type++;
    *rest = word + len + (word[len] == ',');
    return ret->type < TYPES;
}

int types_init(struct types *t, const char *option)
{
    struct wish wish;

    *t = (struct types){.option = option};
    while (take_wish(&option, &wish))
        if (!*option)
            return 0;
    t->why = text_format("give auto, or COLUMN=TYPE, or both, as in auto,zip=text. TYPE is one of");
    for (size_t i = 0; i < TYPES; i++)
        text_append(&t->why, "%s %s", i > 0 ? "," : "", kinds[i].word);
    return -ERR_BAD_REQUEST;
}

/* The column of exactly this name, else one that differs in case. */
static struct types_column *column_named(const struct types *t, struct slice name)
{
    struct types_column *found = NULL;

    for (size_t i = 0; i < t->n_columns; i++) {
        if (slice_equal(name, slice_str(t->columns[i].name)))
            return &t->columns[i];
        if (!found && is_word(name, t->columns[i].name))
            found = &t->columns[i];
    }
    return found;
}

static int refuse_name(struct types *t, struct slice name)
{
    struct text names = {""};

    for (size_t i = 0; i < t->n_columns; i++)
        text_append(&names, "%s%s", i > 0 ? ", " : "", t->columns[i].name);
    t->why = text_format("--types: no column is named %s. Its columns are %s",
                         text_shown(name, 100).s, text_shown(slice_str(names.s), 200).s);
    return -ERR_BAD_REQUEST;
}

int types_bind(struct types *t, char *const *names, size_t n_names)
{
    enum type others = TYPE_TEXT;
    struct wish wish;

    t->columns = calloc(n_names, sizeof(*t->columns));
    if (!t->columns) {
        t->why = text_format("out of memory");
        return -ERR_NO_MEMORY;
    }
    t->n_columns = n_names;
    for (const char *rest = t->option; take_wish(&rest, &wish);)
        others = wish.is_default ? TYPE_AUTO : others;
    for (size_t i = 0; i < n_names; i++)
        t->columns[i] = (struct types_column){.name = names[i], .type = others};
    for (const char *rest = t->option; take_wish(&rest, &wish);) {
        struct types_column *column = column_named(t, wish.name);

        if (wish.is_default)
            continue;
        if (!column)
            return refuse_name(t, wish.name);
        column->type = wish.type;
    }
    return 0;
}

void types_deinit(struct types *t)
{
    free(t->columns);
    t->columns = NULL;
}

/* ---- cells --------------------------------------------------------------------------------- */

struct reading {
    enum became became;
    struct slice json; /* unless it is text */
    uint8_t digits[NUMERAL_BYTES_MAX + 1];
};

static void set_boolean(struct reading *r, bool is_true)
{
    r->became = BECAME_BOOLEAN;
    r->json = slice_str(is_true ? "true" : "false");
}

/* A cell that does not fit its type is text. */
static void read_cell(enum type type, struct slice cell, struct reading *r)
{
    static const char *const booleans[] = {"false", "true", "f", "t", "no",
                                           "yes",   "n",    "y", "0", "1"};

    r->became = BECAME_TEXT;
    r->json = cell = csv_trimmed(cell);
    if (type == TYPE_TEXT)
        return;
    if (cell.len == 0) {
        r->became = BECAME_NULL;
        r->json = slice_str("null");
    } else if (type == TYPE_AUTO) {
        struct quoit_value value = typed_read(cell);

        if (value.kind == QUOIT_VALUE_BOOL)
            set_boolean(r, value.integer);
        else if (value.kind != QUOIT_VALUE_STRING)
            r->became = BECAME_NUMBER;
    } else if (type == TYPE_BOOLEAN) {
        for (size_t i = 0; i < sizeof(booleans) / sizeof(booleans[0]); i++)
            if (is_word(cell, booleans[i]))
                set_boolean(r, i % 2);
    } else {
        r->json = slice_of(r->digits, numeral_json(cell, kinds[type].style, r->digits));
        r->became = r->json.len > 0 ? BECAME_NUMBER : BECAME_TEXT;
    }
}

bool types_fits(struct types *t, size_t column, struct slice cell)
{
    const struct types_column *c = &t->columns[column];
    struct reading r;

    if (!kinds[c->type].wants)
        return true;
    read_cell(c->type, cell, &r);
    if (r.became == BECAME_TEXT)
        t->why = text_format("%s is %s, and not %s", text_shown(slice_str(c->name), 24).s,
                             text_shown(cell, 24).s, kinds[c->type].wants);
    return r.became != BECAME_TEXT;
}

static void count(struct types_count *c, struct slice cell, uint64_t line)
{
    if (c->n++ > 0)
        return;
    c->line = line;
    text_show(cell, c->example, sizeof(c->example));
}

/* Counts what tells that the numbers of a column are written in another style. */
static void count_styles(struct types_column *c, const struct reading *r, uint64_t line)
{
    uint8_t digits[NUMERAL_BYTES_MAX + 1];

    if (r->became == BECAME_NUMBER && memchr(r->json.data, '.', r->json.len)) {
        if (numeral_json(r->json, NUMERAL_COMMA, digits))
            count(&c->like_thousands, r->json, line);
        else
            c->n_clear_points++;
    } else if (r->became == BECAME_TEXT && !numeral_json(r->json, NUMERAL_PLAIN, digits)) {
        if (numeral_json(r->json, NUMERAL_POINT, digits))
            count(&c->with_point, r->json, line);
        if (numeral_json(r->json, NUMERAL_COMMA, digits))
            count(&c->with_comma, r->json, line);
    }
}

int types_write(struct types *t, size_t column, struct slice cell, uint64_t line, struct buf *out)
{
    struct types_column *c = &t->columns[column];
    struct datum text = datum_string(cell);
    struct reading r;

    read_cell(c->type, cell, &r);
    count(&c->became[r.became], cell, line);
    if (c->type == TYPE_AUTO)
        count_styles(c, &r, line);
    return r.became == BECAME_TEXT ? datum_print(&text, out) : buf_append_slice(out, r.json);
}
