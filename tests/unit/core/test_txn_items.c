/* test_txn_items: what a transaction does and costs when nothing is in its way. */
#include "proto/level.h"
#include "tests/unit/core/txn_scene.h"

#define TRANSFER "add a -30 >=30; add b 30"

/* n items on all kinds of keys: "put a0 1; put b1 1; ..." for "put" and "1". */
static const char *many(const char *verb, const char *rest, uint32_t n)
{
    static char text[32 * LIMIT_TXN_ITEMS];

    text[0] = 0;
    for (uint32_t i = 0; i < n; i++)
        test_note(text, sizeof text, "%s%s %c%u %s", i ? ";" : "", verb, "abcdop"[i % 6], i, rest);
    return text;
}

/* ---- kinds and conditions ------------------------------------------------------------------ */

static void a_transfer_changes_both_keys_through_any_node(void **state)
{
    struct txn_scene *s = *state;

    txn_do(s, A, "put a 100");
    assert_string_equal(txn_ask(s, A, TRANSFER), "done 70 30");
    assert_string_equal(txn_ask(s, B, TRANSFER), "done 40 60");
    assert_string_equal(txn_ask(s, C, TRANSFER), "done 10 90");
    assert_held(s, "a", "10");
    assert_held(s, "b", "90");
    assert_string_equal(txn_decision(s, 0), "closed");
}

static void a_refused_transfer_changes_nothing(void **state)
{
    struct txn_scene *s = *state;
    struct version a = txn_do(s, A, "put a 29").version, b = txn_do(s, A, "put b 1").version;

    assert_string_equal(txn_ask(s, C, "add b 30; add a -30 >=30"), "refused 1");
    assert_true(s->clients[0].n_results == 1 && s->clients[0].results[0].existed);
    assert_int_equal(version_compare(s->clients[0].results[0].version, a), 0);
    assert_held(s, "a", "29");
    assert_held(s, "b", "1");
    assert_int_equal(version_compare(txn_do(s, C, "get b").version, b), 0);
    assert_string_equal(txn_decision(s, 0), "-");
}

static void each_kind_is_done_exactly_if_its_condition_holds(void **state)
{
    static const struct {
        const char *item, *answer, *after;
    } kinds[] = {{"put a 1", "done", "1"},   {"del a", "done", "-"},
                 {"add a 2", "done 9", "9"}, {"expire a 9000", "done", "7"},
                 {"persist a", "done", "7"}, {"get a", "done 7", "7"},
                 {"check a", "done", "7"}};
    static const char *const conditions[] = {"present", "absent", "=7", "=8",
                                             ">=7",     ">=8",    "@",  "@"};
    struct txn_scene *s = *state;

    for (size_t k = 0; k < ARRAY_LEN(kinds); k++)
        for (size_t c = 0; c < ARRAY_LEN(conditions); c++) {
            bool holds = c % 2 == 0;
            char items[64];

            txn_do(s, B, "put b old");
            s->version = txn_do(s, A, "put a 7").version;
            s->version.hlc -= !holds;
            snprintf(items, sizeof items, "put b new; %s %s", kinds[k].item, conditions[c]);
            assert_string_equal(txn_ask(s, C, items), holds ? kinds[k].answer : "refused 1");
            assert_string_equal(txn_read(s, C, "a"), holds ? kinds[k].after : "7");
            assert_held(s, "b", holds ? "new" : "old");
        }
}

static void an_absent_key_can_be_read_checked_and_deleted_but_gets_no_life(void **state)
{
    struct txn_scene *s = *state;

    assert_string_equal(txn_ask(s, C, "get a; check a2 absent; del a3; check a4 >=0; put b 1"),
                        "done -");
    assert_true(s->clients[0].results[2].done && !s->clients[0].results[2].existed);
    assert_string_equal(txn_ask(s, C, "put b 2; expire a 1000"), "refused 1");
    assert_string_equal(txn_ask(s, C, "put b 2; check a present"), "refused 1");
    assert_false(s->clients[0].results[0].existed);
    assert_string_equal(txn_read(s, C, "a a3 b"), "- - 1");
}

static void a_lone_delete_of_nothing_is_done(void **state)
{
    struct txn_scene *s = *state;

    assert_string_equal(txn_ask(s, C, "del a"), "done");
}

