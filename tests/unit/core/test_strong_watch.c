/* test_strong_watch: a WATCH, and the condition IF_UNCHANGED that goes with it (T17).
 *
 * The key is a, which A leads. Each look tries the condition on an update and in a transaction.
 */
#include "tests/unit/core/txn_scene.h"

#define AGE_MS 5000u

static struct wire_request watch_of(struct txn_scene *s)
{
    return (struct wire_request){.op = OP_GET, .key = txn_key(s, "a"), .is_watch = true};
}

static struct txn_scene *watch(struct txn_scene *s, uint32_t node)
{
    s->version = strong_do(s->strong, node, watch_of(s)).version;
    return s;
}

/* Asks through B. An update that holds is a delete of nothing, or it gives the key a new origin. */
static bool is_unchanged(struct txn_scene *s)
{
    bool holds = strcmp(txn_ask(s, B, "check a watched"), "done") == 0;

    assert_int_equal(txn_do(s, B, "del a watched").applied, holds);
    return holds;
}

static void a_value_is_unchanged_until_it_is_written_even_alike(void **state)
{
    struct txn_scene *s = *state;

    txn_do(s, A, "put a 1");
    watch(s, C);
    assert_true(s->c->answer.found);
    assert_string_equal(s->c->answer.value, "");
    assert_string_equal(txn_ask(s, C, "check a watched"), "done");
    txn_do(s, A, "put a 1");
    assert_false(is_unchanged(s));
    watch(s, A);
    txn_do(s, A, "del a");
    assert_false(is_unchanged(s));
}

static void an_absent_key_that_was_set_and_deleted_has_changed(void **state)
{
    struct txn_scene *s = watch(*state, C);

    assert_false(s->c->answer.found);
    assert_true(is_unchanged(s));
    txn_do(s, A, "put a 1");
    assert_false(is_unchanged(s));
    txn_do(s, A, "del a");
    assert_false(is_unchanged(s));
    assert_true(is_unchanged(watch(s, A)));
    assert_string_equal(txn_ask(s, C, "put a 1; del a"), "done");
    assert_false(is_unchanged(s));
}

static void a_value_that_expires_has_changed_but_not_if_it_had_expired(void **state)
{
    struct txn_scene *s = *state;

    txn_do(s, A, "put a 1 ttl=500");
    watch(s, C);
    cluster_pass(s->c, 600);
    assert_false(is_unchanged(s));
    txn_do(s, A, "put a 1 ttl=500");
    cluster_pass(s->c, 600);
    assert_true(is_unchanged(watch(s, C)));
    txn_do(s, A, "put a 1 ttl=500");
    cluster_pass(s->c, 600);
    assert_false(is_unchanged(s));
}

static void another_watch_and_an_undone_intent_are_no_change(void **state)
{
    struct txn_scene *s = *state;

    for (int i = 0; i < 2; i++) {
        struct version first = watch(s, C)->version;
        struct state before = txn_record(s, A, txn_key(s, "a"));

        cluster_pass(s->c, 1000);
        watch(s, B);
        assert_string_equal(txn_ask(s, C, "put a 2; check b present"), "refused 1");
        assert_true(txn_record(s, A, txn_key(s, "a")).version.actor > before.version.actor);
        s->version = first;
        assert_true(is_unchanged(s));
        txn_do(s, A, "put a 1");
    }
}

static void a_watch_waits_for_the_transaction_that_holds_its_key(void **state)
{
    struct txn_scene *s = *state;
    struct wire_request r = watch_of(s);

    txn_stop_at(s, UPDATE_COMMIT, NULL, "put a 1");
    strong_begin(s->strong, A, r);
    assert_false(s->c->answer.done);
    assert_string_equal(txn_go_on(s), "done");
    cluster_await_answer(s->c);
    assert_true(s->c->answer.found);
    s->version = s->c->answer.version;
    assert_true(is_unchanged(s));
}

static void a_new_leader_is_no_change_and_its_writes_are_whatever_its_clock_says(void **state)
{
    struct txn_scene *s = *state;

    s->c->ahead_ms[A] = 400;
    watch(s, A);
    cluster_tell_links(s->c, A, false);
    assert_true(is_unchanged(s));
    txn_do(s, B, "put a 1");
    txn_do(s, B, "del a");
    assert_false(is_unchanged(s));
}

/* Without the WATCH's own write, the put would come up, and expire with its old origin. */
static void a_write_on_a_minority_cannot_come_up_behind_a_watch(void **state)
{
    struct txn_scene *s = *state;

    txn_do(s, A, "put a 0");
    txn_do(s, A, "del a");
    strong_strand(s->strong, A, txn_plain(s, "put a 1"));
    cluster_tell_links(s->c, A, false);
    watch(s, B);
    cluster_tell_links(s->c, A, true);
    cluster_tell_links(s->c, C, false);
    assert_string_equal(txn_read(s, A, "a"), "-");
}

