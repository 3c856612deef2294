/* Requests to strong buckets as stories of the session; session_story.h has their vocabulary. */
#include "tests/unit/client/strong_story.h"

static void ask(struct story *t, const char *key, struct session_request req)
{
    req.wire.key.partition = slice_str(key);
    req.wire.key.bucket = req.wire.key.bucket ? req.wire.key.bucket : STRONG;
    req.timeout_ms = req.timeout_ms ? req.timeout_ms : TIMEOUT_MS;
    req.ctx = (void *)(uintptr_t)key;
    assert_int_equal(session_submit(&t->s, t->now, &req), 0);
}

static void add(struct story *t, const char *key, uint32_t flags)
{
    ask(t, key,
        (struct session_request){.wire.op = OP_UPDATE,
                                 .wire.u.update = {.kind = UPDATE_ADD, .amount = 1},
                                 .flags = flags});
}

static void done(struct story *t, const char *key)
{
    struct wire_response res = {0};

    if (sent_of(t, key)->op == OP_UPDATE)
        res.u.update.done = true;
    reply_to(t, sent_of(t, key), res);
}

/* The add of k was sent to a, whose connection broke, and then to b. */
static void begin_in_doubt(struct story *t, uint32_t flags)
{
    begin_strong(t);
    add(t, "k", flags);
    EXPECT(t, "send a k");
    down(t, 'a');
    EXPECT(t, "send b k");
}

static struct wire_attempt attempt_of(struct story *t, const char *key)
{
    return sent_of(t, key)->attempt;
}

/* ---- attempts ------------------------------------------------------------------------------ */

static void an_update_carries_its_bytes_an_id_and_the_nodes_time(void **state)
{
    struct wire_update update = {.condition = IF_VALUE, .if_value = slice_str("old")};
    struct story t;

    begin_strong(&t);
    pass(&t, 300);
    ask(&t, "k",
        (struct session_request){
            .wire.op = OP_UPDATE, .wire.value = slice_str("new!"), .wire.u.update = update});
    EXPECT(&t, "send a k");
    assert_true(slice_equal(t.request.value, slice_str("new!")));
    assert_true(slice_equal(t.request.u.update.if_value, slice_str("old")));
    assert_int_equal(t.request.attempt.mark, node_hlc(&t) - MS(1));
    assert_int_equal(t.request.attempt.doubt_last, 0);
    assert_int_equal(t.request.until, t.request.attempt.mark + MS(TIMEOUT_MS));
    done(&t, "k");
    EXPECT(&t, "k=OK");
    add(&t, "l", 0);
    run(&t);
    assert_int_not_equal(attempt_of(&t, "l").id, attempt_of(&t, "k").id);
    end(&t);
}

static void the_mark_is_not_below_a_version_that_was_told(void **state)
{
    struct story t;

    begin_strong(&t);
    ask(&t, "k", (struct session_request){.wire.op = OP_GET});
    run(&t);
    assert_int_equal(attempt_of(&t, "k").id, 0);
    reply_to(&t, sent_of(&t, "k"), (struct wire_response){.u.get.version.hlc = node_hlc(&t) + 99});
    add(&t, "k", 0);
    run(&t);
    assert_int_equal(attempt_of(&t, "k").mark, node_hlc(&t) + 99);
    end(&t);
}

static void every_write_to_a_strong_bucket_is_sent_again_with_its_doubt(void **state)
{
    static const struct session_request writes[] = {
        {.wire.op = OP_UPDATE},
        {.wire.op = OP_PUT},
        {.wire.op = OP_PUT, .wire.u.life.ttl_ms = 5},
        {.wire.op = OP_DELETE},
        {.wire.op = OP_DELETE, .wire.u.stamp = 77, .flags = SESSION_REPEAT}};
    struct wire_attempt first, second;
    struct story t;

    for (size_t i = 0; i < ARRAY_LEN(writes); i++) {
        begin_strong(&t);
        ask(&t, "k", writes[i]);
        EXPECT(&t, "send a k");
        first = attempt_of(&t, "k");
        pass(&t, 10);
        down(&t, 'a');
        EXPECT(&t, "send b k");
        second = attempt_of(&t, "k");
        assert_true(first.id && second.id == first.id && second.mark > first.mark);
        assert_true(second.doubt_first == first.mark && second.doubt_last == first.mark);
        done(&t, "k");
        EXPECT(&t, "k=OK");
        assert_int_equal(t.attempts, 2);
        end(&t);
    }
}

