/* test_txn_contention: what a busy key costs, who gets it next, and that nobody starves. */
#include "tests/unit/core/txn_scene.h"

#include "proto/level.h"
#include "server/core/txn/txn.h"
#include "server/core/value/admission.h"

#define LEASE_MS 200u
#define OVERTAKES 8u /* as in lock_wait.c */
#define MESSAGES_MAX 4000u

static int setup(void **state)
{
    struct txn_scene *s = *state = txn_scene_new(&(struct cluster_options){0});

    cluster_set_level(s->c, LEVEL_RESERVATIONS);
    txn_publish(s);
    return 0;
}

#define TEST(f) cmocka_unit_test_setup_teardown(f, setup, txn_scene_teardown)

static void send_plain(struct txn_scene *s, uint32_t number, const char *item)
{
    struct wire_request r = txn_plain(s, item);

    cluster_request_beside(s->c, A, number, &r);
    if (!s->is_by_hand)
        cluster_settle(s->c);
}

/* The client's number is its reservation. */
static void send_reserved(struct txn_scene *s, uint32_t client, const char *items,
                          uint32_t lease_ms)
{
    s->reservation = client + 1;
    s->reserve_ms = lease_ms;
    txn_begin(s, client, C, items);
    s->reservation = s->reserve_ms = 0;
}

/* ---- the time for which a key is locked ---------------------------------------------------- */

static void a_waiter_takes_the_key_over_in_the_write_that_applies_the_last_intent(void **state)
{
    struct txn_scene *s = *state;

    txn_stop_at(s, UPDATE_COMMIT, NULL, "add a 1");
    txn_begin(s, 1, C, "add a 10");
    txn_hold(s, PEER_LEAD, UPDATE_APPLY, "a");
    txn_release(s);
    txn_mend(s);
    strong_hold(s->strong, PEER_PUT_REPLY, ANY, A);
    txn_release(s);
    assert_held(s, "a", "1>11");
    assert_string_equal(txn_decision(s, 0), "committed"); /* X6: that write is not chosen yet */
    txn_resume(s);
    assert_string_equal(txn_await(s, 1), "done 11");
    assert_string_equal(txn_decision(s, 0), "closed");
}

static void a_waiter_that_is_refused_leaves_the_last_intent_to_be_applied(void **state)
{
    struct txn_scene *s = *state;

    txn_stop_at(s, UPDATE_COMMIT, NULL, "add a 1");
    txn_begin(s, 1, C, "put a 5 absent");
    txn_go_on(s);
    assert_string_equal(txn_await(s, 1), "refused 0");
    assert_held(s, "a", "1");
}

static void a_late_apply_does_not_commit_a_later_intent(void **state)
{
    struct txn_scene *s = *state;

    txn_stop_at(s, UPDATE_APPLY, "a", "add a 1");
    txn_hold(s, PEER_LEAD, UPDATE_COMMIT, NULL);
    txn_begin(s, 1, C, "add a 10");
    cluster_pass(s->c, TXN_FREE_MS);
    txn_begin(s, 2, C, "add a 100");
    assert_held(s, "a", "1>11");
    txn_release(s);
    assert_held(s, "a", "1>11");
    txn_resume(s);
    assert_string_equal(txn_await(s, 2), "done 111");
}

static void a_conflict_and_the_commit_after_it_need_no_quorum_read(void **state)
{
    struct txn_scene *s = *state;

    txn_stop_at(s, UPDATE_APPLY, "a", "add a 1");
    strong_lose(s->strong, PEER_GET, A, ANY);
    txn_begin(s, 1, C, "add a 1");
    assert_int_equal(strong_stats_of(s->strong, C).n_txn_careful, 1);
    txn_mend(s);
    strong_lose(s->strong, PEER_GET, B, ANY);
    txn_release(s);
    assert_string_equal(s->clients[1].text, "done 2");
}

/* ---- turns --------------------------------------------------------------------------------- */

static void who_holds_a_key_overtakes_transactions_but_no_plain_request(void **state)
{
    struct txn_scene *s = *state;

    txn_stop_at(s, UPDATE_COMMIT, NULL, "add b 1");
    send_plain(s, 1, "add b 10");
    txn_begin(s, 2, C, "add b 100");
    txn_begin(s, 3, C, "add a 1; add b 1000");
    txn_go_on(s);
    assert_string_equal(txn_await(s, 2), "done 1111");
    assert_string_equal(s->clients[3].text, "done 1 1011");
}

