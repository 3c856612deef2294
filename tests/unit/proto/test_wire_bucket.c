/* Buckets and moments on the wire: what is refused, what an older node or client sees, and the
 * examples of proto/README.md. Round trips of the samples are in test_wire.c.
 *
 * What the helpers return lives until the next call of one.
 */
#include "proto/level.h"
#include "tests/unit/proto/wire_sample.h"
#include "tests/unit/readme.h"

#define BYTES(text) slice_of(text, sizeof(text) - 1)
/* A field of a later version: number 1001, value 7. */
#define ADDED "\xc8\x3e\x07"

static struct buf out;
static struct arena arena;
static struct wire_request request;
static struct wire_response response;
static struct wire_peer peer;
static struct wire_ring ring;

static int set_up(void **state)
{
    arena_init(&arena, 0);
    return 0;
}

static int tear_down(void **state)
{
    arena_deinit(&arena);
    buf_deinit(&out);
    return 0;
}

static struct buf *fresh(void)
{
    out.len = 0;
    arena_reset(&arena, WIRE_ARENA_BUDGET_RING);
    return &out;
}

static struct slice body(void)
{
    return slice_of(out.data + LIMIT_FRAME_HEADER_BYTES, out.len - LIMIT_FRAME_HEADER_BYTES);
}

/* These four pack a message, and unpack it into the variable of its kind. */
static int send_request(struct wire_request msg)
{
    assert_int_equal(wire_request_pack(&msg, fresh()), 0);
    return wire_request_unpack(body(), &arena, &request);
}

static int send_response(struct wire_response msg)
{
    assert_int_equal(wire_response_pack(&msg, fresh()), 0);
    return wire_response_unpack(body(), &arena, &response);
}

static int send_peer(struct wire_peer msg)
{
    assert_int_equal(wire_peer_pack(&msg, fresh()), 0);
    return wire_peer_unpack(body(), &arena, &peer);
}

static int send_ring(const struct wire_ring *msg)
{
    assert_int_equal(wire_ring_pack(msg, fresh()), 0);
    return wire_ring_unpack(buf_slice(&out), &arena, &ring);
}

static int read_request(struct slice bytes)
{
    fresh();
    return wire_request_unpack(bytes, &arena, &request);
}

/* ---- requests ------------------------------------------------------------------------------ */

static int send_put(struct wire_life life)
{
    return send_request(
        (struct wire_request){.op = OP_PUT, .key = {1, slice_str("k"), {0}}, .u.life = life});
}

static void assert_wrong(int r, const char *word)
{
    assert_int_equal(r, -ERR_BAD_REQUEST);
    assert_non_null(strstr(request.wrong, word));
}

static void a_timed_put_has_one_time_within_its_limit(void **state)
{
    assert_wrong(send_put((struct wire_life){.ttl_ms = LIMIT_TTL_MS + 1}), "ttl_ms");
    assert_wrong(send_put((struct wire_life){.expires_ms = LIMIT_EXPIRES_MS + 1}), "expires_ms");
    assert_wrong(send_put((struct wire_life){1, 1, false}), "one of");
    assert_wrong(send_put((struct wire_life){1, 0, true}), "one of");
    assert_wrong(send_put((struct wire_life){0, 1, true}), "one of");
    /* id 5, timed_put { key { partition_key "k" } } */
    assert_wrong(read_request(BYTES("\x08\x05\x9a\x01\x05\x0a\x03\x12\x01k")), "one of");
    assert_int_equal(request.id, 5);
    /* timed_put { ttl_ms 1 } */
    assert_int_equal(read_request(BYTES("\x9a\x01\x02\x20\x01")), -ERR_KEY_EMPTY);
}

/* The field number of the operation, in a request that has nothing else. */
static unsigned op_number(void)
{
    const uint8_t *b = body().data;

    return ((b[0] & 0x7fu) | (b[0] & 0x80 ? (unsigned)b[1] << 7 : 0)) >> 3;
}

