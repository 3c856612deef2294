/* Stories of expired records on three nodes (round.h): when a floor gets a moment, what a slot
 * drops under it, and what those who come late learn. */
#include "proto/level.h"
#include "server/core/upkeep/antientropy.h"
#include "server/core/upkeep/floor.h"
#include "server/core/upkeep/purge.h"
#include "server/core/value/tree.h"
#include "storage/merge.h"
#include "tests/unit/core/round.h"

#define HOUR_MS 3600000u
#define HOLLOW_MS (FLOOR_HOLLOW_MS + FLOOR_AGAIN_MS + 100)

/* Written OLD_MS ago. left_ms: until its moment. */
static struct state timed(const struct round *r, int64_t left_ms)
{
    return (struct state){.kind = STATE_LWW,
                          .version = {round_hlc(r, OLD_MS), 1},
                          .expires_ms = r->c->wall_ms + (uint64_t)left_ms,
                          .value = slice_str("timed")};
}

static struct state expired(const struct round *r)
{
    return timed(r, -2 * (int64_t)AGE_MS);
}

static void write_to(struct round *r, uint32_t slot, uint32_t number, struct state state)
{
    char text[32];

    cluster_write_state(r->c, round_node(r, slot), round_key(r, number, text), state);
}

static void write_all(struct round *r, uint32_t number, struct state state)
{
    for (uint32_t slot = 0; slot < N_NODES; slot++)
        write_to(r, slot, number, state);
}

/* No turn comes unless the test says so. */
static void stop_turns(struct round *r)
{
    for (uint32_t node = 0; node < N_NODES; node++) {
        struct purge *pu = r->c->workers[node]->purge;

        for (uint32_t i = 0; i < pu->n; i++)
            pu->turns[i].due_ms = r->c->now_ms + HOUR_MS;
    }
}

/* The partition's turn on all nodes, and no later one. */
static void take_turn(struct round *r)
{
    for (uint32_t node = 0; node < N_NODES; node++) {
        struct purge *pu = r->c->workers[node]->purge;

        pu->turns[r->p].due_ms = pu->look_ms = pu->due_ms = r->c->now_ms;
    }
    cluster_pass(r->c, 100);
    stop_turns(r);
}

/* The clocks are steady. */
static void begin_at(struct round *r, uint32_t level)
{
    round_init(r, 0);
    cluster_set_level(r->c, level);
    round_start(r);
    stop_turns(r);
}

static void begin(struct round *r)
{
    begin_at(r, LEVEL_BUCKETS);
}

static const struct floor *floors(const struct round *r, uint32_t slot)
{
    return floor_of(r->c->workers[round_node(r, slot)], r->p);
}

static void confirm_all(struct round *r, enum clock_witnesses witnesses)
{
    for (uint32_t node = 0; node < N_NODES; node++)
        cluster_confirm_clock(r->c, node, witnesses);
}

static void set_up(struct round *r, uint32_t slot, bool up)
{
    cluster_tell_links(r->c, round_node(r, slot), up);
}

static struct cluster_answer get(struct round *r, uint32_t slot, uint32_t number)
{
    char text[32];
    struct wire_request req = {.op = OP_GET, .key = round_key(r, number, text)};

    cluster_request(r->c, round_node(r, slot), &req);
    cluster_await_answer(r->c);
    assert_int_equal(r->c->answer.error, 0);
    return r->c->answer;
}

static struct cluster_answer scan(struct round *r)
{
    struct wire_request req = {.op = OP_SCAN, .level = LEVEL_ALL, .key.bucket = BUCKET_DEFAULT};

    req.u.scan = (struct wire_scan_request){.partition = r->p,
                                            .n_partitions = ring_wire(r->c->ring)->n_partitions};
    cluster_request(r->c, 0, &req);
    cluster_await_answer(r->c);
    return r->c->answer;
}

/* As of another driver whose clock is steady. */
static void ask(struct round *r, uint32_t slot, enum wire_purge_step step, uint64_t floor_ms)
{
    struct wire_peer msg = {.type = PEER_PURGE};

    msg.u.purge.step = step;
    msg.u.purge.floor = (struct purge_floor){version_hlc_from_ms(floor_ms), floor_ms};
    cluster_ask(r->c, r->p, slot, &msg);
    assert_int_equal(r->c->hand.error, 0);
}

