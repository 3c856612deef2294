/* test_strong_fill: a slot that moves or is replaced takes records, promise and stamps with it. */
#include "tests/unit/core/fill_scene.h"
#include "tests/unit/core/strong_scene.h"

/* Two replicas: b's slot is to move to z. */
static struct strong_scene *moving_scene(uint32_t *ret_slot)
{
    struct strong_scene *s = strong_scene_new(&(struct cluster_options){.replicas = 2});

    strong_do(s, s->a, strong_add(s, 0, 10));
    *ret_slot = strong_slot(s, s->b);
    begin_step(s->c, STEP_MOVE, *ret_slot, s->z, MOVED);
    cluster_publish_all(s->c);
    await_phase(s->c, s->z, FILL_CAUGHT_UP);
    return s;
}

static void seal(struct strong_scene *s)
{
    permit(s->c, s->z, 60000);
    await_phase(s->c, s->z, FILL_READY);
}

static void hand_over(struct strong_scene *s, uint32_t slot, uint32_t fences)
{
    end_step(s->c, slot, s->z, MOVED, fences);
    cluster_publish_all(s->c);
    cluster_settle(s->c);
}

/* ---- moves --------------------------------------------------------------------------------- */

static void a_move_carries_the_last_promise_before_the_seal_to_disk(void **state)
{
    uint32_t slot;
    struct strong_scene *s = moving_scene(&slot);
    uint64_t term = strong_now(s) + 5000,
             stamp = strong_do(s, s->a, strong_add(s, 0, 1)).version.hlc;

    assert_int_equal(strong_promise(s, s->b, term), 0);
    seal(s);
    s->c->hung[s->z] = true;
    hand_over(s, slot, 0);
    cluster_cut_power(s->c, s->z);
    assert_int_equal(strong_lowest_term(s, s->z), term);
    assert_int_equal(strong_promise(s, s->z, term + 1), 0);
    assert_true(s->c->hand.u.promise_reply_high >= stamp);
    assert_string_equal(strong_held(s, 0), "11 11 11");
    strong_scene_free(s);
}

static void a_sealed_slot_promises_nothing(void **state)
{
    uint32_t slot;
    struct strong_scene *s = moving_scene(&slot);

    seal(s);
    assert_int_equal(strong_promise(s, s->b, strong_now(s) + 5000), ERR_NOT_YET);
    strong_scene_free(s);
}

static void a_write_and_its_term_outlast_the_move_of_another_slot(void **state)
{
    uint32_t slot;
    struct strong_scene *s = moving_scene(&slot);

    seal(s);
    strong_begin(s, s->a, strong_add(s, 0, 1));
    cluster_pass(s->c, 200);
    assert_false(s->c->answer.done);
    hand_over(s, slot, 0);
    cluster_await_answer(s->c);
    assert_string_equal(s->c->answer.value, "11");
    assert_string_equal(strong_held(s, 0), "11 10 11");
    assert_int_equal(strong_stats_of(s, s->a).n_terms, 1);
    strong_scene_free(s);
}

static void a_slot_that_moves_during_a_write_counts_once(void **state)
{
    uint32_t slot;
    struct strong_scene *s = moving_scene(&slot);

    s->c->hung[s->a] = true;
    strong_begin(s, s->a, strong_add(s, 0, 1));
    seal(s);
    hand_over(s, slot, 0);
    cluster_pass(s->c, 200);
    assert_false(s->c->answer.done);
    cluster_sync(s->c, s->a);
    cluster_await_answer(s->c);
    assert_string_equal(s->c->answer.value, "11");
    strong_scene_free(s);
}