static void other_buckets_get_no_attempt_and_no_repeat(void **state)
{
    static const uint32_t buckets[] = {BUCKET_DEFAULT, LWW, STRONG + 1};
    struct story t;

    for (size_t i = 0; i < ARRAY_LEN(buckets); i++) {
        begin_strong(&t);
        ask(&t, "k", (struct session_request){.wire.op = OP_PUT, .wire.key.bucket = buckets[i]});
        pass(&t, SESSION_SILENT_MS);
        EXPECT(&t, "send a k");
        assert_int_equal(attempt_of(&t, "k").id, 0);
        down(&t, 'a');
        EXPECT(&t, "k=UNKNOWN_OUTCOME");
        end(&t);
    }
}

static void an_older_list_of_buckets_does_not_hide_a_strong_one(void **state)
{
    struct story t;

    begin_strong(&t);
    list_buckets(&t, 4, 1);
    ask(&t, "k", (struct session_request){.wire.op = OP_PUT});
    run(&t);
    assert_int_not_equal(attempt_of(&t, "k").id, 0);
    end(&t);
}

/* A handle that routes, and has sent its first request: a put. */
static void begin_without_ring(struct story *t, uint32_t bucket)
{
    begin(t, "a", false, 16);
    t->has_buckets = true;
    ask(t, "k", (struct session_request){.wire.op = OP_PUT, .wire.key.bucket = bucket});
    EXPECT(t, "connect a");
    up(t, 'a');
    EXPECT(t, "send a ring; send a k");
    assert_int_not_equal(attempt_of(t, "k").id, 0);
}

static void a_write_before_the_ring_is_repeated_once_the_ring_calls_it_strong(void **state)
{
    struct story t;
    uint64_t mark;

    begin_without_ring(&t, STRONG);
    mark = attempt_of(&t, "k").mark;
    give_ring(&t, 1);
    pass(&t, SESSION_SILENT_MS / 2);
    assert_non_null(strstr(t.trace, "probe a"));
    forget(&t);
    up(&t, 'b');
    down(&t, 'a');
    run(&t);
    assert_non_null(strstr(t.trace, "send b k"));
    assert_int_equal(attempt_of(&t, "k").doubt_last, mark);
    end(&t);
}

static void a_write_before_the_ring_is_not_repeated_otherwise(void **state)
{
    struct story t;

    begin_without_ring(&t, STRONG);
    down(&t, 'a');
    EXPECT(&t, "k=UNKNOWN_OUTCOME");
    end(&t);

    begin_without_ring(&t, LWW);
    give_ring(&t, 1);
    ask(&t, "l", (struct session_request){.wire.op = OP_PUT, .wire.key.bucket = LWW});
    run(&t);
    assert_int_equal(attempt_of(&t, "l").id, 0);
    forget(&t);
    down(&t, 'a');
    EXPECT(&t, "k=UNKNOWN_OUTCOME; l=UNKNOWN_OUTCOME");
    end(&t);
}

/* ---- terms --------------------------------------------------------------------------------- */

static void after_term_the_same_node_gets_the_named_mark_at_once(void **state)
{
    struct story t;
    uint64_t id;

    begin_strong(&t);
    add(&t, "k", 0);
    EXPECT(&t, "send a k");
    id = attempt_of(&t, "k").id;
    for (uint32_t i = 1; i <= SESSION_QUICK_TERMS; i++) {
        uint64_t named = node_hlc(&t) + MS(i % 2 ? 60000 : 0) - i;

        refuse(&t, "k", ERR_TERM, named);
        EXPECT(&t, "send a k");
        assert_true(attempt_of(&t, "k").mark == named && attempt_of(&t, "k").id == id);
        assert_int_equal(attempt_of(&t, "k").doubt_last, 0);
    }
    refuse(&t, "k", ERR_TERM, node_hlc(&t));
    assert_true(await(&t) > 0);
    done(&t, "k");
    EXPECT(&t, "send a k; k=OK");
    assert_int_equal(t.attempts, SESSION_QUICK_TERMS + 2);
    end(&t);
}

