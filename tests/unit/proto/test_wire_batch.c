/* Batch frames: their messages arrive as they would in frames of their own. */
#include "tests/unit/test.h"

#include "tests/unit/proto/batch_ways.h"
#include "tests/unit/proto/wire_sample.h"
#include <stdlib.h>

#define N (WIRE_BATCH_MAX + 1)

static struct wire_peer sent[N], got[N];
static struct buf out;

static void fill(enum wire_peer_type type)
{
    for (uint32_t i = 0; i < N; i++)
        sent[i] = sample_plain_peer(type, i);
}

/* Packs the first n into `out`. */
static size_t pack(size_t n)
{
    const struct wire_peer *list[N];

    for (size_t i = 0; i < n; i++)
        list[i] = &sent[i];
    out.len = 0;
    return wire_batch_pack(list, n, &out);
}

static struct slice body(void)
{
    return slice_from(buf_slice(&out), LIMIT_FRAME_HEADER_BYTES);
}

static void assert_arrive(size_t n)
{
    size_t used;

    memset(got, 1, sizeof(got));
    assert_int_equal(wire_peer_unpack_run(buf_slice(&out), got, N, &used), n);
    assert_int_equal(used, out.len);
    for (size_t i = 0; i < n; i++)
        assert_true(arrives_alone_as(&sent[i], &got[i]));
}

static void plain_messages_arrive_unchanged(void **state)
{
    for (size_t t = 0; t < ARRAY_LEN(sample_plain_types); t++) {
        fill(sample_plain_types[t]);
        assert_int_equal(pack(1), 0);
        assert_int_equal(out.len, 0);
        for (size_t n = 2; n <= WIRE_BATCH_MAX; n++) {
            assert_int_equal(pack(n), n);
            assert_arrive(n);
        }
        assert_int_equal(pack(N), WIRE_BATCH_MAX);
    }
}

static void make_strong(struct state *state, uint32_t i)
{
    static const uint8_t head[STATE_INTENT_BYTES] = {1, 2, 3};

    state->kind = STATE_STRONG;
    state->version.actor = state->version.hlc + i;
    state->origin = (struct version){state->version.hlc - i, state->version.actor};
    state->request_id = 0x0a0b0c0d0e0f1000 + i;
    state->intent = i % 4 == 3;
    state->type = i % 4 == 0 ? TYPE_SET : TYPE_STRING;
    if (state->intent)
        state->value = slice_of(head, sizeof(head));
}

static void the_messages_of_leaders_and_transactions_are_plain_too(void **state)
{
    for (size_t t = 0; t < ARRAY_LEN(sample_plain_types); t++) {
        fill(sample_plain_types[t]);
        for (uint32_t i = 0; i < N; i++) {
            struct wire_peer *msg = &sent[i];

            if (msg->type == PEER_GET) {
                msg->u.get.validates = i % 3;
                msg->u.get.cleans = i % 5;
            }
            if (msg->type == PEER_GET_REPLY && msg->u.get_reply.found != FOUND_ABSENT && i % 5)
                make_strong(&msg->u.get_reply.state, i);
            if (msg->type != PEER_PUT || i % 5 == 0)
                continue;
            make_strong(&msg->u.put.state, i);
            msg->u.put.first_hand = false;
            msg->u.put.needed = i % 3;
        }
        assert_int_equal(pack(N), WIRE_BATCH_MAX);
        assert_arrive(WIRE_BATCH_MAX);
        for (size_t len = 0; len < body().len; len++)
            assert_int_equal(wire_batch_unpack(slice_of(body().data, len), got, N), 0);
    }
}

static void all_arrive_with_the_time_of_the_last(void **state)
{
    fill(PEER_PUT);
    sent[2].hlc++;
    assert_int_equal(pack(3), 3);
    sent[0].hlc = sent[1].hlc = sent[2].hlc;
    assert_arrive(3);
}

#define ASSERT_ENDS_BATCH(type, change)                                                            \
    do {                                                                                           \
        fill(type);                                                                                \
        sent[3].change;                                                                            \
        assert_int_equal(pack(6), 3);                                                              \
        assert_arrive(3);                                                                          \
    } while (0)

