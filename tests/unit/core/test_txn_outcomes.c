/* test_txn_outcomes: dead coordinators, late steps, repeats, and questions for the outcome. */
#include "server/core/record/intent.h"
#include "tests/unit/core/txn_scene.h"

#define BOTH "add a 1; add b 1"
#define OUTCOME_MS 3000u

/* Begins client 0's transaction at C, which dies while this message is held. */
static void die_at(struct txn_scene *s, enum wire_peer_type type, uint8_t kind, const char *key)
{
    txn_do(s, A, "put a 0");
    txn_do(s, B, "put b 0");
    txn_hold(s, type, kind, key);
    txn_begin(s, 0, C, BOTH);
    assert_true(s->c->n_held > 0);
    txn_mend(s);
    txn_restart(s, C);
    cluster_pass(s->c, CLUSTER_TICK_MS);
}

static struct key decision_of(const struct txn_scene *s)
{
    static uint8_t bytes[DECISION_KEY_BYTES];

    return decision_key(&s->clients[0].id, 0, bytes);
}

/* ---- a dead coordinator -------------------------------------------------------------------- */

static void an_undecided_intent_is_barred_after_a_second(void **state)
{
    struct txn_scene *s = *state;

    die_at(s, PEER_LEAD, UPDATE_COMMIT, NULL);
    strong_begin(s->strong, B, txn_plain(s, "get a"));
    cluster_pass(s->c, 900);
    assert_false(s->c->answer.done);
    cluster_pass(s->c, 200);
    assert_string_equal(s->c->answer.value, "0");
    assert_string_equal(txn_decision(s, 0), "barred");
    assert_held(s, "a", "0");
}

static void an_intent_that_is_old_already_costs_no_wait(void **state)
{
    struct txn_scene *s = *state;

    die_at(s, PEER_LEAD, UPDATE_COMMIT, NULL);
    cluster_pass(s->c, TXN_FREE_MS);
    txn_restart(s, A);
    strong_begin(s->strong, A, txn_plain(s, "add a 5"));
    cluster_pass(s->c, 100);
    assert_string_equal(s->c->answer.value, "5");
}

static void steps_that_keep_passing_a_waiter_do_not_put_off_its_bar(void **state)
{
    struct txn_scene *s = *state;
    struct wire_peer look = {.type = PEER_LEAD,
                             .u.lead = {.key = txn_key(s, "a"), .update.kind = UPDATE_LOOK}};
    uint32_t partition = ring_locate(s->c->ring, &look.u.lead.key).partition;
    struct ring_entry entry;

    ring_lookup(s->c->ring, partition, &entry);
    die_at(s, PEER_LEAD, UPDATE_TAKE, "b");
    strong_begin(s->strong, A, txn_plain(s, "add a 5"));
    strong_hold(s->strong, PEER_GET_REPLY, ANY, A);
    cluster_ask(s->c, partition, entry.primary, &look);
    for (uint32_t ms = 0; ms < TXN_FREE_MS; ms += 100) {
        cluster_pass(s->c, 100);
        cluster_ask(s->c, partition, entry.primary, &look);
        txn_mend(s);
        txn_deliver_last(s); /* ends the round of the step before */
        strong_hold(s->strong, PEER_GET_REPLY, ANY, A);
    }
    assert_string_equal(txn_decision(s, 0), "barred");
}

static void a_committed_intent_is_applied_by_whoever_meets_it(void **state)
{
    struct txn_scene *s = *state;

    die_at(s, PEER_LEAD_REPLY, UPDATE_COMMIT, NULL);
    assert_string_equal(txn_do(s, B, "add a 10").value, "11");
    assert_string_equal(txn_ask(s, C, "get b"), "done 1");
}

static void a_transaction_gets_the_keys_of_a_dead_one(void **state)
{
    struct txn_scene *s = *state;

    die_at(s, PEER_LEAD, UPDATE_COMMIT, NULL);
    txn_begin(s, 1, A, "add b 5; add a 5");
    cluster_pass(s->c, TXN_FREE_MS);
    assert_string_equal(s->clients[1].text, "done 5 5");
}