/* As after all clocks were set back: the leader takes its term as a mark, and nothing above it. */
static void a_named_mark_far_ahead_is_sent_unchanged_after_a_pause(void **state)
{
    struct story t;
    uint64_t term;

    begin_strong(&t);
    term = node_hlc(&t) + MS(60000);
    add(&t, "k", 0);
    for (uint32_t i = 0; i <= SESSION_QUICK_TERMS; i++) {
        EXPECT(&t, "send a k");
        refuse(&t, "k", ERR_TERM, term);
    }
    assert_true(await(&t) > 1);
    EXPECT(&t, "send a k");
    assert_int_equal(attempt_of(&t, "k").mark, term);
    end(&t);
}

/* Refuses each attempt of k until the request has ended. */
static void refuse_always(struct story *t, int code)
{
    do {
        forget(t);
        refuse(t, "k", code, code == ERR_TERM ? node_hlc(t) : 0);
        while (await(t), !strstr(t->trace, "send") && !strstr(t->trace, "k="))
            forget(t);
    } while (!strstr(t->trace, "k="));
}

static void terms_without_end_are_a_deadline_and_no_sooner(void **state)
{
    struct story t;
    uint64_t start;

    begin_strong(&t);
    start = t.now;
    ask(&t, "k", (struct session_request){.wire.op = OP_UPDATE, .timeout_ms = 30000});
    run(&t);
    refuse_always(&t, ERR_TERM);
    EXPECT(&t, "k=DEADLINE");
    assert_true(t.now >= start + 30000 - SESSION_BACKOFF_MAX_MS);
    end(&t);
}

static void another_nodes_slow_clock_does_not_make_a_write_late(void **state)
{
    struct wire_response slow = {.id = SESSION_PROBE_ID};
    struct story t;

    begin_strong(&t);
    slow.now = node_hlc(&t) - MS(60000);
    deliver(&t, conn_of(&t, 'b'), &slow);
    add(&t, "k", 0);
    EXPECT(&t, "send a k");
    assert_int_equal(t.request.until, node_hlc(&t) + MS(TIMEOUT_MS));
    end(&t);
}

/* ---- doubts -------------------------------------------------------------------------------- */

static void doubts_span_the_marks_of_all_unknown_attempts(void **state)
{
    uint64_t first, second;
    struct story t;

    begin_strong(&t);
    add(&t, "k", 0);
    EXPECT(&t, "send a k");
    first = attempt_of(&t, "k").mark;
    pass(&t, 10);
    shrug(&t, "k", 0);
    EXPECT(&t, "send b k");
    second = node_hlc(&t) + MS(3);
    refuse(&t, "k", ERR_TERM, second);
    EXPECT(&t, "send b k");
    assert_true(t.request.attempt.doubt_first == first && t.request.attempt.doubt_last == first);
    shrug(&t, "k", second + 5); /* stands for the second mark, not for the first */
    EXPECT(&t, "send a k");
    assert_true(t.request.attempt.doubt_first == first && t.request.attempt.doubt_last == second);
    shrug(&t, "k", 0);
    assert_true(await(&t) > 0);
    end(&t);
}

static void a_leaders_limit_above_the_mark_raises_both_doubts(void **state)
{
    struct story t;

    begin_strong(&t);
    add(&t, "k", 0);
    run(&t);
    shrug(&t, "k", node_hlc(&t) + 5);
    run(&t);
    assert_int_equal(t.request.attempt.doubt_first, node_hlc(&t) + 5);
    assert_int_equal(t.request.attempt.doubt_last, node_hlc(&t) + 5);
    end(&t);
}

