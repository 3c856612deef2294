/* test_key_filter: the filter passes every key that was added, and few others. */
#include "storage/key_filter.h"
#include "tests/unit/test.h"

#define N_KEYS 10000u

static uint64_t hash_of(uint32_t i)
{
    return store_key_hash(slice_of(&i, sizeof(i)));
}

/* Returns how many of N_KEYS absent keys pass. */
static unsigned fill_and_count(uint32_t bytes)
{
    struct key_filter f;
    unsigned n = 0;

    assert_true(key_filter_init(&f, bytes));
    for (uint32_t i = 0; i < N_KEYS; i++)
        key_filter_add(&f, hash_of(i));
    for (uint32_t i = 0; i < N_KEYS; i++) {
        assert_true(key_filter_may_have(&f, hash_of(i)));
        n += key_filter_may_have(&f, hash_of(N_KEYS + i));
    }
    key_filter_deinit(&f);
    return n;
}

static void few_absent_keys_pass(void **state)
{
    assert_in_range(fill_and_count(N_KEYS * 14 / 8), 0, N_KEYS / 80);
    assert_in_range(fill_and_count(N_KEYS * 4 / 8), 0, N_KEYS / 5);
}

static void a_filter_that_is_too_small_passes_all(void **state)
{
    assert_int_equal(fill_and_count(0), N_KEYS);
}

static void a_zeroed_filter_passes_none(void **state)
{
    assert_false(key_filter_may_have(&(struct key_filter){0}, hash_of(0)));
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(few_absent_keys_pass),
        cmocka_unit_test(a_filter_that_is_too_small_passes_all),
        cmocka_unit_test(a_zeroed_filter_passes_none),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