static void a_waiter_is_overtaken_only_so_often(void **state)
{
    struct txn_scene *s = *state;
    char text[32];

    txn_stop_at(s, UPDATE_COMMIT, NULL, "add b 0");
    txn_begin(s, 1, C, "add b 0");
    s->is_by_hand = true;
    for (uint32_t n = 0; !s->c->beside[1].done; n++) {
        for (uint32_t i = 2; i < CLUSTER_BESIDE_MAX; i++) {
            snprintf(text, sizeof text, "put a%u 1; add b 1", i);
            if (n == 0 || s->c->beside[i].done)
                txn_begin(s, i, C, text);
        }
        if (n == 0) {
            cluster_settle(s->c);
            txn_count(s); /* so the answer to the held step passes */
            txn_deliver_last(s);
        }
        assert_true(n < MESSAGES_MAX && (cluster_deliver(s->c) || s->c->beside[1].done));
    }
    snprintf(text, sizeof text, "done %u", OVERTAKES);
    assert_string_equal(txn_await(s, 1), text);
}

static void a_blind_put_waits_at_an_intent_that_is_too_large_to_cache(void **state)
{
    struct txn_scene *s = *state;

    txn_stop_at(s, UPDATE_TAKE, "b", "put a #70000; put b 1");
    send_plain(s, 1, "put a small");
    assert_false(s->c->beside[1].done);
    assert_string_equal(txn_go_on(s), "done");
    assert_int_equal(strong_stats_of(s->strong, C).n_txn_careful, 0);
    assert_held(s, "a", "small");
}

/* ---- reservations -------------------------------------------------------------------------- */

/* Delivers messages until client 0 is answered. Meanwhile plain writes and transactions never
 * leave the keys a and b alone. */
static const char *await_in_a_crowd(struct txn_scene *s)
{
    for (uint32_t n = 0; !s->c->beside[0].done; n++) {
        if (s->c->beside[1].done)
            send_plain(s, 1, "put a 7");
        if (s->c->beside[2].done)
            send_plain(s, 2, "add a 1");
        if (s->c->beside[3].done)
            txn_begin(s, 3, B, "add a 1; add b 1");
        assert_true(cluster_deliver(s->c) && n < MESSAGES_MAX);
    }
    return s->clients[0].text;
}

/* One run of transact. */
static const char *read_and_commit(struct txn_scene *s)
{
    txn_begin(s, 0, C, "get a");
    assert_memory_equal(await_in_a_crowd(s), "done ", 5);
    s->version = s->clients[0].results[0].version;
    send_reserved(s, 0, "put a 0 @; add b 1", 0);
    return await_in_a_crowd(s);
}

static void a_run_that_starves_in_a_crowd_commits_with_a_reservation(void **state)
{
    struct txn_scene *s = *state;

    txn_ask(s, C, "put a 0; put b 0");
    s->is_by_hand = true;
    s->c->beside[1].done = s->c->beside[2].done = s->c->beside[3].done = true;
    for (uint32_t i = 0; i < 3; i++) {
        assert_string_equal(read_and_commit(s), "refused 0");
        send_reserved(s, 0, "get a; get b", LEASE_MS);
        assert_string_equal(await_in_a_crowd(s), "reserved");
        assert_memory_equal(read_and_commit(s), "done ", 5);
    }
    assert_int_equal(strong_stats_of(s->strong, C).n_txn_reservations, 3);
}

static void writers_wait_in_their_order_and_readers_do_not(void **state)
{
    struct txn_scene *s = *state;

    txn_do(s, A, "put a 1");
    send_reserved(s, 0, "get a", LEASE_MS);
    send_plain(s, 1, "add a 10");
    txn_begin(s, 2, B, "add a 100");
    send_reserved(s, 3, "get a", LEASE_MS);
    send_plain(s, 4, "put a 0");
    txn_begin(s, 5, B, "get a; get b");
    assert_string_equal(s->clients[5].text, "done 1 -");
    send_reserved(s, 0, "add a 1 =1", 0);
    assert_string_equal(s->clients[0].text, "done 2");
    assert_string_equal(s->clients[2].text, "done 112");
    assert_string_equal(s->clients[3].text, "reserved");
    send_reserved(s, 0, "get a", 0); /* not the present one */
    assert_held(s, "a", "112");
    send_reserved(s, 3, "get a", 0);
    assert_held(s, "a", "0");
}

