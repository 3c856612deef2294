/* test_epoch_read: from level 6 on, a node asks the voters before it answers for closed keys, and
 * refuses keys that are still being dropped. All three nodes are voters. */
#include "proto/level.h"
#include "server/core/request/epoch_read.h"
#include "server/core/ring/drop_fence.h"
#include "tests/unit/core/own_scene.h"

/* Drops the keys below "m" of both buckets, at level 6. */
static void close_keys(struct scene *s)
{
    own_ring_drop(&s->c->ring, row_of(s, s->lww));
    own_ring_drop(&s->c->ring, row_of(s, s->strong));
    cluster_set_level(s->c, LEVEL_DROP_FENCE);
    cluster_publish_all(s->c);
}

/* Nodes 1 and 2 open the keys again and write one. Node 0 does not hear of it. */
static void open_without_node_0(struct scene *s, uint32_t bucket)
{
    own_ring_open(&s->c->ring, bucket, "");
    own_ring_admit(&s->c->ring, 0);
    cluster_publish(s->c, 1);
    cluster_publish(s->c, 2);
    assert_int_equal(ask(s, 1, put(bucket, "new")), 0);
}

static uint64_t n_rounds(const struct scene *s)
{
    return worker_counters(s->c->workers[0])->n_epoch_reads;
}

static struct wire_request scan(uint32_t bucket, const struct wire_selection *keys)
{
    return (struct wire_request){
        .op = OP_SCAN, .key.bucket = bucket, .u.scan = {.is_range = true, .select = keys}};
}

static void assert_waits(struct scene *s, struct wire_request r)
{
    begin(s, 0, r);
    cluster_pass(s->c, 3 * EPOCH_READ_RESEND_MS);
    assert_false(s->c->answer.done);
}

static void each_answer_for_a_closed_key_takes_one_round(void **state)
{
    struct scene *s = *state;

    close_keys(s);
    assert_string_equal(value_of(s, 0, s->lww), "-");
    assert_int_equal(ask(s, 0, put(s->lww, NULL)), 0);
    assert_int_equal(ask(s, 0, put(s->lww, "v")), ERR_REFUSED);
    assert_string_equal(value_of(s, 0, s->strong), "-");
    assert_int_equal(ask(s, 0, put(s->strong, NULL)), 0);
    assert_int_equal(ask(s, 0, put(s->strong, "v")), ERR_REFUSED);
    assert_int_equal(ask(s, 0, scan(s->lww, &(struct wire_selection){0})), 0);
    assert_int_equal(n_rounds(s), 7);
}

static void open_keys_and_reads_at_one_take_none(void **state)
{
    struct scene *s = *state;
    struct wire_request r = get(s->lww);

    close_keys(s);
    r.level = LEVEL_ONE;
    assert_int_equal(ask(s, 0, r), 0);
    r = get(s->lww);
    r.key = key_of(s->lww, "x");
    assert_int_equal(ask(s, 0, r), 0);
    assert_int_equal(ask(s, 0, scan(s->lww, &(struct wire_selection){.low = slice_str("m")})), 0);
    assert_int_equal(n_rounds(s), 0);
}

static void level_5_asks_nobody(void **state)
{
    struct scene *s = *state;

    own_ring_drop(&s->c->ring, row_of(s, s->lww));
    cluster_publish_all(s->c);
    assert_string_equal(value_of(s, 0, s->lww), "-");
    assert_int_equal(s->c->n_sent[PEER_EPOCH_QUERY], 0);
}

static void a_stale_node_waits_for_the_ring_and_then_finds_the_value(void **state)
{
    struct scene *s = *state;
    const uint32_t buckets[] = {s->lww, s->strong};

    close_keys(s);
    for (size_t i = 0; i < ARRAY_LEN(buckets); i++) {
        open_without_node_0(s, buckets[i]);
        assert_waits(s, get(buckets[i]));
        cluster_publish(s->c, 0);
        cluster_await_answer(s->c);
        assert_string_equal(s->c->answer.value, "new");
    }
}

static void a_stale_node_refuses_no_strong_write(void **state)
{
    struct scene *s = *state;

    close_keys(s);
    open_without_node_0(s, s->strong);
    assert_waits(s, put(s->strong, "newer"));
    cluster_publish(s->c, 0);
    cluster_await_answer(s->c);
    assert_int_equal(s->c->answer.error, 0);
}

static void a_stale_node_scans_past_no_opened_key(void **state)
{
    struct scene *s = *state;

    close_keys(s);
    open_without_node_0(s, s->lww);
    assert_waits(s, scan(s->lww, &(struct wire_selection){0}));
    cluster_publish(s->c, 0);
    cluster_await_answer(s->c);
    assert_int_equal(s->c->answer.n_records, 1);
}

static void a_ring_that_is_only_accepted_holds_the_answer_back(void **state)
{
    struct scene *s = *state;

    close_keys(s);
    s->c->voted_epochs[1]++;
    assert_string_equal(value_of(s, 0, s->lww), "-");
    s->c->voted_epochs[2]++;
    assert_waits(s, get(s->lww));
    s->c->voted_epochs[2]--; /* that ring has lost */
    cluster_await_answer(s->c);
    assert_int_equal(s->c->answer.error, 0);
}