static void keys_stay_held_while_the_decision_cannot_be_read(void **state)
{
    struct txn_scene *s = *state;

    die_at(s, PEER_LEAD_REPLY, UPDATE_COMMIT, NULL);
    txn_lose(s, PEER_LEAD, UPDATE_BAR, NULL);
    assert_int_equal(strong_ask(s->strong, A, txn_plain(s, "get a")).error, ERR_DEADLINE);
    assert_held(s, "a", "0>1");
    txn_mend(s);
    assert_string_equal(txn_read(s, A, "a"), "1");
}

static void a_lost_bar_is_sent_again_in_time_for_its_waiter(void **state)
{
    struct txn_scene *s = *state;

    die_at(s, PEER_LEAD, UPDATE_COMMIT, NULL);
    txn_lose(s, PEER_LEAD, UPDATE_BAR, NULL);
    strong_begin(s->strong, A, txn_plain(s, "get a"));
    cluster_pass(s->c, TXN_FREE_MS);
    txn_mend(s);
    cluster_await_answer(s->c);
    assert_string_equal(s->c->answer.value, "0");
}

/* ---- late and doubled steps ---------------------------------------------------------------- */

static void a_commit_behind_a_bar_is_refused(void **state)
{
    struct txn_scene *s = *state;

    txn_stop_at(s, UPDATE_COMMIT, NULL, BOTH);
    txn_silence(s);
    assert_string_equal(txn_read(s, A, "a"), "-");
    txn_resume(s);
    assert_string_equal(txn_await(s, 0), "TERM");
    assert_held(s, "b", "x");
    s->clients[0].attempt.mark = s->clients[0].error.limit;
    txn_send(s, 0, C, BOTH);
    assert_string_equal(txn_await(s, 0), "done 1 1");
}

static void a_commit_behind_that_of_its_repeat_is_done_before(void **state)
{
    struct txn_scene *s = *state;

    txn_stop_at(s, UPDATE_COMMIT, NULL, BOTH);
    txn_silence(s);
    txn_lose(s, PEER_LEAD, UPDATE_CLOSE, NULL);
    txn_do(s, A, "put a 5");
    s->clients[1] = s->clients[0];
    assert_string_equal(txn_repeat(s, 1, A, BOTH), "done 6 1");
    txn_release(s);
    assert_string_equal(txn_await(s, 0), "done before");
    assert_string_equal(txn_decision(s, 0), "committed");
}

static void a_late_take_is_not_committed_with_the_repeat(void **state)
{
    struct txn_scene *s = *state;

    die_at(s, PEER_LEAD, UPDATE_TAKE, "b");
    txn_hold(s, PEER_LEAD, UPDATE_CLOSE, NULL);
    assert_string_equal(txn_repeat(s, 0, A, BOTH), "done 1 1");
    txn_release(s);
    assert_string_equal(txn_decision(s, 0), "committed");
    assert_string_equal(txn_read(s, A, "a b"), "1 1");
}

static void each_step_may_come_again_after_the_end(void **state)
{
    static const uint8_t kinds[] = {UPDATE_TAKE, UPDATE_COMMIT, UPDATE_APPLY, UPDATE_CLOSE};
    struct txn_scene *s = *state;

    for (size_t i = 0; i < ARRAY_LEN(kinds); i++) {
        txn_hold(s, PEER_LEAD, kinds[i], NULL);
        txn_begin(s, 0, C, "put a 1; add b 1");
        txn_double(s);
        assert_memory_equal(txn_await(s, 0), "done", 4);
        txn_do(s, A, "put a 5");
        txn_resume(s);
        assert_string_equal(txn_read(s, A, "a"), "5");
        assert_int_equal(txn_read(s, A, "b")[0], '1' + i);
        assert_string_equal(txn_decision(s, 0), "closed");
    }
}

