/* test_txn_forward: transactions within one partition, and the steps that share another's sync. */
#include "proto/level.h"
#include "server/core/txn/forward.h"
#include "tests/unit/core/txn_scene.h"

static int begin(void **state)
{
    struct txn_scene *s = txn_scene_new(NULL);

    cluster_set_level(s->c, LEVEL_FORWARDED_TXN);
    txn_publish(s);
    s->decider = A;
    assert_string_equal(txn_ask(s, A, "put a 10; put a2 20"), "done");
    cluster_pass(s->c, 100);
    txn_count(s);
    *state = s;
    return 0;
}

static uint64_t n_forwarded(const struct txn_scene *s)
{
    return strong_stats_of(s->strong, C).n_txn_forwarded;
}

static void the_leader_coordinates_a_transaction_of_its_partition(void **state)
{
    struct txn_scene *s = *state;

    assert_string_equal(txn_ask(s, C, "add a -3; add a2 3; get a3; put a4 x ttl=9000"),
                        "done 7 23 -");
    assert_int_equal(s->c->n_sent[PEER_LEAD], 1);
    assert_int_equal(strong_stats_of(s->strong, C).n_txn_committed, 0);
    assert_true(s->clients[0].results[0].existed && !s->clients[0].results[2].existed);
    assert_int_equal(s->clients[0].results[3].ttl_ms, 9000);
    assert_int_equal(
        version_compare(s->clients[0].results[0].version, txn_do(s, B, "get a").version), 0);
    assert_string_equal(txn_read(s, B, "a a2 a4"), "7 23 x");
}

static void refusals_and_errors_come_back_as_they_are(void **state)
{
    struct txn_scene *s = *state;

    assert_string_equal(txn_ask(s, C, "add a 1; add a2 -30 >=30"), "refused 1");
    assert_string_equal(txn_ask(s, C, "put a3 text; add a3 1; put a 0"), "NOT_NUMBER item 2");
    assert_int_equal(n_forwarded(s), 2);
    assert_string_equal(txn_read(s, B, "a a2 a3"), "10 20 -");
}

static void others_stay_with_their_front(void **state)
{
    struct txn_scene *s = *state;

    assert_string_equal(txn_ask(s, C, "add a 1; add b 1"), "done 11 1");
    assert_string_equal(txn_ask(s, C, "get a; get a2"), "done 11 20");
    assert_string_equal(txn_ask(s, C, "add a 1; add a 1"), "done 12 13");
    assert_int_equal(n_forwarded(s), 0);
}

static void nothing_is_forwarded_below_level_7(void **state)
{
    struct txn_scene *s = txn_scene_new(NULL);

    assert_string_equal(txn_ask(s, C, "add a 1; add a2 1"), "done 1 1");
    assert_int_equal(n_forwarded(s), 0);
    txn_scene_free(s);
}

static void a_lost_response_is_an_unknown_outcome_that_a_retry_resolves(void **state)
{
    struct txn_scene *s = *state;

    txn_lose(s, PEER_LEAD_REPLY, UPDATE_TXN, NULL);
    assert_string_equal(txn_ask(s, C, "add a 1; add a2 1"), "UNKNOWN_OUTCOME");
    assert_true(s->clients[0].error.retryable);
    assert_int_equal(s->c->n_sent[PEER_LEAD], 1);
    txn_mend(s);
    assert_string_equal(txn_repeat(s, 0, C, "add a 1; add a2 1"), "done before");
    assert_string_equal(txn_read(s, B, "a a2"), "11 21");
}

static void a_late_request_cannot_commit_after_its_retry(void **state)
{
    struct txn_scene *s = *state;

    txn_hold(s, PEER_LEAD, UPDATE_TXN, NULL);
    assert_string_equal(txn_ask(s, C, "add a 1; add a2 1"), "UNKNOWN_OUTCOME");
    assert_string_equal(txn_repeat(s, 0, C, ""), "not done");
    txn_resume(s);
    cluster_pass(s->c, TXN_FREE_MS);
    assert_string_equal(txn_read(s, B, "a a2"), "10 20");
}

