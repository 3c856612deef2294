/* source: reads a table's rows through a select of the native planner. See table_state.h. */
#include <inttypes.h>
#include <stdlib.h>

#include "client/sql/table/table_state.h"
#include "proto/base/c_string.h"
#include "proto/base/number.h"
#include "proto/query/json_parser.h"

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

    for (size_t i = 0; !s->is_whole && i < b->n_columns; i++)
        ok &= table_put(text, i ? ", " : "", b->columns[i].text);
    ok &= table_put(text, " FROM ", b->from);
    if (b->where[0])
        ok &= table_put(text, " WHERE ", b->where);
    if (in->n > 0)
        ok &= table_put(text, b->where[0] ? " AND " : " WHERE ", b->columns[in->column].text);
    for (size_t i = 0; i < in->n; i++)
        ok &= table_put(text, i ? "," : " IN (", i + 1 < in->n ? "?" : "?)");
    if (b->is_grouped && b->group_by[0])
        ok &= table_put(text, " GROUP BY ", b->group_by);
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

static int put_cells(struct table *t, size_t first, const struct datum *cells, size_t n,
                     struct buf *out)
{
    for (size_t i = 0; i < n; i++) {
        t->types[first + i] |= (uint8_t)(1u << cells[i].type);
        if (row_append(out, &cells[i]) < 0)
            return table_check(t, -ERR_NO_MEMORY);
    }
    return 0;
}

/* record: its key, sort key and value. */
static int project(struct table *t, const struct datum *record, struct buf *out)
{
    int e = put_cells(t, 0, record, 2, out);

    for (size_t first = 2; e == 0 && first < t->bound->n_columns; first += LIMIT_PROGRAM_PATHS) {
        size_t n = min_u64(t->bound->n_columns - first, LIMIT_PROGRAM_PATHS);
        struct slice paths[LIMIT_PROGRAM_PATHS] = {0};
        struct datum cells[LIMIT_PROGRAM_PATHS] = {0};
        uint32_t wanted = 0;

        for (size_t i = 0; i < n; i++) {
            paths[i] = t->bound->columns[first + i].path;
            cells[i] = record[2];
            wanted |= (uint32_t)!t->bound->columns[first + i].is_stored << i;
        }
        if (wanted)
            document_find(record[2].bytes, paths, wanted, cells);
        e = put_cells(t, first, cells, n, out);
    }
    return e;
}

int source_next(struct source *s, struct buf *out)
{
    struct table *t = s->table;
    const struct datum *row;
    int e;

    while ((e = sql_read_next(s->read, &row)) == 0 && t->bound->skips_sort_keys &&
           row[1].bytes.len > 0)
        t->has_skipped = true;
    if (e != 0)
        return e;
    return s->is_whole ? project(t, row, out) : put_cells(t, 0, row, t->bound->n_columns, out);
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
    chars_append(text, sizeof(text), "SELECT _key FROM %s WHERE %s = 0", b->from,
                 b->columns[column].text);
    e = require(t, sql_read_open(t->all->run, SIZE_MAX, text, NULL, 0, &read));
    if (e == 0 && (e = sql_read_explain(read, &plan)) == 0)
        *ret = plan->index[0] != '\0';
    sql_read_close(read);
    return e;
}

int source_exceeds(const struct table *t, uint64_t n, bool *ret)
{
    char text[LIMIT_NAME_BYTES + 64] = "";
    struct sql_read *read = NULL;
    const struct datum *row;
    int e;

    chars_append(text, sizeof(text), "SELECT _sort FROM '%s' LIMIT %" PRIu64, t->bound->bucket,
                 n + 1);
    e = require(t, sql_read_open(t->all->run, SIZE_MAX, text, NULL, 0, &read));
    for (uint64_t i = 0; e == 0 && i <= n; i++)
        e = sql_read_next(read, &row);
    sql_read_close(read);
    *ret = e == 0;
    return e < 0 ? e : 0;
}
