/* test_chunk_summary: a chunk's bytes on disk, and what it makes of its records. */
#include "tests/unit/test.h"

#include "storage/chunk_summary.h"
#include "storage/merge.h"

#define BUCKET bucket_id(SCHEME_RANGE, 5)

static const struct chunk_summary sample = {.digest = 1,
                                            .info = {.n_records = 2,
                                                     .n_tombstones = 3,
                                                     .n_bytes = 4,
                                                     .max_version = {5, 6},
                                                     .n_expiring = 7,
                                                     .first_end_ms = 8,
                                                     .due_ms = 9},
                                            .n_unseen = 10};

static void a_cell_has_this_layout_and_comes_back(void **state)
{
    uint8_t key[STORE_CURSOR_BYTES_MAX], bytes[CHUNK_ENCODED_BYTES];
    struct slice low = store_bound_encode(3, BUCKET, 9, slice_str("g"), key);
    struct chunk_summary got;

    chunk_encode(&sample, low, bytes);
    assert_int_equal(bytes_get_le(bytes, 4), 1);
    for (size_t i = 1; i <= 10; i++)
        assert_int_equal(bytes_get_le(bytes + 8 * i, 8), i);
    assert_int_equal(chunk_decode(slice_of(bytes, sizeof(bytes)), low, &got), 0);
    assert_memory_equal(&got, &sample, sizeof(got));
}

static void every_flipped_bit_of_cell_or_key_is_noticed(void **state)
{
    uint8_t bytes[CHUNK_ENCODED_BYTES + STORE_CURSOR_BYTES_MAX];
    struct slice low =
        store_bound_encode(3, BUCKET, 9, slice_str("g"), bytes + CHUNK_ENCODED_BYTES);
    struct chunk_summary got;

    chunk_encode(&sample, low, bytes);
    for (size_t bit = 0; bit < 8 * (CHUNK_ENCODED_BYTES + low.len); bit++) {
        bytes[bit / 8] ^= (uint8_t)(1u << bit % 8);
        assert_int_equal(chunk_decode(slice_of(bytes, CHUNK_ENCODED_BYTES), low, &got),
                         -ERR_CORRUPT);
        bytes[bit / 8] ^= (uint8_t)(1u << bit % 8);
    }
    for (size_t len = 0; len < CHUNK_ENCODED_BYTES; len++)
        assert_int_equal(chunk_decode(slice_of(bytes, len), low, &got), -ERR_CORRUPT);
}

static void a_cell_follows_its_records(void **state)
{
    const struct key a = {.bucket = BUCKET, .partition = slice_str("a")},
                     b = {.bucket = BUCKET, .partition = slice_str("b")};
    const struct state none = {0},
                       value = {.kind = STATE_LWW, .version = {5, 1}, .value = slice_str("v")},
                       gone = {.kind = STATE_LWW, .version = {6, 1}, .deleted = true};
    struct chunk_summary both = {0}, left = {0}, right = {0};

    chunk_change(&both, &a, &none, &value);
    chunk_change(&both, &b, &none, &value);
    assert_false(chunk_may_be_forgotten(&both, (struct purge_floor){9, 9}));
    chunk_change(&both, &b, &value, &gone);
    assert_true(chunk_may_be_forgotten(&both, (struct purge_floor){9, 9}));
    assert_int_equal(both.digest, merge_digest(&a, &value) ^ merge_digest(&b, &gone));
    chunk_change(&left, &a, &none, &value);
    chunk_change(&right, &b, &none, &gone);
    assert_false(chunk_agrees(&both, &left));
    chunk_join(&left, &right);
    assert_true(chunk_agrees(&both, &left));
}

static void one_record_is_never_too_much(void **state)
{
    struct chunk_summary c = {.info = {.n_records = 1, .n_bytes = CHUNK_BYTES_MAX + 1}};

    assert_false(chunk_exceeds(&c, CHUNK_RECORDS_MAX, 8));
    c.info.n_records = 2;
    assert_true(chunk_exceeds(&c, CHUNK_RECORDS_MAX, 8));
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(a_cell_has_this_layout_and_comes_back),
        cmocka_unit_test(every_flipped_bit_of_cell_or_key_is_noticed),
        cmocka_unit_test(a_cell_follows_its_records),
        cmocka_unit_test(one_record_is_never_too_much),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