static void the_front_coordinates_when_it_is_the_next_leader(void **state)
{
    struct txn_scene *s = *state;
    uint64_t n_committed = strong_stats_of(s->strong, A).n_txn_committed;

    s->decider = C;
    for (uint32_t node = B; node <= C; node++)
        cluster_step(s->c, node,
                     &(struct event){.type = EVENT_NODE_SEEN, .u.node_seen = {A, MEMBER_SUSPECT}});
    assert_string_equal(txn_ask(s, B, "add a 1; add a2 1"), "done 11 21");
    assert_string_equal(txn_ask(s, C, "add a 1; add a2 1"), "done 12 22");
    assert_int_equal(strong_stats_of(s->strong, A).n_txn_committed, n_committed);
}

static void a_request_that_is_cut_short_is_malformed(void **state)
{
    static const struct wire_txn_item put = {.value = {(const uint8_t *)"v", 1}};
    uint8_t bytes[128] = {[WIRE_ID_BYTES + 9] = 1, [WIRE_ID_BYTES + 18] = 1};
    size_t len = (size_t)(txn_items_write(&put, 0, bytes + WIRE_ID_BYTES + 23) - bytes);

    for (size_t n = 0; n <= len + 1; n++) {
        struct wire_txn_request read;
        struct wire_txn_item *items = forward_read_request(slice_of(bytes, n), &read);

        assert_int_equal(items != NULL, n == len);
        free(items);
    }
    bytes[WIRE_ID_BYTES + 21] = UINT8_MAX; /* a sort key that is longer than the request */
    assert_null(forward_read_request(slice_of(bytes, len), &(struct wire_txn_request){0}));
}

/* ---- steps that linger --------------------------------------------------------------------- */

/* A's worker is busy with another transaction, whose step is held. No time passes. */
static void commit_on_a_busy_worker(struct txn_scene *s)
{
    txn_hold(s, PEER_LEAD, UPDATE_TAKE, "b");
    txn_begin(s, 1, A, "add b 1");
    txn_begin(s, 0, A, "add a 1");
    assert_string_equal(s->clients[0].text, "done 11");
    assert_held(s, "a", "10>11");
}

static void apply_and_close_each_go_with_the_next_write(void **state)
{
    struct txn_scene *s = *state;

    commit_on_a_busy_worker(s);
    txn_do(s, A, "put a3 1");
    assert_held(s, "a", "11");
    assert_string_equal(txn_decision(s, 0), "committed");
    txn_do(s, A, "put a3 2");
    assert_string_equal(txn_decision(s, 0), "closed");
}

static void without_a_write_they_wait_only_a_moment(void **state)
{
    struct txn_scene *s = *state;

    commit_on_a_busy_worker(s);
    cluster_pass(s->c, 2 * CLUSTER_TICK_MS);
    assert_string_equal(txn_decision(s, 0), "closed");
}

static void a_request_for_the_key_ends_the_wait_at_once(void **state)
{
    struct txn_scene *s = *state;

    commit_on_a_busy_worker(s);
    strong_begin(s->strong, C, txn_plain(s, "get a"));
    assert_true(s->c->answer.done);
    assert_string_equal(s->c->answer.value, "11");
}

static void on_a_quiet_worker_nothing_waits(void **state)
{
    struct txn_scene *s = *state;

    txn_begin(s, 0, A, "add a 1; add a2 1");
    assert_string_equal(txn_decision(s, 0), "closed");
}

#define TEST(f) cmocka_unit_test_setup_teardown(f, begin, txn_scene_teardown)

int main(void)
{
    const struct CMUnitTest tests[] = {
        TEST(the_leader_coordinates_a_transaction_of_its_partition),
        TEST(refusals_and_errors_come_back_as_they_are),
        TEST(others_stay_with_their_front),
        cmocka_unit_test(nothing_is_forwarded_below_level_7),
        TEST(a_lost_response_is_an_unknown_outcome_that_a_retry_resolves),
        TEST(a_late_request_cannot_commit_after_its_retry),
        TEST(the_front_coordinates_when_it_is_the_next_leader),
        cmocka_unit_test(a_request_that_is_cut_short_is_malformed),
        TEST(apply_and_close_each_go_with_the_next_write),
        TEST(without_a_write_they_wait_only_a_moment),
        TEST(a_request_for_the_key_ends_the_wait_at_once),
        TEST(on_a_quiet_worker_nothing_waits),
    };

    return cmocka_run_group_tests_name("txn_forward", tests, NULL, NULL);
}
