/* The steward splits, spreads and merges a range bucket whose keys are "0000" to "9999". */
#include "rounds.h"

#include "proto/level.h"
#include "server/core/ring/action_log.h"

#include "server/core/register/register_recover.h"

#include <stdlib.h>

#define KEYS 10000u
#define MIB (1u << 20)

static struct {
    uint64_t bytes;              /* of each key */
    uint32_t hot_first, hot_end; /* keys that get requests */
    uint32_t requests;           /* of each of those */
    enum wire_obstacle obstacle;
} data;

static uint32_t number_of(struct slice bound, uint32_t otherwise)
{
    char digits[] = "0000";

    if (bound.len == 0)
        return otherwise;
    memcpy(digits, bound.data, bound.len);
    return (uint32_t)strtoul(digits, NULL, 10);
}

static const struct slice *bound_of(uint32_t number)
{
    static char digits[KEYS][8];
    static struct slice bounds[KEYS];

    snprintf(digits[number], sizeof(digits[0]), "%04u", number % KEYS);
    bounds[number] = slice_str(digits[number]);
    return &bounds[number];
}

static void weigh(struct cut cut, struct wire_size *ret)
{
    uint32_t first = number_of(cut.low, 0), end = number_of(cut.high, KEYS);
    uint32_t hot_first = first > data.hot_first ? first : data.hot_first;
    uint32_t hot_end = end < data.hot_end ? end : data.hot_end;

    ret->n_bytes = (end - first) * data.bytes;
    ret->requests = hot_first < hot_end ? (hot_end - hot_first) * data.requests : 0;
    ret->obstacle = data.obstacle;
    if (data.obstacle)
        return;
    ret->bounds = bound_of((first + end) / 2);
    ret->n_bounds = 1;
    if (ret->requests)
        ret->hot_bound = *bound_of((hot_first + hot_end) / 2);
}

static void begin_bucket(uint32_t n, uint64_t bytes)
{
    begin_rounds(n);
    memset(&data, 0, sizeof(data));
    data.bytes = bytes;
    told.weigh = weigh;
    assert_int_equal(
        create_with((struct wire_layout){SCHEME_RANGE}, (struct wire_policy){.split_bytes = MIB}),
        0);
}

static void assert_quiet(void)
{
    uint64_t epoch = ring_epoch(rig.ring);

    rounds(2 * STEWARD_SMALL_ROUNDS);
    assert_int_equal(ring_epoch(rig.ring), epoch);
}

static void a_growing_bucket_is_split_and_spread_and_then_left_alone(void **state)
{
    for (begin_bucket(5, 100); data.bytes < 3000; data.bytes += data.bytes / 4)
        rounds(1);
    rounds(5);
    assert_int_equal(n_open(), 64);
    for (uint32_t n = 1; n <= 5; n++)
        assert_in_range(n_own_slots(n), 37, 40);
    assert_has(deed("split"), "and the limit is 1.0 MiB");
    assert_has(deed("move"), "more than their share");
    assert_null(last_job(&rig));
    assert_quiet();
}

static void a_bucket_that_is_split_in_every_round_is_spread_meanwhile(void **state)
{
    begin_bucket(6, 20000);
    rounds(7);
    assert_in_range(n_open(), 16, 255);
    assert_has(deed("move"), "more than their share");
}

static void partitions_that_are_busy_but_not_hot_are_spread(void **state)
{
    begin_bucket(6, 1600);
    data.hot_end = KEYS;
    data.requests = 2;
    rounds(12);
    assert_int_equal(n_open(), 16);
    for (uint32_t n = 1; n <= 6; n++)
        assert_in_range(n_own_slots(n), 7, 9);
    assert_quiet();
}

static void what_has_become_small_is_aligned_and_merged_after_a_while(void **state)
{
    begin_bucket(6, 800);
    rounds(10);
    assert_int_equal(n_open(), 8);
    data.bytes = 1;
    rounds(STEWARD_SMALL_ROUNDS - 2);
    assert_int_equal(n_open(), 8);
    rounds(6);
    assert_int_equal(n_open(), 1);
    assert_has(deed("merge"), "8 partitions into [all keys]");
    assert_quiet();
}

static void nothing_is_merged_while_a_member_is_down(void **state)
{
    begin_bucket(3, 200);
    rounds(2);
    data.bytes = 1;
    set_up(&rig, 3, false);
    assert_quiet();
    set_up(&rig, 3, true);
    rounds(STEWARD_SMALL_ROUNDS + 2);
    assert_int_equal(n_open(), 1);
}

