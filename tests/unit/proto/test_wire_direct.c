/* The direct codecs: which messages take them, and that protobuf-c would have done the same. */
#include "tests/unit/test.h"

#include "tests/unit/proto/both_ways.h"
#include "tests/unit/proto/wire_sample.h"

#include <assert.h>

#define BYTES(text) slice_of(text, sizeof(text) - 1)
#define GET "\x52\x05\x0a\x03\x12\x01k"
#define MUTANTS 2000 /* of each sample */

static const uint8_t zeros[LIMIT_FRAME_BYTES];
static struct wire_request requests[SAMPLE_REQUESTS];
static struct wire_response responses[SAMPLE_RESPONSES];
static struct buf out;

static int set_up(void **state)
{
    sample_requests(requests);
    sample_responses(responses);
    return 0;
}

static int tear_down(void **state)
{
    buf_deinit(&out);
    return 0;
}

static struct buf *fresh(void)
{
    out.len = 0;
    return &out;
}

static struct slice body(void)
{
    return slice_from(buf_slice(&out), LIMIT_FRAME_HEADER_BYTES);
}

/* Whether the direct way takes the request, of which both ways must say the same. */
static bool is_taken(struct slice bytes)
{
    struct wire_request req;

    assert_true(request_ways_agree(bytes));
    return wire_direct_unpack_request(bytes, &req);
}

static bool is_about_a_key(const struct wire_response *res)
{
    return !res->error.code &&
           (res->type == RESULT_GET || res->type == RESULT_WRITE || res->type == RESULT_UPDATE);
}

/* An arena without a budget would fail the other way. */
static void requests_for_a_key_go_directly(void **state)
{
    for (size_t i = 0; i < SAMPLE_REQUESTS; i++) {
        bool is_direct = op_has_key(requests[i].op);
        struct arena none = {0};
        struct wire_request back;

        assert_int_equal(wire_direct_pack_request(&requests[i], fresh()),
                         is_direct ? 0 : WIRE_NOT_DIRECT);
        assert_true(request_packs_agree(&requests[i]));
        assert_int_equal(wire_request_pack(&requests[i], fresh()), 0);
        assert_true(request_ways_agree(body()));
        assert_int_equal(wire_request_unpack(body(), &none, &back), is_direct ? 0 : -ERR_NO_MEMORY);
    }
}

static void their_results_go_directly(void **state)
{
    for (size_t i = 0; i < SAMPLE_RESPONSES; i++) {
        bool is_direct = is_about_a_key(&responses[i]);
        struct arena none = {0};
        struct wire_response back;

        assert_int_equal(wire_direct_pack_response(&responses[i], fresh()),
                         is_direct ? 0 : WIRE_NOT_DIRECT);
        assert_true(response_packs_agree(&responses[i]));
        assert_int_equal(wire_response_pack(&responses[i], fresh()), 0);
        assert_true(response_ways_agree(body()));
        assert_int_equal(wire_response_unpack(body(), &none, &back),
                         is_direct ? 0 : -ERR_NO_MEMORY);
    }
}

static void a_refusal_for_a_rate_has_the_bytes_of_protobuf_c(void **state)
{
    struct buf general = {0};

    for (unsigned bits = 0; bits < 64; bits++) {
        struct wire_response res = {.id = 1ull << bits,
                                    .error = {.code = ERR_OVERLOADED,
                                              .text = slice_of(zeros, 1 + 5 * (size_t)bits),
                                              .retryable = true,
                                              .limit = UINT64_MAX >> bits,
                                              .actual = bits % 8 == 7,
                                              .retry_after_ms = 1u << bits / 2}};

        general.len = 0;
        assert_int_equal(wire_response_pack(&res, fresh()), 0);
        assert_int_equal(wire_general_pack_response(&res, &general), 0);
        assert_true(slice_equal(buf_slice(&out), buf_slice(&general)));
    }
    buf_deinit(&general);
}

/* Each field is absent or has its largest value. pack_refusal writes them by hand, so a new one
 * needs a bit here. */
