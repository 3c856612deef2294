/* Rows are repaired, purged and healed by intervals, and their floors outlive their slots. */
#include "server/core/upkeep/floor.h"
#include "server/core/upkeep/heal.h"
#include "server/core/upkeep/purge.h"
#include "tests/unit/core/row_scene.h"

#define N 600u
#define AGE_MS 10000u

static void await_equal(struct row_scene *s)
{
    for (uint32_t i = 0; i < 300 && !(row_is_equal(s, 0, 1) && row_is_equal(s, 0, 2)); i++)
        cluster_pass(s->c, 100);
    assert_true(row_is_equal(s, 0, 1) && row_is_equal(s, 0, 2));
}

/* ---- repair -------------------------------------------------------------------------------- */

static void equal_rows_are_not_listed(void **state)
{
    struct row_scene s;

    row_init(&s, NULL, BUCKET_LWW, 3);
    row_load(&s, 3, N);
    cluster_pass(s.c, 2 * CLUSTER_COMPARE_MS);
    assert_int_equal(s.c->n_sent[PEER_PULL], 0);
    assert_int_equal(row_stats(&s, 0).n_pairs_differ, 0);
    cluster_free(s.c);
}

/* Some of these keys are the very bounds at which the row is cut. */
static void each_side_gets_what_it_lacks(void **state)
{
    struct row_scene s;

    row_init(&s, NULL, BUCKET_LWW, 3);
    for (uint32_t i = 0; i < N; i++)
        cluster_write_record(s.c, i % 3, row_key(&s, i), ROW_OLD_MS, slice_str("v"), i % 50 == 0);
    await_equal(&s);
    assert_int_equal(row_count(&s, 0, ring_range(s.c->ring, s.p)), N);
    cluster_free(s.c);
}

static void one_difference_costs_a_few_pages(void **state)
{
    struct row_scene s;

    row_init(&s, NULL, BUCKET_LWW, 3);
    row_load(&s, 3, N);
    cluster_write_record(s.c, 2, row_key(&s, 77), ROW_OLD_MS / 2, slice_str("newer"), false);
    s.n_scans = 0;
    await_equal(&s);
    cluster_assert_holds(s.c, 0, row_key(&s, 77), "newer");
    assert_in_range(s.n_scans, 4, 12);
    cluster_free(s.c);
}

static void a_node_catches_up_beside_constant_writes(void **state)
{
    struct row_scene s;
    uint32_t i = 0;

    row_init(&s, NULL, BUCKET_LWW, 3);
    row_load(&s, 3, N);
    cluster_tell_links(s.c, 2, false);
    row_put_some(&s, N, N);
    cluster_tell_links(s.c, 2, true);
    cluster_settle(s.c);
    assert_true(row_stats(&s, 2).n_behind > 0);
    for (; i < 1000 && row_stats(&s, 2).n_behind > 0; i++) {
        row_put_some(&s, 1, N);
        row_pass(&s, CLUSTER_TICK_MS);
    }
    assert_int_equal(row_stats(&s, 2).n_behind, 0);
    assert_true(row_is_equal(&s, 0, 2));
    cluster_free(s.c);
}

static void a_ring_that_gains_rows_keeps_a_node_behind(void **state)
{
    struct row_scene s;
    struct wire_peer missed = {.type = PEER_MISSED};
    uint64_t n_behind;

    row_init(&s, NULL, BUCKET_LWW, 3);
    cluster_ask(s.c, s.p, 0, &missed);
    n_behind = row_stats(&s, 0).n_behind;
    assert_int_equal(n_behind, 2 * (s.p + 2));
    own_ring_create(&s.c->ring, (struct own_bucket){.name = "more"});
    cluster_publish_all(s.c);
    assert_int_equal(row_stats(&s, 0).n_behind, n_behind);
    cluster_free(s.c);
}

static void an_interval_outside_the_row_is_refused(void **state)
{
    static const uint32_t leaf;
    struct row_scene s;
    struct store_range other;

    row_init(&s, NULL, BUCKET_LWW, 3);
    other = ring_range(s.c->ring, s.p + 1);
    struct wire_peer asks[] = {
        {.type = PEER_COMPARE, .u.compare = {.low = other.low, .high = other.high}},
        {.type = PEER_PULL,
         .u.pull = {.leaves = &leaf, .n_leaves = 1, .low = other.low, .high = other.high}},
        {.type = PEER_PURGE,
         .u.purge = {.step = PURGE_CLOSE, .floor = {1}, .low = other.low, .high = other.high}}};

    for (size_t i = 0; i < ARRAY_LEN(asks); i++) {
        cluster_ask(s.c, s.p, 0, &asks[i]);
        assert_int_equal(s.c->hand.error, ERR_BAD_REQUEST);
    }
    cluster_free(s.c);
}

/* ---- purge rounds -------------------------------------------------------------------------- */

static void bury_every_fourth(struct row_scene *s, uint32_t n_nodes)
{
    for (uint32_t node = 0; node < n_nodes; node++)
        for (uint32_t i = 0; i < N; i += 4)
            cluster_write_record(s->c, node, row_key(s, i), ROW_OLD_MS / 2, slice_str(""), true);
}

