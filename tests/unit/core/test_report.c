/* test_report: what a worker tells of its rows, and how little it reads for that. */
#include "server/core/report/gauge.h"
#include "server/core/report/report.h"
#include "tests/unit/core/own_scene.h"

#include <stdio.h>
#include <stdlib.h>

#define SPLIT_BYTES 65536u
#define SPLIT_RATE 40u
/* Keys are "k0000" and so on. */
#define KEY_BYTES 5u
#define RECORD_BYTES 100u
#define N_ROWS_MAX 64u

static const struct wire_sizes a_round = {.is_round = true}, a_map = {0};
static struct report *report;
static unsigned n_turns; /* of the last report */

static int end(void **state)
{
    free(report);
    report = NULL;
    return teardown(state);
}

static uint32_t create(struct scene *s, struct own_bucket bucket)
{
    static const struct wire_policy small = {.split_bytes = SPLIT_BYTES, .split_rate = SPLIT_RATE};
    uint32_t id;

    bucket.name = "measured";
    bucket.policy = bucket.policy ? bucket.policy : &small;
    id = own_ring_create(&s->c->ring, bucket);
    cluster_publish_all(s->c);
    return id;
}

static struct key numbered(uint32_t bucket, unsigned number, char text[16])
{
    snprintf(text, 16, "k%04u", number);
    return key_of(bucket, text);
}

static struct slice a_value(void)
{
    static const uint8_t bytes[RECORD_BYTES - KEY_BYTES];

    return slice_of(bytes, sizeof(bytes));
}

/* Straight into the store of node 0, as repair would. */
static void write_keys(struct scene *s, uint32_t bucket, unsigned first, unsigned end_)
{
    char text[16];

    for (unsigned i = first; i < end_; i++) {
        struct key key = numbered(bucket, i, text);

        cluster_write_record(s->c, 0, key, 0, a_value(), false);
        usage_cache_note(s->c->workers[0]->usage, ring_locate(s->c->ring, &key).partition, 0);
    }
}

static void request(struct scene *s, enum wire_op op, uint32_t bucket, unsigned number)
{
    char text[16];

    assert_int_equal(ask(s, 0,
                         (struct wire_request){.op = op,
                                               .key = numbered(bucket, number, text),
                                               .value = op == OP_PUT ? a_value() : slice_str("")}),
                     0);
}

/* The report of node 0, after a limited number of turns. It is not ended: sizes stand by row. */
static void look_for(struct scene *s, struct wire_sizes question, unsigned n_turns_max)
{
    struct cluster *c = s->c;

    free(report);
    report = malloc(report_bytes(N_ROWS_MAX));
    assert_non_null(report);
    report_init(report, N_ROWS_MAX, &question);
    usage_cache_look(c->workers[0]->usage, c->ring, 0, 0);
    report_begin(report, c->workers[0]);
    for (n_turns = 0;
         n_turns < n_turns_max && report_weigh(report, c->workers[0], c->stores[0], c->now_ms);)
        n_turns++;
    report_tell(report, c->workers[0], c->now_ms);
}

static const struct wire_size *size_at(struct scene *s, uint32_t bucket, const char *text)
{
    struct key key = key_of(bucket, text);

    return &report->sizes[ring_locate(s->c->ring, &key).partition -
                          wire_ring_n_shared(ring_wire(s->c->ring))];
}

static const struct wire_size *look(struct scene *s, struct wire_sizes question, uint32_t bucket)
{
    look_for(s, question, UINT32_MAX);
    return size_at(s, bucket, "k0000");
}

static void assert_bound_within(struct slice bound, const char *low, const char *high)
{
    assert_true(slice_compare(bound, slice_str(low)) >= 0);
    assert_true(slice_compare(bound, slice_str(high)) <= 0);
}

/* ---- sizes --------------------------------------------------------------------------------- */