/* ---- the moment of a floor ----------------------------------------------------------------- */

static void a_round_removes_what_expired_an_age_ago_and_nothing_else(void **state)
{
    struct state young;
    struct round r;

    begin(&r);
    young = expired(&r);
    young.version.hlc = round_hlc(&r, 0);
    write_all(&r, 0, expired(&r));
    write_all(&r, 1, timed(&r, -(int64_t)AGE_MS / 2));
    write_all(&r, 2, timed(&r, HOUR_MS));
    write_all(&r, 3, young); /* a slot may still hold an older value of its key */
    round_write_all(&r, 4, OLD_MS, "for ever");
    take_turn(&r);
    assert_int_equal(round_n_closed(&r), 1);
    cluster_pass(r.c, HOLLOW_MS);
    round_assert_all(&r, 0, NOTHING);
    for (uint32_t number = 1; number <= 4; number++)
        round_assert_all(&r, number, VALUE);
    assert_int_equal(floors(&r, 1)->closed.expiry_ms, version_wall_ms(floors(&r, 1)->closed.hlc));
    assert_true(!get(&r, 0, 0).found && !get(&r, 0, 1).found && get(&r, 0, 2).found);
    round_deinit(&r);
}

static void live_records_are_worth_no_round_but_more_turns(void **state)
{
    struct round r;

    begin(&r);
    write_all(&r, 0, timed(&r, HOUR_MS));
    round_launch(&r);
    assert_int_equal(r.n_asked[PURGE_OPEN], 0);
    assert_true(r.c->workers[0]->purge->turns[r.p].due_ms <=
                r.c->now_ms + AGE_MS / PURGE_EXPIRING_TURNS);
    round_deinit(&r);
}

/* A round removes a tombstone, and leaves the expired record 0 as it is. */
static void assert_round_without_moment(struct round *r)
{
    uint32_t n_closed = round_n_closed(r);

    round_write_all(r, 1, AGE_MS, NULL);
    take_turn(r);
    assert_int_equal(round_n_closed(r), n_closed + 1);
    round_assert_all(r, 1, NOTHING);
    round_assert_all(r, 0, VALUE);
    for (uint32_t slot = 0; slot < N_NODES; slot++)
        assert_int_equal(floors(r, slot)->opened.expiry_ms, 0);
}

static void assert_moment_after_the_trust_time(struct round *r)
{
    write_all(r, 0, expired(r));
    cluster_pass(r->c, TRUST_MS - 200);
    assert_round_without_moment(r);
    cluster_pass(r->c, 200);
    take_turn(r);
    round_assert_all(r, 0, NOTHING);
}

static void the_trust_time_is_counted_from_the_start(void **state)
{
    struct round r;

    begin(&r);
    cluster_restart(r.c, 0);
    stop_turns(&r);
    assert_moment_after_the_trust_time(&r);
    round_deinit(&r);
}

static void the_trust_time_is_counted_from_a_step(void **state)
{
    struct round r;

    begin(&r);
    confirm_all(&r, CLOCK_BY_MOST);
    cluster_pass(r.c, TRUST_MS);
    r.c->wall_ms += 2 * (uint64_t)HOUR_MS;
    confirm_all(&r, CLOCK_BY_MOST);
    assert_moment_after_the_trust_time(&r);
    round_deinit(&r);
}

static void the_trust_time_is_counted_from_the_majority_s_word(void **state)
{
    struct round r;

    begin(&r);
    confirm_all(&r, CLOCK_BY_SOME);
    cluster_pass(r.c, TRUST_MS);
    confirm_all(&r, CLOCK_BY_MOST);
    assert_moment_after_the_trust_time(&r);
    round_deinit(&r);
}

