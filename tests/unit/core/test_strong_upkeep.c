/* test_strong_upkeep: repair, heals and purge rounds, which change a strong record only by its
 * leader's word.
 */
#include "server/core/upkeep/antientropy.h"
#include "server/core/upkeep/heal.h"
#include "server/core/upkeep/purge.h"
#include "tests/unit/core/strong_scene.h"

#define AGE_MS 10000u /* of purges */

static struct worker_stats repair_of(const struct strong_scene *s, uint32_t node)
{
    struct worker_stats stats;

    worker_stats(s->c->workers[node], &stats);
    return stats;
}

/* Lets time pass until the records are old enough to be pulled, and have been compared since. */
static void repair(struct strong_scene *s)
{
    cluster_pass(s->c, ANTIENTROPY_QUIET_MS + 2 * CLUSTER_COMPARE_MS);
}

static struct version write_without(struct strong_scene *s, uint32_t node, uint32_t number,
                                    const char *value)
{
    strong_lose(s, PEER_PUT, ANY, node);
    strong_do(s, s->a, strong_put(s, number, value));
    strong_mend(s);
    return strong_record(s, s->a, number).version;
}

/* ---- repair -------------------------------------------------------------------------------- */

static void a_slot_that_lags_catches_up_and_nothing_is_written_anew(void **state)
{
    struct strong_scene *s = *state;
    struct version version;

    strong_do(s, s->a, strong_put(s, 0, "old"));
    strong_do(s, s->a, strong_put(s, 1, "old"));
    version = write_without(s, s->z, 0, "new");
    write_without(s, s->z, 1, NULL);
    strong_count(s);
    repair(s);
    assert_string_equal(strong_held(s, 0), "new new new");
    assert_string_equal(strong_held(s, 1), "x x x");
    assert_int_equal(version_compare(strong_record(s, s->z, 0).version, version), 0);
    assert_string_equal(strong_cost(s), "lead 2 question 2"); /* the delete has made key 1 known */
}

static void more_records_than_can_be_settled_at_once_are_repaired(void **state)
{
    struct strong_scene *s = *state;

    for (uint32_t i = 0; i < STRONG_KEYS_MAX; i++)
        write_without(s, s->z, i, "one");
    repair(s);
    assert_true(cluster_is_equal(s->c));
    assert_int_equal(repair_of(s, s->z).n_pulled, STRONG_KEYS_MAX);
    assert_int_equal(s->c->n_sent[PEER_LEAD], STRONG_KEYS_MAX);
}

static void a_chosen_record_is_taken_whatever_the_slot_has_promised(void **state)
{
    struct strong_scene *s = *state;
    struct version version = write_without(s, s->z, 0, "one");

    assert_int_equal(strong_promise(s, s->z, version.hlc + 1000), 0);
    repair(s);
    assert_int_equal(version_compare(strong_record(s, s->z, 0).version, version), 0);
}

static void a_record_of_a_minority_does_not_spread_and_is_ended(void **state)
{
    struct strong_scene *s = *state;
    struct version shown = strong_do(s, s->a, strong_put(s, 0, "old")).version;

    strong_strand(s, s->a, strong_put(s, 0, "open"));
    strong_strand(s, s->a, strong_put(s, 1, "open"));
    cluster_tell_links(s->c, s->a, false);
    assert_string_equal(strong_read(s, s->b, 0), "old");
    cluster_tell_links(s->c, s->a, true);
    repair(s);
    assert_string_equal(strong_held(s, 0), "old old old");
    assert_string_equal(strong_held(s, 1), "x x x");
    assert_int_equal(strong_record(s, s->a, 0).origin.actor, shown.hlc);
}

static void a_pulled_record_is_dropped_if_the_leader_chooses_another(void **state)
{
    struct strong_scene *s = *state;

    strong_do(s, s->a, strong_put(s, 0, "old"));
    strong_strand(s, s->a, strong_put(s, 0, "open"));
    strong_lose(s, PEER_PULL, s->b, ANY);
    strong_lose(s, PEER_PUT, ANY, s->z);
    for (uint32_t i = 0; i < 3000 && !strong_stats_of(s, s->a).n_rewritten; i++)
        cluster_pass(s->c, CLUSTER_TICK_MS);
    assert_int_equal(strong_stats_of(s, s->z).n_handed, 1);
    assert_string_equal(strong_held(s, 0), "old old old");
}

