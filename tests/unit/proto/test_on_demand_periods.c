/* The list of periods that a write may open, against one flag per period. */
#include "tests/unit/test.h"

#include "proto/time_period.h"
#include "proto/wire/on_demand_periods.h"

#define DAY_MS 86400000ull
#define N_DAYS 8u
#define LATER_MS (1000 * DAY_MS)

static bool opens(const struct wire_policy *p, uint32_t day)
{
    return on_demand_judge(p, day, LATER_MS) == ON_DEMAND_OPENS;
}

/* Bit N_DAYS stands for all later days. */
static void change(struct wire_policy *p, uint32_t *flags, uint32_t first, uint32_t end, bool is_on)
{
    uint32_t range = (1u << end) - (1u << first), before = *flags;

    *flags = is_on ? before | range : before & ~range;
    assert_int_equal(on_demand_set(p, first, end > N_DAYS ? ON_DEMAND_NO_END : end, is_on),
                     *flags != before);
    for (uint32_t day = 0; day < N_DAYS + 3; day++)
        assert_int_equal(opens(p, day), *flags >> (day < N_DAYS ? day : N_DAYS) & 1);
    for (size_t i = 1; i < p->n_on_demand; i++)
        assert_true(p->on_demand[i - 1] < p->on_demand[i]);
}

static void every_change_of_every_short_list_is_exact(void **state)
{
    for (uint32_t wanted = 0; wanted < 2u << N_DAYS; wanted++) {
        struct wire_policy p = {.every = PERIOD_DAY};
        uint32_t flags = 0;

        for (uint32_t day = 0; day <= N_DAYS; day++)
            change(&p, &flags, day, day + 1, wanted >> day & 1);
        for (uint32_t end = 1; end <= N_DAYS + 1; end++)
            for (uint32_t k = 0; k < 2 * end; k++) {
                struct wire_policy copy = p;

                change(&copy, &(uint32_t){flags}, k / 2, end, k % 2);
            }
    }
}

static void too_many_drops_close_the_oldest_range_and_reopen_nothing(void **state)
{
    struct wire_policy p = {.every = PERIOD_DAY, .n_on_demand = 1};

    for (uint32_t day = 1; day < 100; day += 2)
        on_demand_set(&p, day, day + 1, false);
    for (uint32_t day = 0; day < 110; day++)
        assert_int_equal(opens(&p, day), day >= 100 || (day >= 70 && day % 2 == 0));
}

static void a_period_opens_between_keep_and_ahead(void **state)
{
    struct wire_policy p = {.every = PERIOD_DAY, .keep_ms = 10 * DAY_MS, .n_on_demand = 1};

    assert_int_equal(on_demand_judge(&p, 989, LATER_MS), ON_DEMAND_EXPIRED);
    assert_true(opens(&p, 990) && opens(&p, 1002));
    assert_int_equal(on_demand_judge(&p, 1003, LATER_MS), ON_DEMAND_EARLY);
    p.is_manual = true;
    assert_int_equal(on_demand_judge(&p, 1000, LATER_MS), ON_DEMAND_OFF);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(every_change_of_every_short_list_is_exact),
        cmocka_unit_test(too_many_drops_close_the_oldest_range_and_reopen_nothing),
        cmocka_unit_test(a_period_opens_between_keep_and_ahead),
    };

    return cmocka_run_group_tests_name("on_demand_periods", tests, NULL, NULL);
}