static void halves_of_an_area_are_counted_apart(void **state)
{
    struct scene *s = *state;
    uint32_t bucket = create(s, (struct own_bucket){0}), right;
    char text[16];

    write_keys(s, bucket, 0, 300);
    cluster_write_record(s->c, 0, numbered(bucket, 300, text), 0, (struct slice){0}, true);
    assert_int_equal(look(s, a_round, bucket)->n_records, 300);
    right = own_ring_split(&s->c->ring, bucket, "k01");
    cluster_publish_all(s->c);
    assert_int_equal(look(s, a_round, bucket)->n_bytes, 100 * RECORD_BYTES);
    assert_int_equal(size_at(s, bucket, "z")->n_records, 200);
    assert_int_equal(size_at(s, bucket, "z")->fence, ring_wire(s->c->ring)->fence[right]);
}

static void a_question_about_one_bucket_tells_of_no_other(void **state)
{
    struct scene *s = *state;

    look(s, (struct wire_sizes){.bucket = s->strong}, s->strong);
    assert_int_equal(report_end(report), 2);
    assert_int_equal(report->sizes[0].partition, row_of(s, s->strong));
}

static void only_a_large_partition_has_a_middle(void **state)
{
    struct scene *s = *state;
    uint32_t bucket = create(s, (struct own_bucket){0});
    const struct wire_size *size;

    write_keys(s, bucket, 0, SPLIT_BYTES / RECORD_BYTES);
    assert_int_equal(look(s, a_round, bucket)->n_bounds, 0);
    request(s, OP_PUT, bucket, 9999);
    size = look(s, a_round, bucket);
    assert_int_equal(size->n_bounds, 1);
    assert_bound_within(size->bounds[0], "k03", "k0355");
    assert_int_equal(size->obstacle, OBSTACLE_NONE);
    look(s, a_map, bucket);
    assert_int_equal(look(s, a_round, bucket)->n_bounds, 1);
}

static void a_bucket_without_steward_has_no_middle(void **state)
{
    static const struct wire_policy manual = {.is_manual = true, .split_bytes = SPLIT_BYTES};
    struct scene *s = *state;
    uint32_t bucket = create(s, (struct own_bucket){.policy = &manual});

    write_keys(s, bucket, 0, 700);
    assert_int_equal(look(s, a_round, bucket)->n_bounds, 0);
    assert_int_equal(size_at(s, bucket, "k")->obstacle, OBSTACLE_NONE);
}

static void one_large_key_is_an_obstacle(void **state)
{
    struct scene *s = *state;
    uint32_t bucket = create(s, (struct own_bucket){0});
    const struct wire_size *size;
    char text[16];

    write_keys(s, bucket, 0, 20);
    for (unsigned i = 0; i < 700; i++) {
        struct key key = key_of(bucket, "large");

        key.sort = numbered(bucket, i, text).partition;
        cluster_write_record(s->c, 0, key, 0, a_value(), false);
    }
    size = look(s, a_round, bucket);
    assert_int_equal(size->n_bounds, 0);
    assert_int_equal(size->obstacle, OBSTACLE_LARGE_KEY);
}

static void named_keys_are_counted_and_cut_within_their_partitions(void **state)
{
    struct scene *s = *state;
    uint32_t bucket = create(s, (struct own_bucket){.at = "k0300,k0400,k0500"});
    struct wire_sizes question = {
        .named_bucket = bucket, .low = slice_str("k0100"), .high = slice_str("k0450")};
    const struct wire_size *size;

    write_keys(s, bucket, 0, 600);
    size = look(s, question, bucket);
    assert_true(size->has_named && size->n_named_records == 200 && size->n_records == 300);
    assert_int_equal(size->n_named_bytes, 200 * RECORD_BYTES);
    assert_int_equal(size->n_bounds, 0);
    assert_int_equal(size_at(s, bucket, "k0300")->n_named_records, 100);
    assert_int_equal(size_at(s, bucket, "k0400")->n_named_records, 50);
    assert_false(size_at(s, bucket, "k0500")->has_named || size_at(s, s->lww, "k")->has_named);
    question.parts = 4;
    size = look(s, question, bucket);
    assert_int_equal(size->n_bounds, 3);
    assert_bound_within(size->bounds[0], "k0145", "k0155");
    assert_bound_within(size->bounds[2], "k0245", "k0255");
    assert_int_equal(size_at(s, bucket, "k0300")->n_bounds, 3);
    assert_int_equal(size_at(s, bucket, "k0500")->n_bounds, 0);
}

