/* test_partition_map: a ring with buckets that have partitions of their own: where keys lie, what
 * is refused, and what clients get of it.
 *
 *     range bucket   "" -> 64    "g" -> 65    "n" closed    "t" -> 66
 *     list bucket    "" closed   "eu" -> 67   behind "eu" closed            68 is free
 */
#include "server/core/ring/ring.h"

#include "storage/record.h"

#include <setjmp.h>
#include <stdarg.h>

#include <cmocka.h>

#define Q 64u
#define ROWS 5u
#define ALL (Q + ROWS)
#define RANGE bucket_id(SCHEME_RANGE, 2)
#define LIST bucket_id(SCHEME_LIST, 3)
#define HASH bucket_id(SCHEME_HASH, 4)
#define BYTES(text) slice_of(text, sizeof(text) - 1)

struct fixture {
    struct wire_ring wire;
    struct wire_member members[2];
    uint32_t voter, buckets[3], fence[ALL], primary[ALL], member[ALL], state[ALL];
    uint64_t incarnation[ALL];
    struct bucket definitions[3];
    struct wire_row rows[ROWS];
    struct wire_bound bounds[7];
    struct wire_step steps[2];
    struct wire_job job;
};

static void fill(struct fixture *f)
{
    *f = (struct fixture){
        .members = {{.id.b = {1}, .name = BYTES("a"), .weight = 1, .tags = BYTES("eu,ssd")},
                    {.id.b = {2}, .name = BYTES("b"), .weight = 1}},
        .buckets = {BUCKET_DEFAULT, RANGE, LIST},
        .definitions = {{.id = BUCKET_DEFAULT, .name = BYTES("default")},
                        {.id = RANGE, .name = BYTES("orders")},
                        {.id = LIST, .name = BYTES("users")}},
        .rows = {{.band = 3, .area = 1},
                 {.band = 4, .area = 2},
                 {.band = 63, .area = 3},
                 {.band = 3, .area = 4, .tag = BYTES("eu")},
                 {.band = 5}},
        .bounds = {{RANGE, {0}, Q},
                   {RANGE, BYTES("g"), Q + 1},
                   {RANGE, BYTES("n"), 0},
                   {RANGE, BYTES("t"), Q + 2},
                   {LIST, {0}, 0},
                   {LIST, BYTES("eu\0"), Q + 3},
                   {LIST, BYTES("eu\1"), 0}},
        .steps = {{.kind = STEP_MOVE, .partition = Q + 1, .member = 1},
                  {.kind = STEP_MOVE, .partition = 7, .member = 1}},
        .job = {.number = 1, .state = JOB_RUNNING, .text = BYTES("pin users acme --on eu")}};
    for (uint32_t p = 0; p < ALL; p++) {
        f->fence[p] = 1;
        f->state[p] = p + 1 < ALL ? SLOT_READY : SLOT_NONE;
        f->incarnation[p] = p + 1 < ALL ? 1 + p : 0;
    }
    f->wire = (struct wire_ring){.epoch = 5,
                                 .level = LEVEL_PARTITIONS,
                                 .cluster_id.b = {1},
                                 .n_partitions = ALL,
                                 .n_replicas = 1,
                                 .n_slots = 1,
                                 .next_incarnation = ALL,
                                 .next_bucket = 4,
                                 .next_area = 5,
                                 .members = f->members,
                                 .n_members = 2,
                                 .voters = &f->voter,
                                 .n_voters = 1,
                                 .buckets = f->buckets,
                                 .definitions = f->definitions,
                                 .n_buckets = 3,
                                 .rows = f->rows,
                                 .n_rows = ROWS,
                                 .bounds = f->bounds,
                                 .n_bounds = 7,
                                 .steps = f->steps,
                                 .n_steps = 2,
                                 .jobs = &f->job,
                                 .n_jobs = 1,
                                 .fence = f->fence,
                                 .primary = f->primary,
                                 .slot_member = f->member,
                                 .slot_incarnation = f->incarnation,
                                 .slot_state = f->state};
}

/* The fixture is overwritten, so the ring must have copied everything. */
static struct ring *good_ring(void)
{
    struct fixture f;
    struct ring *ring;

    fill(&f);
    assert_int_equal(ring_new(&f.wire, NULL, NULL, &ring), 0);
    memset(&f, 0xee, sizeof(f));
    return ring;
}

static bool range_holds(struct store_range range, struct slice store_key)
{
    return slice_compare(range.low, store_key) <= 0 && slice_compare(store_key, range.high) < 0;
}

/* The key lies in this partition, and its store key in the interval of no other. */
static void lies_in(const struct ring *ring, uint32_t bucket, const char *text, uint32_t partition)
{
    struct key key = {bucket, slice_str(text), BYTES("\xff")};
    struct ring_place place = ring_locate(ring, &key);
    uint8_t bytes[STORE_KEY_BYTES_MAX];
    struct slice store_key = slice_of(bytes, store_key_encode(place.token, &key, bytes));

    assert_int_equal(place.partition, partition);
    assert_int_equal(ring_token(ring, &key), place.token);
    assert_int_equal(ring_partition_of(ring, place.token, &key), partition);
    for (uint32_t p = Q; p < ALL; p++)
        assert_int_equal(range_holds(ring_range(ring, p), store_key), p == partition);
    if (partition != RING_CLOSED)
        assert_int_equal(ring_owner(ring, partition, 7), token_worker(place.token, 7));
}

