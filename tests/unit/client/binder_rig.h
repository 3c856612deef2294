/* binder_rig: runs a bound statement in SQLite, on a few fixed records and without a cluster.
 *
 * Each table is a real one, filled by running its native select. Rows are written as JSON values
 * with spaces between them, and end with `;`. A returned text is valid until the next call.
 */
#ifndef QUOIT_TESTS_UNIT_CLIENT_BINDER_RIG_H
#define QUOIT_TESTS_UNIT_CLIENT_BINDER_RIG_H

#include "client/select/statement.h"
#include "client/sql/functions.h"

struct binder_rig {
    struct binder_options options;
    struct bound_statement bound;
    struct quoit_mistake mistake;
    struct sql_functions functions;
    sqlite3 *db;
    sqlite3_stmt *stmt;
    struct datum cells[PROGRAM_ITEMS_MAX];
    struct buf text;
};

/* A rig starts zeroed, but for the parameters and the pushdown. Returns as binder_bind. */
int binder_rig_bind(struct binder_rig *r, struct slice text);
/* NULL, or SQLite's error. */
const char *binder_rig_prepare(struct binder_rig *r);
const char *binder_rig_rows(struct binder_rig *r);
/* The rows that the native planner gives for a statement without a join. */
const char *binder_rig_native_rows(struct binder_rig *r, const struct statement *s);
/* The native select of a table. */
const char *binder_rig_select(struct binder_rig *r, const struct bound_table *t);
void binder_rig_deinit(struct binder_rig *r);

#endif
