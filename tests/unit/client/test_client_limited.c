/* What the session does when a limit of the tenant refuses a request. */
#include "tests/unit/client/strong_story.h"

#define WHY "bucket shop has reached its limit of 5 requests a second: slow down"

static void limit(struct story *t, const char *key, uint32_t pause_ms)
{
    struct wire_error e = {.code = ERR_OVERLOADED,
                           .text = slice_str(WHY),
                           .retryable = true,
                           .limit = 5,
                           .retry_after_ms = pause_ms};

    reply_to(t, sent_of(t, key), (struct wire_response){.error = e});
}

static void ask(struct story *t, enum wire_op op, const char *key, uint32_t flags)
{
    t->s.rotor = 1;
    assert_int_equal(submit_for(t, op, key, flags, TIMEOUT_MS), 0);
    run(t);
    assert_int_equal(letter(t, sent_of(t, key)->conn), 'a');
    forget(t);
}

static void test_it_waits_as_told_and_stays_with_its_node(void **state)
{
    struct story t;

    begin_strong(&t);
    ask(&t, OP_PUT, "k", 0);
    limit(&t, "k", 800);
    assert_in_range(await(&t), 800, 900);
    EXPECT(&t, "send a k");
    for (uint32_t i = 0; i < 3 * SESSION_ATTEMPTS_MAX; i++) {
        limit(&t, "k", 5);
        assert_int_equal(await(&t), 5);
        EXPECT(&t, "send a k");
    }
    assert_int_equal(t.s.repeat_credit, SESSION_REPEAT_BURST * SESSION_REPEAT_PER_SUCCESSES);
    answer(&t, "k", 0);
    EXPECT(&t, "k=OK");
    end(&t);
}

static void test_each_attempt_says_how_long_its_request_has_waited(void **state)
{
    struct story t;

    begin_strong(&t);
    ask(&t, OP_PUT, "k", 0);
    for (uint32_t n = 1; n <= 2; n++) {
        limit(&t, "k", 5);
        await(&t);
        EXPECT(&t, "send a k");
        assert_int_equal(t.request.waited_ms, 5 * n);
    }
    answer(&t, "k", 0);
    EXPECT(&t, "k=OK");
    ask(&t, OP_PUT, "next", 0);
    assert_int_equal(t.request.waited_ms, 0);
    end(&t);
}

static void test_a_pause_that_leaves_no_time_ends_the_call_at_once_with_the_limit(void **state)
{
    static const uint32_t pauses_ms[] = {TIMEOUT_MS - 100, TIMEOUT_MS, UINT32_MAX};
    char text[SESSION_TEXT_BYTES];
    struct story t;

    for (size_t i = 0; i < ARRAY_LEN(pauses_ms); i++) {
        begin_strong(&t);
        ask(&t, OP_PUT, "k", 0);
        limit(&t, "k", pauses_ms[i]);
        EXPECT(&t, "k=OVERLOADED");
        snprintf(text, sizeof(text), WHY "; retry after %u ms", pauses_ms[i]);
        assert_string_equal(t.text, text);
        end(&t);
    }
}

static void test_a_write_in_doubt_stays_in_doubt(void **state)
{
    struct session_request req = {.wire = {.op = OP_UPDATE,
                                           .key = {.bucket = STRONG, .partition = slice_str("k")},
                                           .u.update.kind = UPDATE_ADD},
                                  .timeout_ms = TIMEOUT_MS,
                                  .ctx = (void *)(uintptr_t) "k"};
    struct story t;

    begin_strong(&t);
    assert_int_equal(session_submit(&t.s, t.now, &req), 0);
    EXPECT(&t, "send a k");
    down(&t, 'a');
    EXPECT(&t, "send b k");
    limit(&t, "k", 5);
    pass(&t, 5);
    assert_non_null(strstr(t.trace, "send b k"));
    assert_int_not_equal(t.request.attempt.doubt_last, 0);
    forget(&t);
    limit(&t, "k", TIMEOUT_MS);
    EXPECT(&t, "k=UNKNOWN_OUTCOME");
    assert_non_null(strstr(t.text, "bucket shop has reached its limit"));
    end(&t);
}

static void test_only_bulk_waits_beyond_its_time_out_and_only_while_some_succeeds(void **state)
{
    struct story t;

    begin_strong(&t);
    ask(&t, OP_GET, "first", SESSION_BULK);
    limit(&t, "first", 2 * TIMEOUT_MS);
    EXPECT(&t, "first=OVERLOADED");
    ask(&t, OP_GET, "passes", SESSION_BULK);
    ask(&t, OP_GET, "single", 0);
    ask(&t, OP_GET, "k", SESSION_BULK);
    answer(&t, "passes", 0);
    limit(&t, "single", 2 * TIMEOUT_MS);
    limit(&t, "k", 2 * TIMEOUT_MS);
    EXPECT(&t, "passes=OK; single=OVERLOADED");
    pass(&t, 1);
    ask(&t, OP_GET, "meanwhile", SESSION_BULK);
    answer(&t, "meanwhile", 0);
    EXPECT(&t, "meanwhile=OK");
    assert_true(await(&t) >= (uint64_t)2 * TIMEOUT_MS - 1);
    EXPECT(&t, "send a k");
    for (uint32_t i = 0; i < 1 + SESSION_OVERDUE_MAX; i++) {
        limit(&t, "k", TIMEOUT_MS);
        assert_true(await(&t) >= TIMEOUT_MS);
        EXPECT(&t, "send a k");
    }
    limit(&t, "k", TIMEOUT_MS);
    EXPECT(&t, "k=OVERLOADED");
    end(&t);
}

static void test_bulk_that_is_refused_before_the_first_success_asks_again_in_time(void **state)
{
    struct story t;

    begin_strong(&t);
    ask(&t, OP_PUT, "passes", SESSION_BULK);
    ask(&t, OP_PUT, "k", SESSION_BULK);
    limit(&t, "k", TIMEOUT_MS);
    answer(&t, "passes", 0);
    EXPECT(&t, "passes=OK");
    assert_int_equal(await(&t), TIMEOUT_MS / 2 + 1);
    EXPECT(&t, "send a k");
    end(&t);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_it_waits_as_told_and_stays_with_its_node),
        cmocka_unit_test(test_each_attempt_says_how_long_its_request_has_waited),
        cmocka_unit_test(test_a_pause_that_leaves_no_time_ends_the_call_at_once_with_the_limit),
        cmocka_unit_test(test_a_write_in_doubt_stays_in_doubt),
        cmocka_unit_test(test_only_bulk_waits_beyond_its_time_out_and_only_while_some_succeeds),
        cmocka_unit_test(test_bulk_that_is_refused_before_the_first_success_asks_again_in_time),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
