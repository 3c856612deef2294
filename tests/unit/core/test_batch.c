/* test_batch: which requests join a batch, and what an operation gets from one at a hand-over.
 * Node 0 coordinates, and all three nodes have a slot of each key unless a scene says otherwise. */
#include "server/core/request/hedge.h"
#include "server/core/seam/batch_step.h"
#include "tests/unit/core/fill_scene.h"

#define DEADLINE_MS 1000u
#define AHEAD_MS 2000u /* of a record that supersedes a put */

static struct cluster *c;
static uint32_t held_nodes; /* a bit for each whose replies are held */

static enum cluster_fate hold_replies(struct cluster *cluster, uint32_t from, uint32_t to,
                                      const struct wire_peer *msg)
{
    bool is_reply = msg->type == PEER_GET_REPLY || msg->type == PEER_PUT_REPLY;

    return is_reply && held_nodes >> from & 1 ? CLUSTER_HOLD : CLUSTER_CARRY;
}

/* The number-th key of partition 0. Its text lasts until the next call. */
static struct key key_at(uint32_t number)
{
    static char text[32];

    return cluster_key_in(c, 0, number, text);
}

static struct wire_request get_of(uint32_t key, enum wire_level level)
{
    return (struct wire_request){
        .op = OP_GET, .key = key_at(key), .level = level, .deadline_ms = DEADLINE_MS};
}

static struct wire_request put_of(uint32_t key, enum wire_level level, const char *value)
{
    struct wire_request r = get_of(key, level);

    r.op = OP_PUT;
    r.value = slice_str(value);
    return r;
}

/* Its answer comes in c->beside[number]. Delivers no message. */
static void send_request(uint32_t number, struct wire_request r)
{
    cluster_request_beside(c, 0, number, &r);
}

/* No time goes by. */
static const struct cluster_answer *ask(struct wire_request r)
{
    send_request(0, r);
    cluster_settle(c);
    return &c->beside[0];
}

static const struct worker_stats *counters(void)
{
    return worker_counters(c->workers[0]);
}

/* The first write is an ordinary one, which gets the clock its lease. */
static int begin(void **state)
{
    c = cluster_new(&(struct cluster_options){.batches = true, .never_compares = true});
    cluster_start(c);
    c->fate = hold_replies;
    held_nodes = 0;
    assert_true(ask(put_of(99, LEVEL_ALL, "lease"))->done);
    memset(c->n_sent, 0, sizeof(c->n_sent));
    return 0;
}

static int end(void **state)
{
    cluster_free(c);
    return 0;
}

static void release(void)
{
    held_nodes = 0;
    cluster_release(c);
}

/* Any news of a link hands all batches over. */
static void hand_over(void)
{
    uint64_t n = counters()->n_handed_over;

    cluster_tell_link(c, 0, 1, true);
    assert_true(counters()->n_handed_over > n);
}

/* As for a paused process: no timer fires. */
static void stand_still(uint64_t ms)
{
    c->now_ms += ms;
    c->wall_ms += ms;
}

static void write_ahead(uint32_t node, uint32_t key)
{
    struct version version = {version_hlc_from_ms(c->wall_ms + AHEAD_MS), 1};

    cluster_write_state(c, node, key_at(key),
                        (struct state){.kind = STATE_LWW, .version = version});
}

static void write_everywhere(uint32_t key, const char *value)
{
    for (uint32_t node = 0; node < CLUSTER_NODES; node++)
        cluster_write_record(c, node, key_at(key), 10, slice_str(value), false);
}

static void assert_done(const struct cluster_answer *a, int error)
{
    assert_true(a->done);
    assert_int_equal(a->error, error);
}

/* ---- which requests join ------------------------------------------------------------------- */

/* True if a batch answers a get at `one` on the node. */
static bool is_batched(struct cluster *cluster, uint32_t node)
{
    struct wire_request r = {.op = OP_GET, .level = LEVEL_ONE, .key = key_of(cluster, 0)};
    const struct worker_stats *stats = worker_counters(cluster->workers[node]);
    uint64_t n = stats->n_in_batch - stats->n_handed_over;

    cluster->options.batches = true;
    cluster_request(cluster, node, &r);
    cluster_await_answer(cluster);
    return stats->n_in_batch - stats->n_handed_over > n;
}

