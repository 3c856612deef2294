/* Stories of buckets on three nodes (cluster.h): their records are kept apart, and leave each slot
 * when the bucket is dropped. Also what a slot that is filled takes over of both kinds of
 * removal. */
#include "proto/level.h"
#include "server/core/upkeep/floor.h"
#include "tests/unit/core/fill_scene.h"

#define AGE_MS 10000u
#define OLD_MS 60000u

static struct cluster *c;
static uint32_t bucket; /* "a" */
static char text[32];

static void begin(uint32_t replicas)
{
    c = cluster_new(&(struct cluster_options){.replicas = replicas, .purge_age_ms = AGE_MS});
    cluster_set_level(c, LEVEL_BUCKETS);
    bucket = cluster_order_bucket(c, BUCKET_CREATE, "a", 0);
    cluster_start(c);
    cluster_pass(c, 100);
}

/* A key of partition 0; valid until the next call. */
static struct key key_in(uint32_t id)
{
    for (uint32_t i = 0;; i++) {
        struct key key = cluster_key(i, text);

        key.bucket = id;
        if (ring_partition(c->ring, ring_token(c->ring, &key)) == 0)
            return key;
    }
}

static uint32_t node_of(uint32_t slot)
{
    struct ring_entry entry;

    ring_lookup(c->ring, 0, &entry);
    return entry.slots[slot].node;
}

/* One record of "a" and one of the default bucket, on all slots of partition 0. */
static void write_both(void)
{
    for (uint32_t slot = 0; slot < c->options.replicas; slot++) {
        cluster_write_record(c, node_of(slot), key_in(bucket), OLD_MS, slice_str("a"), false);
        cluster_write_record(c, node_of(slot), key_in(1), OLD_MS, slice_str("default"), false);
    }
}

/* In c->ring; no node knows yet. */
static void drop(void)
{
    cluster_order_bucket(c, BUCKET_DROP, "a", 0);
}

static struct cluster_answer scan(uint32_t node, uint32_t id)
{
    struct wire_request req = {.op = OP_SCAN, .key.bucket = id};

    req.u.scan.n_partitions = ring_wire(c->ring)->n_partitions;
    cluster_request(c, node, &req);
    cluster_await_answer(c);
    return c->answer;
}

static int request(uint32_t node, enum wire_op op)
{
    struct wire_request req = {.op = op, .key = key_in(bucket)};

    cluster_request(c, node, &req);
    cluster_await_answer(c);
    return c->answer.error;
}

/* ---- requests ------------------------------------------------------------------------------ */

static void a_scan_tells_of_its_bucket_alone(void **state)
{
    uint32_t empty;

    begin(3);
    empty = cluster_order_bucket(c, BUCKET_CREATE, "b", 0);
    cluster_publish_all(c);
    write_both();
    assert_int_equal(scan(0, BUCKET_DEFAULT).n_records, 1);
    assert_int_equal(scan(0, bucket).n_records, 1);
    assert_int_equal(scan(0, empty).n_records, 0);
    assert_int_equal(c->answer.error, 0);
    assert_int_equal(scan(0, empty + 1).error, ERR_UNKNOWN_BUCKET);
    cluster_free(c);
}

/* Their "absent" would be taken for an answer. */
static void slots_refuse_a_coordinator_that_has_missed_the_drop(void **state)
{
    begin(3);
    write_both();
    drop();
    cluster_publish(c, 1);
    cluster_publish(c, 2);
    cluster_pass(c, 100);
    assert_int_equal(request(0, OP_GET), ERR_UNKNOWN_BUCKET);
    assert_int_equal(scan(0, bucket).error, ERR_UNKNOWN_BUCKET);
    assert_int_equal(request(0, OP_PUT), ERR_UNKNOWN_OUTCOME); /* its own slot has it */
    cluster_assert_holds(c, 1, key_in(bucket), NULL);
    assert_int_equal(scan(0, BUCKET_DEFAULT).n_records, 1);
    cluster_free(c);
}

static void drop_now(struct cluster *cluster, uint32_t node, enum effect_type type, uint64_t cookie)
{
    c->on_read = NULL;
    drop();
    cluster_publish(c, node);
}

