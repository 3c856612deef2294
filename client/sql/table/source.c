/* source: reads a table's rows through a select of the native planner. See table_state.h. */
#include <inttypes.h>
#include <stdlib.h>

#include "client/select/statement.h"
#include "client/sql/table/table_state.h"
#include "client/sql/value.h"
#include "proto/base/c_string.h"
#include "proto/base/number.h"

/* A test that is added to the table's condition. */
struct in_list {
    size_t column, n;
    const struct quoit_value *parameters; /* the table's, and then n more */
};

/* ---- opening ------------------------------------------------------------------------------- */

static bool write_select(const struct source *s, const struct in_list *in, struct buf *text)
{
    const struct bound_table *b = s->table->bound;
    bool ok = table_put(text, "SELECT ", s->is_whole ? "*" : "");

    for (size_t i = 0, n = 0; !s->is_whole && i < b->n_columns; i++) {
        if (table_uses(s->table, i))
            ok &= table_put(text, n++ ? ", " : "", b->columns[i].text);
    }
    ok &= table_put(text, " FROM ", b->from);
    if (b->where[0])
        ok &= table_put(text, " WHERE ", b->where);
    if (in->n > 0)
        ok &= table_put(text, b->where[0] ? " AND " : " WHERE ", b->columns[in->column].text);
    for (size_t i = 0; i < in->n; i++)
        ok &= table_put(text, i ? "," : " IN (", i + 1 < in->n ? "?" : "?)");
    /* Both types are sought in turn. Naming them leaves the nodes only booleans to sample. */
    if (in->n > 0 && b->columns[in->column].is_key)
        ok &= table_put(text, " AND (", b->columns[in->column].text) &&
              table_put(text, " >= '' OR ", b->columns[in->column].text) &&
              table_put(text, " >= -1e999", ")");
    if (b->is_grouped && b->group_by[0])
        ok &= table_put(text, " GROUP BY ", b->group_by);
    if (b->is_listing)
        ok &= table_put(text, b->order_by, "");
    return ok && buf_append(text, "", 1) == 0;
}

static int try_select(struct source *s, const struct in_list *in)
{
    const struct table *t = s->table;
    struct buf text = {0};
    int e = table_check(t, write_select(s, in, &text) ? 0 : -ERR_NO_MEMORY);

    if (e == 0)
        e = sql_read_open(t->all->run, t->number, (const char *)text.data, in->parameters,
                          t->bound->n_parameters + in->n, &s->read);
    buf_deinit(&text);
    return e;
}

static int open_select(struct source *s, struct table *t, const struct in_list *in)
{
    const struct bound_table *b = t->bound;
    int e;

    *s = (struct source){.table = t};
    for (size_t i = 0; i < b->n_columns; i++)
        s->is_whole |=
            b->columns[i].is_stored || slice_equal(b->columns[i].path, path_of_root(PATH_VALUE));
    e = try_select(s, in);
    if (e != SQL_READ_REFUSED || s->is_whole || b->is_grouped)
        return e;
    s->is_whole = true; /* nodes take only LIMIT_PROGRAM_PATHS paths */
    return try_select(s, in);
}

static int require(const struct table *t, int e)
{
    if (e != SQL_READ_REFUSED)
        return e;
    return sql_run_fail(t->all->run, -ERR_INTERNAL, "the read of %s could not be planned",
                        t->bound->bucket);
}

int source_open(struct source *s, struct table *t)
{
    return require(t, open_select(s, t, &(struct in_list){.parameters = t->bound->parameters}));
}

static struct quoit_value parameter_of(const struct datum *d)
{
    if (d->type == DATUM_BOOLEAN)
        return (struct quoit_value){.kind = QUOIT_VALUE_BOOL, .integer = d->boolean};
    if (d->type == DATUM_INTEGER)
        return (struct quoit_value){.kind = QUOIT_VALUE_INTEGER, .integer = d->integer};
    if (d->type == DATUM_REAL)
        return (struct quoit_value){.kind = QUOIT_VALUE_DOUBLE, .number = d->real};
    return (struct quoit_value){
        .kind = QUOIT_VALUE_STRING, .text = (const char *)d->bytes.data, .text_len = d->bytes.len};
}

int source_open_values(struct source *s, struct table *t, size_t column, struct slice values,
                       size_t n)
{
    size_t i, n_own = t->bound->n_parameters;
    struct quoit_value *parameters = calloc(n_own + n, sizeof(*parameters));
    int e;

    if (!parameters)
        return table_check(t, -ERR_NO_MEMORY);
    for (i = 0; i < n_own; i++)
        parameters[i] = t->bound->parameters[i];
    for (struct datum d; row_take(&values, &d); i++)
        parameters[i] = parameter_of(&d);
    e = open_select(s, t, &(struct in_list){column, n, parameters});
    free(parameters);
    return e;
}

void source_close(struct source *s)
{
    sql_read_close(s->read);
    s->read = NULL;
}

/* ---- rows ---------------------------------------------------------------------------------- */

