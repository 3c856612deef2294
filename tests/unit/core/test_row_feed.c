/* test_row_feed: the floors of feeds in rows: which rows settle, and what a born slot inherits. */
#include "proto/level.h"
#include "server/core/upkeep/floor.h"
#include "server/core/upkeep/purge.h"
#include "tests/unit/core/row_scene.h"

#define AGE_MS 2000u
#define KEEP_MS 3600000u
#define MIDDLE "k000050"

static void publish(struct row_scene *s)
{
    cluster_publish_all(s->c);
    cluster_pass(s->c, 100);
}

static void begin(struct row_scene *s, enum bucket_kind kind, uint32_t purge_age_ms)
{
    row_init(s, &(struct cluster_options){.purge_age_ms = purge_age_ms}, kind, 3);
    cluster_set_feed(s->c, s->bucket, KEEP_MS);
    publish(s);
}

static uint64_t hlc_ago(const struct row_scene *s, uint64_t ms)
{
    return version_hlc_from_ms(s->c->wall_ms - ms);
}

/* ---- settling ------------------------------------------------------------------------------ */

static void only_the_rows_of_the_bucket_settle(void **state)
{
    struct row_scene s;

    begin(&s, BUCKET_LWW, AGE_MS);
    cluster_pass(s.c, 3 * AGE_MS);
    for (uint32_t p = 0; p < ring_wire(s.c->ring)->n_partitions; p++)
        assert_int_equal(floor_settled(s.c->workers[1], p) > 0, p >= s.p);
    cluster_free(s.c);
}

static void born_slots_settle_at_once_although_one_hears_of_it_late(void **state)
{
    struct row_scene s;
    uint32_t right;

    begin(&s, BUCKET_LWW, 10 * PURGE_SETTLE_MS);
    for (uint32_t node = 0; node < CLUSTER_NODES; node++)
        s.c->workers[node]->clock.set_at_ms = s.c->now_ms - PURGE_SETTLE_MS;
    cluster_pass(s.c, 1000);
    assert_true(floor_settled(s.c->workers[2], s.p) > 0);
    right = own_ring_split(&s.c->ring, s.bucket, MIDDLE);
    cluster_publish(s.c, 0);
    cluster_publish(s.c, 1);
    cluster_pass(s.c, 1000);
    assert_int_equal(floor_settled(s.c->workers[0], s.p), 0);
    cluster_publish(s.c, 2);
    cluster_pass(s.c, 1000);
    for (uint32_t node = 0; node < CLUSTER_NODES; node++) {
        assert_in_range(floor_settled(s.c->workers[node], right),
                        hlc_ago(&s, PURGE_SETTLE_MS + 2000), hlc_ago(&s, PURGE_SETTLE_MS));
        assert_true(floor_settled(s.c->workers[node], s.p) > 0);
    }
    cluster_free(s.c);
}

static void rounds_fail_no_strong_write_and_an_idle_row_elects_nobody(void **state)
{
    struct row_scene s;
    uint64_t n_terms, n_sent;

    begin(&s, BUCKET_STRONG, AGE_MS);
    for (uint32_t i = 0; i < 8 * AGE_MS / 100; i++) {
        row_set(&s, i % 7, "v");
        cluster_pass(s.c, 100);
    }
    assert_true(floor_settled(s.c->workers[1], s.p) >= hlc_ago(&s, 2 * AGE_MS + 100));
    n_terms = row_stats(&s, 0).n_terms;
    assert_in_range(n_terms, 2, 8);
    cluster_pass(s.c, 3 * AGE_MS);
    n_sent = s.c->n_sent[PEER_PURGE];
    cluster_pass(s.c, 5 * AGE_MS);
    assert_int_equal(s.c->n_sent[PEER_PURGE], n_sent);
    assert_int_equal(row_stats(&s, 0).n_terms, n_terms);
    cluster_free(s.c);
}

/* ---- the legacy ---------------------------------------------------------------------------- */

static void raise_kept(struct row_scene *s, uint32_t partition, uint64_t kept, uint64_t next)
{
    struct wire_peer msg = {.type = PEER_PURGE, .u.purge = {.step = PURGE_OPEN, .floor = {next}}};

    cluster_ask(s->c, partition, 0, &msg);
    msg.u.purge.step = PURGE_CLOSE;
    msg.u.purge.kept = (struct kept_floor){kept, next};
    cluster_ask(s->c, partition, 0, &msg);
    assert_int_equal(floor_kept(s->c->workers[0], partition), kept);
}

static void assert_kept(struct row_scene *s, uint32_t partition, uint64_t kept, uint64_t next)
{
    assert_int_equal(floor_kept(s->c->workers[0], partition), kept);
    assert_int_equal(floor_of(s->c->workers[0], partition)->feed.next, next);
}

