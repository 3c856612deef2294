/* string_search: bounds the work of SQLite's instr, replace, glob, trim and json_patch.
 *
 * They take time in proportion to the product of two lengths, and SQLite checks for a deadline or
 * Ctrl-C only between calls. So a call that could take more than a few seconds fails. */
#ifndef QUOIT_CLIENT_SQL_STRING_SEARCH_H
#define QUOIT_CLIENT_SQL_STRING_SEARCH_H

#include "client/sql/sqlite.h"

/* Returns SQLite's result code. */
int sql_string_search_register(sqlite3 *db);

#endif
