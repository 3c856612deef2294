/* join: finds the rows of a table that equal some values, by lookups or broadcast. See
 * table_state.h.
 *
 * Columns have no affinity, so 5 differs from '5', except beside a CAST to a numeric type. SQLite
 * does not tell a table about that. So once a statement with a CAST seeks a number in a column,
 * that column is *coerced*: its text is filed under the number that SQLite would make of it. That
 * may give too many rows, so in such a statement SQLite tests the equalities again.
 */
#include "client/sql/table/table_state.h"
#include "client/sql/value.h"

#define TO_NUMBER "SELECT CAST(?1 AS NUMERIC) WHERE CAST(?1 AS NUMERIC) = ?1"

/* ---- keys of the map ----------------------------------------------------------------------- */

static int coerce(struct sql_tables *all, struct datum *d)
{
    int e, rc = SQLITE_OK;
    sqlite3 *db;

    if (d->type != DATUM_STRING || d->bytes.len == 0)
        return 0;
    e = sql_run_spill(all->run, &db);
    if (e < 0)
        return e;
    sqlite.reset(all->to_number);
    if (!all->to_number)
        rc = sqlite.prepare_v2(db, TO_NUMBER, -1, &all->to_number, NULL);
    if (rc == SQLITE_OK)
        rc = sqlite.bind_text(all->to_number, 1, (const char *)d->bytes.data, (int)d->bytes.len,
                              SQLITE_TRANSIENT);
    if (rc == SQLITE_OK)
        rc = sqlite.step(all->to_number);
    if (rc == SQLITE_ROW)
        return sql_value_read(sqlite.column_value(all->to_number, 0), d);
    return rc == SQLITE_DONE ? 0 : sql_run_fail_sqlite(all->run, db, rc);
}

int join_pack(const struct join *j, const struct datum *value, struct buf *key)
{
    struct datum d = value->type == DATUM_WIDE ? datum_real(datum_double(value)) : *value;

    d = datum_canonical(&d);
    return table_check(j->table, row_append(key, &d));
}

static int make_key(struct join *j, const struct datum *values)
{
    int e = 0;

    j->key.len = 0;
    for (size_t i = 0; e == 0 && i < j->n_columns; i++) {
        struct datum d = values[i];

        if (j->coerced >> i & 1)
            e = coerce(j->table->all, &d);
        if (e == 0)
            e = join_pack(j, &d, &j->key);
    }
    return e;
}

/* ---- filling the map ----------------------------------------------------------------------- */

int join_key_of(struct join *j, struct slice row)
{
    struct datum values[JOIN_COLUMNS_MAX] = {0};

    for (size_t i = 0; i < j->n_columns; i++) {
        struct slice rest = row;

        for (size_t column = 0; column <= j->columns[i]; column++)
            row_take(&rest, &values[i]);
        if (values[i].type == DATUM_NULL)
            return QUOIT_NOT_FOUND;
    }
    return make_key(j, values);
}

static int add_row(struct join *j, struct slice row)
{
    int e = join_key_of(j, row);

    if (e == QUOIT_NOT_FOUND)
        return 0;
    return e < 0 ? e : row_map_add(&j->map, buf_slice(&j->key), row);
}

int join_load(struct join *j, struct source *s)
{
    int e = 0;

    while (e == 0) {
        size_t at = j->latest.len;

        e = source_next(s, &j->latest);
        if (e == 0)
            e = add_row(j, slice_from(buf_slice(&j->latest), at));
        if (j->method != JOIN_LOOKUP || j->latest.len > TABLE_AHEAD_BYTES_MAX)
            j->latest.len = at;
    }
    source_close(s);
    return e < 0 ? e : 0;
}

static int broadcast(struct join *j)
{
    struct source s;
    int e = source_open(&s, j->table);

    row_map_clear(&j->map);
    j->latest.len = 0;
    j->method = JOIN_LOADED;
    return e < 0 ? e : join_load(j, &s);
}

/* ---- seeking ------------------------------------------------------------------------------- */

int join_decide(struct join *j)
{
    bool is_found = false;
    int e = 0;

    if (j->method != JOIN_UNDECIDED)
        return 0;
    for (size_t i = 0; !is_found && i < j->n_columns; i++) {
        is_found = table_is_key(j->table, j->columns[i]);
        j->sought = i;
    }
    for (size_t i = 0; e == 0 && !is_found && i < j->n_columns; i++) {
        e = source_has_index(j->table, j->columns[i], &is_found);
        j->sought = i;
    }
    j->method = is_found ? JOIN_LOOKUP : JOIN_BROADCAST;
    return e;
}

/* Starts over if these values make another column coerced. */
static void note_numbers(struct join *j, const struct datum *values)
{
    unsigned coerced = j->coerced;

    for (size_t i = 0; i < j->n_columns; i++)
        coerced |= (unsigned)(datum_class(&values[i]) == DATUM_REAL) << i;
    if (coerced == j->coerced)
        return;
    j->coerced = coerced;
    row_map_clear(&j->map);
    if (j->method == JOIN_LOADED || coerced >> j->sought & 1)
        j->method = JOIN_BROADCAST;
}

static int seek(struct join *j, const struct datum *values)
{
    int e = make_key(j, values);

    return e < 0 ? e : row_map_seek(&j->map, buf_slice(&j->key));
}

int join_seek(struct join *j, const struct datum *values, struct slice coming)
{
    int e;

    if (j->table->all->has_cast)
        note_numbers(j, values);
    e = seek(j, values);
    if (e == QUOIT_NOT_FOUND && j->method != JOIN_LOADED) {
        e = j->method == JOIN_LOOKUP ? lookup_fetch(j, &values[j->sought], coming)
                                     : SQL_READ_REFUSED;
        if (e == SQL_READ_REFUSED)
            e = broadcast(j);
        if (e == 0)
            e = seek(j, values);
    }
    return e < 0 ? e : 0;
}
