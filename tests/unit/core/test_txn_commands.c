/* test_txn_commands: transactions whose writes follow from commands of Redis (X9). */
#include "tests/unit/core/txn_scene.h"

#define RENAME "run a; run b | RENAME a b"

static void a_value_goes_from_key_to_key(void **state)
{
    struct txn_scene *s = *state;

    assert_string_equal(txn_ask(s, C, "put a 5 ttl=90000; put b 7"), "done");
    uint64_t moment = txn_record(s, A, txn_key(s, "a")).expires_ms;

    txn_count(s);
    assert_string_equal(txn_ask(s, C, RENAME), "done +OK");
    assert_string_equal(txn_steps(s),
                        "take a, take b, amend a, amend b, commit, apply a, apply b, close");
    assert_held(s, "a", "x");
    assert_held(s, "b", "5");
    assert_true(moment > 0 && txn_record(s, A, txn_key(s, "b")).expires_ms == moment);
}

static void a_hash_keeps_its_type_and_an_error_stops_no_other_command(void **state)
{
    struct txn_scene *s = *state;

    assert_string_equal(txn_ask(s, C, "run a; run b | HSET a f v; RENAME a b; INCRBY a x; INCR a"),
                        "done :1 +OK -ERR value is not an integer or out of range :1");
    assert_int_equal(txn_record(s, C, txn_key(s, "b")).type, TYPE_HASH);
    assert_string_equal(txn_ask(s, C, "get a; get b | GET a; HGET b f"), "done $1 1 $1 v");
}

static void commands_that_change_nothing_commit_nothing(void **state)
{
    struct txn_scene *s = *state;

    assert_string_equal(txn_ask(s, C, "put b 7"), "done");
    assert_string_equal(txn_ask(s, C, RENAME), "done -ERR no such key");
    assert_string_equal(txn_decision(s, 0), "-");
    assert_held(s, "b", "7");
}

static void a_condition_refuses_all_commands(void **state)
{
    struct txn_scene *s = *state;

    assert_string_equal(txn_ask(s, C, "run a; check b present | INCR a"), "refused 1");
    assert_string_equal(txn_read(s, B, "a"), "-");
}

static void a_key_that_is_only_read_is_looked_at_again(void **state)
{
    struct txn_scene *s = *state;

    txn_stop_at(s, UPDATE_TAKE, "a", "run a; get b | INCR a; GET b");
    txn_do(s, A, "put b 9");
    assert_string_equal(txn_go_on(s), "done :1 $1 9");
}

/* The intent is undone, the key is written, and a late copy of the TAKE holds it again. */
static void another_intent_of_the_pass_is_not_amended(void **state)
{
    struct txn_scene *s = *state;
    struct cluster_message take;

    txn_stop_at(s, UPDATE_TAKE, "a", "run a; run c | INCR a; INCR c");
    take = s->c->held[s->c->n_held - 1];
    blob_ref(take.bytes);
    txn_mend(s);
    txn_hold(s, PEER_LEAD, UPDATE_AMEND, "a");
    txn_release(s);
    txn_silence(s);
    txn_do(s, A, "add a 10");
    s->c->held[s->c->n_held++] = take;
    txn_deliver_last(s);
    cluster_settle(s->c);
    assert_held(s, "a", "10>");
    txn_mend(s);
    txn_hold(s, PEER_LEAD, UPDATE_UNDO, "a");
    txn_release(s);
    assert_held(s, "a", "10>");
    txn_resume(s);
    txn_await(s, 0);
}

static void an_amend_that_comes_twice_writes_once(void **state)
{
    struct txn_scene *s = *state;

    txn_stop_at(s, UPDATE_AMEND, "a", "run a; run b | INCR a; INCR b");
    txn_double(s);
    assert_string_equal(txn_go_on(s), "done :1 :1");
    assert_string_equal(txn_read(s, B, "a b"), "1 1");
}

static void too_much_is_refused_and_frees_the_keys(void **state)
{
    struct txn_scene *s = *state;

    assert_string_equal(txn_ask(s, C, "run a; run b | SETRANGE a 5000000 x; SETRANGE b 5000000 x"),
                        "VALUE_TOO_LARGE");
    assert_string_equal(txn_ask(s, C, "run a; run b | SETRANGE a 8388607 x; INCR b"),
                        "VALUE_TOO_LARGE");
    assert_string_equal(txn_ask(s, C, "run a; get b | INCR a; INCR b"), "BAD_REQUEST");
    assert_string_equal(txn_ask(s, C, "run a; run a | INCR a"), "BAD_REQUEST");
    assert_held(s, "a", "x");
    assert_string_equal(txn_read(s, B, "a b"), "- -");
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        TXN_TEST(a_value_goes_from_key_to_key),
        TXN_TEST(a_hash_keeps_its_type_and_an_error_stops_no_other_command),
        TXN_TEST(commands_that_change_nothing_commit_nothing),
        TXN_TEST(a_condition_refuses_all_commands),
        TXN_TEST(a_key_that_is_only_read_is_looked_at_again),
        TXN_TEST(another_intent_of_the_pass_is_not_amended),
        TXN_TEST(an_amend_that_comes_twice_writes_once),
        TXN_TEST(too_much_is_refused_and_frees_the_keys),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