static void items_of_one_key_apply_in_order(void **state)
{
    static const char *const rows[][3] = {
        {"get a; add a 1; get a; add a 1", "done 7 8 8 9", "9"},
        {"put a 1; put b 0; put a 2 =1 old; get a", "done 1 2", "2"},
        {"del a old; get a; add a 5; check a =5", "done 7 - 5", "5"},
        {"put a 1; del a; get a", "done -", "-"},
        {"add a 1; add a -1", "done 8 7", "7"},
        {"add a -4 >=4; add a -4 >=4", "refused 1", "7"},
        {"del a; expire a 1000", "refused 1", "7"},
        {"put a 1; put a 2 absent", "refused 1", "7"},
        {"check a @; put a 1", "done", "1"},
        {"put a 7; check a @", "refused 1", "7"},
        {"put a text; add a 1", "NOT_NUMBER item 2", "7"},
    };
    struct txn_scene *s = *state;

    for (size_t i = 0; i < ARRAY_LEN(rows); i++) {
        s->version = txn_do(s, A, "put a 7").version;
        assert_string_equal(txn_ask(s, C, rows[i][0]), rows[i][1]);
        assert_string_equal(txn_read(s, C, "a"), rows[i][2]);
    }
}

static void a_value_of_an_earlier_item_has_no_version_to_check(void **state)
{
    struct txn_scene *s = *state;

    s->version = (struct version){0};
    assert_string_equal(txn_ask(s, C, "put a 1; check a @"), "refused 1");
}

static void the_first_item_that_fails_is_named(void **state)
{
    struct txn_scene *s = *state;

    assert_string_equal(txn_ask(s, C, "put a 1; check b present; check a =2"), "refused 1");
    assert_string_equal(txn_ask(s, C, "put b 1; check a present; check b =2"), "refused 1");
}

static void a_result_has_the_version_that_a_get_shows(void **state)
{
    struct txn_scene *s = *state;
    struct version old = txn_do(s, A, "put a 7").version, made;

    assert_string_equal(txn_ask(s, C, "get a; put a 8; get a"), "done 7 8");
    made = txn_do(s, C, "get a").version;
    assert_true(made.hlc > old.hlc);
    assert_int_equal(version_compare(s->clients[0].results[0].version, old), 0);
    assert_int_equal(version_compare(s->clients[0].results[1].version, made), 0);
    assert_int_equal(version_compare(s->clients[0].results[2].version, made), 0);
}

static void a_value_that_is_no_number_is_an_error_of_its_item(void **state)
{
    struct txn_scene *s = *state;

    txn_do(s, A, "put a text");
    txn_do(s, A, "put a2 9223372036854775807");
    assert_string_equal(txn_ask(s, C, "put b 1; add a 1"), "NOT_NUMBER item 2");
    assert_string_equal(txn_ask(s, C, "get b; check a >=0"), "NOT_NUMBER item 2");
    assert_string_equal(txn_ask(s, C, "add a2 1; put b 1"), "OVERFLOW item 1");
    assert_string_equal(txn_read(s, C, "a b"), "text -");
}

static void at_least_holds_in_a_lone_update_that_is_handed_on(void **state)
{
    struct txn_scene *s = *state;

    txn_do(s, A, "put a 5");
    assert_false(txn_do(s, C, "add a -6 >=6").applied);
    assert_true(txn_do(s, C, "add a -6 >=-1").applied);
    assert_false(txn_do(s, C, "add a -6 >=0").applied);
    assert_held(s, "a", "-1");
}

static void a_key_that_cannot_be_taken_is_refused_before_any_step(void **state)
{
    struct txn_scene *s = *state;

    assert_string_equal(txn_ask(s, C, "put a 1; get w"), "NOT_STRONG item 2");
    s->other = 999;
    assert_string_equal(txn_ask(s, C, "put a 1; get d"), "UNKNOWN_BUCKET item 2");
    s->other = BUCKET_DECISIONS;
    assert_string_equal(txn_ask(s, C, "put a 1; put d 1"), "UNKNOWN_BUCKET item 2");
    assert_string_equal(txn_steps(s), "");
}

static void a_closed_interval_refuses_a_write(void **state)
{
    struct txn_scene *s = *state;
    struct key key = txn_key(s, "o");

    own_ring_drop(&s->c->ring, ring_locate(s->c->ring, &key).partition);
    txn_publish(s);
    assert_string_equal(txn_ask(s, C, "put a 1; put o 1"), "REFUSED item 2");
    assert_string_equal(txn_read(s, C, "a"), "-");
}