static void expired_records_that_a_full_node_must_keep_are_reported(void **state)
{
    struct event full = {.type = EVENT_NODE_FULL, .u.node_full.full = true};
    struct round r;

    begin(&r);
    cluster_restart(r.c, 0);
    stop_turns(&r);
    write_all(&r, 0, timed(&r, AGE_MS / 10));
    cluster_step(r.c, 0, &full);
    take_turn(&r);
    assert_false(worker_keeps_expired(r.c->workers[0]));
    cluster_pass(r.c, AGE_MS / 10);
    take_turn(&r);
    assert_true(worker_keeps_expired(r.c->workers[0]));
    cluster_pass(r.c, TRUST_MS);
    take_turn(&r);
    round_assert_all(&r, 0, NOTHING);
    assert_false(worker_keeps_expired(r.c->workers[0]));
    round_deinit(&r);
}

static void at_level_one_no_floor_has_a_moment_and_no_slot_may_be_away(void **state)
{
    struct round r;

    begin_at(&r, 1);
    round_write_all(&r, 0, OLD_MS, "v");
    assert_round_without_moment(&r);
    round_write_all(&r, 2, AGE_MS, NULL);
    set_up(&r, 2, false);
    r.n_asked[PURGE_OPEN] = 0;
    take_turn(&r);
    assert_int_equal(r.n_asked[PURGE_OPEN], 0);
    round_deinit(&r);
}

static void the_next_slot_drives_for_a_primary_whose_clock_is_off(void **state)
{
    struct round r;

    begin(&r);
    write_all(&r, 0, expired(&r));
    cluster_judge_clock(r.c, 0, false);
    take_turn(&r);
    assert_int_equal(r.n_asked[PURGE_OPEN], 0); /* the others have not heard of it */
    for (uint32_t node = 1; node < N_NODES; node++)
        cluster_step(r.c, node,
                     &(struct event){.type = EVENT_NODE_FULL, .u.node_full.clock_off = true});
    take_turn(&r);
    assert_int_equal(r.n_asked[PURGE_OPEN], N_NODES - 1); /* one driver */
    round_assert_all(&r, 0, NOTHING);
    round_deinit(&r);
}

/* ---- while a slot is away ------------------------------------------------------------------ */

/* The slot is away with an older value, and the others have hollowed the record that replaced
 * it. */
static void hollow_without(struct round *r, uint32_t away)
{
    begin(r);
    set_up(r, away, false);
    round_write_all(r, 0, 2 * (uint64_t)OLD_MS, "older");
    for (uint32_t slot = 0; slot < N_NODES; slot++)
        if (slot != away)
            write_to(r, slot, 0, expired(r));
    round_write_all(r, 1, OLD_MS, NULL);
    take_turn(r);
    cluster_pass(r->c, HOLLOW_MS);
    for (uint32_t slot = 0; slot < N_NODES; slot++) {
        assert_int_equal(round_held(r, slot, 0), slot == away ? VALUE : HOLLOW);
        assert_int_equal(round_closed(r, slot), 0);
    }
    round_assert_all(r, 1, TOMBSTONE);
}

static void those_who_are_there_only_open_and_drop_the_values(void **state)
{
    for (uint32_t away = 0; away < N_NODES; away++) { /* 0 is the primary */
        struct round r;

        hollow_without(&r, away);
        assert_int_equal(r.n_asked[PURGE_OPEN], 1); /* one driver */
        assert_int_equal(r.n_asked[PURGE_LIST], 0);
        assert_int_equal(round_n_abandoned(&r), 0);
        set_up(&r, away, true);
        cluster_pass(r.c, 2 * (uint64_t)CLUSTER_COMPARE_MS);
        round_assert_all(&r, 0, HOLLOW);
        take_turn(&r);
        round_assert_all(&r, 0, NOTHING);
        round_assert_all(&r, 1, NOTHING);
        round_deinit(&r);
    }
}

static void tombstones_alone_open_no_floor_while_a_slot_is_away(void **state)
{
    struct round r;

    begin(&r);
    round_write_all(&r, 0, OLD_MS, NULL);
    set_up(&r, 2, false);
    take_turn(&r);
    assert_int_equal(r.n_asked[PURGE_OPEN], 0);
    round_deinit(&r);
}

