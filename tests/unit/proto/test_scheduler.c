/* The scheduler of background work: the shares that greedy classes get under each load. */
#include "tests/unit/test.h"

#include "proto/base/scheduler.h"

#define START_MS 5000u
#define RUN_MS 20000u
#define CLASS(work) (1u << (work))

static const struct scheduler_policy policy = {
    .min_percent = {[WORK_QUERY] = 5, [WORK_REPAIR] = 10, [WORK_INDEX] = 5}, .pause_max_ms = 200};

/* A thread that serves a client every every_ms (0: never), and gives the first of the classes that
 * may work a turn. With none, it sleeps until the next millisecond. */
static struct scheduler run(uint32_t classes, uint64_t every_ms)
{
    struct scheduler s = {.policy = &policy};
    uint64_t now_us = START_MS * 1000ull, client_ms = START_MS;

    while (now_us < (START_MS + RUN_MS) * 1000ull) {
        uint64_t now_ms = now_us / 1000, turn_us;
        enum work_class work = 0;

        for (; every_ms && client_ms <= now_ms; client_ms += every_ms)
            scheduler_note_request(&s, client_ms, 1);
        turn_us = scheduler_turn_us(&s, now_ms);
        while (work < WORK_CLASSES &&
               !(classes & CLASS(work) && scheduler_next_ms(&s, work, now_ms) <= now_ms))
            work++;
        if (work < WORK_CLASSES)
            scheduler_charge(&s, work, now_ms, turn_us);
        now_us = work < WORK_CLASSES ? now_us + turn_us : (now_ms + 1) * 1000;
    }
    return s;
}

static uint64_t per_mille(const struct scheduler *s, enum work_class work)
{
    return s->used_us[work] / RUN_MS;
}

static struct scheduler busy(void)
{
    struct scheduler s = {.policy = &policy};

    scheduler_note_clients(&s, START_MS, SCHEDULER_WINDOW_MS);
    return s;
}

static void background_work_gets_the_time_that_clients_leave(void **state)
{
    static const uint64_t cases[][3] = {
        {0, 1000, 1001}, {50, 940, 1000}, {10, 790, 870}, {2, 240, 300}, {1, 49, 53}};

    for (size_t i = 0; i < sizeof cases / sizeof cases[0]; i++) {
        struct scheduler s = run(CLASS(WORK_QUERY), cases[i][0]);

        assert_in_range(per_mille(&s, WORK_QUERY), cases[i][1], cases[i][2]);
    }
}

static void under_full_load_each_class_gets_its_minimum_and_little_more(void **state)
{
    struct scheduler s = run(UINT32_MAX, 1);

    assert_in_range(per_mille(&s, WORK_QUERY), 49, 53);
    assert_in_range(per_mille(&s, WORK_REPAIR), 99, 103);
    assert_in_range(per_mille(&s, WORK_INDEX), 49, 53);
    assert_in_range(per_mille(&s, WORK_STREAMING), 0, 1);
}

static void a_class_that_takes_all_spare_time_leaves_the_others_their_minimum(void **state)
{
    struct scheduler s = run(CLASS(WORK_QUERY) | CLASS(WORK_INDEX), 3);

    assert_true(per_mille(&s, WORK_INDEX) >= 49);
    assert_in_range(per_mille(&s, WORK_QUERY) + per_mille(&s, WORK_INDEX), 430, 550);
}

static void turns_are_short_under_load_and_grow_when_it_ends(void **state)
{
    struct scheduler s = busy();

    assert_int_equal(scheduler_load(&s, START_MS + 10), SCHEDULER_WINDOW_MS - 10);
    assert_int_equal(scheduler_turn_us(&s, START_MS), SCHEDULER_TURN_MIN_US);
    assert_int_equal(scheduler_turn_us(&s, START_MS + SCHEDULER_WINDOW_MS), SCHEDULER_TURN_MAX_US);
}

static void requests_that_come_in_batches_count_in_full(void **state)
{
    struct scheduler s = {.policy = &policy};

    for (uint32_t i = 0; i < 40; i++)
        scheduler_note_request(&s, START_MS + i / 10 * 10, 1);
    assert_int_equal(scheduler_load(&s, START_MS + 30), 40);
    for (uint32_t i = 0; i < 40; i++)
        scheduler_note_request(&s, START_MS + 30, SCHEDULER_WRITE_MS);
    assert_int_equal(scheduler_load(&s, START_MS + 30), SCHEDULER_WINDOW_MS);
}

static void no_pause_outlasts_the_limit_or_the_load(void **state)
{
    struct scheduler s = busy();
    uint64_t idle_ms = START_MS + SCHEDULER_WINDOW_MS;

    scheduler_charge(&s, WORK_QUERY, START_MS, 60000000);
    assert_int_equal(scheduler_next_ms(&s, WORK_QUERY, START_MS), START_MS + policy.pause_max_ms);
    assert_int_equal(scheduler_next_ms(&s, WORK_INDEX, START_MS), START_MS);
    assert_int_equal(scheduler_next_ms(&s, WORK_QUERY, idle_ms), idle_ms);
}

static void a_turn_as_short_as_a_request_is_counted_but_causes_no_pause(void **state)
{
    struct scheduler s = busy();

    for (int i = 0; i < 1000; i++)
        scheduler_charge(&s, WORK_QUERY, START_MS, SCHEDULER_TURN_FREE_US - 1);
    assert_int_equal(scheduler_next_ms(&s, WORK_QUERY, START_MS), START_MS);
    assert_int_equal(s.used_us[WORK_QUERY], 1000 * (SCHEDULER_TURN_FREE_US - 1));
}

int main(void)
{
    static const struct CMUnitTest tests[] = {
        cmocka_unit_test(background_work_gets_the_time_that_clients_leave),
        cmocka_unit_test(under_full_load_each_class_gets_its_minimum_and_little_more),
        cmocka_unit_test(a_class_that_takes_all_spare_time_leaves_the_others_their_minimum),
        cmocka_unit_test(turns_are_short_under_load_and_grow_when_it_ends),
        cmocka_unit_test(requests_that_come_in_batches_count_in_full),
        cmocka_unit_test(no_pause_outlasts_the_limit_or_the_load),
        cmocka_unit_test(a_turn_as_short_as_a_request_is_counted_but_causes_no_pause),
    };
    return cmocka_run_group_tests_name("scheduler", tests, NULL, NULL);
}
