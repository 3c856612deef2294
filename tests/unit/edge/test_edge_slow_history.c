/* The shelf of slow requests: what it keeps, and in which order it gives it. */
#include "tests/unit/test.h"

#include "proto/base/err.h"
#include "server/edge/process/slow_history.h"

#define N_ADDED (SLOW_HISTORY_MAX + 500u)

static struct slow_history shelf;
static struct arena arena;
static const struct wire_slow *list;
static size_t n;

/* Entry i has the time i, the key "ki", and bucket 1 or 2 in turn. */
static int fill(void **state)
{
    slow_history_init(&shelf);
    arena_init(&arena, 1u << 20);
    for (uint32_t i = 1; i <= N_ADDED; i++) {
        char key[16];

        snprintf(key, sizeof(key), "k%u", i);
        slow_history_add(
            &shelf, &(struct wire_slow){.at_ms = i, .bucket = 1 + i % 2, .key = slice_str(key)});
    }
    return 0;
}

static int empty(void **state)
{
    slow_history_deinit(&shelf);
    arena_deinit(&arena);
    return 0;
}

static void the_newest_are_kept_and_come_first(void **state)
{
    assert_int_equal(slow_history_read(&shelf, 0, SIZE_MAX, &arena, &list, &n), 0);
    assert_int_equal(n, SLOW_HISTORY_MAX);
    for (size_t i = 0; i < n; i++)
        assert_int_equal(list[i].at_ms, N_ADDED - i);
}

static void the_limit_counts_the_entries_of_the_bucket(void **state)
{
    assert_int_equal(slow_history_read(&shelf, 2, 3, &arena, &list, &n), 0);
    assert_int_equal(n, 3);
    assert_int_equal(list[2].at_ms, N_ADDED - 5);
}

static void what_was_read_outlives_its_entry(void **state)
{
    assert_int_equal(slow_history_read(&shelf, 0, 1, &arena, &list, &n), 0);
    for (uint32_t i = 0; i < SLOW_HISTORY_MAX; i++)
        slow_history_add(&shelf, &(struct wire_slow){.key = slice_str("other")});
    assert_true(slice_equal(list[0].key, slice_str("k1500")));
}

static void a_full_arena_is_an_error(void **state)
{
    arena_reset(&arena, 64);
    assert_int_equal(slow_history_read(&shelf, 0, SIZE_MAX, &arena, &list, &n), -ERR_NO_MEMORY);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test_setup_teardown(the_newest_are_kept_and_come_first, fill, empty),
        cmocka_unit_test_setup_teardown(the_limit_counts_the_entries_of_the_bucket, fill, empty),
        cmocka_unit_test_setup_teardown(what_was_read_outlives_its_entry, fill, empty),
        cmocka_unit_test_setup_teardown(a_full_arena_is_an_error, fill, empty),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