static void the_older_value_of_a_returning_slot_is_not_read(void **state)
{
    for (uint32_t through = 1; through < N_NODES; through++) {
        struct round r;

        hollow_without(&r, 2);
        r.faults[0] = (struct round_fault){CLUSTER_LOSE, PEER_COMPARE, PURGE_NONE, ALL, ALL, ALL};
        set_up(&r, 2, true);
        set_up(&r, 0, false);
        store_mem_set_full(r.c->stores[round_node(&r, 2)], true);
        assert_false(get(&r, through, 0).found);
        assert_int_equal(round_held(&r, 2, 0), HOLLOW);
        round_deinit(&r);
    }
}

static uint32_t n_pulls_of_values;

static enum cluster_fate count_pulls(struct cluster *c, uint32_t from, uint32_t to,
                                     const struct wire_peer *msg)
{
    n_pulls_of_values +=
        msg->type == PEER_PULL && from == *(uint32_t *)c->ctx && !msg->u.pull.deletions;
    return CLUSTER_CARRY;
}

static void a_full_slot_pulls_hollow_records(void **state)
{
    uint8_t hash[STATE_HASH_BYTES];
    struct state whole;
    uint32_t full;
    struct round r;

    begin(&r);
    whole = expired(&r);
    store_mem_set_full(r.c->stores[round_node(&r, 2)], true);
    round_write(&r, 0, 1, OLD_MS, "refused");
    cluster_pass(r.c, 4 * (uint64_t)ANTIENTROPY_FULL_MAX_MS);
    full = round_node(&r, 2);
    r.c->ctx = &full;
    r.c->fate = count_pulls;
    for (uint32_t i = 0; i < 1000 && n_pulls_of_values == 0; i++) /* its longest pause begins */
        cluster_pass(r.c, 100);
    n_pulls_of_values = 0;
    write_to(&r, 0, 0, merge_hollow(&whole, hash));
    cluster_pass(r.c, 2 * (uint64_t)CLUSTER_COMPARE_MS);
    assert_int_equal(round_held(&r, 2, 0), HOLLOW);
    assert_int_equal(round_held(&r, 2, 1), NOTHING);
    assert_int_equal(n_pulls_of_values, 0);
    round_deinit(&r);
}

/* ---- hollow records ------------------------------------------------------------------------ */

static void an_opening_that_is_never_closed_drops_values_and_keeps_digests(void **state)
{
    struct round r;

    begin(&r);
    write_all(&r, 0, expired(&r));
    write_all(&r, 1, timed(&r, HOUR_MS));
    ask(&r, 1, PURGE_OPEN, r.c->wall_ms - AGE_MS);
    cluster_pass(r.c, FLOOR_HOLLOW_MS - 100);
    round_assert_all(&r, 0, VALUE); /* a closing would spare the work */
    cluster_pass(r.c, FLOOR_AGAIN_MS + 200);
    assert_int_equal(round_held(&r, 1, 0), HOLLOW);
    assert_int_equal(round_held(&r, 0, 0), VALUE);
    round_assert_all(&r, 1, VALUE);
    assert_true(cluster_is_equal(r.c));
    round_deinit(&r);
}

static void a_restart_does_not_forget_to_drop_values(void **state)
{
    struct round r;

    begin(&r);
    write_all(&r, 0, expired(&r));
    ask(&r, 1, PURGE_OPEN, r.c->wall_ms - AGE_MS);
    cluster_restart(r.c, round_node(&r, 1));
    cluster_pass(r.c, 100);
    assert_int_equal(round_held(&r, 1, 0), HOLLOW);
    round_deinit(&r);
}

static void a_scan_leaves_out_what_has_expired_and_what_that_replaced(void **state)
{
    uint8_t hash[STATE_HASH_BYTES];
    struct state live;
    struct round r;

    begin(&r);
    live = timed(&r, HOUR_MS);
    write_all(&r, 0, live);
    round_write_all(&r, 1, 2 * (uint64_t)OLD_MS, "older");
    write_to(&r, 2, 1, timed(&r, 0));
    for (uint32_t slot = 0; slot < N_NODES; slot++) { /* hollow on one slot, by another clock */
        write_to(&r, slot, 2 + slot, merge_hollow(&live, hash));
        write_all(&r, 2 + slot, live);
    }
    assert_int_equal(scan(&r).n_records, 1);
    cluster_confirm_clock(r.c, 0, CLOCK_BY_NOBODY);
    assert_int_equal(scan(&r).error, ERR_CLOCK);
    round_deinit(&r);
}

