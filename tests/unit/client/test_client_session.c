/* The session as stories; session_story.h has their vocabulary. */
#include "tests/unit/test.h"

#include <stdio.h>
#include <stdlib.h>

#include "tests/unit/client/session_story.h"

/* The session connects to a, and sends it what has been queued. */
static void reach_a(struct story *t)
{
    run(t);
    up(t, 'a');
    run(t);
}

/* ---- stories ----------------------------------------------------------------------------- */

static void test_a_request_waits_for_hello_then_is_sent_and_answered(void **state)
{
    struct story t;

    (void)state;
    begin(&t, "a", false, 16);
    get(&t, "k");
    EXPECT(&t, "connect a");
    up(&t, 'a');
    EXPECT(&t, "send a k");
    answer(&t, "k", 0);
    EXPECT(&t, "k=OK");
    assert_int_equal(t.s.n_pending, 0);
    assert_int_equal(t.s.bytes, 0);
    end(&t);
}

static void test_a_page_does_not_inherit_a_large_buffer(void **state)
{
    static const uint8_t key[LIMIT_KEY_BYTES];
    struct session_request large = {
        .wire = {.op = OP_GET, .key = {.bucket = BUCKET_DEFAULT, .partition = {key, sizeof(key)}}},
        .timeout_ms = 1,
        .flags = SESSION_PAGE};
    struct story t;

    (void)state;
    begin(&t, "a", true, 16);
    assert_int_equal(session_submit(&t.s, t.now, &large), 0);
    session_tick(&t.s, t.now += 10);
    for (struct session_action action; session_next(&t.s, t.now, &action);)
        continue;
    assert_int_equal(submit(&t, OP_GET, "k", SESSION_PAGE), 0);
    assert_int_equal(t.s.n_used, 1);
    assert_true(t.s.slots[0].bytes.cap < sizeof(key));
    end(&t);
}

static void test_fail_fast_reports_unreachable_once_every_endpoint_failed(void **state)
{
    struct story t;

    (void)state;
    begin(&t, "ab", true, 16);
    assert_int_equal(submit(&t, OP_PUT, "k", SESSION_FAIL_FAST), 0);
    EXPECT(&t, "connect b"); /* the rotation begins behind the first */
    down(&t, 'b');
    EXPECT(&t, "connect a");
    at(&t, t.now + 500); /* b could be tried again by now, and is not */
    down(&t, 'a');
    EXPECT(&t, "k=UNREACHABLE");
    end(&t);
}

static void test_without_fail_fast_it_waits_for_the_node_to_come_back(void **state)
{
    struct story t;

    (void)state;
    begin(&t, "a", false, 16);
    put(&t, "k");
    EXPECT(&t, "connect a");
    down(&t, 'a');
    EXPECT(&t, "");
    at(&t, t.now + POOL_BACKOFF_FIRST_MS);
    EXPECT(&t, "connect a");
    up(&t, 'a');
    EXPECT(&t, "send a k");
    answer(&t, "k", 0);
    EXPECT(&t, "k=OK");
    end(&t);
}

static void test_never_connected_by_the_deadline_is_unreachable(void **state)
{
    struct story t;
    uint64_t start;

    (void)state;
    begin(&t, "a", false, 16);
    start = t.now;
    put(&t, "k");
    EXPECT(&t, "connect a");
    at(&t, start + POOL_CONNECT_MS); /* nobody answers the connection */
    EXPECT(&t, "close a");
    at(&t, start + 2999);
    run(&t);
    forget(&t);
    at(&t, start + 3000);
    run(&t);
    assert_non_null(strstr(t.trace, "k=UNREACHABLE"));
    end(&t);
}

static void test_a_request_that_fails_fast_gives_its_one_connection_all_its_time(void **state)
{
    struct story t;

    for (int answers = 0; answers < 2; answers++) {
        begin(&t, "a", false, 16);
        assert_int_equal(submit_for(&t, OP_GET, "k", SESSION_FAIL_FAST, 9000), 0);
        EXPECT(&t, "connect a");
        at(&t, t.now + 8999);
        EXPECT(&t, "");
        if (answers)
            up(&t, 'a');
        else
            at(&t, t.now + 1);
        EXPECT(&t, answers ? "send a k" : "close a; k=UNREACHABLE");
        end(&t);
    }
}

static void test_a_machine_that_is_off_costs_a_request_a_third_of_its_timeout(void **state)
{
    struct story t;

    (void)state;
    begin(&t, "ab", true, 16);
    assert_int_equal(submit_for(&t, OP_GET, "k", 0, 60), 0);
    EXPECT(&t, "connect b");
    at(&t, t.now + 20);
    EXPECT(&t, "connect a");
    up(&t, 'a');
    EXPECT(&t, "send a k");
    end(&t);
}

static void test_a_read_moves_on_when_its_connection_is_lost(void **state)
{
    struct story t;

    (void)state;
    begin(&t, "ab", true, 16);
    get(&t, "k");
    EXPECT(&t, "connect b");
    up(&t, 'b');
    EXPECT(&t, "send b k");
    down(&t, 'b');
    EXPECT(&t, "connect a");
    up(&t, 'a');
    EXPECT(&t, "send a k");
    answer(&t, "k", 0);
    EXPECT(&t, "k=OK");
    end(&t);
}

static void test_a_write_that_was_sent_is_never_sent_again(void **state)
{
    struct story t;

    (void)state;
    begin(&t, "ab", true, 16);
    put(&t, "k");
    EXPECT(&t, "connect b");
    up(&t, 'b');
    EXPECT(&t, "send b k");
    down(&t, 'b');
    EXPECT(&t, "k=UNKNOWN_OUTCOME");
    end(&t);
}

static void test_a_write_that_was_queued_but_not_sent_moves_on(void **state)
{
    struct story t;

    (void)state;
    begin(&t, "ab", true, 16);
    put(&t, "1");
    EXPECT(&t, "connect b");
    up(&t, 'b');
    session_block(&t.s, conn_of(&t, 'b'), true); /* the edge has too much to write */
    EXPECT(&t, "");
    down(&t, 'b');
    EXPECT(&t, "connect a");
    up(&t, 'a');
    EXPECT(&t, "send a 1");
    end(&t);
}

static void test_after_a_write_that_came_too_late_less_is_under_way(void **state)
{
    static const char *keys[] = {"L0", "L1", "L2", "L3", "L4", "L5", "L6", "L7"};
    struct story t;
    uint32_t i;

    (void)state;
    begin(&t, "a", true, 16);
    for (i = 0; i < 8; i++)
        put(&t, keys[i]);
    run(&t);
    up(&t, 'a');
    forget(&t);
    EXPECT(&t, "send a L0; send a L1; send a L2; send a L3; send a L4; send a L5; send a L6");
    answer(&t, "L0", ERR_DEADLINE); /* 280 KiB were: 140 KiB may be */
    at(&t, t.now + 600);
    EXPECT(&t, "");
    answer(&t, "L1", 0);
    answer(&t, "L2", 0);
    EXPECT(&t, "L1=OK; L2=OK");
    answer(&t, "L3", 0);
    EXPECT(&t, "L3=OK; send a L7");
    end(&t);
}

static void test_what_waited_too_long_behind_others_was_not_sent_in_time(void **state)
{
    struct story t;

    (void)state;
    begin(&t, "a", true, 16);
    put(&t, "1");
    reach_a(&t);
    answer(&t, "1", 0);
    session_block(&t.s, conn_of(&t, 'a'), true);
    put(&t, "2");
    run(&t);
    forget(&t);
    at(&t, t.now + 3000);
    EXPECT(&t, "2=DEADLINE"); /* the node is there */
    end(&t);
}

static void test_what_nobody_looked_at_in_time_is_not_sent(void **state)
{
    struct story t;

    (void)state;
    begin(&t, "a", true, 16);
    put(&t, "1");
    reach_a(&t);
    answer(&t, "1", 0);
    forget(&t);
    put(&t, "2");
    t.now += 3000; /* the caller was busy with something else */
    EXPECT(&t, "2=DEADLINE");
    end(&t);
}

/* Both nodes are up, and the connection over which k was sent is lost. */
static void lose_a_write(struct story *t, uint32_t flags)
{
    both_up(t);
    assert_int_equal(submit(t, OP_PUT, "k", flags), 0);
    EXPECT(t, "send b k");
    down(t, 'b');
}

static void test_with_repeat_a_lost_write_is_sent_again_when_it_is_sure_to_win(void **state)
{
    struct story t;
    uint64_t until;

    (void)state;
    lose_a_write(&t, SESSION_REPEAT);
    until = sent_of(&t, "k")->until;
    assert_int_equal(until, node_hlc(&t) + version_hlc_from_ms(SESSION_STAMP_MS));
    at(&t, t.now + SESSION_STAMP_MS - 1);
    EXPECT(&t, "");
    at(&t, t.now + 1);
    EXPECT(&t, "connect b; send a k");
    assert_int_equal(sent_of(&t, "k")->hlc, until); /* which the node's clock adopts */
    answer(&t, "k", 0);
    EXPECT(&t, "k=OK");
    end(&t);
}

static void test_a_repeated_write_that_a_lost_attempt_may_beat_is_no_success_yet(void **state)
{
    struct wire_response res = {.type = RESULT_WRITE};
    struct story t;

    (void)state;
    lose_a_write(&t, SESSION_REPEAT);
    res.u.write.version.hlc = sent_of(&t, "k")->until; /* of a node whose clock is behind */
    at(&t, t.now + SESSION_STAMP_MS);
    EXPECT(&t, "connect b; send a k");
    res.id = sent_of(&t, "k")->id;
    deliver(&t, conn_of(&t, 'a'), &res);
    EXPECT(&t, "");
    at(&t, t.now + SESSION_BACKOFF_MAX_MS);
    EXPECT(&t, "send a k");
    answer(&t, "k", 0);
    EXPECT(&t, "k=OK");
    end(&t);
}

