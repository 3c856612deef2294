/* Stories of drops and opens: each is one ring and no job, and opened partitions wait until all
 * workers of all members have heard of them. */
#include "edits.h"

static uint32_t bucket;

static void begin(uint32_t kind)
{
    rig_init(&rig, 4, 3);
    allow_partitions(&rig);
    bucket = create_three("b", kind);
    commit_sound(plan_of(edit(CHANGE_DROP, bucket, "g", "n")));
}

static int end(void **state)
{
    rig_deinit(&rig);
    return 0;
}

static const struct wire_row *row_of(const char *key)
{
    assert_int_not_equal(partition_of(bucket, key), RING_CLOSED);
    return ring_row(rig.ring, partition_of(bucket, key));
}

static void open_all(void)
{
    commit_sound(plan_of(edit(CHANGE_OPEN, bucket, NULL, NULL)));
}

static void an_open_gives_a_new_area_and_ends_its_wait_above_all_clocks(void **state)
{
    uint64_t epoch;

    begin(BUCKET_LWW);
    epoch = ring_epoch(rig.ring);
    assert_int_equal(partition_of(bucket, "h"), RING_CLOSED);
    rig.nodes[2].hlc = 70;
    rig.nodes[4].hlc = 50;
    rig.nodes[3].high = 90;
    open_all();
    assert_int_equal(ring_epoch(rig.ring), epoch + 2);
    assert_true(row_of("h")->area == 4 && row_of("h")->waits_for == 0);
    assert_int_equal(row_of("h")->born_hlc, 70);
    assert_true(row_of("a")->area == 1 && row_of("a")->born_hlc == 0);
    assert_int_equal(ring_wire(rig.ring)->n_rows, 3);
    assert_null(last_job(&rig));
}

static void a_strong_partition_is_born_above_all_stamps_too(void **state)
{
    begin(BUCKET_STRONG);
    rig.nodes[2].hlc = 70;
    rig.nodes[3].high = 90;
    open_all();
    assert_int_equal(row_of("h")->born_hlc, 90);
}

static void it_waits_for_each_worker_of_each_member(void **state)
{
    begin(BUCKET_LWW);
    for (uint32_t n = 1; n <= 4; n++) {
        rig.nodes[n].lags = true;
        open_all();
        pass(&rig, 1000);
        assert_int_equal(row_of("h")->waits_for, ring_epoch(rig.ring));
        rig.nodes[n].lags = false;
        pass(&rig, 200);
        assert_int_equal(row_of("h")->waits_for, 0);
        commit_sound(plan_of(edit(CHANGE_DROP, bucket, "g", "n")));
    }
}

static void an_answer_to_one_open_does_not_count_for_the_next(void **state)
{
    begin(BUCKET_LWW);
    rig.nodes[3].deaf = true;
    commit_sound(plan_of(edit(CHANGE_OPEN, bucket, "g", "h")));
    rig.nodes[4].deaf = true;
    commit_sound(plan_of(edit(CHANGE_OPEN, bucket, "k", "m")));
    rig.nodes[3].deaf = false;
    pass(&rig, 1000);
    assert_int_not_equal(row_of("l")->waits_for, 0);
    assert_int_equal(partition_of(bucket, "i"), RING_CLOSED);
    assert_int_equal(partition_of(bucket, "m"), RING_CLOSED);
    rig.nodes[4].deaf = false;
    pass(&rig, 200);
    assert_true(row_of("g")->waits_for == 0 && row_of("l")->waits_for == 0);
}

static void a_new_driver_ends_the_wait_once_the_old_one_is_removed(void **state)
{
    struct plan_change remove = about(PLAN_CHANGE_REMOVE, 1);
    struct plan plan;

    begin(BUCKET_LWW);
    rig.nodes[1].lags = true;
    open_all();
    set_up(&rig, 1, false);
    make_plan(&rig, &remove, 1, &plan);
    commit(&rig, 2, &plan);
    pass(&rig, 1000);
    assert_int_not_equal(row_of("h")->waits_for, 0);
    finish_job(&rig);
    pass(&rig, 200);
    assert_int_equal(row_of("h")->waits_for, 0);
}

