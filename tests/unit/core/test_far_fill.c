/* Fills from a distant source: lanes, their window, and the choice of the source. */
#include "server/core/upkeep/fill.h"
#include "tests/unit/core/row_scene.h"

#define N 600u
#define VALUE_BYTES 30000u /* four to a reply */
#define N_REPLIES (N / 4)
#define FROM 1u
#define TO 2u
#define RTT_MS 80u

static enum cluster_fate hold_requests(struct cluster *c, uint32_t from, uint32_t to,
                                       const struct wire_peer *msg)
{
    bool fills = (msg->type == PEER_PULL && msg->u.pull.filling) ||
                 (msg->type == PEER_COMPARE && msg->u.compare.filling);

    return fills ? CLUSTER_HOLD : CLUSTER_CARRY;
}

static void set_distance(struct cluster *c, uint32_t node, uint32_t ms)
{
    struct event e = {.type = EVENT_NODE_PACE, .u.node_pace = {.node = node, .distance_ms = ms}};

    cluster_step(c, TO, &e);
}

/* Lets time pass, and answers the requests in flight but the first n_kept. Returns how many. */
static uint32_t round_trip(struct cluster *c, uint32_t ms, uint32_t n_kept)
{
    uint32_t n;

    cluster_pass(c, ms);
    n = c->n_held - n_kept;
    for (uint32_t i = 0; i < n; i++)
        c->queue[c->n++] = c->held[n_kept + i];
    c->n_held = n_kept;
    c->fate = NULL;
    for (uint32_t i = 0; i < n; i++)
        cluster_deliver(c);
    c->fate = hold_requests;
    cluster_settle(c);
    return n;
}

struct trips {
    uint32_t n, widest;
};

static struct trips run_until(struct cluster *c, enum wire_fill_phase phase, uint32_t ms)
{
    struct trips t = {0};

    for (; c->filling[TO].phase != phase; t.n++) {
        uint32_t n = round_trip(c, ms, 0);

        t.widest = n > t.widest ? n : t.widest;
        assert_true(t.n < 1000);
    }
    return t;
}

static void begin_move(struct row_scene *s, uint32_t distance_ms)
{
    static const uint8_t value[VALUE_BYTES];

    row_init(s, NULL, BUCKET_LWW, 2);
    cluster_tell_links(s->c, 0, false); /* it would repair itself */
    for (uint32_t i = 0; i < N; i++)
        cluster_write_record(s->c, FROM, row_key(s, i), ROW_OLD_MS, slice_of(value, sizeof value),
                             false);
    set_distance(s->c, FROM, distance_ms);
    s->c->fate = hold_requests;
    row_begin_step(s, STEP_MOVE, FROM, TO);
}

static void await_lanes(struct cluster *c)
{
    for (uint32_t i = 0; c->n_held < 8; i++) {
        assert_true(i < 20);
        round_trip(c, RTT_MS, 0);
    }
}

/* Seals the source, with changes all over the row still to fetch. */
static void seal_behind(struct row_scene *s)
{
    begin_move(s, RTT_MS);
    run_until(s->c, FILL_CAUGHT_UP, RTT_MS);
    for (uint32_t i = 0; i < N; i += 5)
        cluster_write_record(s->c, FROM, row_key(s, i), 0, slice_str("new"), false);
    permit(s->c, TO, 5000);
}

static void end_equal(struct row_scene *s)
{
    assert_true(row_is_equal(s, FROM, TO));
    cluster_pass(s->c, 1);
    assert_false(antientropy_has_comparison(s->c->workers[TO], s->p));
    cluster_free(s->c);
}

static void a_distant_row_is_pulled_in_parallel_and_once(void **state)
{
    struct row_scene s;
    struct trips t;

    begin_move(&s, RTT_MS);
    t = run_until(s.c, FILL_CAUGHT_UP, RTT_MS);
    assert_in_range(t.n, 1, N_REPLIES / 5);
    assert_in_range(t.widest, FILL_LANES_MAX / 2, FILL_LANES_MAX);
    assert_int_equal(row_stats(&s, TO).n_pulled, N);
    end_equal(&s);
}

static void a_near_source_and_a_full_link_get_one_request_at_a_time(void **state)
{
    for (uint32_t distance_ms = FILL_FAR_MS - 1; distance_ms <= FILL_FAR_MS; distance_ms++) {
        struct row_scene s;

        begin_move(&s, distance_ms);
        for (uint32_t i = 0; i < 20; i++)
            assert_in_range(round_trip(s.c, distance_ms < FILL_FAR_MS ? 8 : 20, 0), 0, 1);
        assert_true(row_stats(&s, TO).n_pulled > 40);
        cluster_free(s.c);
    }
}