/* An answer to "k" that says which version it got and which it would have needed. */
static void refuse_for_a_record(struct story *t, int code, uint64_t needs)
{
    struct wire_response res = {.id = sent_of(t, "k")->id};

    res.error.code = code;
    res.error.limit = node_hlc(t);
    res.error.actual = needs;
    deliver(t, conn_of(t, 'a'), &res);
}

static void test_a_write_gets_above_a_record_of_the_future(void **state)
{
    static const int codes[] = {ERR_DEADLINE, ERR_UNKNOWN_OUTCOME};
    struct story t;
    uint64_t needs;

    (void)state;
    for (size_t i = 0; i < 2; i++) { /* also without QUOIT_REPEAT: the node's answer is here */
        begin(&t, "a", true, 16);
        assert_int_equal(submit(&t, OP_PUT, "k", 0), 0);
        reach_a(&t);
        needs = node_hlc(&t) + version_hlc_from_ms(3600000);
        assert_true(sent_of(&t, "k")->until < needs);
        forget(&t);
        refuse_for_a_record(&t, codes[i], needs);
        EXPECT(&t, "send a k");
        assert_int_equal(sent_of(&t, "k")->until, needs | 0xffff); /* that millisecond */
        down(&t, 'a'); /* a time that no node takes over is not to be kept */
        EXPECT(&t, "k=UNKNOWN_OUTCOME");
        assert_true(t.s.hlc < needs);
        end(&t);
    }
}

/* It lies on one replica of three, and the others answer first the next time. */
static void test_a_write_need_not_meet_a_record_of_the_future_again(void **state)
{
    struct story t;

    (void)state;
    begin(&t, "a", true, 16);
    put(&t, "k");
    run(&t);
    up(&t, 'a');
    EXPECT(&t, "connect a; send a k");
    refuse_for_a_record(&t, ERR_UNKNOWN_OUTCOME, node_hlc(&t) + version_hlc_from_ms(3600000));
    EXPECT(&t, "send a k");
    answer(&t, "k", 0); /* above what the first attempt got, and that is all it will get */
    EXPECT(&t, "k=OK");
    end(&t);
}

/* Each of them raises the record by a millisecond: whoever pauses is behind again. */
static void test_a_write_keeps_up_with_others_above_a_record_of_the_future(void **state)
{
    struct story t;
    uint64_t needs;
    uint32_t i;

    (void)state;
    begin(&t, "a", true, 16);
    put(&t, "k");
    run(&t);
    up(&t, 'a');
    EXPECT(&t, "connect a; send a k");
    needs = node_hlc(&t) + version_hlc_from_ms(3600000);
    for (i = 0; i < SESSION_ATTEMPTS_MAX * 2; i++) {
        refuse_for_a_record(&t, ERR_DEADLINE, needs + version_hlc_from_ms(i));
        EXPECT(&t, "send a k");
    }
    answer(&t, "k", 0);
    EXPECT(&t, "k=OK");
    end(&t);
}

/* Whoever puts it again afterwards is to win. */
static void test_a_repeated_write_is_unknown_when_no_attempt_can_be_stamped_any_more(void **state)
{
    struct story t;
    uint64_t start;

    (void)state;
    lose_a_write(&t, SESSION_REPEAT);
    start = t.now;
    at(&t, start + SESSION_STAMP_MS);
    run(&t);
    at(&t, start + 2500);
    forget(&t);
    down(&t, 'a'); /* no other attempt before the deadline */
    run(&t);
    assert_null(strstr(t.trace, "k="));
    forget(&t);
    at(&t, start + 3000);
    run(&t);
    assert_non_null(strstr(t.trace, "k=UNKNOWN_OUTCOME"));
    assert_true(t.s.hlc >= sent_of(&t, "k")->until);
    end(&t);
}

static void test_what_follows_a_repeated_write_that_was_refused_is_newer(void **state)
{
    struct story t;
    uint64_t until;

    (void)state;
    lose_a_write(&t, SESSION_REPEAT);
    until = sent_of(&t, "k")->until;
    at(&t, t.now + SESSION_STAMP_MS);
    EXPECT(&t, "connect b; send a k");
    answer(&t, "k", ERR_NO_SPACE);
    EXPECT(&t, "k=UNKNOWN_OUTCOME");
    assert_int_equal(t.s.hlc, until);
    end(&t);
}

static void test_a_lost_write_that_may_be_stamped_at_any_time_is_not_repeated(void **state)
{
    struct wire_response hello = {.id = SESSION_HELLO_ID, .type = RESULT_HELLO};
    struct story t;

    (void)state;
    begin(&t, "ab", true, 16);
    assert_int_equal(submit(&t, OP_PUT, "k", SESSION_REPEAT), 0);
    run(&t);
    hello.u.hello.protocol = WIRE_PROTOCOL; /* and nothing about the time */
    deliver(&t, conn_of(&t, 'b'), &hello);
    run(&t);
    forget(&t);
    down(&t, 'b');
    EXPECT(&t, "k=UNKNOWN_OUTCOME");
    end(&t);
}

static void test_a_write_that_came_too_late_to_be_stamped_is_sent_again(void **state)
{
    struct story t;

    (void)state;
    begin(&t, "a", true, 16);
    put(&t, "k");
    reach_a(&t);
    forget(&t);
    answer(&t, "k", ERR_DEADLINE); /* long before it: the node's clock was set */
    EXPECT(&t, "");
    at(&t, t.now + SESSION_BACKOFF_MAX_MS);
    EXPECT(&t, "send a k");
    at(&t, t.now + sent_of(&t, "k")->deadline_ms);
    answer(&t, "k", ERR_DEADLINE);
    EXPECT(&t, "k=DEADLINE");
    end(&t);
}

static void ask_plan(struct story *t, uint64_t commit_epoch)
{
    const struct wire_change change = {.kind = CHANGE_ADD, .node = slice_str("n4")};
    struct wire_request asked = {.op = OP_PLAN, .u.plan = {&change, 1, commit_epoch, {0}}};
    struct session_request req = {.wire = asked,
                                  .timeout_ms = 3000,
                                  .flags = SESSION_REPEAT, /* which does not hold for changes */
                                  .ctx = (void *)(uintptr_t) "plan"};

    assert_int_equal(session_submit(&t->s, t->now, &req), 0);
}

static void test_a_plan_moves_on_and_its_commitment_is_never_sent_again(void **state)
{
    struct story t;

    (void)state;
    begin(&t, "ab", true, 16);
    ask_plan(&t, 0);
    EXPECT(&t, "connect b");
    up(&t, 'b');
    EXPECT(&t, "send b ");
    down(&t, 'b');
    EXPECT(&t, "connect a");
    up(&t, 'a');
    EXPECT(&t, "send a ");
    deliver(&t, conn_of(&t, 'a'),
            &(struct wire_response){.id = t.sent[1].id,
                                    .type = RESULT_PLAN,
                                    .u.plan = &(const struct wire_plan_result){0}});
    EXPECT(&t, "plan=OK");
    ask_plan(&t, 41);
    EXPECT(&t, "send a ");
    down(&t, 'a');
    EXPECT(&t, "plan=UNKNOWN_OUTCOME");
    end(&t);
}

static void ask_upgrade(struct story *t, uint32_t level)
{
    struct wire_request asked = {.op = OP_UPGRADE, .u.upgrade_level = level};
    struct session_request req = {.wire = asked,
                                  .timeout_ms = 3000,
                                  .flags = SESSION_REPEAT,
                                  .ctx = (void *)(uintptr_t) "level"};

    assert_int_equal(session_submit(&t->s, t->now, &req), 0);
}

static void test_a_question_for_levels_moves_on_and_a_raise_is_never_sent_again(void **state)
{
    struct story t;

    (void)state;
    begin(&t, "ab", true, 16);
    ask_upgrade(&t, 0);
    EXPECT(&t, "connect b");
    up(&t, 'b');
    EXPECT(&t, "send b ");
    down(&t, 'b');
    EXPECT(&t, "connect a");
    up(&t, 'a');
    EXPECT(&t, "send a ");
    deliver(&t, conn_of(&t, 'a'),
            &(struct wire_response){.id = t.sent[1].id,
                                    .type = RESULT_UPGRADE,
                                    .u.upgrade = &(const struct wire_upgrade_result){.level = 1}});
    EXPECT(&t, "level=OK");
    ask_upgrade(&t, 2);
    EXPECT(&t, "send a ");
    down(&t, 'a');
    EXPECT(&t, "level=UNKNOWN_OUTCOME");
    end(&t);
}

static void test_a_raise_for_which_nodes_took_too_long_is_told_at_once(void **state)
{
    struct story t;

    (void)state;
    begin(&t, "a", true, 16);
    ask_upgrade(&t, 2);
    EXPECT(&t, "connect a");
    up(&t, 'a');
    EXPECT(&t, "send a ");
    at(&t, t.now + 500); /* long before the deadline */
    deliver(&t, conn_of(&t, 'a'),
            &(struct wire_response){.id = t.sent[0].id, .error.code = ERR_DEADLINE});
    EXPECT(&t, "level=DEADLINE");
    end(&t);
}

