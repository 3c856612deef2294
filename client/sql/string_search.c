/* string_search: see string_search.h. A connection cannot call a function that it has replaced, so
 * SQLite's own runs in a second one, which is opened at the first call. */
#include "client/sql/string_search.h"

#include <stddef.h>
#include <stdint.h>

#define STEPS_MAX (INT64_C(1) << 30) /* allows 128 bytes to be sought in the largest value */
#define PATCH_STEP_BYTES 16          /* json_patch compares members, and each has over 4 bytes */

struct original {
    const char *sql;
    int64_t product_max;
    int value_bytes_max;
    sqlite3 *db;
    sqlite3_stmt *statement;
};

static int prepare(struct original *o)
{
    int rc;

    sqlite.close(o->db); /* of an attempt that has failed */
    rc = sqlite.open_v2(":memory:", &o->db, SQLITE_OPEN_READWRITE | SQLITE_OPEN_NOMUTEX, NULL);
    if (rc != SQLITE_OK)
        return rc;
    sqlite.limit(o->db, SQLITE_LIMIT_LENGTH, o->value_bytes_max);
    return sqlite.prepare_v2(o->db, o->sql, -1, &o->statement, NULL);
}

static void call(sqlite3_context *ctx, int n, sqlite3_value **values)
{
    struct original *o = sqlite.user_data(ctx);
    int rc = o->statement ? SQLITE_OK : prepare(o);

    for (int i = 0; rc == SQLITE_OK && i < n; i++)
        rc = sqlite.bind_value(o->statement, i + 1, values[i]);
    if ((int64_t)sqlite.value_bytes(values[0]) * sqlite.value_bytes(values[1]) > o->product_max) {
        sqlite.result_error(ctx,
                            "two strings are too long to search one for the other: shorten "
                            "either with substr",
                            -1);
    } else if (rc == SQLITE_OK && (rc = sqlite.step(o->statement)) == SQLITE_ROW) {
        sqlite.result_value(ctx, sqlite.column_value(o->statement, 0));
    } else {
        sqlite.result_error(ctx, sqlite.errmsg(o->db), -1);
        sqlite.result_error_code(ctx, rc);
    }
    sqlite.reset(o->statement);
}

static void destroy(void *ctx)
{
    struct original *o = ctx;

    sqlite.finalize(o->statement);
    sqlite.close(o->db);
    sqlite.free(o);
}

int sql_string_search_register(sqlite3 *db)
{
    static const struct {
        const char *name, *sql;
        int n_arguments, step_bytes;
    } list[] = {
        {"instr", "SELECT instr(?, ?)", 2, 1},
        {"replace", "SELECT replace(?, ?, ?)", 3, 1},
        {"glob", "SELECT glob(?, ?)", 2, 1},
        {"trim", "SELECT trim(?, ?)", 2, 1},
        {"ltrim", "SELECT ltrim(?, ?)", 2, 1},
        {"rtrim", "SELECT rtrim(?, ?)", 2, 1},
        {"json_patch", "SELECT json_patch(?, ?)", 2, PATCH_STEP_BYTES},
    };
    int rc = SQLITE_OK;

    for (size_t i = 0; rc == SQLITE_OK && i < sizeof(list) / sizeof(list[0]); i++) {
        struct original *o = sqlite.malloc64(sizeof(*o));

        if (!o)
            return SQLITE_NOMEM;
        *o = (struct original){.sql = list[i].sql,
                               .product_max = STEPS_MAX * list[i].step_bytes,
                               .value_bytes_max = sqlite.limit(db, SQLITE_LIMIT_LENGTH, -1)};
        rc = sqlite.create_function_v2(db, list[i].name, list[i].n_arguments,
                                       SQLITE_UTF8 | SQLITE_DETERMINISTIC | SQLITE_RESULT_SUBTYPE,
                                       o, call, NULL, NULL, destroy);
    }
    return rc;
}
