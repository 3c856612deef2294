/* The rule of derived keys, which other clients follow. The vectors are those of
 * docs/reference/partitions.md, and come from tests/e2e/common/murmur3.py. */
#include "proto/spread_key.h"
#include "tests/unit/test.h"

#include <stdio.h>

static void sort_keys_lead_to_the_keys_of_the_manual(void **state)
{
    static const struct {
        const char *key, *sort;
        uint32_t n;
        const char *derived;
    } vectors[] = {{"wall:ada", "10:00", 16, "wall:ada:~00of16"},
                   {"wall:ada", "10:01", 16, "wall:ada:~09of16"},
                   {"eu", "a", 2, "eu:~01of2"},
                   {"k", "2026-12-29T10:00:00Z ada", 100, "k:~29of100"}};
    uint8_t out[LIMIT_KEY_BYTES];

    for (size_t i = 0; i < sizeof(vectors) / sizeof(vectors[0]); i++) {
        uint32_t n = vectors[i].n, index = spread_key_index(slice_str(vectors[i].sort), n);
        struct slice derived = spread_key_derive(slice_str(vectors[i].key), index, n, out);

        assert_int_equal(derived.len, strlen(vectors[i].derived));
        assert_memory_equal(derived.data, vectors[i].derived, derived.len);
    }
}

static void every_suffix_names_its_index_and_number(void **state)
{
    uint8_t out[LIMIT_KEY_BYTES];
    char wanted[32];

    for (uint32_t n = SPREAD_KEYS_MIN; n <= SPREAD_KEYS_MAX; n++) {
        for (uint32_t i = 0; i < n; i++) {
            snprintf(wanted, sizeof(wanted), "k:~%02uof%u", i, n);
            assert_true(
                slice_equal(spread_key_derive(slice_str("k"), i, n, out), slice_str(wanted)));
        }
    }
}

static void sort_keys_that_count_up_spread_evenly(void **state)
{
    uint32_t counts[16] = {0};
    char sort[16];

    for (unsigned i = 0; i < 16000; i++) {
        snprintf(sort, sizeof(sort), "%08u", i * 16);
        counts[spread_key_index(slice_str(sort), 16)]++;
    }
    for (size_t i = 0; i < 16; i++)
        assert_in_range(counts[i], 880, 1120);
}

static void only_a_whole_suffix_makes_a_key_derived(void **state)
{
    static const char *const others[] = {"",         "k",        ":~00of2",    "k:~02of2",
                                         "k:~0of16", "k:~00of1", "k:~00of101", "k:~00of2 "};

    assert_true(spread_key_is_derived(slice_str("k:~01of2")));
    assert_true(spread_key_is_derived(slice_str("k:~99of100")));
    for (size_t i = 0; i < sizeof(others) / sizeof(others[0]); i++)
        assert_false(spread_key_is_derived(slice_str(others[i])));
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(sort_keys_lead_to_the_keys_of_the_manual),
        cmocka_unit_test(every_suffix_names_its_index_and_number),
        cmocka_unit_test(sort_keys_that_count_up_spread_evenly),
        cmocka_unit_test(only_a_whole_suffix_makes_a_key_derived),
    };

    return cmocka_run_group_tests_name("spread_key", tests, NULL, NULL);
}