static void a_refusal_lifts_no_doubt_and_ends_no_search(void **state)
{
    static const int codes[] = {ERR_NO_QUORUM, ERR_DEADLINE, ERR_TERM, ERR_NO_SPACE};
    struct story t;
    uint64_t start;

    for (size_t i = 0; i < ARRAY_LEN(codes); i++) {
        begin_in_doubt(&t, 0);
        start = t.now;
        refuse_always(&t, codes[i]);
        assert_non_null(strstr(t.trace, "k=UNKNOWN_OUTCOME"));
        assert_null(strstr(t.text, "nothing was written"));
        assert_true(t.now >= start + TIMEOUT_MS - SESSION_BACKOFF_MAX_MS);
        assert_int_not_equal(t.request.attempt.doubt_last, 0);
        end(&t);
    }
}

static void only_answers_that_rule_out_all_attempts_say_not_written(void **state)
{
    static const struct {
        int code;
        const char *trace;
    } cases[] = {{ERR_NOT_NUMBER, "k=NOT_NUMBER"},       {ERR_OVERFLOW, "k=OVERFLOW"},
                 {ERR_NOT_STRONG, "k=NOT_STRONG"},       {ERR_UNKNOWN_BUCKET, "k=UNKNOWN_OUTCOME"},
                 {ERR_UNSUPPORTED, "k=UNKNOWN_OUTCOME"}, {ERR_CORRUPT, "k=UNKNOWN_OUTCOME"},
                 {ERR_WRONG_TYPE, "k=WRONG_TYPE"}};
    struct story t;

    for (size_t i = 0; i < ARRAY_LEN(cases); i++) {
        begin_in_doubt(&t, 0);
        refuse(&t, "k", cases[i].code, 0);
        EXPECT(&t, cases[i].trace);
        end(&t);
    }
    begin_in_doubt(&t, 0);
    reply_to(&t, sent_of(&t, "k"), (struct wire_response){0});
    EXPECT(&t, "k=CONFLICT");
    end(&t);
}

static void a_write_that_was_only_refused_is_not_unknown(void **state)
{
    struct story t;

    begin_strong(&t);
    add(&t, "k", 0);
    run(&t);
    refuse(&t, "k", ERR_TERM, node_hlc(&t));
    run(&t);
    deliver(&t, conn_of(&t, 'a'), &(struct wire_response){.error.code = ERR_SHUTTING_DOWN});
    run(&t);
    assert_true(t.request.attempt.doubt_last == 0 && sent_of(&t, "k")->conn == conn_of(&t, 'b'));
    refuse_always(&t, ERR_NO_QUORUM);
    assert_non_null(strstr(t.trace, "k=NO_QUORUM"));
    end(&t);
}

static void a_doubt_waits_for_a_node_even_with_fail_fast(void **state)
{
    struct story t;

    begin_in_doubt(&t, SESSION_FAIL_FAST);
    down(&t, 'b');
    pass(&t, 2 * SESSION_WIDEN_MS);
    assert_null(strstr(t.trace, "k="));
    forget(&t);
    up(&t, 'a');
    EXPECT(&t, "send a k");
    end(&t);
}

static void a_handle_that_closes_in_doubt_says_unknown(void **state)
{
    struct story t;

    begin_in_doubt(&t, 0);
    refuse(&t, "k", ERR_OVERLOADED, 0);
    run(&t);
    forget(&t);
    session_close(&t.s);
    EXPECT(&t, "k=UNKNOWN_OUTCOME");
    end(&t);
}

static void a_final_unknown_ends_an_update_even_with_repeat(void **state)
{
    struct story t;

    begin_in_doubt(&t, SESSION_REPEAT);
    refuse(&t, "k", ERR_UNKNOWN_OUTCOME, 0);
    EXPECT(&t, "k=UNKNOWN_OUTCOME");
    ask(&t, "p", (struct session_request){.wire.op = OP_PUT});
    run(&t);
    forget(&t);
    refuse(&t, "p", ERR_UNKNOWN_OUTCOME, 0);
    EXPECT(&t, "p=UNKNOWN_OUTCOME");
    end(&t);
}

