/* test_feed_timeline: quorum watermarks, and the catch-ups and queries that use them. The stage is
 * round.h; the default bucket has the feed. Slot 0 drives the rounds, and slot 2 goes down.
 */
#include "proto/level.h"
#include "proto/query/program_build.h"
#include "server/core/upkeep/floor.h"
#include "server/core/upkeep/purge.h"
#include "tests/unit/core/round.h"

#include <stdlib.h>

#define KEEP_MS 3600000u
#define DAY_MS 86400000u
#define DOWN 2u
/* Time in which each partition has a round whose floor lies above all writes so far. */
#define PASSED_MS (2 * AGE_MS + 4000)
/* Time after which a slot that stores no puts sends its consumers away. */
#define MOVED_MS 10000u

static uint32_t strong_bucket;
/* Of the last response. */
static struct wire_source source;
static size_t n_risen, n_lost;
static struct wire_timeline advanced;

static void on_reply(struct cluster *c, const struct wire_response *res)
{
    if (!res->error.code && res->type == RESULT_SCAN)
        source = *res->u.scan.source;
    if (res->error.code || res->type != RESULT_CHANGES)
        return;
    n_risen = res->u.changes.n_risen;
    n_lost = res->u.changes.n_lost;
    advanced = (struct wire_timeline){0};
    for (size_t i = 0; i < res->u.changes.n_advances; i++)
        advanced = res->u.changes.advances[i].timeline;
}

static struct worker *worker_of(struct round *r, uint32_t slot)
{
    return r->c->workers[round_node(r, slot)];
}

static struct wire_timeline timeline(struct round *r, uint32_t slot)
{
    return timeline_of(worker_of(r, slot), r->p);
}

static uint64_t settled(struct round *r)
{
    return floor_settled(worker_of(r, 0), r->p);
}

static void set_up(struct round *r, uint32_t slot, bool is_up)
{
    cluster_tell_links(r->c, round_node(r, slot), is_up);
}

/* Returns the hlc of the write. */
static uint64_t put_key(struct round *r, uint32_t number)
{
    char text[32];
    struct wire_request req = {.op = OP_PUT, .key = round_key(r, number, text)};

    req.value = slice_str("v");
    cluster_request(r->c, 0, &req);
    cluster_await_answer(r->c);
    assert_int_equal(r->c->answer.error, 0);
    return r->c->answer.version.hlc;
}

/* All slots have had one round together. No partition has a turn for a purge. */
static int all_up(void **state)
{
    struct round *r = malloc(sizeof *r);

    assert_non_null(r);
    round_init(r, 0);
    r->c->on_reply = on_reply;
    strong_bucket = cluster_create_strong(r->c, "strong", 0);
    cluster_set_level(r->c, LEVEL_FEED);
    round_start(r);
    for (uint32_t node = 0; node < N_NODES; node++)
        for (uint32_t p = 0; p < r->c->workers[node]->purge->n; p++)
            r->c->workers[node]->purge->turns[p].due_ms = r->c->now_ms + DAY_MS;
    cluster_set_feed(r->c, BUCKET_DEFAULT, KEEP_MS);
    cluster_set_level(r->c, LEVEL_TIMELINES);
    cluster_publish_all(r->c);
    cluster_pass(r->c, 1000);
    assert_true(timeline(r, DOWN).id && timeline(r, DOWN).watermark == settled(r));
    *state = r;
    return 0;
}

/* Key 0 is written while the slot is down, and the watermark passes it. */
static void run_outage(struct round *r)
{
    uint64_t written;

    set_up(r, DOWN, false);
    written = put_key(r, 0);
    cluster_pass(r->c, PASSED_MS);
    assert_true(timeline(r, 0).watermark >= written);
}

static int one_down(void **state)
{
    all_up(state);
    run_outage(*state);
    return 0;
}

static int teardown(void **state)
{
    round_deinit(*state);
    free(*state);
    return 0;
}

/* The position of a consumer that has all of slot 0. */
static struct wire_since position(struct round *r)
{
    return (struct wire_since){.feed = ring_bucket_feed(r->c->ring, BUCKET_DEFAULT),
                               .time = settled(r),
                               .deletes = true,
                               .timeline = timeline(r, 0)};
}

