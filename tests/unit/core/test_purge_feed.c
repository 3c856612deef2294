/* test_purge_feed: the floors of feeds on the shared ring: settling rounds, what a feed keeps, and
 * how both floors reach other slots. The stage is round.h; the default bucket has the feed.
 */
#include "server/core/seam/range_count.h"
#include "server/core/upkeep/feed_journal.h"
#include "server/core/upkeep/floor.h"
#include "server/core/upkeep/purge.h"
#include "tests/unit/core/fill_scene.h"
#include "tests/unit/core/round.h"

#include "proto/level.h"

#define KEEP_MS 3600000u
#define DAY_MS 86400000u

static struct worker *worker_of(struct round *r, uint32_t slot)
{
    return r->c->workers[round_node(r, slot)];
}

static uint64_t settled(struct round *r, uint32_t slot)
{
    return floor_settled(worker_of(r, slot), r->p);
}

static uint64_t kept(struct round *r, uint32_t slot)
{
    return floor_kept(worker_of(r, slot), r->p);
}

static uint64_t n_settled(struct round *r)
{
    return worker_counters(r->c->workers[0])->n_settling_rounds;
}

static uint64_t unsettled_ms(struct round *r)
{
    struct worker_stats stats;

    worker_stats(r->c->workers[0], &stats);
    return stats.unsettled_ms;
}

/* Only the test gives the partition a turn. */
static void hold_turns(struct round *r)
{
    for (uint32_t node = 0; node < N_NODES; node++)
        for (uint32_t p = 0; p < r->c->workers[node]->purge->n; p++)
            r->c->workers[node]->purge->turns[p].due_ms = r->c->now_ms + DAY_MS;
}

static void start(struct round *r)
{
    cluster_set_level(r->c, LEVEL_FEED);
    round_start(r);
    hold_turns(r);
}

static void publish_feed(struct round *r, uint64_t keep_ms)
{
    cluster_set_feed(r->c, BUCKET_DEFAULT, keep_ms);
    cluster_publish_all(r->c);
    cluster_pass(r->c, 1000);
}

/* All clocks have run on by this time, in which nothing was done. */
static void jump(struct round *r, uint64_t ms)
{
    r->c->wall_ms += ms;
    for (uint32_t node = 0; node < N_NODES; node++)
        cluster_judge_clock(r->c, node, true);
    round_run_long(r);
}

static void put_key(struct round *r, uint32_t number)
{
    char text[32];
    struct wire_request req = {.op = OP_PUT, .key = round_key(r, number, text)};

    req.value = slice_str("v");
    cluster_request(r->c, 0, &req);
    cluster_await_answer(r->c);
    assert_int_equal(r->c->answer.error, 0);
}

/* ---- settling ------------------------------------------------------------------------------ */

static void a_feed_that_is_turned_on_settles_at_once_and_removes_nothing(void **state)
{
    struct round r;
    struct journal *j;

    round_init(&r, 0);
    round_write_all(&r, 0, OLD_MS, NULL);
    start(&r);
    cluster_pass(r.c, 2 * AGE_MS);
    assert_int_equal(r.n_asked[PURGE_OPEN], 0);
    assert_int_equal(unsettled_ms(&r), 0);
    j = journal_open(worker_of(&r, 1));
    publish_feed(&r, KEEP_MS);
    for (uint32_t i = 0; i < N_NODES; i++) {
        assert_in_range(settled(&r, i), round_hlc(&r, AGE_MS + 1000), round_hlc(&r, AGE_MS));
        assert_int_equal(round_closed(&r, i), 0);
        assert_true(floor_takes_in(worker_of(&r, i), r.p));
    }
    assert_int_equal(j->end, 64); /* a rise for each partition */
    assert_in_range(unsettled_ms(&r), AGE_MS, AGE_MS + 1000);
    assert_int_equal(round_n_closed(&r) + round_n_abandoned(&r) + r.c->n_purges, 0);
    round_assert_all(&r, 0, TOMBSTONE);
    round_deinit(&r);
}

