/* test_purge_rule: which records a purge removes or hollows, and when it expects the next ones. */
#include "storage/purge_rule.h"
#include "tests/unit/test.h"

static void floors_and_dropped_ids_decide(void **state)
{
    static const uint32_t ids[] = {5, 6};
    static const struct store_purge what = {
        .closed = {100, 10}, .opened = {200, 20}, .dropped = {ids, 1}};
    static const struct {
        struct state s;
        enum purge_outcome want;
    } cases[] = {
        {{.version.hlc = 1}, PURGE_RULE_STAYS},
        {{.version.hlc = 100, .deleted = true}, PURGE_RULE_REMOVED},
        {{.version.hlc = 101, .deleted = true}, PURGE_RULE_STAYS},
        {{.version.hlc = 100, .expires_ms = 10}, PURGE_RULE_REMOVED},
        {{.version.hlc = 101, .expires_ms = 10}, PURGE_RULE_HOLLOW},
        {{.version.hlc = 100, .expires_ms = 11}, PURGE_RULE_HOLLOW},
        {{.version.hlc = 200, .expires_ms = 20}, PURGE_RULE_HOLLOW},
        {{.version.hlc = 201, .expires_ms = 1}, PURGE_RULE_STAYS},
        {{.version.hlc = 1, .expires_ms = 21}, PURGE_RULE_STAYS},
        {{.version.hlc = 100, .expires_ms = 10, .hollow = true}, PURGE_RULE_REMOVED},
        {{.version.hlc = 100, .expires_ms = 11, .hollow = true}, PURGE_RULE_STAYS},
    };

    for (size_t i = 0; i < ARRAY_LEN(cases); i++)
        for (uint32_t bucket = 4; bucket <= 7; bucket++)
            assert_int_equal(purge_rule_apply(&what, bucket, &cases[i].s),
                             bucket == 5 || bucket == 6 ? PURGE_RULE_REMOVED : cases[i].want);
}

static void a_feed_keeps_headers_above_the_lower_of_two_floors(void **state)
{
    static const uint32_t ids[] = {5, 5};
    struct store_purge what = {
        .closed = {100, 10}, .opened = {200, 20}, .feeds = {ids, 1}, .kept = 50};

    assert_int_equal(
        purge_rule_apply(&what, 5, &(struct state){.version.hlc = 50, .deleted = true}),
        PURGE_RULE_REMOVED);
    assert_int_equal(
        purge_rule_apply(&what, 5, &(struct state){.version.hlc = 51, .deleted = true}),
        PURGE_RULE_STAYS);
    assert_int_equal(
        purge_rule_apply(&what, 4, &(struct state){.version.hlc = 51, .deleted = true}),
        PURGE_RULE_REMOVED);
    assert_int_equal(
        purge_rule_apply(&what, 5, &(struct state){.version.hlc = 50, .expires_ms = 10}),
        PURGE_RULE_REMOVED);
    assert_int_equal(
        purge_rule_apply(&what, 5, &(struct state){.version.hlc = 51, .expires_ms = 10}),
        PURGE_RULE_HOLLOW);
    what.kept = 150;
    assert_int_equal(
        purge_rule_apply(&what, 5, &(struct state){.version.hlc = 101, .deleted = true}),
        PURGE_RULE_STAYS);
}

static void a_floor_without_a_moment_forgets_no_value(void **state)
{
    const struct store_purge what = {.closed.hlc = UINT64_MAX, .opened.hlc = UINT64_MAX};

    assert_int_equal(purge_rule_apply(&what, 1, &(struct state){.expires_ms = 1}),
                     PURGE_RULE_STAYS);
    assert_int_equal(purge_rule_apply(&what, 1, &(struct state){.expires_ms = 0}),
                     PURGE_RULE_STAYS);
}

static int by_number(const void *a, const void *b)
{
    uint64_t x = *(const uint64_t *)a, y = *(const uint64_t *)b;

    return (x > y) - (x < y);
}

/* Against sorting the moments. */
static void the_estimate_errs_early_by_half_at_most(void **state)
{
    const uint64_t from_ms = 1767225600000u;
    struct test_random r = {.s = 1};

    for (int round = 0; round < 500; round++) {
        uint64_t moments[64], n = 1 + test_random_below(&r, ARRAY_LEN(moments));
        struct store_info info = {.n_records = n + test_random_below(&r, 600)};
        uint64_t share = (info.n_records + STORE_PURGE_SHARE - 1) / STORE_PURGE_SHARE;
        struct purge_expiries ends;

        purge_expiries_init(&ends, from_ms);
        for (size_t i = 0; i < n; i++) {
            moments[i] = from_ms + test_random_below(&r, 1ull << test_random_below(&r, 42));
            purge_expiries_add(&ends, moments[i], 1);
        }
        purge_expiries_tell(&ends, &info);
        qsort(moments, n, sizeof(*moments), by_number);
        assert_int_equal(info.first_end_ms, moments[0]);
        assert_true(info.due_ms >= info.first_end_ms);
        if (share > n)
            assert_int_equal(info.due_ms, UINT64_MAX);
        else
            assert_in_range(info.due_ms, (from_ms + moments[share - 1]) / 2, moments[share - 1]);
    }
}

static void any_moment_has_a_bin(void **state)
{
    struct store_info info = {.n_records = 2 * STORE_PURGE_SHARE};
    struct purge_expiries ends;

    purge_expiries_init(&ends, 1000);
    purge_expiries_add(&ends, UINT64_MAX, 1);
    purge_expiries_add(&ends, 5, 2);
    purge_expiries_tell(&ends, &info);
    assert_int_equal(info.first_end_ms, 5);
    assert_int_equal(info.due_ms, 1000);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(floors_and_dropped_ids_decide),
        cmocka_unit_test(a_feed_keeps_headers_above_the_lower_of_two_floors),
        cmocka_unit_test(a_floor_without_a_moment_forgets_no_value),
        cmocka_unit_test(the_estimate_errs_early_by_half_at_most),
        cmocka_unit_test(any_moment_has_a_bin),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
