/* test_cell: a cell's bytes on disk, and what it makes of its records. */
#include "tests/unit/test.h"

#include "storage/cell.h"
#include "storage/merge.h"

#define BUCKET bucket_id(SCHEME_RANGE, 5)

static const struct cell sample = {.digest = 1,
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
    uint8_t key[STORE_CURSOR_BYTES_MAX], bytes[CELL_ENCODED_BYTES];
    struct slice low = store_bound_encode(3, BUCKET, 9, slice_str("g"), key);
    struct cell got;

    cell_encode(&sample, low, bytes);
    assert_int_equal(bytes_get_le(bytes, 4), 1);
    for (size_t i = 1; i <= 10; i++)
        assert_int_equal(bytes_get_le(bytes + 8 * i, 8), i);
    assert_int_equal(cell_decode(slice_of(bytes, sizeof(bytes)), low, &got), 0);
    assert_memory_equal(&got, &sample, sizeof(got));
}

static void every_flipped_bit_of_cell_or_key_is_noticed(void **state)
{
    uint8_t bytes[CELL_ENCODED_BYTES + STORE_CURSOR_BYTES_MAX];
    struct slice low = store_bound_encode(3, BUCKET, 9, slice_str("g"), bytes + CELL_ENCODED_BYTES);
    struct cell got;

    cell_encode(&sample, low, bytes);
    for (size_t bit = 0; bit < 8 * (CELL_ENCODED_BYTES + low.len); bit++) {
        bytes[bit / 8] ^= (uint8_t)(1u << bit % 8);
        assert_int_equal(cell_decode(slice_of(bytes, CELL_ENCODED_BYTES), low, &got), -ERR_CORRUPT);
        bytes[bit / 8] ^= (uint8_t)(1u << bit % 8);
    }
    for (size_t len = 0; len < CELL_ENCODED_BYTES; len++)
        assert_int_equal(cell_decode(slice_of(bytes, len), low, &got), -ERR_CORRUPT);
}

static void a_cell_follows_its_records(void **state)
{
    const struct key a = {.bucket = BUCKET, .partition = slice_str("a")},
                     b = {.bucket = BUCKET, .partition = slice_str("b")};
    const struct state none = {0},
                       value = {.kind = STATE_LWW, .version = {5, 1}, .value = slice_str("v")},
                       gone = {.kind = STATE_LWW, .version = {6, 1}, .deleted = true};
    struct cell both = {0}, left = {0}, right = {0};

    cell_change(&both, &a, &none, &value);
    cell_change(&both, &b, &none, &value);
    assert_false(cell_may_be_forgotten(&both, (struct purge_floor){9, 9}));
    cell_change(&both, &b, &value, &gone);
    assert_true(cell_may_be_forgotten(&both, (struct purge_floor){9, 9}));
    assert_int_equal(both.digest, merge_digest(&a, &value) ^ merge_digest(&b, &gone));
    cell_change(&left, &a, &none, &value);
    cell_change(&right, &b, &none, &gone);
    assert_false(cell_agrees(&both, &left));
    cell_join(&left, &right);
    assert_true(cell_agrees(&both, &left));
}

static void one_record_is_never_too_much(void **state)
{
    struct cell c = {.info = {.n_records = 1, .n_bytes = CELL_BYTES_MAX + 1}};

    assert_false(cell_exceeds(&c, CELL_RECORDS_MAX, 8));
    c.info.n_records = 2;
    assert_true(cell_exceeds(&c, CELL_RECORDS_MAX, 8));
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