static void only_what_an_older_node_must_refuse_is_a_new_operation(void **state)
{
    assert_int_equal(send_put((struct wire_life){0}), 0);
    assert_int_equal(op_number(), 11);
    assert_int_equal(send_put((struct wire_life){.forever = true}), 0);
    assert_int_equal(op_number(), 19);
    for (uint32_t bucket = 0; bucket <= 2; bucket++) {
        assert_int_equal(send_request((struct wire_request){
                             .op = OP_SCAN, .key.bucket = bucket, .u.scan.n_partitions = 64}),
                         0);
        assert_int_equal(op_number(), bucket == 2 ? 20 : 13);
        assert_int_equal(request.key.bucket, bucket ? bucket : BUCKET_DEFAULT);
    }
}

static void a_scan_of_a_bucket_is_checked_like_any_scan(void **state)
{
    struct wire_request scan = {
        .op = OP_SCAN, .key.bucket = 2, .u.scan = {.partition = 64, .n_partitions = 64}};

    assert_wrong(send_request(scan), "partition");
    assert_wrong(read_request(BYTES("\xa2\x01\x02\x08\x02")),
                 "scan"); /* bucket_scan { bucket 2 } */
}

static int send_order(enum wire_bucket_order order, struct bucket bucket)
{
    const struct wire_bucket_request asked = {.order = order, .bucket = bucket};

    return send_request((struct wire_request){.op = OP_BUCKET, .u.bucket = &asked});
}

static void orders_need_a_valid_bucket(void **state)
{
    const struct slice name = slice_str("a");

    for (enum wire_bucket_order order = BUCKET_FIND; order <= BUCKET_DROP; order++) {
        assert_int_equal(send_order(order, (struct bucket){.name = name}), 0);
        assert_wrong(send_order(order, (struct bucket){.id = 2}), "name");
        assert_wrong(send_order(order, (struct bucket){.name = slice_str("a b")}), "name");
        assert_wrong(send_order(order, (struct bucket){.name = name, .ttl_ms = LIMIT_TTL_MS + 1}),
                     "ttl_ms");
    }
    assert_wrong(read_request(BYTES("\xaa\x01\x02\x08\x02")), "name"); /* bucket { CREATE } */
}

static void orders_of_a_later_version_are_unsupported(void **state)
{
    const struct slice name = slice_str("a");

    assert_int_equal(
        send_order(BUCKET_CREATE, (struct bucket){.name = name, .kind = BUCKET_STRONG}), 0);
    assert_int_equal(request.u.bucket->bucket.kind, BUCKET_STRONG);
    assert_int_equal(send_order(BUCKET_CREATE, (struct bucket){.name = name, .kind = 2}),
                     -ERR_UNSUPPORTED);
    assert_int_equal(read_request(BYTES("\xaa\x01\x02\x08\x7f")), -ERR_UNSUPPORTED); /* order 127 */
    /* bucket { CREATE, bucket { name "a" } }, then with one more field */
    assert_int_equal(read_request(BYTES("\xaa\x01\x07\x08\x02\x12\x03\x12\x01\x61")), 0);
    assert_int_equal(read_request(BYTES("\xaa\x01\x0a\x08\x02\x12\x06\x12\x01\x61" ADDED)),
                     -ERR_UNSUPPORTED);
}

/* ---- definitions --------------------------------------------------------------------------- */

/* Sends n definitions in a result, a status and a ring. All three must get this verdict. */
static void assert_definitions(const struct bucket *buckets, size_t n, int want)
{
    static struct wire_bucket_status counts[LIMIT_BUCKETS_MAX + 1];
    static uint32_t ids[LIMIT_BUCKETS_MAX + 1];
    struct wire_response answers[SAMPLE_RESPONSES];
    struct wire_ring with = *sample_ring_with_buckets();
    struct wire_status_result status;

    for (size_t i = 0; i < n; i++) {
        counts[i].bucket = buckets[i];
        ids[i] = 1 + (uint32_t)i;
    }
    sample_responses(answers);
    status = *answers[10].u.status;
    status.buckets = counts;
    status.n_buckets = with.n_buckets = n;
    with.definitions = buckets;
    with.buckets = ids;
    assert_int_equal(
        send_response((struct wire_response){
            .type = RESULT_BUCKET, .u.bucket = {.epoch = 1, .buckets = buckets, .n_buckets = n}}),
        want);
    assert_int_equal(
        send_response((struct wire_response){.type = RESULT_STATUS, .u.status = &status}), want);
    assert_int_equal(send_ring(&with), want);
}