/* The number of records in the page, or minus the error. The consumer follows that slot. */
static int catch_up(struct round *r, uint32_t slot, struct wire_since since)
{
    struct wire_selection all = {0};
    struct wire_request req = {.op = OP_SCAN,
                               .key.bucket = BUCKET_DEFAULT,
                               .u.scan = {.is_range = true,
                                          .partition = r->p,
                                          .n_partitions = ring_wire(r->c->ring)->n_partitions,
                                          .select = &all,
                                          .since = &since}};

    since.node.b[0] = (uint8_t)(round_node(r, slot) + 1);
    cluster_request(r->c, 0, &req);
    cluster_await_answer(r->c);
    return r->c->answer.error ? -r->c->answer.error : (int)r->c->answer.n_records;
}

/* Reads the journal of the last catch-up's source, from that position on. */
static void follow(struct round *r)
{
    struct wire_changes_request changes = {.bucket = BUCKET_DEFAULT,
                                           .feed = position(r).feed,
                                           .node = source.node,
                                           .journal = source.journal,
                                           .position = source.position,
                                           .partitions = &r->p,
                                           .n_partitions = 1};

    cluster_request(r->c, 0, &(struct wire_request){.op = OP_CHANGES, .u.changes = &changes});
    cluster_await_answer(r->c);
    assert_int_equal(r->c->answer.error, 0);
}

static bool is_source(struct round *r, uint32_t slot)
{
    return source.node.b[0] - 1u == round_node(r, slot);
}

/* A slot that is up, and not on the node that coordinates all requests. */
static uint32_t remote_slot(struct round *r)
{
    return round_node(r, 0) == 0 ? 1 : 0;
}

static void fill_disk(struct round *r, uint32_t slot)
{
    store_mem_set_full(r->c->stores[round_node(r, slot)], true);
    cluster_tell_full(r->c, round_node(r, slot), true);
}

/* ---- rounds -------------------------------------------------------------------------------- */

static void a_majority_continues_the_timeline_and_leaves_the_settled_floor(void **state)
{
    struct round *r = *state;
    struct wire_timeline before = timeline(r, 0);
    struct worker_stats stats;

    run_outage(r);
    assert_int_equal(timeline(r, 0).id, before.id);
    assert_true(timeline_covers(timeline(r, 1), timeline(r, 0)));
    assert_int_equal(settled(r), before.watermark);
    worker_stats(worker_of(r, 0), &stats);
    assert_true(stats.n_majority_rounds > 0);
    assert_in_range(stats.unsettled_ms, AGE_MS, PASSED_MS);
}

static void a_minority_or_slots_that_differ_advance_nothing(void **state)
{
    struct round *r = *state;
    struct wire_timeline before = timeline(r, 0);

    round_write(r, 1, 1, AGE_MS, "only here");
    r->faults[0] = (struct round_fault){CLUSTER_LOSE, PEER_PULL, PURGE_NONE, ALL, ALL, ALL};
    set_up(r, DOWN, false);
    cluster_pass(r->c, PASSED_MS);
    assert_int_equal(timeline(r, 0).watermark, before.watermark);
    set_up(r, 1, false);
    cluster_pass(r->c, PASSED_MS);
    assert_int_equal(timeline(r, 0).watermark, before.watermark);
}

static void the_watermark_advances_while_the_slot_is_replaced(void **state)
{
    struct round *r = *state;
    struct wire_timeline before = timeline(r, 0);

    cluster_change_slot(r->c, r->p, DOWN, SLOT_REPLACING, 1000, r->entry.fence + 1);
    cluster_publish_all(r->c);
    cluster_pass(r->c, PASSED_MS);
    assert_int_equal(timeline(r, 0).id, before.id);
    assert_true(timeline(r, 0).watermark > before.watermark);
    assert_int_equal(timeline(r, DOWN).id, 0);
}

/* Slot 1's watermark passes a write, and the settled floor does not. Returns the write's hlc. */
static uint64_t assert_majority_passes_a_write(struct round *r)
{
    struct wire_timeline before = timeline(r, 1);
    uint64_t written = put_key(r, 0);

    cluster_pass(r->c, 2 * PASSED_MS);
    assert_int_equal(timeline(r, 1).id, before.id);
    assert_true(timeline(r, 1).watermark >= written);
    assert_true(settled(r) < written);
    return written;
}

