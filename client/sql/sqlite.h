/* sqlite: the system's SQLite, loaded by the first statement that needs it.
 *
 * libquoit does not link SQLite, so a program needs no further library to build or to start. Call
 * sqlite3_step as `sqlite.step`. A function that is added to the list must exist in SQLite 3.40.
 */
#ifndef QUOIT_CLIENT_SQL_SQLITE_H
#define QUOIT_CLIENT_SQL_SQLITE_H

#include <sqlite3.h>

#ifndef SQLITE_RESULT_SUBTYPE
#define SQLITE_RESULT_SUBTYPE 0x001000000 /* needed from 3.45 on, and ignored before */
#endif

/* clang-format off */
#define SQLITE_FUNCTIONS(X) \
    X(aggregate_context) X(bind_blob) X(bind_text) X(close) X(column_blob) X(column_bytes) \
    X(column_count) X(column_text) X(column_value) X(create_function_v2) X(create_module_v2) \
    X(create_window_function) X(db_config) X(declare_vtab) X(drop_modules) X(errmsg) \
    X(error_offset) X(exec) X(finalize) X(free) X(hard_heap_limit64) X(libversion_number) X(limit) \
    X(malloc64) X(mprintf) X(open_v2) X(prepare_v2) X(progress_handler) X(reset) X(result_blob) \
    X(result_double) X(result_error) X(result_error_nomem) X(result_int64) X(result_null) \
    X(result_subtype) X(result_text) X(result_value) X(set_authorizer) X(step) X(threadsafe) \
    X(user_data) X(value_blob) X(value_bytes) X(value_double) X(value_int64) X(value_subtype) \
    X(value_text) X(value_type) X(vfs_find) X(vfs_register) X(vfs_unregister) X(vtab_collation) \
    X(vtab_in) X(vtab_in_first) X(vtab_in_next) X(bind_value) X(result_error_code)
/* clang-format on */

#define SQLITE_MEMBER(name) __typeof__(sqlite3_##name) *(name);
struct sqlite_functions {
    SQLITE_FUNCTIONS(SQLITE_MEMBER)
};

extern struct sqlite_functions sqlite; /* constant once sqlite_load has succeeded */

/* Any thread may call it, and often. Returns NULL, or a static sentence that says what to do. */
const char *sqlite_load(void);

/* These bracket all work in SQLite, and do not nest. A fork in another thread waits meanwhile, or
 * its child would inherit SQLite's global mutexes locked. */
void sqlite_enter(void);
void sqlite_leave(void);

#endif
