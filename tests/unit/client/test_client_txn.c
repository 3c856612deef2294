/* Transactions as stories of the session (session_story.h has the vocabulary), and their
 * tickets. */
#include "tests/unit/client/strong_story.h"

#include "client/library/session/txn_id_text.h"

static const struct wire_update_result two_results[2];
static const struct txn_id a_ticket = {
    .id.b = {1, 2, 0xff}, .doubt_first = 70, .doubt_last = 90, .sender = {3, 4}};

static void on_end(struct quoit *q, const struct quoit_result *r, void *ctx)
{
}

static void queue(struct story *t, struct session_request req)
{
    static char name[] = "txn";

    req.wire.op = OP_TXN;
    req.timeout_ms = TIMEOUT_MS;
    req.callback = on_end;
    req.ctx = name;
    assert_int_equal(session_submit(&t->s, t->now, &req), 0);
}

/* A get of x, and an item of this kind on `key`. */
static void transaction(struct story *t, const char *key, uint8_t kind, uint32_t flags)
{
    struct wire_txn_item items[] = {
        {.key = {.bucket = STRONG, .partition = slice_str("x")}, .update.kind = UPDATE_GET},
        {.key = {.bucket = STRONG, .partition = slice_str(key)}, .update.kind = kind}};

    queue(t, (struct session_request){.wire.key = items[1].key,
                                      .wire.u.txn = {.items = items, .n_items = 2},
                                      .flags = flags});
}

static void begin_sent(struct story *t, uint8_t kind, uint32_t flags)
{
    begin_strong(t);
    transaction(t, "y", kind, flags);
    EXPECT(t, "send a txn");
}

/* The first attempt was lost with a's connection; the second is at b. */
static void begin_in_doubt(struct story *t)
{
    begin_sent(t, UPDATE_PUT, 0);
    pass(t, 10);
    down(t, 'a');
    EXPECT(t, "send b txn");
}

static void ask_for(struct story *t, const char *user, struct wire_id cluster)
{
    queue(t, (struct session_request){.sender = txn_id_sender_of(slice_str(user), &cluster),
                                      .wire.u.txn.id = a_ticket.id,
                                      .wire.attempt = {.doubt_first = a_ticket.doubt_first,
                                                       .doubt_last = a_ticket.doubt_last}});
}

static void begin_asking(struct story *t)
{
    begin_strong(t);
    ask_for(t, "", t->s.cluster_id);
    EXPECT(t, "send a txn");
}

static void certify(struct story *t, char node, const char *user)
{
    struct pool_conn *c = pool_conn(&t->s.pool, conn_of(t, node));

    snprintf(c->certified, sizeof(c->certified), "%s", user);
}

static void tell(struct story *t, struct wire_txn_result result)
{
    reply_to(t, sent_of(t, "txn"), (struct wire_response){.u.txn = result});
}

static void commit(struct story *t)
{
    tell(t, (struct wire_txn_result){.outcome = TXN_DONE, .results = two_results, .n_results = 2});
}

static void refuse_item(struct story *t, int code, uint32_t item)
{
    struct wire_error e = {.code = code, .retryable = err_retryable(code), .item = item};

    reply_to(t, sent_of(t, "txn"), (struct wire_response){.error = e});
}

/* ---- attempts ------------------------------------------------------------------------------ */

static void it_goes_to_the_leader_of_its_key_also_after_the_callers_bytes_are_gone(void **state)
{
    struct session_request ring = {.wire.op = OP_RING, .timeout_ms = TIMEOUT_MS};
    char key[16], name[] = "ring";
    struct story t;

    begin(&t, "abc", false, 16);
    t.has_buckets = true;
    ring.ctx = name;
    assert_int_equal(session_submit(&t.s, t.now, &ring), 0);
    at(&t, t.now + SESSION_WIDEN_MS);
    for (const char *node = "abc"; *node; node++)
        up(&t, *node);
    run(&t);
    give_ring(&t, 5);
    for (unsigned i = 0; i < 30; i++) {
        struct key k = {.bucket = STRONG, .partition = slice_of(key, 2)};
        uint32_t leader;

        snprintf(key, sizeof(key), "%02u", i);
        leader = route_partition(t.s.route, route_token(t.s.route, &k)) % 3;
        transaction(&t, key, UPDATE_PUT, 0);
        memset(key, 'z', sizeof(key));
        run(&t);
        refuse(&t, "txn", ERR_TERM, node_hlc(&t));
        run(&t);
        assert_int_equal(letter(&t, sent_of(&t, "txn")->conn), "abc"[leader]);
        commit(&t);
        forget(&t);
    }
    end(&t);
}

