/* test_fill: slots that come to live on another node, as a small cluster of real workers.
 *
 * The test is the register and the driver: it writes the rings. What goes wrong in between at
 * random belongs to the simulator.
 */
#include "proto/level.h"
#include "server/core/ring/parked.h"
#include "server/core/upkeep/fill.h"
#include "server/core/upkeep/tidy.h"
#include "tests/unit/core/fill_scene.h"

/* ---- moving -------------------------------------------------------------------------------- */

static void a_slot_moves_with_all_it_has(void **state)
{
    struct scene s = scene_new();
    struct cluster *c = s.c;

    begin_step(c, STEP_MOVE, s.slot, s.to, MOVED);
    cluster_publish_all(c);
    await_phase(c, s.to, FILL_CAUGHT_UP);
    assert_true(c->filling[s.to].incarnation == MOVED);
    assert_has(c, s.to, N_KEYS, "old");
    assert_put(c, 0, "new"); /* the old holder serves */
    cluster_assert_holds(c, s.from, key_of(c, 0), "new");
    permit(c, s.to, 1000);
    await_phase(c, s.to, FILL_READY);
    cluster_assert_holds(c, s.to, key_of(c, 0), "new");
    end_step(c, s.slot, s.to, MOVED, 0);
    cluster_publish_all(c);
    cluster_settle(c);
    assert_int_equal(c->filling[s.to].phase, FILL_PHASE_NONE);
    assert_true(c->pause_us[s.to] > 0);
    assert_put(c, 1, "newer");
    cluster_assert_holds(c, s.to, key_of(c, 1), "newer");
    cluster_assert_holds(c, s.from, key_of(c, 1), "old");
    cluster_free(c);
}

/* With two replicas, a write needs both: it waits while one is sealed, and then succeeds. */
static void a_write_outlasts_the_change_of_hands(void **state)
{
    struct scene s = scene_new();
    struct cluster *c = s.c;

    begin_step(c, STEP_MOVE, s.slot, s.to, MOVED);
    cluster_publish_all(c);
    permit(c, s.to, 60000);
    await_phase(c, s.to, FILL_READY);
    put(c, 0, "while sealed");
    cluster_pass(c, 500);
    assert_false(c->answer.done);
    end_step(c, s.slot, s.to, MOVED, 0);
    cluster_publish_all(c);
    cluster_await_answer(c);
    assert_int_equal(c->answer.error, 0);
    cluster_assert_holds(c, s.to, key_of(c, 0), "while sealed");
    cluster_assert_holds(c, s.from, key_of(c, 0), "old");
    cluster_free(c);
}

static int ask_sealed(struct scene *s)
{
    struct wire_peer get = {.type = PEER_GET};

    get.u.get.key = key_of(s->c, 0);
    cluster_ask(s->c, 0, s->slot, &get);
    return s->c->hand.error;
}

static void a_sealed_slot_serves_nobody_also_after_a_restart(void **state)
{
    struct scene s = scene_new();
    struct cluster *c = s.c;

    assert_int_equal(ask_sealed(&s), 0);
    begin_step(c, STEP_MOVE, s.slot, s.to, MOVED);
    cluster_publish_all(c);
    permit(c, s.to, 60000);
    await_phase(c, s.to, FILL_READY);
    assert_int_equal(ask_sealed(&s), ERR_NOT_YET);
    cluster_restart(c, s.from);
    assert_int_equal(ask_sealed(&s), ERR_NOT_YET);
    give_up(c);
    cluster_publish(c, s.from);
    assert_int_equal(ask_sealed(&s), 0);
    cluster_restart(c, s.from);
    assert_int_equal(ask_sealed(&s), 0);
    cluster_free(c);
}

static void nothing_is_sealed_without_permission(void **state)
{
    struct scene s = scene_new();
    struct cluster *c = s.c;

    begin_step(c, STEP_MOVE, s.slot, s.to, MOVED);
    cluster_publish_all(c);
    await_phase(c, s.to, FILL_CAUGHT_UP);
    for (uint32_t i = 0; i < 20; i++) {
        assert_put(c, i, "new");
        cluster_pass(c, 1000);
        assert_int_equal(ask_sealed(&s), 0);
    }
    assert_has(c, s.to, 19, "new"); /* it keeps up */
    cluster_free(c);
}

