/* test_txn_stored_results: a transaction whose last key gets the results of the others (X9). */
#include "proto/wire/stored_results.h"
#include "tests/unit/core/txn_scene.h"

#define RESULTS "put b9 #0 ttl=90000"

static struct txn_scene *storing(void **state)
{
    struct txn_scene *s = *state;

    s->stores_results = true;
    return s;
}

/* The results record as B has it, until the next call. */
static struct slice stored_bytes(struct txn_scene *s)
{
    static uint8_t bytes[256];
    struct state state;

    txn_do(s, A, "get b9");
    cluster_pass(s->c, 10 * CLUSTER_TICK_MS);
    state = cluster_state(s->c, B, txn_key(s, "b9"));
    assert_true(state.kind == STATE_STRONG && !state.intent && state.value.len <= sizeof(bytes));
    if (state.value.len > 0)
        memcpy(bytes, state.value.data, state.value.len);
    s->c->stores[B]->ops->read_end(s->c->stores[B], 0);
    return slice_of(bytes, state.value.len);
}

static struct stored_result stored(struct txn_scene *s, uint32_t index)
{
    struct stored_result entry = {0};
    struct slice rest = stored_bytes(s);

    do
        assert_true(stored_result_take(&rest, &entry));
    while (entry.index != index);
    return entry;
}

static void assert_value(struct txn_scene *s, uint32_t index, const char *value)
{
    assert_true(slice_equal(stored(s, index).value, slice_str(value)));
}

static void the_results_commit_with_the_writes_in_the_same_rounds(void **state)
{
    struct txn_scene *s = storing(state);
    struct wire_update_result told;
    struct stored_result entry;

    txn_do(s, A, "put a 5");
    txn_count(s);
    assert_string_equal(txn_ask(s, C, "put b x; add a 2; " RESULTS), "done 7");
    assert_string_equal(txn_steps(s), "take a, take b, take b9, amend b9, commit, "
                                      "apply a, apply b, apply b9, close");
    told = s->clients[0].results[1];
    entry = stored(s, 1);
    assert_true(entry.hlc == told.version.hlc && entry.actor == told.version.actor);
    assert_int_equal(entry.existed, EXISTED_YES);
    assert_int_equal(stored(s, 0).existed, EXISTED_NOT_KNOWN);
    assert_value(s, 1, "7");
    assert_true(txn_record(s, B, txn_key(s, "b9")).expires_ms > 0);
}

static void they_outlast_a_coordinator_that_dies_after_its_commit(void **state)
{
    struct txn_scene *s = storing(state);

    txn_stop_at(s, UPDATE_APPLY, NULL, "add a 3; " RESULTS);
    txn_restart(s, C);
    assert_value(s, 0, "3");
}

static void a_later_pass_stores_its_own_results(void **state)
{
    struct txn_scene *s = storing(state);

    txn_do(s, A, "put b 39");
    txn_stop_at(s, UPDATE_TAKE, "a", "get b; add a 1; " RESULTS);
    txn_do(s, A, "put b 40");
    assert_string_equal(txn_go_on(s), "done 40 1");
    assert_value(s, 0, "40");
}

static void a_refusal_stores_nothing(void **state)
{
    struct txn_scene *s = storing(state);

    assert_string_equal(txn_ask(s, C, "add a 1 present; " RESULTS), "refused 0");
    assert_string_equal(txn_ask(s, C, "add b9 1; " RESULTS), "BAD_REQUEST");
    assert_string_equal(txn_read(s, B, "a b9"), "- -");
}

static void results_that_are_too_large_leave_it_empty(void **state)
{
    struct txn_scene *s = storing(state);

    txn_do(s, A, "put a #131072");
    txn_ask(s, C, "get a; put b 1; " RESULTS);
    assert_string_equal(txn_read(s, B, "b"), "1");
    assert_int_equal(stored_bytes(s).len, 0);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        TXN_TEST(the_results_commit_with_the_writes_in_the_same_rounds),
        TXN_TEST(they_outlast_a_coordinator_that_dies_after_its_commit),
        TXN_TEST(a_later_pass_stores_its_own_results),
        TXN_TEST(a_refusal_stores_nothing),
        TXN_TEST(results_that_are_too_large_leave_it_empty),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