static void without_a_doubt_a_repeat_has_a_new_id_unless_a_mark_is_named(void **state)
{
    struct wire_id first;
    struct story t;

    begin_sent(&t, UPDATE_PUT, 0);
    first = t.request.u.txn.id;
    assert_true(t.request.attempt.id && t.request.attempt.mark);
    refuse(&t, "txn", ERR_TERM, node_hlc(&t) + 77);
    EXPECT(&t, "send a txn");
    assert_true(wire_id_equal(&first, &t.request.u.txn.id));
    assert_int_equal(t.request.attempt.mark, node_hlc(&t) + 77);
    refuse(&t, "txn", ERR_OVERLOADED, 0);
    await(&t);
    forget(&t);
    assert_false(wire_id_equal(&first, &t.request.u.txn.id));
    assert_int_equal(t.request.attempt.doubt_last, 0);
    commit(&t);
    EXPECT(&t, "txn=OK");
    end(&t);
}

static void advise(struct story *t, uint32_t home)
{
    struct wire_error e = {.code = ERR_TERM, .retryable = true, .actual = 1 + home};

    reply_to(t, sent_of(t, "txn"), (struct wire_response){.error = e});
}

static void a_recommended_home_comes_with_a_new_id_and_stays_in_doubt(void **state)
{
    struct wire_id first;
    struct story t;

    begin_sent(&t, UPDATE_PUT, 0);
    first = t.request.u.txn.id;
    assert_true(t.request.u.txn.home == 0 && t.request.u.txn.checks_home);
    advise(&t, 3);
    EXPECT(&t, "send a txn");
    assert_true(t.request.u.txn.home == 3 && !t.request.u.txn.checks_home);
    assert_false(wire_id_equal(&first, &t.request.u.txn.id));
    down(&t, 'a');
    EXPECT(&t, "send b txn");
    assert_true(t.request.u.txn.home == 3 && !t.request.u.txn.checks_home);
    advise(&t, 1);
    EXPECT(&t, "send b txn");
    assert_int_equal(t.request.u.txn.home, 3);
    commit(&t);
    EXPECT(&t, "txn=OK");
    end(&t);
}

static void a_ticket_names_a_home_only_by_its_checksum(void **state)
{
    struct txn_id written = a_ticket, read;
    char text[TXN_ID_CHARS + 1];

    written.id = txn_id_in_home(written.id, 7);
    for (written.home = 0; written.home <= 7; written.home += 7) {
        txn_id_write(&written, text);
        assert_true(txn_id_read(text, &read) && wire_id_equal(&read.id, &written.id));
        assert_int_equal(read.home, written.home);
    }
}

static void a_doubt_keeps_the_id_and_stays_through_other_refusals(void **state)
{
    static const int refusals[] = {ERR_TERM, ERR_OVERLOADED, ERR_NO_QUORUM};
    struct wire_id first;
    struct story t;
    uint64_t mark;

    begin_sent(&t, UPDATE_PUT, 0);
    first = t.request.u.txn.id;
    mark = t.request.attempt.mark;
    pass(&t, 10);
    shrug(&t, "txn", mark + 5);
    for (size_t i = 0; i < ARRAY_LEN(refusals); i++) {
        await(&t);
        forget(&t);
        assert_true(wire_id_equal(&first, &t.request.u.txn.id));
        assert_true(t.request.attempt.doubt_first == mark && t.request.attempt.doubt_last == mark);
        refuse(&t, "txn", refusals[i], 0);
    }
    await(&t);
    forget(&t);
    tell(&t, (struct wire_txn_result){.outcome = TXN_DONE_BEFORE});
    EXPECT(&t, "txn=OK");
    end(&t);
}

static void handles_with_one_seed_in_common_have_other_ids(void **state)
{
    struct wire_id ids[2];
    struct story t;

    for (size_t i = 0; i < 2; i++) {
        begin_strong(&t);
        t.s.config.txn_seed = i;
        transaction(&t, "y", UPDATE_PUT, 0);
        run(&t);
        ids[i] = t.request.u.txn.id;
        end(&t);
    }
    assert_false(wire_id_equal(&ids[0], &ids[1]));
}

