/* Stories of drops and opens from level 6 on: a drop waits for a majority of its replicas, and an
 * open only for the drops that it overlaps. The cluster has five nodes, and node 1 drives. */
#include "edits.h"

#include "proto/level.h"
#include "server/core/ring/drop_fence.h"

static uint32_t bucket;
/* The nodes that hold "g .. n", ascending. So only the first can be the driver. */
static uint32_t replicas[3];

static void find_replicas(void)
{
    uint32_t partition = partition_of(bucket, "h"), n_found = 0;

    for (uint32_t n = 1; n <= 5; n++)
        if (ring_home(rig.ring, partition, (uint32_t)member_of(&rig, n)).stay == STAY_READY)
            replicas[n_found++] = n;
    assert_int_equal(n_found, 3);
}

static void begin_at(uint32_t level, uint32_t kind)
{
    rig_init(&rig, 5, 3);
    raise_level(&rig, level);
    bucket = create_three("b", kind);
    find_replicas();
}

static void begin(uint32_t kind)
{
    begin_at(LEVEL_DROP_FENCE, kind);
}

static int end(void **state)
{
    rig_deinit(&rig);
    return 0;
}

static size_t n_drops(void)
{
    return ring_wire(rig.ring)->n_drops;
}

static const struct wire_row *row_of(const char *key)
{
    assert_int_not_equal(partition_of(bucket, key), RING_CLOSED);
    return ring_row(rig.ring, partition_of(bucket, key));
}

static bool is_unreadable(const char *key)
{
    const struct wire_ring *ring = ring_wire(rig.ring);
    bool has_key = drop_fence_has_key(ring, bucket, slice_str(key));

    assert_true(has_key == drop_fence_overlaps(ring, bucket, (struct order_span){0}));
    return has_key;
}

static struct plan plan_drop(void)
{
    return plan_of(edit(CHANGE_DROP, bucket, "g", "n"));
}

static struct plan plan_open(void)
{
    return plan_of(edit(CHANGE_OPEN, bucket, NULL, NULL));
}

/* Two replicas do not confirm, although they are up. The order ends by its deadline. */
static void drop_slowly(void)
{
    struct plan plan = plan_drop();

    rig.nodes[replicas[1]].deaf = rig.nodes[replicas[2]].deaf = true;
    commit(&rig, 1, &plan);
    pass(&rig, UNTIL_MS / 4);
    assert_false(rig.nodes[1].done);
    pass(&rig, UNTIL_MS / 2);
    ASSERT_DONE(1, 0);
    assert_int_equal(n_drops(), 1);
    assert_true(is_unreadable("h"));
}

static void lose_two_replicas(void)
{
    set_up(&rig, replicas[1], false);
    set_up(&rig, replicas[2], false);
}

/* ---- partitions ---------------------------------------------------------------------------- */

static void a_drop_takes_two_rings_and_an_open_one_while_a_replica_is_down(void **state)
{
    uint64_t epoch;

    begin(BUCKET_LWW);
    set_up(&rig, replicas[2], false);
    epoch = ring_epoch(rig.ring);
    commit_sound(plan_drop());
    assert_true(ring_epoch(rig.ring) == epoch + 2 && n_drops() == 0);
    commit_sound(plan_open());
    assert_true(ring_epoch(rig.ring) == epoch + 3 && row_of("h")->waits_for == 0);
    assert_int_equal(
        ring_home(rig.ring, partition_of(bucket, "h"), (uint32_t)member_of(&rig, replicas[2])).stay,
        STAY_NONE);
}

static void a_partition_is_born_above_the_highest_report_of_any_drop(void **state)
{
    for (uint32_t kind = BUCKET_LWW; kind <= BUCKET_STRONG; kind++) {
        begin(kind);
        rig.nodes[replicas[2]].deaf = true;
        rig.nodes[replicas[0]].hlc = 70;
        rig.nodes[replicas[0]].high = 90;
        rig.nodes[replicas[1]].hlc = 50;
        commit_sound(plan_drop());
        rig.nodes[replicas[2]].deaf = false;
        rig.nodes[replicas[0]].hlc = rig.nodes[replicas[0]].high = 0;
        commit_sound(plan_of(edit(CHANGE_DROP, bucket, "n", NULL)));
        commit_sound(plan_open());
        assert_int_equal(row_of("h")->born_hlc, kind == BUCKET_STRONG ? 90 : 70);
        rig_deinit(&rig);
    }
}

