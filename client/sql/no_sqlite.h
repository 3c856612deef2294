/* no_sqlite: how the gateway keeps SQLite out of its process. Not part of the public API. */
#ifndef QUOIT_CLIENT_SQL_NO_SQLITE_H
#define QUOIT_CLIENT_SQL_NO_SQLITE_H

/* A process_heap_bytes into which nothing fits. A statement that needs SQLite is then refused
 * before SQLite is loaded. */
#define NO_SQLITE_HEAP_BYTES 1u

#endif
