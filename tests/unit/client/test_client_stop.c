/* Requests that the program stops, as stories of the session. */
#include "tests/unit/client/session_story.h"

static void on_done(struct quoit *q, const struct quoit_result *result, void *ctx)
{
    fail_msg("the session calls nobody");
}

static void submit_stoppable(struct story *t, enum wire_op op, const char *key, uint32_t flags)
{
    struct session_request req = {.wire = {.op = op, .key.partition = slice_str(key)},
                                  .timeout_ms = 3000,
                                  .flags = flags,
                                  .callback = on_done,
                                  .ctx = (void *)(uintptr_t)key};

    assert_int_equal(session_submit(&t->s, t->now, &req), 0);
}

static void only_a_write_that_was_sent_is_in_doubt(void **state)
{
    struct story t;

    both_up(&t);
    submit_stoppable(&t, OP_PUT, "w", 0);
    submit_stoppable(&t, OP_GET, "r", 0);
    get(&t, "other");
    run(&t);
    forget(&t);
    submit_stoppable(&t, OP_PUT, "unsent", 0);
    session_stop(&t.s, t.now, on_done, NULL);
    EXPECT(&t, "w=UNKNOWN_OUTCOME; r=CLOSED; unsent=CLOSED");
    answer(&t, "w", 0);
    answer(&t, "other", 0);
    EXPECT(&t, "other=OK");
    end(&t);
}

static void a_write_between_two_attempts_is_in_doubt_and_leaves_the_clock_alone(void **state)
{
    struct story t;

    both_up(&t);
    submit_stoppable(&t, OP_PUT, "w", SESSION_REPEAT);
    EXPECT(&t, "send b w");
    down(&t, 'b');
    run(&t);
    forget(&t);
    session_stop(&t.s, t.now, on_done, NULL);
    EXPECT(&t, "w=UNKNOWN_OUTCOME");
    assert_true(t.s.hlc <= node_hlc(&t) + 1);
    end(&t);
}

static void a_program_that_stops_each_request_leaves_a_silent_node(void **state)
{
    struct story t;

    both_up(&t);
    submit_stoppable(&t, OP_GET, "r", 0);
    EXPECT(&t, "send b r");
    at(&t, t.now + SESSION_STOPPED_SILENT_MS);
    session_stop(&t.s, t.now, on_done, NULL);
    EXPECT(&t, "r=CLOSED");
    get(&t, "3");
    get(&t, "4");
    EXPECT(&t, "send a 3; send a 4");
    end(&t);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(only_a_write_that_was_sent_is_in_doubt),
        cmocka_unit_test(a_write_between_two_attempts_is_in_doubt_and_leaves_the_clock_alone),
        cmocka_unit_test(a_program_that_stops_each_request_leaves_a_silent_node),
    };

    return cmocka_run_group_tests_name("client_stop", tests, NULL, NULL);
}
