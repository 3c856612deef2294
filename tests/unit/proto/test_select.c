/* test_select: spans of order keys, cursors of own buckets, and selects on the wire. */
#include "proto/order_span.h"
#include "proto/scan_cursor.h"
#include "proto/wire/wire.h"
#include "tests/unit/test.h"

#define BYTES(text) slice_of(text, sizeof(text) - 1)
#define NONE BYTES("")
#define RANGE bucket_id(SCHEME_RANGE, 2)
#define LIST bucket_id(SCHEME_LIST, 2)

static struct order_span span_of(uint32_t bucket, struct slice prefix, struct slice start,
                                 struct slice end)
{
    static struct order_room room;

    return order_span_of(bucket, prefix, (struct order_span){start, end}, &room);
}

static bool is_span(struct order_span span, struct slice low, struct slice high)
{
    return slice_equal(span.low, low) && slice_equal(span.high, high);
}

static void a_range_bucket_is_pruned_by_prefix_start_and_end(void **state)
{
    assert_true(
        is_span(span_of(RANGE, BYTES("b"), BYTES("bc"), BYTES("d")), BYTES("bc"), BYTES("c")));
    assert_true(is_span(span_of(RANGE, BYTES("\xff"), NONE, NONE), BYTES("\xff"), NONE));
    assert_true(
        is_span(span_of(RANGE, NONE, BYTES("a\0z"), BYTES("b\0")), BYTES("a\1"), BYTES("b\1")));
    assert_true(order_span_is_empty(span_of(RANGE, BYTES("a\0"), NONE, NONE)));
}

static void other_buckets_are_pruned_by_first_part_or_not_at_all(void **state)
{
    assert_true(is_span(span_of(LIST, BYTES("eu:a:"), NONE, NONE), BYTES("eu\0"), BYTES("eu\1")));
    assert_true(is_span(span_of(LIST, BYTES("eu"), BYTES("x"), NONE), BYTES("eu"), BYTES("ev")));
    assert_true(
        order_span_is_all(span_of(bucket_id(SCHEME_HASH, 2), BYTES("a"), NONE, BYTES("b"))));
}

static bool reads_back(enum cursor_kind kind, struct key key)
{
    uint8_t bytes[LIMIT_OPEN_CURSOR_BYTES];
    struct cursor back;

    return cursor_read(cursor_write(&(struct cursor){kind, key}, bytes), &back) &&
           back.kind == kind && slice_equal(back.key.partition, key.partition) &&
           slice_equal(back.key.sort, key.sort);
}

static void a_cursor_names_a_record_or_a_bound_that_can_be(void **state)
{
    assert_true(reads_back(CURSOR_RECORD, (struct key){RANGE, BYTES("a"), BYTES("\0s")}));
    assert_true(reads_back(CURSOR_BOUND, (struct key){LIST, BYTES("eu\0"), NONE}));
    assert_false(reads_back(CURSOR_RECORD, (struct key){LIST, BYTES("eu\0"), NONE}));
    assert_false(reads_back(CURSOR_BOUND, (struct key){RANGE, BYTES("a\0"), NONE}));
    assert_false(reads_back(CURSOR_BOUND, (struct key){RANGE, NONE, NONE}));
    assert_false(reads_back(CURSOR_RECORD, (struct key){BUCKET_DEFAULT, BYTES("a"), NONE}));
}

static int read_request(struct slice body)
{
    struct wire_request request;
    struct arena arena;
    int r;

    arena_init(&arena, WIRE_ARENA_BUDGET_RING);
    r = wire_request_unpack(body, &arena, &request);
    arena_deinit(&arena);
    return r;
}