/* ---- a closing that one slot has missed ---------------------------------------------------- */

static void close_without_slot_2(struct round *r)
{
    begin(r);
    write_all(r, 0, expired(r));
    r->faults[0] =
        (struct round_fault){CLUSTER_LOSE, PEER_PURGE, PURGE_CLOSE, ALL, round_node(r, 2), 1};
    r->faults[1] = (struct round_fault){CLUSTER_LOSE, PEER_COMPARE, PURGE_NONE, ALL, ALL, ALL};
    take_turn(r);
    assert_int_equal(round_held(r, 1, 0), NOTHING);
    assert_int_equal(round_held(r, 2, 0), VALUE);
}

static void the_moment_is_learned_by_comparison(void **state)
{
    struct round r;

    close_without_slot_2(&r);
    r.faults[1].n = 0;
    cluster_pass(r.c, 2 * (uint64_t)CLUSTER_COMPARE_MS);
    assert_int_equal(floors(&r, 2)->closed.expiry_ms, floors(&r, 0)->closed.expiry_ms);
    round_assert_all(&r, 0, NOTHING);
    assert_int_equal(round_pulled(&r, 0) + round_pulled(&r, 1), 0);
    round_deinit(&r);
}

static void a_moment_is_news_although_the_clock_of_the_floor_is_known(void **state)
{
    struct round r;
    uint64_t floor_ms;

    begin(&r);
    floor_ms = r.c->wall_ms - AGE_MS;
    write_all(&r, 0, expired(&r));
    for (uint32_t slot = 0; slot < N_NODES; slot++)
        ask(&r, slot, PURGE_OPEN, floor_ms);
    round_ask_all(&r, PURGE_CLOSE, version_hlc_from_ms(floor_ms));
    ask(&r, 0, PURGE_CLOSE, floor_ms);
    cluster_pass(r.c, 2 * (uint64_t)CLUSTER_COMPARE_MS);
    round_assert_all(&r, 0, NOTHING);
    round_deinit(&r);
}

static void readers_go_by_the_floor_and_need_no_clock(void **state)
{
    struct round r;

    close_without_slot_2(&r);
    confirm_all(&r, CLOCK_BY_NOBODY);
    assert_false(get(&r, 2, 0).found);
    assert_int_equal(scan(&r).error, 0);
    assert_int_equal(r.c->answer.n_records, 0);
    assert_int_equal(round_held(&r, 1, 0), NOTHING);
    round_deinit(&r);
}

static void a_write_back_of_a_forgotten_record_counts_as_held(void **state)
{
    struct wire_peer msg = {.type = PEER_PUT};
    char text[32];
    struct round r;

    close_without_slot_2(&r);
    msg.u.put.key = round_key(&r, 0, text);
    msg.u.put.state = expired(&r);
    msg.u.put.source = 1 + 2;
    cluster_ask(r.c, r.p, 1, &msg);
    assert_int_equal(r.c->hand.error, 0);
    assert_int_equal(r.c->hand.u.put_reply.outcome, OUTCOME_DUPLICATE);
    assert_int_equal(round_held(&r, 1, 0), NOTHING);
    msg.u.put.state.expires_ms = floors(&r, 1)->closed.expiry_ms + 1;
    cluster_ask(r.c, r.p, 1, &msg);
    assert_int_equal(r.c->hand.error, ERR_NOT_YET);
    round_deinit(&r);
}

/* Of the other slots one has forgotten the record, and one still has it. */
static void a_damaged_record_that_the_floor_forgets_is_healed(void **state)
{
    uint8_t bytes[STORE_CURSOR_BYTES_MAX];
    struct event e = {.type = EVENT_DAMAGED};
    struct worker_stats stats;
    struct round r;
    struct key key;
    uint64_t token;
    char text[32];

    close_without_slot_2(&r);
    key = round_key(&r, 0, text);
    token = ring_token(r.c->ring, &key);
    write_to(&r, 1, 0, expired(&r));
    assert_int_equal(store_mem_corrupt(r.c->stores[round_node(&r, 1)], token, &key), 0);
    e.u.damaged.store_key = slice_of(bytes, store_cursor_encode(token, &key, bytes));
    cluster_step(r.c, round_node(&r, 1), &e);
    cluster_pass(r.c, LIMIT_DEADLINE_MAX_MS + 2000);
    assert_int_not_equal(round_held(&r, 2, 0), NOTHING);
    worker_stats(r.c->workers[round_node(&r, 1)], &stats);
    assert_int_equal(stats.n_healed, 1);
    round_deinit(&r);
}