/* A pin keeps the bucket off n4. */
static void from_level_6_a_merge_waits_only_for_its_replicas(void **state)
{
    struct wire_change pin;

    begin_bucket(4, 1);
    tag_all("123");
    pin = edit(CHANGE_PIN, the_bucket(), NULL, NULL);
    pin.tag = eu;
    carry_out(plan_of(pin));
    data.bytes = 200;
    rounds(2);
    assert_int_equal(n_open(), 2);
    data.bytes = 1;
    set_up(&rig, 4, false);
    assert_quiet();
    set_up(&rig, 4, true);
    raise_level(&rig, LEVEL_HEALING);
    set_up(&rig, 3, false);
    assert_quiet();
    set_up(&rig, 3, true);
    set_up(&rig, 4, false);
    rounds(STEWARD_SMALL_ROUNDS + 2);
    assert_int_equal(n_open(), 1);
}

static void a_bound_that_an_operator_has_named_stays(void **state)
{
    begin_bucket(3, 400);
    rounds(4);
    assert_int_equal(n_open(), 4);
    commit_sound(plan_of(edit(CHANGE_SPLIT, the_bucket(), "5000", NULL)));
    data.bytes = 1;
    rounds(2 * STEWARD_SMALL_ROUNDS);
    assert_int_equal(n_open(), 2);
    assert_int_not_equal(partition_of(the_bucket(), "4999"), partition_of(the_bucket(), "5000"));
}

static uint32_t primary_of(const char *key)
{
    struct ring_entry e;

    ring_lookup(rig.ring, partition_of(the_bucket(), key), &e);
    return e.slots[e.primary].member;
}

static void a_hot_interval_gets_two_primaries_and_two_sets_of_members(void **state)
{
    char left[N + 1];

    begin_bucket(6, 800);
    rounds(10);
    data.hot_first = 100;
    data.hot_end = 200;
    data.requests = 80;
    rounds(STEWARD_HOT_ROUNDS - 1);
    assert_int_equal(n_open(), 8);
    rounds(4);
    assert_has(deed("split"), "[.. 0150] and [0150 .. 1250]: it had 8000 requests a second");
    snprintf(left, sizeof(left), "%s", holders(partition_of(the_bucket(), "0149")));
    assert_null(strpbrk(holders(partition_of(the_bucket(), "0150")), left));
    assert_int_not_equal(primary_of("0149"), primary_of("0150"));
    rounds(5);
    assert_quiet();
}

static void load_splits_nothing_if_no_other_member_could_take_a_half(void **state)
{
    begin_bucket(3, 1);
    data.hot_end = KEYS;
    data.requests = 1;
    assert_quiet();
}

static void what_cannot_be_split_is_told_with_the_cure_while_it_lasts(void **state)
{
    begin_bucket(3, 200);
    data.obstacle = OBSTACLE_GROWING_END;
    rounds(STEWARD_HOT_ROUNDS + 1);
    assert_has(status(), "the partition b all keys is too busy");
    assert_has(status(), "--by time");
    assert_quiet();
    data.obstacle = OBSTACLE_NONE;
    data.bytes = 1;
    rounds(STEWARD_HOT_ROUNDS + 1);
    assert_null(strstr(status(), "too busy"));
}

static void the_steward_can_be_switched_off_and_then_gives_up_its_moves(void **state)
{
    begin_bucket(6, 200);
    pass(&rig, 3ull * ROUND_MS);
    assert_true(ring_wire(rig.ring)->n_steps > 0);
    data.bytes = 2000;
    assert_int_equal(set_policy(POLICY_IS_MANUAL, (struct wire_policy){.is_manual = true}), 0);
    assert_int_equal(ring_wire(rig.ring)->n_steps, 0);
    assert_quiet();
    assert_int_equal(set_policy(POLICY_IS_MANUAL, (struct wire_policy){0}), 0);
    rounds(8);
    assert_int_equal(n_open(), 32);
}

static void its_moves_yield_to_a_plan_and_to_a_split(void **state)
{
    begin_bucket(6, 200);
    pass(&rig, 3ull * ROUND_MS);
    assert_true(n_begun(&rig) > 0);
    commit_sound(plan_of(edit(CHANGE_SPLIT, the_bucket(), "2500", "7500")));
    assert_int_equal(ring_wire(rig.ring)->n_steps, 0);
    pass(&rig, 2ull * ROUND_MS);
    assert_true(n_begun(&rig) > 0);
    commit_sound(plan_for(about(PLAN_CHANGE_DRAIN, 6)));
    assert_int_equal(last_job(&rig)->number, 1);
    finish_job(&rig);
    assert_int_equal(member_of(&rig, 6), -1);
}