static void definitions_are_checked_and_bounded(void **state)
{
    static struct bucket many[LIMIT_BUCKETS_MAX + 1];
    const struct slice name = slice_str("a");

    assert_definitions(&(struct bucket){.id = 1, .name = name, .kind = 9}, 1, 0); /* a later kind */
    assert_definitions(&(struct bucket){.name = name}, 1, -ERR_BAD_REQUEST);
    assert_definitions(&(struct bucket){.id = 1, .name = slice_str("\033[2J")}, 1,
                       -ERR_BAD_REQUEST);
    assert_definitions(&(struct bucket){.id = 1, .name = name, .ttl_ms = LIMIT_TTL_MS + 1}, 1,
                       -ERR_BAD_REQUEST);
    for (uint32_t i = 0; i < ARRAY_LEN(many); i++)
        many[i] = (struct bucket){.id = 1 + i, .name = name};
    assert_definitions(many, LIMIT_BUCKETS_MAX, 0);
    assert_definitions(many, LIMIT_BUCKETS_MAX + 1, -ERR_BAD_REQUEST);
}

static void a_status_counts_no_more_partitions_than_there_are(void **state)
{
    struct wire_response answers[SAMPLE_RESPONSES];
    struct wire_status_result status;

    sample_responses(answers);
    status = *answers[16].u.status;
    answers[16].u.status = &status;
    status.n_counted = status.n_partitions;
    assert_int_equal(send_response(answers[16]), 0);
    status.n_counted++;
    assert_int_equal(send_response(answers[16]), -ERR_BAD_REQUEST);
}

/* Voters compare rings byte for byte. The numbers are from the version before buckets. */
static void a_ring_without_definitions_keeps_its_bytes(void **state)
{
    struct wire_ring *plain = sample_ring(LIMIT_PARTITIONS_MIN, 3, 3);
    uint64_t hash = TEST_FNV;

    assert_int_equal(send_ring(plain), 0);
    for (size_t i = 0; i < out.len; i++) {
        uint32_t byte = out.data[i];

        hash = test_fnv(hash, &byte, 1);
    }
    assert_int_equal(out.len, 1173);
    assert_int_equal(hash, 0x1c7d585325f8d71eu);
    assert_null(ring.definitions);
    assert_int_equal(wire_ring_find_bucket(&ring, slice_str("default")), 0);
    assert_int_equal(wire_ring_bucket(&ring, 0).id, BUCKET_DEFAULT);
    assert_int_equal(wire_ring_bucket(&ring, 0).ttl_ms, 0);
    sample_ring_free(plain);
}

static void buckets_are_found_by_their_exact_name(void **state)
{
    const struct wire_ring *with = sample_ring_with_buckets();

    assert_int_equal(wire_ring_find_bucket(with, slice_str("Sessions_2.a-b")), 1);
    assert_int_equal(wire_ring_find_bucket(with, slice_str("sessions_2.a-b")), -1);
    assert_int_equal(wire_ring_find_bucket(with, slice_str("Sessions")), -1);
    assert_int_equal(wire_ring_bucket(with, 1).ttl_ms, LIMIT_TTL_MS);
}

static int ring_with_more(struct slice bytes)
{
    struct wire_ring with = *sample_ring_with_buckets();

    with.extra = bytes;
    return send_ring(&with);
}