static void test_a_refusal_after_a_lost_attempt_does_not_claim_nothing_was_written(void **state)
{
    struct story t;

    (void)state;
    lose_a_write(&t, SESSION_REPEAT);
    at(&t, t.now + SESSION_STAMP_MS);
    EXPECT(&t, "connect b; send a k");
    answer(&t, "k", ERR_NO_SPACE);
    EXPECT(&t, "k=UNKNOWN_OUTCOME");
    end(&t);
}

static void test_no_answer_by_the_deadline(void **state)
{
    struct story t;
    uint64_t start;

    (void)state;
    begin(&t, "a", true, 16);
    start = t.now;
    put(&t, "w");
    get(&t, "r");
    reach_a(&t);
    forget(&t);
    at(&t, start + 1000); /* the share of an attempt: nobody else to ask */
    EXPECT(&t, "");
    at(&t, start + 2999);
    EXPECT(&t, "");
    at(&t, start + 3000);
    /* the node said nothing since: the connection is given up */
    run(&t);
    assert_non_null(strstr(t.trace, "w=UNKNOWN_OUTCOME"));
    assert_non_null(strstr(t.trace, "r="));
    assert_null(strstr(t.trace, "r=UNKNOWN"));
    assert_non_null(strstr(t.trace, "close a"));
    end(&t);
}

static void test_a_hasty_write_does_not_end_a_patient_one(void **state)
{
    struct story t;

    (void)state;
    begin(&t, "a", true, 16);
    put(&t, "patient");
    reach_a(&t);
    forget(&t);
    assert_int_equal(submit_for(&t, OP_PUT, "hasty", 0, 60), 0);
    EXPECT(&t, "send a hasty");
    at(&t, t.now + 20);
    EXPECT(&t, "");
    at(&t, t.now + 40);
    EXPECT(&t, "hasty=UNKNOWN_OUTCOME");
    answer(&t, "patient", 0);
    EXPECT(&t, "patient=OK");
    end(&t);
}

static void test_the_node_is_told_a_little_less_time_than_is_left(void **state)
{
    struct story t;

    (void)state;
    begin(&t, "a", true, 16);
    get(&t, "k");
    run(&t);
    t.now += 1000;
    up(&t, 'a');
    run(&t);
    assert_in_range(sent_of(&t, "k")->deadline_ms, 1940, 1999);
    end(&t);
}

static void test_a_silent_node_is_left_for_another_by_reads_and_new_requests(void **state)
{
    struct story t;
    uint64_t start;

    (void)state;
    begin(&t, "ab", true, 16);
    get(&t, "1");
    run(&t);
    up(&t, 'b');
    get(&t, "2"); /* prefers a, uses b meanwhile */
    reach_a(&t);
    forget(&t);
    start = t.now;
    answer(&t, "1", 0);
    answer(&t, "2", 0);
    EXPECT(&t, "1=OK; 2=OK");
    t.now = start + 1;
    get(&t, "3");
    EXPECT(&t, "send b 3");
    at(&t, start + 1001); /* b has been silent for a third of the timeout */
    EXPECT(&t, "send a 3");
    assert_true(pool_conn(&t.s.pool, conn_of(&t, 'b'))->suspect);
    get(&t, "4");
    get(&t, "5");
    EXPECT(&t, "send a 4; send a 5");
    end(&t);
}

static void test_what_waits_behind_writes_to_a_silent_node_goes_to_another(void **state)
{
    struct story t;

    (void)state;
    both_up(&t);
    pool_conn(&t.s.pool, conn_of(&t, 'b'))->flight_bytes_max = 1;
    put(&t, "w");
    EXPECT(&t, "send b w");
    get(&t, "1"); /* a's turn */
    EXPECT(&t, "send a 1");
    get(&t, "r");
    EXPECT(&t, "");
    at(&t, t.now + 1000);
    EXPECT(&t, "send a r");
    end(&t);
}

static void test_what_waits_behind_a_large_write_goes_where_nothing_waits(void **state)
{
    struct story t;

    (void)state;
    both_up(&t);
    pool_conn(&t.s.pool, conn_of(&t, 'b'))->flight_bytes_max = 1;
    put(&t, "w");
    EXPECT(&t, "send b w");
    get(&t, "1");
    EXPECT(&t, "send a 1");
    assert_int_equal(submit_for(&t, OP_PUT, "v", 0, 60), 0); /* also a write: it was not sent */
    EXPECT(&t, "");
    get(&t, "2");
    EXPECT(&t, "send a 2");
    assert_int_equal(submit_for(&t, OP_GET, "r", 0, 60), 0);
    get(&t, "3");
    get(&t, "patient");
    EXPECT(&t, "send a 3");
    at(&t, t.now + 19);
    EXPECT(&t, "");
    at(&t, t.now + 1);
    EXPECT(&t, "send a v; send a r");
    end(&t);
}

static void test_a_node_is_given_no_more_of_what_waits_behind_others_than_it_takes(void **state)
{
    static const char *keys[] = {"L1", "L2", "L3", "L4"};
    struct story t;
    int i;

    (void)state;
    both_up(&t);
    pool_conn(&t.s.pool, conn_of(&t, 'b'))->flight_bytes_max = 1;
    pool_conn(&t.s.pool, conn_of(&t, 'a'))->flight_bytes_max = POOL_FLIGHT_BYTES_MIN;
    put(&t, "w");
    for (i = 0; i < 4; i++) {
        t.s.rotor++; /* b's turn each time */
        assert_int_equal(submit_for(&t, OP_PUT, keys[i], 0, 600), 0);
    }
    EXPECT(&t, "send b w");
    at(&t, t.now + 200);
    EXPECT(&t, "send a L1; send a L2");
    answer(&t, "w", 0);
    EXPECT(&t, "w=OK; send b L3");
    end(&t);
}

static void test_what_waits_behind_a_large_write_makes_a_connection_to_another_node(void **state)
{
    struct story t;

    (void)state;
    begin(&t, "ab", true, 16);
    put(&t, "w");
    run(&t);
    up(&t, 'b');
    pool_conn(&t.s.pool, conn_of(&t, 'b'))->flight_bytes_max = 1;
    run(&t);
    forget(&t);
    t.s.rotor++; /* b's turn each time: nothing wants a */
    assert_int_equal(submit_for(&t, OP_PUT, "v", 0, 600), 0);
    t.s.rotor++;
    assert_int_equal(submit_for(&t, OP_GET, "r", 0, 600), 0);
    EXPECT(&t, "");
    at(&t, t.now + 200);
    EXPECT(&t, "connect a");
    up(&t, 'a');
    at(&t, t.now + SESSION_LOOK_AGAIN_MS);
    EXPECT(&t, "send a v; send a r");
    end(&t);
}

static void get_on(struct story *t, const char *key, uint32_t lane)
{
    struct session_request req = {.wire.op = OP_GET,
                                  .wire.key.partition = slice_str(key),
                                  .timeout_ms = 600,
                                  .lane = lane,
                                  .ctx = (void *)(uintptr_t)key};

    assert_int_equal(session_submit(&t->s, t->now, &req), 0);
}

static void test_what_waits_takes_another_connection_to_its_node_unless_it_wished(void **state)
{
    struct wire_response hello = {.id = SESSION_HELLO_ID, .type = RESULT_HELLO};
    struct story t;
    uint32_t i;

    (void)state;
    begin(&t, "", true, 16);
    t.s.pool.lanes = 2;
    assert_int_equal(session_add_endpoint(&t.s, slice_str("a:1")), 0);
    hello.u.hello.protocol = WIRE_PROTOCOL;
    for (i = 0; i < 2; i++) {
        get_on(&t, "k", i + 1);
        run(&t);
        deliver(&t, i, &hello);
        run(&t);
        answer(&t, "k", 0);
    }
    forget(&t);
    pool_conn(&t.s.pool, 0)->flight_bytes_max = 1;
    get_on(&t, "1", 1);
    EXPECT(&t, "send a 1");
    get_on(&t, "wished", 1);
    t.s.rotor = 1; /* the first connection's turn */
    get_on(&t, "any", 0);
    EXPECT(&t, "");
    at(&t, t.now + 200);
    EXPECT(&t, "send a any");
    assert_int_equal(sent_of(&t, "any")->conn, 1);
    end(&t);
}

static void test_what_waits_is_sent_when_those_before_it_are_given_up(void **state)
{
    struct story t;

    (void)state;
    begin(&t, "a", true, 16);
    get(&t, "1");
    reach_a(&t);
    answer(&t, "1", 0);
    pool_conn(&t.s.pool, conn_of(&t, 'a'))->flight_bytes_max = 1;
    put(&t, "w");
    run(&t);
    at(&t, t.now + 1500);
    put(&t, "v");
    run(&t);
    forget(&t);
    t.now += 10;
    session_received(&t.s, t.now, conn_of(&t, 'a')); /* slow, not silent */
    at(&t, t.now + 1490);
    EXPECT(&t, "send a v; w=UNKNOWN_OUTCOME");
    end(&t);
}

static void test_a_late_answer_to_an_abandoned_attempt_is_ignored(void **state)
{
    struct story t;
    struct sent old;

    (void)state;
    begin(&t, "ab", true, 16);
    get(&t, "k");
    run(&t);
    up(&t, 'b');
    run(&t);
    get(&t, "x");
    reach_a(&t);
    old = *sent_of(&t, "k");
    forget(&t);
    at(&t, t.now + 1000);
    run(&t);
    assert_int_equal(sent_of(&t, "k")->conn, conn_of(&t, 'a'));
    forget(&t);
    answer_sent(&t, &old, 0);
    EXPECT(&t, "");
    answer(&t, "k", 0);
    EXPECT(&t, "k=OK");
    end(&t);
}

