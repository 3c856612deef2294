/* Orders about indexes: their ids, their hidden buckets, and where those lie. */
#include "indexing.h"

#include "server/core/ring/buckets.h"
#include "server/core/ring/ring_check.h"

static int by_name(enum wire_bucket_order order, const char *name)
{
    return order_bucket_at_1(
        &rig, (struct wire_bucket_request){.order = order, .bucket.name = slice_str(name)});
}

static uint32_t create_shared(const char *name)
{
    assert_int_equal(by_name(BUCKET_CREATE, name), 0);
    return ring_wire(rig.ring)->next_bucket - 1;
}

static void assert_refused(int error, const char *words)
{
    assert_int_equal(error, -ERR_REFUSED);
    assert_has(rig.nodes[1].why, words);
}

static void assert_named(uint32_t bucket, const char *name)
{
    assert_true(slice_equal(bucket_of(bucket).name, slice_str(name)));
}

/* ---- definitions --------------------------------------------------------------------------- */

static void a_create_may_be_repeated_but_not_varied(void **state)
{
    struct wire_index_request order = about_index(INDEX_CREATE, BUCKET_DEFAULT, "a");
    uint64_t epoch;

    begin(3);
    assert_int_equal(obeyed(order).id, 1);
    epoch = ring_epoch(rig.ring);
    assert_int_equal(obeyed(order).id, 1);
    assert_refused(order_index(global(BUCKET_DEFAULT, "a", "")), "which is local");
    order.path = slice_of("\0\1\1x", 4);
    assert_refused(order_index(order), "of another field");
    assert_int_equal(ring_epoch(rig.ring), epoch);
    order.bucket = create_shared("other");
    assert_int_equal(obeyed(order).id, 2);
}

static void what_cannot_be_an_index_is_refused(void **state)
{
    struct wire_index_request order = about_index(INDEX_CREATE, BUCKET_DEFAULT, "a");

    rig_init(&rig, 3, 3);
    assert_int_equal(order_index(order), -ERR_LEVEL_LOW);
    allow_partitions(&rig);
    assert_int_equal(order_index(about_index(INDEX_CREATE, 9, "a")), -ERR_UNKNOWN_BUCKET);
    assert_refused(order_index(global(BUCKET_DEFAULT, "a", "any")), "leave it out");
    assert_refused(order_index(global(create_three("b", BUCKET_LWW), "a", "e u")), "is not a tag");
    for (size_t len = 0; len < 3; len++) { /* nothing, _key, and a key with half a step */
        order.path = slice_of("\1\1", len);
        assert_refused(order_index(order), "the path of a field");
    }
    for (char name[] = "a"; name[0] < 'a' + (char)LIMIT_INDEXES_MAX; name[0]++)
        obeyed(about_index(INDEX_CREATE, BUCKET_DEFAULT, name));
    assert_refused(order_index(about_index(INDEX_CREATE, BUCKET_DEFAULT, "z")), "at most 8");
    assert_refused(order_index(about_index(INDEX_DROP, BUCKET_DEFAULT, "z")), "no index z of");
}

static void an_id_is_never_given_again_and_makes_an_order_repeatable(void **state)
{
    struct wire_index_request rebuild = about_index(INDEX_REBUILD, BUCKET_DEFAULT, "a");
    struct wire_index_request drop = about_index(INDEX_DROP, BUCKET_DEFAULT, "a");
    uint32_t entries;

    begin(3);
    entries = obeyed(global(BUCKET_DEFAULT, "a", "")).entries;
    obeyed(about_index(INDEX_CREATE, BUCKET_DEFAULT, "b"));
    rebuild.id = drop.id = 1;
    assert_int_equal(obeyed(rebuild).id, 3);
    assert_int_equal(obeyed(rebuild).id, 3);
    assert_int_equal(index_of(BUCKET_DEFAULT, "a").entries, entries);
    assert_refused(order_index(drop), "rebuilt or re-created meanwhile");
    drop.id = 3;
    assert_int_equal(obeyed(drop).id, 0);
    assert_int_equal(obeyed(drop).id, 0);
    assert_true(ring_has_dropped(rig.ring, entries));
    assert_int_equal(index_of(BUCKET_DEFAULT, "b").id, 2);
    assert_int_equal(obeyed(global(BUCKET_DEFAULT, "a", "")).id, 4);
}