/* ---- what a round costs -------------------------------------------------------------------- */

static void a_round_does_not_count_a_row_that_has_hardly_changed(void **state)
{
    struct scene *s = *state;
    uint32_t bucket = create(s, (struct own_bucket){0});

    write_keys(s, bucket, 0, 100);
    look(s, a_round, bucket);
    write_keys(s, bucket, 100, 105);
    for (unsigned i = 0; i <= REPORT_FRESH_ROUNDS; i++) {
        assert_int_equal(look(s, a_round, bucket)->n_records, 100);
        assert_int_equal(n_turns, 0);
    }
    write_keys(s, bucket, 105, 200);
    assert_int_equal(look(s, a_round, bucket)->n_records, 200);
    write_keys(s, bucket, 200, 201);
    assert_int_equal(look(s, a_map, bucket)->n_records, 201);
    look(s, a_map, bucket);
    assert_int_equal(n_turns, 0);
}

static void a_row_is_weighed_again_after_many_deletes(void **state)
{
    struct scene *s = *state;
    uint32_t bucket = create(s, (struct own_bucket){0});

    write_keys(s, bucket, 0, 10 * REPORT_CHANGE_PARTS);
    look(s, a_round, bucket);
    cluster_pass(s->c, 100);
    for (unsigned i = 0; i < 10; i++)
        request(s, OP_DELETE, bucket, i);
    assert_int_equal(look(s, a_round, bucket)->n_records, 10 * REPORT_CHANGE_PARTS);
    request(s, OP_DELETE, bucket, 10);
    assert_int_equal(look(s, a_round, bucket)->n_records, 10 * REPORT_CHANGE_PARTS - 11);
    assert_int_equal(size_at(s, bucket, "k")->n_bytes - size_at(s, bucket, "k")->live_bytes,
                     11 * KEY_BYTES);
}

static void with_little_time_each_row_gets_its_turn(void **state)
{
    struct scene *s = *state;
    uint32_t bucket = create(s, (struct own_bucket){.at = "k03,k06"});

    write_keys(s, bucket, 0, 900);
    look_for(s, a_map, 1);
    assert_int_equal(report_end(report), 1);
    for (unsigned i = 0; i < 10; i++)
        look_for(s, a_map, 1);
    assert_int_equal(size_at(s, bucket, "z")->n_records, 300);
    assert_int_equal(report_end(report), ring_wire(s->c->ring)->n_rows);
}

static void rows_that_a_round_has_not_reached_are_ready_for_the_next(void **state)
{
    struct scene *s = *state;
    uint32_t bucket = create(s, (struct own_bucket){.at = "k0700"});

    write_keys(s, bucket, 0, 1400);
    look_for(s, a_round, 1);
    while (report_catch_up(s->c->workers[0], s->c->stores[0], s->c->now_ms))
        n_turns++;
    look_for(s, a_round, 0);
    assert_int_equal(size_at(s, bucket, "a")->n_bounds + size_at(s, bucket, "z")->n_bounds, 2);
}

static void a_weighing_ends_with_its_interval(void **state)
{
    struct scene *s = *state;
    uint32_t bucket = create(s, (struct own_bucket){0});
    struct wire_sizes question = {.bucket = bucket};

    write_keys(s, bucket, 0, 600);
    look_for(s, question, 1);
    own_ring_split(&s->c->ring, bucket, "k0010");
    cluster_publish_all(s->c);
    look_for(s, question, 2);
    assert_int_not_equal(size_at(s, bucket, "k")->n_records, 600);
    assert_int_equal(look(s, question, bucket)->n_records, 10);
}

