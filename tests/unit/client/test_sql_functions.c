/* test_sql_functions: values on their way out of SQLite, and the functions that we give it. */
#include "client/sql/functions.h"
#include "client/sql/like.h"
#include "client/sql/value.h"
#include "tests/unit/client/sql_fake_run.h"

#define JSON(text) "CAST('" text "' AS BLOB)"
#define EXTREMES                                                                                   \
    "quoit_unrank(min(quoit_rank(column1, 0))), quoit_unrank(max(quoit_rank(column1, 1))) FROM "
#define SLIDING "sum(column1) OVER (ROWS 1 PRECEDING) FROM "

static struct sql_run fake;
static sqlite3 *ours;

int bound_test(const struct bound_statement *s, size_t test, const struct datum *value)
{
    return value->type == DATUM_BOOLEAN ? value->boolean : -1;
}

/* All cells, with 'strings' and <bytes> marked; or the error. */
static const char *cells(const char *items)
{
    static char out[512];
    char text[1024], digits[DECIMAL_TEXT_BYTES];
    sqlite3_stmt *statement = NULL;
    struct quoit_value v;

    out[0] = fake.warnings[0] = '\0';
    snprintf(text, sizeof(text), "SELECT %s", items);
    if (sqlite.prepare_v2(ours, text, -1, &statement, NULL) != SQLITE_OK)
        return sqlite.errmsg(ours);
    while (sqlite.step(statement) == SQLITE_ROW) {
        for (int i = 0; i < sqlite.column_count(statement); i++) {
            assert_int_equal(sql_value_export(sqlite.column_value(statement, i), false, digits, &v),
                             0);
            test_note(out, sizeof(out),
                      v.kind == QUOIT_VALUE_STRING  ? " '%.*s'"
                      : v.kind == QUOIT_VALUE_BYTES ? " <%.*s>"
                                                    : " %.*s",
                      (int)v.text_len, v.text);
        }
    }
    return sqlite.finalize(statement) == SQLITE_OK ? out + 1 : sqlite.errmsg(ours);
}

#define gives(items, expected) assert_string_equal(cells(items), expected)

static void results_get_their_types_back(void **state)
{
    gives("NULL, 1, 2.0, 1e999, '', '[1]', x'31', x'30'", "null 1 2.0 1e999 '' '[1]' true false");
    gives(JSON("[1,23]") "," JSON("{}") "," JSON("[1") ", x'32', x''", "[1,23] {} <[1> <2> <>");
    gives("quoit_key(CAST(x'ff0041' AS TEXT)) = CAST(x'ff0041' AS TEXT)", "1");
    gives("quoit_key(-7), quoit_key(''), quoit_key(7.0), quoit_key(x'31')", "'-7' '' null null");
    gives("quoit_test(0, x'31'), quoit_test(0, x'30'), quoit_test(0, 1)", "1 0 null");
}

/* The first two are also JSONB, by their first byte and length. */
static void json_functions_take_and_give_our_values(void **state)
{
    gives("quoit_to_json(" JSON("[1,23]") ") ->> 1, quoit_to_json(" JSON("{\"a\":12}") ") ->> 'a'",
          "23 12");
    gives("quoit_from_json(json_array(quoit_to_json(x'31'), quoit_to_json(" JSON(
              "[]") "), "
                    "quoit_to_json('[]'), quoit_to_json(0.1 + 0.2), quoit_to_json(json('\"a\"'))))",
          "[true,[],\"[]\",0.30000000000000004,\"a\"]");
    gives("quoit_from_json(json_extract('[\"[]\"]', '$[0]')), quoit_from_json('[false]' -> 0)",
          "'[]' false");
}

