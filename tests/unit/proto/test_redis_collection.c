/* The text of hashes and sets. */
#include "proto/base/err.h"
#include "proto/redis_collection.h"
#include "tests/unit/test.h"

static void only_the_canonical_form_is_sound(void **state)
{
    static const char *const bad_sets[] = {
        "",    "1:a",  "1:a;",     "2:a,",     "01:a,",   "00:,",  ":,",
        "1a,", "-1:,", "1:b,1:a,", "1:a,1:a,", "1:a,0:,", "1:a,x", "18446744073709551617:a,"};

    assert_true(collection_is_sound(slice_str("0:,1:a,2:a,,1:\xff,"), false));
    assert_true(collection_is_sound(slice_str("1:a,1:z,1:b,0:,"), true));
    assert_false(collection_is_sound(slice_str("1:a,1:z,1:b,"), true));
    for (size_t i = 0; i < ARRAY_LEN(bad_sets); i++)
        if (collection_is_sound(slice_str(bad_sets[i]), false))
            fail_msg("%s", bad_sets[i]);
}

static void building_sorts_and_the_last_value_wins(void **state)
{
    struct collection_entry entries[] = {{slice_str("name"), slice_str("x")},
                                         {slice_str("age"), slice_str("0123456789")},
                                         {slice_str("name"), slice_str("ada")}};
    struct buf text = {0};

    assert_int_equal(collection_build(entries, 3, true, &text), 0);
    assert_true(slice_equal(buf_slice(&text), slice_str("3:age,10:0123456789,4:name,3:ada,")));
    buf_deinit(&text);
}

static void the_limit_counts_the_whole_text(void **state)
{
    static uint8_t bytes[LIMIT_COLLECTION_BYTES + 1];
    struct collection_entry entry = {slice_of(bytes, LIMIT_COLLECTION_BYTES - strlen("1048567:,"))};
    struct buf text = {0};

    assert_int_equal(collection_build(&entry, 1, false, &text), 0);
    assert_true(collection_is_sound(buf_slice(&text), false));
    assert_int_equal(buf_append_slice(&text, slice_str("1:a,")), 0);
    assert_false(collection_is_sound(buf_slice(&text), false));
    entry.name.len++;
    assert_int_equal(collection_build(&entry, 1, false, &text), -ERR_VALUE_TOO_LARGE);
    buf_deinit(&text);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(only_the_canonical_form_is_sound),
        cmocka_unit_test(building_sorts_and_the_last_value_wins),
        cmocka_unit_test(the_limit_counts_the_whole_text),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
