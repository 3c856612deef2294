/* Where the page of a scan ends if it has a time limit. */
#include "tests/unit/test.h"

#include "storage/scan_page.h"

#define RECORDS 100u

static uint64_t now_ns;

/* Each record takes a nanosecond. */
static uint64_t read_clock(void)
{
    return now_ns;
}

static size_t n_taken(uint64_t time_max_ns, uint64_t search_ns, size_t value_bytes)
{
    static const uint8_t value[8192];
    struct wire_record items[RECORDS];
    struct store_page page = {.items = items, .cap = RECORDS};
    struct store_scan what = {.bytes_max = SIZE_MAX, .time_max_ns = time_max_ns};
    struct state state = {.value = slice_of(value, value_bytes)};
    struct scan_page fill;

    scan_page_begin(&fill, &page, &what, read_clock);
    now_ns += search_ns;
    while (scan_page_add(&fill, slice_str("key"), &(struct key){0}, &state, 0))
        now_ns++;
    assert_int_equal(scan_page_end(&fill, 0, (struct slice){0}), 0);
    assert_true(page.more && page.cursor_len > 0);
    return page.n;
}

static void a_page_ends_soon_after_its_time(void **state)
{
    assert_int_equal(n_taken(0, 0, 10), RECORDS);
    assert_int_equal(n_taken(20, 0, 10), 33);
    assert_int_equal(n_taken(20, 0, 8192), 22);
    assert_int_equal(n_taken(20, 50, 8192), 52);
}

int main(void)
{
    const struct CMUnitTest tests[] = {cmocka_unit_test(a_page_ends_soon_after_its_time)};

    return cmocka_run_group_tests_name("scan_page", tests, NULL, NULL);
}