/* True if the slot answers another coordinator's get. */
static bool answers_peer(struct cluster *cluster, uint32_t slot)
{
    cluster_ask(cluster, 0, slot,
                &(struct wire_peer){.type = PEER_GET, .u.get.key = key_of(cluster, 0)});
    return cluster->hand.type == PEER_GET_REPLY && !cluster->hand.error;
}

static void a_sealed_slot_answers_no_batch(void **state)
{
    struct scene s = scene_new();

    begin_step(s.c, STEP_MOVE, s.slot, s.to, MOVED);
    cluster_publish_all(s.c);
    assert_true(is_batched(s.c, s.from) && answers_peer(s.c, s.slot));
    permit(s.c, s.to, 10000);
    await_phase(s.c, s.to, FILL_READY);
    assert_false(is_batched(s.c, s.from));
    assert_false(answers_peer(s.c, s.slot));
    assert_false(is_batched(s.c, s.to));
    cluster_free(s.c);
}

static void a_slot_beside_a_joining_one_makes_no_batch(void **state)
{
    struct scene s = scene_new();

    assert_true(is_batched(s.c, s.from));
    begin_step(s.c, STEP_GROW, 2, s.to, MOVED);
    cluster_publish_all(s.c);
    assert_false(is_batched(s.c, s.from));
    cluster_free(s.c);
}

static void a_suspect_or_stopping_node_makes_no_batch(void **state)
{
    struct scene s = scene_new();
    struct worker *w = s.c->workers[s.from];

    w->nodes[w->node].was_suspect = true;
    assert_false(is_batched(s.c, s.from));
    w->nodes[w->node].was_suspect = false;
    assert_true(is_batched(s.c, s.from));
    cluster_step(s.c, s.from, &(struct event){.type = EVENT_STOP});
    assert_false(is_batched(s.c, s.from));
    cluster_free(s.c);
}

/* Its disk may yet turn out to be an old copy. */
static void a_node_that_awaits_its_witnesses_uses_no_slot_of_its_own(void **state)
{
    _Atomic bool awaits = true;

    c->workers[0]->awaits_witnesses = &awaits;
    cluster_write_record(c, 0, key_at(0), 10, slice_str("old copy"), false);
    assert_done(ask(get_of(0, LEVEL_ONE)), 0);
    assert_false(c->beside[0].found);
    assert_done(ask(put_of(1, LEVEL_QUORUM, "v")), 0);
    cluster_assert_holds(c, 0, key_at(1), NULL);
}

static void a_quorum_get_asks_one_other_slot_and_reads_its_own_last(void **state)
{
    write_everywhere(0, "v");
    send_request(0, get_of(0, LEVEL_QUORUM));
    assert_int_equal(c->n_batch_reads, 0);
    cluster_settle(c);
    assert_int_equal(c->n_batch_reads, 2);
    assert_int_equal(c->n_sent[PEER_GET], 1);
    assert_int_equal(counters()->n_handed_over, 0);
    assert_string_equal(c->beside[0].value, "v");
    assert_int_equal(c->beside[0].replicas, 2);
}

static void a_hot_key_is_coalesced_instead(void **state)
{
    for (uint32_t i = 1; i <= HOT_DETECTOR_MAX; i++) {
        uint64_t n = counters()->n_in_batch;

        assert_done(ask(get_of(0, LEVEL_QUORUM)), 0);
        assert_int_equal(counters()->n_in_batch - n, i < HOT_DETECTOR_THRESHOLD);
    }
}

static void the_items_of_a_batch_count_for_admission(void **state)
{
    c->workers[0]->reads.limit = 1;
    send_request(0, get_of(0, LEVEL_QUORUM));
    send_request(1, get_of(1, LEVEL_QUORUM));
    assert_done(&c->beside[1], ERR_OVERLOADED);
    assert_true(c->workers[0]->reads.full); /* so the limit can grow */
    cluster_settle(c);
    assert_true(worker_idle(c->workers[0]));
    assert_int_equal(c->workers[0]->inflight_bytes, 0);
}