static void a_late_apply_or_undo_leaves_another_intent_alone(void **state)
{
    static const char *const items[] = {"put a 1", "put a 1; check b present"};
    struct txn_scene *s = *state;

    for (size_t i = 0; i < ARRAY_LEN(items); i++) {
        txn_hold(s, PEER_LEAD, i ? UPDATE_UNDO : UPDATE_APPLY, "a");
        txn_begin(s, 0, C, items[i]);
        txn_double(s);
        txn_hold(s, PEER_LEAD, UPDATE_COMMIT, NULL);
        txn_begin(s, 1, C, "put a 2");
        txn_release(s);
        assert_held(s, "a", i ? "2>2" : "1>2");
        txn_resume(s);
        assert_string_equal(txn_await(s, 1), "done");
    }
}

static void a_take_without_an_answer_is_undone(void **state)
{
    struct txn_scene *s = *state;

    txn_do(s, A, "put a 0");
    txn_lose(s, PEER_LEAD_REPLY, UPDATE_TAKE, "a");
    assert_string_equal(txn_ask(s, C, BOTH), "DEADLINE item 1");
    cluster_pass(s->c, 100);
    assert_held(s, "a", "0");
    assert_held(s, "b", "x");
}

static void a_commit_without_an_answer_is_not_undone(void **state)
{
    struct txn_scene *s = *state;

    txn_lose(s, PEER_LEAD_REPLY, UPDATE_COMMIT, NULL);
    assert_string_equal(txn_ask(s, C, BOTH), "UNKNOWN_OUTCOME");
    assert_true(s->clients[0].error.retryable);
    assert_string_equal(txn_read(s, A, "a b"), "1 1");
}

static void a_decision_is_closed_only_when_all_intents_are_gone(void **state)
{
    struct txn_scene *s = *state;

    txn_lose(s, PEER_LEAD, UPDATE_APPLY, "a");
    assert_string_equal(txn_ask(s, C, BOTH), "done 1 1");
    cluster_pass(s->c, 3 * LIMIT_DEADLINE_DEFAULT_MS);
    assert_string_equal(txn_decision(s, 0), "committed");
    assert_int_equal(txn_record(s, B, decision_of(s)).expires_ms, 0);
    assert_string_equal(txn_read(s, A, "a b"), "1 1");
}

/* ---- repeats and questions ----------------------------------------------------------------- */

static void the_repeat_of_a_committed_attempt_is_done_before(void **state)
{
    struct txn_scene *s = *state;

    die_at(s, PEER_LEAD_REPLY, UPDATE_COMMIT, NULL);
    assert_string_equal(txn_repeat(s, 0, A, BOTH), "done before");
    assert_string_equal(txn_read(s, A, "a b"), "1 1");
}

static void other_writers_do_not_hide_an_outcome(void **state)
{
    struct txn_scene *s = *state;

    assert_string_equal(txn_ask(s, C, "put a 1 absent"), "done");
    txn_do(s, A, "put a 2");
    assert_string_equal(txn_repeat(s, 0, A, "put a 1 absent"), "done before");
    assert_string_equal(txn_repeat(s, 0, B, ""), "done before");
}

static void a_repeat_ends_the_attempt_before_it(void **state)
{
    struct txn_scene *s = *state;

    die_at(s, PEER_LEAD, UPDATE_COMMIT, NULL);
    assert_string_equal(txn_repeat(s, 0, A, BOTH), "done 1 1");
    txn_resume(s);
    assert_string_equal(txn_read(s, A, "a b"), "1 1");
}

static void a_repeat_that_is_refused_has_barred_the_attempt_before_it(void **state)
{
    struct txn_scene *s = *state;

    txn_hold(s, PEER_LEAD, UPDATE_COMMIT, NULL);
    txn_begin(s, 0, C, "check a absent; put b 1");
    txn_mend(s);
    txn_do(s, A, "put a 1");
    s->clients[1] = s->clients[0];
    assert_string_equal(txn_repeat(s, 1, A, "check a absent; put b 1"), "refused 0");
    txn_resume(s);
    assert_string_equal(txn_await(s, 0), "TERM");
    assert_string_equal(txn_read(s, A, "b"), "-");
}