/* More than may be fetched after the source is sealed, time and again. */
static void a_slot_in_which_much_changes_is_copied_on(void **state)
{
    static const uint8_t value[1000];
    struct scene s = scene_new();
    struct cluster *c = s.c;
    struct event limit = {.type = EVENT_PERMIT, .u.permit = {.limit_per_s = 1000000}};

    begin_step(c, STEP_MOVE, s.slot, s.to, MOVED);
    cluster_step(c, s.to, &limit);
    cluster_publish_all(c);
    for (uint32_t round = 0; round < 100; round++) {
        for (uint32_t i = 0; i < N_KEYS; i++)
            cluster_write_record(c, s.from, key_of(c, i), 0, slice_of(value, sizeof(value)), false);
        cluster_pass(c, 100);
        assert_int_equal(c->filling[s.to].phase, FILL_COPYING);
    }
    await_phase(c, s.to, FILL_CAUGHT_UP);
    cluster_free(c);
}

static void a_target_that_is_killed_goes_on_where_it_was(void **state)
{
    struct scene s = scene_new();
    struct cluster *c = s.c;
    struct worker_stats stats;

    begin_step(c, STEP_MOVE, s.slot, s.to, MOVED);
    cluster_publish_all(c);
    await_phase(c, s.to, FILL_CAUGHT_UP);
    worker_stats(c->workers[s.to], &stats);
    assert_int_equal(stats.n_pulled, N_KEYS);
    cluster_restart(c, s.to);
    await_phase(c, s.to, FILL_CAUGHT_UP);
    worker_stats(c->workers[s.to], &stats);
    assert_int_equal(stats.n_pulled, 0);
    assert_int_equal(c->n_wipes[s.to], 1); /* when it began */
    cluster_free(c);
}

static void what_an_earlier_stay_has_left_is_wiped_first(void **state)
{
    struct scene s = scene_new();
    struct cluster *c = s.c;

    cluster_write_record(c, s.to, key_of(c, N_KEYS + 1), 0, slice_str("ghost"), false);
    begin_step(c, STEP_MOVE, s.slot, s.to, MOVED);
    cluster_publish_all(c);
    await_phase(c, s.to, FILL_CAUGHT_UP);
    assert_int_equal(c->n_wipes[s.to], 1);
    assert_has(c, s.to, N_KEYS, "old");
    cluster_assert_holds(c, s.to, key_of(c, N_KEYS + 1), NULL);
    cluster_free(c);
}

static void corrupt(struct cluster *c, uint32_t node, uint32_t number)
{
    char text[32];
    struct key key = cluster_key_in(c, 0, number, text);

    assert_int_equal(store_mem_corrupt(c->stores[node], ring_token(c->ring, &key), &key), 0);
}

/* No count and no tree tells of it, and nothing can be merged in its place. */
static void what_an_earlier_stay_has_left_damaged_is_wiped_as_well(void **state)
{
    struct scene s = scene_new();
    struct cluster *c = s.c;
    char text[32];

    cluster_write_record(c, s.to, cluster_key_in(c, 0, 0, text), 0, slice_str("ghost"), false);
    corrupt(c, s.to, 0);
    begin_step(c, STEP_MOVE, s.slot, s.to, MOVED);
    cluster_publish_all(c);
    await_phase(c, s.to, FILL_CAUGHT_UP);
    assert_has(c, s.to, N_KEYS, "old");
    cluster_free(c);
}

static void what_is_damaged_while_it_is_filled_is_fetched_again(void **state)
{
    struct scene s = scene_new();
    struct cluster *c = s.c;

    begin_step(c, STEP_MOVE, s.slot, s.to, MOVED);
    cluster_publish_all(c);
    await_phase(c, s.to, FILL_CAUGHT_UP);
    corrupt(c, s.to, 0);
    cluster_restart(c, s.to);
    permit(c, s.to, 60000);
    await_phase(c, s.to, FILL_READY);
    assert_has(c, s.to, N_KEYS, "old");
    cluster_free(c);
}

