/* Exponential backoff: its bounds, with and without jitter. */
#include "tests/unit/test.h"

#include "proto/base/backoff.h"

static void the_pause_doubles_up_to_the_maximum_and_never_overflows(void **state)
{
    assert_int_equal(backoff_ms(20, 1000, 0), 20);
    assert_int_equal(backoff_ms(20, 1000, 5), 640);
    for (uint32_t n = 6; n < 100; n++)
        assert_int_equal(backoff_ms(20, 1000, n), 1000);
    assert_int_equal(backoff_ms(UINT32_MAX, UINT32_MAX, UINT32_MAX), UINT32_MAX);
}

static void jitter_takes_off_at_most_half(void **state)
{
    for (uint64_t random = 0; random < 100; random++)
        assert_in_range(backoff_jitter(20, random), 10, 20);
    assert_int_equal(backoff_jitter(20, 0), 20);
    assert_int_equal(backoff_jitter(20, 10), 10);
    assert_int_equal(backoff_jitter(0, UINT64_MAX), 0);
}

int main(void)
{
    static const struct CMUnitTest tests[] = {
        cmocka_unit_test(the_pause_doubles_up_to_the_maximum_and_never_overflows),
        cmocka_unit_test(jitter_takes_off_at_most_half),
    };
    return cmocka_run_group_tests_name("backoff", tests, NULL, NULL);
}