static void a_key_lies_in_the_interval_of_its_order_key(void **state)
{
    struct ring *ring = good_ring();

    lies_in(ring, RANGE, "\x01", Q);
    lies_in(ring, RANGE, "f\xff\xff", Q);
    lies_in(ring, RANGE, "g", Q + 1);
    lies_in(ring, RANGE, "n", RING_CLOSED);
    lies_in(ring, RANGE, "t", Q + 2);
    lies_in(ring, RANGE, "\xff\xff", Q + 2);
    lies_in(ring, LIST, "eu", Q + 3);
    lies_in(ring, LIST, "eu:ada:1", Q + 3);
    lies_in(ring, LIST, "e:u", RING_CLOSED);
    lies_in(ring, LIST, "eu\x01:ada", RING_CLOSED);
    lies_in(ring, LIST, ":eu", RING_CLOSED);
    lies_in(ring, HASH, "of a bucket that the ring lacks", RING_CLOSED);
    ring_unref(ring);
}

static void a_record_of_another_area_belongs_to_no_partition(void **state)
{
    struct ring *ring = good_ring();
    struct key key = {RANGE, BYTES("h")};
    uint64_t token = ring_token(ring, &key);

    assert_int_equal(ring_partition_of(ring, order_token(4, 1, token), &key), RING_CLOSED);
    ring_unref(ring);
}

static void the_shared_ring_is_cut_as_without_rows(void **state)
{
    struct ring *ring = good_ring();
    struct store_range last = ring_range(ring, Q - 1);

    assert_int_equal(ring_partition(ring, UINT64_MAX), Q - 1);
    assert_int_equal(ring_tree_bits(ring), 6);
    assert_int_equal(last.last, UINT64_MAX);
    assert_false(store_range_is_interval(&last));
    assert_null(ring_row(ring, Q - 1));
    assert_null(ring_bound(ring, ALL - 1));
    ring_unref(ring);
}

#define REFUSED(change)                                                                            \
    do {                                                                                           \
        fill(&f);                                                                                  \
        change;                                                                                    \
        assert_int_equal(ring_new(&f.wire, NULL, NULL, &ring), -ERR_BAD_REQUEST);                  \
    } while (0)

static void maps_that_break_a_rule_are_refused(void **state)
{
    struct fixture f;
    struct ring *ring;

    REFUSED(f.bounds[0].low = BYTES("a"));
    REFUSED(f.bounds[2].low = BYTES("g"));
    REFUSED(f.bounds[2].low = BYTES("n\0"));
    REFUSED(f.bounds[2].partition = Q + 1);
    REFUSED(f.bounds[2].partition = Q - 1);
    REFUSED(f.bounds[2].partition = ALL - 1);
    REFUSED(f.bounds[2].partition = ALL);
    REFUSED(f.bounds[1].partition = 0);
    REFUSED(f.bounds[6].bucket = HASH);
    REFUSED(f.wire.n_bounds = 4);
}

static void rows_and_tags_that_break_a_rule_are_refused(void **state)
{
    struct fixture f;
    struct ring *ring;

    REFUSED(f.wire.level = LEVEL_ACCESS);
    REFUSED(f.wire.next_area = 4);
    REFUSED(f.wire.n_rows = ROWS - 1);
    REFUSED(f.rows[0].band = ORDER_BANDS);
    REFUSED(f.rows[0].waits_for = 6);
    REFUSED(f.rows[0].tag = BYTES("any"));
    REFUSED((f.state[ALL - 1] = SLOT_READY, f.incarnation[ALL - 1] = 1));
    REFUSED(f.steps[0].partition = ALL - 1);
    REFUSED(f.members[0].tags = BYTES("ssd,eu"));
    REFUSED(f.members[0].tags = BYTES("eu,,ssd"));
    REFUSED(f.members[0].tags = BYTES("a,b,c,d,e,f,g,h,i"));
    REFUSED(f.members[1].is_only = true);
}