/* ---- limits -------------------------------------------------------------------------------- */

static void allow_large(struct txn_scene *s)
{
    cluster_set_level(s->c, LEVEL_LARGE_TXN);
    txn_publish(s);
}

static void the_most_items_are_done_and_read(void **state)
{
    struct txn_scene *s = *state;

    assert_string_equal(txn_ask(s, C, many("put", "1", LIMIT_TXN_SMALL_ITEMS)), "done");
    assert_string_equal(txn_ask(s, C, many("put", "1", LIMIT_TXN_SMALL_ITEMS + 1)), "LEVEL_LOW");
    allow_large(s);
    assert_string_equal(txn_ask(s, C, many("put", "1", LIMIT_TXN_ITEMS)), "done");
    assert_string_equal(txn_decision(s, 0), "closed");
    assert_string_equal(txn_ask(s, A, many("check", "=1", LIMIT_TXN_ITEMS)), "done");
    assert_int_equal(s->clients[0].n_results, LIMIT_TXN_ITEMS);
    txn_do(s, A, "put d999 2");
    assert_string_equal(txn_ask(s, B, many("del", "=1", LIMIT_TXN_ITEMS)), "refused 999");
    assert_held(s, "a0", "1");
}

static void a_round_needs_no_more_operations_than_a_wave_has_steps(void **state)
{
    struct txn_scene *s = txn_scene_new(&(struct cluster_options){.ops_max = 256});

    allow_large(s);
    assert_string_equal(txn_ask(s, C, many("check", "absent", LIMIT_TXN_ITEMS)), "done");
    assert_int_equal(strong_stats_of(s->strong, C).n_txn_careful, 0);
    txn_scene_free(s);
}

static void large_transactions_that_hold_many_keys_delay_only_their_like(void **state)
{
    struct txn_scene *s = txn_scene_new(&(struct cluster_options){.ops_max = 512});
    char items[16 * LIMIT_TXN_SMALL_ITEMS] = "";

    allow_large(s);
    txn_hold(s, PEER_LEAD, UPDATE_COMMIT, NULL);
    txn_begin(s, 0, C, many("put", "1", 256));
    cluster_pass(s->c, 100);
    txn_mend(s);
    for (uint32_t i = 0; i <= LIMIT_TXN_SMALL_ITEMS; i++)
        test_note(items, sizeof items, "%sput ay%u 2", i ? ";" : "", i);
    txn_begin(s, 1, C, items);
    txn_begin(s, 2, C, "put ax 2; put bx 2");
    assert_string_equal(txn_await(s, 2), "done");
    cluster_pass(s->c, 100);
    assert_held(s, "ay0", "-");
    assert_string_equal(txn_go_on(s), "done");
    assert_string_equal(txn_await(s, 1), "done");
    txn_scene_free(s);
}

static void the_most_bytes_are_written_and_read_but_no_more(void **state)
{
    struct txn_scene *s = *state;

    assert_string_equal(txn_ask(s, C, "put a #2097152; put b #2097152"), "done");
    assert_string_equal(txn_ask(s, C, "get a; get b"), "done #2097152 #2097152");
    assert_string_equal(txn_ask(s, C, "put c 1; get a; get b; get c"), "VALUE_TOO_LARGE item 4");
    assert_string_equal(txn_ask(s, C, "get a; get a; get a"), "VALUE_TOO_LARGE item 3");
    assert_string_equal(txn_read(s, C, "c"), "-");
}

static void the_largest_value_can_be_checked_but_not_held(void **state)
{
    struct txn_scene *s = *state;

    txn_do(s, A, "put a #8388608");
    assert_string_equal(txn_ask(s, C, "check a present; put b 1"), "done");
    assert_string_equal(txn_ask(s, C, "put b 2; del a"), "VALUE_TOO_LARGE item 2");
    assert_string_equal(txn_ask(s, C, "put b 2; get a"), "VALUE_TOO_LARGE item 2");
    assert_held(s, "a", "#8388608");
    assert_held(s, "b", "1");
}

/* ---- cost ---------------------------------------------------------------------------------- */