static void a_lost_conflict_is_repeated_after_pauses_that_vary(void **state)
{
    uint64_t least = UINT64_MAX, most = 0;
    struct story t;

    begin_strong(&t);
    for (int i = 0; i < 10; i++) {
        uint64_t pause;

        transaction(&t, "y", UPDATE_PUT, 0);
        run(&t);
        forget(&t);
        refuse(&t, "txn", ERR_OVERLOADED, 0);
        pause = await(&t);
        least = pause < least ? pause : least;
        most = pause > most ? pause : most;
        commit(&t);
    }
    assert_true(least > 0 && least < most);
    end(&t);
}

static void an_outcome_that_nobody_can_tell_is_final_also_with_repeat(void **state)
{
    struct story t;

    begin_sent(&t, UPDATE_PUT, SESSION_REPEAT);
    refuse(&t, "txn", ERR_UNKNOWN_OUTCOME, 0);
    EXPECT(&t, "txn=UNKNOWN_OUTCOME");
    assert_int_equal(t.attempt.doubt_last, t.request.attempt.mark);
    end(&t);
}

static void only_an_answer_about_all_attempts_lifts_a_doubt(void **state)
{
    static const struct {
        int code;
        uint32_t item;
        const char *trace;
    } cases[] = {{ERR_NOT_NUMBER, 2, "txn=NOT_NUMBER"},
                 {ERR_OVERFLOW, 2, "txn=OVERFLOW"},
                 {ERR_WRONG_TYPE, 2, "txn=WRONG_TYPE"},
                 {ERR_NOT_STRONG, 2, "txn=NOT_STRONG"},
                 {ERR_DENIED, 0, "txn=UNKNOWN_OUTCOME"},
                 {ERR_REFUSED, 0, "txn=UNKNOWN_OUTCOME"},
                 {ERR_VALUE_TOO_LARGE, 0, "txn=UNKNOWN_OUTCOME"},
                 {ERR_UNKNOWN_BUCKET, 0, "txn=UNKNOWN_OUTCOME"}};
    struct story t;

    for (size_t i = 0; i < ARRAY_LEN(cases); i++) {
        begin_in_doubt(&t);
        refuse_item(&t, cases[i].code, 2);
        EXPECT(&t, cases[i].trace);
        assert_int_equal(t.item, cases[i].item);
        end(&t);
    }
}

static void however_it_is_given_up_its_doubts_cover_the_attempt_in_flight(void **state)
{
    struct story t;

    for (int how = 0; how < 4; how++) {
        begin_in_doubt(&t);
        if (how == 0)
            session_stop(&t.s, t.now, on_end, NULL);
        else if (how == 1)
            session_close(&t.s);
        else if (how == 2)
            at(&t, t.now + TIMEOUT_MS);
        else
            refuse(&t, "txn", ERR_INTERNAL, 0);
        EXPECT(&t, "txn=UNKNOWN_OUTCOME");
        assert_int_equal(t.attempt.doubt_first, t.sent[t.n_sent - 2].attempt.mark);
        assert_int_equal(t.attempt.doubt_last, t.sent[t.n_sent - 1].attempt.mark);
        assert_true(t.attempt.doubt_first < t.attempt.doubt_last);
        end(&t);
    }
}

static void one_that_only_reads_has_a_mark_but_never_a_doubt(void **state)
{
    struct story t;

    begin_sent(&t, UPDATE_GET, 0);
    down(&t, 'a');
    EXPECT(&t, "send b txn");
    assert_true(t.request.attempt.mark && !t.request.attempt.doubt_last);
    shrug(&t, "txn", 0);
    await(&t);
    forget(&t);
    assert_int_equal(t.request.attempt.doubt_last, 0);
    session_stop(&t.s, t.now, on_end, NULL);
    EXPECT(&t, "txn=CLOSED");
    end(&t);
}