static void not_done_holds_for_ever(void **state)
{
    struct txn_scene *s = *state;

    die_at(s, PEER_LEAD, UPDATE_COMMIT, NULL);
    assert_string_equal(txn_repeat(s, 0, A, ""), "not done");
    txn_resume(s);
    assert_string_equal(txn_read(s, A, "a b"), "0 0");
    assert_string_equal(txn_repeat(s, 0, A, ""), "not done");
}

static void an_attempt_that_comes_after_the_question_is_not_done(void **state)
{
    struct txn_scene *s = *state;

    txn_renew(s, 0);
    s->clients[1] = s->clients[0];
    assert_string_equal(txn_repeat(s, 1, A, ""), "not done");
    txn_send(s, 0, C, BOTH);
    assert_string_equal(txn_await(s, 0), "TERM");
    assert_string_equal(txn_read(s, A, "a b"), "- -");
}

static void an_attempt_that_arrives_twice_is_done_once(void **state)
{
    struct txn_scene *s = *state;

    assert_string_equal(txn_ask(s, C, BOTH), "done 1 1");
    txn_send(s, 0, A, BOTH);
    assert_string_equal(txn_await(s, 0), "done before");
    assert_string_equal(txn_read(s, A, "a b"), "1 1");
}

static void a_mark_far_ahead_is_corrected_and_blocks_nobody(void **state)
{
    struct txn_scene *s = *state;

    txn_renew(s, 0);
    s->clients[0].attempt.mark = UINT64_MAX;
    txn_send(s, 0, C, BOTH);
    assert_string_equal(txn_await(s, 0), "TERM");
    assert_true(s->clients[0].error.limit < strong_now(s->strong) + version_hlc_from_ms(1000));
    assert_string_equal(txn_repeat(s, 0, C, ""), "UNKNOWN_OUTCOME");
    assert_true(txn_do(s, B, "add b 1").version.hlc <
                strong_now(s->strong) + version_hlc_from_ms(1000));
}

static void a_mark_far_behind_is_corrected(void **state)
{
    struct txn_scene *s = *state;

    txn_renew(s, 0);
    s->clients[0].attempt.mark = 1;
    txn_send(s, 0, C, BOTH);
    assert_string_equal(txn_await(s, 0), "TERM");
    assert_true(s->clients[0].error.limit >= strong_now(s->strong));
}

static void a_coordinator_whose_clock_is_ahead_takes_no_stamps_along(void **state)
{
    struct txn_scene *s = *state;
    const uint64_t hour_ms = 3600000;

    s->c->ahead_ms[C] = (int64_t)hour_ms;
    cluster_restart(s->c, C); /* nobody has judged its clock yet */
    txn_renew(s, 0);
    s->clients[0].attempt.mark += version_hlc_from_ms(hour_ms);
    txn_send(s, 0, C, BOTH);
    assert_string_equal(txn_await(s, 0), "CLOCK item 1");
    assert_string_equal(txn_repeat(s, 0, C, ""), "CLOCK");
    assert_string_equal(txn_decision(s, 0), "-");
}

static void an_intent_is_freed_although_its_mark_is_ahead_for_the_decision(void **state)
{
    struct txn_scene *s = *state;
    uint64_t now = strong_now(s->strong);
    struct intent intent = {.mark = now + version_hlc_from_ms(3600000),
                            .before = {.deleted = true, .origin = {1, 1}}};
    uint8_t value[STATE_INTENT_BYTES];
    struct state record = {.kind = STATE_STRONG,
                           .intent = true,
                           .version = {2, now},
                           .origin = {2, now},
                           .request_id = 1,
                           .value = slice_of(value, sizeof value)};

    txn_renew(s, 0);
    intent.id = s->clients[0].id;
    intent_write(&intent, value);
    for (uint32_t node = A; node <= C; node++)
        cluster_write_state(s->c, node, txn_key(s, "a"), record);
    assert_string_equal(txn_read(s, C, "a"), "-");
    assert_string_equal(txn_decision(s, 0), "barred");
}