/* The new holder does not know what the old one has acknowledged, nor until when that counts.
 * With two replicas a heal ends when it would ask, so it is listed for as long as it waits. */
static void a_slot_that_has_just_moved_is_not_healed_at_once(void **state)
{
    struct scene s = scene_new();
    struct cluster *c = s.c;
    uint8_t store_key[STORE_CURSOR_BYTES_MAX];
    struct event e = {.type = EVENT_DAMAGED};
    struct worker_stats stats;
    char text[32];
    struct key key = cluster_key_in(c, 0, 0, text);

    cluster_pass(c, LIMIT_DEADLINE_DEFAULT_MS); /* its start is long ago */
    begin_step(c, STEP_MOVE, s.slot, s.to, MOVED);
    cluster_publish_all(c);
    permit(c, s.to, 60000);
    await_phase(c, s.to, FILL_READY);
    end_step(c, s.slot, s.to, MOVED, 0);
    cluster_publish_all(c);
    corrupt(c, s.to, 0);
    e.u.damaged.store_key =
        slice_of(store_key, store_cursor_encode(ring_token(c->ring, &key), &key, store_key));
    cluster_step(c, s.to, &e);
    cluster_pass(c, LIMIT_DEADLINE_DEFAULT_MS / 2);
    worker_stats(c->workers[s.to], &stats);
    assert_int_equal(stats.n_damaged, 1);
    cluster_pass(c, LIMIT_DEADLINE_DEFAULT_MS / 2 + CLUSTER_TICK_MS);
    worker_stats(c->workers[s.to], &stats);
    assert_int_equal(stats.n_damaged, 0);
    cluster_free(c);
}

/* Large answers go past the log of the new holder, which cannot tell which of them it has not taken
 * in. */
static void many_records_are_loaded_in_one_piece(void **state)
{
    struct scene s = scene_new();
    struct cluster *c = s.c;

    c->options.load_bytes = 1;
    cluster_restart(c, s.to);
    begin_step(c, STEP_MOVE, s.slot, s.to, MOVED);
    cluster_publish_all(c);
    await_phase(c, s.to, FILL_CAUGHT_UP);
    assert_true(c->n_loads[s.to] > 0);
    assert_has(c, s.to, N_KEYS, "old");
    corrupt(c, s.to, 0);
    cluster_restart(c, s.to);
    permit(c, s.to, 60000);
    await_phase(c, s.to, FILL_READY);
    assert_has(c, s.to, N_KEYS, "old");
    cluster_free(c);
}

/* Loads of the new holder when it first asked slot 1 for records. */
static enum cluster_fate note_loads(struct cluster *c, uint32_t from, uint32_t to,
                                    const struct wire_peer *msg)
{
    uint32_t *n_loads = c->ctx;

    (void)to;
    if (msg->type == PEER_PULL && msg->replica.slot == 1 && *n_loads == 0)
        *n_loads = c->n_loads[from];
    return CLUSTER_CARRY;
}

/* Slot 0 has closed a purge floor over tombstones that slot 1 still has. They are not taken, and
 * what comes after them is loaded all the same. */
static void an_answer_of_which_nothing_is_taken_is_no_load(void **state)
{
    struct scene s = scene_new();
    struct cluster *c = s.c;
    struct wire_peer purge = {.type = PEER_PURGE};
    uint32_t n_loads = 0;
    struct ring_entry e;
    char text[32];

    ring_lookup(c->ring, 0, &e);
    for (uint32_t i = 0; i < N_KEYS; i++)
        cluster_write_record(c, e.slots[1].node, cluster_key_in(c, 0, N_KEYS + i, text), 60000,
                             (struct slice){0}, true);
    cluster_write_record(c, e.slots[1].node, cluster_key_in(c, 0, 2 * N_KEYS, text), 0,
                         slice_str("v"), false);
    purge.u.purge.floor.hlc = version_hlc_from_ms(c->wall_ms - 30000);
    purge.u.purge.step = PURGE_OPEN;
    cluster_ask(c, 0, 0, &purge);
    purge.u.purge.step = PURGE_CLOSE;
    cluster_ask(c, 0, 0, &purge);
    assert_int_equal(c->hand.error, 0);
    c->options.load_bytes = 1;
    cluster_restart(c, s.to);
    c->fate = note_loads;
    c->ctx = &n_loads;
    begin_step(c, STEP_GROW, 2, s.to, MOVED);
    cluster_publish_all(c);
    await_phase(c, s.to, FILL_READY);
    cluster_assert_holds(c, s.to, cluster_key_in(c, 0, 2 * N_KEYS, text), "v");
    assert_true(n_loads > 0);
    assert_int_equal(c->n_loads[s.to], n_loads + 1);
    cluster_free(c);
}

