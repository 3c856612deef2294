/* When a node counts as cut off from the voters. It has the ring of epoch 7. */
#include "tests/unit/test.h"

#include "server/core/access/stale_access.h"

#define LIMIT_MS 100u
#define START_MS 1000u

#define LOOK(now_ms, ...)                                                                          \
    stale_access_check(&c, 7, (const struct stale_access_voter[]){__VA_ARGS__},                    \
                       ARRAY_LEN(((const struct stale_access_voter[]){__VA_ARGS__})), now_ms)

static void a_node_that_starts_alone_gets_the_whole_time(void **state)
{
    struct stale_access c = {LIMIT_MS, START_MS};

    assert_false(LOOK(1100, {1100, 7}, {0, 0}, {0, 0}));
    assert_true(LOOK(1101, {1101, 7}, {0, 0}, {0, 0}));
}

static void the_only_voter_is_never_cut_off(void **state)
{
    struct stale_access c = {LIMIT_MS, START_MS};

    assert_false(LOOK(9000, {9000, 7}));
}

static void time_counts_from_the_oldest_message_of_the_latest_majority(void **state)
{
    struct stale_access c = {LIMIT_MS, START_MS};

    assert_false(LOOK(2100, {2090, 7}, {1500, 7}, {2000, 6}, {0, 0}, {2050, 7}));
    assert_true(LOOK(2101, {2101, 7}, {1500, 7}, {2000, 6}, {0, 0}, {2101, 7}));
}

static void half_of_the_voters_are_no_majority(void **state)
{
    struct stale_access c = {LIMIT_MS, START_MS};

    assert_true(LOOK(2000, {2000, 7}, {2000, 7}, {1000, 7}, {1000, 7}));
}

static void a_node_stays_cut_off_until_it_has_the_ring_of_the_voters(void **state)
{
    struct stale_access c = {LIMIT_MS, START_MS};

    assert_true(LOOK(2000, {2000, 7}, {2000, 8}, {2000, 8}));
    assert_false(stale_access_check(
        &c, 8, (struct stale_access_voter[]){{2001, 8}, {2000, 8}, {2000, 9}}, 3, 2001));
}

static void a_newer_ring_that_is_on_its_way_cuts_nobody_off(void **state)
{
    struct stale_access c = {LIMIT_MS, START_MS};

    assert_false(LOOK(2000, {2000, 7}, {1990, 7}, {1980, 7}));
    assert_false(LOOK(2010, {2010, 7}, {2005, 8}, {2005, 8}));
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(a_node_that_starts_alone_gets_the_whole_time),
        cmocka_unit_test(the_only_voter_is_never_cut_off),
        cmocka_unit_test(time_counts_from_the_oldest_message_of_the_latest_majority),
        cmocka_unit_test(half_of_the_voters_are_no_majority),
        cmocka_unit_test(a_node_stays_cut_off_until_it_has_the_ring_of_the_voters),
        cmocka_unit_test(a_newer_ring_that_is_on_its_way_cuts_nobody_off),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
