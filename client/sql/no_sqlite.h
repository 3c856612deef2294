/* no_sqlite: how the gateway keeps SQLite out of its process. Not part of the public API. */
#ifndef QUOIT_CLIENT_SQL_NO_SQLITE_H
#define QUOIT_CLIENT_SQL_NO_SQLITE_H

#include <stdbool.h>

struct quoit_select;

/* A process_heap_bytes into which nothing fits. A statement that needs SQLite is then refused
 * before SQLite is loaded. */
#define NO_SQLITE_HEAP_BYTES 1u

/* True if the select was refused because only SQLite could hold its groups or sorted rows. */
bool sql_dispatch_is_too_big(const struct quoit_select *s);
/* Hands a select that has given no row over to SQLite, if that can take it. A process that knows
 * the select to be too big thus avoids reading the bucket to find that out again. */
void sql_dispatch_start_over(struct quoit_select *s);
/* Loads SQLite now, while the process can still read files. A statement reports a failure. */
void sql_dispatch_load_sqlite(void);

#endif
