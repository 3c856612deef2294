/* The messages about partitions that belong to buckets: layouts, edits, maps, sizes. */
#include "tests/unit/test.h"

#include "proto/wire/wire.h"

static struct buf frame;
static struct arena arena;

static int end(void **state)
{
    buf_deinit(&frame);
    arena_deinit(&arena);
    frame = (struct buf){0};
    arena = (struct arena){0};
    return 0;
}

/* The body of the frame that was packed last. */
static struct slice body(void)
{
    struct slice s = slice_from(buf_slice(&frame), LIMIT_FRAME_HEADER_BYTES);

    arena_reset(&arena, WIRE_ARENA_BUDGET_ANY(s.len));
    frame.len = 0;
    return s;
}

static int send_request(struct wire_request req, struct wire_request *ret)
{
    assert_int_equal(wire_request_pack(&req, &frame), 0);
    return wire_request_unpack(body(), &arena, ret);
}

static int send_map(const struct wire_map_result *map, struct wire_response *ret)
{
    assert_int_equal(
        wire_response_pack(&(struct wire_response){.type = RESULT_MAP, .u.map = map}, &frame), 0);
    return wire_response_unpack(body(), &arena, ret);
}

static void a_layout_goes_with_its_own_order_and_no_other(void **state)
{
    const struct slice at = slice_of("g\0", 2);
    struct wire_layout layout = {.scheme = SCHEME_RANGE, .at = &at, .n_at = 1};
    struct wire_bucket_request order = {BUCKET_CREATE_OWN, {.name = slice_str("b")}, &layout};
    struct wire_request got, req = {.op = OP_BUCKET, .u.bucket = &order};

    assert_int_equal(send_request(req, &got), 0);
    assert_true(slice_equal(got.u.bucket->layout->at[0], at) && op_changes_cluster(&got));
    order.order = BUCKET_CREATE;
    assert_int_equal(send_request(req, &got), -ERR_BAD_REQUEST);
    order = (struct wire_bucket_request){BUCKET_CREATE_OWN, {.name = slice_str("b")}};
    assert_int_equal(send_request(req, &got), -ERR_BAD_REQUEST);
}

/* Keys of a later version may name less than this one would take them for. */
static void a_drop_of_unknown_keys_is_unsupported(void **state)
{
    /* plan { changes { kind DROP, keys { bucket 2, field 9: 1 } } } */
    static const char bytes[] = "\x82\x01\x0a\x0a\x08\x08\x0a\x3a\x04\x08\x02\x48\x01";
    struct wire_request got;

    arena_init(&arena, WIRE_ARENA_BUDGET(0));
    assert_int_equal(wire_request_unpack(slice_of(bytes, sizeof(bytes) - 1), &arena, &got),
                     -ERR_UNSUPPORTED);
}

static void a_drop_names_a_bucket_and_a_tag_a_node(void **state)
{
    struct wire_change change = {.kind = CHANGE_DROP};
    struct wire_request got, req = {.op = OP_PLAN, .u.plan = {.changes = &change, .n_changes = 1}};

    assert_int_equal(send_request(req, &got), -ERR_BAD_REQUEST);
    change.keys = (struct wire_keys){.bucket = 2, .prefix = slice_str("eu")};
    assert_int_equal(send_request(req, &got), 0);
    assert_true(slice_equal(got.u.plan.changes[0].keys.prefix, change.keys.prefix));
    change.kind = CHANGE_TAG;
    assert_int_equal(send_request(req, &got), -ERR_BAD_REQUEST);
}

static void a_map_names_only_its_members(void **state)
{
    const struct wire_member member = {.id.b = {1}};
    uint32_t indices[4] = {0};
    struct wire_interval interval = {
        .holders = &indices[0], .n_holders = 1, .targets = &indices[1], .n_targets = 1};
    struct wire_map_result map = {.members = &member,
                                  .n_members = 1,
                                  .intervals = &interval,
                                  .n_intervals = 1,
                                  .unheard = &indices[2],
                                  .n_unheard = 1,
                                  .untidy = &indices[3],
                                  .n_untidy = 1};
    struct wire_response got;

    assert_int_equal(send_map(&map, &got), 0);
    for (size_t i = 0; i < ARRAY_LEN(indices); i++) {
        indices[i] = 1;
        assert_int_equal(send_map(&map, &got), -ERR_BAD_REQUEST);
        indices[i] = 0;
    }
}

