/* The SELECT of an UPDATE or DELETE, and the mistakes in their clauses. */
#include "tests/unit/test.h"

#include "client/sql/dml/dml_statement.h"

static struct dml_statement s;
static struct dml_select made;
static struct quoit_mistake mistake;

static void clauses_become_a_select(void **state)
{
    static const char *const cases[][2] = {
        {"delete from 1-a.b;", "SELECT * FROM 1-a.b"},
        {"/* x */ DELETE FROM \"t\" u WHERE a OR b -- y", "SELECT * FROM \"t\" u WHERE (a OR b)"},
        {"UPDATE t AS u SET u.a=f(1, 2),b[0]=',)' WHERE a IN (SELECT b FROM c WHERE d LIMIT 1)",
         "SELECT *, (f(1, 2)), (',)') FROM t AS u WHERE (a IN (SELECT b FROM c WHERE d LIMIT 1))"},
        {"UPDATE t SET limit = limit-1, end = order WHERE from AND group IS DISTINCT FROM ?",
         "SELECT *, (limit-1), (order) FROM t WHERE (from AND group IS DISTINCT FROM ?)"},
        {"UPDATE t SET a = like, b = 1", "SELECT *, (like), (1) FROM t"},
        {"WITH a AS (SELECT 1), b(c) AS (VALUES (2)) UPDATE t SET .t.a = .\"x\"",
         "WITH a AS (SELECT 1), b(c) AS (VALUES (2)) SELECT *, (.\"x\") FROM t"},
    };

    for (size_t i = 0; i < ARRAY_LEN(cases); i++) {
        assert_true(quoit_sql_writes(cases[i][0]));
        assert_true(dml_parse(&s, slice_str(cases[i][0]), &mistake));
        assert_int_equal(dml_make_select(&s, DML_FORM_ROWS, &made), 0);
        assert_string_equal((const char *)made.text.data, cases[i][1]);
        assert_memory_equal(made.text.data + made.table_offset, s.table.data, s.table.len);
        assert_false(quoit_sql_writes(cases[i][1]));
        buf_deinit(&made.text);
    }
}

static void mistakes_have_a_place_and_a_fix(void **state)
{
    /* The text, what is left of it at the mistake, and a part of the sentence. */
    static const char *const cases[][3] = {
        {"DELETE t", "t", "expected FROM"},
        {"DELETE FROM", "", "the name of a bucket"},
        {"DELETE FROM t WHEREold", "WHEREold", "expected WHERE"},
        {"DELETE FROM t WHERE", "", "an expression"},
        {"DELETE FROM t; WHERE a", "WHERE a", "one statement"},
        {"DELETE FROM t WHERE a) OR (1", ") OR (1", "the end"},
        {"DELETE FROM t WHERE (a", "", "`)`"},
        {"DELETE FROM t WHERE a = 'x", "'x", "closing quote"},
        {"DELETE FROM t /* WHERE a", "/* WHERE a", "closing */"},
        {"DELETE FROM t WHERE a LIMIT 1", "LIMIT 1", "subquery"},
        {"DELETE FROM t USE INDEX (i)", "USE INDEX (i)", "subquery"},
        {"DELETE FROM t RETURNING *", "RETURNING *", "separately"},
        {"UPDATE t SET a = u.a FROM u", "FROM u", "subquery"},
        {"UPDATE t u SET u._sort = 1", "u._sort = 1", "cannot change a key"},
        {"UPDATE t SET t.a = 1", "t.a = 1", "bucket's name"},
        {"UPDATE t SET a.b = 1, a = 2", "a = 2", "twice"},
        {"UPDATE t SET _value = 1, a = 2", "a = 2", "twice"},
        {"UPDATE t SET a = \"Oslo\"", "\"Oslo\"", "single quotes"},
        {"UPDATE t SET a = 1,", "", "a field"},
        {"TRUNCATE t", "TRUNCATE t", "DELETE FROM"},
    };

    for (size_t i = 0; i < ARRAY_LEN(cases); i++) {
        assert_false(dml_parse(&s, slice_str(cases[i][0]), &mistake));
        assert_string_equal(cases[i][0] + mistake.offset, cases[i][1]);
        if (!strstr(mistake.text, cases[i][2]))
            fail_msg("%s: %s", cases[i][0], mistake.text);
    }
}

static void any_damaged_text_gives_places_within_it(void **state)
{
    static const char whole[] =
        "WITH a AS (SELECT 1) UPDATE t u SET a.b = f('x', ?), c = 1 WHERE d";
    char text[sizeof(whole)];

    for (size_t at = 0; at < strlen(whole); at++) {
        for (int byte = 0; byte < 128; byte++) {
            memcpy(text, whole, sizeof(whole));
            text[at] = (char)byte;
            if (dml_parse(&s, slice_str(text), &mistake)) {
                assert_int_equal(dml_make_select(&s, DML_FORM_CHECK, &made), 0);
                mistake =
                    (struct quoit_mistake){.has_place = true, .offset = (size_t)byte, .len = 9};
                dml_locate(&s, &made, &mistake);
                buf_deinit(&made.text);
            }
            assert_true(mistake.offset + mistake.len <= strlen(text));
        }
    }
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(clauses_become_a_select),
        cmocka_unit_test(mistakes_have_a_place_and_a_fix),
        cmocka_unit_test(any_damaged_text_gives_places_within_it),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