static void an_unknown_outcome_rebuilds_or_drops_once_either_way(void **state)
{
    begin(3);
    for (uint32_t i = 0; i < 4; i++) {
        uint32_t id = obeyed(about_index(INDEX_CREATE, BUCKET_DEFAULT, "a")).id;

        ask_index(1, about_index(i < 2 ? INDEX_REBUILD : INDEX_DROP, BUCKET_DEFAULT, "a"));
        answer(&rig, 1, REGISTER_UNKNOWN, i % 2);
        pass(&rig, 500);
        ASSERT_DONE(1, 0);
        assert_int_equal(index_of(BUCKET_DEFAULT, "a").id, i < 2 ? id + 1 : 0);
    }
}

static void a_recovery_renews_ids_above_all_that_it_may_have_missed(void **state)
{
    const struct bucket *b;
    struct ring *ring;

    begin(3);
    obeyed(global(BUCKET_DEFAULT, "a", ""));
    ring = rig_recover(&rig);
    obeyed(about_index(INDEX_CREATE, BUCKET_DEFAULT, "missed"));
    b = &ring_wire(ring)->definitions[0];
    assert_true(b->n_indexes == 1 && b->indexes[0].id > index_of(BUCKET_DEFAULT, "missed").id);
    assert_int_equal(b->indexes[0].entries, index_of(BUCKET_DEFAULT, "a").entries);
    assert_null(ring_next_fault(rig.ring, ring));
    ring_unref(ring);
}

static void a_ring_whose_indexes_do_not_fit_is_refused(void **state)
{
    begin(3);
    obeyed(global(BUCKET_DEFAULT, "a", ""));
    obeyed(about_index(INDEX_CREATE, BUCKET_DEFAULT, "b"));
    for (uint32_t fault = 0; fault <= 9; fault++) {
        struct wire_ring w = *ring_wire(rig.ring);
        struct bucket *list = buckets_copy(&w, &rig.arena);
        struct bucket_index *x = list ? indexes_copy(list, &rig.arena) : NULL;

        if (!x)
            abort();
        x[1].id = fault == 1 ? x[0].id : fault == 2 ? w.next_index : x[1].id;
        x[1].name = fault == 3 ? x[0].name : x[1].name;
        x[1].entries = fault == 4 ? x[0].entries : 0;
        x[0].entries = fault == 5 ? 0 : x[0].entries;
        list[1].base = fault == 6 ? 0 : list[1].base;
        list[1].ttl_ms = fault == 7;
        w.level -= fault == 8;
        x[1].path.len = fault == 9 ? 1 + LIMIT_PATH_BYTES : x[1].path.len;
        assert_int_equal(ring_check_whole(&w), fault == 0);
    }
}

/* ---- hidden buckets ------------------------------------------------------------------------ */

static void hidden_buckets_count_and_go_with_their_base(void **state)
{
    uint32_t b, first, second;
    char name[16];

    begin(3);
    b = create_three("b", BUCKET_STRONG);
    first = obeyed(global(b, "x", "")).entries;
    second = obeyed(global(b, "y", "")).entries;
    assert_true(bucket_scheme(first) == SCHEME_HASH && bucket_of(first).kind == BUCKET_LWW);
    assert_true(ring_hides(rig.ring, first) && !ring_hides(rig.ring, b));
    while (ring_wire(rig.ring)->n_buckets < LIMIT_BUCKETS_MAX) {
        snprintf(name, sizeof(name), "f%zu", ring_wire(rig.ring)->n_buckets);
        create_shared(name);
    }
    assert_refused(order_index(global(b, "z", "")), "counts as a bucket");
    assert_int_equal(by_name(BUCKET_DROP, "b"), 0);
    assert_true(ring_has_dropped(rig.ring, first) && ring_has_dropped(rig.ring, second));
    assert_int_equal(ring_wire(rig.ring)->n_bounds, 0);
}