static void assert_lease_lasts(struct txn_scene *s, uint32_t asked_ms, uint32_t granted_ms)
{
    send_reserved(s, 0, "get a", asked_ms);
    send_plain(s, 1, "put a #70000");
    cluster_pass(s->c, granted_ms - 2 * CLUSTER_TICK_MS);
    assert_false(s->c->beside[1].done);
    cluster_pass(s->c, 4 * CLUSTER_TICK_MS);
    assert_true(s->c->beside[1].done && !s->c->beside[1].error);
}

static void a_reservation_ends_with_its_lease(void **state)
{
    assert_lease_lasts(*state, LEASE_MS, LEASE_MS);
    assert_lease_lasts(*state, UINT32_MAX, TXN_PATIENCE_MS);
}

static void a_write_does_not_overtake_another_at_the_end_of_a_lease(void **state)
{
    struct txn_scene *s = *state;

    send_reserved(s, 0, "get a", LEASE_MS);
    send_plain(s, 1, "put a 1");
    s->c->now_ms += LEASE_MS; /* no timer fires */
    send_plain(s, 2, "put a 2");
    assert_held(s, "a", "2");
}

static void a_write_waits_for_a_queue_of_reservations_no_longer_than_for_one(void **state)
{
    struct txn_scene *s = *state;

    for (uint32_t i = 0; i < 5; i++)
        send_reserved(s, i, "get a", TXN_PATIENCE_MS * 3 / 5);
    send_plain(s, 5, "put a 1");
    txn_begin(s, 6, B, "add a 1");
    cluster_pass(s->c, TXN_PATIENCE_MS + 2 * CLUSTER_TICK_MS);
    assert_false(s->c->beside[5].done); /* the second lease is not cut short */
    cluster_pass(s->c, TXN_PATIENCE_MS / 5 + 2 * CLUSTER_TICK_MS);
    assert_string_equal(s->clients[6].text, "done 2");
    assert_string_equal(s->clients[2].text, "reserved");
    assert_string_equal(s->clients[3].text, "");
}

static void a_client_cannot_keep_a_key_by_repeating_its_reservation(void **state)
{
    struct txn_scene *s = *state;

    send_reserved(s, 0, "get a", TXN_PATIENCE_MS);
    send_plain(s, 1, "put a 1");
    for (uint32_t i = 0; i < 2; i++) {
        cluster_pass(s->c, TXN_PATIENCE_MS * 3 / 5);
        send_reserved(s, 0, "get a", TXN_PATIENCE_MS);
        assert_string_equal(s->clients[0].text, "reserved");
    }
    assert_held(s, "a", "1");
}

static void a_write_passes_a_reservation_that_waits_too_long_for_another_key(void **state)
{
    struct txn_scene *s = *state;

    txn_stop_at(s, UPDATE_COMMIT, NULL, "put b 1");
    send_reserved(s, 1, "get a; get b", LEASE_MS);
    send_plain(s, 2, "put a 1");
    txn_begin(s, 3, B, "add a 1");
    cluster_pass(s->c, 2 * TXN_PATIENCE_MS + LEASE_MS);
    assert_string_equal(s->clients[1].text, "");
    assert_string_equal(s->clients[3].text, "done 2");
}

static void the_first_key_stays_reserved_during_the_wait_for_the_second(void **state)
{
    struct txn_scene *s = *state;

    txn_stop_at(s, UPDATE_COMMIT, NULL, "put b 1");
    send_reserved(s, 1, "get b; get a", LEASE_MS);
    cluster_pass(s->c, TXN_FREE_MS);
    send_plain(s, 2, "put a 1");
    cluster_pass(s->c, TXN_FREE_MS);
    txn_go_on(s);
    assert_string_equal(s->clients[1].text, "reserved");
    assert_false(s->c->beside[2].done);
    send_reserved(s, 1, "get b; get a", 0);
    assert_held(s, "a", "1");
    send_plain(s, 2, "put b 2");
    assert_held(s, "b", "2");
}