static void lists_of_a_ring_must_fit_together(void **state)
{
    static uint32_t dropped[2 * (LIMIT_DROPPED_MAX + 1)];
    struct wire_ring with = *sample_ring_with_buckets();

    assert_int_equal(ring_with_more(BYTES("\xd2\x01\x02\x0b\x0c")), 0); /* dropped: 11 to 12 */
    assert_int_equal(ring_with_more(BYTES("\xd2\x01\x01\x0b")), -ERR_BAD_REQUEST); /* half a pair */
    /* A third definition for two ids. */
    assert_int_equal(ring_with_more(BYTES("\xc2\x01\x05\x08\x08\x12\x01\x61")), -ERR_BAD_REQUEST);
    for (uint32_t i = 0; i < ARRAY_LEN(dropped); i++)
        dropped[i] = 10 + 2 * i;
    with.dropped = (struct bucket_ids){dropped, LIMIT_DROPPED_MAX};
    assert_int_equal(send_ring(&with), 0);
    with.dropped.n++;
    assert_int_equal(send_ring(&with), -ERR_BAD_REQUEST);
}

static void what_a_later_version_adds_to_a_definition_is_carried_on(void **state)
{
    struct wire_ring with = *sample_ring_with_buckets();
    struct bucket definitions[] = {with.definitions[0], with.definitions[1]};
    struct buf again = {0};

    definitions[1].extra = BYTES(ADDED);
    with.definitions = definitions;
    assert_int_equal(send_ring(&with), 0);
    assert_true(slice_equal(ring.definitions[1].extra, BYTES(ADDED)));
    assert_int_equal(wire_ring_pack(&ring, &again), 0);
    assert_true(slice_equal(buf_slice(&again), buf_slice(&out)));
    buf_deinit(&again);
}

/* ---- between nodes ------------------------------------------------------------------------- */

static struct wire_peer put_of(struct state s)
{
    return (struct wire_peer){.type = PEER_PUT,
                              .u.put = {.key = {1, slice_str("k"), {0}}, .state = s}};
}

static void unsound_states_are_refused_in_every_message(void **state)
{
    const struct slice hash = slice_str("its hash");
    const struct state states[] = {
        {.kind = STATE_LWW, .hollow = true, .expires_ms = 1, .value = hash}, /* the sound one */
        {.kind = STATE_LWW, .hollow = true, .value = hash},
        {.kind = STATE_LWW, .hollow = true, .expires_ms = 1, .value = slice_str("short")},
        {.kind = STATE_LWW, .deleted = true, .expires_ms = 1},
        {.kind = STATE_LWW, .deleted = true, .hollow = true},
        {.kind = STATE_LWW, .expires_ms = LIMIT_EXPIRES_MS + 1}};

    for (size_t i = 0; i < ARRAY_LEN(states); i++) {
        struct wire_record record = {{1, slice_str("k"), {0}}, states[i]};
        const struct wire_peer messages[] = {
            put_of(states[i]),
            {.type = PEER_GET_REPLY, .u.get_reply = {.found = FOUND_STATE, .state = states[i]}},
            {.type = PEER_SCAN_REPLY, .u.scan_reply = {.records = &record, .n_records = 1}},
            {.type = PEER_PULL_REPLY, .u.pull_reply = {.records = &record, .n_records = 1}}};

        for (size_t k = 0; k < ARRAY_LEN(messages); k++)
            assert_int_equal(send_peer(messages[k]), i ? -ERR_BAD_REQUEST : 0);
    }
}

static void a_floor_with_a_moment_above_its_clock_is_refused_in_every_message(void **state)
{
    for (uint64_t above = 0; above < 2; above++) {
        const struct purge_floor f = {(500u << 16) | 0xffff, 500 + above};
        const struct wire_peer messages[] = {
            {.type = PEER_GET_REPLY, .u.get_reply = {.found = FOUND_ABSENT, .floor = f}},
            {.type = PEER_SCAN_REPLY, .u.scan_reply.floor = f},
            {.type = PEER_COMPARE, .u.compare = {.salt = 1, .closed = f}},
            {.type = PEER_COMPARE_REPLY, .u.compare_reply.closed = f},
            {.type = PEER_PURGE, .u.purge = {.step = PURGE_OPEN, .floor = f}},
            {.type = PEER_FILL_REPLY, .u.fill_reply.opened = f},
            {.type = PEER_FILL_REPLY, .u.fill_reply.closed = f}};

        for (size_t k = 0; k < ARRAY_LEN(messages); k++)
            assert_int_equal(send_peer(messages[k]), above ? -ERR_BAD_REQUEST : 0);
    }
}