static void await_purged(struct row_scene *s)
{
    struct store_range row = ring_range(s->c->ring, s->p);

    for (uint32_t i = 0; i < 80 && row_count(s, 0, row) > N - N / 4; i++)
        cluster_pass(s->c, 1000);
    cluster_pass(s->c, 1000);
    for (uint32_t node = 0; node < CLUSTER_NODES; node++)
        assert_int_equal(row_count(s, node, row), N - N / 4);
}

static void tombstones_go_up_to_the_end_of_the_row(void **state)
{
    struct row_scene s;

    row_init(&s, &(struct cluster_options){.purge_age_ms = AGE_MS}, BUCKET_LWW, 3);
    row_load(&s, 3, N);
    bury_every_fourth(&s, 3);
    for (uint32_t node = 0; node < CLUSTER_NODES; node++) { /* one tombstone is not worth a round */
        cluster_write_record(s.c, node, row_neighbour(&s), ROW_OLD_MS, slice_str(""), true);
        for (uint32_t i = 0; i < 2 * PURGE_SHARE; i++) {
            struct key key = row_key(&s, i);

            s.text[0] = 'u';
            cluster_write_record(s.c, node, key, ROW_OLD_MS, slice_str("v"), false);
        }
    }
    await_purged(&s);
    assert_true(cluster_state(s.c, 0, row_neighbour(&s)).deleted);
    cluster_free(s.c);
}

static enum cluster_fate lose_repairs(struct cluster *c, uint32_t from, uint32_t to,
                                      const struct wire_peer *msg)
{
    struct row_scene *s = c->ctx;

    s->n_written += msg->type == PEER_PURGE && msg->u.purge.n_leaves > 0 && to == 1;
    return msg->type == PEER_COMPARE && msg->replica.partition == s->p ? CLUSTER_LOSE
                                                                       : CLUSTER_CARRY;
}

static void a_round_lists_in_detail_only_around_a_write_above_the_floor(void **state)
{
    struct row_scene s;
    struct state young = {.kind = STATE_LWW, .value = slice_str("v")};

    row_init(&s, &(struct cluster_options){.purge_age_ms = AGE_MS}, BUCKET_LWW, 3);
    s.c->fate = lose_repairs;
    row_load(&s, 3, N);
    bury_every_fourth(&s, 3);
    for (uint32_t node = 0; node < CLUSTER_NODES; node++) {
        young.version = (struct version){version_hlc_from_ms(s.c->wall_ms + 600000), 1 + node};
        cluster_write_state(s.c, node, row_key(&s, 301), young);
    }
    await_purged(&s);
    assert_int_equal(s.n_written, 1);
    cluster_free(s.c);
}

static void no_tombstone_goes_while_a_slot_lacks_one(void **state)
{
    struct row_scene s;

    row_init(&s, &(struct cluster_options){.purge_age_ms = AGE_MS}, BUCKET_LWW, 3);
    s.c->fate = lose_repairs;
    row_load(&s, 3, N);
    bury_every_fourth(&s, 3);
    cluster_write_record(s.c, 0, row_key(&s, N - 1), ROW_OLD_MS / 2, slice_str(""), true);
    for (uint32_t i = 0; i < 80 && row_stats(&s, 0).n_purges_abandoned == 0; i++)
        cluster_pass(s.c, 1000);
    assert_int_equal(row_stats(&s, 0).n_purges_abandoned, 1);
    assert_int_equal(row_count(&s, 0, ring_range(s.c->ring, s.p)), N);
    cluster_free(s.c);
}

/* ---- healing ------------------------------------------------------------------------------- */

static bool is_whole(struct row_scene *s, struct key key)
{
    struct store *store = s->c->stores[0];
    struct state found;
    uint64_t lsn;

    return store->ops->get(store, 0, ring_token(s->c->ring, &key), &key, &found, &lsn) == 0;
}

static void damage(struct row_scene *s, struct key key)
{
    assert_int_equal(store_mem_corrupt(s->c->stores[0], ring_token(s->c->ring, &key), &key), 0);
}

static void a_get_has_its_record_healed_and_those_before_it(void **state)
{
    struct row_scene s;
    struct wire_peer get = {.type = PEER_GET};

    row_init(&s, NULL, BUCKET_LWW, 3);
    s.c->fate = lose_repairs;
    row_load(&s, 3, N);
    damage(&s, row_key(&s, 10));
    damage(&s, row_key(&s, 500));
    get.u.get.key = row_key(&s, 500);
    cluster_ask(s.c, s.p, 0, &get);
    assert_int_equal(s.c->hand.error, ERR_CORRUPT);
    cluster_pass(s.c, LIMIT_DEADLINE_DEFAULT_MS + 1000);
    assert_true(is_whole(&s, row_key(&s, 10)) && is_whole(&s, row_key(&s, 500)));
    cluster_assert_holds(s.c, 0, row_key(&s, 500), "old");
    cluster_free(s.c);
}