static void a_majority_of_the_members_does_not_stand_for_the_replicas(void **state)
{
    begin(BUCKET_LWW);
    drop_slowly();
    rig.nodes[replicas[2]].deaf = false;
    pass(&rig, 200);
    assert_int_equal(n_drops(), 0);
}

static void a_replica_confirms_only_once_all_its_workers_have_the_ring(void **state)
{
    begin(BUCKET_LWW);
    drop_slowly();
    rig.nodes[replicas[2]].deaf = false;
    rig.nodes[replicas[2]].lags = true;
    pass(&rig, 500);
    assert_int_equal(n_drops(), 1);
    rig.nodes[replicas[2]].lags = false;
    pass(&rig, 200);
    assert_int_equal(n_drops(), 0);
}

static void only_an_open_that_overlaps_a_pending_drop_waits(void **state)
{
    begin(BUCKET_STRONG);
    commit_sound(plan_of(edit(CHANGE_DROP, bucket, "n", NULL)));
    rig.nodes[replicas[1]].high = 90;
    drop_slowly();
    commit_sound(plan_of(edit(CHANGE_OPEN, bucket, "n", NULL)));
    commit_sound(plan_open());
    assert_true(row_of("x")->waits_for == 0 && row_of("h")->waits_for != 0);
    rig.nodes[replicas[1]].deaf = false;
    pass(&rig, 200);
    assert_true(row_of("h")->waits_for == 0 && row_of("h")->born_hlc == 90);
}

static void a_replica_that_is_being_replaced_cannot_confirm(void **state)
{
    uint32_t states[(Q + 3) * 3], partition;
    bool has_confirmed[N] = {0};
    struct wire_ring ring;
    struct ring_entry e;

    begin(BUCKET_LWW);
    partition = partition_of(bucket, "h");
    ring_lookup(rig.ring, partition, &e);
    ring = *ring_wire(rig.ring);
    assert_int_equal(ring.n_partitions * ring.n_slots, ARRAY_LEN(states));
    ring.slot_state = memcpy(states, ring.slot_state, sizeof(states));
    states[partition * ring.n_slots] = SLOT_REPLACING;
    assert_int_equal(drop_fence_begin(&ring, bucket,
                                      (struct order_span){slice_str("g"), slice_str("n")},
                                      (struct slice){0}, &rig.arena),
                     0);
    has_confirmed[e.slots[0].member] = has_confirmed[e.slots[1].member] = true;
    assert_ptr_equal(drop_fence_blocker(&ring, ring.drops, has_confirmed),
                     &ring.members[e.slots[2].member]);
}

static void a_lost_majority_holds_an_open_until_an_operator_removes_the_nodes(void **state)
{
    bool has_confirmed[N] = {0};
    struct wire_member members[N];
    struct wire_ring ring;
    struct plan plan;

    begin(BUCKET_LWW);
    lose_two_replicas();
    plan = plan_drop();
    assert_non_null(strstr(plan.warning, "too few replicas can confirm"));
    commit_sound(plan);
    assert_int_equal(n_drops(), 1);
    assert_false(is_unreadable("h"));
    assert_non_null(strstr(plan_open().why, "has yet to confirm the drop"));

    ring = *ring_wire(rig.ring);
    ring.members = memcpy(members, ring.members, ring.n_members * sizeof(*members));
    has_confirmed[member_of(&rig, replicas[0])] = true;
    members[member_of(&rig, replicas[1])].id.b[1] = 0xee; /* no longer a member */
    assert_non_null(drop_fence_blocker(&ring, ring.drops, has_confirmed));
    members[member_of(&rig, replicas[2])].id.b[1] = 0xee;
    assert_null(drop_fence_blocker(&ring, ring.drops, has_confirmed));
    has_confirmed[member_of(&rig, replicas[0])] = false;
    assert_non_null(drop_fence_blocker(&ring, ring.drops, has_confirmed));
}

static void a_drop_stalls_when_its_replicas_fail_and_writes_still_wait(void **state)
{
    begin(BUCKET_STRONG);
    rig.nodes[replicas[1]].high = 90;
    drop_slowly();
    commit_sound(plan_open());
    set_up(&rig, replicas[1], false);
    pass(&rig, 200);
    assert_true(is_unreadable("h"));
    set_up(&rig, replicas[2], false);
    pass(&rig, 200);
    assert_true(!is_unreadable("h") && row_of("h")->waits_for != 0);
    rig.nodes[replicas[1]].deaf = false;
    set_up(&rig, replicas[1], true);
    pass(&rig, 200);
    assert_true(n_drops() == 0 && row_of("h")->waits_for == 0 && row_of("h")->born_hlc == 90);
}

