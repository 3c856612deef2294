/* Stories of clusters whose level is raised: all members mark their directories, and then the ring
 * says so; some are away or too old, and some have disks that refuse. */
#include "job_rig.h"

#include "proto/level.h"

static struct rig rig;

static uint32_t level(void)
{
    return ring_wire(rig.ring)->level;
}

static void a_level_is_raised_when_all_members_are_marked(void **state)
{
    (void)state;
    rig_init(&rig, 3, 3);
    rig.slow_marks = true;
    order_level(&rig, 2, 2);
    pass(&rig, 1200); /* all are asked again, and write once */
    for (uint32_t n = 1; n <= 3; n++) {
        assert_int_equal(level(), 1);
        assert_false(rig.nodes[2].done);
        finish_mark(&rig, n);
        settle(&rig);
    }
    ASSERT_DONE(2, 0);
    assert_int_equal(level(), 2);
    for (uint32_t n = 1; n <= N; n++)
        assert_int_equal(rig.nodes[n].n_marks, n <= 3);
    order_level(&rig, 1, 2); /* it has that level */
    ASSERT_DONE(1, 0);
    assert_int_equal(rig.n_changes, 1);
    rig_deinit(&rig);
}

static void a_raise_that_fails_names_who_is_missing_and_the_next_one_goes_on(void **state)
{
    (void)state;
    rig_init(&rig, 5, 3);
    set_up(&rig, 2, false);
    order_level(&rig, 1, 2);
    pass(&rig, UNTIL_MS);
    ASSERT_DONE(1, -ERR_REFUSED);
    assert_string_equal(rig.nodes[1].why, "n2 has not answered: start it, or remove it first");
    set_up(&rig, 5, false);
    rig.nodes[3].knows = 1;
    order_level(&rig, 4, 2);
    pass(&rig, UNTIL_MS);
    ASSERT_DONE(4, -ERR_REFUSED);
    assert_string_equal(rig.nodes[4].why,
                        "n2 and n5 have not answered: start them, or remove them first; n3 is too "
                        "old for level 2: start a newer version on it first");
    assert_int_equal(rig.n_changes, 0);
    set_up(&rig, 2, true);
    set_up(&rig, 5, true);
    rig.nodes[3].knows = 2;
    order_level(&rig, 1, 2);
    ASSERT_DONE(1, 0);
    assert_int_equal(rig.nodes[1].n_marks, 1); /* it has the mark since the first order */
    assert_int_equal(level(), 2);
    rig_deinit(&rig);
}

static void a_disk_that_refuses_the_mark_is_asked_again(void **state)
{
    (void)state;
    rig_init(&rig, 3, 3);
    rig.nodes[1].refuses = rig.nodes[3].refuses = -ERR_NO_SPACE;
    order_level(&rig, 1, 2);
    pass(&rig, UNTIL_MS);
    ASSERT_DONE(1, -ERR_REFUSED);
    assert_string_equal(rig.nodes[1].why, "n1 and n3 could not mark their directories: out of "
                                          "space: writes are refused, reads and deletes work");
    order_level(&rig, 1, 2);
    pass(&rig, 700);
    rig.nodes[1].refuses = rig.nodes[3].refuses = 0;
    pass(&rig, 500);
    ASSERT_DONE(1, 0);
    rig_deinit(&rig);
}

static void a_level_is_never_lowered_and_none_is_raised_above_what_the_node_knows(void **state)
{
    (void)state;
    rig_init(&rig, 3, 3);
    rig.nodes[1].knows = 1;
    order_level(&rig, 1, 2);
    ASSERT_DONE(1, -ERR_LEVEL);
    assert_string_equal(rig.nodes[1].why,
                        "this node knows the levels up to 1: start a newer version on all nodes "
                        "first");
    rig.nodes[1].knows = 2;
    order_level(&rig, 1, 2);
    ASSERT_DONE(1, 0);
    order_level(&rig, 1, 1);
    ASSERT_DONE(1, -ERR_LEVEL);
    assert_string_equal(rig.nodes[1].why, "the cluster's level is 2, and is never lowered");
    rig_deinit(&rig);
}

static void a_request_for_level_5_succeeds_above_it(void **state)
{
    (void)state;
    rig_init(&rig, 3, 3);
    raise_level(&rig, LEVEL_HEALING);
    order_level(&rig, 1, LEVEL_PARTITIONS);
    ASSERT_DONE(1, 0);
    order_level(&rig, 1, LEVEL_ACCESS);
    ASSERT_DONE(1, -ERR_LEVEL);
    assert_int_equal(ring_wire(rig.ring)->level, LEVEL_HEALING);
    rig_deinit(&rig);
}

/* Node 4 becomes a member while the others are being asked; the ring is asked for with the others
 * alone, and loses. */
static void who_became_a_member_meanwhile_is_asked_as_well(void **state)
{
    struct plan_change change = add(&rig, 4);
    struct plan plan;

    (void)state;
    rig_init(&rig, 3, 3);
    make_plan(&rig, &change, 1, &plan);
    rig.slow = rig.slow_marks = true;
    rig.nodes[1].deaf = true;
    order_level(&rig, 1, 2);
    settle(&rig);
    for (uint32_t n = 1; n <= 3; n++)
        finish_mark(&rig, n);
    settle(&rig);
    assert_true(rig.nodes[1].asked);
    rig.slow = false;
    rig.nodes[1].down = true; /* its question to the register is on the way */
    commit(&rig, 2, &plan);
    ASSERT_DONE(2, 0);
    rig.nodes[1].down = rig.nodes[1].deaf = false;
    settle(&rig);
    assert_int_equal(rig.nodes[4].marking, 2);
    assert_false(rig.nodes[1].done);
    assert_int_equal(level(), 1);
    finish_mark(&rig, 4);
    ASSERT_DONE(1, 0);
    assert_int_equal(level(), 2);
    assert_non_null(ring_job(rig.ring)); /* which goes on */
    finish_job(&rig);
    assert_int_equal(level(), 2);
    rig_deinit(&rig);
}

