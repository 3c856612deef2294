/* quoit_period_name: the names, and what it refuses. */
#include "tests/unit/test.h"

#include "proto/api/quoit.h"

#define YEAR_9900_MS 250246627200000ull

static void the_last_millisecond_has_a_name_of_each_length(void **state)
{
    static const char *const names[] = {NULL, "9899-12-31T23", "9899-12-31", "9899-12", "9899"};
    char name[QUOIT_PERIOD_NAME_BYTES];

    for (enum quoit_period every = QUOIT_PERIOD_HOUR; every <= QUOIT_PERIOD_YEAR; every++) {
        assert_int_equal(quoit_period_name(every, YEAR_9900_MS - 1, name), 0);
        assert_string_equal(name, names[every]);
    }
}

static void a_later_time_or_an_unknown_period_is_refused(void **state)
{
    const int refused = -QUOIT_ERR_BAD_REQUEST;
    char name[QUOIT_PERIOD_NAME_BYTES] = "untouched";

    assert_int_equal(quoit_period_name(QUOIT_PERIOD_DAY, YEAR_9900_MS, name), refused);
    assert_int_equal(quoit_period_name(QUOIT_PERIOD_HOUR, UINT64_MAX, name), refused);
    assert_int_equal(quoit_period_name(QUOIT_PERIOD_NONE, 0, name), refused);
    assert_int_equal(quoit_period_name((enum quoit_period)5, 0, name), refused);
    assert_string_equal(name, "untouched");
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(the_last_millisecond_has_a_name_of_each_length),
        cmocka_unit_test(a_later_time_or_an_unknown_period_is_refused),
    };

    return cmocka_run_group_tests_name("client_period_name", tests, NULL, NULL);
}