static void any_error_has_the_bytes_of_protobuf_c(void **state)
{
    static const size_t text_lens[] = {0, 1, LIMIT_ERROR_TEXT_BYTES, LIMIT_ERROR_TEXT_BYTES + 1};
    struct buf general = {0};

    for (uint64_t n = 0; n < ARRAY_LEN(text_lens) << 10; n++) {
        struct wire_response res = {.id = n & 1 ? UINT64_MAX : 0,
                                    .ring_epoch = n & 2 ? UINT64_MAX : 0,
                                    .hlc = n & 4 ? UINT64_MAX : 0,
                                    .now = n & 8 ? UINT64_MAX : 0,
                                    .type = RESULT_GET,
                                    .error = {.code = INT32_MAX,
                                              .text = slice_of(zeros, text_lens[n >> 10]),
                                              .retryable = n & 16,
                                              .limit = n & 32 ? UINT64_MAX : 0,
                                              .actual = n & 64 ? UINT64_MAX : 0,
                                              .item = n & 128 ? UINT32_MAX : 0,
                                              .retry_after_ms = n & 256 ? UINT32_MAX : 0,
                                              .is_rolled_back = n & 512}};

        general.len = 0;
        assert_int_equal(wire_response_pack(&res, fresh()), 0);
        assert_int_equal(wire_general_pack_response(&res, &general), 0);
        assert_true(slice_equal(buf_slice(&out), buf_slice(&general)));
    }
    buf_deinit(&general);
}

static void fields_may_come_in_any_order(void **state)
{
    assert_true(is_taken(BYTES("\x52\x09\x10\x01\x0a\x05\x12\x01k\x08\x02\x10\x05\x08\x07")));
    assert_true(is_taken(BYTES("\x08\x01" GET "\x08\x02"))); /* the last id counts */
    assert_true(is_taken(BYTES("\x08\x00\x52\x07\x0a\x05\x12\x01k\x1a\x00"))); /* defaults */
    assert_true(is_taken(BYTES("\x10\xff\xff\xff\xff\x7f" GET)));              /* cut to 32 bits */
    assert_true(is_taken(BYTES("\x32\x00" GET))); /* a get ignores an attempt */
}

static void what_is_unusual_is_left_to_protobuf_c(void **state)
{
    assert_true(is_taken(BYTES(GET)));
    assert_false(is_taken((struct slice){0}));
    assert_false(is_taken(BYTES("\x08\x01")));         /* no operation */
    assert_false(is_taken(BYTES(GET GET)));            /* two */
    assert_false(is_taken(BYTES(GET "\x4a\x00")));     /* a ping replaces the get */
    assert_false(is_taken(BYTES(GET "\x38\x01")));     /* an unknown field */
    assert_false(is_taken(BYTES(GET "\x08\x81\x00"))); /* a needless byte */
    assert_false(is_taken(BYTES(GET "\x88\x00\x01"))); /* the same in a tag */
    assert_false(is_taken(BYTES(GET "\x08\x80\x80\x80\x80\x80\x80\x80\x80\x80\x02"))); /* 2^64 */
    assert_false(is_taken(BYTES("\x52\x0a\x0a\x03\x12\x01k\x0a\x03\x1a\x01s"))); /* half keys */
    assert_false(is_taken(BYTES("\x52\x00")));                                   /* no key */
    assert_false(is_taken(BYTES("\x32\x00\x5a\x05\x0a\x03\x12\x01k"))); /* a put's empty attempt */
}

static void an_unknown_kind_is_not_cut_to_a_known_one(void **state)
{
    struct slice kind = BYTES("\xc2\x01\x08\x0a\x03\x12\x01k\x18\x80\x02");
    struct slice condition = BYTES("\xc2\x01\x08\x0a\x03\x12\x01k\x30\x80\x02");
    struct wire_request req;
    struct arena arena;

    arena_init(&arena, WIRE_ARENA_BUDGET(0));
    assert_int_equal(wire_request_unpack(kind, &arena, &req), -ERR_UNSUPPORTED);
    assert_int_equal(wire_request_unpack(condition, &arena, &req), -ERR_UNSUPPORTED);
    arena_deinit(&arena);
}