static void no_order_touches_a_hidden_bucket(void **state)
{
    struct wire_bucket_request pause = {.order = BUCKET_PAUSE, .bucket.name = slice_str("b")};

    begin(3);
    pause.bucket.id = create_three("b", BUCKET_LWW);
    pause.copy = obeyed(global(pause.bucket.id, "x", "")).entries;
    for (enum wire_bucket_order order = BUCKET_FIND; order <= BUCKET_SET_FEED; order++)
        if (order != BUCKET_CREATE_OWN)
            assert_refused(by_name(order, "b.x"), "global index");
    assert_refused(order_bucket_at_1(&rig, pause), "global index");
    assert_refused(order_index(about_index(INDEX_CREATE, pause.copy, "x")), "global index");
    for (enum wire_change_kind kind = CHANGE_PIN; kind <= CHANGE_MERGE; kind++)
        assert_has(refusal_of(plan_of(edit(kind, pause.copy, NULL, NULL))), "global index");
}

static void a_hidden_bucket_finds_a_name_and_keeps_up_with_a_switch(void **state)
{
    const char *longest = "0123456789012345678901234567890123456789012345678901234567890123";
    struct wire_bucket_request order = {.order = BUCKET_PAUSE, .bucket.name = slice_str("a")};
    uint32_t of_old, of_copy, entries;

    begin(3);
    order.bucket.id = create_shared("a");
    order.copy = create_shared("b");
    create_shared("b.x");
    of_old = obeyed(global(order.bucket.id, "x", "")).entries;
    of_copy = obeyed(global(order.copy, "x", "")).entries;
    assert_named(of_copy, "b.x-2");
    assert_int_equal(order_bucket_at_1(&rig, order), 0);
    order.order = BUCKET_SWITCH;
    order.pause = bucket_of(order.bucket.id).pause.epoch;
    assert_int_equal(order_bucket_at_1(&rig, order), 0);
    assert_int_equal(index_of(order.copy, "x").entries, of_copy);
    assert_named(of_copy, "a.x");
    assert_named(of_old, "b.x-2");
    entries = obeyed(global(create_shared(longest), longest, "")).entries;
    assert_named(entries, "012345678901234567890123456789012345678901234567890123456789-2");
}

/* ---- where entries lie --------------------------------------------------------------------- */

static struct wire_change pin(uint32_t bucket, const char *start, const char *to, const char *on)
{
    struct wire_change change = edit(CHANGE_PIN, bucket, start, NULL);

    change.tag = slice_str(to);
    change.index_on = slice_str(on);
    return change;
}

static const char *entries_lie_on(uint32_t bucket)
{
    return holders(partition_of(index_of(bucket, "x").entries, "k"));
}

/* Nodes 4 to 6 have the tag eu. */
static uint32_t begin_tagged(void)
{
    begin(6);
    tag_all("456");
    return create_three("b", BUCKET_LWW);
}

static void entries_follow_the_tag_that_all_partitions_have(void **state)
{
    struct wire_change halves[2];
    uint32_t b = begin_tagged();
    struct plan plan;

    obeyed(global(b, "x", ""));
    assert_string_not_equal(entries_lie_on(b), "456");
    halves[0] = pin(b, "n", "eu", "");
    halves[1] = pin(b, NULL, "eu", "");
    assert_has(refusal_of(plan_of(halves[0])), "add --index-on TAG");
    make_plan_with(&rig, NULL, 0, halves, 2, &plan);
    carry_out(plan);
    assert_string_equal(entries_lie_on(b), "456");
    obeyed(about_index(INDEX_DROP, b, "x"));
    assert_has(refusal_of(plan_of(pin(b, NULL, "", "eu"))), "no global index");
    obeyed(global(b, "x", ""));
    assert_string_equal(entries_lie_on(b), "456");
    assert_has(refusal_of(plan_for(about(PLAN_CHANGE_DRAIN, 4))), "the tag eu");
}