/* ---- requests ------------------------------------------------------------------------------ */

/* 100 requests a second, for a little more than two windows. */
static void be_busy(struct scene *s, enum wire_op op, uint32_t bucket, unsigned step,
                    unsigned n_keys)
{
    for (unsigned i = 0; i < GAUGE_WINDOW_MAX_MS / 4; i++) {
        request(s, op, bucket, i * step % n_keys);
        if (i % 10 == 9)
            cluster_pass(s->c, 100);
    }
}

static void busy_keys_are_shared(struct scene *s, enum wire_op op, enum bucket_kind kind)
{
    uint32_t bucket = create(s, (struct own_bucket){.kind = kind});
    const struct wire_size *size;

    be_busy(s, op, bucket, 37, 100);
    size = look(s, a_round, bucket);
    assert_in_range(size->requests, 90, 110);
    assert_bound_within(size->hot_bound, "k003", "k007");
    assert_int_equal(size->obstacle, OBSTACLE_NONE);
    assert_int_equal(size_at(s, s->lww, "k")->requests, 0);
}

static void gets_count(void **state)
{
    busy_keys_are_shared(*state, OP_GET, BUCKET_LWW);
}

static void puts_count(void **state)
{
    busy_keys_are_shared(*state, OP_PUT, BUCKET_LWW);
}

static void strong_puts_count(void **state)
{
    struct scene *s = *state;
    uint32_t bucket = create(s, (struct own_bucket){.kind = BUCKET_STRONG});

    be_busy(s, OP_PUT, bucket, 37, 100);
    assert_in_range(look(s, a_round, bucket)->requests, 90, 210);
}

static void a_scan_is_sampled_only_within_its_row(void **state)
{
    struct scene *s = *state;
    uint32_t bucket = create(s, (struct own_bucket){.at = "x"}), partition = row_of(s, bucket);
    const struct wire_row *row = ring_row(s->c->ring, partition);
    static const char *const starts[] = {"a", "m", "y", "z", "zz"};
    uint8_t low[STORE_CURSOR_BYTES_MAX];
    const struct wire_size *size;

    for (unsigned i = 0; i < GAUGE_WINDOW_MAX_MS / 4; i++) {
        struct wire_peer msg = {.type = PEER_SCAN, .u.scan = {.bucket = bucket, .is_range = true}};

        msg.u.scan.low =
            store_bound_encode(row->band, bucket, row->area, slice_str(starts[i % 5]), low);
        msg.u.scan.high = ring_range(s->c->ring, partition).high;
        cluster_ask(s->c, partition, 0, &msg);
        if (i % 10 == 9)
            cluster_pass(s->c, 100);
    }
    size = look(s, a_round, bucket);
    assert_in_range(size->requests, 90, 110);
    assert_bound_within(size->hot_bound, "m", "m");
}

static void ascending_puts_are_a_growing_end(void **state)
{
    struct scene *s = *state;
    uint32_t bucket =
        create(s, (struct own_bucket){.policy = &(struct wire_policy){.split_rate = SPLIT_RATE}});

    be_busy(s, OP_PUT, bucket, 1, 10000);
    assert_int_equal(look(s, a_round, bucket)->obstacle, OBSTACLE_GROWING_END);
    assert_int_equal(size_at(s, bucket, "k")->hot_bound.len, 0);
}

static void a_rate_falls_when_requests_end(void **state)
{
    struct scene *s = *state;
    uint32_t bucket = create(s, (struct own_bucket){0});

    be_busy(s, OP_PUT, bucket, 1, 1);
    assert_int_equal(look(s, a_round, bucket)->obstacle, OBSTACLE_HOT_KEY);
    for (int i = 0; i < 2; i++) {
        cluster_pass(s->c, GAUGE_WINDOW_MAX_MS);
        look(s, a_round, bucket);
    }
    assert_int_equal(size_at(s, bucket, "k")->requests, 0);
    assert_int_equal(size_at(s, bucket, "k")->obstacle, OBSTACLE_NONE);
    assert_int_equal(s->c->workers[0]->gauges->n_samples, 0);
}

