/* The guess of the cluster's time, from clocks of which one may be wrong. */
#include "tests/unit/test.h"

#include "client/library/session/hlc_estimate.h"

#define MS(n) version_hlc_from_ms(n)
#define RIGHT MS(1000000000)
#define HOUR MS(3600000)
#define NOW_MS 1000u

static void tell_clocks(struct pool *p, const uint64_t *clocks, uint32_t n)
{
    pool_init(p, 1, 1);
    for (uint32_t i = 0; i < n; i++) {
        assert_int_equal(pool_add(p, slice_of(&"abcdefgh"[i], 1), true), i);
        p->targets[i]->clock = (struct pool_reading){clocks[i], NOW_MS};
    }
}

static void a_right_clock_is_taken_as_it_is_and_goes_on(void **state)
{
    struct hlc_estimate m = {0};
    struct pool p;

    tell_clocks(&p, (uint64_t[]){RIGHT + MS(40), RIGHT, RIGHT + 7, 0}, 4);
    assert_int_equal(hlc_estimate_mark(&m, &p, 0, NOW_MS), RIGHT + MS(40));
    assert_int_equal(hlc_estimate_mark(&m, &p, 1, NOW_MS + 1), RIGHT);
    assert_int_equal(hlc_estimate_mark(&m, &p, 1, NOW_MS + 101), RIGHT + MS(100));
    assert_int_equal(hlc_estimate_mark(&m, &p, 3, NOW_MS), RIGHT + 7);
    pool_deinit(&p);
}

static void a_wrong_clock_is_outvoted_wherever_it_stands(void **state)
{
    struct hlc_estimate m = {0};
    struct pool p;

    for (uint32_t n = 3; n <= 8; n++) {
        for (uint32_t i = 0; i < 2 * n; i++) {
            uint64_t clocks[] = {RIGHT, RIGHT, RIGHT, RIGHT, RIGHT, RIGHT, RIGHT, RIGHT};

            clocks[i / 2] = i % 2 ? RIGHT + HOUR : RIGHT - HOUR;
            tell_clocks(&p, clocks, n);
            for (uint32_t target = 0; target < n; target++)
                assert_int_equal(hlc_estimate_mark(&m, &p, target, NOW_MS), RIGHT);
            pool_deinit(&p);
        }
    }
}

static void of_two_clocks_the_earlier_counts_until_a_leader_decides(void **state)
{
    struct hlc_estimate m = {0};
    struct pool p;

    tell_clocks(&p, (uint64_t[]){RIGHT, RIGHT - HOUR}, 2);
    assert_int_equal(hlc_estimate_mark(&m, &p, 0, NOW_MS), RIGHT - HOUR);
    hlc_estimate_note_leader(&m, &p, 0, NOW_MS, RIGHT);
    assert_int_equal(hlc_estimate_mark(&m, &p, 1, NOW_MS + 11), RIGHT + MS(10));
    pool_deinit(&p);
}

static void an_old_reading_has_no_vote(void **state)
{
    struct hlc_estimate m = {0};
    struct pool p;

    tell_clocks(&p, (uint64_t[]){0, RIGHT - HOUR}, 2);
    p.targets[0]->clock = (struct pool_reading){RIGHT, NOW_MS + HLC_ESTIMATE_FORGET_MS};
    assert_int_equal(hlc_estimate_mark(&m, &p, 0, NOW_MS + HLC_ESTIMATE_FORGET_MS), RIGHT);
    pool_deinit(&p);
}

static void a_version_counts_unless_a_wrong_clock_made_it(void **state)
{
    struct hlc_estimate m = {0};
    struct pool p;

    tell_clocks(&p, (uint64_t[]){RIGHT + HOUR, 0, 0}, 3);
    hlc_estimate_note_version(&m, &p, 0, NOW_MS, RIGHT + HOUR + 1);
    assert_int_equal(hlc_estimate_mark(&m, &p, 0, NOW_MS), RIGHT + HOUR + 1);
    p.targets[1]->clock.hlc = p.targets[2]->clock.hlc = RIGHT;
    assert_int_equal(hlc_estimate_mark(&m, &p, 0, NOW_MS), RIGHT);
    hlc_estimate_note_version(&m, &p, 1, NOW_MS, RIGHT + MS(100));
    hlc_estimate_note_version(&m, &p, 1, NOW_MS, RIGHT + MS(50));
    hlc_estimate_note_version(&m, &p, 0, NOW_MS, RIGHT + HOUR);
    assert_int_equal(hlc_estimate_mark(&m, &p, 2, NOW_MS), RIGHT + MS(100));
    pool_deinit(&p);
}

int main(void)
{
    static const struct CMUnitTest tests[] = {
        cmocka_unit_test(a_right_clock_is_taken_as_it_is_and_goes_on),
        cmocka_unit_test(a_wrong_clock_is_outvoted_wherever_it_stands),
        cmocka_unit_test(of_two_clocks_the_earlier_counts_until_a_leader_decides),
        cmocka_unit_test(an_old_reading_has_no_vote),
        cmocka_unit_test(a_version_counts_unless_a_wrong_clock_made_it),
    };

    return cmocka_run_group_tests_name("client_hlc_estimate", tests, NULL, NULL);
}
