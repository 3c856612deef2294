/* test_txn_faults: transactions on dropped buckets, full disks, and busy or stopping workers. */
#include "proto/base/c_string.h"
#include "tests/unit/core/txn_scene.h"

#define BOTH "add a 1; add b 1"

/* ---- nodes that are down ------------------------------------------------------------------- */

static void a_transaction_is_done_while_any_one_node_is_down(void **state)
{
    struct txn_scene *s = *state;

    for (uint32_t node = A; node <= C; node++) {
        cluster_tell_links(s->c, node, false);
        assert_memory_equal(txn_ask(s, (node + 1) % CLUSTER_NODES, BOTH "; get c"), "done ", 5);
        cluster_tell_links(s->c, node, true);
    }
    assert_string_equal(txn_read(s, C, "a b"), "3 3");
}

static void without_a_majority_nothing_is_in_doubt(void **state)
{
    struct txn_scene *s = *state;

    cluster_pass(s->c, 3000);
    cluster_tell_links(s->c, C, false);
    assert_string_equal(txn_ask(s, C, BOTH), "NO_QUORUM");
    assert_string_equal(txn_ask(s, C, "get a; get b"), "NO_QUORUM item 1");
    assert_true(s->clients[0].error.retryable);
}

static void one_replica_is_enough_where_there_is_only_one(void **state)
{
    struct txn_scene *s = txn_scene_new(&(struct cluster_options){.replicas = 1, .batches = true});

    assert_string_equal(txn_ask(s, C, BOTH "; get c"), "done 1 1 -");
    txn_stop_at(s, UPDATE_COMMIT, NULL, BOTH);
    txn_silence(s);
    assert_string_equal(txn_read(s, A, "a b"), "1 1");
    txn_scene_free(s);
}

/* ---- drops --------------------------------------------------------------------------------- */

static void drop_other(struct txn_scene *s)
{
    cluster_order_bucket(s->c, BUCKET_DROP, "other", 0);
    txn_publish(s);
}

static void a_bucket_that_is_dropped_before_the_take_refuses_all(void **state)
{
    struct txn_scene *s = *state;

    txn_stop_at(s, UPDATE_TAKE, NULL, "put a 1; put d 1");
    drop_other(s);
    assert_string_equal(txn_go_on(s), "UNKNOWN_BUCKET item 2");
    assert_held(s, "a", "x");
}

static void a_bucket_that_is_dropped_before_the_commit_counts_as_finished(void **state)
{
    struct txn_scene *s = *state;

    txn_stop_at(s, UPDATE_COMMIT, NULL, "put a 1; put d 1");
    drop_other(s);
    assert_string_equal(txn_go_on(s), "done");
    assert_held(s, "a", "1");
    assert_string_equal(txn_decision(s, 0), "closed");
}

static void an_interval_that_is_dropped_before_the_commit_counts_as_finished(void **state)
{
    struct txn_scene *s = *state;
    struct key key = txn_key(s, "p");

    txn_stop_at(s, UPDATE_COMMIT, NULL, "put a 1; put p 1");
    own_ring_drop(&s->c->ring, ring_locate(s->c->ring, &key).partition);
    txn_publish(s);
    assert_string_equal(txn_go_on(s), "done");
    assert_held(s, "a", "1");
    assert_string_equal(txn_decision(s, 0), "closed");
}

static void a_waiter_at_an_intent_of_a_dropped_bucket_ends(void **state)
{
    struct txn_scene *s = *state;

    txn_stop_at(s, UPDATE_COMMIT, NULL, "put d 1");
    strong_begin(s->strong, B, txn_plain(s, "add d 1"));
    drop_other(s);
    cluster_pass(s->c, TXN_FREE_MS);
    assert_int_equal(s->c->answer.error, ERR_UNKNOWN_BUCKET);
}

static void a_repeat_finds_its_outcome_after_a_drop(void **state)
{
    struct txn_scene *s = *state;

    assert_string_equal(txn_ask(s, C, "put a 1; put d 1"), "done");
    drop_other(s);
    assert_string_equal(txn_repeat(s, 0, C, ""), "done before");
}

/* ---- full disks ---------------------------------------------------------------------------- */