static void watches_share_a_write_and_a_value_needs_none(void **state)
{
    struct txn_scene *s = watch(*state, A);

    txn_count(s);
    watch(s, A);
    assert_string_equal(strong_cost(s->strong), "question 2");
    txn_do(s, A, "put a 1");
    cluster_pass(s->c, 1000);
    txn_count(s);
    watch(s, A);
    assert_string_equal(strong_cost(s->strong), "question 2");
}

static void a_full_disk_takes_a_watch(void **state)
{
    struct txn_scene *s = *state;

    for (uint32_t node = 0; node < CLUSTER_NODES; node++)
        store_mem_set_full(s->c->stores[node], true);
    assert_true(is_unchanged(watch(s, A)));
}

static void no_version_fits_nothing(void **state)
{
    assert_false(is_unchanged(*state));
}

static void a_floor_that_rises_is_no_change_and_hides_none(void **state)
{
    struct txn_scene *s = txn_scene_new(&(struct cluster_options){.purge_age_ms = AGE_MS});
    struct purge_floor opened, closed;
    struct key key = txn_key(s, "a");

    (void)state;
    txn_do(s, A, "put a2 1");
    txn_do(s, A, "del a2");
    cluster_pass(s->c, AGE_MS);
    watch(s, C);
    s->c->options.purge_age_ms = 0; /* the round begins at once */
    txn_purge(s, txn_key(s, "a2"));
    worker_floors(s->c->workers[A], ring_locate(s->c->ring, &key).partition, &opened, &closed);
    assert_true(closed.hlc > 0);
    assert_true(is_unchanged(s));

    s->c->options.purge_age_ms = AGE_MS;
    txn_do(s, A, "put a 1");
    txn_do(s, A, "del a");
    txn_purge(s, key);
    for (uint32_t node = 0; node < CLUSTER_NODES; node++)
        txn_restart(s, node);
    assert_false(is_unchanged(s));
    assert_true(is_unchanged(watch(s, C)));
    txn_scene_free(s);
}

/* The WATCH of a user who may only read. */
static struct txn_scene *watch_by_check(struct txn_scene *s)
{
    s->version = (struct version){0};
    assert_string_equal(txn_ask(s, C, "check a watched"), "refused 0");
    s->version = s->clients[0].results[0].version;
    return s;
}

static void a_failed_check_is_a_watch_that_writes_nothing(void **state)
{
    struct txn_scene *s = watch_by_check(*state);

    assert_string_equal(txn_held(s, "a"), "-");
    assert_true(is_unchanged(s));
    for (int i = 0; i < 2; i++) { /* without a record, then with a tombstone */
        txn_do(s, A, "put a 1");
        assert_false(is_unchanged(s));
        txn_do(s, A, "del a");
        assert_false(is_unchanged(s));
        assert_true(is_unchanged(watch_by_check(s)));
    }
    txn_do(s, A, "put a 1");
    assert_string_equal(txn_ask(watch_by_check(s), C, "check a watched"), "done");
    txn_do(s, A, "put a 1");
    assert_false(is_unchanged(s));
}

static void a_purge_hides_no_write_from_a_failed_check(void **state)
{
    struct txn_scene *s =
        watch_by_check(txn_scene_new(&(struct cluster_options){.purge_age_ms = AGE_MS}));

    (void)state;
    txn_do(s, A, "put a 1");
    txn_do(s, A, "del a");
    txn_purge(s, txn_key(s, "a"));
    for (uint32_t node = 0; node < CLUSTER_NODES; node++)
        txn_restart(s, node);
    assert_false(is_unchanged(s));
    assert_true(is_unchanged(watch_by_check(s)));
    assert_string_equal(txn_held(s, "a"), "-");
    txn_scene_free(s);
}

static void a_watch_does_not_go_the_short_way(void **state)
{
    struct txn_scene *s = txn_scene_new(&(struct cluster_options){.batches = true});
    struct wire_request r = watch_of(s);

    (void)state;
    r.level = LEVEL_ONE;
    s->version = strong_do(s->strong, A, r).version;
    assert_true(is_unchanged(s));
    txn_scene_free(s);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        TXN_TEST(a_value_is_unchanged_until_it_is_written_even_alike),
        TXN_TEST(an_absent_key_that_was_set_and_deleted_has_changed),
        TXN_TEST(a_value_that_expires_has_changed_but_not_if_it_had_expired),
        TXN_TEST(another_watch_and_an_undone_intent_are_no_change),
        TXN_TEST(a_watch_waits_for_the_transaction_that_holds_its_key),
        TXN_TEST(a_new_leader_is_no_change_and_its_writes_are_whatever_its_clock_says),
        TXN_TEST(a_write_on_a_minority_cannot_come_up_behind_a_watch),
        TXN_TEST(watches_share_a_write_and_a_value_needs_none),
        TXN_TEST(a_full_disk_takes_a_watch),
        TXN_TEST(no_version_fits_nothing),
        cmocka_unit_test(a_floor_that_rises_is_no_change_and_hides_none),
        TXN_TEST(a_failed_check_is_a_watch_that_writes_nothing),
        cmocka_unit_test(a_purge_hides_no_write_from_a_failed_check),
        cmocka_unit_test(a_watch_does_not_go_the_short_way),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