static void its_moves_wait_for_no_member_and_go_to_none_that_lacks_room(void **state)
{
    uint32_t target;

    begin_bucket(6, 200);
    pass(&rig, 3ull * ROUND_MS);
    target = ring_wire(rig.ring)->steps[0].member;
    set_up(&rig, target + 1, false);
    pass(&rig, 10000);
    for (size_t i = 0; i < ring_wire(rig.ring)->n_steps; i++)
        assert_int_not_equal(ring_wire(rig.ring)->steps[i].member, target);
    told.is_unfit[target] = true;
    set_up(&rig, target + 1, true);
    data.bytes = 800;
    rounds(20);
    assert_int_equal(n_own_slots(target + 1), 0);
}

/* Each such move would be given up at once, and be made again in the next round. */
static void its_moves_go_to_no_member_that_the_driver_does_not_reach(void **state)
{
    begin_bucket(6, 0);
    for (uint32_t n = 4; n <= 6; n++)
        feed(&rig, 1,
             (struct rebalancer_event){.type = REBALANCER_SEEN,
                                       .u.seen = {rig.members[n].id, .up = true, .cut = true}});
    data.bytes = 800;
    rounds(20);
    assert_quiet();
}

static struct ring *recovered(void)
{
    struct register_recovery recovery;
    struct buf packed = {0};
    struct wire_ring next;
    struct ring *ring;

    assert_int_equal(wire_ring_pack(ring_wire(rig.ring), &packed), 0);
    assert_int_equal(register_recover(&rig.members[2].id, 1, 99, buf_slice(&packed),
                                      (struct slice){0}, 0, &rig.arena, &recovery),
                     0);
    assert_int_equal(wire_ring_unpack(blob_slice(recovery.ring), &rig.arena, &next), 0);
    assert_int_equal(ring_new(&next, NULL, NULL, &ring), 0);
    blob_unref(recovery.ring);
    blob_unref(recovery.accepted);
    buf_deinit(&packed);
    return ring;
}

/* If the recovery was done on the wrong node, neither side could follow the other afterwards. */
static void a_recovery_ends_its_moves_and_it_rests_until_another_member_follows(void **state)
{
    struct ring *ring;

    begin_bucket(6, 200);
    pass(&rig, 3ull * ROUND_MS);
    assert_true(n_begun(&rig) > 0);
    ring = recovered();
    assert_null(ring_next_fault(rig.ring, ring));
    assert_int_equal(ring_wire(ring)->n_steps, 0);
    assert_false(steward_has_work(ring));
    ring_unref(ring);
}

static void the_history_is_bounded_and_numbered(void **state)
{
    const struct wire_ring *w;

    begin_bucket(3, 20000);
    rounds(20);
    w = ring_wire(rig.ring);
    assert_int_equal(n_open(), 256);
    assert_int_equal(w->n_deeds, LIMIT_DEEDS_MAX);
    assert_int_equal(w->deeds[LIMIT_DEEDS_MAX - 1].number, 255);
}

static void a_create_may_be_repeated_after_the_steward_has_split(void **state)
{
    const struct wire_layout layout = {SCHEME_RANGE};

    begin_bucket(3, 800);
    rounds(5);
    assert_int_equal(create_with(layout, (struct wire_policy){.split_bytes = MIB}), 0);
    assert_int_equal(create_with(layout, (struct wire_policy){0}), -ERR_REFUSED);
    assert_int_equal(set_policy(POLICY_KEEP, (struct wire_policy){.keep_ms = 1}), -ERR_REFUSED);
    assert_has(rig.nodes[1].why, "--by time");
}

static void no_move_fills_a_disk(void **state)
{
    static const uint64_t room_bytes[N] = {0};

    begin_bucket(6, 800);
    rounds(10);
    told.room_bytes = room_bytes;
    assert_int_equal(set_policy(POLICY_SPLIT_BYTES, (struct wire_policy){0}), 0);
    rounds(2 * STEWARD_SMALL_ROUNDS);
    assert_true(n_open() > 1);
    assert_quiet();
    told.room_bytes = NULL;
    rounds(5);
    assert_int_equal(n_open(), 1);
}

