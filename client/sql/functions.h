/* functions: the SQL functions that give a statement in SQLite the meaning that it has on nodes.
 *
 * Users call like, substr, substring, sum and avg, which replace SQLite's, and date_trunc. The
 * binder emits the others:
 *
 *     x REGEXP pattern       ILIKE
 *     quoit_test(n, x)       bound_test
 *     quoit_key(x)           sql_value_key
 *     quoit_check(x, probe)  x, which it shows to the probe (type_checks.h)
 *     quoit_time(x, ...)     x as the time of a date function (time_argument.h)
 *     quoit_bytes(x)         x; an error for a BLOB that reads as a boolean, array or object
 *     quoit_contains(a, x)   x IN a; NULL if x is, or if a is no array
 *     quoit_to_json(x)       x as an argument of a JSON function. These reject a BLOB, or from
 *                            SQLite 3.45 on may take it for JSONB
 *     quoit_from_json(x)     their result, with booleans, arrays and objects as in value.h
 *     quoit_rank(x, is_max)  a BLOB that sorts as x does in datum.h, for SQLite's min and max
 *     quoit_unrank(x)        its inverse
 */
#ifndef QUOIT_CLIENT_SQL_FUNCTIONS_H
#define QUOIT_CLIENT_SQL_FUNCTIONS_H

#include "client/sql/run.h"
#include "client/sql/type_checks.h"

/* It must outlive the connection. The statement need not be bound yet. */
struct sql_functions {
    struct sql_run *run;
    const struct bound_statement *bound;
    struct type_checks *checks; /* NULL until then */
};

/* Returns SQLite's result code. */
int sql_functions_register(sqlite3 *db, struct sql_functions *f);

#endif