static void a_slot_that_hangs_is_left_out(void **state)
{
    struct round *r = *state;

    r->faults[0] =
        (struct round_fault){CLUSTER_LOSE, PEER_PURGE, PURGE_NONE, ALL, round_node(r, DOWN), ALL};
    assert_majority_passes_a_write(r);
}

static void a_slot_that_is_behind_is_left_out_until_it_has_caught_up(void **state)
{
    struct round *r = *state;
    uint32_t node = round_node(r, DOWN);
    uint64_t written;

    r->faults[0] = (struct round_fault){CLUSTER_LOSE, PEER_PUT, PURGE_NONE, ALL, node, ALL};
    r->faults[1] = (struct round_fault){CLUSTER_LOSE, PEER_PULL, PURGE_NONE, node, ALL, ALL};
    written = assert_majority_passes_a_write(r);
    assert_true(timeline(r, DOWN).watermark < written);
    r->faults[0].n = r->faults[1].n = 0;
    cluster_pass(r->c, 2 * PASSED_MS + CLUSTER_COMPARE_MS);
    assert_true(settled(r) >= written);
}

static void a_full_driver_leaves_itself_out_and_its_consumers_advance(void **state)
{
    struct round *r = *state;
    struct wire_since since;
    uint64_t written;

    cluster_pass(r->c, PASSED_MS); /* the partition becomes idle */
    fill_disk(r, 0);
    written = assert_majority_passes_a_write(r);
    assert_true(timeline(r, 0).watermark < written);
    since = position(r);
    since.probes = true;
    since.replica = 1;
    assert_int_equal(catch_up(r, 0, since), 0);
    assert_true(is_source(r, 0));
    assert_true(source.timeline.watermark >= written);
}

static void the_watermark_advances_although_purge_rounds_open_later_floors(void **state)
{
    struct round *r = *state;
    uint64_t written = put_key(r, 1);

    for (uint32_t ms = 0; ms < PASSED_MS; ms += PURGE_PRESSED_TURN_MS / 2) {
        uint64_t floor = round_hlc(r, PURGE_PRESSED_AGE_MS);

        for (uint32_t slot = 0; slot < DOWN; slot++)
            assert_int_equal(round_ask(r, slot, PURGE_OPEN, floor), 0);
        cluster_pass(r->c, PURGE_PRESSED_TURN_MS / 2);
    }
    assert_true(timeline(r, 0).watermark >= written);
}

/* ---- a slot's rules, with rounds by hand ---------------------------------------------------- */

static struct wire_purge_reply ask(struct round *r, enum wire_purge_step step,
                                   struct wire_purge purge)
{
    struct wire_peer msg = {.type = PEER_PURGE, .u.purge = purge};

    msg.u.purge.step = step;
    msg.u.purge.by_majority = true;
    cluster_ask(r->c, r->p, 1, &msg);
    assert_int_equal(r->c->hand.error, 0);
    return r->c->hand.u.purge_reply;
}

/* Takes slot 1 through OPEN and FREEZE, and returns what SETTLE needs. */
static struct wire_purge prepare(struct round *r, uint64_t round, uint64_t age_ms)
{
    struct wire_purge purge = {.round = round, .floor.hlc = round_hlc(r, age_ms)};

    ask(r, PURGE_OPEN, purge);
    purge.entered = ask(r, PURGE_FREEZE, purge).entered;
    purge.timeline = round;
    return purge;
}

static void enter(struct round *r, uint64_t age_ms)
{
    floor_note_entry(worker_of(r, 1), r->p, (struct version){round_hlc(r, age_ms), 1});
}

static void a_slot_joins_only_a_higher_round_and_then_drops_the_one_before(void **state)
{
    struct round *r = *state;
    struct wire_purge first = prepare(r, 11, 5000), same = prepare(r, 12, 5000), later;

    assert_false(ask(r, PURGE_FREEZE, same).has_joined);
    ask(r, PURGE_OPEN, first); /* a retry */
    assert_true(ask(r, PURGE_FREEZE, first).has_joined);
    later = prepare(r, 13, 4000);
    assert_false(ask(r, PURGE_FREEZE, first).has_joined);
    ask(r, PURGE_SETTLE, first);
    assert_int_equal(timeline(r, 1).id, timeline(r, 0).id);
    ask(r, PURGE_SETTLE, later);
    assert_int_equal(timeline(r, 1).id, 13);
    assert_int_equal(timeline(r, 1).watermark, later.floor.hlc);
}