/* wire_replica.c draws the forms: byte 1 names one, and the head has 56 bytes. */
static void a_timed_form_is_the_plain_one_with_a_moment_in_front(void **state)
{
    for (uint8_t form = 2; form <= 3; form++) {
        struct state s = {.kind = STATE_LWW, .version = {3, 4}, .value = slice_str("v")};
        struct wire_peer reply = {.type = PEER_GET_REPLY,
                                  .u.get_reply = {.found = FOUND_STATE, .state = s}};
        struct wire_peer msg = form == 2 ? reply : put_of(s);
        uint8_t plain[128];
        size_t len;

        assert_int_equal(send_peer(msg), 0);
        len = body().len;
        memcpy(plain, body().data, len);
        assert_int_equal(plain[1], form);
        (form == 2 ? &msg.u.get_reply.state : &msg.u.put.state)->expires_ms = 0x0102;
        assert_int_equal(send_peer(msg), 0);
        plain[1] = form + 3;
        assert_int_equal(body().len, len + 8);
        assert_memory_equal(body().data, plain, 56);
        assert_memory_equal(body().data + 56, "\2\1\0\0\0\0\0\0", 8);
        assert_memory_equal(body().data + 64, plain + 56, len - 56);
        memset(out.data + LIMIT_FRAME_HEADER_BYTES + 56, 0, 8);
        assert_int_equal(wire_peer_unpack(body(), &arena, &peer), -ERR_BAD_REQUEST);
    }
}

/* ---- the examples of proto/README.md ------------------------------------------------------- */

#define EXAMPLE_HLC 0x019b76daa8000001u
#define EXAMPLE_VERSION                                                                            \
    {                                                                                              \
        EXAMPLE_HLC, 0x0102030405060000u                                                           \
    }
#define EXAMPLE_EXPIRES_MS 1767226200000u

static void show_request(struct wire_request msg)
{
    assert_int_equal(send_request(msg), 0);
    assert_in_readme("proto/README.md", out.data, out.len);
}

static void show_response(struct wire_response msg)
{
    assert_int_equal(send_response(msg), 0);
    assert_in_readme("proto/README.md", out.data, out.len);
}

static void readme_shows_a_timed_put_and_its_get(void **state)
{
    const struct key key = {2, slice_str("ann"), {0}};
    const struct slice value = slice_str("hello");

    show_request((struct wire_request){.id = 3,
                                       .ring_epoch = 2,
                                       .op = OP_PUT,
                                       .key = key,
                                       .value = value,
                                       .u.life.ttl_ms = 600000});
    show_response((struct wire_response){
        .id = 3,
        .ring_epoch = 2,
        .type = RESULT_WRITE,
        .u.write = {.version = EXAMPLE_VERSION, .replicas = 1, .expires_ms = EXAMPLE_EXPIRES_MS}});
    show_request((struct wire_request){.id = 4, .ring_epoch = 2, .op = OP_GET, .key = key});
    show_response((struct wire_response){
        .id = 4,
        .ring_epoch = 2,
        .type = RESULT_GET,
        .u.get = {true, value, EXAMPLE_VERSION, 1, EXAMPLE_EXPIRES_MS, 599000}});
}

