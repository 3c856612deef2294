/* test_txn_homes: transactions that are decided in a home (rules D1 to D3). The keys o and p get
 * the lead `eu`, which is the tag of A and B. */
#include "proto/level.h"
#include "server/core/placement/txn_home_edit.h"
#include "server/core/ring/txn_homes.h"
#include "tests/unit/core/txn_scene.h"

#define PERIOD_MS 32000u

/* Makes the next ring, and does not publish it. */
static void set_lead(struct txn_scene *s, const char *lead)
{
    struct wire_ring next = *ring_wire(s->c->ring);
    struct wire_member members[CLUSTER_NODES];
    struct arena arena;
    struct partitions_edit e = {.ring = &next, .arena = &arena};

    arena_init(&arena, WIRE_ARENA_BUDGET_RING);
    next.members = memcpy(members, next.members, sizeof(members));
    members[A].tags = members[B].tags = slice_str("eu");
    next.level = LEVEL_REGIONS;
    next.epoch++;
    assert_int_equal(partitions_pin(&e, (struct cut){.bucket = s->own},
                                    &(struct wire_change){.lead = slice_str(lead)}),
                     0);
    txn_home_edit_follow(&e);
    cluster_set_ring(s->c, &next);
    arena_deinit(&arena);
}

static int setup(void **state)
{
    struct txn_scene *s = txn_scene_new(&(struct cluster_options){.outcome_ms = PERIOD_MS});

    set_lead(s, "eu");
    s->home = 1;
    *state = s;
    return 0;
}

/* Commits in home 1, leaves the intents, and releases the home. */
static void abandon(struct txn_scene *s)
{
    txn_publish(s);
    txn_lose(s, PEER_LEAD, UPDATE_APPLY, NULL);
    assert_string_equal(txn_ask(s, C, "put o 1; put p 2"), "done");
    cluster_restart(s->c, C);
    cluster_judge_clock(s->c, C, true);
    txn_mend(s);
    set_lead(s, "any");
    txn_publish(s);
    assert_string_equal(txn_decision(s, 0), "committed");
}

static uint64_t recommended(struct txn_scene *s, uint32_t guess, const char *items)
{
    s->home = guess;
    s->checks_home = true;
    txn_begin(s, 0, C, items);
    assert_string_equal(txn_await(s, 0), "TERM");
    return s->clients[0].error.actual - 1;
}

static void the_home_of_the_written_keys_is_recommended_before_anything_is_done(void **state)
{
    struct txn_scene *s = *state;

    txn_publish(s);
    assert_int_equal(recommended(s, 0, "put o 1; put p 1; get a"), 1);
    assert_int_equal(recommended(s, 0, "get o; get p"), 1);
    assert_int_equal(recommended(s, 1, "put o 1; put a 1"), 0);
    assert_held(s, "o", "-");
    assert_string_equal(txn_ask(s, C, "put o 1; put p 2"), "done");
    assert_string_equal(txn_decision(s, 0), "closed");
}

static void a_client_that_names_no_home_gets_the_shared_ring(void **state)
{
    struct txn_scene *s = *state;

    txn_publish(s);
    s->home = 0;
    assert_string_equal(txn_ask(s, C, "put o 1; put p 2"), "done");
    assert_string_equal(txn_decision(s, 0), "closed");
}

static void readers_and_retries_find_the_commit_in_a_released_home(void **state)
{
    struct txn_scene *s = *state;

    abandon(s);
    s->checks_home = true;
    assert_string_equal(txn_repeat(s, 0, A, "put o 1; put p 2"), "done before");
    assert_string_equal(txn_read(s, B, "o p"), "1 2");
}

static void a_released_home_is_swept(void **state)
{
    struct txn_scene *s = *state;

    abandon(s);
    for (uint32_t ms = 0; ms < 3 * PERIOD_MS && strstr(txn_decision(s, 0), "committed"); ms += 1000)
        cluster_pass(s->c, 1000);
    assert_string_equal(txn_decision(s, 0), "closed");
    assert_string_equal(txn_read(s, B, "o p"), "1 2");
}