static void a_page_is_refused_if_the_drop_came_during_its_read(void **state)
{
    struct wire_peer msg = {.type = PEER_SCAN};

    begin(3);
    msg.u.scan.bucket = bucket;
    c->on_read = drop_now;
    cluster_ask(c, 0, 0, &msg);
    assert_int_equal(c->hand.error, ERR_UNKNOWN_BUCKET);
    cluster_free(c);
}

/* ---- removal ------------------------------------------------------------------------------- */

/* Partition 0 asks again after every purge, until the last partition has had one. */
static void ask_again(struct cluster *cluster, uint32_t node, struct store_range range)
{
    assert_true(c->n_purges <= ring_wire(c->ring)->n_partitions);
    if (range.last == UINT64_MAX)
        c->on_purge = NULL;
    else
        floor_purge_dropped(c->workers[node], 0);
}

static void a_partition_that_keeps_asking_starves_no_other(void **state)
{
    begin(3);
    c->n_purges = 0;
    c->on_purge = ask_again;
    drop();
    cluster_publish(c, 0);
    cluster_pass(c, 100);
    assert_null(c->on_purge);
    cluster_free(c);
}

static void each_slot_removes_the_records_whoever_is_away(void **state)
{
    begin(3);
    write_both();
    cluster_tell_links(c, 2, false);
    drop();
    cluster_publish(c, 0);
    cluster_publish(c, 1);
    cluster_pass(c, 100);
    cluster_assert_holds(c, 0, key_in(bucket), NULL);
    cluster_assert_holds(c, 1, key_in(bucket), NULL);
    assert_int_equal(c->n_sent[PEER_PURGE], 0);

    cluster_tell_links(c, 2, true); /* still with the old ring */
    cluster_pass(c, 2 * (uint64_t)CLUSTER_COMPARE_MS);
    for (uint32_t node = 0; node < 2; node++) {
        struct worker_stats stats;

        worker_stats(c->workers[node], &stats);
        assert_int_equal(stats.n_pulled, 0);
    }
    cluster_assert_holds(c, 2, key_in(bucket), "a");
    cluster_restart(c, 2); /* with the new one */
    cluster_pass(c, 100);
    assert_true(cluster_is_equal(c));
    cluster_assert_holds(c, 2, key_in(BUCKET_DEFAULT), "default");
    cluster_free(c);
}

static void a_late_record_is_not_sent_and_goes_at_the_next_turn(void **state)
{
    struct wire_peer msg = {.type = PEER_PULL};
    struct key key;
    uint32_t leaf;

    begin(3);
    drop();
    cluster_publish_all(c);
    cluster_pass(c, 100);
    key = key_in(bucket);
    leaf = (uint32_t)(ring_token(c->ring, &key) >> (64 - STORE_LEAF_BITS));
    cluster_write_record(c, node_of(1), key, OLD_MS, slice_str("late"), false);
    msg.u.pull.leaves = &leaf;
    msg.u.pull.n_leaves = 1;
    cluster_ask(c, 0, 1, &msg);
    assert_int_equal(c->hand.error, 0);
    assert_int_equal(c->hand.u.pull_reply.n_records, 0);
    cluster_pass(c, 2 * (uint64_t)AGE_MS);
    cluster_assert_holds(c, node_of(1), key, NULL);
    cluster_free(c);
}

/* The other slots would refuse to tell, and with one replica there are none. */
static void a_damaged_record_of_a_dropped_bucket_is_healed_without_asking(void **state)
{
    for (uint32_t replicas = 1; replicas <= 3; replicas += 2) {
        uint8_t bytes[STORE_CURSOR_BYTES_MAX];
        struct event e = {.type = EVENT_DAMAGED};
        struct worker_stats stats;
        struct key key;
        uint64_t token;

        c = cluster_new(&(struct cluster_options){.replicas = replicas}); /* no turns */
        cluster_set_level(c, LEVEL_BUCKETS);
        bucket = cluster_order_bucket(c, BUCKET_CREATE, "a", 0);
        drop();
        cluster_start(c);
        cluster_pass(c, 100);
        key = key_in(bucket);
        token = ring_token(c->ring, &key);
        cluster_write_record(c, node_of(0), key, OLD_MS, slice_str("a"), false);
        assert_int_equal(store_mem_corrupt(c->stores[node_of(0)], token, &key), 0);
        e.u.damaged.store_key = slice_of(bytes, store_cursor_encode(token, &key, bytes));
        cluster_step(c, node_of(0), &e);
        cluster_pass(c, LIMIT_DEADLINE_MAX_MS + 2000);
        worker_stats(c->workers[node_of(0)], &stats);
        assert_int_equal(stats.n_healed, 1);
        assert_true(cluster_state(c, node_of(0), key).deleted);
        assert_int_equal(c->n_sent[PEER_GET], 0);
        cluster_free(c);
    }
}

