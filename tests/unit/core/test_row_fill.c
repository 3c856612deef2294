/* A slot of a row comes to live on another node, and what it leaves behind is tidied. */
#include "server/core/upkeep/tidy.h"
#include "tests/unit/core/row_scene.h"

#define N 600u
#define FROM 1u
#define TO 2u

static void begin_move(struct row_scene *s, enum bucket_kind kind)
{
    row_init(s, &(struct cluster_options){.load_bytes = 1}, kind, 2);
    if (kind == BUCKET_LWW)
        row_load(s, 2, N);
    row_begin_step(s, STEP_MOVE, FROM, TO);
    await_phase(s->c, TO, FILL_CAUGHT_UP);
}

static void finish_move(struct row_scene *s)
{
    permit(s->c, TO, 5000);
    await_phase(s->c, TO, FILL_READY);
    assert_true(row_is_equal(s, FROM, TO));
    row_end_step(s, FROM, TO);
}

static enum cluster_fate lose_passed(struct cluster *c, uint32_t from, uint32_t to,
                                     const struct wire_peer *msg)
{
    return msg->type == PEER_PASS ? CLUSTER_LOSE : CLUSTER_CARRY;
}

static enum cluster_fate hold_passed(struct cluster *c, uint32_t from, uint32_t to,
                                     const struct wire_peer *msg)
{
    return msg->type == PEER_PASS ? CLUSTER_HOLD : CLUSTER_CARRY;
}

static void writes_during_a_move_leave_nothing_to_fetch_after_the_seal(void **state)
{
    struct row_scene s;
    uint64_t n_pulls;

    begin_move(&s, BUCKET_LWW);
    assert_true(s.c->n_loads[TO] > 0);
    n_pulls = s.c->n_sent[PEER_PULL];
    row_put_some(&s, N / 2, N);
    finish_move(&s);
    assert_int_equal(s.c->n_sent[PEER_PASS], N / 2);
    assert_int_equal(s.c->n_sent[PEER_PULL], n_pulls);
    row_set(&s, 0, "after");
    assert_int_equal(s.c->n_sent[PEER_PASS], N / 2);
    cluster_assert_holds(s.c, TO, row_key(&s, 0), "after");
    cluster_free(s.c);
}

static void strong_writes_are_passed_on_too(void **state)
{
    struct row_scene s;

    begin_move(&s, BUCKET_STRONG);
    row_put_some(&s, 20, N);
    assert_int_equal(row_count(&s, TO, ring_range(s.c->ring, s.p)), 20);
    finish_move(&s);
    row_set(&s, 0, "after");
    cluster_free(s.c);
}

static void a_lost_write_is_found_after_the_seal_without_listing_the_row(void **state)
{
    struct row_scene s;

    begin_move(&s, BUCKET_LWW);
    s.c->fate = lose_passed;
    row_set(&s, 333, "lost");
    s.n_scans = 0;
    finish_move(&s);
    cluster_assert_holds(s.c, TO, row_key(&s, 333), "lost");
    assert_int_equal(s.n_scans, 2);
    cluster_free(s.c);
}

static void a_move_ends_although_no_write_is_passed_on(void **state)
{
    struct row_scene s;

    row_init(&s, NULL, BUCKET_LWW, 2);
    row_load(&s, 2, N);
    s.c->fate = lose_passed;
    row_begin_step(&s, STEP_MOVE, FROM, TO);
    for (uint32_t i = 0; i < 1000 && s.c->filling[TO].phase != FILL_CAUGHT_UP; i++) {
        row_put_some(&s, 20, N);
        row_pass(&s, CLUSTER_TICK_MS);
    }
    assert_int_equal(s.c->filling[TO].phase, FILL_CAUGHT_UP);
    finish_move(&s);
    cluster_free(s.c);
}

static void a_write_that_is_not_durable_is_not_passed_on(void **state)
{
    struct row_scene s;
    struct wire_request put = {.op = OP_PUT, .value = slice_str("new")};

    begin_move(&s, BUCKET_LWW);
    put.key = row_key(&s, 0);
    s.c->hung[FROM] = true;
    cluster_request(s.c, 0, &put);
    assert_int_equal(s.c->n_sent[PEER_PASS], 0);
    cluster_sync(s.c, FROM);
    cluster_settle(s.c);
    cluster_assert_holds(s.c, TO, row_key(&s, 0), "new");
    cluster_free(s.c);
}