static void a_reservation_that_fails_releases_its_keys(void **state)
{
    struct txn_scene *s = *state;

    txn_stop_at(s, UPDATE_COMMIT, NULL, "put b 1");
    s->deadline_ms = 300;
    send_reserved(s, 1, "get a; get b", LEASE_MS);
    assert_memory_equal(txn_await(s, 1), "DEADLINE", 8);
    send_plain(s, 2, "put a 1");
    assert_held(s, "a", "1");
}

static void the_reservations_of_a_dead_coordinator_share_one_second(void **state)
{
    struct txn_scene *s = *state;

    for (uint32_t i = 0; i < 5; i++)
        send_reserved(s, i, "get a", TXN_PATIENCE_MS);
    txn_restart(s, C);
    send_plain(s, 6, "put a 1");
    cluster_pass(s->c, TXN_FREE_MS);
    assert_true(s->c->beside[6].done && !s->c->beside[6].error);
}

static void a_check_without_a_condition_is_left_out_of_a_reservation(void **state)
{
    struct txn_scene *s = *state;

    send_reserved(s, 0, "check a; get b; check c", LEASE_MS);
    assert_string_equal(s->clients[0].text, "reserved");
    send_plain(s, 1, "put a 1");
    send_plain(s, 2, "put b 1");
    send_plain(s, 3, "put c 1");
    assert_string_equal(txn_read(s, B, "a b c"), "1 - 1");
}

/* ---- a worker with few operations ---------------------------------------------------------- */

#define OPS_MAX 32u
#define WAITING_MAX (admission_share(OPS_MAX) / 4)
#define CROWD 7u /* the client number that many requests share */

static void (*scene_on_reply)(struct cluster *c, const struct wire_response *res);

static void allow_more_answers(struct cluster *c, const struct wire_response *res)
{
    c->beside[CROWD].done = false;
    scene_on_reply(c, res);
}

static int setup_small(void **state)
{
    struct txn_scene *s = *state = txn_scene_new(&(struct cluster_options){.ops_max = OPS_MAX});

    scene_on_reply = s->c->on_reply;
    s->c->on_reply = allow_more_answers;
    cluster_set_level(s->c, LEVEL_RESERVATIONS);
    txn_publish(s);
    return 0;
}

#define SMALL_TEST(f) cmocka_unit_test_setup_teardown(f, setup_small, txn_scene_teardown)

/* Sends n reservations. Returns how many were not answered at once. */
static uint32_t count_waiting(struct txn_scene *s, uint32_t node, const char *items, uint32_t n)
{
    uint32_t n_waiting = 0;

    for (uint32_t i = 0; i < n; i++) {
        s->reservation = 1000 * (node + 1) + i;
        s->reserve_ms = 1;
        txn_begin(s, CROWD, node, items);
        n_waiting += !s->c->beside[CROWD].done;
        if (s->c->beside[CROWD].done)
            assert_string_equal(s->clients[CROWD].text, "reserved");
    }
    s->reservation = s->reserve_ms = 0;
    return n_waiting;
}

static void waiting_reservations_leave_room_at_their_coordinator(void **state)
{
    struct txn_scene *s = *state;

    send_reserved(s, 0, "get a", LEASE_MS);
    send_reserved(s, 1, "get b", LEASE_MS);
    assert_int_equal(count_waiting(s, C, "get a", OPS_MAX), WAITING_MAX);
    assert_int_equal(count_waiting(s, C, "get b", OPS_MAX), 0);
    txn_begin(s, 2, C, "add c 1");
    assert_string_equal(txn_await(s, 2), "done 1");
}

static void waiting_reservations_leave_room_at_their_leader(void **state)
{
    struct txn_scene *s = *state;

    send_reserved(s, 0, "get a1", LEASE_MS);
    send_reserved(s, 1, "get a2", LEASE_MS);
    assert_int_equal(count_waiting(s, C, "get a1", OPS_MAX), WAITING_MAX);
    assert_int_equal(count_waiting(s, B, "get a2", OPS_MAX), 0);
    assert_int_equal(count_waiting(s, A, "get a2", OPS_MAX), 0);
    send_plain(s, 2, "put a3 1");
    assert_held(s, "a3", "1");
}

