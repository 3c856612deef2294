/* test_cutover_pause: what workers refuse while a bucket is paused or retired, and when they have
 * reached the pause. The bucket of the keys a, b and c is switched to that of d. */
#include "tests/unit/core/txn_scene.h"

#include "server/core/ring/bucket_cutover.h"

/* Makes the next ring, and gives it to nobody. order LIST: all members have reached the last. */
static void next_ring(struct txn_scene *s, enum wire_bucket_order order, uint32_t from, uint32_t to)
{
    struct wire_bucket_request asked = {.order = order, .bucket.id = from, .copy = to};
    struct wire_ring next = *ring_wire(s->c->ring);
    struct arena arena;

    arena_init(&arena, WIRE_ARENA_BUDGET_RING);
    next.epoch++;
    assert_int_equal(order == BUCKET_LIST ? cutover_end_wait(&next, next.epoch, &arena)
                                          : cutover_change(&next, &asked, 1, &arena),
                     0);
    cluster_set_ring(s->c, &next);
    arena_deinit(&arena);
}

static void step(struct txn_scene *s, enum wire_bucket_order order)
{
    next_ring(s, order, s->strong->bucket, s->other);
    txn_publish(s);
}

static void switch_over(struct txn_scene *s)
{
    step(s, BUCKET_PAUSE);
    step(s, BUCKET_SWITCH);
    step(s, BUCKET_LIST);
}

static int error_of(struct txn_scene *s, uint32_t node, struct wire_request req)
{
    cluster_request(s->c, node, &req);
    cluster_await_answer(s->c);
    return s->c->answer.error;
}

static int ask(struct txn_scene *s, uint32_t node, const char *item)
{
    return error_of(s, node, txn_plain(s, item));
}

static bool has_reached(const struct txn_scene *s, uint32_t node)
{
    return worker_reached_epoch(s->c->workers[node]) == ring_epoch(s->c->ring);
}

static void a_paused_bucket_is_read_but_not_written(void **state)
{
    struct txn_scene *s = *state;

    txn_do(s, A, "put a 1");
    step(s, BUCKET_PAUSE);
    assert_int_equal(ask(s, A, "put a 2"), ERR_NOT_YET);
    assert_true(s->c->answer.retryable);
    assert_int_equal(ask(s, C, "del a"), ERR_NOT_YET);
    assert_int_equal(ask(s, C, "add a 1"), ERR_NOT_YET);
    assert_string_equal(txn_ask(s, C, "put d 1; put a 2"), "NOT_YET item 2");
    assert_string_equal(txn_ask(s, C, "put d 1; check a =1"), "NOT_YET item 2");
    assert_string_equal(txn_ask(s, C, "get a; get d"), "done 1 -");
    assert_string_equal(txn_read(s, C, "a"), "1");
    txn_do(s, C, "put d 1");
    step(s, BUCKET_RESUME);
    txn_do(s, C, "put a 2");
}

static void a_write_under_way_is_finished_before_its_worker_reaches_the_pause(void **state)
{
    struct txn_scene *s = *state;
    struct wire_request put = txn_plain(s, "put a 1");

    txn_hold(s, PEER_LEAD, UPDATE_PUT, "a");
    cluster_request(s->c, C, &put);
    step(s, BUCKET_PAUSE);
    assert_true(has_reached(s, A) && has_reached(s, B) && !has_reached(s, C));
    txn_resume(s);
    cluster_await_answer(s->c);
    assert_true(s->c->answer.error == 0 && has_reached(s, C));
    assert_held(s, "a", "1");
}

static void so_is_a_transaction_that_only_checks_the_bucket(void **state)
{
    struct txn_scene *s = *state;

    txn_stop_at(s, UPDATE_COMMIT, NULL, "put d 1; check b absent");
    step(s, BUCKET_PAUSE);
    assert_false(has_reached(s, C));
    assert_string_equal(txn_go_on(s), "done");
    assert_true(has_reached(s, C));
}

static void a_write_to_another_bucket_delays_no_pause(void **state)
{
    struct txn_scene *s = *state;

    txn_stop_at(s, UPDATE_COMMIT, NULL, "put d 1");
    step(s, BUCKET_PAUSE);
    assert_true(has_reached(s, C));
    assert_string_equal(txn_go_on(s), "done");
}

static void a_read_finishes_a_committed_intent_during_the_pause(void **state)
{
    struct txn_scene *s = *state;

    txn_stop_at(s, UPDATE_APPLY, NULL, "put a 7; put b 8");
    assert_string_equal(s->clients[0].text, "done");
    txn_restart(s, C);
    txn_mend(s);
    step(s, BUCKET_PAUSE);
    assert_string_equal(txn_read(s, B, "a b"), "7 8");
}

static void the_second_wait_outlasts_transactions_that_read_the_old_bucket(void **state)
{
    struct txn_scene *s = *state;

    txn_stop_at(s, UPDATE_LOOK, "a", "get a; get o");
    step(s, BUCKET_PAUSE);
    assert_true(has_reached(s, C));
    step(s, BUCKET_SWITCH);
    assert_false(has_reached(s, C));
    assert_int_equal(ask(s, B, "put d 1"), ERR_NOT_YET);
    assert_int_equal(ask(s, B, "get d"), 0);
    assert_string_equal(txn_go_on(s), "NOT_YET");
    assert_true(has_reached(s, C));
}