/* The old holder answers an error for its key; the new one would answer that there is none. Of two
 * slots none can heal it: it is in the way until somebody writes the key. */
static void a_slot_does_not_move_without_what_is_damaged(void **state)
{
    struct scene s = scene_new();
    struct cluster *c = s.c;

    corrupt(c, s.from, 0);
    begin_step(c, STEP_MOVE, s.slot, s.to, MOVED);
    cluster_publish_all(c);
    permit(c, s.to, 60000);
    for (uint32_t i = 0; i < 20; i++) {
        cluster_pass(c, 1000);
        assert_int_equal(c->filling[s.to].phase, FILL_COPYING);
    }
    assert_true(c->is_damaged[s.to]);
    cluster_free(c);
}

/* It would wait for ever, and the job with it. */
static void a_job_that_is_cancelled_does_not_wait_for_what_is_damaged(void **state)
{
    struct scene s = scene_new();
    struct cluster *c = s.c;
    struct draft d;

    corrupt(c, s.from, 0);
    begin_step(c, STEP_MOVE, s.slot, s.to, MOVED);
    cluster_publish_all(c);
    cluster_pass(c, 5000);
    assert_int_equal(c->filling[s.to].phase, FILL_COPYING);
    draft_begin(c, 0, &d);
    d.steps[0] = (struct wire_step){STEP_MOVE, 0, s.slot, s.to, MOVED};
    d.wire.n_steps = 1;
    d.job.state = JOB_CANCELLING;
    draft_decide(c, &d);
    cluster_publish_all(c);
    await_phase(c, s.to, FILL_STUCK);
    cluster_free(c);
}

static void what_has_moved_away_is_removed_after_a_while(void **state)
{
    struct scene s = scene_new();
    struct cluster *c = s.c;

    begin_step(c, STEP_MOVE, s.slot, s.to, MOVED);
    cluster_publish_all(c);
    permit(c, s.to, 60000);
    await_phase(c, s.to, FILL_READY);
    end_step(c, s.slot, s.to, MOVED, 0);
    cluster_publish_all(c);
    cluster_pass(c, TIDY_GRACE_MS / 2);
    assert_has(c, s.from, N_KEYS, "old");
    cluster_pass(c, TIDY_GRACE_MS);
    assert_has(c, s.from, N_KEYS, NULL);
    assert_has(c, s.to, N_KEYS, "old");
    cluster_free(c);
}

static void a_node_that_is_out_keeps_its_old_copy_until_the_rebuild_ends(void **state)
{
    struct scene s = scene_new();
    struct cluster *c = s.c;
    struct wire_member members[CLUSTER_NODES];
    struct draft d;

    draft_begin(c, 0, &d);
    memcpy(members, d.wire.members, sizeof(members));
    parked_begin(&members[s.from], PARKED_OUT);
    d.wire.members = members;
    d.wire.level = LEVEL_HEALING;
    draft_decide(c, &d);
    begin_step(c, STEP_REPLACE, s.slot, s.to, MOVED);
    cluster_publish_all(c);
    cluster_pass(c, 2 * TIDY_GRACE_MS);
    assert_has(c, s.from, N_KEYS, "old");
    end_step(c, s.slot, s.to, MOVED, 1);
    cluster_publish_all(c);
    cluster_pass(c, 2 * TIDY_GRACE_MS);
    assert_has(c, s.from, N_KEYS, NULL);
    cluster_free(c);
}