static void fill_disks(struct txn_scene *s, uint32_t n)
{
    for (uint32_t node = 0; node < n; node++) {
        store_mem_set_full(s->c->stores[node], true);
        cluster_tell_full(s->c, node, true);
    }
}

static void full_disks_refuse_a_transaction_that_writes(void **state)
{
    struct txn_scene *s = *state;

    txn_do(s, A, "put a 0");
    for (uint32_t n = 2; n <= CLUSTER_NODES; n++) {
        fill_disks(s, n);
        assert_string_equal(txn_ask(s, C, BOTH), "NO_SPACE item 1");
        assert_string_equal(txn_ask(s, C, "get a; get b"), "done 0 -");
    }
}

static void full_disks_take_a_transaction_that_only_deletes(void **state)
{
    struct txn_scene *s = *state;

    assert_string_equal(txn_ask(s, C, BOTH), "done 1 1");
    fill_disks(s, CLUSTER_NODES);
    assert_string_equal(txn_ask(s, C, "del a; put b 2"), "NO_SPACE item 2");
    assert_string_equal(txn_ask(s, C, "del a; del b =1"), "done");
    assert_string_equal(txn_read(s, C, "a b"), "- -");
}

static void large_old_values_are_taken_one_after_the_other(void **state)
{
    struct txn_scene *s = *state;
    char items[TXN_TEXT_BYTES] = "", put[32];

    for (uint32_t i = 0; i < LIMIT_INFLIGHT_BYTES / (7u << 20) + 1; i++) {
        snprintf(put, sizeof put, "put a%u #%u", i, 7u << 20);
        txn_do(s, A, put);
        c_string_append(items, sizeof items, "%sput a%u 1", i ? "; " : "", i);
    }
    assert_string_equal(txn_ask(s, C, items), "done");
    assert_int_equal(strong_stats_of(s->strong, C).n_txn_careful, 1);
}

static void disks_that_fill_after_the_commit_take_the_rest(void **state)
{
    struct txn_scene *s = *state;

    txn_stop_at(s, UPDATE_APPLY, NULL, BOTH);
    fill_disks(s, CLUSTER_NODES);
    txn_resume(s);
    assert_held(s, "a", "1");
    assert_string_equal(txn_decision(s, 0), "closed");
}

static void full_disks_take_a_bar_and_an_undo(void **state)
{
    struct txn_scene *s = *state;

    txn_do(s, A, "put a 0");
    txn_stop_at(s, UPDATE_COMMIT, NULL, BOTH);
    fill_disks(s, CLUSTER_NODES);
    txn_silence(s);
    assert_string_equal(txn_read(s, A, "a b"), "0 -");
    assert_string_equal(txn_decision(s, 0), "barred");
}

/* ---- busy workers -------------------------------------------------------------------------- */

#define OPS_MAX 32u

static void forget_answer(struct cluster *c, const struct wire_response *res)
{
    c->beside[1].done = false;
}

/* Fills A's table with requests that wait for a1, a2 and a3. The first is c->answer's. */
static void crowd(struct txn_scene *s)
{
    static const char *const items[] = {"add a1 0", "add a2 0", "get a3", "get a2"};

    s->c->on_reply = forget_answer;
    strong_begin(s->strong, A, txn_plain(s, "add a1 10"));
    s->c->beside[1].error = 0;
    for (uint32_t i = 0; i < 2 * OPS_MAX; i++) {
        struct wire_request r = txn_plain(s, items[i % ARRAY_LEN(items)]);

        cluster_request_beside(s->c, A, 1, &r);
        cluster_settle(s->c);
    }
    assert_int_equal(s->c->beside[1].error, ERR_OVERLOADED);
}

static void a_table_full_of_waiters_does_not_keep_the_apply_out(void **state)
{
    struct txn_scene *s = txn_scene_new(&(struct cluster_options){.ops_max = OPS_MAX});

    txn_stop_at(s, UPDATE_COMMIT, NULL, "put a1 1; put a2 1; put a3 1");
    crowd(s);
    txn_resume(s);
    assert_string_equal(s->c->answer.value, "11");
    txn_scene_free(s);
}