static int put_cell(struct table *t, size_t column, struct datum cell, struct buf *out)
{
    char digits[DECIMAL_TEXT_BYTES];

    t->types[column] |= (uint8_t)(1u << cell.type);
    t->n_rounded[column] += cell.is_rounded;
    if (t->bound->columns[column].probe)
        type_checks_note(t->all->checks, t->bound->columns[column].probe, &cell);
    if (t->bound->columns[column].is_key)
        cell = sql_value_key(&cell, digits);
    return table_check(t, row_append(out, &cell));
}

/* Adds the program for the n columns from `first` on. */
static int add_projection(struct table *t, size_t first, size_t n)
{
    const struct bound_column *columns = t->bound->columns + first;
    struct statement *st = calloc(1, sizeof(*st));
    struct quoit_mistake mistake = {0};
    struct buf text = {0};
    bool ok = st != NULL;
    int e = -ERR_NO_MEMORY;

    t->projections[first / LIMIT_PROGRAM_PATHS] = st;
    for (size_t i = 0; i < n; i++)
        ok &=
            table_put(&text, i ? ", " : "SELECT ", columns[i].is_stored ? "_key" : columns[i].text);
    if (ok && table_put(&text, " FROM ", t->bound->from))
        e = statement_parse(st, buf_slice(&text), NULL, 0, &mistake);
    buf_deinit(&text);
    return table_check(t, e);
}

/* record: its key, sort key and value. */
static int project(struct table *t, size_t first, const struct datum *record, struct buf *out)
{
    const struct key key = {.partition = record[0].bytes, .sort = record[1].bytes};
    size_t n = min_u64(t->bound->n_columns - first, LIMIT_PROGRAM_PATHS);
    int e = t->projections[first / LIMIT_PROGRAM_PATHS] ? 0 : add_projection(t, first, n);
    const struct statement *st = t->projections[first / LIMIT_PROGRAM_PATHS];
    struct datum data[LIMIT_PROGRAM_PATHS];

    if (e < 0)
        return e;
    program_find(&st->program, st->program.shown_paths, &key, record[2].bytes, data);
    for (size_t i = 0; e == 0 && i < n; i++) {
        size_t path = st->program.items[st->columns[i].item].path;

        e = put_cell(t, first + i, t->bound->columns[first + i].is_stored ? record[2] : data[path],
                     out);
    }
    return e;
}

void source_free_projections(struct table *t)
{
    for (size_t i = 0; i < TABLE_PROJECTIONS_MAX && t->projections[i]; i++) {
        statement_deinit(t->projections[i]);
        free(t->projections[i]);
    }
}

int source_next(struct source *s, struct buf *out)
{
    const struct datum null = {.type = DATUM_NULL}, *row;
    struct table *t = s->table;
    int e;

    while ((e = sql_read_next(s->read, &row)) == 0 && t->bound->skips_sort_keys &&
           row[1].bytes.len > 0)
        t->has_skipped = true;
    for (size_t i = 0; e == 0 && s->is_whole && i < t->bound->n_columns; i += LIMIT_PROGRAM_PATHS)
        e = project(t, i, row, out);
    for (size_t i = 0; e == 0 && !s->is_whole && i < t->bound->n_columns; i++)
        e = put_cell(t, i, table_uses(t, i) ? *row++ : null, out);
    return e;
}

/* ---- facts about the bucket ---------------------------------------------------------------- */

int source_has_index(const struct table *t, size_t column, bool *ret)
{
    const struct bound_table *b = t->bound;
    const struct quoit_select_plan *plan = NULL;
    char text[PATH_TEXT_BYTES + LIMIT_NAME_BYTES + 64] = "";
    struct sql_read *read = NULL;
    int e;

    *ret = false;
    if (b->is_grouped || path_root(b->columns[column].path) != PATH_VALUE ||
        strstr(b->from, "USE INDEX"))
        return 0;
    c_string_append(text, sizeof(text), "SELECT _key FROM %s WHERE %s = 0", b->from,
                    b->columns[column].text);
    e = require(t, sql_read_open(t->all->run, SIZE_MAX, text, NULL, 0, &read));
    if (e == 0 && (e = sql_read_explain(read, &plan)) == 0)
        *ret = plan->index[0] != '\0';
    sql_read_close(read);
    return e;
}

int source_exceeds(const struct table *t, const char *field, uint64_t n, bool *ret)
{
    char text[PATH_TEXT_BYTES + LIMIT_NAME_BYTES + 80] = "";
    struct sql_read *read = NULL;
    const struct datum *row;
    int e;

    c_string_append(text, sizeof(text), "SELECT _sort FROM '%s'", t->bound->bucket);
    if (field)
        c_string_append(text, sizeof(text), " WHERE %s IS NOT NULL", field);
    c_string_append(text, sizeof(text), " LIMIT %" PRIu64, n + 1);
    e = require(t, sql_read_open(t->all->run, SIZE_MAX, text, NULL, 0, &read));
    for (uint64_t i = 0; e == 0 && i <= n; i++)
        e = sql_read_next(read, &row);
    sql_read_close(read);
    *ret = e == 0;
    return e < 0 ? e : 0;
}