static void only_a_partition_that_is_written_settles_each_period(void **state)
{
    struct round r;
    uint64_t n, written, n_all;

    round_init(&r, 0);
    start(&r);
    publish_feed(&r, KEEP_MS);
    n_all = n_settled(&r);
    cluster_pass(r.c, 3 * AGE_MS); /* past the moment at which it was turned on */
    n = n_settled(&r);
    cluster_set_level(r.c, LEVEL_FEED); /* any other ring */
    cluster_publish_all(r.c);
    cluster_pass(r.c, 3 * AGE_MS);
    assert_int_equal(n_settled(&r), n);
    put_key(&r, 0);
    written = r.c->answer.version.hlc;
    cluster_pass(r.c, 4 * AGE_MS);
    assert_true(settled(&r, 2) >= written);
    assert_in_range(n_settled(&r), n + 1, n + 2);
    n = n_settled(&r);
    jump(&r, KEEP_MS / PURGE_IDLE_SETTLE_PARTS);
    cluster_pass(r.c, 3 * AGE_MS);
    assert_int_equal(n_settled(&r), n + n_all);
    round_deinit(&r);
}

static void slots_settle_only_when_they_agree(void **state)
{
    struct round r;

    round_init(&r, 0);
    start(&r);
    round_write(&r, 1, 0, OLD_MS, "v");
    r.faults[0] = (struct round_fault){CLUSTER_LOSE, PEER_PULL, PURGE_NONE, ALL, ALL, ALL};
    publish_feed(&r, KEEP_MS);
    cluster_pass(r.c, 2 * AGE_MS);
    assert_int_equal(settled(&r, 0) + settled(&r, 1) + settled(&r, 2), 0);
    assert_true(unsettled_ms(&r) >= 2 * AGE_MS);
    r.faults[0].n = 0;
    cluster_pass(r.c, 4 * AGE_MS);
    assert_true(settled(&r, 2) > 0);
    round_assert_all(&r, 0, VALUE);
    round_deinit(&r);
}

static void nothing_settles_while_a_slot_is_down_or_above_a_clock_that_was_set(void **state)
{
    struct round r;
    uint64_t before;

    round_init(&r, 0);
    start(&r);
    cluster_tell_links(r.c, round_node(&r, 2), false);
    publish_feed(&r, KEEP_MS);
    assert_int_equal(r.n_asked[PURGE_OPEN], 0);
    cluster_tell_links(r.c, round_node(&r, 2), true);
    cluster_pass(r.c, 2 * AGE_MS);
    before = settled(&r, 0);
    assert_true(before > 0);
    r.c->wall_ms += DAY_MS;
    for (uint32_t node = 0; node < N_NODES; node++)
        cluster_judge_clock(r.c, node, true);
    cluster_pass(r.c, AGE_MS / 2);
    r.c->wall_ms -= 2 * DAY_MS;
    for (uint32_t node = 0; node < N_NODES; node++)
        cluster_judge_clock(r.c, node, true);
    r.n_asked[PURGE_OPEN] = 0;
    cluster_pass(r.c, 3 * AGE_MS);
    assert_int_equal(r.n_asked[PURGE_OPEN], 0);
    assert_int_equal(settled(&r, 0), before);
    round_deinit(&r);
}

/* round_key for many numbers: it searches only once. */
static struct key many_key(struct round *r, uint32_t number, char text[32])
{
    static uint32_t found[4096], n_found, n_tried;

    assert_true(number < ARRAY_LEN(found));
    for (; n_found <= number; n_tried++) {
        struct key key = cluster_key(n_tried, text);

        if (ring_locate(r->c->ring, &key).partition == r->p)
            found[n_found++] = n_tried;
    }
    return cluster_key(found[number], text);
}

static uint32_t n_scans;

static void count_scans(struct cluster *c, uint32_t node, enum effect_type type, uint64_t cookie)
{
    n_scans += type == EFFECT_SCAN && node == 0;
}

/* Young writes that only slot 1 has, in more leaves than one DETAIL names. */
static void differ_widely(struct round *r)
{
    char text[32];

    for (uint32_t k = 0; k < 2 * PURGE_DIFFER_MAX + 20; k++)
        cluster_write_record(r->c, round_node(r, 1), many_key(r, k, text), 0, slice_str("v"),
                             false);
    r->faults[0] = (struct round_fault){CLUSTER_LOSE, PEER_COMPARE, PURGE_NONE, ALL, ALL, ALL};
}

