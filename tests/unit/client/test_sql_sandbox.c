/* The sandbox holds by itself, for text that the binder would never let through. */
#include "tests/unit/test.h"

#include "client/sql/sandbox.h"
#include "proto/base/err.h"

/* 4 MB in a table that SQLite makes for itself. */
#define SPILLS                                                                                     \
    "WITH RECURSIVE r(n) AS (SELECT 1 UNION ALL SELECT n + 1 FROM r LIMIT 20) "                    \
    "SELECT count(*) FROM (SELECT DISTINCT n, zeroblob(200000) FROM r)"

static struct temp_vfs vfs;
static sqlite3 *db;

static int set_up(void **state)
{
    return sqlite_load() || temp_vfs_init(&vfs, 0) < 0 || sandbox_open(&vfs, &db) < 0;
}

static int tear_down(void **state)
{
    int rc = sqlite.close(db);

    temp_vfs_deinit(&vfs);
    return rc;
}

static int run(const char *sql)
{
    return sqlite.exec(db, sql, NULL, NULL, NULL);
}

static void a_sealed_connection_only_selects(void **state)
{
    static const char *const refused[] = {
        "PRAGMA page_size",
        "CREATE TABLE IF NOT EXISTS t(a); INSERT INTO t VALUES (1)",
        "UPDATE t SET a = 2",
        "DELETE FROM t",
        "BEGIN; COMMIT",
        "SELECT * FROM pragma_page_size",
        "SELECT sqlite_source_id()"};

    for (size_t i = 0; i < sizeof(refused) / sizeof(refused[0]); i++)
        assert_int_equal(run(refused[i]), SQLITE_OK);
    sandbox_seal(db);
    for (size_t i = 0; i < sizeof(refused) / sizeof(refused[0]); i++)
        assert_int_not_equal(run(refused[i]), SQLITE_OK);
    assert_int_not_equal(run("UPDATE sqlite_master SET name = 'u'"), SQLITE_OK);
    assert_int_equal(run("SELECT UPPER(value) FROM json_each('[1]')"), SQLITE_OK);
}

static void no_named_file_is_opened(void **state)
{
    sqlite3 *other = NULL;

    assert_int_equal(sqlite.open_v2("/dev/null", &other, SQLITE_OPEN_READONLY, vfs.name),
                     SQLITE_CANTOPEN);
    sqlite.close(other);
    assert_int_not_equal(run("ATTACH ':memory:' AS a"), SQLITE_OK);
    assert_int_not_equal(run("SELECT * FROM dbstat"), SQLITE_OK);
}

static void a_closed_file_no_longer_counts(void **state)
{
    char text[256] = "";

    assert_int_equal(run(SPILLS), SQLITE_OK);
    assert_int_equal(vfs.bytes, 0);
    vfs.bytes_max = 1u << 20;
    assert_int_equal(sandbox_failure(&vfs, db, run(SPILLS), text, sizeof(text)), -ERR_REFUSED);
    assert_non_null(strstr(text, "more than 1 MiB"));
    assert_int_equal(vfs.bytes, 0);
}

static void now_is_that_of_the_statement(void **state)
{
    vfs.now_ms = INT64_C(2451545) * 86400000;
    assert_int_equal(run("SELECT json(iif(date('now') = '2000-01-01', '1', 'no'))"), SQLITE_OK);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test_setup_teardown(a_sealed_connection_only_selects, set_up, tear_down),
        cmocka_unit_test_setup_teardown(no_named_file_is_opened, set_up, tear_down),
        cmocka_unit_test_setup_teardown(a_closed_file_no_longer_counts, set_up, tear_down),
        cmocka_unit_test_setup_teardown(now_is_that_of_the_statement, set_up, tear_down),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
