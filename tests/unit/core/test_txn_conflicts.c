/* test_txn_conflicts: transactions against each other, and against plain requests. */
#include "tests/unit/core/txn_scene.h"

#define PURGE_AGE_MS 1000u

/* A plain request beside others. */
static void send_plain(struct txn_scene *s, uint32_t number, uint32_t node, const char *item)
{
    struct wire_request r = txn_plain(s, item);

    cluster_request_beside(s->c, node, number, &r);
}

static uint32_t row_of(const struct txn_scene *s, const char *name)
{
    struct key key = txn_key(s, name);

    return ring_locate(s->c->ring, &key).partition;
}

/* ---- the second look ----------------------------------------------------------------------- */

static void a_read_key_that_is_written_between_the_rounds_is_read_again(void **state)
{
    struct txn_scene *s = *state;

    txn_do(s, A, "put a old");
    txn_stop_at(s, UPDATE_TAKE, "b", "get a; add b 1");
    txn_do(s, A, "put a new");
    assert_string_equal(txn_go_on(s), "done new 1");
}

static void the_same_value_under_a_new_version_is_a_change(void **state)
{
    struct txn_scene *s = *state;

    s->version = txn_do(s, A, "put a same").version;
    txn_stop_at(s, UPDATE_TAKE, "b", "check a @; add b 1");
    txn_do(s, A, "put a same");
    assert_string_equal(txn_go_on(s), "refused 0");
    assert_string_equal(txn_read(s, C, "b"), "-");
}

static void a_blind_put_over_an_intent_makes_the_transaction_begin_again(void **state)
{
    struct txn_scene *s = *state;

    txn_stop_at(s, UPDATE_TAKE, "b", "add a 1; add b 1");
    txn_restart(s, A);
    txn_do(s, A, "put a 50");
    assert_held(s, "a", "50");
    assert_string_equal(txn_go_on(s), "done 51 1");
    assert_string_equal(txn_read(s, C, "a b"), "51 1");
}

static void the_intent_of_another_in_the_place_of_ours_is_a_change(void **state)
{
    struct txn_scene *s = *state;

    txn_stop_at(s, UPDATE_TAKE, "b", "add a 1; add b 1");
    txn_restart(s, A);
    txn_do(s, A, "put a 50");
    txn_lose(s, PEER_LEAD, UPDATE_APPLY, "a");
    txn_begin(s, 1, B, "add a 10");
    assert_held(s, "a", "50>60");
    assert_string_equal(txn_go_on(s), "done 61 1");
}

static void a_blind_put_after_the_second_look_is_the_later_write(void **state)
{
    struct txn_scene *s = *state;

    txn_stop_at(s, UPDATE_COMMIT, NULL, "add a 1; add b 1");
    txn_restart(s, A);
    txn_do(s, A, "put a 50");
    assert_string_equal(txn_go_on(s), "done 1 1");
    assert_string_equal(txn_read(s, C, "a b"), "50 1");
    assert_string_equal(txn_decision(s, 0), "closed");
}

/* The key is absent in both rounds, and has had a value between them. */
static void assert_purge_is_seen(const char *key, bool splits)
{
    struct txn_scene *s = txn_scene_new(&(struct cluster_options){.purge_age_ms = PURGE_AGE_MS});
    char text[32];

    s->deadline_ms = LIMIT_DEADLINE_MAX_MS;
    txn_hold(s, PEER_LEAD_REPLY, UPDATE_TAKE, "b");
    snprintf(text, sizeof text, "get %s; put b 1", key);
    txn_begin(s, 0, C, text);
    snprintf(text, sizeof text, "put %s 1", key);
    txn_do(s, A, text);
    snprintf(text, sizeof text, "del %s", key);
    txn_do(s, A, text);
    txn_purge(s, txn_key(s, key));
    if (splits)
        own_ring_split(&s->c->ring, s->own, "o5");
    txn_publish(s);
    assert_string_equal(txn_go_on(s), "done -");
    assert_non_null(strstr(txn_steps(s), "undo b"));
    txn_scene_free(s);
}

