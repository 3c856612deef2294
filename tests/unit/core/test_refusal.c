/* Why a plan is refused, as an operator reads it. */
#include "tests/unit/test.h"

#include "server/core/placement/refusal.h"

static const struct wire_member ring_members[] = {
    {.id = {{1}}, .name = {(const uint8_t *)"n1", 2}, .weight = 1},
    {.id = {{2}}, .name = {(const uint8_t *)"n2", 2}, .weight = 1}};

static const struct wire_member newcomer = {
    .id = {{9}}, .name = {(const uint8_t *)"n9", 2}, .weight = 1};

struct rig {
    struct arena arena;
    struct ring *ring;
    struct plan_change changes[2];
    struct plan_input in;
    struct plan plan;
    struct plan_share shares[2];
};

static void set_up(struct rig *rig)
{
    struct ring_form_input form = {.members = ring_members,
                                   .n_members = 2,
                                   .replicas = 2,
                                   .n_partitions = 64,
                                   .cluster_id = {{1}}};
    struct wire_ring wire;

    *rig = (struct rig){.changes = {{.kind = PLAN_CHANGE_ADD, .member = &newcomer},
                                    {.kind = PLAN_CHANGE_DRAIN, .id = {{2}}}}};
    arena_init(&rig->arena, WIRE_ARENA_BUDGET_RING);
    assert_int_equal(ring_form(&form, &rig->arena, &wire), 0);
    assert_int_equal(ring_new(&wire, NULL, NULL, &rig->ring), 0);
    rig->in = (struct plan_input){.ring = rig->ring, .changes = rig->changes, .n_changes = 2};
    rig->plan.members = (struct wire_member *)ring_members;
    rig->plan.n_members = 2;
    rig->plan.shares = rig->shares;
}

static void tear_down(struct rig *rig)
{
    ring_unref(rig->ring);
    arena_deinit(&rig->arena);
}

static void says(struct rig *rig, struct plan_refusal refusal, const char *expected)
{
    char text[REFUSAL_TEXT_BYTES];

    assert_int_equal(refusal_text(&rig->in, &rig->plan, &refusal, text), strlen(expected));
    assert_string_equal(text, expected);
}

static void what_makes_no_sense_names_whom_the_change_is_about(void **state)
{
    struct rig rig;

    set_up(&rig);
    says(&rig, (struct plan_refusal){.reason = PLAN_NAME_TAKEN, .member = PLAN_NONE},
         "n9 is the name of a member: start the new node with another --name");
    says(&rig, (struct plan_refusal){.reason = PLAN_BAD_WEIGHT, .member = PLAN_NONE, .figure = 1},
         "n2 would have the weight 0: to take its data away, drain it");
    says(&rig, (struct plan_refusal){.reason = PLAN_STILL_UP, .member = PLAN_NONE, .figure = 1},
         "n2 is up, and only a node that is down is replaced: `quoit admin add` the new node and "
         "`drain` the old node, in one command");
    says(&rig, (struct plan_refusal){.reason = PLAN_NOT_LOST, .member = PLAN_NONE, .figure = 1},
         "n2 is up, and only a node that is permanently down is removed: `quoit admin drain` moves "
         "its "
         "data to the others, and lets it leave");
    tear_down(&rig);
}

static void what_is_not_safe_has_a_figure(void **state)
{
    struct rig rig;

    set_up(&rig);
    says(&rig, (struct plan_refusal){.reason = PLAN_TARGET_DOWN, .member = 1, .figure = 12},
         "n2 is down, and would get 12 slots: start it first");
    /* Two for each partition, perhaps. */
    says(&rig, (struct plan_refusal){.reason = PLAN_GROW_NEEDS_ALL, .member = 1, .figure = 1648},
         "n2 is down, and 1648 replicas are added only while all others of their partitions are "
         "up: start it first");
    says(&rig, (struct plan_refusal){.reason = PLAN_DISK, .member = 0, .figure = 973, .limit = 950},
         "n1 would be 97 % full, and 95 % is the limit: make room on its disk, start it with a "
         "larger --map-size, or add a node as well");
    says(&rig,
         (struct plan_refusal){
             .reason = PLAN_FEW_NODES, .member = PLAN_NONE, .figure = 1, .limit = 2},
         "only 1 node would be left to hold data, and each key has 2 replicas: add a node as "
         "well");
    rig.shares[1] = (struct plan_share){.leaving = true, .up = true};
    says(&rig,
         (struct plan_refusal){
             .reason = PLAN_FEW_NODES, .member = PLAN_NONE, .figure = 1, .limit = 2},
         "only 1 node would be left to hold data, and each key has 2 replicas: add a node as "
         "well, or keep a node that is leaving: `weight n2 1`");
    tear_down(&rig);
}

/* Nobody is told the name of a reason in capitals. */
static void each_reason_has_a_sentence(void **state)
{
    char text[REFUSAL_TEXT_BYTES];
    struct rig rig;

    set_up(&rig);
    for (int reason = PLAN_UNKNOWN_MEMBER; reason <= PLAN_GROW_NEEDS_ALL; reason++) {
        struct plan_refusal r = {.reason = (enum plan_reason)reason, .member = 0};

        if (reason == PLAN_BAD_EDIT || reason == PLAN_FEW_FIT || reason == PLAN_ROW_LOST)
            continue; /* these need a bucket with partitions: test_plan_partitions.c */
        assert_in_range(refusal_text(&rig.in, &rig.plan, &r, text), 30, REFUSAL_TEXT_BYTES - 65);
        assert_null(strstr(text, plan_reason_name(r.reason)));
        assert_non_null(strchr(text, ' '));
    }
    tear_down(&rig);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(what_makes_no_sense_names_whom_the_change_is_about),
        cmocka_unit_test(what_is_not_safe_has_a_figure),
        cmocka_unit_test(each_reason_has_a_sentence),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