static void neither_the_steward_nor_operators_crowd_the_other_out_of_the_history(void **state)
{
    const struct wire_deed split = {.verb = slice_str("split")};
    const struct slice drop = slice_str("drop shop acme"), ann = slice_str("ann");
    struct wire_ring w = {.level = LEVEL_PARTITIONS - 1};
    struct wire_job_result result;
    struct arena arena;

    arena_init(&arena, SIZE_MAX);
    assert_int_equal(action_log_add_change(&w, drop, ann, 1, &arena), 0);
    assert_int_equal(w.n_deeds, 0);
    w.level++;
    assert_int_equal(action_log_add_change(&w, drop, ann, 1, &arena), 0);
    for (uint32_t i = 0; i < 200; i++)
        assert_int_equal(action_log_add(&w, split, &arena), 0);
    assert_int_equal(action_log_tell(&w, &arena, &result), 0);
    assert_true(result.n_changes == 1 && result.n_steward == LIMIT_DEEDS_MAX - 1);
    assert_true(slice_equal(result.changes[0].what, drop));
    for (uint32_t i = 0; i < 200; i++)
        assert_int_equal(action_log_add_change(&w, drop, ann, 2, &arena), 0);
    assert_int_equal(action_log_add(&w, split, &arena), 0);
    assert_int_equal(action_log_tell(&w, &arena, &result), 0);
    assert_true(result.n_changes == LIMIT_DEEDS_MAX / 2 && result.n_steward == result.n_changes);
    assert_int_equal(result.steward[result.n_steward - 1].number, 201);
    arena_deinit(&arena);
}

static void a_busy_application_displaces_only_its_own_bulk_writes(void **state)
{
    struct slice what = slice_str("range delete in b"), ann = slice_str("ann"),
                 app = slice_str("app");
    struct wire_ring w = {.level = LEVEL_BULK_HISTORY - 1};
    struct wire_job_result result;
    struct arena arena;
    uint32_t n_admitted = 0;

    arena_init(&arena, SIZE_MAX);
    assert_int_equal(action_log_judge_bulk(&w, ann, 1), -ERR_LEVEL_LOW);
    w.level++;
    assert_int_equal(action_log_add_bulk(&w, what, ann, 1, &arena), 0);
    for (uint64_t second = 1; second <= 3600; second++) {
        if (action_log_judge_bulk(&w, app, second * 1000) == 0)
            continue;
        assert_int_equal(action_log_add_bulk(&w, what, app, second * 1000, &arena), 0);
        n_admitted++;
    }
    assert_int_equal(n_admitted, 6 * ACTION_LOG_BULK_PER_REQUESTER);
    assert_int_equal(action_log_tell(&w, &arena, &result), 0);
    assert_true(result.n_changes == ACTION_LOG_BULK_MAX && result.n_steward == 0);
    assert_true(slice_equal(result.changes[0].why, ann));
    arena_deinit(&arena);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test_teardown(a_growing_bucket_is_split_and_spread_and_then_left_alone, end),
        cmocka_unit_test_teardown(a_bucket_that_is_split_in_every_round_is_spread_meanwhile, end),
        cmocka_unit_test_teardown(partitions_that_are_busy_but_not_hot_are_spread, end),
        cmocka_unit_test_teardown(what_has_become_small_is_aligned_and_merged_after_a_while, end),
        cmocka_unit_test_teardown(nothing_is_merged_while_a_member_is_down, end),
        cmocka_unit_test_teardown(from_level_6_a_merge_waits_only_for_its_replicas, end),
        cmocka_unit_test_teardown(a_bound_that_an_operator_has_named_stays, end),
        cmocka_unit_test_teardown(a_hot_interval_gets_two_primaries_and_two_sets_of_members, end),
        cmocka_unit_test_teardown(load_splits_nothing_if_no_other_member_could_take_a_half, end),
        cmocka_unit_test_teardown(what_cannot_be_split_is_told_with_the_cure_while_it_lasts, end),
        cmocka_unit_test_teardown(the_steward_can_be_switched_off_and_then_gives_up_its_moves, end),
        cmocka_unit_test_teardown(its_moves_yield_to_a_plan_and_to_a_split, end),
        cmocka_unit_test_teardown(its_moves_wait_for_no_member_and_go_to_none_that_lacks_room, end),
        cmocka_unit_test_teardown(its_moves_go_to_no_member_that_the_driver_does_not_reach, end),
        cmocka_unit_test_teardown(
            a_recovery_ends_its_moves_and_it_rests_until_another_member_follows, end),
        cmocka_unit_test_teardown(the_history_is_bounded_and_numbered, end),
        cmocka_unit_test(a_busy_application_displaces_only_its_own_bulk_writes),
        cmocka_unit_test_teardown(a_create_may_be_repeated_after_the_steward_has_split, end),
        cmocka_unit_test_teardown(no_move_fills_a_disk, end),
        cmocka_unit_test(neither_the_steward_nor_operators_crowd_the_other_out_of_the_history),
    };

    return cmocka_run_group_tests_name("steward_split_merge", tests, NULL, NULL);
}