static void a_slot_guards_the_floor_of_a_round_whose_result_it_has_missed(void **state)
{
    struct round *r = *state;
    struct wire_purge purge = {.round = 11, .floor.hlc = round_hlc(r, 5000)};

    ask(r, PURGE_OPEN, purge);
    enter(r, 6000); /* the round may still compare it */
    assert_int_not_equal(timeline(r, 1).id, 0);
    purge = prepare(r, 11, 5000);
    enter(r, 4999);
    assert_int_not_equal(timeline(r, 1).id, 0);
    enter(r, 5000);
    assert_int_equal(timeline(r, 1).id, 0);
    ask(r, PURGE_SETTLE, purge);
    assert_int_equal(timeline(r, 1).id, 0);
}

static void open_another_round(struct round *r, enum wire_purge_step step)
{
    if (step == PURGE_LIST)
        floor_of(worker_of(r, 1), r->p)->timeline.round = 11;
}

static void a_round_that_is_overtaken_on_one_slot_gives_no_watermark(void **state)
{
    struct round *r = *state;
    struct wire_timeline before = timeline(r, 0);

    r->on_question = open_another_round;
    set_up(r, DOWN, false);
    cluster_pass(r->c, PASSED_MS);
    assert_int_equal(timeline(r, 0).watermark, before.watermark);
}

static void a_new_incarnation_is_on_no_timeline(void **state)
{
    struct round *r = *state;

    cluster_change_slot(r->c, r->p, 1, SLOT_READY, 1000, r->entry.fence + 1);
    cluster_publish(r->c, round_node(r, 1));
    assert_int_equal(timeline(r, 1).id, 0);
}

/* ---- consumers ----------------------------------------------------------------------------- */

static void a_catch_up_starts_from_the_watermark_if_the_consumer_has_one(void **state)
{
    struct round *r = *state;
    struct wire_since since = position(r);

    put_key(r, 1);
    assert_int_equal(catch_up(r, 0, since), 1);
    assert_true(source.from_watermark);
    assert_true(timeline_covers(source.timeline, since.timeline));
    since.timeline = (struct wire_timeline){0}; /* as a client of version 0.3 */
    assert_int_equal(catch_up(r, 0, since), 2);
    assert_false(source.from_watermark);
    assert_int_equal(source.settled, since.time);
}

static void a_journal_tells_of_a_watermark_apart_from_settled_floors(void **state)
{
    struct round *r = *state;

    assert_int_equal(catch_up(r, 0, position(r)), 0);
    cluster_pass(r->c, PASSED_MS);
    follow(r);
    assert_int_equal(n_risen, 0);
    assert_true(advanced.watermark > source.timeline.watermark);
    assert_true(timeline_covers(timeline(r, 0), advanced));
}

static void a_slot_that_returns_with_nothing_of_its_own_causes_no_repeat(void **state)
{
    struct round *r = *state;
    struct wire_since since = position(r);

    set_up(r, DOWN, true);
    assert_int_equal(catch_up(r, DOWN, since), 0);
    assert_false(is_source(r, DOWN));
    cluster_pass(r->c, PASSED_MS);
    assert_true(settled(r) > since.timeline.watermark);
    set_up(r, 1, false);
    assert_int_equal(catch_up(r, DOWN, since), 0);
    assert_int_equal(source.timeline.watermark, 0);
}

static void a_slot_that_is_behind_on_the_timeline_does_not_count(void **state)
{
    struct round *r = *state;
    struct wire_since since = position(r);

    set_up(r, DOWN, true);
    assert_int_equal(timeline(r, DOWN).id, since.timeline.id);
    since.replica = 1 + DOWN;
    assert_int_equal(catch_up(r, 0, since), 1);
    since.replica = 0;
    r->c->cut[round_node(r, 1)] = true; /* it hangs, and counts as up */
    assert_int_equal(catch_up(r, 0, since), 1);
    assert_int_equal(worker_counters(worker_of(r, 0))->n_fallbacks, 2);
}