static void purge_floors_move_along(void **state)
{
    struct scene s = scene_new();
    struct cluster *c = s.c;
    struct wire_peer purge = {.type = PEER_PURGE};
    struct purge_floor opened, closed;

    purge.u.purge.step = PURGE_OPEN;
    purge.u.purge.floor.hlc = version_hlc_from_ms(1);
    cluster_ask(c, 0, s.slot, &purge);
    assert_int_equal(c->hand.error, 0);
    begin_step(c, STEP_MOVE, s.slot, s.to, MOVED);
    cluster_publish_all(c);
    await_phase(c, s.to, FILL_CAUGHT_UP);
    cluster_restart(c, s.to); /* they are on disk */
    worker_floors(c->workers[s.to], 0, &opened, &closed);
    assert_true(opened.hlc == version_hlc_from_ms(1));
    cluster_free(c);
}

/* It is closed when all has been copied, and the new slot hears of it as it takes over. */
static void a_tombstone_does_not_outlive_its_floor_by_moving(void **state)
{
    struct scene s = scene_new();
    struct cluster *c = s.c;
    struct wire_peer purge = {.type = PEER_PURGE};
    char text[32];
    struct key key = cluster_key_in(c, 0, 2 * N_KEYS, text);

    cluster_write_record(c, s.from, key, 60000, (struct slice){0}, true);
    purge.u.purge.floor.hlc = version_hlc_from_ms(c->wall_ms - 30000);
    purge.u.purge.step = PURGE_OPEN;
    cluster_ask(c, 0, s.slot, &purge);
    begin_step(c, STEP_MOVE, s.slot, s.to, MOVED);
    cluster_publish_all(c);
    await_phase(c, s.to, FILL_CAUGHT_UP);
    assert_true(cluster_state(c, s.to, key).deleted);
    purge.u.purge.step = PURGE_CLOSE;
    cluster_ask(c, 0, s.slot, &purge);
    assert_int_equal(c->hand.error, 0);
    permit(c, s.to, 1000);
    await_phase(c, s.to, FILL_READY);
    end_step(c, s.slot, s.to, MOVED, 0);
    cluster_publish_all(c);
    cluster_pass(c, 100);
    cluster_assert_holds(c, s.to, key, NULL);
    cluster_free(c);
}

/* ---- joining ------------------------------------------------------------------------------- */

static void one_more_slot_copies_what_all_have(void **state)
{
    struct scene s = scene_new();
    struct cluster *c = s.c;

    /* each has something that the other lacks */
    cluster_write_record(c, s.from, key_of(c, N_KEYS), 0, slice_str("one"), false);
    cluster_write_record(c, 3 - s.from - s.to, key_of(c, N_KEYS + 1), 0, slice_str("other"), false);
    begin_step(c, STEP_GROW, 2, s.to, MOVED);
    cluster_publish_all(c);
    await_phase(c, s.to, FILL_READY);
    assert_has(c, s.to, N_KEYS, "old");
    cluster_assert_holds(c, s.to, key_of(c, N_KEYS), "one");
    cluster_assert_holds(c, s.to, key_of(c, N_KEYS + 1), "other");
    assert_put(c, 0, "new"); /* it is written to, and not counted */
    cluster_settle(c);
    cluster_assert_holds(c, s.to, key_of(c, 0), "new");
    end_step(c, 2, s.to, MOVED, 1);
    cluster_publish_all(c);
    assert_put(c, 1, "newer");
    assert_true(c->answer.replicas >= 2);
    cluster_free(c);
}

/* Whoever does not know of the new fence may still take in what the copy would lack. */
static void nobody_is_copied_from_before_it_knows_of_the_fence(void **state)
{
    struct scene s = scene_new();
    struct cluster *c = s.c;

    begin_step(c, STEP_GROW, 2, s.to, MOVED);
    cluster_publish(c, s.to);
    cluster_publish(c, s.from);
    cluster_pass(c, 5000);
    assert_int_equal(c->filling[s.to].phase, FILL_COPYING);
    cluster_publish(c, 3 - s.from - s.to);
    await_phase(c, s.to, FILL_READY);
    cluster_free(c);
}