static void a_search_that_could_outlast_the_deadline_fails(void **state)
{
    static const char *const calls[] = {"instr(a, a)", "replace(a, a, '')", "a GLOB a",
                                        "trim(a, a)",  "ltrim(a, a)",       "rtrim(a, a)"};
    char text[128];

    gives("instr(1234, 3), instr(NULL, ''), replace('aba', 'a', 'cc'), 'ab' GLOB '?[b]'",
          "3 null 'ccbcc' 1");
    gives("trim('xax', 'x'), ltrim('xax', 'x'), rtrim('xax', 'x'), trim(' a ')",
          "'a' 'ax' 'xa' 'a'");
    gives("'' GLOB hex(zeroblob(30000))", "LIKE or GLOB pattern too complex");
    gives("json_array(json_patch('{}', '{\"a\":1}')) = '[{\"a\":1}]'", "1");
    assert_non_null(strstr(cells("json_patch(a, a) FROM (SELECT hex(zeroblob(65537)) a)"),
                           "too long to search"));
    gives("instr(a, a) FROM (SELECT hex(zeroblob(16384)) a)", "1");
    for (size_t i = 0; i < sizeof(calls) / sizeof(calls[0]); i++) {
        snprintf(text, sizeof(text), "%s FROM (SELECT hex(zeroblob(16385)) a)", calls[i]);
        assert_non_null(strstr(cells(text), "too long to search"));
    }
}

static void an_array_contains_only_its_own_elements(void **state)
{
    gives("quoit_contains(" JSON(
              "[\"a,\\\"]\",[2,3],{\"b\":4},1.0,false,null]") ", column1) FROM "
                                                              "(VALUES ('a,\"]'), (" JSON(
                                                                  "[2,3]") "), (1), (x'30'), (3), "
                                                                           "('1'), (0), (NULL))",
          "1 1 1 1 0 0 0 null");
    gives("quoit_contains(" JSON("[]") ", ''), quoit_contains('[1]', 1)", "0 null");
}

static void patterns_match_strings_only(void **state)
{
    gives("'Ab' LIKE 'a%', 'Ab' REGEXP 'a%', 'ÄŁΣЖ' REGEXP 'äłσж', '×' REGEXP '÷'", "0 1 1 0");
    gives("12 LIKE '1%', x'31' LIKE '1', 'a' LIKE 'a' ESCAPE NULL", "null null null");
    gives("CAST(x'e40062' AS TEXT) LIKE '__b', CAST(x'e4' AS TEXT) LIKE 'ä'", "1 0");
    gives("'a' LIKE 'b!' ESCAPE '!'", "a pattern ends with its ESCAPE character");
    gives("'a' LIKE 'a' ESCAPE ''", "ESCAPE takes a string of one character");
}

static void patterns_agree_with_sqlite(void **state)
{
    static const char *const pieces[] = {"a", "é", "%", "_", "a", "!%", "!_", "!!"};
    struct test_random random = {1};
    sqlite3 *theirs = open_database();
    sqlite3_stmt *like = NULL;

    sqlite.prepare_v2(theirs, "SELECT ? LIKE ? ESCAPE '!'", -1, &like, NULL);
    for (int round = 0; round < 5000; round++) {
        char texts[2][32] = {"", ""};

        for (int i = 0; i < 2; i++) {
            for (uint64_t n = test_random_below(&random, 6); n > 0; n--)
                test_note(texts[i], sizeof(texts[i]), "%s",
                          pieces[test_random_below(&random, i ? 8 : 3)]);
            sqlite.bind_text(like, i + 1, texts[i], -1, SQLITE_TRANSIENT);
        }
        assert_int_equal(sqlite.step(like), SQLITE_ROW);
        if (like_match(slice_str(texts[0]), slice_str(texts[1]), slice_str("!"), false) !=
            sqlite.value_int64(sqlite.column_value(like, 0)))
            fail_msg("%s LIKE %s", texts[0], texts[1]);
        sqlite.reset(like);
    }
    sqlite.finalize(like);
    sqlite.close(theirs);
}

