/* test_edge_pauses: the 99th percentile is one of those that were, and old ones are forgotten. */
#include "server/edge/control/usage/pauses.h"

#include <stdlib.h>

#include "tests/unit/test.h"

static void without_any_there_is_none(void **state)
{
    struct pauses p = {0};

    assert_int_equal(pauses_p99_us(&p, 0), 0);
    pauses_add(&p, 5, 7500);
    assert_int_equal(pauses_p99_us(&p, 5), 7500);
    assert_int_equal(pauses_p99_us(&p, 5 + PAUSES_MS - 1), 7500);
    assert_int_equal(pauses_p99_us(&p, 5 + PAUSES_MS), 0);
}

/* In whatever order they come: of 200 two may be longer, of 99 none. */
static void one_of_a_hundred_may_be_longer(void **state)
{
    struct pauses p = {0};

    for (uint64_t i = 0; i < 200; i++) {
        pauses_add(&p, i, 1000 * ((i * 77 + 13) % 200 + 1));
        if (i == 98) {
            uint64_t longest = 0;

            for (uint64_t j = 0; j <= i; j++)
                longest = p.list[j].us > longest ? p.list[j].us : longest;
            assert_int_equal(pauses_p99_us(&p, i), longest);
        }
    }
    assert_int_equal(pauses_p99_us(&p, 200), 198000);
}

static void of_very_many_the_latest_count(void **state)
{
    struct pauses p = {0};

    for (uint64_t i = 0; i < 10 * PAUSES_MAX; i++)
        pauses_add(&p, 1, i < 9 * PAUSES_MAX ? 1000000 : 500);
    assert_int_equal(pauses_p99_us(&p, 1), 500);
}

int main(void)
{
    static const struct CMUnitTest tests[] = {
        cmocka_unit_test(without_any_there_is_none),
        cmocka_unit_test(one_of_a_hundred_may_be_longer),
        cmocka_unit_test(of_very_many_the_latest_count),
    };
    return cmocka_run_group_tests_name("edge_pauses", tests, NULL, NULL);
}
