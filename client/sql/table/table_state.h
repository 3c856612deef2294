/* table_state: what the files of the virtual tables share.
 *
 * A row is packed (row_codec.h), with one datum for each column of its table. Functions that return
 * int may block, and may return a failure as in run.h.
 */
#ifndef QUOIT_CLIENT_SQL_TABLE_TABLE_STATE_H
#define QUOIT_CLIENT_SQL_TABLE_TABLE_STATE_H

#include "client/sql/table/row_map.h"
#include "client/sql/table/tables.h"
#include "proto/base/err.h"
#include "proto/base/limits.h"
#include "proto/query/row_codec.h"

#define JOIN_COLUMNS_MAX 8u /* more equalities would hardly narrow the rows */
#define JOIN_TAG "quoit"    /* follows the number of a join in SQLite's query plan */
/* Of the rows that a cursor holds only so that their values can be looked up in one batch. */
#define TABLE_AHEAD_BYTES_MAX ((size_t)1 << 20)
#define TABLE_PROJECTIONS_MAX (BINDER_COLUMNS_MAX / LIMIT_PROGRAM_PATHS + 1)

struct table {
    struct sql_tables *all;
    const struct bound_table *bound;
    size_t number;
    unsigned unused_keys;                   /* bits of _key and _sort: SQLite never reads them */
    uint64_t n_rounded[BINDER_COLUMNS_MAX]; /* cells with is_rounded; nodes count their own */
    uint8_t types[BINDER_COLUMNS_MAX];      /* that each column has had: bits by datum_type */
    bool has_skipped;                       /* a record, for its sort key */
    bool is_checked;                        /* its guesses have been checked */
    /* For whole records: each finds as many columns as a program can. Made when needed. */
    struct statement *projections[TABLE_PROJECTIONS_MAX];
};

/* A native select of a table's rows. Zeroed: closed. */
struct source {
    struct table *table;
    struct sql_read *read;
    bool is_whole; /* it gets whole records, and finds the columns itself */
};

enum join_method {
    JOIN_UNDECIDED,
    JOIN_LOOKUP,    /* the map has the rows of the values that were looked up */
    JOIN_BROADCAST, /* it is to get all rows */
    JOIN_LOADED     /* it has all rows */
};

/* How one loop of SQLite's plan finds its rows: by the values of these columns, which may be none.
 * It outlives cursors, which a correlated subquery opens again for each outer row. */
struct join {
    struct table *table;
    size_t columns[JOIN_COLUMNS_MAX], n_columns;
    bool is_list;  /* the one column is compared by IN */
    bool is_exact; /* SQLite does not test the equalities again */
    bool has_run;
    enum join_method method;
    size_t sought;    /* of a lookup: an index into `columns` */
    unsigned coerced; /* bits of `columns` in which text may be compared as a number */
    struct row_map map;
    struct buf key;
    struct buf latest; /* the first rows of the latest batch of lookups */
    uint64_t n_batches, cost, review_cost;
};

struct cursor {
    sqlite3_vtab_cursor base;
    struct table *table;
    struct cursor *next; /* among the open ones */
    struct join *join;
    struct source source;  /* open: the rows come from here */
    bool is_seeking;       /* they come from the join's map */
    struct buf list;       /* the packed values of IN; or the key that rows of `source` must have */
    struct slice unsought; /* the rest of them */
    struct buf rows;
    size_t at, end, n_rows; /* the current row's place in `rows`; the rows from there on */
    struct datum row[];     /* borrows from `rows` */
};

struct sql_tables {
    struct sql_run *run;
    sqlite3 *db;
    const struct bound_statement *bound;
    struct type_checks *checks;
    bool has_cast, has_collate; /* anywhere in the statement */
    struct table tables[BINDER_TABLES_MAX];
    struct join **joins; /* one for each plan that SQLite has considered */
    size_t n_joins, cap_joins;
    struct cursor *cursors;
    struct row_maps maps;
    sqlite3_stmt *to_number;
};

/* Passes on 0, and fails the statement for -ERR_NO_MEMORY. */
static inline int table_check(const struct table *t, int e)
{
    if (e < 0)
        sql_run_fail(t->all->run, e, "%s", err_text(e));
    return e;
}

/* Appends two strings. False: no memory. */
static inline bool table_put(struct buf *text, const char *a, const char *b)
{
    return buf_append_slice(text, slice_str(a)) == 0 && buf_append_slice(text, slice_str(b)) == 0;
}

/* False: the column is not fetched, and may be null in all rows. */
static inline bool table_uses(const struct table *t, size_t column)
{
    return column > 1 || !(t->unused_keys >> column & 1);
}

static inline bool table_is_key(const struct table *t, size_t column)
{
    return column == 0 && !t->bound->is_grouped;
}

/* ---- source.c ---- */
/* Selects all rows. */
int source_open(struct source *s, struct table *t);
/* Selects those that have one of n packed scalars in a column. May return SQL_READ_REFUSED. */
int source_open_values(struct source *s, struct table *t, size_t column, struct slice values,
                       size_t n);
/* Appends the next row, or returns QUOIT_END. */
int source_next(struct source *s, struct buf *out);
void source_close(struct source *s);
void source_free_projections(struct table *t);
/* Whether a local index finds the values of a column for this user. */
int source_has_index(const struct table *t, size_t column, bool *ret);
/* Whether more than n records of the bucket have a field. For NULL all count, and about n keys at
 * most are read. */
int source_exceeds(const struct table *t, const char *field, uint64_t n, bool *ret);

/* ---- join.c ---- */
/* Chooses the first method, unless that is done. */
int join_decide(struct join *j);
/* Makes row_map_next give all rows that may equal these values, one for each column, none null.
 * coming: packed values that will be sought next. */
int join_seek(struct join *j, const struct datum *values, struct slice coming);
/* Adds all rows of a source to the map, and closes it. */
int join_load(struct join *j, struct source *s);
/* Sets `key` to that of a row. QUOIT_NOT_FOUND: it has a null there, and so equals nothing. */
int join_key_of(struct join *j, struct slice row);
/* Appends a value to a key of the map. */
int join_pack(const struct join *j, const struct datum *value, struct buf *key);

/* ---- lookup.c ---- */
/* Adds to the map the rows that have a value in the sought column, and those of values that are
 * likely to follow. SQL_READ_REFUSED: the join is to broadcast instead. */
int lookup_fetch(struct join *j, const struct datum *value, struct slice coming);

/* ---- cursor.c ---- */
struct cursor *cursor_new(struct table *t); /* NULL: no memory */
void cursor_free(struct cursor *c);
/* Both leave n_rows at 0 if there is no further row. */
int cursor_start(struct cursor *c, struct join *j, sqlite3_value **arguments);
int cursor_step(struct cursor *c);
/* Tries to hold n rows, including the current one. */
int cursor_read_ahead(struct cursor *c, size_t n);

#endif
