/* What --types makes of cells, and which texts of the option it takes. */
#include "tests/unit/test.h"

#include "client/command/import/types.h"
#include "proto/err.h"

/* Pairs of a cell and its JSON; NULL: it does not fit. */
static void check(const char *option, const char *const (*cases)[2], size_t n)
{
    char name[] = "a", *names[] = {name};
    struct buf json = {0};
    struct types t;

    assert_int_equal(types_init(&t, option), 0);
    assert_int_equal(types_bind(&t, names, 1), 0);
    for (size_t i = 0; i < n; i++) {
        if (types_fits(&t, 0, slice_str(cases[i][0])) != (cases[i][1] != NULL))
            fail_msg("%s: %s", option, cases[i][0]);
        if (!cases[i][1])
            continue;
        json.len = 0;
        assert_int_equal(types_write(&t, 0, slice_str(cases[i][0]), 1, &json), 0);
        assert_int_equal(buf_append(&json, "", 1), 0);
        assert_string_equal(json.data, cases[i][1]);
    }
    buf_deinit(&json);
    types_deinit(&t);
}

#define CHECK(option, ...)                                                                         \
    do {                                                                                           \
        static const char *const cases[][2] = {__VA_ARGS__};                                       \
        check(option, cases, ARRAY_LEN(cases));                                                    \
    } while (0)
#define STAYS(cell)                                                                                \
    {                                                                                              \
        cell, "\"" cell "\""                                                                       \
    }

static void auto_changes_no_value(void **state)
{
    CHECK("auto", {"31", "31"}, {" -1.50\t", "-1.50"}, {"1.5E+3", "1.5E+3"}, {"0", "0"},
          {"9223372036854775807", "9223372036854775807"}, {"TRUE", "true"}, {"False", "false"},
          {"", "null"}, {" ", "null"}, STAYS("007"), STAYS("+1"), STAYS("-0"), STAYS("1e999"),
          STAYS("1.0e999"), STAYS("12E3"), STAYS("1,5"), STAYS("1."), STAYS("0x10"), STAYS("NaN"),
          STAYS("99999999999999999999"), STAYS("0.12345678901234567890"), STAYS(" yes "),
          STAYS("NULL"), STAYS("2024-01-02"));
    CHECK("auto,a=text", STAYS("31"), STAYS(""), STAYS("true"), {"\"\\\n", "\"\\\"\\\\\\n\""});
}

static void a_named_type_takes_more_and_refuses_the_rest(void **state)
{
    CHECK("a=number", {"007", "7"}, {"+1", "1"}, {"-.5", "-0.5"}, {"5.", "5"},
          {"00.10e3", "0.10e3"},
          {"\xe2\x88\x92"
           "3",
           "-3"},
          {"", "null"}, {"1,234"}, {"1,5"}, {"1e999"}, {"1e"}, {"."}, {"-"}, {"e5"}, {"--1"},
          {"1.2.3"}, {"n/a"});
    CHECK("a=decimal-point", {"1,234,567.5", "1234567.5"}, {"1'234", "1234"}, {"1234.5", "1234.5"},
          {"1,5"}, {"0,123"}, {"1234,567"}, {"1,2345"}, {"1,"});
    CHECK("a=decimal-comma", {"1,5", "1.5"}, {"-1.234", "-1234"}, {",5", "0.5"},
          {"1\xc2\xa0"
           "234,50",
           "1234.50"},
          {"1,5E+03", "1.5E+03"}, {"1.5"}, {"0.123"}, {"1,2,3"});
    CHECK("a=boolean", {"t", "true"}, {"No", "false"}, {"1", "true"}, {"", "null"}, {"2"});
}

/* The first letters of the types that the columns get, or the reason for a refusal. */
static const char *bound(const char *option)
{
    static struct text result;
    char texts[][16] = {"Id", "id", "price, net", "auto"};
    char *names[] = {texts[0], texts[1], texts[2], texts[3]};
    struct types t;

    result = (struct text){""};
    if (types_init(&t, option) < 0 || types_bind(&t, names, ARRAY_LEN(names)) < 0)
        result = t.why;
    else
        for (size_t i = 0; i < ARRAY_LEN(names); i++)
            text_append(&result, "%c", *types_word(t.columns[i].type));
    types_deinit(&t);
    return result.s;
}

static void the_option_names_columns(void **state)
{
    static const char *const bad[] = {"", "number", "id", "id=", "id=int", "auto,,", "auto,id"};

    assert_string_equal(bound("auto"), "aaaa");
    assert_string_equal(bound("id=number"), "tntt");
    assert_string_equal(bound("ID = Boolean, auto"), "baaa");
    assert_string_equal(bound("auto,price, net=decimal-comma,auto=text"), "aadt");
    assert_string_equal(
        bound("zip=text"),
        "--types: no column is named zip. Its columns are Id, id, price, net, auto");
    for (size_t i = 0; i < ARRAY_LEN(bad); i++)
        assert_non_null(strstr(bound(bad[i]), "TYPE is one of text, auto, number"));
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(auto_changes_no_value),
        cmocka_unit_test(a_named_type_takes_more_and_refuses_the_rest),
        cmocka_unit_test(the_option_names_columns),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