static void a_driver_that_has_restarted_asks_again(void **state)
{
    begin(BUCKET_LWW);
    rig.nodes[4].lags = true;
    rig.nodes[3].hlc = 70;
    open_all();
    rebalancer_free(rig.nodes[1].r);
    rig.nodes[1].r = rebalancer_new(&rig.members[1].id, 1);
    feed(&rig, 1, (struct rebalancer_event){.type = REBALANCER_RING, .u.ring = rig.ring});
    rig.nodes[4].lags = false;
    pass(&rig, 200);
    assert_true(row_of("h")->waits_for == 0 && row_of("h")->born_hlc == 70);
}

static void a_node_that_is_down_stops_an_open_but_no_drop(void **state)
{
    struct plan plan;

    begin(BUCKET_LWW);
    set_up(&rig, 4, false);
    plan = plan_of(edit(CHANGE_OPEN, bucket, NULL, NULL));
    assert_int_equal(plan.n_refusals, 1);
    assert_non_null(strstr(plan.why, "n4 is down"));
    commit_sound(plan_of(edit(CHANGE_DROP, bucket, NULL, NULL)));
    assert_int_equal(ring_wire(rig.ring)->n_bounds, 1);
}

/* Node 1 proposes to drop all, and the register does not answer yet. */
static void propose_drop(void)
{
    struct plan plan;

    begin(BUCKET_LWW);
    plan = plan_of(edit(CHANGE_DROP, bucket, NULL, NULL));
    rig.slow = true;
    commit(&rig, 1, &plan);
}

static void a_drop_in_doubt_is_known_by_its_ring(void **state)
{
    propose_drop();
    answer(&rig, 1, REGISTER_UNKNOWN, true);
    ASSERT_DONE(1, 0);
}

static void a_drop_in_doubt_that_has_lost_is_stale(void **state)
{
    struct plan plan;

    propose_drop();
    answer(&rig, 1, REGISTER_UNKNOWN, false);
    plan = plan_of(edit(CHANGE_DROP, bucket, "n", NULL));
    commit(&rig, 2, &plan);
    answer(&rig, 2, REGISTER_DECIDED, true);
    ASSERT_DONE(1, -ERR_STALE_PLAN);
}

static void a_drop_in_doubt_is_not_done_again_after_an_open(void **state)
{
    struct plan plan;

    propose_drop();
    rig.nodes[1].deaf = true;
    answer(&rig, 1, REGISTER_UNKNOWN, true);
    settle(&rig);
    plan = plan_of(edit(CHANGE_OPEN, bucket, NULL, NULL));
    commit(&rig, 2, &plan);
    answer(&rig, 2, REGISTER_DECIDED, true);
    rig.nodes[1].deaf = false;
    ASSERT_DONE(1, -ERR_UNKNOWN_OUTCOME);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test_teardown(an_open_gives_a_new_area_and_ends_its_wait_above_all_clocks, end),
        cmocka_unit_test_teardown(a_strong_partition_is_born_above_all_stamps_too, end),
        cmocka_unit_test_teardown(it_waits_for_each_worker_of_each_member, end),
        cmocka_unit_test_teardown(an_answer_to_one_open_does_not_count_for_the_next, end),
        cmocka_unit_test_teardown(a_new_driver_ends_the_wait_once_the_old_one_is_removed, end),
        cmocka_unit_test_teardown(a_driver_that_has_restarted_asks_again, end),
        cmocka_unit_test_teardown(a_node_that_is_down_stops_an_open_but_no_drop, end),
        cmocka_unit_test_teardown(a_drop_in_doubt_is_known_by_its_ring, end),
        cmocka_unit_test_teardown(a_drop_in_doubt_that_has_lost_is_stale, end),
        cmocka_unit_test_teardown(a_drop_in_doubt_is_not_done_again_after_an_open, end),
    };

    return cmocka_run_group_tests_name("rebalancer_open", tests, NULL, NULL);
}