static void a_move_is_not_ready_before_what_was_passed_on_is_durable(void **state)
{
    struct row_scene s;

    begin_move(&s, BUCKET_LWW);
    s.c->hung[TO] = true;
    row_set(&s, 0, "new");
    permit(s.c, TO, 5000);
    cluster_pass(s.c, 1000);
    assert_int_equal(s.c->filling[TO].phase, FILL_SEALED);
    cluster_sync(s.c, TO);
    await_phase(s.c, TO, FILL_READY);
    cluster_free(s.c);
}

static void what_was_passed_on_for_another_move_is_not_taken(void **state)
{
    struct row_scene s;
    struct wire_peer msg = {.type = PEER_PASS};
    struct event e = {.type = EVENT_PEER, .u.peer = {.from = {.kind = ADDR_LINK}, .msg = &msg}};
    struct event again = e;

    begin_move(&s, BUCKET_LWW);
    msg.u.pass.record =
        (struct wire_record){row_key(&s, N), {.kind = STATE_LWW, .version = {9, 1}}};
    msg.replica = (struct wire_replica){.partition = s.p, .slot = FROM, .incarnation = MOVED + 1};
    cluster_step(s.c, TO, &e);
    cluster_assert_holds(s.c, TO, row_key(&s, N), NULL);
    msg.replica.incarnation = MOVED;
    cluster_step(s.c, TO, &again);
    cluster_assert_holds(s.c, TO, row_key(&s, N), "");
    cluster_free(s.c);
}

static void what_was_passed_on_is_not_taken_after_the_move_was_given_up(void **state)
{
    struct row_scene s;

    begin_move(&s, BUCKET_LWW);
    s.c->fate = hold_passed;
    row_set(&s, 0, "new");
    give_up(s.c);
    cluster_publish_all(s.c);
    cluster_release(s.c);
    cluster_assert_holds(s.c, TO, row_key(&s, 0), "old");
    cluster_free(s.c);
}

static void a_replacement_ends_beside_constant_writes(void **state)
{
    struct row_scene s;

    row_init(&s, NULL, BUCKET_LWW, 3);
    row_load(&s, 2, N);
    cluster_write_record(s.c, 1, row_key(&s, N), ROW_OLD_MS, slice_str("on one"), false);
    cluster_write_record(s.c, TO, row_key(&s, N + 1), ROW_OLD_MS, slice_str("stale"), false);
    cluster_write_record(s.c, TO, row_neighbour(&s), ROW_OLD_MS, slice_str("stays"), false);
    row_begin_step(&s, STEP_REPLACE, TO, TO);
    for (uint32_t i = 0; i < 200 && s.c->filling[TO].phase != FILL_READY; i++) {
        row_put_some(&s, 5, N);
        row_pass(&s, CLUSTER_TICK_MS);
    }
    assert_int_equal(s.c->filling[TO].phase, FILL_READY);
    assert_true(row_is_equal(&s, 1, TO));
    cluster_assert_holds(s.c, TO, row_neighbour(&s), "stays");
    cluster_free(s.c);
}

/* ---- tidying ------------------------------------------------------------------------------- */

static void move_away(struct row_scene *s)
{
    begin_move(s, BUCKET_LWW);
    cluster_write_record(s->c, FROM, row_neighbour(s), ROW_OLD_MS, slice_str("stays"), false);
    cluster_write_key(s->c, FROM, 0, ROW_OLD_MS, "shared");
    finish_move(s);
}

