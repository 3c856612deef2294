/* types_view: see types_view.h. */
#include "client/command/import/types_view.h"

#include "client/command/cli.h"

#define NAME_BYTES 60u
#define LIST_BYTES 300u
/* A wide table must not bury the rest of the summary. */
#define WARNINGS_MAX 10u

static const char *const nouns[BECAME_KINDS] = {"number", "boolean", "text", "null"};
static const char *const plurals[BECAME_KINDS] = {"numbers", "booleans", "texts", "nulls"};

static struct text name_of(const struct types_column *c)
{
    return text_shown(slice_str(*c->name ? c->name : "\"\""), NAME_BYTES);
}

/* What all cells that are not empty became; BECAME_KINDS: the column is mixed. */
static enum became kind_of(const struct types_column *c)
{
    enum became kind = BECAME_NULL;

    for (enum became i = 0; i < BECAME_NULL; i++)
        if (c->became[i].n > 0)
            kind = kind == BECAME_NULL ? i : BECAME_KINDS;
    return kind;
}

/* A column without a name is mostly a separator at the end of each line. */
static bool is_stored(const struct types_column *c)
{
    return kind_of(c) != BECAME_NULL || c->became[BECAME_NULL].n > 0;
}

static void report_kinds(const struct types *t)
{
    static const char *const labels[] = {"numbers", "booleans", "text", "empty", "mixed"};
    uint64_t n_nulls = 0;

    for (enum became kind = 0; kind <= BECAME_KINDS; kind++) {
        struct text names = {""};

        for (size_t i = 0; i < t->n_columns; i++)
            if (is_stored(&t->columns[i]) && kind_of(&t->columns[i]) == kind)
                text_append(&names, "%s%s", *names.s ? ", " : "", name_of(&t->columns[i]).s);
        if (*names.s)
            report("import: %s: %s", labels[kind], text_shown(slice_str(names.s), LIST_BYTES).s);
    }
    for (size_t i = 0; i < t->n_columns; i++)
        n_nulls += t->columns[i].became[BECAME_NULL].n;
    if (n_nulls > 0)
        report("import: %s became null.", text_counted(n_nulls, "empty cell").s);
}

static struct text example_of(const struct types_count *count)
{
    return text_format("%s in line %s", count->example, text_count(count->line).s);
}

static struct text advice_of(const struct types_column *c, enum type type)
{
    return text_format("%s=%s", name_of(c).s, types_word(type));
}

/* For a column whose texts are mostly numbers in another style; "" for any other. */
static struct text style_warning(const struct types_column *c)
{
    bool is_comma = c->with_comma.n > c->with_point.n;
    const struct types_count *most = is_comma ? &c->with_comma : &c->with_point;
    struct text warning = {""};

    if (2 * most->n <= c->became[BECAME_TEXT].n)
        return warning;
    warning = text_format("has %s like %s. To store numbers, add %s to --types",
                          text_counted(most->n, "text").s, example_of(most).s,
                          advice_of(c, is_comma ? TYPE_COMMA : TYPE_POINT).s);
    if (c->with_comma.n == c->with_point.n)
        text_append(&warning, ", or %s if a comma begins the fraction", advice_of(c, TYPE_COMMA).s);
    return warning;
}

static struct text mixed_warning(const struct types_column *c)
{
    struct text warning = {"is mixed:"};

    for (size_t i = 0, n = 0; i < BECAME_NULL; i++)
        if (c->became[i].n > 0)
            text_append(&warning, "%s %s (%s)", n++ > 0 ? "," : "",
                        text_counted(c->became[i].n, nouns[i]).s, example_of(&c->became[i]).s);
    text_append(&warning,
                ". A comparison in a query finds only one kind. If they are all names or "
                "codes, add %s to --types",
                advice_of(c, TYPE_TEXT).s);
    return warning;
}

/* may_have_commas: the file may come from where 1.234 is above a thousand. */
static struct text warning_of(const struct types_column *c, bool may_have_commas)
{
    struct text warning = style_warning(c);

    if (*warning.s)
        return warning;
    if (may_have_commas && c->like_thousands.n > 0 && c->n_clear_points == 0)
        return text_format("has %s like %s, read with a decimal point. If the point parts "
                           "thousands, add %s to --types, and else %s",
                           text_counted(c->like_thousands.n, "number").s,
                           example_of(&c->like_thousands).s, advice_of(c, TYPE_COMMA).s,
                           advice_of(c, TYPE_NUMBER).s);
    return kind_of(c) == BECAME_KINDS ? mixed_warning(c) : warning;
}

void types_report(const struct types *t, char separator, bool is_quiet)
{
    bool may_have_commas = separator == ';';
    uint64_t n_warnings = 0;

    if (!is_quiet)
        report_kinds(t);
    for (size_t i = 0; i < t->n_columns; i++)
        may_have_commas |= t->columns[i].type == TYPE_COMMA ||
                           t->columns[i].with_comma.n > t->columns[i].with_point.n;
    for (size_t i = 0; i < t->n_columns; i++) {
        struct text warning = warning_of(&t->columns[i], may_have_commas);

        if (*warning.s && n_warnings++ < WARNINGS_MAX)
            report("import: the column %s %s.", name_of(&t->columns[i]).s, warning.s);
    }
    if (n_warnings > WARNINGS_MAX)
        report("import: and %s of that kind.",
               text_counted(n_warnings - WARNINGS_MAX, "more column").s);
}

json_t *types_json(const struct types *t)
{
    json_t *columns = json_array();

    for (size_t i = 0; i < t->n_columns; i++) {
        json_t *column;

        if (!is_stored(&t->columns[i]))
            continue;
        column = FIELDS({field_text("name", t->columns[i].name)});
        for (size_t kind = 0; kind < BECAME_KINDS; kind++)
            fields_add(column, field_int(plurals[kind], t->columns[i].became[kind].n));
        json_array_append_new(columns, column);
    }
    return columns;
}
