/* Stories of orders about users: through nodes whose ring is old, side by side, during a job, and
 * with a register that leaves the outcome open. */
#include "job_rig.h"

#include "proto/level.h"
#include "server/core/access/access.h"

static struct rig rig;
static struct access_order orders[N + 1]; /* of each node */
static const char *asker;

static void begin(void)
{
    rig_init(&rig, 3, 3);
    for (uint32_t n = 1; n <= N; n++)
        rig.nodes[n].knows = LEVEL_ACCESS;
    order_level(&rig, 1, LEVEL_ACCESS);
    ASSERT_DONE(1, 0);
    rig.n_changes = rig.n_reads = 0;
    asker = "";
}

static void give(uint32_t at, struct access_order what)
{
    static uint64_t last_id;
    struct rebalancer_event event = {.type = REBALANCER_ORDER};

    orders[at] = what;
    orders[at].id = ++last_id;
    orders[at].asker = slice_str(asker ? asker : "");
    event.u.order.order = ORDER_ACCESS;
    event.u.order.until_ms = rig.now_ms + UNTIL_MS;
    event.u.order.access = &orders[at];
    rig.nodes[at].done = false;
    feed(&rig, at, event);
}

/* ADD, GRANT and REVOKE name the role admin. */
static void ask(uint32_t at, enum wire_access_order kind, const char *name)
{
    static const struct slice admin = {(const uint8_t *)"admin", 5};

    give(at,
         (struct access_order){.request = {.order = kind, .user = {slice_str(name), &admin, 1}}});
}

static void change(uint32_t at, enum wire_access_order kind, const char *name)
{
    ask(at, kind, name);
    ASSERT_DONE(at, 0);
}

/* In the decided ring. */
static bool is_admin(const char *name)
{
    const struct access_user *user;
    struct access *access;
    bool is;

    assert_int_equal(access_new(ring_wire(rig.ring)->access, &access), 0);
    user = access_find_user(access, slice_str(name));
    is = user && access_has(user, RIGHT_ADMIN, 0, (struct slice){0});
    access_unref(access);
    return is;
}

/* The node has been deaf. It must not have answered by its old ring. */
static void let_hear(uint32_t n)
{
    pass(&rig, 100);
    assert_false(rig.nodes[n].done);
    rig.nodes[n].deaf = false;
    pass(&rig, 500);
}

static void each_order_makes_one_ring_and_its_repetition_none(void **state)
{
    begin();
    change(1, ACCESS_USER_ADD, "ann");
    change(2, ACCESS_USER_ADD, "ann");
    assert_true(is_admin("ann"));
    change(3, ACCESS_USER_DROP, "ann");
    ask(3, ACCESS_USER_DROP, "ann");
    ASSERT_DONE(3, -ERR_REFUSED);
    assert_non_null(strstr(rig.nodes[3].why, "no user ann"));
    assert_int_equal(rig.n_changes, 2);
    rig_deinit(&rig);
}

static void below_level_4_no_ring_is_proposed(void **state)
{
    rig_init(&rig, 3, 3);
    ask(1, ACCESS_USER_ADD, "ann");
    ASSERT_DONE(1, -ERR_LEVEL_LOW);
    assert_int_equal(rig.n_changes, 0);
    rig_deinit(&rig);
}

static void an_old_ring_that_looks_as_ordered_is_not_believed(void **state)
{
    begin();
    change(1, ACCESS_USER_ADD, "ann");
    change(1, ACCESS_USER_REVOKE, "ann");
    rig.nodes[2].deaf = true;
    change(1, ACCESS_USER_GRANT, "ann");
    ask(2, ACCESS_USER_REVOKE, "ann");
    let_hear(2);
    ASSERT_DONE(2, 0);
    assert_false(is_admin("ann"));
    rig_deinit(&rig);
}

static void a_node_that_has_missed_a_dismissal_does_not_obey(void **state)
{
    begin();
    change(1, ACCESS_USER_ADD, "ann");
    rig.nodes[2].deaf = true;
    change(1, ACCESS_USER_DROP, "ann");
    asker = "ann";
    ask(2, ACCESS_USER_ADD, "friend");
    let_hear(2);
    ASSERT_DONE(2, -ERR_DENIED);
    assert_false(is_admin("friend"));
    rig_deinit(&rig);
}

static void two_administrators_at_once_are_both_served(void **state)
{
    begin();
    ask(1, ACCESS_USER_ADD, "ann");
    ask(2, ACCESS_USER_ADD, "bob");
    assert_true(rig.nodes[1].asked && rig.nodes[2].asked);
    pass(&rig, 500);
    ASSERT_DONE(1, 0);
    ASSERT_DONE(2, 0);
    assert_true(is_admin("ann") && is_admin("bob"));
    rig_deinit(&rig);
}