static void any_number_of_leaves_may_differ_above_the_floor(void **state)
{
    for (uint32_t is_old = 0; is_old < 2; is_old++) {
        struct round r;

        round_init(&r, 0);
        start(&r);
        differ_widely(&r);
        for (uint32_t k = 0; is_old; k++) { /* in the last batch of leaves */
            char text[32];
            struct key key = many_key(&r, k, text);
            uint32_t n = ring_n_leaves(r.c->ring);

            if (ring_token(r.c->ring, &key) >=
                ring_leaf_range(r.c->ring, r.p, n - n / 100, n - 1).first) {
                round_write(&r, 2, k, OLD_MS, "old");
                break;
            }
        }
        publish_feed(&r, KEEP_MS);
        assert_int_equal(settled(&r, 0) > 0, !is_old);
        round_deinit(&r);
    }
}

/* Each list finds slot 1 ahead, in other leaves than the list before. */
static void lag_in_other_leaves(struct round *r, enum wire_purge_step step)
{
    const uint32_t n = 600;

    if (step != PURGE_LIST || r->n_asked[PURGE_LIST] % 2 == 0)
        return;
    for (uint32_t k = r->n_written; k < r->n_written + n; k++) {
        char text[32];
        struct state state = {.kind = STATE_LWW, .version = {r->floor + 1, 1}};

        cluster_write_state(r->c, round_node(r, 1), many_key(r, k, text), state);
        for (uint32_t slot = 0; k >= n && slot < N_NODES; slot += 2)
            cluster_write_state(r->c, round_node(r, slot), many_key(r, k - n, text), state);
    }
    r->n_written += n;
}

static enum cluster_fate (*round_fate)(struct cluster *, uint32_t, uint32_t,
                                       const struct wire_peer *);

static enum cluster_fate only_this_partition(struct cluster *c, uint32_t from, uint32_t to,
                                             const struct wire_peer *msg)
{
    const struct round *r = c->ctx;

    return msg->replica.partition == r->p ? round_fate(c, from, to, msg) : CLUSTER_CARRY;
}

static void writes_in_flight_make_a_round_read_few_leaves(void **state)
{
    struct round r;

    round_init(&r, 0);
    start(&r);
    round_fate = r.c->fate;
    r.c->fate = only_this_partition;
    r.on_question = lag_in_other_leaves;
    r.c->on_read = count_scans;
    r.faults[0] = (struct round_fault){CLUSTER_LOSE, PEER_COMPARE, PURGE_NONE, ALL, ALL, ALL};
    publish_feed(&r, KEEP_MS);
    assert_true(settled(&r, 0) > 0);
    assert_in_range(n_scans, 0, 60);
    round_deinit(&r);
}

static void a_restarted_slot_learns_the_settled_floor_by_comparison(void **state)
{
    struct round r;
    uint64_t floor;

    round_init(&r, 0);
    start(&r);
    publish_feed(&r, KEEP_MS);
    cluster_pass(r.c, 3 * AGE_MS);
    floor = settled(&r, 1);
    r.faults[0] = (struct round_fault){CLUSTER_LOSE, PEER_COMPARE, PURGE_NONE, ALL, ALL, ALL};
    cluster_restart(r.c, round_node(&r, 1));
    assert_int_equal(settled(&r, 1), 0);
    r.faults[0].n = 0;
    cluster_pass(r.c, 3 * CLUSTER_COMPARE_MS);
    assert_int_equal(settled(&r, 1), floor);
    round_deinit(&r);
}

/* ---- what a feed keeps --------------------------------------------------------------------- */

/* The partition's turn. Returns its closed floor afterwards. */
static uint64_t turn(struct round *r)
{
    round_launch(r);
    cluster_pass(r->c, 1000);
    hold_turns(r);
    return round_closed(r, 0);
}

static void a_tombstone_goes_with_the_second_step_after_it(void **state)
{
    struct round r;
    uint64_t first, second;

    round_init(&r, 0);
    round_write_all(&r, 0, OLD_MS, NULL);
    start(&r);
    publish_feed(&r, KEEP_MS);
    round_write_all(&r, 1, 0, NULL);
    first = turn(&r);
    assert_true(first > 0 && kept(&r, 0) == 0);
    jump(&r, KEEP_MS - 2 * AGE_MS);
    assert_int_equal(turn(&r), first); /* all are tombstones, but of a feed */
    round_assert_all(&r, 0, TOMBSTONE);
    jump(&r, 30 * (uint64_t)DAY_MS); /* one step, however long the outage */
    second = turn(&r);
    cluster_restart(r.c, round_node(&r, 1));
    for (uint32_t i = 0; i < N_NODES; i++)
        assert_int_equal(kept(&r, i), first);
    round_assert_all(&r, 0, NOTHING);
    round_assert_all(&r, 1, TOMBSTONE);
    jump(&r, KEEP_MS);
    turn(&r);
    assert_int_equal(kept(&r, 1), second);
    round_assert_all(&r, 1, NOTHING);
    round_deinit(&r);
}