static void reservations_give_their_room_back_however_they_end(void **state)
{
    struct txn_scene *s = *state;

    send_reserved(s, 0, "get a", TXN_PATIENCE_MS);
    s->deadline_ms = LEASE_MS;
    assert_int_equal(count_waiting(s, A, "get a", OPS_MAX), WAITING_MAX);
    cluster_pass(s->c, 2 * LEASE_MS); /* they time out */
    s->deadline_ms = 0;
    assert_int_equal(count_waiting(s, C, "get a", OPS_MAX), WAITING_MAX);
    cluster_pass(s->c, TXN_FREE_MS); /* they get their turns */
    send_reserved(s, 0, "get a", TXN_PATIENCE_MS);
    assert_int_equal(count_waiting(s, C, "get a", OPS_MAX), WAITING_MAX);
    txn_restart(s, A); /* they go to another leader */
    cluster_pass(s->c, TXN_FREE_MS);
    send_reserved(s, 0, "get b", TXN_PATIENCE_MS);
    assert_int_equal(count_waiting(s, C, "get b", OPS_MAX), WAITING_MAX);
}

static void a_full_queue_takes_the_commit_that_it_waits_for(void **state)
{
    struct txn_scene *s = *state;

    send_reserved(s, 0, "get a", LEASE_MS);
    for (uint32_t i = 0; i < OPS_MAX; i++)
        send_plain(s, CROWD, "add a 10");
    assert_int_equal(s->c->beside[CROWD].error, ERR_OVERLOADED);
    send_reserved(s, 2, "add a 1", 0);
    assert_memory_equal(s->clients[2].text, "OVERLOADED", 10);
    send_reserved(s, 3, "get a", LEASE_MS);
    assert_string_equal(s->clients[3].text, "reserved");
    send_reserved(s, 0, "add a 1", 0);
    assert_string_equal(s->clients[0].text, "done 1");
}

static void level_5_refuses_a_reservation(void **state)
{
    struct txn_scene *s = *state;

    send_reserved(s, 0, "get a", LEASE_MS);
    assert_string_equal(s->clients[0].text, "LEVEL_LOW");
    send_reserved(s, 0, "add a 1", 0);
    assert_string_equal(txn_await(s, 0), "done 1");
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        TXN_TEST(a_waiter_takes_the_key_over_in_the_write_that_applies_the_last_intent),
        TXN_TEST(a_waiter_that_is_refused_leaves_the_last_intent_to_be_applied),
        TXN_TEST(a_late_apply_does_not_commit_a_later_intent),
        TXN_TEST(a_conflict_and_the_commit_after_it_need_no_quorum_read),
        TXN_TEST(who_holds_a_key_overtakes_transactions_but_no_plain_request),
        TXN_TEST(a_waiter_is_overtaken_only_so_often),
        TXN_TEST(a_blind_put_waits_at_an_intent_that_is_too_large_to_cache),
        TEST(a_run_that_starves_in_a_crowd_commits_with_a_reservation),
        TEST(writers_wait_in_their_order_and_readers_do_not),
        TEST(a_reservation_ends_with_its_lease),
        TEST(a_write_does_not_overtake_another_at_the_end_of_a_lease),
        TEST(a_write_waits_for_a_queue_of_reservations_no_longer_than_for_one),
        TEST(a_client_cannot_keep_a_key_by_repeating_its_reservation),
        TEST(a_write_passes_a_reservation_that_waits_too_long_for_another_key),
        TEST(the_first_key_stays_reserved_during_the_wait_for_the_second),
        TEST(a_reservation_that_fails_releases_its_keys),
        TEST(the_reservations_of_a_dead_coordinator_share_one_second),
        TEST(a_check_without_a_condition_is_left_out_of_a_reservation),
        SMALL_TEST(waiting_reservations_leave_room_at_their_coordinator),
        SMALL_TEST(waiting_reservations_leave_room_at_their_leader),
        SMALL_TEST(reservations_give_their_room_back_however_they_end),
        SMALL_TEST(a_full_queue_takes_the_commit_that_it_waits_for),
        TXN_TEST(level_5_refuses_a_reservation),
    };

    return cmocka_run_group_tests_name("txn_contention", tests, NULL, NULL);
}
