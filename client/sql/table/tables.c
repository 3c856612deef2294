/* tables: the module that SQLite calls, and the costs by which it orders joins. See tables.h.
 *
 * SQLite recognizes a row by its primary key when it runs an OR as several passes, and in a RIGHT
 * JOIN; it does not report those columns as used. A group may have NULLs, so its key is one more
 * column, with its packed values.
 */
#include <strings.h>

#include "client/sql/table/table_state.h"
#include "client/sql/value.h"
#include "proto/base/array.h"
#include "proto/base/c_string.h"

/* Sizes are unknown. These guesses make SQLite begin with a table whose keys are named, and prefer
 * an equality on a key to other equalities, these to a list, and that to a scan. Any other
 * condition only breaks ties. */
#define SCAN_ROWS 1e6
#define FILTERED_ROWS 5e5
#define LIST_ROWS 1e4
#define NAMED_ROWS 100.0
#define EQUAL_ROWS 64.0
#define KEY_GAIN 16.0

/* SQLite frees it with the connection, which may be after the table. */
struct vtab {
    sqlite3_vtab base;
    struct table *table;
};

static struct table *table_of(sqlite3_vtab *base)
{
    return ((struct vtab *)base)->table;
}

static int on_connect(sqlite3 *db, void *table, int argc, const char *const *argv,
                      sqlite3_vtab **ret, char **ret_error)
{
    char text[BINDER_COLUMNS_MAX * sizeof("c999, ") + 80] = "CREATE TABLE t (";
    struct table *t = table;
    struct vtab *v;
    int rc;

    for (size_t i = 0; i < t->bound->n_columns; i++)
        c_string_append(text, sizeof(text), "c%zu, ", i);
    c_string_append(text, sizeof(text), "%s) WITHOUT ROWID",
                    t->bound->is_grouped ? "id BLOB HIDDEN PRIMARY KEY" : "PRIMARY KEY (c0, c1)");
    rc = sqlite.declare_vtab(db, text);
    if (rc != SQLITE_OK)
        return rc;
    v = calloc(1, sizeof(*v));
    if (!v)
        return SQLITE_NOMEM;
    v->table = t;
    *ret = (sqlite3_vtab *)v;
    return SQLITE_OK;
}

static int on_disconnect(sqlite3_vtab *base)
{
    free(base);
    return SQLITE_OK;
}

/* ---- planning ------------------------------------------------------------------------------ */

static bool is_equality(const struct table *t, sqlite3_index_info *info, int i)
{
    const struct sqlite3_index_constraint *c = &info->aConstraint[i];

    return c->usable && c->op == SQLITE_INDEX_CONSTRAINT_EQ &&
           (size_t)c->iColumn < t->bound->n_columns && !t->bound->columns[c->iColumn].is_stored &&
           strcasecmp(sqlite.vtab_collation(info, i), "BINARY") == 0;
}

static void use_constraint(struct join *j, sqlite3_index_info *info, int i)
{
    j->is_exact = !j->is_list && !j->table->all->has_cast;
    info->aConstraintUsage[i].omit = j->is_exact;
    j->columns[j->n_columns++] = (size_t)info->aConstraint[i].iColumn;
    info->aConstraintUsage[i].argvIndex = (int)j->n_columns;
}

/* Takes all equalities, or else one IN. SQLite does not report a collation that an IN has from its
 * subquery. */
static void choose_constraints(struct join *j, sqlite3_index_info *info)
{
    int list = -1;

    for (int i = 0; i < info->nConstraint && j->n_columns < JOIN_COLUMNS_MAX; i++) {
        if (!is_equality(j->table, info, i))
            continue;
        if (!sqlite.vtab_in(info, i, -1))
            use_constraint(j, info, i);
        else if (list < 0 || info->aConstraint[i].iColumn == 0)
            list = i;
    }
    j->is_list = j->n_columns == 0 && list >= 0 && !j->table->all->has_collate;
    if (j->is_list) {
        sqlite.vtab_in(info, list, 1);
        use_constraint(j, info, list);
    }
}

static bool names_keys(const char *where)
{
    for (const char *at = where; (at = strstr(at, "_key ")); at++) {
        if ((at == where || strchr(" (", at[-1])) &&
            (strncmp(at, "_key =", 6) == 0 || strncmp(at, "_key IN", 7) == 0))
            return true;
    }
    return false;
}

static double estimate_rows(const struct join *j)
{
    const struct bound_table *b = j->table->bound;
    double n;

    if (j->n_columns == 0 && names_keys(b->where))
        return NAMED_ROWS;
    if (j->n_columns == 0)
        return b->where[0] || b->is_grouped ? FILTERED_ROWS : SCAN_ROWS;
    n = j->is_list ? LIST_ROWS : EQUAL_ROWS / (double)j->n_columns;
    for (size_t i = 0; i < j->n_columns; i++) {
        if (table_is_key(j->table, j->columns[i]))
            return n / KEY_GAIN;
    }
    return n;
}

static int on_best_index(sqlite3_vtab *base, sqlite3_index_info *info)
{
    struct sql_tables *all = table_of(base)->all;
    struct join **joins =
        array_grow(all->joins, &all->cap_joins, all->n_joins + 1, sizeof(struct join *));
    struct join *j;

    if (!joins)
        return SQLITE_NOMEM;
    all->joins = joins;
    j = sqlite.malloc64(sizeof(*j)); /* under SQLite's heap limit, since the text sets how many */
    if (!j)
        return SQLITE_NOMEM;
    *j = (struct join){.table = table_of(base), .map.all = &all->maps};
    j->table->unused_keys &= ~(unsigned)info->colUsed;
    if (!j->table->bound->is_listing)
        choose_constraints(j, info);
    info->estimatedCost = 1 + estimate_rows(j);
    info->estimatedRows = (sqlite3_int64)info->estimatedCost;
    info->idxNum = (int)all->n_joins;
    info->idxStr = (char *)JOIN_TAG;
    joins[all->n_joins++] = j;
    return SQLITE_OK;
}