static void test_refusals_that_wrote_nothing_are_tried_again(void **state)
{
    static const int codes[] = {ERR_OVERLOADED, ERR_NO_MEMORY, ERR_CLOCK, ERR_NOT_READY};
    struct story t;
    size_t i;

    (void)state;
    for (i = 0; i < sizeof(codes) / sizeof(codes[0]); i++) {
        begin(&t, "a", true, 16);
        put(&t, "k");
        reach_a(&t);
        forget(&t);
        answer(&t, "k", codes[i]);
        EXPECT(&t, ""); /* with a pause */
        at(&t, t.now + SESSION_BACKOFF_MAX_MS);
        EXPECT(&t, "send a k");
        answer(&t, "k", 0);
        EXPECT(&t, "k=OK");
        end(&t);
    }
}

static void test_ticks_are_further_apart_with_thousands_of_requests(void **state)
{
    struct story t;

    begin(&t, "a", true, 4 * SESSION_TICK_REQUESTS_PER_MS);
    assert_int_equal(submit_for(&t, OP_GET, "1", 0, 1), 0);
    assert_int_equal(submit_for(&t, OP_GET, "2", 0, 2), 0);
    while (t.s.n_pending < 3 * SESSION_TICK_REQUESTS_PER_MS)
        get(&t, "k");
    at(&t, t.now + 1);
    assert_int_equal(t.s.done.n, 1);
    run(&t);
    assert_int_equal(session_deadline(&t.s), t.now + 3);
    at(&t, t.now + 2);
    assert_int_equal(t.s.done.n, 0);
    at(&t, t.now + 1);
    assert_int_equal(t.s.done.n, 1);
    end(&t);
}

/* Repeating soon is for nodes that were overloaded for a moment. */
static void test_nodes_that_stay_overloaded_are_asked_seldom(void **state)
{
    struct story t;
    uint32_t i, n_soon = 0;

    (void)state;
    begin(&t, "a", true, 16);
    get(&t, "ok");
    reach_a(&t);
    answer(&t, "ok", 0);
    for (i = 0; i < 2 * SESSION_REPEAT_BURST; i++) {
        t.n_sent = 0;
        get(&t, "k");
        run(&t);
        answer(&t, "k", ERR_OVERLOADED);
        forget(&t);
        at(&t, t.now + SESSION_BACKOFF_MAX_MS);
        run(&t);
        n_soon += t.len > 0;
        if (t.len == 0)
            at(&t, t.now + SESSION_OVERLOADED_MS - SESSION_BACKOFF_MAX_MS);
        EXPECT(&t, "send a k");
        answer(&t, "k", 0);
        EXPECT(&t, "k=OK");
    }
    /* a burst, and then one for so many successes */
    assert_in_range(n_soon, SESSION_REPEAT_BURST,
                    SESSION_REPEAT_BURST + i / SESSION_REPEAT_PER_SUCCESSES + 1);
    end(&t);
}

static void test_not_ready_moves_on_at_once_if_another_node_is_up(void **state)
{
    struct story t;

    (void)state;
    begin(&t, "ab", true, 16);
    get(&t, "1");
    run(&t);
    up(&t, 'b');
    get(&t, "2");
    reach_a(&t);
    forget(&t);
    answer(&t, "1", ERR_NOT_READY);
    EXPECT(&t, "send a 1");
    end(&t);
}

/* The only one that is up may have nothing to serve: a node that waits to be added. */
static void test_a_refusal_connects_to_the_others(void **state)
{
    static const int codes[] = {ERR_NOT_READY, ERR_OVERLOADED, ERR_CLOCK, ERR_NO_QUORUM};
    struct story t;
    size_t i;

    (void)state;
    for (i = 0; i < sizeof(codes) / sizeof(codes[0]); i++) {
        begin(&t, "ab", true, 16);
        put(&t, "1");
        EXPECT(&t, "connect b");
        up(&t, 'b');
        EXPECT(&t, "send b 1");
        answer(&t, "1", codes[i]);
        EXPECT(&t, "connect a");
        up(&t, 'a');
        at(&t, t.now + SESSION_OVERLOADED_MS);
        EXPECT(&t, "send a 1");
        answer(&t, "1", 0);
        EXPECT(&t, "1=OK");
        end(&t);
    }
}

static void test_a_read_that_one_node_cannot_judge_goes_to_another(void **state)
{
    static const int codes[] = {ERR_CLOCK, ERR_NOT_YET};
    static const struct session_request reads[] = {
        {.wire.op = OP_GET, .wire.key = {.bucket = 2, .partition = {(const uint8_t *)"k", 1}}},
        {.wire.op = OP_SCAN, .wire.key.bucket = 2, .wire.u.scan.n_partitions = 2}};
    struct story t;

    (void)state;
    for (size_t i = 0; i < ARRAY_LEN(codes) * ARRAY_LEN(reads); i++) {
        struct session_request req = reads[i / ARRAY_LEN(codes)];

        begin(&t, "ab", true, 16);
        req.timeout_ms = 3000;
        assert_int_equal(session_submit(&t.s, t.now, &req), 0);
        EXPECT(&t, "connect b");
        up(&t, 'b');
        EXPECT(&t, req.wire.op == OP_GET ? "send b k" : "send b ");
        answer_sent(&t, &t.sent[0], codes[i % ARRAY_LEN(codes)]);
        EXPECT(&t, "connect a");
        up(&t, 'a');
        at(&t, t.now + SESSION_BACKOFF_MAX_MS);
        EXPECT(&t, req.wire.op == OP_GET ? "send a k" : "send a ");
        end(&t);
    }
}

static void test_each_attempt_has_its_life_and_the_epoch_of_its_bucket(void **state)
{
    struct session_request req = {.wire.op = OP_PUT,
                                  .wire.key = {.bucket = 2, .partition = slice_str("k")},
                                  .wire.u.life.ttl_ms = 600,
                                  .timeout_ms = 3000,
                                  .ctx = (void *)(uintptr_t) "k"};
    struct wire_response res = {.type = RESULT_GET, .ring_epoch = 9};
    struct story t;

    (void)state;
    begin(&t, "a", true, 16); /* it never has a ring */
    get(&t, "first");
    reach_a(&t);
    res.id = sent_of(&t, "first")->id;
    deliver(&t, 0, &res);
    assert_int_equal(session_submit(&t.s, t.now, &req), 0);
    run(&t);
    answer(&t, "k", ERR_NOT_YET);
    at(&t, t.now + SESSION_BACKOFF_MAX_MS);
    forget(&t);
    EXPECT(&t, "send a k");
    assert_int_equal(sent_of(&t, "k")->ring_epoch, 9);
    assert_int_equal(sent_of(&t, "k")->life.ttl_ms, 600);
    answer(&t, "k", 0);
    put(&t, "plain"); /* takes the same slot */
    run(&t);
    assert_false(wire_life_is_set(&sent_of(&t, "plain")->life));
    end(&t);
}

/* Two nodes that wait to be added passed a request to and fro until its time was up. */
static void test_nodes_that_wait_to_be_added_do_not_hide_the_one_that_serves(void **state)
{
    struct story t;

    (void)state;
    begin(&t, "abc", true, 16);
    put(&t, "1");
    EXPECT(&t, "connect b");
    up(&t, 'b');
    EXPECT(&t, "send b 1");
    answer(&t, "1", ERR_NOT_READY);
    EXPECT(&t, "connect c; connect a");
    up(&t, 'c');
    at(&t, t.now + SESSION_BACKOFF_MAX_MS);
    EXPECT(&t, "send c 1");
    up(&t, 'a');
    answer(&t, "1", ERR_NOT_READY);
    EXPECT(&t, "send a 1");
    answer(&t, "1", 0);
    EXPECT(&t, "1=OK");
    put(&t, "2"); /* it is b's turn, or c's */
    put(&t, "3");
    EXPECT(&t, "send a 2; send a 3");
    at(&t, t.now + POOL_UNREADY_MS);
    put(&t, "4");
    EXPECT(&t, "send b 4"); /* it may have been added by now */
    end(&t);
}

/* A rolling restart: nothing is sent to a node that says it goes, until it is back. */
static void test_a_node_that_shuts_down_is_left_alone_until_it_says_hello_again(void **state)
{
    struct story t;

    (void)state;
    begin(&t, "ab", true, 16);
    put(&t, "1");
    EXPECT(&t, "connect b");
    up(&t, 'b');
    EXPECT(&t, "send b 1");
    answer(&t, "1", ERR_SHUTTING_DOWN);
    at(&t, t.now + SESSION_BACKOFF_MAX_MS);
    EXPECT(&t, "connect a"); /* b is still up, but what it is sent now may be lost */
    up(&t, 'a');
    EXPECT(&t, "send a 1");
    put(&t, "2");
    EXPECT(&t, "send a 2");
    put(&t, "3");
    EXPECT(&t, "send a 3");
    down(&t, 'b');
    forget(&t);
    at(&t, t.now + POOL_BACKOFF_FIRST_MS);
    put(&t, "4");
    put(&t, "5");
    EXPECT(&t, "send a 4; send a 5; connect b");
    up(&t, 'b');
    put(&t, "6");
    put(&t, "7");
    EXPECT(&t, "send a 6; send b 7");
    end(&t);
}

/* Its goodbye says that it has answered all it took, so nothing is in doubt: not even writes that
 * may not be repeated. */