static void readme_shows_a_scan_of_a_bucket(void **state)
{
    const struct wire_record record = {{2, slice_str("ann"), {0}},
                                       {.kind = STATE_LWW,
                                        .version = EXAMPLE_VERSION,
                                        .expires_ms = EXAMPLE_EXPIRES_MS,
                                        .value = slice_str("hello")}};

    show_request((struct wire_request){.id = 5,
                                       .ring_epoch = 2,
                                       .op = OP_SCAN,
                                       .key.bucket = 2,
                                       .u.scan = {.partition = 7, .n_partitions = 64}});
    show_response((struct wire_response){
        .id = 5, .ring_epoch = 2, .type = RESULT_SCAN, .u.scan = {&record, 1, {0}}});
}

static void readme_shows_an_order_and_its_answers(void **state)
{
    const struct bucket buckets[] = {{.id = 1, .name = slice_str("default")},
                                     {.id = 2, .name = slice_str("sessions"), .ttl_ms = 3600000}};
    const struct wire_bucket_request create = {
        .order = BUCKET_CREATE, .bucket = {.name = buckets[1].name, .ttl_ms = 3600000}};

    show_request((struct wire_request){.id = 2, .op = OP_BUCKET, .u.bucket = &create});
    show_response(
        (struct wire_response){.id = 2,
                               .ring_epoch = 2,
                               .type = RESULT_BUCKET,
                               .u.bucket = {.epoch = 2, .buckets = buckets, .n_buckets = 2}});
    show_response((struct wire_response){
        .id = 2,
        .ring_epoch = 1,
        .error = {.code = ERR_LEVEL_LOW, .text = slice_str(err_text(ERR_LEVEL_LOW))}});
}

static void readme_shows_the_end_of_a_ring(void **state)
{
    const struct bucket buckets[] = {{.id = 1, .name = slice_str("default")},
                                     {.id = 2, .name = slice_str("sessions"), .ttl_ms = 3600000}};
    const uint32_t ids[] = {1, 2}, dropped[] = {3, 4};
    struct wire_ring *with = sample_ring(LIMIT_PARTITIONS_MIN, 1, 1);
    size_t before;

    with->buckets = ids;
    assert_int_equal(send_ring(with), 0);
    before = out.len;
    with->level = LEVEL_BUCKETS;
    with->definitions = buckets;
    with->next_bucket = 5;
    with->dropped = (struct bucket_ids){dropped, 1};
    assert_int_equal(send_ring(with), 0);
    assert_in_readme("proto/README.md", out.data + before, out.len - before);
    sample_ring_free(with);
}

int main(void)
{
    static const struct CMUnitTest tests[] = {
        cmocka_unit_test(a_timed_put_has_one_time_within_its_limit),
        cmocka_unit_test(only_what_an_older_node_must_refuse_is_a_new_operation),
        cmocka_unit_test(a_scan_of_a_bucket_is_checked_like_any_scan),
        cmocka_unit_test(orders_need_a_valid_bucket),
        cmocka_unit_test(orders_of_a_later_version_are_unsupported),
        cmocka_unit_test(definitions_are_checked_and_bounded),
        cmocka_unit_test(a_status_counts_no_more_partitions_than_there_are),
        cmocka_unit_test(a_ring_without_definitions_keeps_its_bytes),
        cmocka_unit_test(buckets_are_found_by_their_exact_name),
        cmocka_unit_test(lists_of_a_ring_must_fit_together),
        cmocka_unit_test(what_a_later_version_adds_to_a_definition_is_carried_on),
        cmocka_unit_test(unsound_states_are_refused_in_every_message),
        cmocka_unit_test(a_floor_with_a_moment_above_its_clock_is_refused_in_every_message),
        cmocka_unit_test(a_timed_form_is_the_plain_one_with_a_moment_in_front),
        cmocka_unit_test(readme_shows_a_timed_put_and_its_get),
        cmocka_unit_test(readme_shows_a_scan_of_a_bucket),
        cmocka_unit_test(readme_shows_an_order_and_its_answers),
        cmocka_unit_test(readme_shows_the_end_of_a_ring),
    };

    return cmocka_run_group_tests_name("wire_bucket", tests, set_up, tear_down);
}