/* ---- decisions that have expired ----------------------------------------------------------- */

static struct txn_scene *forgetful_scene(void)
{
    return txn_scene_new(&(struct cluster_options){
        .outcome_ms = OUTCOME_MS, .purge_age_ms = OUTCOME_MS, .clock_trust_ms = OUTCOME_MS});
}

/* The leader goes by no clock for a decision. It has expired when slots have dropped its value. */
static void expire_decision(struct txn_scene *s)
{
    for (uint32_t node = A; node <= C; node++) {
        struct state record = txn_record(s, node, decision_of(s));

        assert_in_range(record.expires_ms, 1, s->c->wall_ms);
        record.version.actor++;
        record.deleted = true;
        record.expires_ms = 0;
        cluster_write_state(s->c, node, decision_of(s), record);
    }
}

static void forget(struct txn_scene *s, bool purges)
{
    cluster_pass(s->c, 2 * OUTCOME_MS);
    if (purges)
        txn_purge(s, decision_of(s));
    else
        expire_decision(s);
}

static void an_outcome_that_has_expired_is_unknown_and_not_done_again(void **state)
{
    for (int purges = 0; purges < 2; purges++) {
        struct txn_scene *s = forgetful_scene();

        assert_string_equal(txn_ask(s, C, BOTH), "done 1 1");
        forget(s, purges);
        for (uint32_t i = 0; i < 3; i++) {
            assert_string_equal(txn_repeat(s, 0, A, i % 2 ? BOTH : ""), "UNKNOWN_OUTCOME");
            assert_false(s->clients[0].error.retryable);
        }
        assert_string_equal(txn_read(s, A, "a b"), "1 1");
        txn_scene_free(s);
    }
}

/* A tombstone of the decision's key stands for a floor that was closed while all clocks were
 * ahead. */
static void a_transaction_commits_above_a_floor_that_is_far_ahead(void **state)
{
    struct txn_scene *s = *state;
    uint64_t ahead = strong_now(s->strong) + version_hlc_from_ms(3600000);
    struct state floor = {
        .kind = STATE_STRONG, .deleted = true, .version = {2, ahead}, .origin = {2, ahead}};

    txn_renew(s, 0);
    for (uint32_t node = A; node <= C; node++)
        cluster_write_state(s->c, node, decision_of(s), floor);
    txn_send(s, 0, C, BOTH);
    assert_string_equal(txn_await(s, 0), "TERM");
    assert_int_equal(s->clients[0].error.limit, ahead);
    s->clients[0].attempt.mark = ahead + 1;
    txn_send(s, 0, C, BOTH);
    assert_string_equal(txn_await(s, 0), "TERM");
    s->clients[0].attempt.mark = ahead;
    txn_send(s, 0, C, BOTH);
    assert_string_equal(txn_await(s, 0), "done 1 1");
    assert_string_equal(txn_repeat(s, 0, A, ""), "done before");
}

static void a_receipt_is_missed_also_by_a_mark_that_was_ahead(void **state)
{
    struct txn_scene *s = forgetful_scene();

    txn_renew(s, 0);
    s->clients[0].attempt.mark += version_hlc_from_ms(LIMIT_CLOCK_AHEAD_MS / 2);
    txn_send(s, 0, C, BOTH);
    assert_string_equal(txn_await(s, 0), "done 1 1");
    forget(s, false);
    assert_string_equal(txn_repeat(s, 0, A, BOTH), "UNKNOWN_OUTCOME");
    txn_scene_free(s);
}