static void test_what_a_node_did_not_read_before_its_goodbye_goes_elsewhere(void **state)
{
    struct wire_response bye = {.error = {.code = ERR_SHUTTING_DOWN, .retryable = true}};
    struct story t;

    (void)state;
    begin(&t, "ab", true, 16);
    put(&t, "1");
    run(&t);
    up(&t, 'b');
    put(&t, "2");
    get(&t, "3");
    EXPECT(&t, "connect b; send b 1; send b 2; send b 3; connect a");
    deliver(&t, conn_of(&t, 'b'), &bye);
    EXPECT(&t, "close b");
    up(&t, 'a');
    at(&t, t.now + SESSION_BACKOFF_MAX_MS);
    EXPECT(&t, "connect b; send a 1; send a 2; send a 3"); /* b may be back */
    answer(&t, "1", 0);
    answer(&t, "2", 0);
    answer(&t, "3", 0);
    EXPECT(&t, "1=OK; 2=OK; 3=OK");
    end(&t);
}

static void test_the_only_node_that_shuts_down_is_asked_again_when_it_is_back_or_later(void **state)
{
    struct story t;

    (void)state;
    begin(&t, "a", true, 16);
    put(&t, "1");
    reach_a(&t);
    answer(&t, "1", ERR_SHUTTING_DOWN);
    forget(&t);
    at(&t, t.now + POOL_LEAVE_MS - 1);
    EXPECT(&t, "");
    at(&t, t.now + 1);
    EXPECT(&t, "send a 1"); /* it has stayed after all */
    answer(&t, "1", ERR_SHUTTING_DOWN);
    forget(&t);
    down(&t, 'a');
    at(&t, t.now + SESSION_BACKOFF_MAX_MS);
    EXPECT(&t, "connect a");
    up(&t, 'a');
    EXPECT(&t, "send a 1");
    end(&t);
}

static void test_a_stamped_delete_is_sent_again_at_once(void **state)
{
    struct session_request req = {.wire.op = OP_DELETE,
                                  .wire.key.partition = slice_str("k"),
                                  .wire.u.stamp = 7,
                                  .timeout_ms = 3000};
    struct story t;

    (void)state;
    begin(&t, "a", true, 16);
    req.ctx = (void *)(uintptr_t) "k";
    assert_int_equal(session_submit(&t.s, t.now, &req), 0);
    EXPECT(&t, "connect a");
    up(&t, 'a');
    EXPECT(&t, "send a k");
    assert_int_equal(sent_of(&t, "k")->until, 0);
    answer(&t, "k", ERR_UNKNOWN_OUTCOME);
    at(&t, t.now + 2 * SESSION_BACKOFF_FIRST_MS);
    EXPECT(&t, "send a k");
    answer(&t, "k", ERR_UNSUPPORTED);
    assert_string_equal(t.s.slots[0].text, SESSION_NO_RANGES);
    EXPECT(&t, "k=UNSUPPORTED");
    end(&t);
}

static void test_flags_shorten_and_lengthen_the_retries_after_no_quorum(void **state)
{
    static const struct {
        uint32_t flags;
        int n_sent;
    } cases[] = {{SESSION_HASTY, 2}, {0, 7}, {SESSION_PATIENT, 12}};
    struct story t;

    (void)state;
    for (size_t i = 0; i < ARRAY_LEN(cases); i++) {
        begin(&t, "a", true, 16);
        assert_int_equal(submit(&t, OP_GET, "k", cases[i].flags), 0);
        run(&t);
        up(&t, 'a');
        for (run(&t); t.s.n_pending > 0; run(&t)) {
            answer(&t, "k", ERR_NO_QUORUM);
            at(&t, t.now + SESSION_BACKOFF_MAX_MS);
        }
        assert_int_equal(t.n_sent, cases[i].n_sent);
        end(&t);
    }
}

static void never_taken(const struct session_done *done)
{
    fail();
}

static void test_a_page_blocks_no_large_request_and_can_be_withdrawn(void **state)
{
    struct story t;
    struct session_request page = {.wire.op = OP_SCAN,
                                   .wire.u.scan = {.is_range = true, .range.key = slice_str("r")},
                                   .timeout_ms = 3000,
                                   .flags = SESSION_PAGE,
                                   .take = never_taken,
                                   .told = &t};

    (void)state;
    begin(&t, "a", true, 16);
    assert_int_equal(session_submit(&t.s, t.now, &page), 0);
    EXPECT(&t, "connect a");
    up(&t, 'a');
    EXPECT(&t, "send a ");
    assert_true(session_has_room(&t.s, LIMIT_VALUE_BYTES));
    get(&t, "k");
    assert_false(session_has_room(&t.s, LIMIT_VALUE_BYTES));
    session_withdraw(&t.s, &t);
    EXPECT(&t, "send a k");
    answer_sent(&t, &t.sent[0], ERR_CORRUPT);
    answer(&t, "k", 0);
    EXPECT(&t, "k=OK");
    assert_int_equal(t.s.n_pending + t.s.n_pages + t.s.bytes, 0);
    end(&t);
}

static void test_final_refusals_end_the_request(void **state)
{
    static const int codes[] = {ERR_NO_SPACE,       ERR_CORRUPT,        ERR_BAD_REQUEST,
                                ERR_UNSUPPORTED,    ERR_UNKNOWN_BUCKET, ERR_VALUE_TOO_LARGE,
                                ERR_UNKNOWN_OUTCOME};
    struct story t;
    char expected[64];
    size_t i;

    (void)state;
    for (i = 0; i < sizeof(codes) / sizeof(codes[0]); i++) {
        begin(&t, "a", true, 16);
        put(&t, "k");
        reach_a(&t);
        forget(&t);
        answer(&t, "k", codes[i]);
        snprintf(expected, sizeof(expected), "k=%s", err_name(codes[i]));
        EXPECT(&t, expected);
        end(&t);
    }
}

static void test_no_quorum_is_tried_a_few_times_then_reported(void **state)
{
    struct story t;
    uint32_t i;

    (void)state;
    begin(&t, "a", true, 16);
    put(&t, "k");
    run(&t);
    up(&t, 'a');
    for (i = 1; i < SESSION_NO_QUORUM_ATTEMPTS; i++) {
        run(&t);
        answer(&t, "k", ERR_NO_QUORUM);
        at(&t, t.now + SESSION_BACKOFF_MAX_MS);
    }
    forget(&t);
    EXPECT(&t, "send a k");
    answer(&t, "k", ERR_NO_QUORUM);
    EXPECT(&t, "k=NO_QUORUM");
    end(&t);
}

static void test_the_last_refusal_is_the_reason_when_time_runs_out(void **state)
{
    struct story t;
    uint64_t start;

    (void)state;
    begin(&t, "a", true, 16);
    start = t.now;
    put(&t, "k");
    reach_a(&t);
    at(&t, start + 2990);
    answer(&t, "k", ERR_OVERLOADED);
    forget(&t);
    at(&t, start + 3000);
    EXPECT(&t, "k=OVERLOADED");
    end(&t);
}

static void test_the_table_is_bounded(void **state)
{
    struct story t;

    (void)state;
    begin(&t, "a", true, 2);
    get(&t, "1");
    get(&t, "2");
    assert_int_equal(submit(&t, OP_GET, "3", 0), -ERR_FULL);
    reach_a(&t);
    answer(&t, "1", 0);
    assert_int_equal(submit(&t, OP_GET, "3", 0), 0);
    end(&t);
}

/* So memory follows what is under way at once, not what might be. */
static void test_slots_are_taken_again_before_new_ones(void **state)
{
    static const char *keys[] = {"1", "2", "3", "4", "5", "6", "7", "8", "9"};
    struct story t;
    uint64_t id = 0;

    (void)state;
    begin(&t, "a", true, 16);
    for (size_t i = 0; i < 9; i++) {
        get(&t, keys[i]);
        run(&t);
        if (i == 0)
            up(&t, 'a');
        run(&t);
        assert_int_not_equal(sent_of(&t, keys[i])->id, id); /* a late answer meets nobody */
        id = sent_of(&t, keys[i])->id;
        assert_int_not_equal(id, 0); /* the connection's */
        answer(&t, keys[i], 0);
        if (i == 4)
            t.s.slots[0].generation = UINT32_MAX;
    }
    assert_int_equal(t.s.n_used, 1);
    end(&t);
}

static void test_the_bytes_held_are_bounded_but_one_request_is_always_taken(void **state)
{
    struct story t;
    static uint8_t big[700 << 10];
    struct session_request req = {.wire.op = OP_PUT,
                                  .wire.key.partition = slice_str("k"),
                                  .wire.value = slice_of(big, sizeof(big)),
                                  .timeout_ms = 1000,
                                  .ctx = (void *)(uintptr_t) "k"};

    (void)state;
    begin(&t, "a", true, 16);
    assert_int_equal(session_submit(&t.s, t.now, &req), 0);
    assert_int_equal(session_submit(&t.s, t.now, &req), -ERR_FULL);
    at(&t, t.now + 1000);
    run(&t);
    assert_int_equal(t.s.bytes, 0);
    req.wire.value.len = LIMIT_VALUE_BYTES + 1;
    assert_int_equal(session_submit(&t.s, t.now, &req), -ERR_VALUE_TOO_LARGE);
    end(&t);
}

static void test_bad_keys_are_refused_before_anything_is_sent(void **state)
{
    struct story t;
    char key[LIMIT_KEY_BYTES + 2];

    (void)state;
    begin(&t, "a", true, 16);
    memset(key, 'x', sizeof(key) - 1);
    key[sizeof(key) - 1] = '\0';
    assert_int_equal(submit(&t, OP_GET, key, 0), -ERR_KEY_TOO_LARGE);
    assert_int_equal(submit(&t, OP_GET, "", 0), -ERR_KEY_EMPTY);
    EXPECT(&t, "");
    end(&t);
}