static void a_heal_ends_with_its_row(void **state)
{
    struct row_scene s;
    struct wire_peer get = {.type = PEER_GET};

    row_init(&s, NULL, BUCKET_LWW, 3);
    row_load(&s, 3, 1);
    damage(&s, row_key(&s, 0));
    get.u.get.key = row_key(&s, 0);
    cluster_ask(s.c, s.p, 0, &get);
    assert_int_equal(row_stats(&s, 0).n_damaged, 1);
    own_ring_drop(&s.c->ring, s.p);
    own_ring_open(&s.c->ring, s.bucket, "");
    cluster_publish_all(s.c);
    cluster_pass(s.c, LIMIT_DEADLINE_DEFAULT_MS + 1000);
    assert_int_equal(row_stats(&s, 0).n_damaged, 0);
    assert_int_equal(row_stats(&s, 0).n_healed, 0);
    cluster_free(s.c);
}

/* ---- floors -------------------------------------------------------------------------------- */

static void raise_floors(struct row_scene *s, uint32_t partition, uint64_t hlc)
{
    struct wire_peer open = {.type = PEER_PURGE, .u.purge = {.step = PURGE_OPEN, .floor = {hlc}}};
    struct wire_peer close = {.type = PEER_PURGE, .u.purge = {.step = PURGE_CLOSE, .floor = {hlc}}};

    cluster_ask(s->c, partition, 0, &open);
    assert_int_equal(s->c->hand.error, 0);
    cluster_ask(s->c, partition, 0, &close);
    assert_int_equal(s->c->hand.error, 0);
}

static void floors_stay_in_place_when_the_ring_gains_rows(void **state)
{
    struct row_scene s;
    const struct floor *shared, *row;
    struct worker *w;

    row_init(&s, NULL, BUCKET_LWW, 3);
    w = s.c->workers[0];
    raise_floors(&s, s.p, 1000);
    shared = floor_of(w, 0);
    row = floor_of(w, s.p);
    for (uint32_t i = 0; i < FLOOR_BLOCK / 8; i++) {
        char name[] = {(char)('a' + i), 0};

        own_ring_create(&s.c->ring, (struct own_bucket){.name = name, .at = "a,b,c,d,e,f,g"});
    }
    cluster_publish_all(s.c);
    assert_ptr_equal(floor_of(w, 0), shared);
    assert_ptr_equal(floor_of(w, s.p), row);
    assert_int_equal(row->closed.hlc, 1000);
    assert_non_null(floor_of(w, s.p + FLOOR_BLOCK + 1));
    cluster_free(s.c);
}

static void a_row_that_is_used_again_inherits_all_but_the_closed_floor(void **state)
{
    for (uint32_t restarts = 0; restarts < 2; restarts++) {
        struct row_scene s;
        const struct floor *f;
        struct promise promised;

        row_init(&s, NULL, BUCKET_STRONG, 3);
        row_set(&s, 0, "v");
        raise_floors(&s, s.p, 1000);
        promised = floor_of(s.c->workers[0], s.p)->promised;
        assert_true(promised.term > 0 && promised.high > 0);
        own_ring_drop(&s.c->ring, s.p);
        cluster_publish_all(s.c);
        if (restarts)
            cluster_restart(s.c, 0);
        assert_true(floors_legacy_high(s.c->workers[0]) >= promised.high);
        own_ring_open(&s.c->ring, s.bucket, "");
        own_ring_admit(&s.c->ring, promised.high);
        cluster_publish_all(s.c);
        f = floor_of(s.c->workers[0], s.p);
        assert_int_equal(f->opened.hlc, 1000);
        assert_int_equal(f->closed.hlc, 0);
        assert_true(promise_covers(f->promised, promised));
        cluster_judge_clock(s.c, 0, true);
        row_set(&s, 0, "again");
        cluster_free(s.c);
    }
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(equal_rows_are_not_listed),
        cmocka_unit_test(each_side_gets_what_it_lacks),
        cmocka_unit_test(one_difference_costs_a_few_pages),
        cmocka_unit_test(a_node_catches_up_beside_constant_writes),
        cmocka_unit_test(a_ring_that_gains_rows_keeps_a_node_behind),
        cmocka_unit_test(an_interval_outside_the_row_is_refused),
        cmocka_unit_test(tombstones_go_up_to_the_end_of_the_row),
        cmocka_unit_test(a_round_lists_in_detail_only_around_a_write_above_the_floor),
        cmocka_unit_test(no_tombstone_goes_while_a_slot_lacks_one),
        cmocka_unit_test(a_get_has_its_record_healed_and_those_before_it),
        cmocka_unit_test(a_heal_ends_with_its_row),
        cmocka_unit_test(floors_stay_in_place_when_the_ring_gains_rows),
        cmocka_unit_test(a_row_that_is_used_again_inherits_all_but_the_closed_floor),
    };

    return cmocka_run_group_tests_name("row_upkeep", tests, NULL, NULL);
}