static void it_stays_with_a_slow_node_and_leaves_a_silent_one(void **state)
{
    static const uint8_t bucket_cache[] = {UPDATE_PUT, UPDATE_GET};
    struct story t;

    for (size_t i = 0; i < ARRAY_LEN(bucket_cache); i++) {
        uint64_t heard_ms;

        begin_sent(&t, bucket_cache[i], 0);
        for (uint64_t until_ms = t.now + 3000; t.now < until_ms; pong(&t, 'a')) {
            await(&t);
            EXPECT(&t, "probe a");
        }
        heard_ms = t.now;
        await(&t);
        EXPECT(&t, "probe a");
        await(&t);
        EXPECT(&t, "send b txn");
        assert_int_equal(t.now - heard_ms, SESSION_SILENT_MS);
        end(&t);
    }
}

static void an_old_node_is_to_be_upgraded(void **state)
{
    struct story t;

    begin_sent(&t, UPDATE_PUT, 0);
    refuse(&t, "txn", ERR_UNSUPPORTED, 0);
    EXPECT(&t, "txn=UNSUPPORTED");
    assert_string_equal(t.text, SESSION_NO_TXNS);
    end(&t);
}

static void an_answer_that_does_not_fit_the_items_is_a_broken_connection(void **state)
{
    static const struct wire_txn_result wrong[] = {
        {.outcome = TXN_DONE, .results = two_results, .n_results = 1},
        {.outcome = TXN_REFUSED, .results = two_results, .n_results = 1, .refused = 2},
        {.outcome = TXN_REFUSED},
        {.outcome = TXN_NOT_DONE}};
    struct session_done done;
    struct story t;

    begin_sent(&t, UPDATE_PUT, 0);
    for (size_t i = 0; i < ARRAY_LEN(wrong); i++) {
        struct wire_response res = {.id = t.request.id, .type = RESULT_TXN, .u.txn = wrong[i]};

        assert_int_equal(session_answer(&t.s, t.now, conn_of(&t, 'a'), &res, &done),
                         -ERR_BAD_REQUEST);
    }
    end(&t);
}

/* ---- outcomes and tickets ------------------------------------------------------------------ */

static void the_question_for_an_outcome_is_repeated_unchanged(void **state)
{
    struct story t;

    begin_asking(&t);
    shrug(&t, "txn", 0);
    await(&t);
    EXPECT(&t, "send b txn");
    down(&t, 'b');
    EXPECT(&t, "send a txn");
    assert_true(wire_id_equal(&t.request.u.txn.id, &a_ticket.id));
    assert_int_equal(t.request.attempt.doubt_first, a_ticket.doubt_first);
    assert_int_equal(t.request.attempt.doubt_last, a_ticket.doubt_last);
    tell(&t, (struct wire_txn_result){.outcome = TXN_NOT_DONE});
    EXPECT(&t, "txn=OK");
    end(&t);
}

static void a_forgotten_outcome_is_not_asked_for_again(void **state)
{
    struct story t;

    begin_asking(&t);
    refuse(&t, "txn", ERR_UNKNOWN_OUTCOME, 0);
    EXPECT(&t, "txn=UNKNOWN_OUTCOME");
    end(&t);
}

static void only_the_sender_may_ask_for_an_outcome(void **state)
{
    static const struct {
        const char *user;
        uint8_t cluster;
        int code;
    } cases[] = {{"ann", 1, 0},
                 {"ann", 0, 0},
                 {"bob", 1, -ERR_DENIED},
                 {"", 1, -ERR_DENIED},
                 {"ann", 2, -ERR_WRONG_CLUSTER}};
    struct session_action a;
    struct story t;

    for (size_t i = 0; i < ARRAY_LEN(cases); i++) {
        struct buf out = {0};

        begin_strong(&t);
        t.s.cluster_id.b[0] = 1;
        certify(&t, 'a', "ann");
        ask_for(&t, cases[i].user, (struct wire_id){.b = {cases[i].cluster}});
        assert_true(session_next(&t.s, t.now, &a) && a.type == SESSION_SEND);
        assert_int_equal(session_pack(&t.s, t.now, a.slot, &out), cases[i].code);
        assert_int_equal(out.len > 0, cases[i].code == 0);
        buf_deinit(&out);
        end(&t);
    }
}

/* The handle's certificate was replaced between its two connections. As bob it would find no
 * earlier attempt, and be done twice. */