static void where_tags_differ_the_operator_is_asked_once(void **state)
{
    uint32_t b = begin_tagged();

    carry_out(plan_of(pin(b, "n", "eu", "")));
    assert_refused(order_index(global(b, "x", "")), "add --index-on TAG");
    assert_refused(order_index(global(b, "x", "us")), "3 nodes with the tag us");
    obeyed(global(b, "x", "eu"));
    assert_refused(order_index(global(b, "x", "any")), "pin b --index-on any");
    carry_out(plan_of(pin(b, NULL, "any", "")));
    assert_string_equal(entries_lie_on(b), "456");
    assert_has(refusal_of(plan_for(about(PLAN_CHANGE_DRAIN, 4))), "pin b --index-on any`");
    carry_out(plan_of(pin(b, NULL, "", "any")));
    carry_out(plan_for(about(PLAN_CHANGE_DRAIN, 4)));
}

static void an_open_does_not_lead_pinned_keys_to_other_nodes(void **state)
{
    uint32_t b = begin_tagged();
    struct wire_change open = edit(CHANGE_OPEN, b, NULL, NULL);

    obeyed(global(b, "x", ""));
    commit_sound(plan_of(edit(CHANGE_DROP, b, NULL, NULL)));
    open.tag = eu;
    assert_has(refusal_of(plan_of(open)), "pin b --index-on TAG");
    carry_out(plan_of(pin(b, NULL, "", "eu")));
    commit_sound(plan_of(open));
    assert_string_equal(entries_lie_on(b), "456");
}

static void cold_nodes_need_an_answer_too(void **state)
{
    struct wire_policy policy = {.every = PERIOD_YEAR};
    struct wire_layout layout = {.scheme = SCHEME_LIST};
    struct wire_bucket_request order = {.order = BUCKET_CREATE_OWN,
                                        .bucket = {.name = slice_str("t"), .policy = &policy},
                                        .layout = &layout};
    uint32_t t;

    begin_tagged();
    assert_int_equal(order_bucket_at_1(&rig, order), 0);
    t = bucket_id(SCHEME_LIST, ring_wire(rig.ring)->next_bucket - 1);
    obeyed(global(t, "x", ""));
    order.order = BUCKET_SET_POLICY;
    order.layout = NULL;
    order.sets = POLICY_COLD;
    policy.cold = eu;
    assert_refused(order_bucket_at_1(&rig, order), "pin t --index-on TAG");
    obeyed(about_index(INDEX_DROP, t, "x"));
    assert_int_equal(order_bucket_at_1(&rig, order), 0);
    assert_refused(order_index(global(t, "x", "")), "add --index-on TAG");
    obeyed(global(t, "x", "any"));
}

#define TEST(f) cmocka_unit_test_teardown(f, end)

int main(void)
{
    const struct CMUnitTest tests[] = {
        TEST(a_create_may_be_repeated_but_not_varied),
        TEST(what_cannot_be_an_index_is_refused),
        TEST(an_id_is_never_given_again_and_makes_an_order_repeatable),
        TEST(an_unknown_outcome_rebuilds_or_drops_once_either_way),
        TEST(a_recovery_renews_ids_above_all_that_it_may_have_missed),
        TEST(a_ring_whose_indexes_do_not_fit_is_refused),
        TEST(hidden_buckets_count_and_go_with_their_base),
        TEST(no_order_touches_a_hidden_bucket),
        TEST(a_hidden_bucket_finds_a_name_and_keeps_up_with_a_switch),
        TEST(entries_follow_the_tag_that_all_partitions_have),
        TEST(where_tags_differ_the_operator_is_asked_once),
        TEST(an_open_does_not_lead_pinned_keys_to_other_nodes),
        TEST(cold_nodes_need_an_answer_too),
    };

    return cmocka_run_group_tests_name("rebalancer_index", tests, NULL, NULL);
}