static void a_bar_that_has_expired_still_refuses_a_late_commit(void **state)
{
    for (int purges = 0; purges < 2; purges++) {
        struct txn_scene *s = forgetful_scene();

        s->deadline_ms = LIMIT_DEADLINE_MAX_MS;
        txn_stop_at(s, UPDATE_COMMIT, NULL, BOTH);
        txn_silence(s);
        assert_string_equal(txn_read(s, A, "a"), "-");
        forget(s, purges);
        txn_resume(s);
        assert_memory_not_equal(txn_await(s, 0), "done", 4);
        assert_string_equal(txn_read(s, A, "a b"), "- -");
        txn_scene_free(s);
    }
}

static void a_commit_whose_receipt_has_expired_is_not_told_as_barred(void **state)
{
    struct txn_scene *s = forgetful_scene();

    s->deadline_ms = LIMIT_DEADLINE_MAX_MS;
    txn_lose(s, PEER_LEAD_REPLY, UPDATE_COMMIT, NULL);
    txn_begin(s, 0, C, BOTH);
    txn_mend(s);
    txn_hold(s, PEER_LEAD, UPDATE_COMMIT, NULL); /* the coordinator's further tries */
    txn_silence(s);
    cluster_pass(s->c, 5 * OUTCOME_MS);
    assert_string_equal(txn_read(s, A, "a b"), "1 1");
    forget(s, true);
    txn_resume(s);
    assert_string_equal(txn_await(s, 0), "UNKNOWN_OUTCOME");
    txn_scene_free(s);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        TXN_TEST(an_undecided_intent_is_barred_after_a_second),
        TXN_TEST(an_intent_that_is_old_already_costs_no_wait),
        TXN_TEST(steps_that_keep_passing_a_waiter_do_not_put_off_its_bar),
        TXN_TEST(a_committed_intent_is_applied_by_whoever_meets_it),
        TXN_TEST(a_transaction_gets_the_keys_of_a_dead_one),
        TXN_TEST(keys_stay_held_while_the_decision_cannot_be_read),
        TXN_TEST(a_lost_bar_is_sent_again_in_time_for_its_waiter),
        TXN_TEST(a_commit_behind_a_bar_is_refused),
        TXN_TEST(a_commit_behind_that_of_its_repeat_is_done_before),
        TXN_TEST(a_late_take_is_not_committed_with_the_repeat),
        TXN_TEST(each_step_may_come_again_after_the_end),
        TXN_TEST(a_late_apply_or_undo_leaves_another_intent_alone),
        TXN_TEST(a_take_without_an_answer_is_undone),
        TXN_TEST(a_commit_without_an_answer_is_not_undone),
        TXN_TEST(a_decision_is_closed_only_when_all_intents_are_gone),
        TXN_TEST(the_repeat_of_a_committed_attempt_is_done_before),
        TXN_TEST(other_writers_do_not_hide_an_outcome),
        TXN_TEST(a_repeat_ends_the_attempt_before_it),
        TXN_TEST(a_repeat_that_is_refused_has_barred_the_attempt_before_it),
        TXN_TEST(not_done_holds_for_ever),
        TXN_TEST(an_attempt_that_comes_after_the_question_is_not_done),
        TXN_TEST(an_attempt_that_arrives_twice_is_done_once),
        TXN_TEST(a_mark_far_ahead_is_corrected_and_blocks_nobody),
        TXN_TEST(a_mark_far_behind_is_corrected),
        TXN_TEST(a_coordinator_whose_clock_is_ahead_takes_no_stamps_along),
        TXN_TEST(a_transaction_commits_above_a_floor_that_is_far_ahead),
        TXN_TEST(an_intent_is_freed_although_its_mark_is_ahead_for_the_decision),
        cmocka_unit_test(an_outcome_that_has_expired_is_unknown_and_not_done_again),
        cmocka_unit_test(a_receipt_is_missed_also_by_a_mark_that_was_ahead),
        cmocka_unit_test(a_bar_that_has_expired_still_refuses_a_late_commit),
        cmocka_unit_test(a_commit_whose_receipt_has_expired_is_not_told_as_barred),
    };

    return cmocka_run_group_tests_name("txn_outcomes", tests, NULL, NULL);
}
