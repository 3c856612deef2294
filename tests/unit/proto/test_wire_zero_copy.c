/* Frames with a gap: filled, they are the bytes of the usual packers. */
#include "tests/unit/test.h"

#include "proto/wire/wire_zero_copy.h"

/* Around each size at which a length needs another byte, also that of the result. */
static const size_t lens[] = {0,     1,     100,     127,     128,     16360,
                              16383, 16384, 2097130, 2097151, 2097152, LIMIT_VALUE_BYTES};
static uint8_t bytes[LIMIT_VALUE_BYTES] = "a value";

/* Both buffers begin with an earlier frame's bytes. */
static void begin(struct buf *whole, struct buf *around)
{
    *whole = *around = (struct buf){0};
    assert_int_equal(buf_append(whole, "earlier", 7), 0);
    assert_int_equal(buf_append(around, "earlier", 7), 0);
}

static void assert_same(struct buf *whole, struct buf *around, struct wire_gap gap, size_t len)
{
    assert_int_equal(gap.bytes.len, len);
    assert_int_equal(around->len + len, whole->len);
    assert_true(slice_equal(slice_of(whole->data, gap.at), slice_of(around->data, gap.at)));
    assert_true(slice_equal(slice_of(whole->data + gap.at, len), gap.bytes));
    assert_true(slice_equal(slice_from(buf_slice(whole), gap.at + len),
                            slice_from(buf_slice(around), gap.at)));
    buf_deinit(whole);
    buf_deinit(around);
}

static void assert_response(const struct wire_response *res, size_t gap_len)
{
    struct buf whole, around;
    struct wire_gap gap;

    begin(&whole, &around);
    assert_int_equal(wire_response_pack(res, &whole), 0);
    assert_int_equal(wire_response_pack_gap(res, &around, &gap), 0);
    assert_same(&whole, &around, gap, gap_len);
}

static void assert_peer(const struct wire_peer *msg, size_t gap_len)
{
    struct buf whole, around;
    struct wire_gap gap;

    begin(&whole, &around);
    assert_int_equal(wire_peer_pack(msg, &whole), 0);
    assert_int_equal(wire_peer_pack_gap(msg, &around, &gap), 0);
    assert_same(&whole, &around, gap, gap_len);
}

static void the_value_of_a_get_is_left_out(void **state)
{
    /* 0x52 is the tag of the result: it must not be found inside a number */
    static const uint64_t numbers[] = {0, 0x52, 0x5252525252525252, UINT64_MAX};

    for (size_t i = 0; i < ARRAY_LEN(lens); i++)
        for (size_t k = 0; k < ARRAY_LEN(numbers); k++) {
            uint64_t n = numbers[k];
            struct wire_response res = {.id = n, .ring_epoch = n, .hlc = n, .now = n};

            res.type = RESULT_GET;
            res.u.get = (struct wire_get_result){.found = true,
                                                 .value = slice_of(bytes, lens[i]),
                                                 .version = {n, n},
                                                 .replicas = (uint32_t)n,
                                                 .expires_ms = n,
                                                 .ttl_ms = n};
            assert_response(&res, lens[i]);
        }
}

static void other_responses_are_whole(void **state)
{
    struct wire_response res = {.id = 1, .type = RESULT_UPDATE};

    res.u.update.value = slice_of(bytes, 100);
    assert_response(&res, 0);
    res.type = RESULT_GET;
    res.u.get = (struct wire_get_result){.found = true, .value = slice_of(bytes, 100)};
    res.error.code = ERR_OVERLOADED;
    assert_response(&res, 0);
}

static void the_value_for_a_peer_is_left_out(void **state)
{
    for (size_t i = 0; i < ARRAY_LEN(lens); i++) {
        struct state s = {.kind = i % 2 ? STATE_LWW : STATE_STRONG,
                          .version = {1, 2},
                          .expires_ms = i % 3,
                          .value = slice_of(bytes, lens[i])};
        struct wire_peer put = {.type = PEER_PUT, .id = 1};
        struct wire_peer got = {.type = PEER_GET_REPLY, .id = 2};

        put.u.put.key = (struct key){.bucket = BUCKET_DEFAULT, .partition = slice_str("key")};
        put.u.put.state = got.u.get_reply.state = s;
        assert_peer(&put, lens[i]);
        got.u.get_reply.found = FOUND_STATE;
        assert_peer(&got, lens[i]);
        got.u.get_reply.found = FOUND_BRIEF;
        assert_peer(&got, 0);
    }
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(the_value_of_a_get_is_left_out),
        cmocka_unit_test(other_responses_are_whole),
        cmocka_unit_test(the_value_for_a_peer_is_left_out),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