static void the_last_differences_are_fetched_in_parallel(void **state)
{
    struct row_scene s;

    seal_behind(&s);
    assert_in_range(run_until(s.c, FILL_READY, RTT_MS).n, 1, 20);
    end_equal(&s);
}

static void a_move_is_not_ready_without_a_lane_that_gets_no_reply(void **state)
{
    struct row_scene s;
    struct cluster_message first;

    seal_behind(&s);
    await_lanes(s.c);
    first = s.c->held[0]; /* the parent's */
    s.c->held[0] = s.c->held[1];
    s.c->held[1] = first;
    for (uint32_t ms = 0; ms < ANTIENTROPY_ANSWER_MS / 2; ms += RTT_MS)
        round_trip(s.c, RTT_MS, 1);
    assert_int_equal(s.c->n_held, 1);
    assert_int_equal(s.c->filling[TO].phase, FILL_SEALED);
    blob_unref(s.c->held[--s.c->n_held].bytes);
    run_until(s.c, FILL_READY, RTT_MS);
    end_equal(&s);
}

static void a_damaged_record_in_a_lane_is_met_even_after_a_broken_link(void **state)
{
    struct row_scene s;
    struct key key;

    begin_move(&s, RTT_MS);
    key = row_key(&s, N / 2);
    assert_int_equal(store_mem_corrupt(s.c->stores[FROM], ring_token(s.c->ring, &key), &key), 0);
    while (row_stats(&s, TO).n_pulled < 12)
        round_trip(s.c, RTT_MS, 0);
    cluster_tell_link(s.c, TO, FROM, false);
    cluster_tell_link(s.c, TO, FROM, true);
    for (uint32_t i = 0; i < 60; i++)
        round_trip(s.c, RTT_MS, 0);
    assert_true(s.c->is_damaged[TO]);
    assert_int_equal(s.c->filling[TO].phase, FILL_COPYING);
    cluster_free(s.c);
}

static void lanes_store_nothing_after_the_move_was_given_up(void **state)
{
    struct row_scene s;
    uint64_t n_pulled;

    begin_move(&s, RTT_MS);
    await_lanes(s.c);
    n_pulled = row_stats(&s, TO).n_pulled;
    give_up(s.c);
    cluster_publish(s.c, TO);
    round_trip(s.c, RTT_MS, 0);
    round_trip(s.c, RTT_MS, 0);
    assert_int_equal(row_stats(&s, TO).n_pulled, n_pulled);
    assert_false(antientropy_has_comparison(s.c->workers[TO], s.p));
    cluster_free(s.c);
}

static void a_replacement_copies_from_the_nearest_and_still_asks_the_other(void **state)
{
    for (uint32_t i = 0; i < 4; i++) {
        uint32_t near = i % 2, far = 1 - near;
        struct row_scene s;

        row_init(&s, NULL, BUCKET_LWW, 3);
        if (i < 2)
            set_distance(s.c, far, RTT_MS);
        else
            cluster_publish_zones(s.c, near ? "abb" : "aba");
        row_load(&s, 2, 50);
        cluster_write_record(s.c, far, row_key(&s, 50), ROW_OLD_MS, slice_str("far"), false);
        row_begin_step(&s, STEP_REPLACE, TO, TO);
        await_phase(s.c, TO, FILL_READY);
        assert_int_equal(row_stats(&s, near).n_told, 50);
        assert_true(row_is_equal(&s, far, TO));
        cluster_free(s.c);
    }
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(a_distant_row_is_pulled_in_parallel_and_once),
        cmocka_unit_test(a_near_source_and_a_full_link_get_one_request_at_a_time),
        cmocka_unit_test(the_last_differences_are_fetched_in_parallel),
        cmocka_unit_test(a_move_is_not_ready_without_a_lane_that_gets_no_reply),
        cmocka_unit_test(a_damaged_record_in_a_lane_is_met_even_after_a_broken_link),
        cmocka_unit_test(lanes_store_nothing_after_the_move_was_given_up),
        cmocka_unit_test(a_replacement_copies_from_the_nearest_and_still_asks_the_other),
    };

    return cmocka_run_group_tests_name("far_fill", tests, NULL, NULL);
}
