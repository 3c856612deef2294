/* aggregates: sum and avg, and the functions around min and max. See functions.h. */
#ifndef QUOIT_CLIENT_SQL_AGGREGATES_H
#define QUOIT_CLIENT_SQL_AGGREGATES_H

#include "client/sql/run.h"

/* Returns SQLite's result code. */
int sql_aggregates_register(sqlite3 *db, struct sql_run *run);

#endif