/* ---- a purge that a crash has undone ------------------------------------------------------- */

/* Record 0 is forgotten by the closed floor of all slots, and slot 1 has it again. */
static void undo_purge(struct round *r)
{
    struct state gone;

    begin(r);
    gone = expired(r);
    write_all(r, 0, gone);
    take_turn(r);
    round_assert_all(r, 0, NOTHING);
    write_to(r, 1, 0, gone);
}

static void a_record_that_came_back_holds_up_no_round(void **state)
{
    struct round r;

    undo_purge(&r);
    write_all(&r, 1, expired(&r));
    take_turn(&r);
    assert_int_equal(round_n_closed(&r), 2);
    round_assert_all(&r, 0, NOTHING);
    round_assert_all(&r, 1, NOTHING);
    round_deinit(&r);
}

/* The number of records that slot 1 sends to whoever pulls all its leaves. */
static size_t pull_all(struct round *r)
{
    uint32_t n_leaves = ring_n_leaves(r->c->ring);
    size_t n_records = 0;

    for (uint32_t leaf = 0; leaf < n_leaves; leaf++) {
        struct wire_peer msg = {.type = PEER_PULL, .u.pull = {.leaves = &leaf, .n_leaves = 1}};

        cluster_ask(r->c, r->p, 1, &msg);
        assert_int_equal(r->c->hand.error, 0);
        n_records += r->c->hand.u.pull_reply.n_records;
    }
    return n_records;
}

static void a_record_that_came_back_is_not_sent(void **state)
{
    struct round r;

    undo_purge(&r);
    write_all(&r, 1, timed(&r, HOUR_MS));
    assert_int_equal(pull_all(&r), 1);
    assert_int_equal(round_held(&r, 1, 0), VALUE);
    round_deinit(&r);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(a_round_removes_what_expired_an_age_ago_and_nothing_else),
        cmocka_unit_test(live_records_are_worth_no_round_but_more_turns),
        cmocka_unit_test(the_trust_time_is_counted_from_the_start),
        cmocka_unit_test(the_trust_time_is_counted_from_a_step),
        cmocka_unit_test(the_trust_time_is_counted_from_the_majority_s_word),
        cmocka_unit_test(expired_records_that_a_full_node_must_keep_are_reported),
        cmocka_unit_test(at_level_one_no_floor_has_a_moment_and_no_slot_may_be_away),
        cmocka_unit_test(the_next_slot_drives_for_a_primary_whose_clock_is_off),
        cmocka_unit_test(those_who_are_there_only_open_and_drop_the_values),
        cmocka_unit_test(tombstones_alone_open_no_floor_while_a_slot_is_away),
        cmocka_unit_test(the_older_value_of_a_returning_slot_is_not_read),
        cmocka_unit_test(a_full_slot_pulls_hollow_records),
        cmocka_unit_test(an_opening_that_is_never_closed_drops_values_and_keeps_digests),
        cmocka_unit_test(a_restart_does_not_forget_to_drop_values),
        cmocka_unit_test(a_scan_leaves_out_what_has_expired_and_what_that_replaced),
        cmocka_unit_test(the_moment_is_learned_by_comparison),
        cmocka_unit_test(a_moment_is_news_although_the_clock_of_the_floor_is_known),
        cmocka_unit_test(readers_go_by_the_floor_and_need_no_clock),
        cmocka_unit_test(a_write_back_of_a_forgotten_record_counts_as_held),
        cmocka_unit_test(a_damaged_record_that_the_floor_forgets_is_healed),
        cmocka_unit_test(a_record_that_came_back_holds_up_no_round),
        cmocka_unit_test(a_record_that_came_back_is_not_sent),
    };

    return cmocka_run_group_tests_name("purge_expiry", tests, NULL, NULL);
}