static void a_restart_of_a_second_slot_ends_the_timeline(void **state)
{
    struct round *r = *state;
    struct wire_since since = position(r);

    cluster_restart(r->c, round_node(r, 1));
    set_up(r, DOWN, false);
    assert_int_equal(catch_up(r, 0, since), 1);
    assert_int_equal(catch_up(r, 1, since), 1);
    cluster_pass(r->c, PASSED_MS); /* without a write */
    assert_int_equal(catch_up(r, 0, since), 1);
    assert_int_equal(catch_up(r, 0, position(r)), 0);
}

static void an_old_write_of_the_absent_slot_reaches_the_consumer(void **state)
{
    struct round *r = *state;
    struct wire_since since;

    round_write(r, DOWN, 1, 0, "only here");
    run_outage(r);
    since = position(r);
    set_up(r, DOWN, true);
    cluster_pass(r->c, PASSED_MS + CLUSTER_COMPARE_MS);
    round_assert_all(r, 1, VALUE);
    assert_int_equal(catch_up(r, 0, since), 2);
    assert_int_equal(worker_counters(worker_of(r, 0))->n_timelines_left, 1);
}

static void the_kept_floor_is_compared_with_the_time_that_is_used(void **state)
{
    struct round *r = *state;
    struct wire_since since = position(r);
    struct floor *f = floor_of(worker_of(r, 1), r->p);

    f->feed.hlc = since.timeline.watermark;
    assert_int_equal(catch_up(r, 0, since), 0);
    f->feed.hlc++;
    assert_int_equal(catch_up(r, 0, since), -ERR_TOO_OLD);
    f->feed.hlc--;
    since.timeline.id++;
    assert_int_equal(catch_up(r, 0, since), -ERR_TOO_OLD);
}

static void a_slow_slot_is_waited_for_if_a_fallback_would_be_too_old(void **state)
{
    struct round *r = *state;
    struct wire_since since = position(r);
    uint32_t slow = round_node(r, remote_slot(r));

    set_up(r, DOWN, true);
    for (uint32_t slot = 0; slot < N_NODES; slot++)
        floor_of(worker_of(r, slot), r->p)->feed.hlc = since.time + 1;
    r->faults[0] = (struct round_fault){CLUSTER_LOSE, PEER_SCAN, PURGE_NONE, ALL, slow, 1};
    assert_int_equal(catch_up(r, DOWN, since), 0);
    assert_int_equal(r->faults[0].n, 0);
}

/* The slot has stopped storing puts. Its consumer must be sent to another one. */
static void assert_consumer_moves_on(struct round *r, uint32_t slot, struct wire_since since)
{
    put_key(r, 0);
    cluster_pass(r->c, MOVED_MS);
    follow(r);
    assert_int_equal(n_lost, 1);
    assert_int_equal(catch_up(r, slot, since), 1);
    assert_false(is_source(r, slot));
}

static void a_consumer_leaves_a_full_slot(void **state)
{
    struct round *r = *state;

    assert_int_equal(catch_up(r, 0, position(r)), 0);
    fill_disk(r, 0);
    assert_consumer_moves_on(r, 0, position(r));
}

static void a_consumer_leaves_a_slot_whose_disk_hangs(void **state)
{
    struct round *r = *state;
    uint32_t slot = remote_slot(r);

    assert_int_equal(catch_up(r, slot, position(r)), 0);
    r->c->hung[round_node(r, slot)] = true;
    assert_consumer_moves_on(r, slot, position(r));
}

static void a_consumer_stays_with_a_full_slot_if_all_are_full(void **state)
{
    struct round *r = *state;

    for (uint32_t slot = 0; slot < N_NODES; slot++)
        fill_disk(r, slot);
    cluster_pass(r->c, MOVED_MS);
    assert_int_equal(catch_up(r, DOWN, position(r)), 0);
    assert_true(is_source(r, DOWN));
    cluster_pass(r->c, MOVED_MS);
    follow(r);
    assert_int_equal(n_lost, 0);
}

/* ---- queries ------------------------------------------------------------------------------- */