static void a_new_keep_time_counts_from_the_last_step(void **state)
{
    struct round r;
    uint64_t first;

    round_init(&r, 0);
    start(&r);
    publish_feed(&r, KEEP_MS);
    first = turn(&r);
    publish_feed(&r, 3 * KEEP_MS);
    jump(&r, 2 * KEEP_MS);
    assert_int_equal(turn(&r), first);
    publish_feed(&r, KEEP_MS);
    turn(&r);
    assert_int_equal(kept(&r, 2), first);
    round_deinit(&r);
}

static void other_buckets_are_purged_as_ever_and_no_look_follows(void **state)
{
    struct round r;
    struct key key;
    char text[32];
    uint64_t n_purges;

    round_init(&r, 0);
    round_write_all(&r, 0, OLD_MS, NULL);
    start(&r);
    key.bucket = cluster_order_bucket(r.c, BUCKET_CREATE, "plain", 0);
    publish_feed(&r, KEEP_MS);
    turn(&r);
    for (uint32_t k = 0;; k++) {
        key = (struct key){key.bucket, cluster_key(k, text).partition, {0}};
        if (ring_locate(r.c->ring, &key).partition == r.p)
            break;
    }
    for (uint32_t node = 0; node < N_NODES; node++)
        cluster_write_record(r.c, node, key, 0, slice_str(""), true);
    jump(&r, 2 * AGE_MS);
    turn(&r);
    for (uint32_t node = 0; node < N_NODES; node++)
        cluster_assert_holds(r.c, node, key, NULL);
    round_assert_all(&r, 0, TOMBSTONE);
    n_purges = r.c->n_purges;
    worker_of(&r, 1)->purge->turns[r.p].due_ms = worker_of(&r, 1)->purge->look_ms = r.c->now_ms;
    purge_note_due(worker_of(&r, 1));
    cluster_tell_full(r.c, round_node(&r, 2), true);
    cluster_pass(r.c, 3 * PURGE_PRESSED_TURN_MS);
    assert_false(floor_wants_look(worker_of(&r, 1), r.p));
    /* Each other partition has made its first step. */
    assert_int_equal(r.c->n_purges, n_purges + (64 - 1) * N_NODES);
    round_assert_all(&r, 0, TOMBSTONE);
    round_deinit(&r);
}

/* The default bucket is not listed: it has the rest. */
static void tombstones_are_counted_without_those_of_feeds(void **state)
{
    static const uint32_t ids[] = {BUCKET_DEFAULT, BUCKET_DEFAULT, 3, 3};
    static const struct store_info info = {.n_tombstones = 2 + 4 + 8};
    static const struct store_buckets b = {
        .n = 2, .list = {{.id = 2, .n_tombstones = 4}, {.id = 3, .n_tombstones = 8}}};

    assert_int_equal(counted_tombstones_without(&info, &b, (struct bucket_ids){ids, 1}), 4 + 8);
    assert_int_equal(counted_tombstones_without(&info, &b, (struct bucket_ids){ids + 2, 1}), 2 + 4);
    assert_int_equal(counted_tombstones_without(&info, &b, (struct bucket_ids){ids, 2}), 4);
}

static void tombstones_go_when_the_feed_is_turned_off(void **state)
{
    struct round r;

    round_init(&r, 0);
    round_write_all(&r, 0, OLD_MS, NULL);
    start(&r);
    publish_feed(&r, KEEP_MS);
    turn(&r);
    publish_feed(&r, 0);
    round_assert_all(&r, 0, NOTHING);
    r.n_asked[PURGE_OPEN] = 0;
    cluster_pass(r.c, 2 * AGE_MS);
    assert_int_equal(r.n_asked[PURGE_OPEN], 0);
    round_deinit(&r);
}