static void nothing_is_stored_while_no_leader_answers(void **state)
{
    struct strong_scene *s = *state;

    write_without(s, s->z, 0, "one");
    strong_lose(s, PEER_LEAD, ANY, ANY);
    repair(s);
    assert_true(s->c->n_sent[PEER_LEAD] > 0);
    assert_string_equal(strong_held(s, 0), "one one -");
    strong_mend(s);
    repair(s);
    assert_string_equal(strong_held(s, 0), "one one one");
}

static void a_young_record_of_an_old_term_is_not_pulled(void **state)
{
    struct strong_scene *s = *state;

    strong_do(s, s->a, strong_put(s, 0, "takes a term"));
    cluster_pass(s->c, 2 * ANTIENTROPY_QUIET_MS);
    strong_count(s);
    for (uint32_t ms = 0; ms < 2 * CLUSTER_COMPARE_MS; ms += 500) {
        write_without(s, s->z, 0, "hot");
        cluster_pass(s->c, 500);
    }
    assert_true(s->c->n_sent[PEER_PULL] > 0);
    assert_int_equal(s->c->n_sent[PEER_LEAD], 0);
}

/* ---- heals --------------------------------------------------------------------------------- */

/* Damages the node's record, and lets a get find that. */
static void damage(struct strong_scene *s, uint32_t node)
{
    struct wire_peer get = {.type = PEER_GET, .u.get.key = strong_key_of(s, 0)};

    assert_int_equal(store_mem_corrupt(s->c->stores[node], ring_token(s->c->ring, &get.u.get.key),
                                       &get.u.get.key),
                     0);
    cluster_ask(s->c, 0, strong_slot(s, node), &get);
    assert_int_equal(s->c->hand.error, ERR_CORRUPT);
}

static void await_heal(struct strong_scene *s, uint32_t node)
{
    for (uint32_t i = 0; i < 3000 && repair_of(s, node).n_damaged; i++)
        cluster_pass(s->c, CLUSTER_TICK_MS);
    assert_int_equal(repair_of(s, node).n_healed, 1);
}

static void a_damaged_record_is_healed_from_slots_that_agree(void **state)
{
    struct strong_scene *s = *state;
    struct wire_request put = strong_put(s, 0, "one");
    struct state before, after;

    put.attempt = (struct wire_attempt){.id = 77, .mark = strong_now(s)};
    strong_do(s, s->a, put);
    before = strong_record(s, s->z, 0);
    damage(s, s->z);
    strong_count(s);
    await_heal(s, s->z);
    after = strong_record(s, s->z, 0);
    assert_string_equal(strong_cost(s), "get 2");
    assert_string_equal(strong_held(s, 0), "one one one");
    assert_true(!version_compare(after.version, before.version) &&
                !version_compare(after.origin, before.origin) && after.request_id == 77);
}

static void a_heal_waits_while_a_scan_may_count_the_slots_page(void **state)
{
    struct strong_scene *s = *state;
    struct wire_request scan = {.op = OP_SCAN, .key.bucket = s->bucket, .deadline_ms = 20000};

    scan.u.scan =
        (struct wire_scan_request){.is_range = true, .range.key = strong_key_of(s, 0).partition};
    strong_do(s, s->a, strong_put(s, 0, "one"));
    strong_do(s, s->z, scan);
    damage(s, s->z);
    cluster_pass(s->c, scan.deadline_ms - 1000);
    assert_int_equal(repair_of(s, s->z).n_damaged, 1);
    await_heal(s, s->z);
}

static void slots_that_differ_are_settled_before_they_heal_another(void **state)
{
    struct strong_scene *s = *state;
    struct version version;

    strong_do(s, s->a, strong_put(s, 0, "old"));
    version = write_without(s, s->b, 0, "new");
    strong_lose(s, PEER_COMPARE, ANY, ANY);
    strong_lose(s, PEER_LEAD, ANY, ANY);
    damage(s, s->z);
    cluster_pass(s->c, LIMIT_DEADLINE_DEFAULT_MS + 2 * HEAL_AGAIN_MS);
    assert_int_equal(repair_of(s, s->z).n_damaged, 1);
    s->n_faults--;
    await_heal(s, s->z);
    assert_string_equal(strong_held(s, 0), "new new new");
    assert_true(version_compare(strong_record(s, s->z, 0).version, version) > 0);
}

