/* The rules of a range delete: its stamp, which records go, and when it gives up. */
#include "tests/unit/test.h"

#include "client/library/scan/del_range_rules.h"
#include "proto/base/err.h"
#include "proto/version.h"

#define WALL_MS 1800000000000 /* the right time when the client's clock reads 0 */
#define YEAR_MS (365LL * 24 * 3600 * 1000)

static uint64_t hlc_at(int64_t ms)
{
    return version_hlc_from_ms((uint64_t)(WALL_MS + ms));
}

/* An answer that took no time, of a node whose clock is ahead by lead_ms. */
static void tell(struct del_rules *s, const char *node, uint64_t at_ms, int64_t lead_ms)
{
    assert_int_equal(del_rules_note_clock(s, node, hlc_at((int64_t)at_ms + lead_ms), at_ms, at_ms),
                     0);
}

static void assert_stamp(struct del_rules *s, int64_t ms)
{
    assert_true(del_rules_make_stamp(s, 0));
    assert_int_equal(s->stamp, hlc_at(ms) - 1);
    del_rules_deinit(s);
    *s = (struct del_rules){0};
}

static void the_stamp_lies_just_below_the_highest_clock(void **state)
{
    struct del_rules s = {0};

    assert_int_equal(del_rules_note_clock(&s, "a", 0, 0, 0), 0);
    assert_false(del_rules_make_stamp(&s, 0));
    tell(&s, "a", 10, 0);
    tell(&s, "b", 20, 400);
    tell(&s, "b", 30, 300); /* another of its workers */
    tell(&s, "c", 40, -400);
    assert_stamp(&s, 420);
}

static void a_late_or_slow_answer_is_no_wrong_clock(void **state)
{
    struct del_rules s = {0};

    tell(&s, "a", 0, 0);
    tell(&s, "b", 0, 0);
    tell(&s, "c", 9000, 0);
    assert_stamp(&s, 9000);
    assert_int_equal(del_rules_note_clock(&s, "a", hlc_at(0), 0, 4000), 0);
    tell(&s, "b", 100, 0);
    assert_stamp(&s, 100);
}

static void a_clock_far_from_the_others_does_not_count(void **state)
{
    static const int64_t leads_ms[] = {2000, YEAR_MS, -YEAR_MS};
    struct del_rules s = {0};

    for (size_t i = 0; i < ARRAY_LEN(leads_ms); i++) {
        for (uint64_t n = 0; n < 9; n++) /* most answers are its own */
            tell(&s, "a", n, leads_ms[i]);
        tell(&s, "b", 10, 0);
        tell(&s, "c", 20, 0);
        assert_stamp(&s, 20);
    }
    tell(&s, "a", 0, YEAR_MS);
    tell(&s, "b", 10, 0);
    assert_stamp(&s, 10);
}

static void newer_records_stay_unless_they_are_of_the_future(void **state)
{
    struct del_rules s = {0};

    tell(&s, "a", 0, 0);
    assert_true(del_rules_make_stamp(&s, 0));
    assert_int_equal(del_rules_fate(&s, 0, hlc_at(0) - 1, hlc_at(0)), DEL_RULES_STAMPED);
    assert_int_equal(del_rules_fate(&s, 0, hlc_at(0), hlc_at(0)), DEL_RULES_STAYS);
    assert_int_equal(del_rules_fate(&s, 0, hlc_at(1400), hlc_at(400)), DEL_RULES_STAYS);
    assert_int_equal(del_rules_fate(&s, 0, hlc_at(1401), hlc_at(400)), DEL_RULES_PLAIN);
    /* the page's node is far behind */
    assert_int_equal(del_rules_fate(&s, 9000, hlc_at(8000), hlc_at(-YEAR_MS)), DEL_RULES_STAYS);
    del_rules_deinit(&s);
}

static void deletes_end_when_none_succeeds_or_none_can(void **state)
{
    struct del_rules s = {0};
    struct slice none = {0};

    assert_false(del_rules_failed(&s, 0, 1000, -ERR_NO_QUORUM, slice_str("Down: n2")));
    del_rules_deleted(&s);
    assert_false(del_rules_failed(&s, 900, 1000, -ERR_UNKNOWN_OUTCOME, none));
    assert_false(del_rules_failed(&s, 1400, 1000, -ERR_UNKNOWN_OUTCOME, none));
    assert_true(del_rules_failed(&s, 1401, 1000, -ERR_UNKNOWN_OUTCOME, none));
    del_rules_deleted(&s);
    assert_true(del_rules_failed(&s, 1402, 1000, -ERR_UNKNOWN_BUCKET, none));
    assert_true(s.n_deleted == 2 && s.n_failed == 5 && s.code == -ERR_NO_QUORUM);
    assert_string_equal(s.text, "Down: n2");
}

static void a_refusal_of_the_user_does_not_hide_a_delete_in_doubt(void **state)
{
    struct del_rules s = {0};
    struct slice none = {0};

    del_rules_failed(&s, 0, 1000, -ERR_DENIED, none);
    assert_int_equal(del_rules_outcome(&s, -ERR_DENIED), -ERR_DENIED);
    del_rules_failed(&s, 1, 1000, -ERR_UNKNOWN_OUTCOME, none);
    del_rules_failed(&s, 2, 1000, -ERR_LOGIN, none);
    assert_int_equal(del_rules_outcome(&s, -ERR_DENIED), -ERR_UNKNOWN_OUTCOME);
    assert_int_equal(del_rules_outcome(&s, -ERR_LOGIN), -ERR_UNKNOWN_OUTCOME);
    assert_int_equal(del_rules_outcome(&s, -ERR_TLS), -ERR_UNKNOWN_OUTCOME);
    assert_int_equal(del_rules_outcome(&s, -ERR_NO_QUORUM), -ERR_NO_QUORUM);
}

static void each_unheard_node_is_named_once(void **state)
{
    static const char *const pages[] = {"", "n22", "n2, n22", "n3, n2", ", "};
    struct buf list = {0};

    for (size_t i = 0; i < ARRAY_LEN(pages); i++)
        assert_int_equal(del_rules_add_names(&list, slice_str(pages[i])), 0);
    assert_string_equal(list.data, "n22, n2, n3");
    buf_deinit(&list);
}

int main(void)
{
    static const struct CMUnitTest tests[] = {
        cmocka_unit_test(the_stamp_lies_just_below_the_highest_clock),
        cmocka_unit_test(a_late_or_slow_answer_is_no_wrong_clock),
        cmocka_unit_test(a_clock_far_from_the_others_does_not_count),
        cmocka_unit_test(newer_records_stay_unless_they_are_of_the_future),
        cmocka_unit_test(deletes_end_when_none_succeeds_or_none_can),
        cmocka_unit_test(a_refusal_of_the_user_does_not_hide_a_delete_in_doubt),
        cmocka_unit_test(each_unheard_node_is_named_once),
    };
    return cmocka_run_group_tests_name("client_del_range_rules", tests, NULL, NULL);
}