/* They would all become operations if their record were damaged, or not durable yet. */
static void local_gets_stay_within_the_limit_of_reads(void **state)
{
    c->workers[0]->reads.limit = 1;
    send_request(0, get_of(0, LEVEL_QUORUM));
    send_request(1, get_of(1, LEVEL_ONE));
    cluster_settle(c);
    assert_done(&c->beside[1], ERR_OVERLOADED);
    assert_done(ask(get_of(1, LEVEL_ONE)), 0);
}

static void a_pipeline_asks_one_other_node_whatever_its_primaries(void **state)
{
    for (uint32_t batches = 0; batches < 2; batches++) {
        char text[32];

        c->options.batches = batches;
        for (uint32_t i = 0; i < CLUSTER_BESIDE_MAX; i++)
            send_request(i, (struct wire_request){.op = OP_GET, .key = cluster_key(i, text)});
        assert_int_equal(c->n, CLUSTER_BESIDE_MAX);
        for (uint32_t i = 0; i < c->n; i++)
            assert_int_equal(c->queue[i].to, c->queue[0].to);
        cluster_settle(c);
    }
}

static void a_put_is_not_sent_while_too_few_slots_have_space(void **state)
{
    cluster_tell_links(c, 2, false);
    cluster_tell_full(c, 1, true);
    assert_done(ask(put_of(0, LEVEL_QUORUM, "v")), ERR_NO_SPACE);
    cluster_assert_holds(c, 0, key_at(0), NULL);
}

static void a_put_gets_no_first_version_past_until(void **state)
{
    struct wire_request put = put_of(0, LEVEL_QUORUM, "v");

    put.until = 1;
    assert_done(ask(put), ERR_DEADLINE);
    cluster_assert_holds(c, 0, key_at(0), NULL);
}

static void a_node_that_was_down_is_told_that_it_has_missed_a_put(void **state)
{
    cluster_tell_seen(c, 0, 2, MEMBER_DOWN);
    assert_done(ask(put_of(0, LEVEL_QUORUM, "v")), 0);
    assert_int_equal(counters()->n_in_batch, 1);
    cluster_tell_seen(c, 0, 2, MEMBER_ALIVE);
    assert_int_equal(c->n_sent[PEER_MISSED], 1);
}

/* ---- the order of writes ------------------------------------------------------------------- */

static void assert_last_write_wins(void)
{
    cluster_send_batches(c, 0);
    cluster_settle(c);
    assert_done(&c->beside[0], 0);
    assert_done(&c->beside[1], 0);
    assert_true(version_compare(c->beside[0].version, c->beside[1].version) < 0);
    assert_int_equal(counters()->n_restamped, 0);
}

/* Too large for a batch. */
static struct wire_request large_put_of(uint32_t key)
{
    static const uint8_t value[8192];
    struct wire_request r = put_of(key, LEVEL_QUORUM, "");

    r.value = slice_of(value, sizeof(value));
    return r;
}

static void an_ordinary_write_does_not_overtake_the_open_batch(void **state)
{
    c->is_gathering = true;
    send_request(0, put_of(0, LEVEL_QUORUM, "first"));
    assert_int_equal(c->n_sent[PEER_PUT], 0);
    send_request(1, large_put_of(0));
    assert_last_write_wins();
}

static void an_item_past_its_deadline_is_not_sent_and_holds_up_no_other(void **state)
{
    struct wire_request hasty = put_of(1, LEVEL_QUORUM, "late");

    c->is_gathering = true;
    hasty.deadline_ms = 1;
    send_request(2, hasty);
    send_request(0, put_of(0, LEVEL_QUORUM, "first"));
    stand_still(1);
    send_request(1, large_put_of(0));
    assert_last_write_wins();
    assert_done(&c->beside[2], ERR_DEADLINE);
    assert_int_equal(c->n_sent[PEER_PUT], 4);
    cluster_assert_holds(c, 0, key_at(1), NULL);
}

/* ---- what causes a hand-over --------------------------------------------------------------- */