static void of_two_machines_with_one_token_one_joins(void **state)
{
    struct access_order add = {
        .request = {.order = ACCESS_TOKEN_ADD, .token = {{1}, slice_str("n4"), 0, slice_str("x")}}};

    begin();
    give(1, add);
    ASSERT_DONE(1, 0);
    for (uint8_t n = 1; n <= 2; n++)
        give(n, (struct access_order){.request.token = {.lock = {1}, .used_by = {{n}}},
                                      .is_join = true});
    assert_true(rig.nodes[1].asked && rig.nodes[2].asked);
    pass(&rig, 500);
    ASSERT_DONE(1, 0);
    ASSERT_DONE(2, -ERR_LOGIN);
    rig_deinit(&rig);
}

static void a_job_and_orders_keep_each_others_changes(void **state)
{
    struct plan_change grow;
    struct plan plan;

    begin();
    change(1, ACCESS_USER_ADD, "ann");
    grow = add(&rig, 4);
    make_plan(&rig, &grow, 1, &plan);
    commit(&rig, 1, &plan);
    ASSERT_DONE(1, 0);
    assert_true(n_begun(&rig) > 0);
    ask(2, ACCESS_USER_ADD, "bob");
    finish_job(&rig);
    ASSERT_DONE(2, 0);
    assert_true(is_admin("ann") && is_admin("bob") && n_slots_of(&rig, 4) > 0);
    rig_deinit(&rig);
}

/* Node 1 drops ann, and stalls without knowing the outcome. Meanwhile ann is added again if she was
 * dropped, and n_more other changes follow. Returns the error of node 1. */
static int drop_in_doubt(bool wins, uint32_t n_more)
{
    change(1, ACCESS_USER_ADD, "ann");
    change(1, ACCESS_USER_ADD, "bob");
    ask(1, ACCESS_USER_DROP, "ann");
    rig.nodes[1].down = true;
    answer(&rig, 1, REGISTER_UNKNOWN, wins);
    change(2, ACCESS_USER_ADD, "ann");
    for (uint32_t i = 0; i < n_more; i++)
        change(2, i % 2 ? ACCESS_USER_GRANT : ACCESS_USER_REVOKE, "bob");
    rig.nodes[1].down = false;
    pass(&rig, 500);
    assert_true(rig.nodes[1].done);
    return rig.nodes[1].error;
}

static void an_order_in_doubt_is_carried_out_exactly_once(void **state)
{
    for (uint32_t wins = 0; wins <= 1; wins++) {
        begin();
        assert_int_equal(drop_in_doubt(wins, ACCESS_CHANGE_IDS_MAX - 2), 0);
        assert_int_equal(is_admin("ann"), wins);
        rig_deinit(&rig);
    }
}

static void after_too_many_changes_it_stays_in_doubt(void **state)
{
    begin();
    assert_int_equal(drop_in_doubt(true, ACCESS_CHANGE_IDS_MAX - 1), -ERR_UNKNOWN_OUTCOME);
    assert_true(is_admin("ann"));
    rig_deinit(&rig);
}

/* The first attempt ends as said, and all later ones reach too few voters. */
static int without_voters(enum wire_access_order kind, enum register_outcome first)
{
    int error;

    begin();
    rig.slow = true;
    ask(1, kind, "ann");
    answer(&rig, 1, first, false);
    while (!rig.nodes[1].done) {
        if (rig.nodes[1].asked)
            answer(&rig, 1, REGISTER_NOTHING, false);
        pass(&rig, 10);
    }
    error = rig.nodes[1].error;
    rig_deinit(&rig);
    return error;
}

static void without_voters_nothing_is_guessed(void **state)
{
    assert_int_equal(without_voters(ACCESS_USER_ADD, REGISTER_NOTHING), -ERR_NO_QUORUM);
    assert_int_equal(without_voters(ACCESS_USER_ADD, REGISTER_UNKNOWN), -ERR_UNKNOWN_OUTCOME);
    assert_int_equal(without_voters(ACCESS_USER_DROP, REGISTER_NOTHING), -ERR_NO_QUORUM);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(each_order_makes_one_ring_and_its_repetition_none),
        cmocka_unit_test(below_level_4_no_ring_is_proposed),
        cmocka_unit_test(an_old_ring_that_looks_as_ordered_is_not_believed),
        cmocka_unit_test(a_node_that_has_missed_a_dismissal_does_not_obey),
        cmocka_unit_test(two_administrators_at_once_are_both_served),
        cmocka_unit_test(of_two_machines_with_one_token_one_joins),
        cmocka_unit_test(a_job_and_orders_keep_each_others_changes),
        cmocka_unit_test(an_order_in_doubt_is_carried_out_exactly_once),
        cmocka_unit_test(after_too_many_changes_it_stays_in_doubt),
        cmocka_unit_test(without_voters_nothing_is_guessed),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