static void a_slot_that_joins_is_not_read(void **state)
{
    struct scene s = scene_new();
    struct cluster *c = s.c;
    struct wire_peer get = {.type = PEER_GET};

    begin_step(c, STEP_GROW, 2, s.to, MOVED);
    cluster_publish_all(c);
    await_phase(c, s.to, FILL_READY);
    get.u.get.key = key_of(c, 0);
    cluster_ask(c, 0, 2, &get);
    assert_int_equal(c->hand.error, ERR_NOT_YET);
    cluster_free(c);
}

/* Of three slots one is lost: the new one needs what both others have. */
static void one_in_the_place_of_a_lost_one_copies_a_majority(void **state)
{
    struct cluster *c = cluster_new(NULL);
    uint32_t lost = 0, one, other;
    struct ring_entry e;

    cluster_start(c);
    cluster_pass(c, 100);
    ring_lookup(c->ring, 0, &e);
    lost = (e.primary + 1) % 3;
    one = e.slots[(lost + 1) % 3].node;
    other = e.slots[(lost + 2) % 3].node;
    cluster_write_record(c, one, key_of(c, 0), 0, slice_str("one"), false);
    cluster_write_record(c, other, key_of(c, 1), 0, slice_str("other"), false);
    cluster_tell_links(c, other, false);
    /* on the same node, as if its disk had been replaced */
    begin_step(c, STEP_REPLACE, lost, e.slots[lost].node, MOVED);
    cluster_publish_all(c);
    cluster_pass(c, 3000);
    assert_int_equal(c->filling[e.slots[lost].node].phase, FILL_COPYING);
    cluster_tell_links(c, other, true);
    await_phase(c, e.slots[lost].node, FILL_READY);
    cluster_assert_holds(c, e.slots[lost].node, key_of(c, 0), "one");
    cluster_assert_holds(c, e.slots[lost].node, key_of(c, 1), "other");
    cluster_free(c);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(a_slot_moves_with_all_it_has),
        cmocka_unit_test(a_write_outlasts_the_change_of_hands),
        cmocka_unit_test(a_sealed_slot_serves_nobody_also_after_a_restart),
        cmocka_unit_test(nothing_is_sealed_without_permission),
        cmocka_unit_test(a_slot_in_which_much_changes_is_copied_on),
        cmocka_unit_test(a_target_that_is_killed_goes_on_where_it_was),
        cmocka_unit_test(what_an_earlier_stay_has_left_is_wiped_first),
        cmocka_unit_test(what_an_earlier_stay_has_left_damaged_is_wiped_as_well),
        cmocka_unit_test(what_is_damaged_while_it_is_filled_is_fetched_again),
        cmocka_unit_test(a_slot_that_has_just_moved_is_not_healed_at_once),
        cmocka_unit_test(many_records_are_loaded_in_one_piece),
        cmocka_unit_test(an_answer_of_which_nothing_is_taken_is_no_load),
        cmocka_unit_test(a_slot_does_not_move_without_what_is_damaged),
        cmocka_unit_test(a_job_that_is_cancelled_does_not_wait_for_what_is_damaged),
        cmocka_unit_test(what_has_moved_away_is_removed_after_a_while),
        cmocka_unit_test(a_node_that_is_out_keeps_its_old_copy_until_the_rebuild_ends),
        cmocka_unit_test(purge_floors_move_along),
        cmocka_unit_test(a_tombstone_does_not_outlive_its_floor_by_moving),
        cmocka_unit_test(one_more_slot_copies_what_all_have),
        cmocka_unit_test(nobody_is_copied_from_before_it_knows_of_the_fence),
        cmocka_unit_test(a_slot_that_joins_is_not_read),
        cmocka_unit_test(one_in_the_place_of_a_lost_one_copies_a_majority),
    };

    return cmocka_run_group_tests_name("fill", tests, NULL, NULL);
}