static void a_put_that_is_deleted_and_purged_is_a_change(void **state)
{
    assert_purge_is_seen("a", false);
}

static void a_put_that_is_purged_before_a_split_is_a_change(void **state)
{
    assert_purge_is_seen("o", true);
}

static void a_split_between_the_rounds_is_no_change(void **state)
{
    struct txn_scene *s = *state;

    txn_do(s, A, "put o7 5");
    txn_stop_at(s, UPDATE_TAKE, "b", "get o7; add o8 1; add b 1");
    own_ring_split(&s->c->ring, s->own, "o5");
    txn_publish(s);
    assert_string_equal(txn_go_on(s), "done 5 1 1");
    assert_null(strstr(txn_steps(s), "undo"));
    cluster_pass(s->c, 100);
    assert_held(s, "o8", "1");
}

static void drop_and_open(struct txn_scene *s, const char *low)
{
    own_ring_drop(&s->c->ring, row_of(s, low));
    txn_publish(s);
    own_ring_open(&s->c->ring, s->own, low);
    txn_publish(s);
    own_ring_admit(&s->c->ring, strong_now(s->strong));
    txn_publish(s);
}

static void an_intent_that_is_dropped_before_the_second_look_is_taken_again(void **state)
{
    struct txn_scene *s = *state;

    txn_do(s, A, "put p 5");
    txn_stop_at(s, UPDATE_TAKE, "b", "add p 1; add b 1");
    drop_and_open(s, "p");
    assert_string_equal(txn_go_on(s), "done 1 1");
    assert_string_equal(txn_read(s, C, "p b"), "1 1");
}

static void an_absent_key_in_a_new_area_is_a_change(void **state)
{
    struct txn_scene *s = *state;

    txn_stop_at(s, UPDATE_TAKE, "b", "get p; add b 1");
    txn_do(s, A, "put p 5");
    drop_and_open(s, "p");
    assert_string_equal(txn_go_on(s), "done - 1");
    assert_non_null(strstr(txn_steps(s), "undo b"));
}

static void two_that_each_check_the_key_of_the_other_are_not_both_done(void **state)
{
    struct txn_scene *s = *state;

    txn_hold(s, PEER_LEAD, UPDATE_TAKE, NULL);
    txn_begin(s, 0, C, "check a absent; put b 1");
    txn_begin(s, 1, C, "check b absent; put a 1");
    txn_resume(s);
    assert_int_equal(
        (strcmp(txn_await(s, 0), "done") == 0) + (strcmp(txn_await(s, 1), "done") == 0), 1);
    assert_int_equal(strlen(txn_read(s, C, "a b")), 3);
    assert_non_null(strchr(txn_read(s, C, "a b"), '-'));
}

/* ---- careful passes ------------------------------------------------------------------------ */

static void a_careful_pass_takes_all_keys_in_their_order(void **state)
{
    struct txn_scene *s = *state;

    txn_stop_at(s, UPDATE_COMMIT, NULL, "add a2 1");
    txn_begin(s, 1, C, "add b 1; add a2 1; get a1");
    assert_string_equal(s->clients[1].text, "");
    assert_held(s, "a1", "->");
    assert_held(s, "b", "x");
    assert_string_equal(txn_go_on(s), "done 1");
    assert_string_equal(txn_await(s, 1), "done 1 2 -");
    assert_string_equal(txn_read(s, C, "a1 a2 b"), "- 2 1");
}

static void a_key_that_a_careful_pass_only_reads_keeps_its_version(void **state)
{
    struct txn_scene *s = *state;
    struct cluster_answer before = txn_do(s, A, "put a 1 ttl=9000"), after;

    txn_stop_at(s, UPDATE_COMMIT, NULL, "add b 1");
    txn_begin(s, 1, C, "get a; add b 1");
    assert_held(s, "a", "1>");
    txn_go_on(s);
    assert_string_equal(txn_await(s, 1), "done 1 2");
    after = txn_do(s, C, "get a");
    assert_int_equal(version_compare(after.version, before.version), 0);
    assert_int_equal(version_compare(s->clients[1].results[0].version, before.version), 0);
    assert_int_equal(after.expires_ms, before.expires_ms);
}