/* ---- cursors ------------------------------------------------------------------------------- */

static int on_open(sqlite3_vtab *base, sqlite3_vtab_cursor **ret)
{
    *ret = (sqlite3_vtab_cursor *)cursor_new(table_of(base));
    return *ret ? SQLITE_OK : SQLITE_NOMEM;
}

static int on_close(sqlite3_vtab_cursor *base)
{
    cursor_free((struct cursor *)base);
    return SQLITE_OK;
}

/* What SQLite computes from now on is for another record of an UPDATE or DELETE. */
static int moved(const struct cursor *c, int e)
{
    if (c->table->bound->is_target)
        type_checks_begin_record(c->table->all->checks);
    return e < 0 ? SQLITE_ERROR : SQLITE_OK;
}

static int on_filter(sqlite3_vtab_cursor *base, int join, const char *tag, int n,
                     sqlite3_value **arguments)
{
    struct cursor *c = (struct cursor *)base;

    return moved(c, cursor_start(c, c->table->all->joins[join], arguments));
}

static int on_next(sqlite3_vtab_cursor *base)
{
    struct cursor *c = (struct cursor *)base;

    return moved(c, cursor_step(c));
}

static int on_eof(sqlite3_vtab_cursor *base)
{
    return ((struct cursor *)base)->n_rows == 0;
}

/* The bytes of the grouped columns, which come first. Aggregates may differ between two reads. */
static size_t group_bytes(const struct cursor *c)
{
    size_t bytes = 0, i = 0;

    for (const char *at = c->table->bound->group_by; at && *at; at = strchr(at + 1, ','))
        bytes += row_datum_bytes(&c->row[i++]);
    return bytes;
}

static int on_column(sqlite3_vtab_cursor *base, sqlite3_context *ctx, int column)
{
    const struct cursor *c = (struct cursor *)base;

    if (!table_uses(c->table, (size_t)column))
        return SQLITE_INTERNAL;
    if (c->n_rows == 0)
        sqlite.result_null(ctx);
    else if ((size_t)column < c->table->bound->n_columns)
        sql_value_return(ctx, &c->row[column]);
    else
        sqlite.result_blob(ctx, c->rows.data + c->at, (int)group_bytes(c), SQLITE_TRANSIENT);
    return SQLITE_OK;
}

/* ---- all tables ---------------------------------------------------------------------------- */

/* Without xCreate, a module is one table of its own name. */
static const sqlite3_module module = {.xConnect = on_connect,
                                      .xDisconnect = on_disconnect,
                                      .xBestIndex = on_best_index,
                                      .xOpen = on_open,
                                      .xClose = on_close,
                                      .xFilter = on_filter,
                                      .xNext = on_next,
                                      .xEof = on_eof,
                                      .xColumn = on_column};

/* Whether the text has a word outside of strings. The binder has replaced the user's names. */
static bool has_keyword(const char *sql, const char *word)
{
    for (bool is_in_string = false; *sql; sql++) {
        is_in_string ^= *sql == '\'';
        if (!is_in_string && strncasecmp(sql, word, strlen(word)) == 0)
            return true;
    }
    return false;
}

int sql_tables_new(struct sql_run *run, sqlite3 *db, const struct bound_statement *bound,
                   struct type_checks *checks, uint64_t seed, struct sql_tables **ret)
{
    struct sql_tables *all = calloc(1, sizeof(*all));
    bool needs_keys = has_keyword(bound->sql, " OR ") || has_keyword(bound->sql, "RIGHT") ||
                      has_keyword(bound->sql, "FULL");

    if (!all)
        return sql_run_fail(run, -ERR_NO_MEMORY, "%s", err_text(-ERR_NO_MEMORY));
    all->run = run;
    all->db = db;
    all->bound = bound;
    all->checks = checks;
    all->has_cast = has_keyword(bound->sql, "CAST");
    all->has_collate = has_keyword(bound->sql, "COLLATE");
    all->maps = (struct row_maps){.run = run, .seed = seed, .bytes_max = ROW_MAPS_BYTES_MAX};
    for (size_t i = 0; i < bound->n_tables; i++) {
        char name[8] = "";
        int rc;

        c_string_append(name, sizeof(name), "t%zu", i);
        all->tables[i] = (struct table){.all = all, .bound = &bound->tables[i], .number = i};
        if (!needs_keys && !bound->tables[i].is_grouped && !bound->tables[i].skips_sort_keys)
            all->tables[i].unused_keys =
                bound->tables[i].n_columns > 2 ? 3 : 1; /* a select needs an item */
        rc = sqlite.create_module_v2(db, name, &module, &all->tables[i], NULL);
        if (rc != SQLITE_OK) {
            free(all);
            return sql_run_fail_sqlite(run, db, rc);
        }
    }
    *ret = all;
    return 0;
}

void sql_tables_free(struct sql_tables *all)
{
    if (!all)
        return;
    for (size_t i = 0; i < all->n_joins; i++) {
        struct join *j = all->joins[i];

        row_map_clear(&j->map);
        buf_deinit(&j->key);
        buf_deinit(&j->latest);
        sqlite.free(j);
    }
    for (size_t i = 0; i < BINDER_TABLES_MAX; i++)
        source_free_projections(&all->tables[i]);
    sqlite.finalize(all->to_number);
    free(all->joins);
    free(all);
}