static void the_lead_moves_with_the_primary(void **state)
{
    struct strong_scene *s = strong_scene_new(&(struct cluster_options){.replicas = 2});
    struct version before = strong_do(s, s->a, strong_add(s, 0, 10)).version;
    uint32_t slot = strong_slot(s, s->a);

    begin_step(s->c, STEP_MOVE, slot, s->z, MOVED);
    cluster_publish_all(s->c);
    seal(s);
    hand_over(s, slot, 0);
    assert_int_equal(strong_stats_of(s, s->a).n_led, 0);
    assert_string_equal(strong_do(s, s->a, strong_add(s, 0, 1)).value, "11");
    assert_true(s->c->answer.version.actor > before.actor && s->c->answer.version.hlc > before.hlc);
    assert_int_equal(strong_stats_of(s, s->z).n_led, 1);
    strong_scene_free(s);
}

/* ---- replacement --------------------------------------------------------------------------- */

/* z's slot begins anew on z, as after the loss of its disk. */
static uint32_t replace(struct strong_scene *s)
{
    uint32_t slot = strong_slot(s, s->z);

    begin_step(s->c, STEP_REPLACE, slot, s->z, MOVED);
    cluster_publish_all(s->c);
    await_phase(s->c, s->z, FILL_READY);
    return slot;
}

static void a_replaced_slot_takes_the_highest_promise_of_the_others_to_disk(void **state)
{
    struct strong_scene *s = *state;
    uint64_t term = strong_now(s) + 5000;
    uint32_t slot;

    strong_do(s, s->a, strong_add(s, 0, 10));
    assert_int_equal(strong_promise(s, s->b, term), 0);
    slot = replace(s);
    s->c->hung[s->z] = true;
    hand_over(s, slot, 1);
    cluster_cut_power(s->c, s->z);
    assert_int_equal(strong_lowest_term(s, s->z), term);
    assert_string_equal(strong_held(s, 0), "10 10 10");
}

static void a_write_that_the_lost_slot_had_made_chosen_survives(void **state)
{
    struct strong_scene *s = *state;

    strong_do(s, s->a, strong_put(s, 0, "old"));
    strong_lose(s, PEER_PUT, ANY, s->b);
    strong_do(s, s->a, strong_put(s, 0, "new"));
    strong_mend(s);
    hand_over(s, replace(s), 1);
    cluster_tell_links(s->c, s->a, false);
    assert_string_equal(strong_read(s, s->b, 0), "new");
}

static void a_slot_that_joins_gets_no_write_and_catches_up_afterwards(void **state)
{
    struct strong_scene *s = *state;
    uint32_t slot = replace(s);

    strong_count(s);
    strong_do(s, s->a, strong_put(s, 0, "one"));
    assert_string_equal(strong_cost(s), "promise 1 put 1");
    hand_over(s, slot, 1);
    assert_string_equal(strong_read(s, s->z, 0), "one");
    cluster_pass(s->c, 3 * CLUSTER_COMPARE_MS);
    assert_string_equal(strong_held(s, 0), "one one one");
}

static void a_write_at_all_is_refused_while_a_slot_joins(void **state)
{
    struct strong_scene *s = *state;
    struct wire_request all = strong_put(s, 0, "one");

    replace(s);
    all.level = LEVEL_ALL;
    assert_int_equal(strong_ask(s, s->a, all).error, ERR_NO_QUORUM);
    assert_string_equal(strong_held(s, 0), "- - -");
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(a_move_carries_the_last_promise_before_the_seal_to_disk),
        cmocka_unit_test(a_sealed_slot_promises_nothing),
        cmocka_unit_test(a_write_and_its_term_outlast_the_move_of_another_slot),
        cmocka_unit_test(a_slot_that_moves_during_a_write_counts_once),
        cmocka_unit_test(the_lead_moves_with_the_primary),
        STRONG_TEST(a_replaced_slot_takes_the_highest_promise_of_the_others_to_disk),
        STRONG_TEST(a_write_that_the_lost_slot_had_made_chosen_survives),
        STRONG_TEST(a_slot_that_joins_gets_no_write_and_catches_up_afterwards),
        STRONG_TEST(a_write_at_all_is_refused_while_a_slot_joins),
    };

    return cmocka_run_group_tests_name("strong_fill", tests, NULL, NULL);
}