/* Pauses the bucket, in which a is 1. Nobody has the next ring, in which the copy takes writes. */
static void switch_unheard(struct txn_scene *s)
{
    txn_do(s, A, "put a 1");
    step(s, BUCKET_PAUSE);
    next_ring(s, BUCKET_SWITCH, s->strong->bucket, s->other);
    next_ring(s, BUCKET_RESUME, s->strong->bucket, s->other);
}

static void publish_but_to_c(struct txn_scene *s)
{
    cluster_publish(s->c, A);
    cluster_publish(s->c, B);
    cluster_settle(s->c);
}

/* A read that only the leader answers. */
static struct wire_request watch_of_a(struct txn_scene *s)
{
    struct wire_request watch = txn_plain(s, "get a");

    watch.is_watch = true;
    return watch;
}

static void a_node_that_has_missed_the_switch_gets_no_quorum_for_the_old_bucket(void **state)
{
    struct txn_scene *s = *state;

    switch_unheard(s);
    publish_but_to_c(s);
    assert_int_equal(ask(s, C, "get a"), ERR_DEADLINE);
    assert_string_equal(txn_ask(s, C, "get a; get b"), "DEADLINE");
    assert_int_not_equal(error_of(s, C, watch_of_a(s)), 0);
    assert_int_equal(ask(s, C, "get o"), 0);
}

static void its_read_ends_when_it_hears_of_the_switch(void **state)
{
    struct txn_scene *s = *state;
    struct wire_request get;

    switch_unheard(s);
    publish_but_to_c(s);
    get = txn_plain(s, "get a");
    cluster_request(s->c, C, &get);
    txn_publish(s);
    cluster_await_answer(s->c);
    assert_int_equal(s->c->answer.error, ERR_NOT_YET);
    assert_int_equal(ask(s, C, "get a"), ERR_SWITCHED);
}

static void a_leader_that_hears_of_the_switch_ends_the_reads_of_others(void **state)
{
    struct txn_scene *s = *state;

    switch_unheard(s);
    strong_hold(s->strong, PEER_GET, A, ANY);
    strong_begin(s->strong, C, watch_of_a(s));
    publish_but_to_c(s);
    txn_mend(s);
    cluster_release(s->c);
    cluster_await_answer(s->c);
    assert_int_not_equal(s->c->answer.error, 0);
}

static void a_node_that_has_missed_the_switch_takes_no_write_for_the_copy(void **state)
{
    struct txn_scene *s = *state;
    struct wire_request put = txn_plain(s, "put d 1");

    step(s, BUCKET_PAUSE);
    next_ring(s, BUCKET_SWITCH, s->strong->bucket, s->other);
    put.ring_epoch = ring_epoch(s->c->ring);
    assert_int_equal(error_of(s, C, put), ERR_NOT_YET);
}

static void a_retired_id_is_refused_unless_it_is_meant(void **state)
{
    struct txn_scene *s = *state;
    struct wire_request get;

    txn_do(s, A, "put a 1");
    switch_over(s);
    assert_int_equal(ask(s, C, "put a 2"), ERR_SWITCHED);
    assert_true(s->c->answer.limit == s->other && !s->c->answer.retryable);
    assert_string_equal(txn_ask(s, C, "get d; get a"), "SWITCHED item 2");
    txn_do(s, C, "put d 1");
    get = txn_plain(s, "get a");
    get.level = LEVEL_ONE;
    assert_int_equal(error_of(s, A, get), ERR_SWITCHED);
    get.retired = get.key.bucket;
    assert_int_equal(error_of(s, A, get), 0);
    assert_string_equal(s->c->answer.value, "1");

    next_ring(s, BUCKET_PAUSE, s->other, s->strong->bucket);
    next_ring(s, BUCKET_SWITCH, s->other, s->strong->bucket);
    get.retired = 0;
    get.ring_epoch = ring_epoch(s->c->ring);
    assert_int_equal(error_of(s, A, get), ERR_NOT_YET);
    txn_publish(s);
    assert_int_equal(error_of(s, A, get), 0);
    get.retired = get.key.bucket;
    assert_int_equal(error_of(s, A, get), ERR_SWITCHED);
    assert_int_equal(s->c->answer.limit, 0);
}

static int setup_with_batches(void **state)
{
    *state = txn_scene_new(&(struct cluster_options){.batches = true, .never_compares = true});
    return 0;
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        TXN_TEST(a_paused_bucket_is_read_but_not_written),
        TXN_TEST(a_write_under_way_is_finished_before_its_worker_reaches_the_pause),
        TXN_TEST(so_is_a_transaction_that_only_checks_the_bucket),
        TXN_TEST(a_write_to_another_bucket_delays_no_pause),
        TXN_TEST(a_read_finishes_a_committed_intent_during_the_pause),
        TXN_TEST(the_second_wait_outlasts_transactions_that_read_the_old_bucket),
        cmocka_unit_test_setup_teardown(
            a_node_that_has_missed_the_switch_gets_no_quorum_for_the_old_bucket, setup_with_batches,
            txn_scene_teardown),
        TXN_TEST(its_read_ends_when_it_hears_of_the_switch),
        TXN_TEST(a_leader_that_hears_of_the_switch_ends_the_reads_of_others),
        TXN_TEST(a_node_that_has_missed_the_switch_takes_no_write_for_the_copy),
        cmocka_unit_test_setup_teardown(a_retired_id_is_refused_unless_it_is_meant,
                                        setup_with_batches, txn_scene_teardown),
    };

    return cmocka_run_group_tests_name("cutover_pause", tests, NULL, NULL);
}