static void born_slots_inherit_the_highest_kept_floor(void **state)
{
    for (uint32_t restarts = 0; restarts < 2; restarts++) {
        struct row_scene s;
        uint32_t right;

        begin(&s, BUCKET_LWW, 0);
        raise_kept(&s, s.p, 100, 200);
        right = own_ring_split(&s.c->ring, s.bucket, MIDDLE);
        publish(&s);
        assert_kept(&s, s.p, 100, 200);
        assert_kept(&s, right, 100, 200);
        assert_int_equal(floor_settled(s.c->workers[0], s.p), 0);
        raise_kept(&s, right, 200, 300);
        own_ring_merge(&s.c->ring, s.bucket, MIDDLE);
        if (restarts)
            cluster_restart(s.c, 0);
        publish(&s);
        assert_kept(&s, s.p, 200, 300);
        assert_kept(&s, s.p + 1, 0, 0); /* another band */
        cluster_free(s.c);
    }
}

/* Its fact takes the place of the only one that tells what the band has removed. */
static void a_row_in_a_new_area_keeps_everything_and_passes_the_legacy_on(void **state)
{
    struct wire_peer open = {.type = PEER_PURGE, .u.purge = {.step = PURGE_OPEN, .floor = {300}}};
    struct row_scene s;
    struct draft d;
    struct wire_row rows[2];

    begin(&s, BUCKET_LWW, 0);
    raise_kept(&s, s.p, 100, 200);
    draft_begin(s.c, 0, &d);
    assert_int_equal(d.wire.n_rows, ARRAY_LEN(rows));
    memcpy(rows, d.wire.rows, sizeof rows);
    rows[0].area = d.wire.next_area++;
    rows[0].open_epoch = rows[0].cut_epoch = d.wire.epoch;
    d.wire.rows = rows;
    for (uint32_t slot = 0; slot < CLUSTER_NODES; slot++)
        set_slot(&d, s.p, slot, slot, SLOT_READY, MOVED + slot);
    draft_decide(s.c, &d);
    publish(&s);
    cluster_ask(s.c, s.p, 0, &open);
    assert_int_equal(s.c->hand.error, 0);
    cluster_restart(s.c, 0);
    assert_kept(&s, s.p, 0, 0);
    own_ring_split(&s.c->ring, s.bucket, MIDDLE);
    publish(&s);
    assert_kept(&s, s.p, 100, 200);
    cluster_free(s.c);
}

/* Gives one of the two rows a new area in the band of the first, and that fact there. */
static void open_with_fact(struct row_scene *s, uint32_t index, uint32_t fact)
{
    struct wire_row rows[2], *row = &rows[index];
    struct draft d;

    draft_begin(s->c, 0, &d);
    d.wire.rows = memcpy(rows, d.wire.rows, sizeof rows);
    d.wire.level = LEVEL_ANY_BAND;
    d.wire.last_fact = 2;
    d.wire.next_incarnation += CLUSTER_NODES * d.wire.epoch;
    row->first_band = row->fact ? row->first_band : row->band;
    row->band = rows[0].band;
    row->fact = fact;
    row->area = d.wire.next_area++;
    row->open_epoch = row->cut_epoch = d.wire.epoch;
    for (uint32_t slot = 0; slot < CLUSTER_NODES; slot++)
        set_slot(&d, s->p + index, slot, slot, SLOT_READY, d.wire.next_incarnation++);
    draft_decide(s->c, &d);
    publish(s);
}

static void a_row_keeps_the_kept_floor_that_another_has_left_in_its_fact(void **state)
{
    struct wire_peer open = {.type = PEER_PURGE, .u.purge = {.step = PURGE_OPEN, .floor = {300}}};
    struct row_scene s;

    begin(&s, BUCKET_LWW, 0);
    open_with_fact(&s, 0, 1);
    raise_kept(&s, s.p, 100, 200);
    open_with_fact(&s, 0, 2);
    open_with_fact(&s, 1, 1);
    cluster_ask(s.c, s.p + 1, 0, &open);
    assert_int_equal(s.c->hand.error, 0);
    cluster_restart(s.c, 0);
    own_ring_split(&s.c->ring, s.bucket, MIDDLE);
    publish(&s);
    assert_kept(&s, s.p, 100, 200);
    cluster_free(s.c);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(a_row_keeps_the_kept_floor_that_another_has_left_in_its_fact),
        cmocka_unit_test(only_the_rows_of_the_bucket_settle),
        cmocka_unit_test(born_slots_settle_at_once_although_one_hears_of_it_late),
        cmocka_unit_test(rounds_fail_no_strong_write_and_an_idle_row_elects_nobody),
        cmocka_unit_test(born_slots_inherit_the_highest_kept_floor),
        cmocka_unit_test(a_row_in_a_new_area_keeps_everything_and_passes_the_legacy_on),
    };

    return cmocka_run_group_tests_name("row_feed", tests, NULL, NULL);
}