static void test_a_connection_takes_a_bounded_number_in_flight(void **state)
{
    struct story t;
    uint32_t i;
    struct session_action a;
    struct buf out;
    uint32_t n = 0;

    (void)state;
    begin(&t, "a", true, SESSION_CONN_FLIGHT_MAX + 10);
    for (i = 0; i < SESSION_CONN_FLIGHT_MAX + 10; i++)
        get(&t, "k");
    buf_init(&out);
    while (session_next(&t.s, t.now, &a))
        ;
    up(&t, 'a');
    while (session_next(&t.s, t.now, &a)) {
        assert_int_equal(a.type, SESSION_SEND);
        assert_int_equal(session_pack(&t.s, t.now, a.slot, &out), 0);
        n++;
    }
    assert_int_equal(n, SESSION_CONN_FLIGHT_MAX);
    buf_deinit(&out);
    end(&t);
}

static void test_close_ends_everything_and_says_what_may_have_happened(void **state)
{
    struct story t;

    (void)state;
    begin(&t, "a", true, 16);
    put(&t, "1");
    reach_a(&t);
    get(&t, "2");
    session_close(&t.s);
    assert_int_equal(submit(&t, OP_GET, "3", 0), -ERR_CLOSED);
    forget(&t);
    EXPECT(&t, "1=UNKNOWN_OUTCOME; 2=CLOSED");
    assert_int_equal(t.s.n_pending, 0);
    end(&t);
}

static void test_an_idle_connection_that_closes_is_no_failure(void **state)
{
    struct story t;

    (void)state;
    begin(&t, "a", true, 16);
    get(&t, "1");
    reach_a(&t);
    answer(&t, "1", 0);
    down(&t, 'a');
    run(&t);
    forget(&t);
    get(&t, "2");
    EXPECT(&t, "connect a"); /* at once, no back-off */
    end(&t);
}

static void test_a_request_meant_for_a_connection_that_closed_connects_again_at_once(void **state)
{
    struct story t;

    (void)state;
    begin(&t, "a", true, 16);
    get(&t, "1");
    reach_a(&t);
    answer(&t, "1", 0);
    forget(&t);
    assert_int_equal(submit(&t, OP_PUT, "2", SESSION_FAIL_FAST), 0);
    assert_true(session_has_to_send(&t.s));
    down(&t, 'a'); /* seen before it was sent */
    EXPECT(&t, "connect a");
    up(&t, 'a');
    EXPECT(&t, "send a 2");
    end(&t);
}

static void test_a_node_that_closes_before_it_served_is_given_a_pause(void **state)
{
    struct story t;

    (void)state;
    begin(&t, "a", true, 16);
    put(&t, "1");
    run(&t);
    up(&t, 'a');
    session_block(&t.s, conn_of(&t, 'a'), true);
    forget(&t);
    down(&t, 'a');
    EXPECT(&t, "");
    at(&t, t.now + POOL_BACKOFF_FIRST_MS);
    EXPECT(&t, "connect a");
    end(&t);
}

static void test_back_off_grows_and_stays_below_its_limit(void **state)
{
    struct story t;
    uint64_t last, gap, max = 0;
    int i;

    (void)state;
    begin(&t, "a", true, 16);
    for (i = 0; i < 20; i++) {
        assert_true(pool_start(&t.s.pool, 0, t.now));
        pool_down(&t.s.pool, 0, "x", t.now);
        last = t.now;
        while (pool_backing_off(&t.s.pool, 0, t.now))
            t.now++;
        gap = t.now - last;
        assert_true(gap <= POOL_BACKOFF_MAX_MS);
        assert_true(gap >= (i < 6 ? (uint64_t)POOL_BACKOFF_FIRST_MS << i : 1000) / 2);
        max = gap > max ? gap : max;
    }
    assert_true(max > POOL_BACKOFF_MAX_MS / 2);
    end(&t);
}

static void test_the_highest_clock_seen_is_sent_back(void **state)
{
    struct story t;
    struct wire_response res = {.type = RESULT_GET, .hlc = 77};

    (void)state;
    begin(&t, "a", true, 16);
    get(&t, "1");
    reach_a(&t);
    res.id = sent_of(&t, "1")->id;
    deliver(&t, 0, &res);
    assert_int_equal(t.s.hlc, 77);
    get(&t, "2");
    run(&t);
    res.id = sent_of(&t, "2")->id;
    res.hlc = 5;
    deliver(&t, 0, &res);
    assert_int_equal(t.s.hlc, 77);
    end(&t);
}

static void test_a_silent_node_makes_a_read_connect_to_another(void **state)
{
    struct story t;
    uint64_t start;

    (void)state;
    begin(&t, "ab", true, 16);
    start = t.now;
    get(&t, "r");
    run(&t);
    up(&t, 'b');
    run(&t);
    forget(&t);
    at(&t, start + 1001);
    EXPECT(&t, "connect a");
    up(&t, 'a');
    EXPECT(&t, "");
    at(&t, start + 1001 + SESSION_LOOK_AGAIN_MS);
    EXPECT(&t, "send a r");
    answer(&t, "r", 0);
    EXPECT(&t, "r=OK");
    end(&t);
}

static void test_a_word_about_the_connection_closes_it(void **state)
{
    struct wire_response res = {.error.code = ERR_TOO_MANY_CONNECTIONS,
                                .error.text = slice_str("full")};
    struct story t;

    (void)state;
    begin(&t, "a", true, 16);
    assert_int_equal(submit(&t, OP_PUT, "k", SESSION_FAIL_FAST), 0);
    run(&t);
    forget(&t);
    deliver(&t, 0, &res); /* id 0, instead of the hello */
    EXPECT(&t, "close a; k=UNREACHABLE");
    assert_string_equal(t.s.pool.targets[0]->reason, "refused: full");
    end(&t);
}

/* The first node has the id 1 and the seed 7. */
static void meet_another_cluster(uint8_t id, uint32_t seed)
{
    struct wire_response res = {.id = SESSION_HELLO_ID, .type = RESULT_HELLO};
    struct story t;

    begin(&t, "ab", true, 16);
    res.u.hello.protocol = WIRE_PROTOCOL;
    get(&t, "1");
    run(&t);
    res.u.hello.cluster_id.b[0] = 1;
    res.u.hello.ring_seed = 7;
    deliver(&t, conn_of(&t, 'b'), &res);
    get(&t, "2");
    run(&t);
    forget(&t);
    res.u.hello.cluster_id.b[0] = id;
    res.u.hello.ring_seed = seed;
    deliver(&t, conn_of(&t, 'a'), &res);
    EXPECT(&t, "close a");
    res.u.hello.cluster_id.b[0] = 1; /* it has become one of ours */
    res.u.hello.ring_seed = 7;
    at(&t, t.now + POOL_BACKOFF_MAX_MS);
    get(&t, "3");
    run(&t);
    forget(&t);
    deliver(&t, conn_of(&t, 'a'), &res);
    EXPECT(&t, "");
    assert_int_equal(pool_conn(&t.s.pool, conn_of(&t, 'a'))->state, POOL_UP);
    end(&t);
}

static void test_a_node_of_another_cluster_is_not_used(void **state)
{
    (void)state;
    meet_another_cluster(2, 0);
    meet_another_cluster(0, 0); /* it has no cluster yet, and may form another */
    meet_another_cluster(1, 8); /* a member with TLS that has formed a cluster alone */
}

static void test_an_internal_error_leaves_a_write_open(void **state)
{
    struct story t;

    (void)state;
    begin(&t, "a", true, 16);
    put(&t, "w");
    get(&t, "r");
    reach_a(&t);
    forget(&t);
    answer(&t, "w", ERR_INTERNAL);
    answer(&t, "r", ERR_INTERNAL);
    EXPECT(&t, "w=UNKNOWN_OUTCOME; r=INTERNAL");
    end(&t);
}

static void test_codes_of_newer_nodes_say_themselves_whether_to_repeat(void **state)
{
    struct wire_response res = {.error.code = 4711, .error.retryable = true};
    struct story t;

    (void)state;
    begin(&t, "a", true, 16);
    put(&t, "k");
    reach_a(&t);
    forget(&t);
    res.id = sent_of(&t, "k")->id;
    deliver(&t, 0, &res);
    at(&t, t.now + SESSION_BACKOFF_MAX_MS);
    EXPECT(&t, "send a k");
    res.id = sent_of(&t, "k")->id;
    res.error.retryable = false;
    deliver(&t, 0, &res);
    EXPECT(&t, "k=INTERNAL");
    end(&t);
}

static void test_an_answer_of_the_wrong_kind_breaks_the_connection(void **state)
{
    struct wire_response res = {.type = RESULT_PING};
    struct session_done done;
    struct story t;

    (void)state;
    begin(&t, "a", true, 16);
    put(&t, "k");
    reach_a(&t);
    res.id = sent_of(&t, "k")->id;
    assert_int_equal(session_answer(&t.s, t.now, 0, &res, &done), -ERR_BAD_REQUEST);
    end(&t);
}

static void test_a_silent_connection_that_all_have_left_is_made_again(void **state)
{
    struct story t;

    (void)state;
    both_up(&t);
    get(&t, "1");
    EXPECT(&t, "send b 1");
    at(&t, t.now + 1000);
    EXPECT(&t, "send a 1");
    answer(&t, "1", 0);
    get(&t, "2"); /* a's turn */
    get(&t, "3");
    EXPECT(&t, "1=OK; send a 2; send a 3"); /* b may be slow */
    answer(&t, "2", 0);
    answer(&t, "3", 0);
    at(&t, t.now + SESSION_SUSPECT_MS);
    get(&t, "4");
    get(&t, "5");
    EXPECT(&t, "2=OK; 3=OK; send a 4; send a 5; close b; connect b");
    up(&t, 'b');
    get(&t, "6");
    get(&t, "7");
    EXPECT(&t, "send a 6; send b 7");
    end(&t);
}