static void a_slot_that_missed_a_step_learns_it_and_holds_up_no_round(void **state)
{
    struct round r;
    uint64_t first;

    round_init(&r, 0);
    round_write_all(&r, 0, OLD_MS, NULL);
    start(&r);
    publish_feed(&r, KEEP_MS);
    first = turn(&r);
    jump(&r, KEEP_MS);
    r.faults[0] =
        (struct round_fault){CLUSTER_LOSE, PEER_PURGE, PURGE_CLOSE, ALL, round_node(&r, 2), 1};
    r.faults[1] = (struct round_fault){CLUSTER_LOSE, PEER_COMPARE, PURGE_NONE, ALL, ALL, ALL};
    turn(&r);
    put_key(&r, 1);
    cluster_pass(r.c, 3 * AGE_MS);
    assert_true(round_held(&r, 0, 0) == NOTHING && round_held(&r, 2, 0) == TOMBSTONE);
    assert_true(kept(&r, 2) == 0 && settled(&r, 2) > round_closed(&r, 0));
    r.faults[1].n = 0;
    cluster_pass(r.c, 4 * CLUSTER_COMPARE_MS);
    assert_int_equal(kept(&r, 2), first);
    round_assert_all(&r, 0, NOTHING);
    round_deinit(&r);
}

/* ---- a feed that not all know of ----------------------------------------------------------- */

/* Only this slot hears of the feed, and could give out a token below the tombstone. */
static void no_slot_forgets_what_another_s_feed_keeps(void **state)
{
    for (uint32_t slot = 0; slot < N_NODES; slot++) {
        struct round r;

        round_init(&r, 0);
        start(&r);
        cluster_set_feed(r.c, BUCKET_DEFAULT, KEEP_MS);
        cluster_publish(r.c, round_node(&r, slot));
        round_write_all(&r, 0, 0, NULL);
        jump(&r, 2 * AGE_MS);
        turn(&r);
        cluster_pass(r.c, 3 * CLUSTER_COMPARE_MS);
        assert_int_equal(round_closed(&r, 0) > 0, slot == 0);
        assert_int_equal(round_closed(&r, 1) + round_closed(&r, 2), 0);
        round_assert_all(&r, 0, TOMBSTONE);
        cluster_publish_all(r.c);
        turn(&r);
        cluster_pass(r.c, 3 * CLUSTER_COMPARE_MS);
        assert_true(round_closed(&r, 1) > 0 && round_closed(&r, 2) > 0);
        round_assert_all(&r, 0, TOMBSTONE);
        round_deinit(&r);
    }
}

/* ---- fills --------------------------------------------------------------------------------- */

static void ask_source(struct scene *s, enum wire_purge_step step, uint64_t hlc, uint64_t kept_hlc)
{
    struct wire_peer msg = {.type = PEER_PURGE};

    msg.u.purge.step = step;
    msg.u.purge.floor.hlc = hlc;
    msg.u.purge.kept = (struct kept_floor){kept_hlc, hlc};
    cluster_ask(s->c, 0, s->slot, &msg);
    assert_int_equal(s->c->hand.error, 0);
}

/* The source has closed above two tombstones, and keeps the second. Returns that floor. */
static uint64_t begin_source(struct scene *s)
{
    uint64_t hlc;

    cluster_pass(s->c, 10000);
    hlc = version_hlc_from_ms(s->c->wall_ms - 1000);
    cluster_set_feed(s->c, BUCKET_DEFAULT, KEEP_MS);
    cluster_publish_all(s->c);
    for (uint32_t node = 0; node < N_NODES; node++)
        for (uint32_t k = 0; k < 2 && node != s->to; k++)
            cluster_write_record(s->c, node, key_of(s->c, k), k ? 3000 : 9000, slice_str(""), true);
    ask_source(s, PURGE_OPEN, hlc, 0);
    ask_source(s, PURGE_CLOSE, hlc - 1, hlc - version_hlc_from_ms(5000));
    ask_source(s, PURGE_SETTLE, hlc, 0);
    return hlc;
}

static void a_fill_takes_kept_tombstones_and_both_floors(void **state)
{
    struct scene s = scene_new();
    uint64_t hlc = begin_source(&s);

    begin_step(s.c, STEP_MOVE, s.slot, s.to, MOVED);
    cluster_publish_all(s.c);
    permit(s.c, s.to, 60000);
    await_phase(s.c, s.to, FILL_READY);
    assert_int_equal(floor_settled(s.c->workers[s.to], 0), hlc);
    end_step(s.c, s.slot, s.to, MOVED, 0);
    cluster_publish_all(s.c);
    cluster_cut_power(s.c, s.to);
    assert_int_equal(floor_kept(s.c->workers[s.to], 0), hlc - version_hlc_from_ms(5000));
    assert_int_equal(floor_of(s.c->workers[s.to], 0)->feed.next, hlc - 1);
    assert_int_equal(cluster_state(s.c, s.to, key_of(s.c, 0)).kind, STATE_NONE);
    assert_true(cluster_state(s.c, s.to, key_of(s.c, 1)).deleted);
    cluster_free(s.c);
}