static void a_damaged_record_that_no_other_slot_has_becomes_a_tombstone(void **state)
{
    struct strong_scene *s = *state;

    strong_strand(s, s->a, strong_put(s, 0, "open"));
    damage(s, s->a);
    await_heal(s, s->a);
    assert_int_equal(strong_record(s, s->a, 0).kind, STATE_STRONG);
    assert_string_equal(strong_read(s, s->a, 0), "-");
}

static void a_leader_whose_own_record_is_damaged_goes_by_the_others(void **state)
{
    struct strong_scene *s = *state;

    strong_do(s, s->a, strong_put(s, 0, "41"));
    damage(s, s->a);
    assert_string_equal(strong_do(s, s->b, strong_add(s, 0, 1)).value, "42");
    assert_string_equal(strong_read(s, s->b, 0), "42");
}

static void a_damaged_slot_does_not_count_towards_a_majority(void **state)
{
    struct strong_scene *s = *state;

    strong_do(s, s->a, strong_put(s, 0, "1"));
    write_without(s, s->b, 0, "2");
    damage(s, s->z);
    cluster_tell_links(s->c, s->a, false);
    assert_int_not_equal(strong_ask(s, s->b, strong_add(s, 0, 1)).error, 0);
    assert_int_not_equal(strong_ask(s, s->b, strong_get(s, 0)).error, 0);
}

/* ---- purges -------------------------------------------------------------------------------- */

/* No round begins but by make_round. */
static struct strong_scene *purging_scene(void)
{
    struct strong_scene *s = strong_scene_new(&(struct cluster_options){.purge_age_ms = AGE_MS});

    for (uint32_t i = 0; i < CLUSTER_NODES; i++) {
        struct worker *w = s->c->workers[i];

        w->clock.set_at_ms = s->c->now_ms - 3600000;
        for (uint32_t p = 0; p < w->purge->n; p++)
            w->purge->turns[p].due_ms = s->c->now_ms + 1000000;
    }
    return s;
}

/* Returns the floor that z has closed afterwards. */
static uint64_t make_round(struct strong_scene *s)
{
    struct purge *purge = s->c->workers[s->a]->purge;
    struct purge_floor opened, closed;

    purge->turns[0].due_ms = purge->look_ms = purge->due_ms = s->c->now_ms;
    cluster_pass(s->c, 3 * PURGE_AGAIN_MS);
    purge->turns[0].due_ms = s->c->now_ms + 1000000;
    worker_floors(s->c->workers[s->z], 0, &opened, &closed);
    return closed.hlc;
}

static void delete_long_ago(struct strong_scene *s, uint32_t number)
{
    strong_do(s, s->a, strong_put(s, number, "one"));
    strong_do(s, s->a, strong_put(s, number, NULL));
    cluster_pass(s->c, AGE_MS + 1000);
}

static void a_round_ends_an_old_term_and_fails_no_request(void **state)
{
    struct strong_scene *s = purging_scene();
    uint64_t term = strong_do(s, s->a, strong_add(s, 0, 1)).version.actor, floor;

    delete_long_ago(s, 1);
    floor = make_round(s);
    assert_true(floor > term);
    assert_int_equal(strong_stats_of(s, s->a).n_led, 0);
    strong_count(s);
    assert_string_equal(strong_do(s, s->a, strong_add(s, 0, 1)).value, "2");
    assert_string_equal(strong_cost(s), "promise 2 question 2 put 2");
    assert_true(s->c->answer.version.actor > floor);
    strong_scene_free(s);
}

static void a_round_removes_tombstones_by_their_stamp_not_their_term(void **state)
{
    struct strong_scene *s = purging_scene();

    strong_do(s, s->a, strong_put(s, 1, "one"));
    delete_long_ago(s, 0);
    strong_do(s, s->a, strong_put(s, 1, NULL));
    assert_true(make_round(s) > strong_record(s, s->a, 1).version.hlc);
    assert_string_equal(strong_held(s, 0), "- - -");
    assert_string_equal(strong_held(s, 1), "x x x");
    assert_true(strong_do(s, s->z, strong_swap(s, 0, NULL, "again")).applied);
    strong_scene_free(s);
}