/* ---- fills --------------------------------------------------------------------------------- */

/* Slot 1 of partition 0 begins to move, and is copied. Returns the new node. */
static uint32_t copy_slot(void)
{
    uint32_t to = 3 - node_of(0) - node_of(1);

    begin_step(c, STEP_MOVE, 1, to, MOVED);
    cluster_publish_all(c);
    await_phase(c, to, FILL_CAUGHT_UP);
    return to;
}

static void take_over(uint32_t to)
{
    permit(c, to, 1000);
    await_phase(c, to, FILL_READY);
    end_step(c, 1, to, MOVED, 0);
    cluster_publish_all(c);
    cluster_pass(c, 100);
}

static void a_move_ends_although_a_bucket_is_dropped_under_it(void **state)
{
    uint32_t to;

    begin(2);
    write_both();
    to = copy_slot();
    cluster_assert_holds(c, to, key_in(bucket), "a");
    drop();
    cluster_publish_all(c);
    cluster_pass(c, 100);
    take_over(to);
    cluster_pass(c, FLOOR_AGAIN_MS);
    cluster_assert_holds(c, to, key_in(bucket), NULL);
    cluster_assert_holds(c, to, key_in(BUCKET_DEFAULT), "default");
    cluster_free(c);
}

static void ask_slot_1(enum wire_purge_step step, uint64_t floor_ms)
{
    struct wire_peer msg = {.type = PEER_PURGE};

    msg.u.purge.step = step;
    msg.u.purge.floor = (struct purge_floor){version_hlc_from_ms(floor_ms), floor_ms};
    cluster_ask(c, 0, 1, &msg);
    assert_int_equal(c->hand.error, 0);
}

static void a_fill_takes_hollow_records_and_both_moments_over(void **state)
{
    struct state expired = {.kind = STATE_LWW, .value = slice_str("v")};
    struct purge_floor opened, closed;
    uint64_t floor_ms;
    uint32_t to;

    begin(2);
    floor_ms = c->wall_ms - AGE_MS;
    expired.version = (struct version){version_hlc_from_ms(c->wall_ms - OLD_MS), 1};
    expired.expires_ms = floor_ms;
    cluster_write_state(c, node_of(1), key_in(bucket), expired);
    ask_slot_1(PURGE_OPEN, floor_ms);
    cluster_pass(c, FLOOR_HOLLOW_MS + FLOOR_AGAIN_MS);
    to = copy_slot();
    assert_true(cluster_state(c, to, key_in(bucket)).hollow);
    ask_slot_1(PURGE_CLOSE, floor_ms - 1);
    take_over(to);
    cluster_restart(c, to); /* they are on disk */
    worker_floors(c->workers[to], 0, &opened, &closed);
    assert_true(opened.expiry_ms == floor_ms && closed.expiry_ms == floor_ms - 1);
    assert_true(cluster_state(c, to, key_in(bucket)).hollow);
    cluster_free(c);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(a_scan_tells_of_its_bucket_alone),
        cmocka_unit_test(slots_refuse_a_coordinator_that_has_missed_the_drop),
        cmocka_unit_test(a_page_is_refused_if_the_drop_came_during_its_read),
        cmocka_unit_test(a_partition_that_keeps_asking_starves_no_other),
        cmocka_unit_test(each_slot_removes_the_records_whoever_is_away),
        cmocka_unit_test(a_late_record_is_not_sent_and_goes_at_the_next_turn),
        cmocka_unit_test(a_damaged_record_of_a_dropped_bucket_is_healed_without_asking),
        cmocka_unit_test(a_move_ends_although_a_bucket_is_dropped_under_it),
        cmocka_unit_test(a_fill_takes_hollow_records_and_both_moments_over),
    };

    return cmocka_run_group_tests_name("purge_dropped", tests, NULL, NULL);
}