/* ---- with a ring ------------------------------------------------------------------------- */

static void begin_with_ring(struct story *t)
{
    uint32_t i;

    begin(t, "a", false, 64);
    for (i = 0; i < SESSION_ROUTE_AFTER; i++)
        get(t, "x");
    run(t);
    up(t, 'a');
    run(t);
    give_ring(t, 1);
    assert_non_null(t->s.route);
    t->n_sent = 0;
    forget(t);
}

static void test_the_ring_is_fetched_after_a_few_requests(void **state)
{
    struct story t;
    uint32_t i;

    (void)state;
    begin(&t, "a", false, 64);
    for (i = 0; i < SESSION_ROUTE_AFTER - 1; i++)
        get(&t, "x");
    reach_a(&t);
    assert_null(strstr(t.trace, "ring"));
    get(&t, "x");
    run(&t);
    assert_non_null(strstr(t.trace, "send a ring"));
    end(&t);
}

/* It waits to be added, or its clock or disk lets it stamp nothing; it knows who serves. */
static void test_the_only_node_known_is_asked_for_others_when_it_cannot_serve(void **state)
{
    static const int codes[] = {ERR_NOT_READY, ERR_CLOCK};
    struct story t;
    size_t i;

    (void)state;
    for (i = 0; i < sizeof(codes) / sizeof(codes[0]); i++) {
        begin(&t, "a", false, 64);
        put(&t, "1");
        up(&t, 'a');
        EXPECT(&t, "connect a; send a 1");
        answer(&t, "1", codes[i]);
        EXPECT(&t, "send a ring");
        give_ring(&t, 1);
        at(&t, t.now + SESSION_BACKOFF_MAX_MS);
        EXPECT(&t, "send a 1"); /* it may serve by now */
        answer(&t, "1", codes[i]);
        EXPECT(&t, "connect b; connect c; send a ring"); /* those may be gone, and others there */
        up(&t, 'b');
        at(&t, t.now + SESSION_BACKOFF_MAX_MS);
        EXPECT(&t, "send b 1");
        end(&t);
    }
}

static void test_direct_never_fetches_the_ring(void **state)
{
    struct story t;
    uint32_t i;

    (void)state;
    begin(&t, "a", true, 64);
    for (i = 0; i < 4 * SESSION_ROUTE_AFTER; i++)
        get(&t, "x");
    reach_a(&t);
    assert_null(strstr(t.trace, "ring"));
    end(&t);
}

static void test_requests_go_to_the_primary_and_elsewhere_until_it_is_connected(void **state)
{
    struct story t;
    const char *k;

    (void)state;
    begin_with_ring(&t);
    k = key_in(&t, 1); /* primary b */
    get(&t, k);
    run(&t);
    assert_non_null(strstr(t.trace, "connect b"));
    assert_non_null(strstr(t.trace, "send a"));
    up(&t, 'b');
    forget(&t);
    put(&t, k);
    run(&t);
    assert_int_equal(sent_of(&t, k)->conn, conn_of(&t, 'b'));
    end(&t);
}

static void test_the_range_of_a_key_goes_to_its_primary(void **state)
{
    struct session_request req = {
        .wire.op = OP_SCAN, .wire.u.scan.is_range = true, .timeout_ms = 3000};
    struct story t;

    (void)state;
    begin_with_ring(&t);
    req.wire.u.scan.range.key = slice_str(key_in(&t, 1)); /* primary b */
    get(&t, key_in(&t, 1));
    run(&t);
    up(&t, 'b');
    forget(&t);
    assert_int_equal(session_submit(&t.s, t.now, &req), 0);
    EXPECT(&t, "send b ");
    end(&t);
}

static void test_another_owner_serves_while_the_primary_is_down(void **state)
{
    struct story t;
    const char *k;

    (void)state;
    begin_with_ring(&t);
    k = key_in(&t, 1);
    get(&t, k);
    run(&t);
    down(&t, 'b');
    get(&t, k);
    run(&t);
    assert_int_equal(sent_of(&t, k)->conn, conn_of(&t, 'a'));
    end(&t);
}

static void test_what_has_no_key_finds_members_when_the_endpoints_are_gone(void **state)
{
    struct story t;

    (void)state;
    begin(&t, "a", false, 16);
    assert_int_equal(submit(&t, OP_RING, "ring", 0), 0);
    reach_a(&t);
    give_ring(&t, 1);
    down(&t, 'a');
    run(&t);
    forget(&t);
    ask_plan(&t, 0);
    EXPECT(&t, "connect a");
    down(&t, 'a');
    EXPECT(&t, "connect b");
    up(&t, 'b');
    EXPECT(&t, "send b ");
    end(&t);
}

static void test_a_newer_epoch_in_an_answer_fetches_the_ring_again(void **state)
{
    struct story t;
    struct wire_response res = {.type = RESULT_GET, .ring_epoch = 2};
    const char *k;

    (void)state;
    begin_with_ring(&t);
    k = key_in(&t, 0); /* primary a */
    get(&t, k);
    run(&t);
    res.id = sent_of(&t, k)->id;
    deliver(&t, 0, &res);
    at(&t, t.now + SESSION_RING_PAUSE_MS);
    forget(&t);
    run(&t);
    assert_non_null(strstr(t.trace, "send a ring"));
    give_ring(&t, 2);
    assert_int_equal(route_ring(t.s.route)->epoch, 2);
    end(&t);
}

static void test_a_member_that_has_moved_is_found_at_its_new_address(void **state)
{
    struct session_request req = {
        .wire.op = OP_RING, .timeout_ms = 1000, .ctx = (void *)(uintptr_t) "R"};
    struct story t;
    const char *k;

    (void)state;
    begin_with_ring(&t);
    k = key_in(&t, 1); /* primary b */
    get(&t, k);
    run(&t);
    up(&t, 'b');
    down(&t, 'b');
    assert_int_equal(session_submit(&t.s, t.now, &req), 0);
    run(&t);
    t.b_at = 'd';
    give_ring(&t, 2);
    forget(&t);
    get(&t, k);
    run(&t);
    assert_non_null(strstr(t.trace, "connect d"));
    end(&t);
}

static void test_a_name_that_leads_to_another_node_now_hides_nobody(void **state)
{
    struct story t;
    uint32_t i;

    (void)state;
    begin(&t, "n", false, 64);
    for (i = 0; i < SESSION_ROUTE_AFTER; i++)
        get(&t, "x");
    run(&t);
    up_as(&t, 'n', 'a');
    run(&t);
    give_ring(&t, 1);
    down(&t, 'n');
    run(&t);
    up(&t, 'c'); /* it serves meanwhile */
    at(&t, t.now + POOL_BACKOFF_FIRST_MS);
    get(&t, key_in(&t, 0)); /* primary a */
    run(&t);
    assert_null(strstr(t.trace, "connect a"));
    up_as(&t, 'n', 'b');
    get(&t, key_in(&t, 0));
    run(&t);
    assert_non_null(strstr(t.trace, "connect a"));
    end(&t);
}

static void test_an_older_ring_never_replaces_a_newer_one(void **state)
{
    struct story t;
    struct session_request req = {
        .wire.op = OP_RING, .timeout_ms = 1000, .ctx = (void *)(uintptr_t) "R"};

    (void)state;
    begin_with_ring(&t);
    assert_int_equal(session_submit(&t.s, t.now, &req), 0);
    run(&t);
    give_ring(&t, 5);
    assert_int_equal(session_submit(&t.s, t.now, &req), 0);
    run(&t);
    assert_true(pool_target_of(&t.s.pool, 0)->unready_ms <= t.now);
    give_ring(&t, 3);
    assert_int_equal(route_ring(t.s.route)->epoch, 5);
    assert_true(pool_target_of(&t.s.pool, 0)->unready_ms > t.now); /* the next asks another */
    end(&t);
}

/* Random events against the rules: every request ends exactly once, at its deadline at the latest,
 * no write is packed twice without REPEAT, and nothing is held at the end. */