static void a_superseded_put_is_stamped_anew(void **state)
{
    for (uint32_t node = 0; node < CLUSTER_NODES; node++)
        write_ahead(node, 0);
    assert_done(ask(put_of(0, LEVEL_QUORUM, "v")), 0);
    assert_int_equal(counters()->n_handed_over, 1);
    cluster_assert_holds(c, 0, key_at(0), "v");
}

static void an_ack_under_an_older_fence_version_does_not_count(void **state)
{
    struct ring_entry e;

    held_nodes = 1u << 1 | 1u << 2;
    assert_false(ask(put_of(0, LEVEL_QUORUM, "v"))->done); /* node 0 has stored it */
    held_nodes = 0;
    c->hung[0] = c->cut[2] = true;
    ring_lookup(c->ring, 0, &e);
    cluster_change_slot(c, 0, 0, SLOT_READY, e.slots[0].incarnation, e.fence + 1);
    cluster_publish_all(c);
    cluster_settle(c);
    release();
    assert_false(c->beside[0].done);
    cluster_sync(c, 0);
    assert_done(&c->beside[0], 0);
}

static void a_get_asks_another_slot_as_soon_as_its_link_is_lost(void **state)
{
    send_request(0, get_of(0, LEVEL_QUORUM));
    c->cut[c->queue[0].to] = true;
    cluster_tell_link(c, 0, c->queue[0].to, false);
    cluster_settle(c);
    assert_done(&c->beside[0], 0);
}

static void full_disks_acknowledge_nothing(void **state)
{
    for (uint32_t node = 0; node < CLUSTER_NODES; node++)
        store_mem_set_full(c->stores[node], true);
    assert_done(ask(put_of(0, LEVEL_QUORUM, "v")), ERR_NO_SPACE);
    assert_int_equal(counters()->n_handed_over, 1);
}

static void a_put_that_meets_a_full_disk_waits_for_no_node_that_is_down(void **state)
{
    cluster_tell_links(c, 2, false);
    store_mem_set_full(c->stores[1], true);
    assert_done(ask(put_of(0, LEVEL_QUORUM, "v")), ERR_UNKNOWN_OUTCOME);
}

static void a_request_is_answered_at_its_deadline(void **state)
{
    struct wire_request put = put_of(0, LEVEL_QUORUM, "v");

    held_nodes = 1u << 1 | 1u << 2;
    put.deadline_ms = 10;
    ask(put);
    cluster_pass(c, 9);
    assert_false(c->beside[0].done);
    cluster_pass(c, 1);
    assert_done(&c->beside[0], ERR_UNKNOWN_OUTCOME);
}

static void a_reply_after_the_deadline_does_not_count(void **state)
{
    held_nodes = 1u << 1 | 1u << 2;
    ask(put_of(0, LEVEL_QUORUM, "v"));
    stand_still(DEADLINE_MS);
    release();
    assert_done(&c->beside[0], ERR_UNKNOWN_OUTCOME);
}

static void a_get_is_not_answered_from_its_slot_after_the_deadline(void **state)
{
    struct wire_request get = get_of(0, LEVEL_ONE);
    struct event in = {.type = EVENT_REQUEST, .now_ms = c->now_ms, .wall_ms = c->wall_ms};

    in.u.request.request = &get;
    assert_int_equal(batch_take(c->workers[0], &in), BATCH_READABLE);
    stand_still(DEADLINE_MS);
    cluster_send_batches(c, 0);
    assert_done(&c->answer, ERR_DEADLINE);
}

/* Whether or not a get that can have no hedge has begun the batch. */
static void a_slow_slot_is_hedged_as_early_as_without_a_batch(void **state)
{
    uint32_t asked;

    c->is_gathering = true;
    if (*state)
        send_request(1, get_of(1, LEVEL_ALL));
    send_request(0, get_of(0, LEVEL_QUORUM));
    cluster_send_batches(c, 0);
    asked = c->queue[0].to;
    held_nodes = 1u << 1 | 1u << 2;
    cluster_settle(c);
    held_nodes = 0;
    cluster_pass(c, hedge_get_delay_ms(c->workers[0], 3 - asked) - 1);
    assert_false(c->beside[0].done);
    cluster_pass(c, 1);
    assert_done(&c->beside[0], 0);
}