static enum wire_peer_type held_type;
static uint32_t held_from;
static uint64_t held_id;

/* Holds the first such message, and loses all comparisons after it. */
static enum cluster_fate hold_first(struct cluster *c, uint32_t from, uint32_t to,
                                    const struct wire_peer *msg)
{
    bool *has_held = c->ctx;

    if (*has_held)
        return msg->type == PEER_COMPARE && msg->id != held_id ? CLUSTER_LOSE : CLUSTER_CARRY;
    held_id = msg->id;
    *has_held = msg->type == held_type && from == held_from && msg->replica.partition == 0;
    return *has_held ? CLUSTER_HOLD : CLUSTER_CARRY;
}

static void a_fill_learns_of_a_step_from_any_reply(void **state)
{
    for (uint32_t pulls = 0; pulls < 2; pulls++) {
        struct scene s = scene_new();
        uint64_t hlc = begin_source(&s);
        bool has_held = false;

        held_type = pulls ? PEER_PULL : PEER_COMPARE;
        held_from = s.to;
        s.c->ctx = &has_held;
        s.c->fate = hold_first;
        begin_step(s.c, STEP_MOVE, s.slot, s.to, MOVED);
        cluster_publish_all(s.c);
        for (uint32_t i = 0; i < 1000 && !has_held; i++)
            cluster_pass(s.c, CLUSTER_TICK_MS);
        assert_true(has_held);
        ask_source(&s, PURGE_CLOSE, hlc - 1, hlc - 1);
        cluster_release(s.c);
        cluster_pass(s.c, 200);
        assert_int_equal(floor_kept(s.c->workers[s.to], 0), hlc - 1);
        cluster_free(s.c);
    }
}

static void a_fill_takes_no_closed_floor_from_a_newer_ring(void **state)
{
    struct scene s = scene_new();
    uint64_t hlc = begin_source(&s);

    begin_step(s.c, STEP_MOVE, s.slot, s.to, MOVED);
    cluster_publish(s.c, s.to);
    cluster_set_feed(s.c, BUCKET_DEFAULT, 2 * KEEP_MS);
    cluster_publish(s.c, s.from);
    cluster_pass(s.c, 3000);
    assert_int_equal(floor_closed(s.c->workers[s.to], 0).hlc, 0);
    cluster_publish_all(s.c);
    cluster_pass(s.c, 200);
    assert_int_equal(floor_closed(s.c->workers[s.to], 0).hlc, hlc - 1);
    cluster_free(s.c);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(a_feed_that_is_turned_on_settles_at_once_and_removes_nothing),
        cmocka_unit_test(only_a_partition_that_is_written_settles_each_period),
        cmocka_unit_test(slots_settle_only_when_they_agree),
        cmocka_unit_test(nothing_settles_while_a_slot_is_down_or_above_a_clock_that_was_set),
        cmocka_unit_test(any_number_of_leaves_may_differ_above_the_floor),
        cmocka_unit_test(writes_in_flight_make_a_round_read_few_leaves),
        cmocka_unit_test(a_restarted_slot_learns_the_settled_floor_by_comparison),
        cmocka_unit_test(a_tombstone_goes_with_the_second_step_after_it),
        cmocka_unit_test(a_new_keep_time_counts_from_the_last_step),
        cmocka_unit_test(other_buckets_are_purged_as_ever_and_no_look_follows),
        cmocka_unit_test(tombstones_are_counted_without_those_of_feeds),
        cmocka_unit_test(tombstones_go_when_the_feed_is_turned_off),
        cmocka_unit_test(a_slot_that_missed_a_step_learns_it_and_holds_up_no_round),
        cmocka_unit_test(no_slot_forgets_what_another_s_feed_keeps),
        cmocka_unit_test(a_fill_takes_kept_tombstones_and_both_floors),
        cmocka_unit_test(a_fill_learns_of_a_step_from_any_reply),
        cmocka_unit_test(a_fill_takes_no_closed_floor_from_a_newer_ring),
    };

    return cmocka_run_group_tests_name("purge_feed", tests, NULL, NULL);
}