static void an_unusual_message_ends_the_batch(void **state)
{
    for (size_t t = 0; t < ARRAY_LEN(sample_plain_types); t++) {
        ASSERT_ENDS_BATCH(sample_plain_types[t], hlc--);
        ASSERT_ENDS_BATCH(sample_plain_types[t], ring_epoch++);
        ASSERT_ENDS_BATCH(sample_plain_types[t], term = 1);
        ASSERT_ENDS_BATCH(sample_plain_types[t], error = ERR_OVERLOADED);
        ASSERT_ENDS_BATCH(sample_plain_types[t], type = PEER_LEAD);
    }
    ASSERT_ENDS_BATCH(PEER_PUT, u.put.first_hand = false);
    ASSERT_ENDS_BATCH(PEER_PUT, u.put.source = 1);
    ASSERT_ENDS_BATCH(PEER_PUT, u.put.needed = true);
    ASSERT_ENDS_BATCH(PEER_PUT, u.put.state.kind = STATE_STRONG);
    ASSERT_ENDS_BATCH(PEER_PUT, u.put.state.hollow = true);
    ASSERT_ENDS_BATCH(PEER_PUT, u.put.state.intent = true);
    ASSERT_ENDS_BATCH(PEER_PUT, u.put.state.type = TYPE_SET);
    ASSERT_ENDS_BATCH(PEER_GET_REPLY, u.get_reply.found = FOUND_STATE);
    ASSERT_ENDS_BATCH(PEER_GET_REPLY, u.get_reply.meets_barrier = true);
    ASSERT_ENDS_BATCH(PEER_GET_REPLY, u.get_reply.floor.hlc = 1);
    ASSERT_ENDS_BATCH(PEER_GET_REPLY, u.get_reply.state.hollow = true);
    ASSERT_ENDS_BATCH(PEER_PUT_REPLY, u.put_reply.meets_barrier = true);
    ASSERT_ENDS_BATCH(PEER_PUT_REPLY, u.put_reply.missing_bytes = 1);
}

static void a_batch_fills_its_frame_and_no_more(void **state)
{
    static const uint8_t value[WIRE_BATCH_BYTES_MAX];

    fill(PEER_PUT);
    sent[3].u.put.state.value.len = 0;
    assert_int_equal(pack(4), 4);
    sent[3].u.put.state.value = slice_of(value, WIRE_BATCH_BYTES_MAX - body().len);
    assert_int_equal(pack(5), 4);
    assert_arrive(4);
    sent[3].u.put.state.value.len++;
    assert_int_equal(pack(5), 3);
}

static void a_run_takes_a_batch_whole_or_leaves_it(void **state)
{
    struct buf in = {0};
    size_t used, first;

    fill(PEER_GET);
    assert_int_equal(wire_peer_pack(&sent[9], &in), 0);
    first = in.len;
    assert_int_equal(pack(4), 4);
    assert_int_equal(buf_append_slice(&in, buf_slice(&out)), 0);
    assert_int_equal(wire_peer_unpack_run(buf_slice(&in), got, 4, &used), 1);
    assert_int_equal(used, first);
    assert_int_equal(wire_peer_unpack_run(slice_of(in.data, in.len - 1), got, 5, &used), 1);
    assert_int_equal(wire_peer_unpack_run(buf_slice(&in), got, 5, &used), 5);
    assert_true(arrives_alone_as(&sent[9], &got[0]) && arrives_alone_as(&sent[3], &got[4]));
    buf_deinit(&in);
}

/* Otherwise a link would skip a malformed one as a message of a later version. */
static void a_batch_is_no_single_message(void **state)
{
    fill(PEER_GET);
    assert_int_equal(pack(2), 2);
    assert_int_equal(wire_peer_unpack(body(), NULL, got), -ERR_BAD_REQUEST);
}

static void a_cut_or_extended_batch_is_refused(void **state)
{
    for (size_t t = 0; t < ARRAY_LEN(sample_plain_types); t++) {
        fill(sample_plain_types[t]);
        assert_int_equal(pack(4), 4);
        size_t whole = body().len;

        assert_int_equal(buf_append(&out, "", 1), 0);
        for (size_t len = 1; len <= whole + 1; len++) {
            uint8_t *copy = memcpy(malloc(len), body().data, len); /* ASan sees a read behind it */

            assert_int_equal(wire_batch_unpack(slice_of(copy, len), got, N), len == whole ? 4 : 0);
            free(copy);
        }
    }
}

static void a_changed_byte_is_refused_or_gives_valid_messages(void **state)
{
    for (size_t t = 0; t < ARRAY_LEN(sample_plain_types); t++) {
        fill(sample_plain_types[t]);
        assert_int_equal(pack(4), 4);
        size_t len = body().len;
        uint8_t *copy = memcpy(malloc(len), body().data, len);

        for (size_t at = 0; at < len; at++)
            for (unsigned i = 0; i <= UINT8_MAX; i++) {
                copy[at]++;
                assert_true(batch_ways_agree(slice_of(copy, len)));
            }
        free(copy);
    }
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(plain_messages_arrive_unchanged),
        cmocka_unit_test(the_messages_of_leaders_and_transactions_are_plain_too),
        cmocka_unit_test(all_arrive_with_the_time_of_the_last),
        cmocka_unit_test(an_unusual_message_ends_the_batch),
        cmocka_unit_test(a_batch_fills_its_frame_and_no_more),
        cmocka_unit_test(a_run_takes_a_batch_whole_or_leaves_it),
        cmocka_unit_test(a_batch_is_no_single_message),
        cmocka_unit_test(a_cut_or_extended_batch_is_refused),
        cmocka_unit_test(a_changed_byte_is_refused_or_gives_valid_messages),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
