/* The forms of a time, and the calendar against that of the C library. */
#include "tests/unit/test.h"

#include <time.h>

#include "proto/base/time_text.h"

/* The time in UTC, as precise as it is written, with a Z if it has a zone. "": it is not read. */
static const char *read_back(const char *text)
{
    static char out[TIME_TEXT_BYTES];
    struct time_text t;

    memset(out, 0, sizeof(out));
    if (time_text_parse_clear(slice_str(text), &t) &&
        time_text_set_seconds(&t, time_text_seconds(&t)))
        out[time_text_write(&t, out)] = t.has_zone ? 'Z' : '\0';
    return out;
}

static void each_form_is_read(void **state)
{
    static const char *const cases[][2] = {
        {"2024-03", "2024-03"},
        {"2024-02-29", "2024-02-29"},
        {"2024-03-14t09z", "2024-03-14T09Z"},
        {"2024-03-14 09:30 UTC", "2024-03-14T09:30Z"},
        {"2024-03-01T00:30:00,250+01", "2024-02-29T23:30:00.250Z"},
        {"2024-03-14 09:30:00 -0530", "2024-03-14T15:00:00Z"},
        {"2016-12-31T23:59:60Z", "2017-01-01T00:00:00Z"},
        {"2024-03-14T09:30:00.12345678999", "2024-03-14T09:30:00.123456789"},
        {"20240314T093015.5+0100", "2024-03-14T08:30:15.5Z"},
        {"2024/3/4", "2024-03-04"},
        {"March 2024", "2024-03"},
        {"Thu, 14 Mar 2024 9:30:01.05 PM GMT+01:00", "2024-03-14T20:30:01.05Z"}};

    for (size_t i = 0; i < ARRAY_LEN(cases); i++)
        assert_string_equal(read_back(cases[i][0]), cases[i][1]);
}

static void what_is_wrong_or_needs_a_guess_is_not_read(void **state)
{
    static const char *const cases[] = {"",
                                        "2024",
                                        "20240314",
                                        "1710408600",
                                        "12:30",
                                        "2023-02-29",
                                        "2024-13",
                                        "2024-03-14T24:00",
                                        "2024-03-14 09-15",
                                        "2024-03-14T09:30+24:00",
                                        "2024-03-14 09:30 CET",
                                        "2024-03-14/x",
                                        "24.12.1990",
                                        "3/4/2024",
                                        "14-Mar-24",
                                        "2024/0/1"};

    for (size_t i = 0; i < ARRAY_LEN(cases); i++)
        assert_string_equal(read_back(cases[i]), "");
}

static void a_time_may_begin_a_longer_text(void **state)
{
    struct time_text t;

    assert_int_equal(time_text_read(slice_str("2024-03-14T09:30:00.5Z/north"), &t), 22);
    assert_int_equal(t.fields_len, 19);
    assert_int_equal(time_text_read(slice_str("2024-03-14:north"), &t), 10);
}

static void the_calendar_is_that_of_the_c_library(void **state)
{
    const int64_t first = -62135596800, end = 253402300800;
    struct time_text t = {0};
    struct tm tm;

    for (int64_t s = first; s < end; s += 11 * 86400 + 3607) {
        assert_true(time_text_set_seconds(&t, s));
        assert_int_equal(time_text_seconds(&t), s);
        gmtime_r(&(time_t){s}, &tm);
        assert_memory_equal(t.fields,
                            ((int[]){tm.tm_year + 1900, tm.tm_mon + 1, tm.tm_mday, tm.tm_hour,
                                     tm.tm_min, tm.tm_sec}),
                            sizeof(t.fields));
    }
    assert_false(time_text_set_seconds(&t, first - 1) || time_text_set_seconds(&t, end));
    assert_true(time_text_of_real(-0.25, &t));
    assert_int_equal(time_text_seconds(&t), -1);
    assert_int_equal(t.nanoseconds, 750000000);
}

static void text_misleads_only_where_the_instants_give_another_answer(void **state)
{
    struct slice whole = slice_str("2024-03-14T09:30:00Z");

    assert_true(time_text_misleads(whole, slice_str("2024-03-14 09:30:00"), TIME_EQUAL));
    assert_true(time_text_misleads(whole, slice_str("2024-03-14T09:30:00.5Z"), TIME_LESS));
    assert_false(time_text_misleads(whole, slice_str("2024-03-15 09:30:00"), TIME_LESS));
    assert_true(time_text_misleads(whole, slice_str("2024/01/01"), TIME_LESS));
    assert_true(time_text_misleads(whole, slice_str("Jan 1, 2020"), TIME_LESS));
    assert_true(time_text_misleads(slice_str("2024-12-01"), slice_str("2024-2-1"), TIME_GREATER));
    assert_false(time_text_misleads(whole, slice_str("2025/01/01"), TIME_LESS));
    assert_true(time_text_misleads(whole, slice_str("12/31/2026"), TIME_LESS));
    assert_true(time_text_misleads(whole, slice_str("24.12.1990"), TIME_LESS));
    assert_true(time_text_misleads(whole, slice_str("01/05/2024"), TIME_LESS));
    assert_false(time_text_misleads(whole, slice_str("01/02/2024"), TIME_LESS));
    assert_false(time_text_misleads(whole, slice_str("2024-03-14"), TIME_LESS | TIME_EQUAL));
    assert_false(
        time_text_misleads(slice_str("2024/03/14 00:00"), slice_str("2024/03/14"), TIME_GREATER));
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(each_form_is_read),
        cmocka_unit_test(what_is_wrong_or_needs_a_guess_is_not_read),
        cmocka_unit_test(a_time_may_begin_a_longer_text),
        cmocka_unit_test(the_calendar_is_that_of_the_c_library),
        cmocka_unit_test(text_misleads_only_where_the_instants_give_another_answer),
    };

    return cmocka_run_group_tests_name("time_text", tests, NULL, NULL);
}