static void numbers_of_every_length_agree(void **state)
{
    for (unsigned i = 0; i < 3 * 64; i++) {
        uint64_t power = 1ull << i / 3, n = i % 3 == 0 ? power : i % 3 == 1 ? power - 1 : -power;
        struct wire_request req = {.id = n,
                                   .deadline_ms = (uint32_t)n,
                                   .op = OP_UPDATE,
                                   .key = {(uint32_t)n, BYTES("k")},
                                   .u.update = {.kind = UPDATE_ADD, .amount = (int64_t)n}};

        assert_int_equal(wire_direct_pack_request(&req, fresh()), 0);
        assert_true(is_taken(body()));
        assert_true(request_packs_agree(&req));
        req.level = (enum wire_level)n;
        assert_true(request_packs_agree(&req));
    }
}

/* The value's length and those of the messages around it each gain a byte near a power of 128. */
static void values_of_every_length_agree(void **state)
{
    static const size_t edges[] = {128, 128 << 7, 128 << 14, LIMIT_VALUE_BYTES};
    struct wire_response res = {.id = 1, .type = RESULT_GET};

    for (size_t i = 0; i < ARRAY_LEN(edges); i++) {
        for (size_t len = edges[i] - (i < 2 ? 16 : 1); len <= edges[i] + 1; len++) {
            struct wire_request req = {
                .op = OP_PUT, .key.partition = BYTES("k"), .value = slice_of(zeros, len)};

            assert_int_equal(wire_direct_pack_request(&req, fresh()), 0);
            assert_int_equal(is_taken(body()), len <= LIMIT_VALUE_BYTES);
            res.u.get.value = req.value;
            assert_int_equal(wire_direct_pack_response(&res, fresh()), 0);
            assert_true(response_ways_agree(body()));
        }
    }
    res.u.get.value = slice_of(zeros, sizeof(zeros));
    assert_int_equal(wire_direct_pack_response(&res, fresh()), -ERR_FRAME_TOO_LARGE);
    assert_int_equal(out.len, 0);
}

/* Each mutant has an allocation of its own length, so that a sanitizer sees a read beyond it. */
static void compare_mutants(struct slice sample, bool (*agree)(struct slice))
{
    struct test_random random = {sample.len};

    assert(sample.len > 0);
    for (size_t i = 0; i < MUTANTS; i++) {
        size_t len = 1 + (i < sample.len ? i : sample.len - 1);
        uint8_t *bytes = malloc(len);

        assert_non_null(bytes);
        memcpy(bytes, sample.data, len);
        for (size_t k = 0; i >= sample.len && k <= i % 3; k++)
            bytes[test_random_u64(&random) % len] ^= (uint8_t)(1u << test_random_u64(&random) % 8);
        if (!agree(slice_of(bytes, len)))
            fail_msg("mutant %zu of a sample of %zu bytes", i, sample.len);
        free(bytes);
    }
}

static void cut_and_changed_messages_agree(void **state)
{
    for (size_t i = 0; i < SAMPLE_REQUESTS; i++)
        if (wire_direct_pack_request(&requests[i], fresh()) == 0)
            compare_mutants(body(), request_ways_agree);
    for (size_t i = 0; i < SAMPLE_RESPONSES; i++)
        if (wire_direct_pack_response(&responses[i], fresh()) == 0)
            compare_mutants(body(), response_ways_agree);
}

int main(void)
{
    static const struct CMUnitTest tests[] = {
        cmocka_unit_test(requests_for_a_key_go_directly),
        cmocka_unit_test(their_results_go_directly),
        cmocka_unit_test(a_refusal_for_a_rate_has_the_bytes_of_protobuf_c),
        cmocka_unit_test(any_error_has_the_bytes_of_protobuf_c),
        cmocka_unit_test(fields_may_come_in_any_order),
        cmocka_unit_test(what_is_unusual_is_left_to_protobuf_c),
        cmocka_unit_test(an_unknown_kind_is_not_cut_to_a_known_one),
        cmocka_unit_test(numbers_of_every_length_agree),
        cmocka_unit_test(values_of_every_length_agree),
        cmocka_unit_test(cut_and_changed_messages_agree),
    };
    return cmocka_run_group_tests_name("wire_direct", tests, set_up, tear_down);
}