static void a_table_full_of_waiters_does_not_keep_the_bar_out(void **state)
{
    struct txn_scene *s = txn_scene_new(&(struct cluster_options){.ops_max = OPS_MAX});

    txn_stop_at(s, UPDATE_COMMIT, NULL, "put a1 1; put a2 1; put a3 1");
    txn_silence(s);
    crowd(s);
    cluster_pass(s->c, 3 * TXN_FREE_MS);
    assert_string_equal(s->c->answer.value, "10");
    txn_scene_free(s);
}

static void a_transaction_with_more_keys_than_operations_leaves_no_key_held(void **state)
{
    struct txn_scene *s = txn_scene_new(&(struct cluster_options){.ops_max = 6});
    const char *text =
        txn_ask(s, C, "put a1 1; put a2 1; put a3 1; put a4 1; put b1 1; put b2 1; put b3 1");

    if (strcmp(text, "done") != 0)
        assert_string_equal(text, "OVERLOADED");
    assert_string_equal(txn_read(s, A, "a1 a4 b3"), text[0] == 'd' ? "1 1 1" : "- - -");
    txn_scene_free(s);
}

/* ---- stopping ------------------------------------------------------------------------------ */

static void stop(struct txn_scene *s, uint32_t node)
{
    cluster_step(s->c, node, &(struct event){.type = EVENT_STOP});
}

static void a_stopping_coordinator_ends_what_it_has_begun(void **state)
{
    struct txn_scene *s = *state;

    txn_stop_at(s, UPDATE_TAKE, NULL, BOTH "; add c 1");
    stop(s, C);
    assert_false(worker_idle(s->c->workers[C]));
    txn_begin(s, 1, C, BOTH);
    assert_string_equal(s->clients[1].text, "SHUTTING_DOWN");
    assert_string_equal(txn_go_on(s), "done 1 1 1");
    assert_true(worker_idle(s->c->workers[C]));
    assert_string_equal(txn_decision(s, 0), "closed closed -");
}

static void a_stopping_leader_frees_the_key_for_its_waiters(void **state)
{
    struct txn_scene *s = *state;

    txn_stop_at(s, UPDATE_COMMIT, NULL, BOTH);
    strong_begin(s->strong, A, txn_plain(s, "add a 10"));
    stop(s, A);
    assert_string_equal(txn_go_on(s), "done 1 1");
    cluster_pass(s->c, 100);
    assert_string_equal(s->c->answer.value, "11");
    assert_true(worker_idle(s->c->workers[A]));
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        TXN_TEST(a_transaction_is_done_while_any_one_node_is_down),
        TXN_TEST(without_a_majority_nothing_is_in_doubt),
        cmocka_unit_test(one_replica_is_enough_where_there_is_only_one),
        TXN_TEST(a_bucket_that_is_dropped_before_the_take_refuses_all),
        TXN_TEST(a_bucket_that_is_dropped_before_the_commit_counts_as_finished),
        TXN_TEST(an_interval_that_is_dropped_before_the_commit_counts_as_finished),
        TXN_TEST(a_waiter_at_an_intent_of_a_dropped_bucket_ends),
        TXN_TEST(a_repeat_finds_its_outcome_after_a_drop),
        TXN_TEST(full_disks_refuse_a_transaction_that_writes),
        TXN_TEST(full_disks_take_a_transaction_that_only_deletes),
        TXN_TEST(large_old_values_are_taken_one_after_the_other),
        TXN_TEST(disks_that_fill_after_the_commit_take_the_rest),
        TXN_TEST(full_disks_take_a_bar_and_an_undo),
        cmocka_unit_test(a_table_full_of_waiters_does_not_keep_the_apply_out),
        cmocka_unit_test(a_table_full_of_waiters_does_not_keep_the_bar_out),
        cmocka_unit_test(a_transaction_with_more_keys_than_operations_leaves_no_key_held),
        TXN_TEST(a_stopping_coordinator_ends_what_it_has_begun),
        TXN_TEST(a_stopping_leader_frees_the_key_for_its_waiters),
    };

    return cmocka_run_group_tests_name("txn_faults", tests, NULL, NULL);
}