/* Or else z's "absent", which counts as the floor, would beat the write. */
static void no_floor_is_closed_over_a_young_write_of_an_old_term_that_a_slot_lacks(void **state)
{
    struct strong_scene *s = purging_scene();
    uint64_t term;

    delete_long_ago(s, 0);
    term = write_without(s, s->z, 1, "young").hlc;
    if (make_round(s) >= term)
        assert_string_equal(strong_held(s, 1), "young young young");
    assert_true(strong_lowest_term(s, s->z) > term); /* the round has begun */
    cluster_tell_links(s->c, s->a, false);
    assert_string_equal(strong_read(s, s->z, 1), "young");
    strong_scene_free(s);
}

static void a_value_that_comes_back_below_the_floor_is_not_chosen(void **state)
{
    struct strong_scene *s = purging_scene();
    struct state old;

    strong_do(s, s->a, strong_put(s, 0, "41"));
    old = strong_record(s, s->a, 0);
    old.value = slice_str("41");
    delete_long_ago(s, 0);
    make_round(s);
    cluster_write_state(s->c, s->a, strong_key_of(s, 0), old);
    cluster_tell_links(s->c, s->z, false);
    assert_int_equal(strong_ask(s, s->a, strong_add(s, 0, 1)).error, ERR_CORRUPT);
    assert_string_equal(strong_held(s, 0), "41 - -");
    strong_scene_free(s);
}

static void a_repeat_of_a_write_whose_tombstone_was_removed_is_unknown(void **state)
{
    struct strong_scene *s = purging_scene();
    struct wire_request add = strong_add(s, 0, 1);
    uint64_t mark = strong_now(s);

    add.attempt = (struct wire_attempt){.id = 77, .mark = mark};
    strong_do(s, s->a, add);
    delete_long_ago(s, 0);
    make_round(s);
    assert_string_equal(strong_held(s, 0), "- - -");
    add.attempt = (struct wire_attempt){77, strong_now(s) + version_hlc_from_ms(1), mark, mark};
    assert_int_equal(strong_ask(s, s->a, add).error, ERR_UNKNOWN_OUTCOME);
    assert_string_equal(strong_held(s, 0), "- - -");
    strong_scene_free(s);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        STRONG_TEST(a_slot_that_lags_catches_up_and_nothing_is_written_anew),
        STRONG_TEST(more_records_than_can_be_settled_at_once_are_repaired),
        STRONG_TEST(a_chosen_record_is_taken_whatever_the_slot_has_promised),
        STRONG_TEST(a_record_of_a_minority_does_not_spread_and_is_ended),
        STRONG_TEST(a_pulled_record_is_dropped_if_the_leader_chooses_another),
        STRONG_TEST(nothing_is_stored_while_no_leader_answers),
        STRONG_TEST(a_young_record_of_an_old_term_is_not_pulled),
        STRONG_TEST(a_damaged_record_is_healed_from_slots_that_agree),
        STRONG_TEST(a_heal_waits_while_a_scan_may_count_the_slots_page),
        STRONG_TEST(slots_that_differ_are_settled_before_they_heal_another),
        STRONG_TEST(a_damaged_record_that_no_other_slot_has_becomes_a_tombstone),
        STRONG_TEST(a_leader_whose_own_record_is_damaged_goes_by_the_others),
        STRONG_TEST(a_damaged_slot_does_not_count_towards_a_majority),
        cmocka_unit_test(a_round_ends_an_old_term_and_fails_no_request),
        cmocka_unit_test(a_round_removes_tombstones_by_their_stamp_not_their_term),
        cmocka_unit_test(no_floor_is_closed_over_a_young_write_of_an_old_term_that_a_slot_lacks),
        cmocka_unit_test(a_value_that_comes_back_below_the_floor_is_not_chosen),
        cmocka_unit_test(a_repeat_of_a_write_whose_tombstone_was_removed_is_unknown),
    };

    return cmocka_run_group_tests_name("strong_upkeep", tests, NULL, NULL);
}