static void a_half_does_not_inherit_requests(void **state)
{
    struct scene *s = *state;
    uint32_t bucket = create(s, (struct own_bucket){0});

    be_busy(s, OP_PUT, bucket, 37, 100);
    own_ring_split(&s->c->ring, bucket, "k0010");
    cluster_publish_all(s->c);
    assert_int_equal(look(s, a_round, bucket)->requests, 0);
    assert_int_equal(s->c->workers[0]->gauges->n_samples, 0);
}

/* ---- the holders together ------------------------------------------------------------------ */

static void the_highest_figures_of_the_newest_fence_version_are_kept(void **state)
{
    char g[] = "g", n[] = "n";
    const struct slice bounds[] = {slice_str(g), slice_str(n)};
    const struct wire_size told[] = {
        {.fence = 1, .n_bytes = 900, .obstacle = OBSTACLE_LARGE_KEY},
        {.fence = 2, .n_bytes = 7, .requests = 9, .bounds = bounds, .n_bounds = 1},
        {.fence = 2, .n_bytes = 8, .requests = 3, .bounds = bounds + 1, .n_bounds = 1},
        {.fence = 2, .requests = 5, .hot_bound = bounds[0]},
        {.fence = 2, .requests = 6, .obstacle = OBSTACLE_HOT_KEY},
        {.fence = 1, .n_bytes = 900}};
    struct wire_size kept = {0};
    struct arena arena;

    arena_init(&arena, 1u << 20);
    for (size_t i = 0; i < ARRAY_LEN(told); i++)
        report_merge(&kept, &told[i], &arena);
    g[0] = n[0] = '?';
    assert_true(kept.fence == 2 && kept.n_bytes == 8 && kept.requests == 9 && kept.n_bounds == 1);
    assert_bound_within(kept.bounds[0], "n", "n");
    assert_bound_within(kept.hot_bound, "g", "g");
    assert_int_equal(kept.obstacle, OBSTACLE_NONE);
    arena_deinit(&arena);
}

#define CASE(f) cmocka_unit_test_setup_teardown(f, setup, end)
/* With one replica, requests need no other node. */
#define CASE_ALONE(f) ((struct CMUnitTest){#f "_alone", f, setup_alone, end, NULL})

int main(void)
{
    const struct CMUnitTest tests[] = {
        CASE(halves_of_an_area_are_counted_apart),
        CASE(a_question_about_one_bucket_tells_of_no_other),
        CASE(only_a_large_partition_has_a_middle),
        CASE(a_bucket_without_steward_has_no_middle),
        CASE(one_large_key_is_an_obstacle),
        CASE(named_keys_are_counted_and_cut_within_their_partitions),
        CASE(a_round_does_not_count_a_row_that_has_hardly_changed),
        CASE(a_row_is_weighed_again_after_many_deletes),
        CASE(with_little_time_each_row_gets_its_turn),
        CASE(rows_that_a_round_has_not_reached_are_ready_for_the_next),
        CASE(a_weighing_ends_with_its_interval),
        CASE(gets_count),
        CASE_ALONE(gets_count),
        CASE(puts_count),
        CASE_ALONE(puts_count),
        CASE(strong_puts_count),
        CASE(a_scan_is_sampled_only_within_its_row),
        CASE(ascending_puts_are_a_growing_end),
        CASE(a_rate_falls_when_requests_end),
        CASE(a_half_does_not_inherit_requests),
        cmocka_unit_test(the_highest_figures_of_the_newest_fence_version_are_kept),
    };

    return cmocka_run_group_tests_name("report", tests, NULL, NULL);
}