static void a_voter_that_does_not_know_its_epoch_does_not_count(void **state)
{
    struct scene *s = *state;

    close_keys(s);
    s->c->voted_epochs[0] = s->c->voted_epochs[1] = 0;
    assert_waits(s, get(s->lww));
    cluster_await_answer(s->c);
    assert_int_equal(s->c->answer.error, ERR_DEADLINE);
}

static void later_requests_share_the_next_round_and_not_the_present_one(void **state)
{
    struct scene *s = *state;
    struct wire_request r = get(s->lww);

    close_keys(s);
    s->held = PEER_EPOCH_REPORT;
    begin(s, 0, r);
    cluster_settle(s->c);
    cluster_request_beside(s->c, 0, 0, &r);
    cluster_request_beside(s->c, 0, 1, &r);
    s->c->voted_epochs[1]++;
    s->c->voted_epochs[2]++;
    assert_int_equal(resume(s), 0);
    cluster_settle(s->c);
    assert_false(s->c->beside[0].done || s->c->beside[1].done);
    cluster_set_level(s->c, LEVEL_DROP_FENCE);
    cluster_publish(s->c, 0);
    assert_true(s->c->beside[0].done && s->c->beside[1].done);
    assert_int_equal(n_rounds(s), 2);
}

static void one_voter_may_be_down_but_not_two(void **state)
{
    struct scene *s = *state;

    close_keys(s);
    cluster_tell_links(s->c, 2, false);
    assert_string_equal(value_of(s, 0, s->lww), "-");
    s->held = PEER_EPOCH_QUERY;
    begin(s, 0, put(s->strong, NULL));
    cluster_tell_link(s->c, 0, 1, false);
    assert_true(s->c->answer.done);
    assert_int_equal(s->c->answer.error, ERR_NO_QUORUM);
    assert_int_equal(ask(s, 0, get(s->lww)), ERR_NO_QUORUM);
}

/* The ring that close_keys makes, with the drop of the lww bucket's keys still pending. */
static void begin_drop(struct scene *s)
{
    struct ring *before = ring_ref(s->c->ring);
    struct wire_ring old = *ring_wire(before), next;
    struct arena arena;

    close_keys(s);
    next = *ring_wire(s->c->ring);
    old.level = next.level;
    old.epoch = ++next.epoch;
    arena_init(&arena, WIRE_ARENA_BUDGET_RING);
    assert_int_equal(drop_fence_begin(&old, s->lww, (struct order_span){.high = slice_str("m")},
                                      (struct slice){0}, &arena),
                     0);
    next.drops = old.drops;
    next.n_drops = old.n_drops;
    cluster_set_ring(s->c, &next);
    cluster_publish_all(s->c);
    arena_deinit(&arena);
    ring_unref(before);
}

static void assert_dropping(struct scene *s)
{
    struct wire_request r = get(s->lww);

    for (uint32_t node = 0; node < ring_wire(s->c->ring)->n_members; node++)
        assert_int_equal(ask(s, node, r), ERR_NOT_YET);
    assert_non_null(strstr(s->why, "being dropped"));
    assert_int_equal(ask(s, 0, put(s->lww, NULL)), ERR_NOT_YET);
    assert_int_equal(ask(s, 0, scan(s->lww, &(struct wire_selection){0})), ERR_NOT_YET);
    r.level = LEVEL_ONE;
    assert_int_equal(ask(s, 0, r), 0);
    assert_int_equal(ask(s, 0, scan(s->lww, &(struct wire_selection){.low = slice_str("m")})), 0);
    assert_string_equal(value_of(s, 0, s->strong), "-");
}

static void keys_that_are_being_dropped_are_not_absent_yet(void **state)
{
    struct scene *s = *state;

    begin_drop(s);
    assert_dropping(s);
    own_ring_open(&s->c->ring, s->lww, "");
    cluster_publish_all(s->c);
    assert_dropping(s);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        TEST(each_answer_for_a_closed_key_takes_one_round),
        TEST_ALONE(each_answer_for_a_closed_key_takes_one_round),
        TEST(open_keys_and_reads_at_one_take_none),
        TEST(level_5_asks_nobody),
        TEST(a_stale_node_waits_for_the_ring_and_then_finds_the_value),
        TEST(a_stale_node_refuses_no_strong_write),
        TEST(a_stale_node_scans_past_no_opened_key),
        TEST(a_ring_that_is_only_accepted_holds_the_answer_back),
        TEST(a_voter_that_does_not_know_its_epoch_does_not_count),
        TEST(later_requests_share_the_next_round_and_not_the_present_one),
        TEST(one_voter_may_be_down_but_not_two),
        TEST(keys_that_are_being_dropped_are_not_absent_yet),
        TEST_ALONE(keys_that_are_being_dropped_are_not_absent_yet),
    };

    return cmocka_run_group_tests_name("epoch_read", tests, NULL, NULL);
}