static void waiters_get_the_key_in_the_order_of_their_arrival(void **state)
{
    struct txn_scene *s = *state;

    txn_stop_at(s, UPDATE_COMMIT, NULL, "add a 1");
    txn_begin(s, 1, B, "add a 1");
    send_plain(s, 2, A, "add a 1");
    txn_begin(s, 3, A, "add a 1");
    send_plain(s, 4, A, "get a");
    cluster_settle(s->c);
    txn_begin(s, 5, C, "add a 1");
    assert_string_equal(txn_go_on(s), "done 1");
    assert_string_equal(txn_await(s, 1), "done 2");
    assert_string_equal(s->c->beside[2].value, "3");
    assert_string_equal(txn_await(s, 3), "done 4");
    assert_string_equal(s->c->beside[4].value, "4");
    assert_string_equal(txn_await(s, 5), "done 5");
}

/* Clients 1 to 5 wait at a, each in a careful pass of C, behind a transaction of A. */
static void queue_five(struct txn_scene *s)
{
    txn_hold(s, PEER_LEAD, UPDATE_COMMIT, NULL);
    txn_begin(s, 0, A, "add a 1");
    for (uint32_t i = 1; i <= 5; i++)
        txn_begin(s, i, C, "add a 1");
}

static void the_waiters_of_a_dead_coordinator_share_one_second(void **state)
{
    struct txn_scene *s = *state;

    queue_five(s);
    txn_restart(s, C);
    assert_string_equal(txn_go_on(s), "done 1");
    txn_begin(s, 6, B, "add a 1");
    cluster_pass(s->c, TXN_FREE_MS);
    assert_string_equal(s->clients[6].text, "done 2");
}

static void the_waiters_of_a_living_coordinator_keep_their_places(void **state)
{
    struct txn_scene *s = *state;

    queue_five(s);
    cluster_pass(s->c, 2ull * TXN_FREE_MS);
    assert_string_equal(txn_go_on(s), "done 1");
    assert_string_equal(txn_await(s, 1), "done 2");
    assert_string_equal(txn_await(s, 5), "done 6");
}

static void transactions_in_a_circle_end_without_any_time_out(void **state)
{
    static const char *const items[] = {"add a 1; add b 1", "add b 1; add c 1", "add c 1; add a 1",
                                        "add b 1; add a 1; get c"};
    struct txn_scene *s = *state;

    s->is_by_hand = true;
    for (uint32_t i = 0; i < CLUSTER_BESIDE_MAX; i++)
        txn_begin(s, i, i % CLUSTER_NODES, items[i % ARRAY_LEN(items)]);
    cluster_pass(s->c, 100);
    for (uint32_t i = 0; i < CLUSTER_BESIDE_MAX; i++)
        assert_memory_equal(s->clients[i].text, "done ", 5);
    assert_string_equal(txn_read(s, C, "a b c"), "6 6 4");
}

static void a_careful_pass_that_waits_long_is_not_barred(void **state)
{
    struct txn_scene *s = *state;

    txn_do(s, A, "put a 0");
    txn_stop_at(s, UPDATE_COMMIT, NULL, "add a 1");
    txn_begin(s, 1, C, "add a 1; add b 1");
    txn_hold(s, PEER_LEAD, UPDATE_TAKE, "b");
    txn_release(s);
    assert_held(s, "a", "1>2");
    strong_begin(s->strong, A, txn_plain(s, "add a 1"));
    cluster_pass(s->c, 2 * TXN_FREE_MS);
    assert_string_equal(txn_decision(s, 1), "-");
    txn_resume(s);
    assert_string_equal(txn_await(s, 1), "done 2 1");
    assert_string_equal(s->c->answer.value, "3");
}

