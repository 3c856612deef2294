/* sql_fake_run: the failures, warnings and spill database of client/sql/run.h, without a thread. */
#ifndef QUOIT_TESTS_UNIT_CLIENT_SQL_FAKE_RUN_H
#define QUOIT_TESTS_UNIT_CLIENT_SQL_FAKE_RUN_H

#include "client/sql/run.h"
#include "proto/base/err.h"
#include "tests/unit/test.h"

struct sql_run {
    int code;
    char warnings[2048];
    sqlite3 *spill;
};

static sqlite3 *open_database(void)
{
    sqlite3 *db = NULL;

    assert_null(sqlite_load());
    assert_int_equal(sqlite.open_v2(":memory:", &db, SQLITE_OPEN_READWRITE, NULL), SQLITE_OK);
    assert_int_equal(sqlite.exec(db, "BEGIN", NULL, NULL, NULL), SQLITE_OK);
    return db;
}

int sql_run_spill(struct sql_run *run, sqlite3 **ret)
{
    *ret = run->spill = run->spill ? run->spill : open_database();
    return 0;
}

int sql_run_fail(struct sql_run *run, int code, const char *format, ...)
{
    run->code = run->code ? run->code : code;
    return run->code;
}

int sql_run_fail_sqlite(struct sql_run *run, sqlite3 *db, int rc)
{
    fail_msg("%s", sqlite.errmsg(db));
    return -ERR_INTERNAL;
}

void sql_run_warn(struct sql_run *run, const char *format, ...)
{
    size_t len = strlen(run->warnings);
    va_list args;

    va_start(args, format);
    vsnprintf(run->warnings + len, sizeof(run->warnings) - len, format, args);
    va_end(args);
}

void sql_run_doubt(struct sql_run *run, const char *format, ...)
    __attribute__((alias("sql_run_warn")));

#endif