static void times_and_strings_are_cut_as_on_nodes(void **state)
{
    gives("date_trunc('Hour', '2026-03-04 05:06'), date_trunc('day', 90000), date_trunc(NULL, 1)",
          "'2026-03-04T05:00:00' 86400 null");
    assert_non_null(strstr(cells("date_trunc('age', 1)"), "quarter or year"));
    gives("substr('äbc', -2), substring(" JSON(
              "[12]") ", 1, 2), substr('abc', 2, 1 << 32), substr('a', 1, NULL)",
          "'bc' '[1' 'bc' null");
}

static void sums_skip_what_is_no_number(void **state)
{
    gives("sum(column1), avg(column1) FROM (VALUES (1), ('5'), (x'31'), (NULL), (2))", "3 1.5");
    gives("sum('5'), avg(NULL)", "null null");
    gives("sum(column1) FROM (VALUES (1e100), (0.5), (-1e100))", "0.5");
    assert_string_equal(fake.warnings, "");
    gives("sum(column1) > 9e18 FROM (VALUES (9223372036854775807), (1))", "1");
    assert_non_null(strstr(fake.warnings, "rounded"));
}

static void a_term_leaves_no_trace_in_a_sliding_sum(void **state)
{
    gives(SLIDING "(VALUES (0.5), (1), (2), ('a'), (NULL))", "0.5 1.5 3 2 null");
    gives(SLIDING "(VALUES (1e999), (-1e999), (1e20), (0.5), (0.25))",
          "1e999 null -1e999 1e+20 0.75");
    gives(SLIDING "(VALUES (-9223372036854775807 - 1), (1), (2))",
          "-9223372036854775808 -9223372036854775807 3");
    gives(SLIDING "(VALUES (1e308), (1e308), (1), (1))",
          "the sum of a sliding window is too large for a double");
}

static void extremes_follow_the_order_of_the_nodes(void **state)
{
    static const char *const ascending[] = {"x'30'",
                                            "x'31'",
                                            "-1e999",
                                            "-9007199254740993",
                                            "-9007199254740992.0",
                                            "-0.5",
                                            "0",
                                            "2",
                                            "9223372036854775806",
                                            "9223372036854775807",
                                            "9223372036854775808.0",
                                            "1e999",
                                            "''",
                                            "'a'",
                                            (JSON("[]")),
                                            (JSON("{}"))};

    for (size_t i = 1; i < ARRAY_LEN(ascending); i++) {
        char text[256], expected[512];

        snprintf(text, sizeof(text), "%s, %s", ascending[i - 1], ascending[i]);
        snprintf(expected, sizeof(expected), "%s", cells(text));
        snprintf(text, sizeof(text), EXTREMES "(VALUES (%s), (NULL), (%s))", ascending[i],
                 ascending[i - 1]);
        gives(text, expected);
    }
    gives(EXTREMES "(VALUES (-0.0), (0), (0.0))", "0 0");
    gives(EXTREMES "(VALUES (NULL))", "null null");
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(results_get_their_types_back),
        cmocka_unit_test(json_functions_take_and_give_our_values),
        cmocka_unit_test(a_search_that_could_outlast_the_deadline_fails),
        cmocka_unit_test(an_array_contains_only_its_own_elements),
        cmocka_unit_test(patterns_match_strings_only),
        cmocka_unit_test(patterns_agree_with_sqlite),
        cmocka_unit_test(times_and_strings_are_cut_as_on_nodes),
        cmocka_unit_test(sums_skip_what_is_no_number),
        cmocka_unit_test(a_term_leaves_no_trace_in_a_sliding_sum),
        cmocka_unit_test(extremes_follow_the_order_of_the_nodes),
    };
    const struct bound_statement bound = {.n_tests = 1};
    struct sql_functions functions = {.run = &fake, .bound = &bound};
    int n_failed;

    ours = open_database();
    assert_int_equal(sql_functions_register(ours, &functions), SQLITE_OK);
    n_failed = cmocka_run_group_tests_name("sql_functions", tests, NULL, NULL);
    sqlite.close(ours);
    return n_failed;
}