static void a_get_returns_the_newest_of_versions_that_disagree(void **state)
{
    for (uint32_t key = 0; key < 2 * CLUSTER_NODES; key++) {
        if (key < CLUSTER_NODES) /* else the others have nothing */
            write_everywhere(key, "old");
        cluster_write_record(c, key % CLUSTER_NODES, key_at(key), 0, slice_str("new"), false);
        assert_string_equal(ask(get_of(key, LEVEL_ALL))->value, "new");
        for (uint32_t node = 0; node < CLUSTER_NODES; node++)
            cluster_assert_holds(c, node, key_at(key), "new");
    }
}

static void a_get_writes_back_to_a_slot_that_alone_has_nothing(void **state)
{
    for (uint32_t key = 0; key < CLUSTER_NODES; key++) {
        for (uint32_t node = 0; node < CLUSTER_NODES; node++)
            if (node != key)
                cluster_write_record(c, node, key_at(key), 0, slice_str("v"), false);
        assert_string_equal(ask(get_of(key, LEVEL_ALL))->value, "v");
        cluster_assert_holds(c, key, key_at(key), "v");
    }
}

static void count_refusal(struct cluster *cluster, const struct wire_response *res)
{
    *(uint32_t *)cluster->ctx += res->error.code != 0;
    cluster->beside[0].done = false;
}

/* Its messages to itself, their refusals and the replies all fit into one step. */
static void a_full_batch_is_refused_by_its_own_slot(void **state)
{
    uint32_t n_refused = 0;

    c->on_reply = count_refusal;
    c->ctx = &n_refused;
    c->is_gathering = true;
    for (uint32_t i = 0; i < BATCH_ITEMS_MAX; i++) {
        if (i == BATCH_ITEMS_MAX - 1)
            cluster_step(c, 0, &(struct event){.type = EVENT_UPROOTED, .u.uprooted.is_so = true});
        send_request(0, put_of(0, LEVEL_ALL, "v"));
    }
    assert_int_equal(counters()->n_handed_over, BATCH_ITEMS_MAX);
    cluster_settle(c);
    assert_int_equal(n_refused, BATCH_ITEMS_MAX);
    cluster_assert_holds(c, 0, key_at(0), NULL);
}

/* ---- what the operation gets --------------------------------------------------------------- */

static void replies_before_and_after_the_hand_over_count(void **state)
{
    write_everywhere(1, "v");
    held_nodes = 1u << 2;
    send_request(0, put_of(0, LEVEL_ALL, "v"));
    send_request(1, get_of(1, LEVEL_ALL));
    cluster_settle(c);
    hand_over();
    cluster_settle(c);
    assert_false(c->beside[0].done || c->beside[1].done);
    release();
    assert_done(&c->beside[0], 0);
    assert_string_equal(c->beside[1].value, "v");
    assert_int_equal(c->n_sent[PEER_PUT], 2);
    assert_int_equal(c->n_sent[PEER_GET], 2);
    assert_true(worker_idle(c->workers[0]));
}

static void a_put_gets_no_second_version_past_until(void **state)
{
    struct wire_request put;

    for (uint32_t node = 0; node < CLUSTER_NODES; node++)
        write_ahead(node, 0);
    put = put_of(0, LEVEL_QUORUM, "v");
    put.until = version_hlc_from_ms(c->wall_ms + AHEAD_MS / 2);
    assert_true(ask(put)->error != 0);
    assert_int_equal(counters()->n_handed_over, 1);
    cluster_assert_holds(c, 0, key_at(0), "");
}

/* A get may have written the put back to that slot, which has forgotten it in a restart. */
static void a_slot_that_was_down_is_not_believed_never_to_have_had_the_put(void **state)
{
    write_ahead(1, 0);
    write_ahead(2, 0);
    cluster_tell_links(c, 2, false);
    c->hung[0] = true;
    held_nodes = 1u << 1;
    ask(put_of(0, LEVEL_QUORUM, "v"));
    cluster_tell_links(c, 2, true);
    cluster_settle(c);
    release();
    assert_int_equal(c->n_sent[PEER_PUT_REPLY], 2);
    assert_int_equal(counters()->n_restamped, 0);
}