/* With a read for each, the heartbeats of 1,000 keys would keep slow nodes from ever committing. */
static void a_heartbeat_asks_no_replica(void **state)
{
    struct txn_scene *s = *state;

    txn_stop_at(s, UPDATE_COMMIT, NULL, "put a 1; put b 1");
    strong_count(s->strong);
    cluster_pass(s->c, TXN_FREE_MS);
    assert_non_null(strstr(txn_steps(s), "look a, look b"));
    assert_int_equal(s->strong->n_questions, 0);

    txn_begin(s, 1, A, "get a; get b");
    assert_string_equal(txn_go_on(s), "done");
    assert_string_equal(txn_await(s, 1), "done 1 1");
}

static void a_careful_pass_that_is_refused_frees_its_keys(void **state)
{
    struct txn_scene *s = *state;

    txn_do(s, A, "put a 0");
    txn_stop_at(s, UPDATE_COMMIT, NULL, "put b 1");
    txn_begin(s, 1, C, "add a 1; put b 2 absent");
    txn_go_on(s);
    assert_string_equal(txn_await(s, 1), "refused 1");
    assert_held(s, "a", "0");
}

static void a_careful_pass_that_runs_out_of_time_frees_its_keys(void **state)
{
    struct txn_scene *s = *state;

    txn_do(s, A, "put a 0");
    txn_stop_at(s, UPDATE_COMMIT, NULL, "put b 1");
    s->deadline_ms = 300;
    txn_begin(s, 1, C, "add a 1; add b 1");
    txn_await(s, 1);
    assert_true(s->clients[1].error.retryable && s->clients[1].error.code != ERR_UNKNOWN_OUTCOME);
    assert_held(s, "a", "0");
    assert_string_equal(txn_go_on(s), "done");
    assert_held(s, "b", "1");
}

/* ---- reading ------------------------------------------------------------------------------- */

static void a_reader_does_not_see_half_of_a_transaction(void **state)
{
    struct txn_scene *s = *state;

    txn_stop_at(s, UPDATE_APPLY, "b", "put a 1; put b 1");
    assert_held(s, "a", "1");
    txn_begin(s, 1, A, "get a; get b");
    assert_string_equal(s->clients[1].text, "");
    txn_resume(s);
    assert_string_equal(txn_await(s, 1), "done 1 1");
    assert_string_equal(txn_decision(s, 1), "-");
}

static void a_reader_sees_two_writes_in_their_order(void **state)
{
    struct txn_scene *s = *state;

    txn_stop_at(s, UPDATE_COMMIT, NULL, "put b 1");
    txn_begin(s, 1, A, "get a; get b");
    txn_do(s, A, "put a 1");
    txn_go_on(s);
    assert_string_equal(txn_await(s, 1), "done 1 1");
}

static void a_reader_is_done_although_its_keys_never_rest(void **state)
{
    struct txn_scene *s = *state;
    uint32_t n_messages = 0;

    txn_do(s, A, "add a 1");
    s->is_by_hand = true;
    txn_begin(s, 0, C, "get a; get b");
    for (s->c->beside[1].done = true; !s->c->beside[0].done; n_messages++) {
        if (s->c->beside[1].done)
            send_plain(s, 1, A, "add a 1");
        assert_true(cluster_deliver(s->c) && n_messages < 1000);
    }
    assert_memory_equal(s->clients[0].text, "done ", 5);
    cluster_settle(s->c);
    assert_null(strchr(txn_held(s, "a"), '>'));
}

static void a_reader_that_has_waited_long_makes_its_second_pass_careful(void **state)
{
    struct txn_scene *s = *state;

    txn_stop_at(s, UPDATE_COMMIT, NULL, "put b 1");
    s->deadline_ms = 2000;
    txn_begin(s, 1, A, "get a; get b");
    txn_do(s, A, "put a 1");
    cluster_pass(s->c, 300);
    txn_go_on(s);
    assert_string_equal(txn_await(s, 1), "done 1 1");
    assert_int_equal(strong_stats_of(s->strong, A).n_txn_careful, 1);
}

/* ---- plain requests ------------------------------------------------------------------------ */

