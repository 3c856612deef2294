/* test_bucket_definition: names of buckets, and sets of ids against a bit mask. */
#include "proto/bucket_definition.h"
#include "tests/unit/test.h"

/* Every set of this many consecutive ids is tried. */
#define N_IDS 8u

static void names_are_letters_digits_and_three_marks(void **state)
{
    static const char first[] = "abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ0123456789";
    uint8_t name[LIMIT_NAME_BYTES + 1];

    for (int c = 0; c < 256; c++) {
        bool may_begin = c && strchr(first, c);

        name[0] = name[2] = (uint8_t)c;
        name[1] = 'a';
        assert_int_equal(bucket_name_is_valid(slice_of(name, 1)), may_begin);
        assert_int_equal(bucket_name_is_valid(slice_of(name + 1, 2)),
                         may_begin || c == '-' || c == '_' || c == '.');
    }
    memset(name, 'a', sizeof(name));
    for (size_t len = 0; len <= sizeof(name); len++)
        assert_int_equal(bucket_name_is_valid(slice_of(name, len)), len >= 1 && len <= 64);
}

/* Bit i of the mask stands for the id base + i. */
static struct bucket_ids ids_of(unsigned mask, uint32_t base, uint32_t out[N_IDS])
{
    size_t n = 0;

    for (uint32_t i = 0; i < N_IDS; i++) {
        if (!(mask >> i & 1))
            continue;
        if (i == 0 || !(mask >> (i - 1) & 1))
            out[2 * n++] = base + i;
        out[2 * n - 1] = base + i;
    }
    return (struct bucket_ids){out, n};
}

static void check_set(unsigned mask, uint32_t base)
{
    uint32_t ranges[N_IDS], other[N_IDS], added[N_IDS + 2];
    struct bucket_ids ids = ids_of(mask, base, ranges), got, want;

    assert_int_equal(bucket_ids_count(ids), __builtin_popcount(mask));
    for (unsigned part = 0; part < 1u << N_IDS; part++)
        assert_int_equal(bucket_ids_cover(ids, ids_of(part, base, other)), (part & ~mask) == 0);
    for (uint32_t i = 0; i < N_IDS; i++) {
        assert_int_equal(bucket_ids_have(ids, base + i), mask >> i & 1);
        if (mask >> i & 1)
            continue;
        got = bucket_ids_add(ids, base + i, added);
        want = ids_of(mask | 1u << i, base, other);
        assert_int_equal(got.n, want.n);
        assert_memory_equal(got.ranges, want.ranges, 2 * want.n * sizeof(uint32_t));
    }
}

static void every_small_set_agrees_with_its_mask(void **state)
{
    for (unsigned mask = 0; mask < 1u << N_IDS; mask++) {
        check_set(mask, 2);
        check_set(mask, UINT32_MAX - (N_IDS - 1));
    }
}

static void the_count_of_all_ids_does_not_wrap(void **state)
{
    const uint32_t all[] = {0, UINT32_MAX};

    assert_int_equal(bucket_ids_count((struct bucket_ids){all, 1}), 1ull << 32);
}

int main(void)
{
    static const struct CMUnitTest tests[] = {
        cmocka_unit_test(names_are_letters_digits_and_three_marks),
        cmocka_unit_test(every_small_set_agrees_with_its_mask),
        cmocka_unit_test(the_count_of_all_ids_does_not_wrap),
    };

    return cmocka_run_group_tests_name("bucket_definition", tests, NULL, NULL);
}