static void what_became_of_a_raise_is_told_or_said_to_be_unknown(void **state)
{
    (void)state;
    rig_init(&rig, 3, 3);
    rig.slow = true;
    order_level(&rig, 1, 2);
    settle(&rig);
    answer(&rig, 1, REGISTER_UNKNOWN, true); /* the ring shows it */
    ASSERT_DONE(1, 0);
    rig_deinit(&rig);

    rig_init(&rig, 3, 3);
    rig.slow = true;
    order_level(&rig, 1, 2);
    settle(&rig);
    answer(&rig, 1, REGISTER_UNKNOWN, false);
    pass(&rig, UNTIL_MS);
    ASSERT_DONE(1, -ERR_UNKNOWN_OUTCOME);
    rig_deinit(&rig);

    rig_init(&rig, 3, 3);
    rig.slow = true;
    order_level(&rig, 1, 2);
    settle(&rig);
    while (!rig.nodes[1].done) {
        if (rig.nodes[1].asked)
            answer(&rig, 1, REGISTER_NOTHING, false);
        pass(&rig, 10);
    }
    ASSERT_DONE(1, -ERR_NO_QUORUM);
    rig_deinit(&rig);
}

#define MANY 100u

static struct ring *ring_of_many(void)
{
    static struct wire_member members[MANY];
    static char names[MANY][12];
    struct ring_form_input in = {.members = members,
                                 .n_members = MANY,
                                 .replicas = 3,
                                 .n_partitions = Q,
                                 .cluster_id.b = {1}};
    struct wire_ring formed;
    struct ring *ring;
    struct arena arena;

    for (uint32_t i = 0; i < MANY; i++) {
        snprintf(names[i], sizeof(names[i]), "n%u", i + 1);
        members[i] = (struct wire_member){
            .id = {{(uint8_t)(i + 1)}}, .name = slice_str(names[i]), .weight = 1};
    }
    arena_init(&arena, 64u << 20);
    assert_int_equal(ring_form(&in, &arena, &formed), 0);
    assert_int_equal(ring_new(&formed, NULL, NULL, &ring), 0);
    arena_deinit(&arena);
    return ring;
}

/* More than there is room for in one step. */
static void all_of_a_hundred_members_are_asked_at_once(void **state)
{
    struct rebalancer_event event = {.type = REBALANCER_RING, .now_ms = 1000, .wall_ms = 1};
    struct rebalancer_effects fx;
    struct wire_id self = {{1}};
    struct rebalancer *r = rebalancer_new(&self, 1);
    struct ring *ring = ring_of_many();
    uint32_t n_asked = 0, n_marks = 0;

    (void)state;
    event.u.ring = ring;
    rebalancer_step(r, &event, &fx);
    event.type = REBALANCER_ORDER;
    memset(&event.u, 0, sizeof(event.u));
    event.u.order.order = ORDER_LEVEL;
    event.u.order.value = 2;
    event.u.order.until_ms = 2000;
    do {
        rebalancer_step(r, &event, &fx);
        for (uint32_t i = 0; i < fx.n; i++) {
            n_asked += fx.list[i].type == REBALANCER_SEND && fx.list[i].msg.type == PEER_MARK;
            n_marks += fx.list[i].type == REBALANCER_MARK;
        }
        event.type = REBALANCER_TICK;
    } while (rebalancer_deadline_ms(r) <= event.now_ms);
    assert_int_equal(n_asked, MANY - 1);
    assert_int_equal(n_marks, 1);
    assert_int_equal(rebalancer_deadline_ms(r), 1500); /* then once more */
    event.now_ms = 2000;
    rebalancer_step(r, &event, &fx);
    assert_int_equal(fx.list[0].error, -ERR_REFUSED);
    assert_string_equal(fx.list[0].why, "n1, n2, n3 and 97 more have not answered: start them, or "
                                        "remove them first");
    rebalancer_free(r);
    ring_unref(ring);
}

/* A mark cannot be taken back. */
static void nobody_but_a_member_lets_a_directory_be_marked(void **state)
{
    struct wire_peer msg = {.type = PEER_MARK, .u.mark_level = 2};
    struct rebalancer_event event = {.type = REBALANCER_MESSAGE};

    (void)state;
    rig_init(&rig, 3, 3);
    event.u.message.from = rig.members[4].id;
    event.u.message.msg = &msg;
    feed(&rig, 1, event);
    settle(&rig);
    assert_int_equal(rig.nodes[1].n_marks, 0);
    event.u.message.from = rig.members[2].id;
    feed(&rig, 1, event);
    settle(&rig);
    assert_int_equal(rig.nodes[1].n_marks, 1);
    rig_deinit(&rig);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(a_level_is_raised_when_all_members_are_marked),
        cmocka_unit_test(a_raise_that_fails_names_who_is_missing_and_the_next_one_goes_on),
        cmocka_unit_test(a_disk_that_refuses_the_mark_is_asked_again),
        cmocka_unit_test(a_level_is_never_lowered_and_none_is_raised_above_what_the_node_knows),
        cmocka_unit_test(a_request_for_level_5_succeeds_above_it),
        cmocka_unit_test(who_became_a_member_meanwhile_is_asked_as_well),
        cmocka_unit_test(what_became_of_a_raise_is_told_or_said_to_be_unknown),
        cmocka_unit_test(all_of_a_hundred_members_are_asked_at_once),
        cmocka_unit_test(nobody_but_a_member_lets_a_directory_be_marked),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