static void test_random_events_keep_the_promises(void **state)
{
    static char names[64][16];
    struct story t;
    int round, i, sends[64], refusals[64], repeat[64];

    (void)state;
    for (round = 0; round < 300; round++) {
        int n = 0, open;

        begin(&t, "abc", round % 2, 64);
        t.s.pool.random = (uint64_t)round * 7919 + 1;
        memset(sends, 0, sizeof(sends));
        memset(refusals, 0, sizeof(refusals));
        for (i = 0; i < 400; i++) {
            struct pool *rng = &t.s.pool;
            uint32_t what = pool_random(rng, 10);
            uint32_t conn = pool_random(rng, t.s.pool.n_targets);
            struct pool_conn *c = pool_conn(&t.s.pool, conn);
            int k;

            if (what < 3 && n < 60) {
                snprintf(names[n], sizeof(names[n]), "k%d", n);
                repeat[n] = (int)pool_random(rng, 2);
                assert_int_equal(submit(&t, pool_random(rng, 2) ? OP_PUT : OP_GET, names[n],
                                        repeat[n] ? SESSION_REPEAT : 0),
                                 0);
                n++;
            } else if (what < 5 && c->state == POOL_CONNECTING) {
                up(&t, pool_target_of(&t.s.pool, conn)->address[0]);
            } else if (what == 5) {
                session_lost(&t.s, t.now, conn, "lost");
            } else if (what == 6) {
                at(&t, t.now + pool_random(rng, 400));
            } else if (t.n_sent > 0) {
                struct sent *s = &t.sent[pool_random(rng, (uint32_t)t.n_sent)];
                static const int codes[] = {0, 0, 0, ERR_OVERLOADED, ERR_NOT_READY, ERR_NO_QUORUM};

                int code = codes[pool_random(rng, 6)];

                if (pool_conn(&t.s.pool, s->conn)->state == POOL_UP && s->op != OP_RING) {
                    refusals[atoi(s->key + 1)] += code != 0;
                    answer_sent(&t, s, code);
                }
            }
            open = t.n_sent;
            if (open > SENT_MAX - 20) { /* forget the oldest */
                memmove(t.sent, t.sent + 30, (size_t)(open - 30) * sizeof(t.sent[0]));
                t.n_sent -= 30;
                open = t.n_sent;
            }
            run(&t);
            for (; open < t.n_sent; open++) {
                struct sent *s = &t.sent[open];

                if (s->op != OP_PUT)
                    continue;
                k = atoi(s->key + 1);
                sends[k]++;
                if (!repeat[k])
                    assert_true(sends[k] <= 1 + refusals[k]);
            }
        }
        at(&t, t.now + 10000);
        run(&t);
        assert_int_equal(t.s.n_pending, 0);
        assert_int_equal(t.s.bytes, 0);
        for (i = 0; i < n; i++) {
            char *first, want[16];

            snprintf(want, sizeof(want), "k%d=", i);
            first = strstr(t.trace, want);
            assert_non_null(first);
            assert_null(strstr(first + 1, want));
        }
        end(&t);
    }
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_a_request_waits_for_hello_then_is_sent_and_answered),
        cmocka_unit_test(test_a_page_does_not_inherit_a_large_buffer),
        cmocka_unit_test(test_fail_fast_reports_unreachable_once_every_endpoint_failed),
        cmocka_unit_test(test_without_fail_fast_it_waits_for_the_node_to_come_back),
        cmocka_unit_test(test_never_connected_by_the_deadline_is_unreachable),
        cmocka_unit_test(test_a_request_that_fails_fast_gives_its_one_connection_all_its_time),
        cmocka_unit_test(test_a_machine_that_is_off_costs_a_request_a_third_of_its_timeout),
        cmocka_unit_test(test_a_read_moves_on_when_its_connection_is_lost),
        cmocka_unit_test(test_a_write_that_was_sent_is_never_sent_again),
        cmocka_unit_test(test_a_write_that_was_queued_but_not_sent_moves_on),
        cmocka_unit_test(test_with_repeat_a_lost_write_is_sent_again_when_it_is_sure_to_win),
        cmocka_unit_test(test_a_repeated_write_that_a_lost_attempt_may_beat_is_no_success_yet),
        cmocka_unit_test(test_a_write_gets_above_a_record_of_the_future),
        cmocka_unit_test(test_a_write_need_not_meet_a_record_of_the_future_again),
        cmocka_unit_test(test_a_write_keeps_up_with_others_above_a_record_of_the_future),
        cmocka_unit_test(test_a_repeated_write_is_unknown_when_no_attempt_can_be_stamped_any_more),
        cmocka_unit_test(test_what_follows_a_repeated_write_that_was_refused_is_newer),
        cmocka_unit_test(test_a_lost_write_that_may_be_stamped_at_any_time_is_not_repeated),
        cmocka_unit_test(test_a_write_that_came_too_late_to_be_stamped_is_sent_again),
        cmocka_unit_test(test_after_a_write_that_came_too_late_less_is_under_way),
        cmocka_unit_test(test_what_waited_too_long_behind_others_was_not_sent_in_time),
        cmocka_unit_test(test_what_nobody_looked_at_in_time_is_not_sent),
        cmocka_unit_test(test_a_plan_moves_on_and_its_commitment_is_never_sent_again),
        cmocka_unit_test(test_a_question_for_levels_moves_on_and_a_raise_is_never_sent_again),
        cmocka_unit_test(test_a_raise_for_which_nodes_took_too_long_is_told_at_once),
        cmocka_unit_test(test_a_refusal_after_a_lost_attempt_does_not_claim_nothing_was_written),
        cmocka_unit_test(test_no_answer_by_the_deadline),
        cmocka_unit_test(test_a_hasty_write_does_not_end_a_patient_one),
        cmocka_unit_test(test_the_node_is_told_a_little_less_time_than_is_left),
        cmocka_unit_test(test_a_silent_node_is_left_for_another_by_reads_and_new_requests),
        cmocka_unit_test(test_what_waits_behind_writes_to_a_silent_node_goes_to_another),
        cmocka_unit_test(test_what_waits_behind_a_large_write_goes_where_nothing_waits),
        cmocka_unit_test(test_a_node_is_given_no_more_of_what_waits_behind_others_than_it_takes),
        cmocka_unit_test(test_what_waits_behind_a_large_write_makes_a_connection_to_another_node),
        cmocka_unit_test(test_what_waits_takes_another_connection_to_its_node_unless_it_wished),
        cmocka_unit_test(test_what_waits_is_sent_when_those_before_it_are_given_up),
        cmocka_unit_test(test_a_late_answer_to_an_abandoned_attempt_is_ignored),
        cmocka_unit_test(test_refusals_that_wrote_nothing_are_tried_again),
        cmocka_unit_test(test_ticks_are_further_apart_with_thousands_of_requests),
        cmocka_unit_test(test_nodes_that_stay_overloaded_are_asked_seldom),
        cmocka_unit_test(test_not_ready_moves_on_at_once_if_another_node_is_up),
        cmocka_unit_test(test_a_node_that_shuts_down_is_left_alone_until_it_says_hello_again),
        cmocka_unit_test(test_what_a_node_did_not_read_before_its_goodbye_goes_elsewhere),
        cmocka_unit_test(
            test_the_only_node_that_shuts_down_is_asked_again_when_it_is_back_or_later),
        cmocka_unit_test(test_a_refusal_connects_to_the_others),
        cmocka_unit_test(test_a_read_that_one_node_cannot_judge_goes_to_another),
        cmocka_unit_test(test_each_attempt_has_its_life_and_the_epoch_of_its_bucket),
        cmocka_unit_test(test_nodes_that_wait_to_be_added_do_not_hide_the_one_that_serves),
        cmocka_unit_test(test_a_stamped_delete_is_sent_again_at_once),
        cmocka_unit_test(test_flags_shorten_and_lengthen_the_retries_after_no_quorum),
        cmocka_unit_test(test_a_page_blocks_no_large_request_and_can_be_withdrawn),
        cmocka_unit_test(test_final_refusals_end_the_request),
        cmocka_unit_test(test_no_quorum_is_tried_a_few_times_then_reported),
        cmocka_unit_test(test_the_last_refusal_is_the_reason_when_time_runs_out),
        cmocka_unit_test(test_the_table_is_bounded),
        cmocka_unit_test(test_slots_are_taken_again_before_new_ones),
        cmocka_unit_test(test_the_bytes_held_are_bounded_but_one_request_is_always_taken),
        cmocka_unit_test(test_bad_keys_are_refused_before_anything_is_sent),
        cmocka_unit_test(test_a_connection_takes_a_bounded_number_in_flight),
        cmocka_unit_test(test_close_ends_everything_and_says_what_may_have_happened),
        cmocka_unit_test(test_an_idle_connection_that_closes_is_no_failure),
        cmocka_unit_test(test_a_request_meant_for_a_connection_that_closed_connects_again_at_once),
        cmocka_unit_test(test_a_node_that_closes_before_it_served_is_given_a_pause),
        cmocka_unit_test(test_back_off_grows_and_stays_below_its_limit),
        cmocka_unit_test(test_the_highest_clock_seen_is_sent_back),
        cmocka_unit_test(test_a_silent_node_makes_a_read_connect_to_another),
        cmocka_unit_test(test_a_silent_connection_that_all_have_left_is_made_again),
        cmocka_unit_test(test_a_word_about_the_connection_closes_it),
        cmocka_unit_test(test_a_node_of_another_cluster_is_not_used),
        cmocka_unit_test(test_an_internal_error_leaves_a_write_open),
        cmocka_unit_test(test_codes_of_newer_nodes_say_themselves_whether_to_repeat),
        cmocka_unit_test(test_an_answer_of_the_wrong_kind_breaks_the_connection),
        cmocka_unit_test(test_the_ring_is_fetched_after_a_few_requests),
        cmocka_unit_test(test_the_only_node_known_is_asked_for_others_when_it_cannot_serve),
        cmocka_unit_test(test_direct_never_fetches_the_ring),
        cmocka_unit_test(test_requests_go_to_the_primary_and_elsewhere_until_it_is_connected),
        cmocka_unit_test(test_the_range_of_a_key_goes_to_its_primary),
        cmocka_unit_test(test_another_owner_serves_while_the_primary_is_down),
        cmocka_unit_test(test_what_has_no_key_finds_members_when_the_endpoints_are_gone),
        cmocka_unit_test(test_a_newer_epoch_in_an_answer_fetches_the_ring_again),
        cmocka_unit_test(test_a_member_that_has_moved_is_found_at_its_new_address),
        cmocka_unit_test(test_a_name_that_leads_to_another_node_now_hides_nobody),
        cmocka_unit_test(test_an_older_ring_never_replaces_a_newer_one),
        cmocka_unit_test(test_random_events_keep_the_promises),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