static void nodes_get_the_whole_ring_and_clients_its_shared_part(void **state)
{
    struct ring *ring = good_ring(), *again;
    struct wire_response sent = {.id = 1, .type = RESULT_RING, .u.ring = ring_wire(ring)}, got;
    struct buf packed = {0}, frame = {0};
    struct wire_ring whole;
    struct arena arena;

    arena_init(&arena, WIRE_ARENA_BUDGET_RING);
    assert_int_equal(wire_ring_pack(ring_wire(ring), &packed), 0);
    assert_int_equal(wire_ring_unpack(slice_of(packed.data, packed.len), &arena, &whole), 0);
    assert_int_equal(ring_new(&whole, NULL, NULL, &again), 0);
    lies_in(again, LIST, "eu:ada", Q + 3);
    assert_true(wire_member_has_tag(&whole.members[0], BYTES("ssd")));
    assert_false(wire_member_has_tag(&whole.members[0], BYTES("e")));

    assert_int_equal(wire_response_pack(&sent, &frame), 0);
    assert_int_equal(wire_response_unpack(slice_of(frame.data + LIMIT_FRAME_HEADER_BYTES,
                                                   frame.len - LIMIT_FRAME_HEADER_BYTES),
                                          &arena, &got),
                     0);
    assert_int_equal(got.u.ring->n_partitions, Q);
    assert_int_equal(got.u.ring->n_steps, 1);
    assert_int_equal(got.u.ring->steps[0].partition, 7);
    assert_null(memmem(frame.data, frame.len, "eu\1", 3));
    assert_null(memmem(frame.data, frame.len, "acme", 4));
    assert_non_null(memmem(packed.data, packed.len, "acme", 4));

    buf_deinit(&packed);
    buf_deinit(&frame);
    arena_deinit(&arena);
    ring_unref(again);
    ring_unref(ring);
}

static void store_keys_come_back_and_ascend_with_key_and_sort_key(void **state)
{
    const struct key keys[] = {
        {BUCKET_DEFAULT, BYTES("\xff")},
        {RANGE, BYTES("a")},
        {RANGE, BYTES("a"), BYTES("\0")},
        {RANGE, BYTES("a"), BYTES("\xff")},
        {RANGE, BYTES("a\x01")},
        {RANGE, BYTES("b")},
        {LIST, BYTES(":x")},
        {LIST, BYTES("e:\0"), BYTES("s")},
        {LIST, BYTES("e!")},
        {HASH, BYTES("\0:")},
    };
    uint8_t bytes[2][STORE_KEY_BYTES_MAX];
    struct slice before = {0};

    for (size_t i = 0; i < sizeof(keys) / sizeof(keys[0]); i++) {
        uint64_t hash = 0xffffffu - keys[i].partition.len, token;
        uint64_t wanted = i ? order_token(9, 77, hash) : order_band_last(9);
        struct slice now = slice_of(bytes[i % 2], store_key_encode(wanted, &keys[i], bytes[i % 2]));
        struct key key;

        assert_true(slice_compare(before, now) < 0);
        assert_int_equal(store_key_decode(now, &token, &key), 0);
        assert_int_equal(token, wanted);
        assert_int_equal(key.bucket, keys[i].bucket);
        assert_true(slice_equal(key.partition, keys[i].partition));
        assert_true(slice_equal(key.sort, keys[i].sort));
        for (size_t len = 0; len < now.len - keys[i].sort.len; len++)
            assert_int_equal(store_key_decode(slice_of(now.data, len), &token, &key), -ERR_CORRUPT);
        before = now;
    }
}

static void keys_that_a_scheme_cannot_store_are_refused(void **state)
{
    uint8_t text[LIMIT_KEY_BYTES], stored[STORE_KEY_BYTES_MAX];
    struct key key = {LIST, slice_of(text, LIMIT_KEY_BYTES - LIMIT_FIRST_PART_BYTES)};

    assert_non_null(order_key_fault(&(struct key){RANGE, BYTES("a\0b")}));
    assert_null(order_key_fault(&(struct key){RANGE, BYTES("a"), BYTES("\0")}));
    assert_non_null(order_key_fault(&(struct key){LIST, BYTES("a\0:b")}));
    assert_null(order_key_fault(&(struct key){LIST, BYTES("a:\0")}));
    assert_null(order_key_fault(&(struct key){HASH, BYTES("\0")}));

    memset(text, 'x', sizeof(text));
    text[LIMIT_FIRST_PART_BYTES + 1] = ':';
    assert_non_null(strstr(order_key_fault(&key), "at most 64 bytes"));
    text[LIMIT_FIRST_PART_BYTES] = ':';
    assert_null(order_key_fault(&key));
    assert_int_equal(store_key_encode(order_token(0, 1, 0), &key, stored), STORE_KEY_BYTES_MAX);
    key.sort = BYTES("s");
    assert_non_null(strstr(order_key_fault(&key), "counts twice"));
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(a_key_lies_in_the_interval_of_its_order_key),
        cmocka_unit_test(a_record_of_another_area_belongs_to_no_partition),
        cmocka_unit_test(the_shared_ring_is_cut_as_without_rows),
        cmocka_unit_test(maps_that_break_a_rule_are_refused),
        cmocka_unit_test(rows_and_tags_that_break_a_rule_are_refused),
        cmocka_unit_test(nodes_get_the_whole_ring_and_clients_its_shared_part),
        cmocka_unit_test(store_keys_come_back_and_ascend_with_key_and_sort_key),
        cmocka_unit_test(keys_that_a_scheme_cannot_store_are_refused),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