static void assert_tidied_after_the_grace(struct row_scene *s)
{
    char text[32];

    cluster_pass(s->c, TIDY_GRACE_MS - 1000);
    assert_int_equal(row_count(s, FROM, ring_range(s->c->ring, s->p)), N);
    assert_int_equal(row_stats(s, FROM).n_untidy, 1);
    assert_int_equal(row_stats(s, TO).n_untidy, 0);
    cluster_pass(s->c, 2000);
    assert_int_equal(row_count(s, FROM, ring_range(s->c->ring, s->p)), 0);
    assert_int_equal(row_stats(s, FROM).n_untidy, 0);
    assert_int_equal(row_count(s, TO, ring_range(s->c->ring, s->p)), N);
    cluster_assert_holds(s->c, FROM, row_neighbour(s), "stays");
    cluster_assert_holds(s->c, FROM, cluster_key(0, text), "shared");
}

static void a_row_that_has_moved_away_is_tidied_after_the_grace(void **state)
{
    struct row_scene s;

    move_away(&s);
    assert_tidied_after_the_grace(&s);
    cluster_free(s.c);
}

static void a_restart_does_not_forget_to_tidy(void **state)
{
    struct row_scene s;

    move_away(&s);
    cluster_restart(s.c, FROM);
    assert_tidied_after_the_grace(&s);
    cluster_free(s.c);
}

/* The node misses the ring of the drop, and holds the same row in the next. */
static void a_dropped_row_is_tidied_at_once_beside_its_successor(void **state)
{
    for (uint32_t restarts = 0; restarts < 2; restarts++) {
        struct row_scene s;
        struct store_range dropped;
        struct ring *before;

        row_init(&s, NULL, BUCKET_LWW, 3);
        row_load(&s, 1, N);
        before = ring_ref(s.c->ring);
        dropped = ring_range(before, s.p);
        own_ring_drop(&s.c->ring, s.p);
        assert_int_equal(own_ring_open(&s.c->ring, s.bucket, ""), s.p);
        row_load(&s, 1, 5);
        if (restarts)
            cluster_restart(s.c, 0);
        else
            cluster_publish(s.c, 0);
        cluster_pass(s.c, 200);
        assert_int_equal(row_count(&s, 0, dropped), 0);
        assert_int_equal(row_count(&s, 0, ring_range(s.c->ring, s.p)), 5);
        ring_unref(before);
        cluster_free(s.c);
    }
}

static void a_write_that_lands_after_a_drop_is_tidied_too(void **state)
{
    struct row_scene s;
    struct ring *before, *after;

    row_init(&s, NULL, BUCKET_LWW, 3);
    before = ring_ref(s.c->ring);
    own_ring_drop(&s.c->ring, s.p);
    cluster_publish_all(s.c);
    cluster_pass(s.c, 200);
    after = s.c->ring;
    s.c->ring = before;
    row_load(&s, 1, 1);
    s.c->ring = after;
    assert_true(row_stats(&s, 0).n_untidy > 0);
    cluster_pass(s.c, TIDY_GRACE_MS);
    assert_int_equal(row_count(&s, 0, ring_range(before, s.p)), 0);
    assert_int_equal(row_stats(&s, 0).n_untidy, 0);
    ring_unref(before);
    cluster_free(s.c);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(writes_during_a_move_leave_nothing_to_fetch_after_the_seal),
        cmocka_unit_test(strong_writes_are_passed_on_too),
        cmocka_unit_test(a_lost_write_is_found_after_the_seal_without_listing_the_row),
        cmocka_unit_test(a_move_ends_although_no_write_is_passed_on),
        cmocka_unit_test(a_write_that_is_not_durable_is_not_passed_on),
        cmocka_unit_test(a_move_is_not_ready_before_what_was_passed_on_is_durable),
        cmocka_unit_test(what_was_passed_on_for_another_move_is_not_taken),
        cmocka_unit_test(what_was_passed_on_is_not_taken_after_the_move_was_given_up),
        cmocka_unit_test(a_replacement_ends_beside_constant_writes),
        cmocka_unit_test(a_row_that_has_moved_away_is_tidied_after_the_grace),
        cmocka_unit_test(a_restart_does_not_forget_to_tidy),
        cmocka_unit_test(a_dropped_row_is_tidied_at_once_beside_its_successor),
        cmocka_unit_test(a_write_that_lands_after_a_drop_is_tidied_too),
    };

    return cmocka_run_group_tests_name("row_fill", tests, NULL, NULL);
}