/* Leaders have their terms, and know a and b. */
static void warm_up(struct txn_scene *s)
{
    txn_do(s, A, "put a 100");
    for (uint32_t i = 0; i < 8 * LIMIT_PARTITIONS_MIN; i++)
        assert_string_equal(txn_ask(s, C, "put a 100; put b 0; put b2 0"), "done");
    txn_count(s);
}

static void two_written_keys_cost_six_writes(void **state)
{
    struct txn_scene *s = *state;

    warm_up(s);
    assert_string_equal(txn_ask(s, C, TRANSFER), "done 70 30");
    assert_string_equal(txn_steps(s), "take a, take b, commit, apply a, apply b, close");
    assert_string_equal(strong_cost(s->strong), "lead 6 question 2 get 2 put 12");
    assert_int_equal(s->c->n_syncs[C], 6);
}

static void the_answer_does_not_wait_for_the_intents_to_go(void **state)
{
    struct txn_scene *s = *state;

    warm_up(s);
    txn_hold(s, PEER_LEAD, UPDATE_APPLY, NULL);
    txn_begin(s, 0, C, TRANSFER);
    assert_string_equal(s->clients[0].text, "done 70 30");
    assert_held(s, "a", "100>70");
    assert_string_equal(txn_decision(s, 0), "committed");
    assert_int_equal(s->c->n_syncs[C], 3);
}

static void a_key_that_is_only_read_is_not_written(void **state)
{
    struct txn_scene *s = *state;

    warm_up(s);
    assert_string_equal(txn_ask(s, C, "put a 1; get b; check b2 present"), "done 0");
    assert_string_equal(txn_steps(s), "take a, commit, apply a, close");
}

static void reading_costs_two_gets_for_each_key(void **state)
{
    struct txn_scene *s = *state;

    warm_up(s);
    assert_string_equal(txn_ask(s, C, "get a; get b"), "done 100 0");
    assert_string_equal(strong_cost(s->strong), "get 4");
    assert_int_equal(s->c->n_syncs[A] + s->c->n_syncs[B] + s->c->n_syncs[C], 0);
}

static void a_plain_write_costs_no_more_after_a_transaction(void **state)
{
    struct txn_scene *s = *state;

    warm_up(s);
    txn_do(s, A, "add a 1");
    assert_string_equal(strong_cost(s->strong), "put 2");
}

/* ---- expiry -------------------------------------------------------------------------------- */

static void a_value_that_has_expired_before_is_absent(void **state)
{
    struct txn_scene *s = *state;

    txn_do(s, A, "put a 5 ttl=100");
    txn_do(s, A, "put b 5 ttl=100");
    cluster_pass(s->c, 200);
    assert_string_equal(txn_ask(s, C, "add a 1 absent; get b"), "done 1 -");
    assert_int_equal(txn_do(s, C, "get a").expires_ms, 0);
    assert_held(s, "b", "x");
}

static void an_expired_value_does_not_come_back_with_an_undo(void **state)
{
    struct txn_scene *s = *state;

    txn_do(s, A, "put a 5 ttl=100");
    cluster_pass(s->c, 200);
    assert_string_equal(txn_ask(s, C, "put a 1 absent; check b present"), "refused 1");
    assert_string_equal(txn_read(s, C, "a"), "-");
}

static void a_new_life_counts_from_the_take(void **state)
{
    struct txn_scene *s = *state;
    uint64_t expires_ms = s->c->wall_ms + 600;

    txn_hold(s, PEER_LEAD, UPDATE_COMMIT, NULL);
    txn_begin(s, 0, C, "put a 1 ttl=600; put b 1");
    cluster_pass(s->c, 400);
    txn_resume(s);
    assert_string_equal(txn_await(s, 0), "done");
    assert_int_equal(s->clients[0].results[0].expires_ms, expires_ms);
    assert_int_equal(txn_do(s, C, "get a").expires_ms, expires_ms);
    cluster_pass(s->c, 400);
    assert_string_equal(txn_read(s, C, "a b"), "- 1");
}

static void a_renewal_saves_a_value_whose_time_ends_while_it_is_held(void **state)
{
    struct txn_scene *s = *state;

    txn_do(s, A, "put a 5 ttl=100");
    txn_hold(s, PEER_LEAD, UPDATE_COMMIT, NULL);
    txn_begin(s, 0, C, "persist a; put b 1");
    cluster_pass(s->c, 400);
    strong_begin(s->strong, B, txn_plain(s, "get a"));
    txn_resume(s);
    assert_string_equal(txn_await(s, 0), "done");
    assert_true(s->c->answer.found && s->c->answer.expires_ms == 0);
}