static void with_repeat_a_plain_write_is_begun_anew_but_not_forgotten(void **state)
{
    struct story t;
    uint64_t id;

    for (int fails = 0; fails < 2; fails++) {
        begin_strong(&t);
        ask(&t, "k", (struct session_request){.wire.op = OP_DELETE, .flags = SESSION_REPEAT});
        EXPECT(&t, "send a k");
        id = attempt_of(&t, "k").id;
        refuse(&t, "k", ERR_UNKNOWN_OUTCOME, 0);
        EXPECT(&t, "send b k");
        assert_true(t.request.attempt.id && t.request.attempt.id != id);
        assert_int_equal(t.request.attempt.doubt_last, 0);
        if (fails)
            refuse(&t, "k", ERR_CORRUPT, 0);
        else
            reply_to(&t, sent_of(&t, "k"), (struct wire_response){.u.write.existed = EXISTED_NO});
        EXPECT(&t, fails ? "k=UNKNOWN_OUTCOME" : "k=OK");
        assert_int_equal(t.existed, QUOIT_EXISTED_NOT_KNOWN);
        end(&t);
    }
}

/* ---- silence ------------------------------------------------------------------------------- */

static void a_silent_node_is_probed_left_and_avoided(void **state)
{
    static const enum wire_op ops[] = {OP_UPDATE, OP_PUT, OP_GET};
    struct story t;
    uint64_t ms;

    for (size_t i = 0; i < ARRAY_LEN(ops); i++) {
        begin_strong(&t);
        ask(&t, "k", (struct session_request){.wire.op = ops[i]});
        EXPECT(&t, "send a k");
        ms = await(&t);
        EXPECT(&t, "probe a");
        pass(&t, 300);
        t.s.rotor = 1;
        ask(&t, "l", (struct session_request){.wire.op = ops[i]});
        EXPECT(&t, "send a l");
        assert_int_equal(ms + 300 + await(&t), SESSION_SILENT_MS);
        EXPECT(&t, "send b k; send b l");
        assert_int_equal(t.request.attempt.doubt_last != 0, ops[i] != OP_GET);
        add(&t, "m", 0);
        add(&t, "n", 0);
        EXPECT(&t, "send b m; send b n");
        end(&t);
    }
}

static void a_wait_for_changes_goes_to_its_node_and_stays_until_that_is_silent(void **state)
{
    static const uint32_t partition = 0; /* its primary is a */
    const struct wire_changes_request changes = {.bucket = LWW,
                                                 .feed = 1,
                                                 .node.b[0] = 'b',
                                                 .wait_ms = 5000,
                                                 .partitions = &partition,
                                                 .n_partitions = 1};
    const struct session_request req = {.wire = {.op = OP_CHANGES, .u.changes = &changes},
                                        .timeout_ms = 10000,
                                        .flags = SESSION_PAGE,
                                        .ctx = (void *)(uintptr_t) "changes"};
    struct story t;

    begin_strong(&t);
    t.s.config.direct = false;
    session_ring_want(&t.s, t.now);
    run(&t);
    give_ring(&t, 1);
    forget(&t);
    assert_int_equal(session_submit(&t.s, t.now, &req), 0);
    EXPECT(&t, "send b ");
    for (uint32_t ms = 0; ms < changes.wait_ms; ms += SESSION_SILENT_MS / 2) {
        pass(&t, SESSION_SILENT_MS / 2);
        assert_non_null(strstr(t.trace, "probe b"));
        assert_null(strstr(t.trace, "send"));
        forget(&t);
        pong(&t, 'b');
    }
    pass(&t, SESSION_SILENT_MS);
    assert_non_null(strstr(t.trace, "send a "));
    end(&t);
}