static void plain_requests_wait_for_the_end_of_a_transaction(void **state)
{
    struct txn_scene *s = *state;

    txn_do(s, A, "put a 1");
    txn_stop_at(s, UPDATE_COMMIT, NULL, "add a 1");
    send_plain(s, 1, A, "add a 10");
    send_plain(s, 2, A, "put a 0 =1");
    send_plain(s, 3, A, "put a 50");
    send_plain(s, 4, B, "get a");
    cluster_pass(s->c, 500);
    for (uint32_t i = 1; i <= 4; i++)
        assert_false(s->c->beside[i].done);
    assert_string_equal(txn_go_on(s), "done 2");
    assert_string_equal(s->c->beside[1].value, "12");
    assert_true(s->c->beside[2].done && !s->c->beside[2].applied);
    assert_string_equal(s->c->beside[4].value, "50");
    assert_held(s, "a", "50");
}

static void a_waiter_whose_time_ends_has_written_nothing(void **state)
{
    struct txn_scene *s = *state;

    txn_stop_at(s, UPDATE_COMMIT, NULL, "add a 1");
    s->deadline_ms = 200;
    assert_int_equal(strong_ask(s->strong, B, txn_plain(s, "add a 10")).error, ERR_DEADLINE);
    assert_string_equal(txn_go_on(s), "done 1");
    assert_held(s, "a", "1");
}

static void batches_before_and_behind_a_step_leave_it_its_own_round(void **state)
{
    struct txn_scene *s = *state;

    txn_do(s, A, "add a 0");
    strong_hold(s->strong, PEER_PUT, A, ANY);
    for (uint32_t i = 1; i <= 3; i++)
        send_plain(s, i, A, "add a 1");
    txn_begin(s, 0, A, "add a 100");
    for (uint32_t i = 4; i <= 6; i++)
        send_plain(s, i, A, "add a 1");
    assert_string_equal(txn_go_on(s), "done 103");
    assert_string_equal(s->c->beside[3].value, "3");
    assert_string_equal(s->c->beside[6].value, "106");
    assert_int_equal(strong_stats_of(s->strong, A).n_batched, 3);
    assert_held(s, "a", "106");
}

/* One add is done, and the batch of three more loses these messages. Then B leads the key. */
static void open_a_batch_under_an_intent(struct txn_scene *s, enum wire_peer_type lost,
                                         const char *items)
{
    txn_do(s, A, "add a 0");
    strong_hold(s->strong, PEER_PUT_REPLY, ANY, A);
    for (uint32_t i = 1; i <= 4; i++)
        send_plain(s, i, A, "add a 1");
    cluster_settle(s->c);
    txn_mend(s);
    txn_deliver_last(s);
    assert_true(s->c->beside[1].done);
    strong_lose(s->strong, lost, ANY, ANY);
    txn_release(s);
    txn_mend(s);
    cluster_tell_link(s->c, C, A, false);
    cluster_tell_link(s->c, B, A, false);
    txn_stop_at(s, UPDATE_COMMIT, NULL, items);
    cluster_tell_links(s->c, A, true);
}

static void an_open_batch_that_was_not_chosen_is_not_counted_twice(void **state)
{
    struct txn_scene *s = *state;
    uint32_t n_done = 1;
    char sum[8];

    open_a_batch_under_an_intent(s, PEER_PUT, "add a 100");
    cluster_pass(s->c, 500);
    assert_string_equal(txn_go_on(s), "done 101");
    for (uint32_t i = 2; i <= 4; i++) {
        txn_await(s, i);
        n_done += !s->c->beside[i].error;
    }
    snprintf(sum, sizeof sum, "%u", 100 + n_done);
    assert_string_equal(txn_read(s, C, "a"), sum);
}

static void an_open_batch_is_found_when_the_intent_is_undone(void **state)
{
    struct txn_scene *s = *state;

    open_a_batch_under_an_intent(s, PEER_PUT_REPLY, "add a 100");
    txn_silence(s);
    cluster_pass(s->c, 2 * TXN_FREE_MS);
    assert_string_equal(s->c->beside[4].value, "4");
    assert_string_equal(txn_go_on(s), "TERM");
    assert_string_equal(txn_read(s, C, "a"), "4");
}

static struct cluster_answer repeat_under_an_intent(struct txn_scene *s, bool commits)
{
    struct wire_request add = txn_plain(s, "add a 1");