static void an_undo_and_an_add_keep_the_old_life(void **state)
{
    struct txn_scene *s = *state;
    uint64_t expires_ms = txn_do(s, A, "put a 5 ttl=9000").expires_ms;

    assert_string_equal(txn_ask(s, C, "persist a; check b present"), "refused 1");
    assert_int_equal(txn_do(s, C, "get a").expires_ms, expires_ms);
    assert_string_equal(txn_ask(s, C, "add a 1; put a 2 keep; get a"), "done 6 2");
    assert_int_equal(s->clients[0].results[2].ttl_ms, 9000);
    assert_int_equal(txn_do(s, C, "get a").expires_ms, expires_ms);
}

static void a_bucket_gives_its_life_to_a_new_value(void **state)
{
    struct txn_scene *s = *state;

    cluster_order_bucket(s->c, BUCKET_SET, "other", 5000);
    txn_publish(s);
    assert_string_equal(txn_ask(s, C, "put d 1; put a 1"), "done");
    assert_int_equal(s->clients[0].results[0].ttl_ms, 5000);
    assert_int_equal(txn_do(s, C, "get d").ttl_ms, 5000);
    assert_int_equal(txn_do(s, C, "get a").ttl_ms, 0);
}

static void a_lock_that_expires_between_the_rounds_guards_nothing(void **state)
{
    struct txn_scene *s = *state;

    txn_do(s, A, "put a mine ttl=100");
    txn_hold(s, PEER_LEAD, UPDATE_TAKE, "b");
    txn_begin(s, 0, C, "check a =mine; put b 1");
    cluster_pass(s->c, 200);
    txn_resume(s);
    assert_string_equal(txn_await(s, 0), "refused 0");
    assert_string_equal(txn_read(s, C, "b"), "-");
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        TXN_TEST(a_transfer_changes_both_keys_through_any_node),
        TXN_TEST(a_refused_transfer_changes_nothing),
        TXN_TEST(each_kind_is_done_exactly_if_its_condition_holds),
        TXN_TEST(an_absent_key_can_be_read_checked_and_deleted_but_gets_no_life),
        TXN_TEST(a_lone_delete_of_nothing_is_done),
        TXN_TEST(items_of_one_key_apply_in_order),
        TXN_TEST(a_value_of_an_earlier_item_has_no_version_to_check),
        TXN_TEST(the_first_item_that_fails_is_named),
        TXN_TEST(a_result_has_the_version_that_a_get_shows),
        TXN_TEST(a_value_that_is_no_number_is_an_error_of_its_item),
        TXN_TEST(at_least_holds_in_a_lone_update_that_is_handed_on),
        TXN_TEST(a_key_that_cannot_be_taken_is_refused_before_any_step),
        TXN_TEST(a_closed_interval_refuses_a_write),
        TXN_TEST(the_most_items_are_done_and_read),
        cmocka_unit_test(a_round_needs_no_more_operations_than_a_wave_has_steps),
        cmocka_unit_test(large_transactions_that_hold_many_keys_delay_only_their_like),
        TXN_TEST(the_most_bytes_are_written_and_read_but_no_more),
        TXN_TEST(the_largest_value_can_be_checked_but_not_held),
        TXN_TEST(two_written_keys_cost_six_writes),
        TXN_TEST(the_answer_does_not_wait_for_the_intents_to_go),
        TXN_TEST(a_key_that_is_only_read_is_not_written),
        TXN_TEST(reading_costs_two_gets_for_each_key),
        TXN_TEST(a_plain_write_costs_no_more_after_a_transaction),
        TXN_TEST(a_value_that_has_expired_before_is_absent),
        TXN_TEST(an_expired_value_does_not_come_back_with_an_undo),
        TXN_TEST(a_new_life_counts_from_the_take),
        TXN_TEST(a_renewal_saves_a_value_whose_time_ends_while_it_is_held),
        TXN_TEST(an_undo_and_an_add_keep_the_old_life),
        TXN_TEST(a_bucket_gives_its_life_to_a_new_value),
        TXN_TEST(a_lock_that_expires_between_the_rounds_guards_nothing),
    };

    return cmocka_run_group_tests_name("txn_items", tests, NULL, NULL);
}
