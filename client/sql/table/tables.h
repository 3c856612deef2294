/* tables: the buckets of a bound statement as virtual tables of SQLite. Functions that return int
 * return 0, or a failure as in run.h. */
#ifndef QUOIT_CLIENT_SQL_TABLE_TABLES_H
#define QUOIT_CLIENT_SQL_TABLE_TABLES_H

#include "client/sql/run.h"
#include "client/sql/type_checks.h"

struct sql_tables;

/* Makes t0, t1 and so on known to a connection. Does not block. `bound` and `checks` must
 * outlive the tables. seed: for hash tables. */
int sql_tables_new(struct sql_run *run, sqlite3 *db, const struct bound_statement *bound,
                   struct type_checks *checks, uint64_t seed, struct sql_tables **ret);
/* After the statement is finalized, and before the spill connection is closed. Accepts NULL. */
void sql_tables_free(struct sql_tables *all);

/* Blocks. Appends lines about each table, each after a newline, and no NUL. */
int sql_tables_explain(struct sql_tables *all, struct buf *out);
/* Blocks. Fails the statement for a wrong guess of the binder, in the tables read so far. */
int sql_tables_check_guesses(struct sql_tables *all);
/* Blocks. Fails it if this column of an UPDATE is computed from a field that no record has. */
int sql_tables_check_assigned(struct sql_tables *all, size_t column);
/* After the last row: warns about likely mistakes. */
void sql_tables_warn(const struct sql_tables *all);

#endif
