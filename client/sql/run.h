/* run: what the virtual tables need of the statement that they serve.
 *
 * The statement has a thread of its own, which runs only while the program's thread waits for it.
 * So nothing needs a lock. A function that *blocks* lets the program's thread poll the handle. It
 * may be called under sqlite3_step, but not while SQLite prepares, as in xBestIndex.
 *
 * A function that returns a negative code has failed the statement, with a sentence. Its caller
 * only returns an error to SQLite.
 */
#ifndef QUOIT_CLIENT_SQL_RUN_H
#define QUOIT_CLIENT_SQL_RUN_H

#include "client/sql/sqlite.h"
#include "proto/api/quoit.h"
#include "proto/query/datum.h"

struct sql_run;
struct sql_read; /* a select of the native planner */

/* Returned by sql_read_open if the native planner does not take the text, as when a condition is
 * too long for the nodes. The statement has not failed. */
#define SQL_READ_REFUSED 1

/* Copies its arguments, and sends nothing. table: its number in the statement, by which warnings
 * are collected; SIZE_MAX: it has none. 0, SQL_READ_REFUSED or a failure. */
int sql_read_open(struct sql_run *run, size_t table, const char *text,
                  const struct quoit_value *parameters, size_t n_parameters, struct sql_read **ret);
/* Blocks. Before the first row only. The plan lives as long as the read. 0 or a failure. */
int sql_read_explain(struct sql_read *read, const struct quoit_select_plan **ret);
/* Blocks. 0 with a row that lives until the next call that blocks, QUOIT_END, or a failure. An
 * unreadable partition is a failure. The _value of `*` is a string of the stored bytes. */
int sql_read_next(struct sql_read *read, const struct datum **ret_row);
void sql_read_close(struct sql_read *read); /* at any point; accepts NULL */
/* Whether the nodes' counters prove that a table's reads have met a value at a path. For an empty
 * path: whether they may have met any record. */
bool sql_run_has_seen(const struct sql_run *run, size_t table, struct slice path);

/* Opens a second, unsealed connection for the tables' own statements, or returns the one that is
 * open. It is inside a transaction, spills to disk, and is closed after the tables. 0 or a failure.
 */
int sql_run_spill(struct sql_run *run, sqlite3 **ret);

/* These keep only the first failure, and return its code. */
__attribute__((format(printf, 3, 4))) int sql_run_fail(struct sql_run *run, int code,
                                                       const char *format, ...);
int sql_run_fail_memory(struct sql_run *run);
int sql_run_fail_sqlite(struct sql_run *run, sqlite3 *db, int rc);
/* Adds a remark to the statement's progress, unless it is there already. */
__attribute__((format(printf, 2, 3))) void sql_run_warn(struct sql_run *run, const char *format,
                                                        ...);
/* The same for a warning that rows may be wrong. It fails an UPDATE or DELETE. */
__attribute__((format(printf, 2, 3))) void sql_run_doubt(struct sql_run *run, const char *format,
                                                         ...);

#endif