/* How many records the slot proposes for a query of all. A watermark makes it a follower. */
static size_t n_proposed(struct round *r, uint32_t slot, uint64_t watermark)
{
    struct wire_sieve sieve = {.follows = watermark != 0, .digest = 1, .watermark = watermark};
    struct wire_peer msg = {.type = PEER_SCAN,
                            .u.scan = {.bucket = strong_bucket, .is_range = true, .sieve = &sieve}};
    struct program_builder b;
    struct buf program = {0};

    program_build_init(&b);
    assert_int_equal(program_build_finish(&b, &program), 0);
    sieve.program = buf_slice(&program);
    cluster_ask(r->c, r->p, slot, &msg);
    buf_deinit(&program);
    assert_int_equal(r->c->hand.error, 0);
    return r->c->hand.u.scan_reply.n_records;
}

static void a_strong_record_is_final_up_to_the_slots_own_watermark(void **state)
{
    struct round *r = *state;
    struct state deleted = {.kind = STATE_STRONG, .deleted = true};
    struct key key = {0};
    uint64_t watermark;
    char text[32];

    for (uint32_t i = 0; i == 0 || ring_locate(r->c->ring, &key).partition != r->p; i++) {
        key = cluster_key(i, text);
        key.bucket = strong_bucket;
    }
    deleted.version = deleted.origin = (struct version){round_hlc(r, 0), round_hlc(r, 0)};
    for (uint32_t slot = 0; slot < N_NODES; slot++)
        cluster_write_state(r->c, round_node(r, slot), key, deleted);
    assert_int_equal(n_proposed(r, 0, 0), 1);
    run_outage(r);
    assert_int_equal(n_proposed(r, 0, 0), 0);
    watermark = r->c->hand.u.scan_reply.sieved->watermark;
    assert_int_equal(watermark, timeline(r, 0).watermark);
    assert_int_equal(n_proposed(r, 1, watermark), 0);
    set_up(r, DOWN, true);
    assert_int_equal(n_proposed(r, DOWN, watermark), 1);
}

#define STORY(name, start) cmocka_unit_test_setup_teardown(name, start, teardown)

int main(void)
{
    const struct CMUnitTest tests[] = {
        STORY(a_majority_continues_the_timeline_and_leaves_the_settled_floor, all_up),
        STORY(a_minority_or_slots_that_differ_advance_nothing, all_up),
        STORY(the_watermark_advances_while_the_slot_is_replaced, one_down),
        STORY(a_slot_that_hangs_is_left_out, all_up),
        STORY(a_slot_that_is_behind_is_left_out_until_it_has_caught_up, all_up),
        STORY(a_full_driver_leaves_itself_out_and_its_consumers_advance, all_up),
        STORY(the_watermark_advances_although_purge_rounds_open_later_floors, one_down),
        STORY(a_slot_joins_only_a_higher_round_and_then_drops_the_one_before, all_up),
        STORY(a_slot_guards_the_floor_of_a_round_whose_result_it_has_missed, all_up),
        STORY(a_round_that_is_overtaken_on_one_slot_gives_no_watermark, all_up),
        STORY(a_new_incarnation_is_on_no_timeline, all_up),
        STORY(a_catch_up_starts_from_the_watermark_if_the_consumer_has_one, one_down),
        STORY(a_journal_tells_of_a_watermark_apart_from_settled_floors, one_down),
        STORY(a_slot_that_returns_with_nothing_of_its_own_causes_no_repeat, one_down),
        STORY(a_slot_that_is_behind_on_the_timeline_does_not_count, one_down),
        STORY(a_restart_of_a_second_slot_ends_the_timeline, one_down),
        STORY(an_old_write_of_the_absent_slot_reaches_the_consumer, all_up),
        STORY(the_kept_floor_is_compared_with_the_time_that_is_used, one_down),
        STORY(a_slow_slot_is_waited_for_if_a_fallback_would_be_too_old, one_down),
        STORY(a_consumer_leaves_a_full_slot, all_up),
        STORY(a_consumer_leaves_a_slot_whose_disk_hangs, all_up),
        STORY(a_consumer_stays_with_a_full_slot_if_all_are_full, all_up),
        STORY(a_strong_record_is_final_up_to_the_slots_own_watermark, all_up),
    };

    return cmocka_run_group_tests_name("feed_timeline", tests, NULL, NULL);
}
