/* cursor: the rows of one pass over a table, straight from the nodes or from its join's map. See
 * table_state.h. */
#include <stdlib.h>

#include "client/sql/table/table_state.h"
#include "client/sql/value.h"

/* Of the values of IN: some 100,000 UUIDs. For more, SQLite filters a scan. */
#define LIST_BYTES_MAX ((size_t)4 << 20)

struct cursor *cursor_new(struct table *t)
{
    struct cursor *c = calloc(1, sizeof(*c) + t->bound->n_columns * sizeof(c->row[0]));

    if (!c)
        return NULL;
    c->table = t;
    c->next = t->all->cursors;
    t->all->cursors = c;
    return c;
}

void cursor_free(struct cursor *c)
{
    struct cursor **link = &c->table->all->cursors;

    while (*link != c)
        link = &(*link)->next;
    *link = c->next;
    source_close(&c->source);
    buf_deinit(&c->list);
    buf_deinit(&c->rows);
    free(c);
}

/* ---- moving -------------------------------------------------------------------------------- */

/* These two append a row to `rows`, or return QUOIT_END. */
static int stream(struct cursor *c)
{
    size_t at = c->rows.len;
    int e;

    while ((e = source_next(&c->source, &c->rows)) == 0 && c->join->is_exact) {
        e = join_key_of(c->join, slice_from(buf_slice(&c->rows), at));
        if (e < 0 || (e == 0 && slice_equal(buf_slice(&c->join->key), buf_slice(&c->list))))
            break;
        c->rows.len = at;
    }
    if (e != 0)
        source_close(&c->source);
    return e;
}

static int fetch(struct cursor *c)
{
    struct datum value;
    struct slice row;
    int e;

    if (c->source.read)
        return stream(c);
    while ((e = c->is_seeking ? row_map_next(&c->join->map, &row) : QUOIT_END) == QUOIT_END &&
           row_take(&c->unsought, &value)) {
        e = join_seek(c->join, &value, c->unsought);
        if (e < 0)
            return e;
        c->is_seeking = true;
    }
    return e == 0 ? table_check(c->table, buf_append_slice(&c->rows, row)) : e;
}

int cursor_read_ahead(struct cursor *c, size_t n)
{
    struct slice rest;
    int e = 0;

    if (c->n_rows < n && c->at > 0) {
        buf_consume(&c->rows, c->at);
        c->at = 0;
    }
    while (c->n_rows < n && c->rows.len < TABLE_AHEAD_BYTES_MAX && (e = fetch(c)) == 0)
        c->n_rows++;
    if (e < 0 || c->n_rows == 0)
        return e < 0 ? e : 0;
    rest = slice_from(buf_slice(&c->rows), c->at);
    for (size_t i = 0; i < c->table->bound->n_columns; i++)
        row_take(&rest, &c->row[i]);
    c->end = c->rows.len - rest.len;
    return 0;
}

int cursor_step(struct cursor *c)
{
    if (c->n_rows == 0)
        return 0;
    c->at = c->end;
    c->n_rows--;
    return cursor_read_ahead(c, 1);
}

/* ---- starting ------------------------------------------------------------------------------ */

/* Gives null for a value that equals no cell. */
static int read_sought(const struct cursor *c, sqlite3_value *v, struct datum *ret)
{
    int e = table_check(c->table, sql_value_read(v, ret));

    if (e == 0 && ret->type == DATUM_STRING && sqlite.value_type(v) == SQLITE_BLOB)
        ret->type = DATUM_NULL;
    return e;
}

/* The join stops using a list that is too long, or in which two values could be coerced to one. */
static int read_list(struct cursor *c, sqlite3_value *list)
{
    const struct sql_tables *all = c->table->all;
    struct join *j = c->join;
    sqlite3_value *v = NULL;
    struct datum d;
    int rc;

    for (rc = sqlite.vtab_in_first(list, &v); rc == SQLITE_OK; rc = sqlite.vtab_in_next(list, &v)) {
        int e = read_sought(c, v, &d);

        if (e == 0 && d.type != DATUM_NULL)
            e = table_check(c->table, row_append(&c->list, &d));
        if (e < 0)
            return e;
        if (c->list.len > LIST_BYTES_MAX || (all->has_cast && datum_class(&d) == DATUM_REAL)) {
            row_map_clear(&j->map);
            j->is_list = false;
            j->n_columns = 0;
            j->method = JOIN_BROADCAST;
            return 0;
        }
    }
    return rc == SQLITE_DONE ? 0 : sql_run_fail_sqlite(all->run, all->db, rc);
}

/* A first pass is not worth a broadcast, unless it has equalities and an outer loop may bring more
 * values for them. */
static int is_single_pass(const struct join *j, bool *ret)
{
    *ret = !j->has_run && j->method == JOIN_BROADCAST;
    if (j->n_columns == 0 || j->is_list)
        return 0;
    for (struct cursor *c = j->table->all->cursors; c && *ret; c = c->next) {
        int e = c->n_rows > 0 ? cursor_read_ahead(c, 2) : 0;

        if (e < 0)
            return e;
        *ret = c->n_rows < 2;
    }
    return 0;
}

static int begin_pass(struct cursor *c, const struct datum *values)
{
    struct join *j = c->join;
    bool streams = false;
    int e = join_decide(j);

    if (e == 0)
        e = is_single_pass(j, &streams);
    if (e < 0)
        return e;
    j->has_run = true;
    for (size_t i = 0; e == 0 && streams && j->is_exact && i < j->n_columns; i++)
        e = join_pack(j, &values[i], &c->list);
    if (streams)
        return e < 0 ? e : source_open(&c->source, c->table);
    if (j->is_list) {
        c->unsought = buf_slice(&c->list);
        return 0;
    }
    c->is_seeking = true;
    return join_seek(j, values, (struct slice){0});
}

int cursor_start(struct cursor *c, struct join *j, sqlite3_value **arguments)
{
    struct datum values[JOIN_COLUMNS_MAX] = {0};
    int e;

    source_close(&c->source);
    c->join = j;
    c->is_seeking = false;
    c->list.len = c->unsought.len = c->rows.len = c->at = c->end = c->n_rows = 0;
    for (size_t i = 0; !j->is_list && i < j->n_columns; i++) {
        e = read_sought(c, arguments[i], &values[i]);
        if (e < 0 || values[i].type == DATUM_NULL)
            return e;
    }
    e = j->is_list ? read_list(c, arguments[0]) : 0;
    if (e == 0)
        e = begin_pass(c, values);
    return e < 0 ? e : cursor_read_ahead(c, 1);
}