static void a_node_that_lacks_the_home_neither_answers_nor_stores_its_intents(void **state)
{
    struct txn_scene *s = *state;

    cluster_publish(s->c, A);
    cluster_publish(s->c, B);
    assert_string_equal(txn_ask(s, C, "put o 1; put p 2"), "NOT_YET");
    txn_hold(s, PEER_LEAD, UPDATE_APPLY, NULL);
    assert_string_equal(txn_ask(s, B, "put o 1; put p 2"), "done");
    assert_held(s, "o", "->1 ->1 -");
    assert_string_equal(txn_repeat(s, 0, C, ""), "NOT_YET");
    txn_publish(s);
    assert_string_equal(txn_repeat(s, 0, C, ""), "done before");
}

static void a_leader_that_lacks_the_home_keeps_the_intent(void **state)
{
    struct txn_scene *s = *state;
    struct wire_request get = txn_plain(s, "get o");

    cluster_publish(s->c, B);
    cluster_publish(s->c, C);
    txn_lose(s, PEER_LEAD, UPDATE_APPLY, NULL);
    assert_string_equal(txn_ask(s, C, "put o 1; put p 2"), "done");
    assert_int_not_equal(strong_ask(s->strong, A, get).error, 0);
    txn_publish(s);
    assert_string_equal(txn_read(s, A, "o p"), "1 2");
}

/* Empties home 1, as the removal of its lost majority does. */
static void lose_home(struct txn_scene *s)
{
    struct wire_ring next = *ring_wire(s->c->ring);
    const bool is_lost[CLUSTER_NODES] = {[B] = true, [C] = true};
    struct arena arena;
    struct partitions_edit e = {.ring = &next, .arena = &arena, .wall_ms = s->c->wall_ms};

    arena_init(&arena, WIRE_ARENA_BUDGET_RING);
    next.epoch++;
    assert_true(txn_home_edit_abandon(&e, is_lost) > 0);
    cluster_set_ring(s->c, &next);
    arena_deinit(&arena);
}

static void a_commit_that_was_lost_with_its_home_is_not_run_again(void **state)
{
    struct txn_scene *s = *state;

    txn_publish(s);
    s->deadline_ms = LIMIT_DEADLINE_MAX_MS;
    txn_lose(s, PEER_LEAD_REPLY, UPDATE_COMMIT, NULL);
    txn_begin(s, 0, C, "add o 1; add p 1");
    txn_silence(s);
    assert_string_equal(txn_read(s, A, "o"), "1");
    lose_home(s);
    txn_mend(s);
    txn_publish(s);
    assert_string_equal(txn_await(s, 0), "UNKNOWN_OUTCOME");
    assert_string_equal(txn_repeat(s, 0, A, "add o 1; add p 1"), "UNKNOWN_OUTCOME");
    assert_string_equal(txn_read(s, A, "o"), "1");
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test_setup_teardown(
            the_home_of_the_written_keys_is_recommended_before_anything_is_done, setup,
            txn_scene_teardown),
        cmocka_unit_test_setup_teardown(a_client_that_names_no_home_gets_the_shared_ring, setup,
                                        txn_scene_teardown),
        cmocka_unit_test_setup_teardown(readers_and_retries_find_the_commit_in_a_released_home,
                                        setup, txn_scene_teardown),
        cmocka_unit_test_setup_teardown(a_released_home_is_swept, setup, txn_scene_teardown),
        cmocka_unit_test_setup_teardown(
            a_node_that_lacks_the_home_neither_answers_nor_stores_its_intents, setup,
            txn_scene_teardown),
        cmocka_unit_test_setup_teardown(a_leader_that_lacks_the_home_keeps_the_intent, setup,
                                        txn_scene_teardown),
        cmocka_unit_test_setup_teardown(a_commit_that_was_lost_with_its_home_is_not_run_again,
                                        setup, txn_scene_teardown),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