static void long_polls_leave_the_window_of_a_connection_to_other_requests(void **state)
{
    static const uint32_t partitions[POOL_FLIGHT_BYTES_FIRST / sizeof(uint32_t)];
    const struct wire_changes_request changes = {.bucket = LWW,
                                                 .feed = 1,
                                                 .node.b[0] = 'b',
                                                 .wait_ms = 5000,
                                                 .partitions = partitions,
                                                 .n_partitions = ARRAY_LEN(partitions)};
    const struct session_request req = {.wire = {.op = OP_CHANGES, .u.changes = &changes},
                                        .timeout_ms = 10000};
    struct story t;

    begin_strong(&t);
    t.s.config.direct = false;
    session_ring_want(&t.s, t.now);
    run(&t);
    give_ring(&t, 1);
    for (uint32_t n = 1; n <= 2; n++) {
        struct session_action action;
        struct buf out = {0};

        assert_int_equal(session_submit(&t.s, t.now, &req), 0);
        do
            assert_true(session_next(&t.s, t.now, &action));
        while (action.type != SESSION_SEND);
        assert_true(session_pack(&t.s, t.now, action.slot, &out) >= 0);
        buf_deinit(&out);
        assert_int_equal(pool_n_long_polls(&t.s.pool, &changes.node), n);
    }
    end(&t);
}

static void no_lane_to_a_silent_node_gets_new_requests(void **state)
{
    struct wire_response hello = {
        .id = SESSION_HELLO_ID, .type = RESULT_HELLO, .u.hello.protocol = WIRE_PROTOCOL};
    struct story t;

    begin(&t, "", true, 16);
    t.s.pool.lanes = 2;
    session_add_endpoint(&t.s, slice_str("a:1"));
    session_add_endpoint(&t.s, slice_str("b:1"));
    for (uint32_t conn = 0; conn < 4; conn++) {
        assert_true(pool_start(&t.s.pool, conn, t.now));
        deliver(&t, conn, &hello);
    }
    ask(&t, "k", (struct session_request){.wire.op = OP_UPDATE, .lane = 1});
    pass(&t, SESSION_SILENT_MS);
    EXPECT(&t, "send b k; probe b; send a k");
    ask(&t, "l", (struct session_request){.wire.op = OP_UPDATE, .lane = 2});
    ask(&t, "m", (struct session_request){.wire.op = OP_UPDATE, .lane = 2});
    EXPECT(&t, "send a l; send a m");
    end(&t);
}

static void a_node_that_answers_probes_keeps_a_write(void **state)
{
    struct story t;

    begin_strong(&t);
    add(&t, "k", 0);
    EXPECT(&t, "send a k");
    for (int i = 0; i < 6; i++) {
        await(&t);
        pass(&t, 200);
        EXPECT(&t, "probe a");
        pong(&t, 'a');
    }
    done(&t, "k");
    EXPECT(&t, "k=OK");
    assert_int_equal(t.attempts, 1);
    end(&t);
}

static void a_busy_node_is_not_even_probed_and_loses_only_reads(void **state)
{
    struct story t;

    begin_strong(&t);
    add(&t, "k", 0);
    t.s.rotor = 1;
    ask(&t, "g", (struct session_request){.wire.op = OP_GET});
    EXPECT(&t, "send a k; send a g");
    for (int i = 0; i < 40; i++) {
        pass(&t, 100);
        session_received(&t.s, t.now, conn_of(&t, 'a'));
        session_received(&t.s, t.now, conn_of(&t, 'b'));
        if (i == 24) {
            EXPECT(&t, "send b g");
            done(&t, "g");
        }
    }
    EXPECT(&t, "g=OK");
    end(&t);
}

static void a_program_that_did_not_poll_blames_no_node(void **state)
{
    struct story t;

    begin_strong(&t);
    add(&t, "k", 0);
    EXPECT(&t, "send a k");
    at(&t, t.now + 2000);
    pass(&t, SESSION_SILENT_MS / 2 - 1);
    EXPECT(&t, "probe a");
    end(&t);
}