static void a_doubt_is_not_repeated_as_another_user(void **state)
{
    struct session_action a;
    struct buf out = {0};
    struct story t;

    begin_strong(&t);
    certify(&t, 'a', "ann");
    certify(&t, 'b', "bob");
    transaction(&t, "y", UPDATE_PUT, 0);
    EXPECT(&t, "send a txn");
    down(&t, 'a');
    do
        assert_true(session_next(&t.s, t.now, &a));
    while (a.type != SESSION_SEND);
    assert_int_equal(session_pack(&t.s, t.now, a.slot, &out), -ERR_DENIED);
    assert_int_equal(out.len, 0);
    assert_true(session_next(&t.s, t.now, &a) && a.type == SESSION_DONE);
    assert_int_equal(a.done.code, -ERR_UNKNOWN_OUTCOME);
    assert_int_equal(a.done.sender.user, txn_id_sender_of(slice_str("ann"), &t.s.cluster_id).user);
    end(&t);
}

/* Tickets lie in scripts and logs, and a later version must read them. */
static void a_ticket_has_a_fixed_form_and_is_read_in_either_case(void **state)
{
    char text[TXN_ID_CHARS + 1];
    struct txn_id read;

    txn_id_write(&a_ticket, text);
    assert_string_equal(text, "041fy00000000000000000000000000000000hg00000000001d00003002b2bke");
    for (char *c = text; *c; c++)
        *c = (char)(*c >= 'a' ? *c - 'a' + 'A' : *c);
    assert_true(txn_id_read(text, &read));
    assert_memory_equal(&read, &a_ticket, offsetof(struct txn_id, home) + sizeof(read.home));
}

static void no_ticket_with_one_mistake_is_read(void **state)
{
    char text[TXN_ID_CHARS + 2] = "";
    struct txn_id read;

    for (size_t i = 0; i <= TXN_ID_CHARS; i++) {
        for (int c = 0; c < 256; c++) {
            bool is_same;

            txn_id_write(&a_ticket, text);
            is_same = text[i] == (char)(c >= 'A' && c <= 'Z' ? c - 'A' + 'a' : c);
            text[i] = (char)c;
            assert_int_equal(txn_id_read(text, &read), is_same);
        }
    }
    assert_false(txn_id_read(NULL, &read));
    txn_id_write(&(struct txn_id){.id = a_ticket.id}, text); /* it would be sent with a new id */
    assert_false(txn_id_read(text, &read));
}

int main(void)
{
    static const struct CMUnitTest tests[] = {
        cmocka_unit_test(it_goes_to_the_leader_of_its_key_also_after_the_callers_bytes_are_gone),
        cmocka_unit_test(without_a_doubt_a_repeat_has_a_new_id_unless_a_mark_is_named),
        cmocka_unit_test(a_recommended_home_comes_with_a_new_id_and_stays_in_doubt),
        cmocka_unit_test(a_ticket_names_a_home_only_by_its_checksum),
        cmocka_unit_test(a_doubt_keeps_the_id_and_stays_through_other_refusals),
        cmocka_unit_test(handles_with_one_seed_in_common_have_other_ids),
        cmocka_unit_test(a_lost_conflict_is_repeated_after_pauses_that_vary),
        cmocka_unit_test(an_outcome_that_nobody_can_tell_is_final_also_with_repeat),
        cmocka_unit_test(only_an_answer_about_all_attempts_lifts_a_doubt),
        cmocka_unit_test(however_it_is_given_up_its_doubts_cover_the_attempt_in_flight),
        cmocka_unit_test(one_that_only_reads_has_a_mark_but_never_a_doubt),
        cmocka_unit_test(it_stays_with_a_slow_node_and_leaves_a_silent_one),
        cmocka_unit_test(an_old_node_is_to_be_upgraded),
        cmocka_unit_test(an_answer_that_does_not_fit_the_items_is_a_broken_connection),
        cmocka_unit_test(the_question_for_an_outcome_is_repeated_unchanged),
        cmocka_unit_test(a_forgotten_outcome_is_not_asked_for_again),
        cmocka_unit_test(only_the_sender_may_ask_for_an_outcome),
        cmocka_unit_test(a_doubt_is_not_repeated_as_another_user),
        cmocka_unit_test(a_ticket_has_a_fixed_form_and_is_read_in_either_case),
        cmocka_unit_test(no_ticket_with_one_mistake_is_read),
    };

    return cmocka_run_group_tests_name("client_txn", tests, NULL, NULL);
}