static void a_recovery_asks_the_replicas_again(void **state)
{
    struct ring *recovered;

    begin(BUCKET_LWW);
    drop_slowly();
    recovered = rig_recover(&rig);
    assert_int_equal(drop_fence_awaited(ring_wire(recovered)), ring_epoch(recovered));
    ring_unref(recovered);
}

/* ---- buckets ------------------------------------------------------------------------------- */

static struct wire_bucket_request about_bucket(enum wire_bucket_order order, const char *name)
{
    return (struct wire_bucket_request){.order = order, .bucket.name = slice_str(name)};
}

static void a_name_is_reused_only_after_the_replicas_that_are_up_have_confirmed(void **state)
{
    begin(BUCKET_LWW);
    rig.nodes[replicas[1]].deaf = rig.nodes[replicas[2]].deaf = true;
    order_bucket(&rig, 1, about_bucket(BUCKET_DROP, "b"));
    pass(&rig, UNTIL_MS);
    ASSERT_DONE(1, 0);
    order_bucket(&rig, 1, about_bucket(BUCKET_CREATE, "b"));
    pass(&rig, UNTIL_MS / 4);
    assert_false(rig.nodes[1].done);
    rig.nodes[replicas[2]].deaf = false;
    pass(&rig, 200);
    ASSERT_DONE(1, 0);
}

static void a_lost_majority_does_not_hold_a_name(void **state)
{
    const char *const names[] = {"b", "shared"};

    begin(BUCKET_LWW);
    assert_int_equal(order_bucket_at_1(&rig, about_bucket(BUCKET_CREATE, "shared")), 0);
    lose_two_replicas();
    for (size_t i = 0; i < ARRAY_LEN(names); i++) {
        assert_int_equal(order_bucket_at_1(&rig, about_bucket(BUCKET_DROP, names[i])), 0);
        assert_int_equal(order_bucket_at_1(&rig, about_bucket(BUCKET_CREATE, names[i])), 0);
        assert_int_equal(n_drops(), i + 1);
    }
}

static void a_name_also_waits_for_the_earlier_drops_of_its_partitions(void **state)
{
    begin(BUCKET_LWW);
    lose_two_replicas();
    commit_sound(plan_of(edit(CHANGE_DROP, bucket, NULL, NULL)));
    assert_int_equal(order_bucket_at_1(&rig, about_bucket(BUCKET_DROP, "b")), 0);
    assert_true(n_drops() == 1 && drop_fence_holds_name(ring_wire(rig.ring), slice_str("b")));
}

/* ---- the upgrade --------------------------------------------------------------------------- */

static void opens_wait_until_all_members_have_the_ring_of_level_6(void **state)
{
    begin_at(LEVEL_PARTITIONS, BUCKET_STRONG);
    commit_sound(plan_drop());
    assert_int_equal(n_drops(), 0);
    rig.nodes[5].deaf = true;
    rig.nodes[5].high = 90;
    raise_level(&rig, LEVEL_DROP_FENCE);
    pass(&rig, UNTIL_MS);
    commit_sound(plan_open());
    assert_int_not_equal(row_of("h")->waits_for, 0);
    rig.nodes[5].deaf = false;
    pass(&rig, 200);
    assert_true(n_drops() == 0 && row_of("h")->waits_for == 0 && row_of("h")->born_hlc == 90);
}

#define STORY(f) cmocka_unit_test_teardown(f, end)

int main(void)
{
    const struct CMUnitTest tests[] = {
        STORY(a_drop_takes_two_rings_and_an_open_one_while_a_replica_is_down),
        cmocka_unit_test(a_partition_is_born_above_the_highest_report_of_any_drop),
        STORY(a_majority_of_the_members_does_not_stand_for_the_replicas),
        STORY(a_replica_confirms_only_once_all_its_workers_have_the_ring),
        STORY(only_an_open_that_overlaps_a_pending_drop_waits),
        STORY(a_replica_that_is_being_replaced_cannot_confirm),
        STORY(a_lost_majority_holds_an_open_until_an_operator_removes_the_nodes),
        STORY(a_drop_stalls_when_its_replicas_fail_and_writes_still_wait),
        STORY(a_recovery_asks_the_replicas_again),
        STORY(a_name_is_reused_only_after_the_replicas_that_are_up_have_confirmed),
        STORY(a_lost_majority_does_not_hold_a_name),
        STORY(a_name_also_waits_for_the_earlier_drops_of_its_partitions),
        STORY(opens_wait_until_all_members_have_the_ring_of_level_6),
    };

    return cmocka_run_group_tests_name("drop_fence", tests, NULL, NULL);
}