static int send_select(uint32_t bucket, struct wire_scan_request scan, struct wire_selection keys)
{
    struct wire_request request = {.op = OP_SCAN, .key.bucket = bucket, .u.scan = scan};
    struct buf out = {0};
    int r;

    request.u.scan.select = &keys;
    assert_int_equal(wire_request_pack(&request, &out), 0);
    r = read_request(
        slice_of(out.data + LIMIT_FRAME_HEADER_BYTES, out.len - LIMIT_FRAME_HEADER_BYTES));
    buf_deinit(&out);
    return r;
}

static void fields_that_do_not_go_with_the_bucket_are_refused(void **state)
{
    const struct wire_scan_request plain = {0}, reverse = {.range.reverse = true},
                                   numbered = {.n_partitions = 64}, key = {.range.key = BYTES("k")};
    const struct wire_selection all = {0}, low = {.low = BYTES("eu\0")};

    assert_int_equal(send_select(RANGE, reverse, all), 0);
    assert_int_equal(send_select(LIST, plain, low), 0);
    assert_int_equal(send_select(BUCKET_DEFAULT, numbered, all), 0);
    assert_int_equal(send_select(LIST, reverse, all), -ERR_BAD_REQUEST);
    assert_int_equal(send_select(RANGE, plain, low), -ERR_BAD_REQUEST);
    assert_int_equal(send_select(RANGE, numbered, all), -ERR_BAD_REQUEST);
    assert_int_equal(send_select(RANGE, key, all), -ERR_BAD_REQUEST);
    assert_int_equal(send_select(BUCKET_DEFAULT, plain, all), -ERR_BAD_REQUEST);
    assert_int_equal(send_select(BUCKET_DEFAULT, numbered, low), -ERR_BAD_REQUEST);
}

/* f2 01: select. 12: its range, with 28 40 for 64 partitions. 0a: its keys. f8 01: field 31. */
static void an_unknown_field_of_a_select_is_unsupported(void **state)
{
    assert_int_equal(read_request(BYTES("\xf2\x01\x04\x12\x02\x28\x40")), 0);
    assert_int_equal(read_request(BYTES("\xf2\x01\x07\x12\x02\x28\x40\xf8\x01\x01")),
                     -ERR_UNSUPPORTED);
    assert_int_equal(read_request(BYTES("\xf2\x01\x07\x12\x05\x28\x40\xf8\x01\x01")),
                     -ERR_UNSUPPORTED);
    assert_int_equal(read_request(BYTES("\xf2\x01\x09\x12\x02\x28\x40\x0a\x03\xf8\x01\x01")),
                     -ERR_UNSUPPORTED);
}

/* 92 03: select. 18: a range bucket. 5a: low. */
static void a_node_notes_an_unknown_field_of_a_peers_select(void **state)
{
    struct wire_peer peer;
    struct arena arena;

    arena_init(&arena, WIRE_ARENA_BUDGET_RING);
    assert_int_equal(
        wire_peer_unpack(BYTES("\x92\x03\x09\x18\x82\x80\x80\x80\x0a\x5a\x01z"), &arena, &peer), 0);
    assert_true(peer.type == PEER_SCAN && peer.u.scan.is_range && !peer.u.scan.is_unknown);
    assert_int_equal(
        wire_peer_unpack(BYTES("\x92\x03\x0c\x18\x82\x80\x80\x80\x0a\x5a\x01z\xf8\x01\x01"), &arena,
                         &peer),
        0);
    assert_true(peer.u.scan.is_unknown);
    arena_deinit(&arena);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(a_range_bucket_is_pruned_by_prefix_start_and_end),
        cmocka_unit_test(other_buckets_are_pruned_by_first_part_or_not_at_all),
        cmocka_unit_test(a_cursor_names_a_record_or_a_bound_that_can_be),
        cmocka_unit_test(fields_that_do_not_go_with_the_bucket_are_refused),
        cmocka_unit_test(an_unknown_field_of_a_select_is_unsupported),
        cmocka_unit_test(a_node_notes_an_unknown_field_of_a_peers_select)};

    return cmocka_run_group_tests(tests, NULL, NULL);
}
