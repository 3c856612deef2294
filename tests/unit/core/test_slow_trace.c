/* Where the time of a slow request went, as stories; story.h has their vocabulary. */
#include "tests/unit/test.h"

#include "server/core/request/coalesce.h"
#include "tests/unit/core/story.h"

#define SLOW_MS 100u

static void start(struct story *s)
{
    story_start(s, &(struct story_options){.slow_ms = SLOW_MS});
    s->deadline_ms = 5000;
}

/* Time goes by without an event. */
static void wait_ms(struct story *s, uint64_t ms)
{
    s->now_ms += ms;
    s->wall_ms += ms;
}

/* The slot of this node, or of another, answers a get. */
static void answer(struct story *s, uint32_t node)
{
    struct state value = story_state(5, "v");

    s->lines[0] = '\0';
    if (node == 0)
        story_got(s, s->n_gets, 0, &value, 0);
    else
        story_answer_get(s, node, 0, &value);
}

/* A get at `all`, whose three slots answer in this order after these pauses. */
static void get_all(struct story *s, const uint32_t nodes[3], const uint64_t pauses_ms[3])
{
    story_get(s, 7, LEVEL_ALL);
    for (uint32_t i = 0; i < 3; i++) {
        wait_ms(s, pauses_ms[i]);
        answer(s, nodes[i]);
    }
}

static void test_only_a_request_at_the_threshold_is_told(void **state)
{
    struct story s;

    start(&s);
    get_all(&s, (uint32_t[]){0, 1, 2}, (uint64_t[]){0, 0, SLOW_MS - 1});
    story_expect(&s, "reply 7 found \"v\"\n");
    get_all(&s, (uint32_t[]){0, 1, 2}, (uint64_t[]){0, 0, SLOW_MS});
    story_expect(&s, "reply 7 found \"v\"\nslow get queue 0 disk 0 replica 100 leader 0 for n2\n");
    story_end(&s);
}

static void test_a_round_belongs_to_the_slot_that_ends_it(void **state)
{
    struct story s;

    start(&s);
    get_all(&s, (uint32_t[]){2, 0, 1}, (uint64_t[]){90, 30, 20});
    story_expect(&s, "reply 7 found \"v\"\nslow get queue 0 disk 0 replica 140 leader 0 for n1\n");
    get_all(&s, (uint32_t[]){2, 1, 0}, (uint64_t[]){90, 30, 20});
    story_expect(&s, "reply 7 found \"v\"\nslow get queue 0 disk 140 replica 0 leader 0\n");
    story_end(&s);
}

static void test_a_slot_that_stands_in_is_not_blamed_for_the_silent_one(void **state)
{
    struct story s;

    start(&s);
    story_down(&s, 2);
    story_get(&s, 7, LEVEL_QUORUM);
    story_up(&s, 2);
    answer(&s, 0);
    story_pass(&s, 300);
    wait_ms(&s, 10);
    answer(&s, 2);
    story_expect(&s, "reply 7 found \"v\"\nslow get queue 0 disk 0 replica 310 leader 0 for n1\n");
    story_end(&s);
}

static void test_a_request_that_times_out_names_the_silent_slot(void **state)
{
    struct story s;

    start(&s);
    story_get(&s, 7, LEVEL_ALL);
    answer(&s, 0);
    answer(&s, 2);
    story_pass(&s, 5000);
    story_expect(&s, "reply 7 DEADLINE\nslow get queue 0 disk 0 replica 5000 leader 0 for n1\n");
    story_end(&s);
}

static void test_time_before_the_start_counts_towards_the_threshold(void **state)
{
    struct story s;

    start(&s);
    s.waited_ms = 70;
    get_all(&s, (uint32_t[]){1, 2, 0}, (uint64_t[]){0, 0, 30});
    story_expect(&s, "reply 7 found \"v\"\nslow get queue 70 disk 30 replica 0 leader 0\n");
    s.waited_ms = 5000;
    story_put(&s, 8, LEVEL_ONE, "v");
    story_expect(&s, "reply 8 DEADLINE\nslow put queue 5000 disk 0 replica 0 leader 0\n");
    story_end(&s);
}

static void test_time_in_which_this_thread_stood_still_is_queue(void **state)
{
    struct story s;

    start(&s);
    story_get(&s, 7, LEVEL_ALL);
    answer(&s, 0);
    story_pass(&s, 300); /* timers come before the sockets are read */
    worker_stood_still(s.worker, s.now_ms - 298, s.now_ms);
    answer(&s, 1);
    answer(&s, 2);
    story_expect(&s, "reply 7 found \"v\"\nslow get queue 298 disk 0 replica 2 leader 0\n");
    story_end(&s);
}

static void test_each_get_that_shares_a_question_is_told(void **state)
{
    struct story s;
    uint32_t n = 0;

    start(&s);
    for (uint32_t i = 0; i < HOT_DETECTOR_THRESHOLD; i++)
        get_all(&s, (uint32_t[]){0, 1, 2}, (uint64_t[]){0, 0, 0});
    s.is_in_batch = true;
    for (uint32_t i = 0; i < COALESCE_GETS_MAX; i++)
        story_get(&s, 7, LEVEL_ALL);
    story_pass(&s, 0);
    answer(&s, 0);
    answer(&s, 1);
    wait_ms(&s, 120);
    answer(&s, 2);
    for (const char *at = s.lines; (at = strstr(at, "replica 120 leader 0 for n2")); at++)
        n++;
    assert_int_equal(n, COALESCE_GETS_MAX);
    story_end(&s);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_only_a_request_at_the_threshold_is_told),
        cmocka_unit_test(test_a_round_belongs_to_the_slot_that_ends_it),
        cmocka_unit_test(test_a_slot_that_stands_in_is_not_blamed_for_the_silent_one),
        cmocka_unit_test(test_a_request_that_times_out_names_the_silent_slot),
        cmocka_unit_test(test_time_before_the_start_counts_towards_the_threshold),
        cmocka_unit_test(test_time_in_which_this_thread_stood_still_is_queue),
        cmocka_unit_test(test_each_get_that_shares_a_question_is_told),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