static void the_largest_map_can_be_read(void **state)
{
    static const uint8_t bound[LIMIT_BOUNDS_BYTES / LIMIT_BOUNDS_MAX],
        name[LIMIT_NAME_BYTES + 1] =
            "bbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbb";
    static const uint32_t holders[LIMIT_REPLICAS_MAX];
    static struct wire_interval list[LIMIT_INTERVALS_MAX];
    const struct wire_member member = {.id.b = {1}};
    struct wire_map_result map = {
        .members = &member, .n_members = 1, .intervals = list, .n_intervals = ARRAY_LEN(list)};
    struct wire_response got;

    for (size_t i = 0; i < ARRAY_LEN(list); i++)
        list[i] = (struct wire_interval){.bucket = UINT32_MAX,
                                         .low = {bound, sizeof(bound)},
                                         .high = {bound, sizeof(bound)},
                                         .name = {name, LIMIT_NAME_BYTES},
                                         .tag = {name, i % 2 * LIMIT_TAG_BYTES},
                                         .holders = holders,
                                         .n_holders = i % 2 * ARRAY_LEN(holders),
                                         .n_bytes = i % 2 << 40};
    assert_int_equal(send_map(&map, &got), 0);
}

static void sizes_and_times_pass_between_nodes(void **state)
{
    const struct slice bounds[] = {slice_str("g"), slice_str("n")};
    const struct wire_size size = {
        .partition = 64, .fence = 2, .n_bytes = 4, .bounds = bounds, .n_bounds = 2};
    struct wire_peer got, msg = {.type = PEER_SIZES_REPLY, .u.sizes_reply = {&size, 1, 9}};

    assert_int_equal(wire_peer_pack(&msg, &frame), 0);
    assert_int_equal(wire_peer_unpack(body(), &arena, &got), 0);
    assert_true(got.u.sizes_reply.sizes->fence == 2 && got.u.sizes_reply.sizes->n_bytes == 4);
    assert_int_equal(got.u.sizes_reply.sizes->n_bounds, 2);
    assert_true(slice_equal(got.u.sizes_reply.sizes->bounds[1], bounds[1]));
    assert_int_equal(got.u.sizes_reply.tidy_epoch, 9);
    msg = (struct wire_peer){.type = PEER_REACH_REPLY, .u.reached = {1, 2, 3}};
    assert_int_equal(wire_peer_pack(&msg, &frame), 0);
    assert_int_equal(wire_peer_unpack(body(), &arena, &got), 0);
    assert_memory_equal(&got.u.reached, &msg.u.reached, sizeof(msg.u.reached));
    msg = (struct wire_peer){.type = PEER_EPOCH_REPORT, .id = 4, .u.voted_epoch = 5};
    assert_int_equal(wire_peer_pack(&msg, &frame), 0);
    assert_int_equal(wire_peer_unpack(body(), &arena, &got), 0);
    assert_true(got.type == PEER_EPOCH_REPORT && got.id == 4 && got.u.voted_epoch == 5);
    msg = (struct wire_peer){.type = PEER_DEMAND, .u.demand = {(uint64_t[]){7, 1ull << 63}, 2, 9}};
    assert_int_equal(wire_peer_pack(&msg, &frame), 0);
    assert_int_equal(wire_peer_unpack(body(), &arena, &got), 0);
    assert_true(got.u.demand.n_periods == 2 && got.u.demand.periods[1] == 1ull << 63);
    assert_int_equal(got.u.demand.wall_ms, 9);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test_teardown(a_layout_goes_with_its_own_order_and_no_other, end),
        cmocka_unit_test_teardown(a_drop_of_unknown_keys_is_unsupported, end),
        cmocka_unit_test_teardown(a_drop_names_a_bucket_and_a_tag_a_node, end),
        cmocka_unit_test_teardown(a_map_names_only_its_members, end),
        cmocka_unit_test_teardown(the_largest_map_can_be_read, end),
        cmocka_unit_test_teardown(sizes_and_times_pass_between_nodes, end),
    };

    return cmocka_run_group_tests_name("wire_map", tests, NULL, NULL);
}