static void a_forwarded_request_keeps_its_room_through_the_hand_over(void **state)
{
    struct wire_request put = put_of(0, LEVEL_QUORUM, "v");
    struct event in = {.type = EVENT_REQUEST, .u.request = {.request = &put, .is_forwarded = true}};
    struct worker *w = c->workers[0];

    w->forwarded_max = 1;
    cluster_step(c, 0, &in);
    hand_over();
    assert_true(w->n_forwarded == 1 && w->ops_used == 0);
    cluster_settle(c);
    assert_done(&c->answer, 0);
    assert_true(worker_idle(w) && w->n_writes == 0 && w->inflight_bytes == 0);
}

/* ---- steps --------------------------------------------------------------------------------- */

static void a_timer_that_is_due_waits_for_the_last_step_of_a_wake_up(void **state)
{
    struct wire_request ping = {.op = OP_PING, .id = 1};
    struct event in = {.type = EVENT_REQUEST, .is_in_batch = true, .u.request.request = &ping};

    send_request(0, put_of(0, LEVEL_QUORUM, "v"));
    stand_still(DEADLINE_MS);
    cluster_step(c, 0, &in);
    assert_true(c->answer.done && !c->beside[0].done);
    cluster_step(c, 0, &(struct event){.type = EVENT_TICK});
    assert_true(c->beside[0].done);
}

#define TEST(name) cmocka_unit_test_setup_teardown(name, begin, end)

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(a_sealed_slot_answers_no_batch),
        cmocka_unit_test(a_slot_beside_a_joining_one_makes_no_batch),
        cmocka_unit_test(a_suspect_or_stopping_node_makes_no_batch),
        TEST(a_node_that_awaits_its_witnesses_uses_no_slot_of_its_own),
        TEST(a_quorum_get_asks_one_other_slot_and_reads_its_own_last),
        TEST(a_hot_key_is_coalesced_instead),
        TEST(the_items_of_a_batch_count_for_admission),
        TEST(local_gets_stay_within_the_limit_of_reads),
        TEST(a_pipeline_asks_one_other_node_whatever_its_primaries),
        TEST(a_put_is_not_sent_while_too_few_slots_have_space),
        TEST(a_put_gets_no_first_version_past_until),
        TEST(a_node_that_was_down_is_told_that_it_has_missed_a_put),
        TEST(an_ordinary_write_does_not_overtake_the_open_batch),
        TEST(an_item_past_its_deadline_is_not_sent_and_holds_up_no_other),
        TEST(a_superseded_put_is_stamped_anew),
        TEST(an_ack_under_an_older_fence_version_does_not_count),
        TEST(a_get_asks_another_slot_as_soon_as_its_link_is_lost),
        TEST(full_disks_acknowledge_nothing),
        TEST(a_put_that_meets_a_full_disk_waits_for_no_node_that_is_down),
        TEST(a_request_is_answered_at_its_deadline),
        TEST(a_reply_after_the_deadline_does_not_count),
        TEST(a_get_is_not_answered_from_its_slot_after_the_deadline),
        TEST(a_slow_slot_is_hedged_as_early_as_without_a_batch),
        cmocka_unit_test_prestate_setup_teardown(a_slow_slot_is_hedged_as_early_as_without_a_batch,
                                                 begin, end, &c),
        TEST(a_get_returns_the_newest_of_versions_that_disagree),
        TEST(a_get_writes_back_to_a_slot_that_alone_has_nothing),
        TEST(a_full_batch_is_refused_by_its_own_slot),
        TEST(replies_before_and_after_the_hand_over_count),
        TEST(a_put_gets_no_second_version_past_until),
        TEST(a_slot_that_was_down_is_not_believed_never_to_have_had_the_put),
        TEST(a_forwarded_request_keeps_its_room_through_the_hand_over),
        TEST(a_timer_that_is_due_waits_for_the_last_step_of_a_wake_up),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
