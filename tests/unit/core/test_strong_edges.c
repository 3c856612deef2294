/* Strong requests in rare corners: the level `all` after a failure, clocks that nobody trusts, a
 * key that all clients want. */
#include "tests/unit/core/strong_scene.h"

#include "server/core/value/admission.h"

static void assert_unknown_for_good(struct cluster_answer answer)
{
    assert_true(answer.done);
    assert_int_equal(answer.error, ERR_UNKNOWN_OUTCOME);
    assert_false(answer.retryable);
}

static void a_write_at_all_that_one_slot_misses_is_no_success(void **state)
{
    struct strong_scene *s = *state;
    struct wire_request put = strong_put(s, 0, "one");

    put.level = LEVEL_ALL;
    put.attempt = (struct wire_attempt){.id = 7, .mark = strong_now(s)};
    strong_lose(s, PEER_PUT, ANY, s->z);
    strong_begin(s, s->a, put);
    assert_false(s->c->answer.done);
    cluster_tell_links(s->c, s->z, false);
    cluster_await_answer(s->c);
    assert_unknown_for_good(s->c->answer);
    assert_string_equal(strong_held(s, 0), "one one -");
}

static void nor_is_its_repeat(void **state)
{
    struct strong_scene *s = *state;
    struct wire_request add = strong_add(s, 0, 1);

    add.level = LEVEL_ALL;
    add.deadline_ms = 100;
    add.attempt = (struct wire_attempt){.id = 7, .mark = strong_now(s)};
    strong_lose(s, PEER_PUT, ANY, s->z);
    assert_true(strong_ask(s, s->a, add).retryable);
    add.attempt.doubt_first = add.attempt.doubt_last = add.attempt.mark;
    add.attempt.mark = strong_now(s) + version_hlc_from_ms(200);
    assert_int_equal(strong_ask(s, s->a, add).error, ERR_DEADLINE);
    add.attempt.mark = strong_now(s) + version_hlc_from_ms(200);
    cluster_tell_links(s->c, s->z, false);
    assert_unknown_for_good(strong_ask(s, s->a, add));
    assert_string_equal(strong_held(s, 0), "1 1 -");
}

static void a_retry_at_all_succeeds_once_every_slot_answers(void **state)
{
    struct strong_scene *s = *state;
    struct wire_request add = strong_add(s, 0, 1);

    add.level = LEVEL_ALL;
    add.deadline_ms = 100;
    add.attempt = (struct wire_attempt){.id = 7, .mark = strong_now(s)};
    strong_lose(s, PEER_PUT, ANY, s->z);
    assert_true(strong_ask(s, s->a, add).retryable);
    strong_mend(s);
    add.attempt.doubt_first = add.attempt.doubt_last = add.attempt.mark;
    add.attempt.mark = strong_now(s) + version_hlc_from_ms(200);
    assert_int_equal(strong_do(s, s->a, add).replicas, 3);
    assert_string_equal(strong_held(s, 0), "1 1 1");
}

/* A node that was cut off has promised its own term to itself. The leader learns of that only
 * when the slot refuses its next write. */
static void a_write_at_all_succeeds_after_a_failed_election_of_another_node(void **state)
{
    struct strong_scene *s = *state;
    struct wire_request add = strong_add(s, 0, 1);

    strong_do(s, s->a, add);
    assert_int_equal(strong_promise(s, s->z, strong_lowest_term(s, s->z) + 1), 0);
    add.level = LEVEL_ALL;
    assert_int_equal(strong_do(s, s->a, add).replicas, 3);
    assert_string_equal(strong_held(s, 0), "2 2 2");
    assert_int_equal(strong_stats_of(s, s->a).n_terms, 2);
}

/* The first request ends at its deadline, the second when its rounds are used up. */
static void without_a_trusted_clock_the_error_names_the_clock(void **state)
{
    struct strong_scene *s = *state;
    struct wire_request put = strong_put(s, 0, "one");

    for (uint32_t node = 0; node < CLUSTER_NODES; node++)
        cluster_judge_clock(s->c, node, false);
    put.deadline_ms = 500;
    assert_int_equal(strong_ask(s, s->b, put).error, ERR_CLOCK);
    put.deadline_ms = 20000;
    assert_int_equal(strong_ask(s, s->b, put).error, ERR_CLOCK);
    assert_string_equal(strong_held(s, 0), "- - -");
}

static void a_long_queue_at_one_key_leaves_room_for_other_keys(void **state)
{
    struct strong_scene *s = *state;
    struct wire_request add = strong_add(s, 0, 1);

    strong_do(s, s->a, add);
    strong_hold(s, PEER_PUT, ANY, ANY);
    for (uint32_t i = 0; i < ADMISSION_FIRST / 2; i++)
        strong_begin(s, s->a, add);
    assert_false(s->c->answer.done);
    for (uint32_t i = 0; i < ADMISSION_FIRST; i++)
        assert_int_equal(strong_ask(s, s->a, add).error, ERR_OVERLOADED);
    strong_mend(s);
    assert_string_equal(strong_do(s, s->a, strong_add(s, 1, 7)).value, "7");
}

static void a_clock_that_nobody_has_confirmed_since_the_start_takes_no_term(void **state)
{
    struct strong_scene *s = *state;

    s->c->ahead_ms[s->a] = 3 * 3600000L;
    cluster_restart(s->c, s->a);
    cluster_confirm_clock(s->c, s->a, CLOCK_BY_NOBODY);
    assert_true(strong_do(s, s->b, strong_put(s, 0, "one")).version.hlc <
                strong_now(s) + version_hlc_from_ms(1000));
    assert_int_equal(strong_stats_of(s, s->a).n_terms, 0);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        STRONG_TEST(a_write_at_all_that_one_slot_misses_is_no_success),
        STRONG_TEST(nor_is_its_repeat),
        STRONG_TEST(a_retry_at_all_succeeds_once_every_slot_answers),
        STRONG_TEST(a_write_at_all_succeeds_after_a_failed_election_of_another_node),
        STRONG_TEST(without_a_trusted_clock_the_error_names_the_clock),
        STRONG_TEST(a_clock_that_nobody_has_confirmed_since_the_start_takes_no_term),
        STRONG_TEST(a_long_queue_at_one_key_leaves_room_for_other_keys),
    };

    return cmocka_run_group_tests_name("strong_edges", tests, NULL, NULL);
}
