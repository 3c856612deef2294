/* The names and numbers of periods. */
#include "tests/unit/test.h"

#include "proto/time_period.h"

static void a_time_lies_in_the_period_of_its_utc_date(void **state)
{
    const uint64_t ms = 1835481599999u; /* the end of a leap day */

    assert_string_equal(period_name(PERIOD_HOUR, period_at(PERIOD_HOUR, ms)).s, "2028-02-29T23");
    assert_string_equal(period_name(PERIOD_DAY, period_at(PERIOD_DAY, ms)).s, "2028-02-29");
    assert_string_equal(period_name(PERIOD_MONTH, period_at(PERIOD_MONTH, ms + 1)).s, "2028-03");
    assert_string_equal(period_name(PERIOD_YEAR, period_at(PERIOD_YEAR, UINT64_MAX)).s, "9900");
}

static void names_ascend_and_read_back(void **state)
{
    for (enum period every = PERIOD_HOUR; every <= PERIOD_YEAR; every++)
        for (uint32_t number = 1, read; number < 3000; number++) {
            struct period_name name = period_name(every, number);

            assert_true(strcmp(period_name(every, number - 1).s, name.s) < 0);
            assert_true(period_parse(every, slice_str(name.s), &read));
            assert_int_equal(read, number);
            assert_int_equal(period_at(every, period_begin_ms(every, number)), number);
            assert_int_equal(period_at(every, period_begin_ms(every, number) - 1), number - 1);
        }
}

static void only_the_exact_name_is_a_day(void **state)
{
    static const char *const wrong[] = {"",           "2026",        "2026-12",    "2026-2-03",
                                        "2026-02-30", "2026-12-29 ", "2026/12/29", "1969-12-31",
                                        "2026-13-01", "2026-12-00",  "OOOO-OO-OO", "2026-12-29T13"};
    uint32_t number;

    for (size_t i = 0; i < ARRAY_LEN(wrong); i++)
        assert_false(period_parse(PERIOD_DAY, slice_str(wrong[i]), &number));
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(a_time_lies_in_the_period_of_its_utc_date),
        cmocka_unit_test(names_ascend_and_read_back),
        cmocka_unit_test(only_the_exact_name_is_a_day),
    };

    return cmocka_run_group_tests_name("time_period", tests, NULL, NULL);
}