    add.attempt = (struct wire_attempt){.id = 77, .mark = strong_now(s->strong)};
    strong_do(s->strong, A, add);
    cluster_pass(s->c, 20);
    txn_stop_at(s, UPDATE_COMMIT, NULL, "add a 100");
    add.attempt.doubt_first = add.attempt.doubt_last = add.attempt.mark;
    add.attempt.mark = strong_now(s->strong) + version_hlc_from_ms(100); /* above the new term */
    txn_silence(s);
    strong_begin(s->strong, A, add);
    assert_false(s->c->answer.done);
    if (commits)
        txn_resume(s);
    cluster_await_answer(s->c);
    return s->c->answer;
}

static void a_repeat_finds_its_write_when_the_intent_is_undone(void **state)
{
    struct txn_scene *s = *state;

    assert_string_equal(repeat_under_an_intent(s, false).value, "1");
    assert_held(s, "a", "1");
}

static void a_repeat_is_not_done_again_when_the_intent_is_committed(void **state)
{
    struct txn_scene *s = *state;

    assert_int_equal(repeat_under_an_intent(s, true).error, ERR_UNKNOWN_OUTCOME);
    assert_held(s, "a", "101");
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        TXN_TEST(a_read_key_that_is_written_between_the_rounds_is_read_again),
        TXN_TEST(the_same_value_under_a_new_version_is_a_change),
        TXN_TEST(a_blind_put_over_an_intent_makes_the_transaction_begin_again),
        TXN_TEST(the_intent_of_another_in_the_place_of_ours_is_a_change),
        TXN_TEST(a_blind_put_after_the_second_look_is_the_later_write),
        cmocka_unit_test(a_put_that_is_deleted_and_purged_is_a_change),
        cmocka_unit_test(a_put_that_is_purged_before_a_split_is_a_change),
        TXN_TEST(a_split_between_the_rounds_is_no_change),
        TXN_TEST(an_intent_that_is_dropped_before_the_second_look_is_taken_again),
        TXN_TEST(an_absent_key_in_a_new_area_is_a_change),
        TXN_TEST(two_that_each_check_the_key_of_the_other_are_not_both_done),
        TXN_TEST(a_careful_pass_takes_all_keys_in_their_order),
        TXN_TEST(a_key_that_a_careful_pass_only_reads_keeps_its_version),
        TXN_TEST(waiters_get_the_key_in_the_order_of_their_arrival),
        TXN_TEST(the_waiters_of_a_dead_coordinator_share_one_second),
        TXN_TEST(the_waiters_of_a_living_coordinator_keep_their_places),
        TXN_TEST(transactions_in_a_circle_end_without_any_time_out),
        TXN_TEST(a_careful_pass_that_waits_long_is_not_barred),
        TXN_TEST(a_heartbeat_asks_no_replica),
        TXN_TEST(a_careful_pass_that_is_refused_frees_its_keys),
        TXN_TEST(a_careful_pass_that_runs_out_of_time_frees_its_keys),
        TXN_TEST(a_reader_does_not_see_half_of_a_transaction),
        TXN_TEST(a_reader_sees_two_writes_in_their_order),
        TXN_TEST(a_reader_is_done_although_its_keys_never_rest),
        TXN_TEST(a_reader_that_has_waited_long_makes_its_second_pass_careful),
        TXN_TEST(plain_requests_wait_for_the_end_of_a_transaction),
        TXN_TEST(a_waiter_whose_time_ends_has_written_nothing),
        TXN_TEST(batches_before_and_behind_a_step_leave_it_its_own_round),
        TXN_TEST(an_open_batch_that_was_not_chosen_is_not_counted_twice),
        TXN_TEST(an_open_batch_is_found_when_the_intent_is_undone),
        TXN_TEST(a_repeat_finds_its_write_when_the_intent_is_undone),
        TXN_TEST(a_repeat_is_not_done_again_when_the_intent_is_committed),
    };

    return cmocka_run_group_tests_name("txn_conflicts", tests, NULL, NULL);
}
