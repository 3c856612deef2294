/* time_argument: quoit_time(x [, modifier]), which gives SQLite's date functions a time in a form
 * that they read.
 *
 *     2024-03-14 09:30:00,5+01     2024-03-14T09:30:00.5+01:00
 *     1710408600                   2024-03-14T09:30:00Z
 *
 * What SQLite reads by itself keeps its meaning: 'now', '12:30', a Julian day, a number whose first
 * modifier says what it counts, and whether a time has a zone. A boolean, which it would take for a
 * Julian day, becomes NULL.
 */
#ifndef QUOIT_CLIENT_SQL_TIME_ARGUMENT_H
#define QUOIT_CLIENT_SQL_TIME_ARGUMENT_H

#include "client/sql/sqlite.h"

void sql_time_argument(sqlite3_context *ctx, int n, sqlite3_value **values);

#endif