static void the_only_node_keeps_a_write_however_silent(void **state)
{
    struct story t;

    begin(&t, "a", true, 16);
    add(&t, "k", 0);
    run(&t);
    up(&t, 'a');
    pass(&t, TIMEOUT_MS - 1);
    EXPECT(&t, "connect a; send a k; probe a");
    pass(&t, 1);
    EXPECT(&t, "close a; k=UNKNOWN_OUTCOME");
    end(&t);
}

/* The first attempt has written nothing, but the second one may. */
static void a_late_answer_to_an_earlier_attempt_decides_nothing(void **state)
{
    const struct sent *first;
    struct story t;

    begin_strong(&t);
    add(&t, "k", 0);
    run(&t);
    first = sent_of(&t, "k");
    pass(&t, SESSION_SILENT_MS);
    EXPECT(&t, "send a k; probe a; send b k");
    pong(&t, 'a');
    shrug(&t, "k", 0);
    EXPECT(&t, "send a k");
    reply_to(&t, first, (struct wire_response){0});
    reply_to(&t, first, (struct wire_response){.error.code = ERR_OVERFLOW});
    EXPECT(&t, "");
    done(&t, "k");
    EXPECT(&t, "k=OK");
    end(&t);
}

int main(void)
{
    static const struct CMUnitTest tests[] = {
        cmocka_unit_test(an_update_carries_its_bytes_an_id_and_the_nodes_time),
        cmocka_unit_test(the_mark_is_not_below_a_version_that_was_told),
        cmocka_unit_test(every_write_to_a_strong_bucket_is_sent_again_with_its_doubt),
        cmocka_unit_test(other_buckets_get_no_attempt_and_no_repeat),
        cmocka_unit_test(an_older_list_of_buckets_does_not_hide_a_strong_one),
        cmocka_unit_test(a_write_before_the_ring_is_repeated_once_the_ring_calls_it_strong),
        cmocka_unit_test(a_write_before_the_ring_is_not_repeated_otherwise),
        cmocka_unit_test(after_term_the_same_node_gets_the_named_mark_at_once),
        cmocka_unit_test(a_named_mark_far_ahead_is_sent_unchanged_after_a_pause),
        cmocka_unit_test(terms_without_end_are_a_deadline_and_no_sooner),
        cmocka_unit_test(another_nodes_slow_clock_does_not_make_a_write_late),
        cmocka_unit_test(doubts_span_the_marks_of_all_unknown_attempts),
        cmocka_unit_test(a_leaders_limit_above_the_mark_raises_both_doubts),
        cmocka_unit_test(a_refusal_lifts_no_doubt_and_ends_no_search),
        cmocka_unit_test(only_answers_that_rule_out_all_attempts_say_not_written),
        cmocka_unit_test(a_write_that_was_only_refused_is_not_unknown),
        cmocka_unit_test(a_doubt_waits_for_a_node_even_with_fail_fast),
        cmocka_unit_test(a_handle_that_closes_in_doubt_says_unknown),
        cmocka_unit_test(a_final_unknown_ends_an_update_even_with_repeat),
        cmocka_unit_test(with_repeat_a_plain_write_is_begun_anew_but_not_forgotten),
        cmocka_unit_test(a_silent_node_is_probed_left_and_avoided),
        cmocka_unit_test(a_wait_for_changes_goes_to_its_node_and_stays_until_that_is_silent),
        cmocka_unit_test(long_polls_leave_the_window_of_a_connection_to_other_requests),
        cmocka_unit_test(no_lane_to_a_silent_node_gets_new_requests),
        cmocka_unit_test(a_node_that_answers_probes_keeps_a_write),
        cmocka_unit_test(a_busy_node_is_not_even_probed_and_loses_only_reads),
        cmocka_unit_test(a_program_that_did_not_poll_blames_no_node),
        cmocka_unit_test(the_only_node_keeps_a_write_however_silent),
        cmocka_unit_test(a_late_answer_to_an_earlier_attempt_decides_nothing),
    };

    return cmocka_run_group_tests_name("client_strong", tests, NULL, NULL);
}
