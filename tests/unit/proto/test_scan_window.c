/* The window of a scan, round by round: all that is in flight is answered, oldest first. */
#include "tests/unit/test.h"

#include "proto/base/err.h"
#include "proto/scan_window.h"

#define PAGE_BYTES (256u << 10)
#define TIMEOUT_MS 4000u
#define RING (2 * SCAN_WINDOW_MAX)

static struct scan_window w;
static struct scan_window_request flights[RING];
static uint32_t n_sent, n_ended;
static size_t asked_bytes;

static void send_all(void)
{
    struct scan_window_request r;

    while (scan_window_ask(&w, 0, false, &r)) {
        scan_window_sent(&w, &r);
        flights[n_sent++ % RING] = r;
        asked_bytes += scan_window_scale(&r, PAGE_BYTES);
        assert_true(asked_bytes <= (size_t)w.size_min * PAGE_BYTES);
    }
}

static void begin(uint32_t fixed_size)
{
    asked_bytes = n_sent = n_ended = 0;
    scan_window_init(&w, fixed_size, PAGE_BYTES, TIMEOUT_MS);
    send_all();
}

static const struct scan_window_request *oldest(void)
{
    const struct scan_window_request *r = &flights[n_ended++ % RING];

    asked_bytes -= scan_window_scale(r, PAGE_BYTES);
    return r;
}

/* Returns the requests in flight afterwards. */
static uint32_t rounds(uint32_t n, uint32_t took_ms, size_t bytes, bool has_more)
{
    for (; n > 0; n--) {
        for (uint32_t end = n_sent; n_ended < end; send_all())
            scan_window_answered(&w, oldest(), took_ms, bytes, has_more);
    }
    return n_sent - n_ended;
}

static void begin_wide(void)
{
    begin(0);
    assert_int_equal(rounds(7, 80, 0, false), SCAN_WINDOW_MAX);
}

static void small_pages_from_afar_double_it(void **state)
{
    begin(0);
    for (uint32_t size = 32; size <= SCAN_WINDOW_MAX; size *= 2)
        assert_int_equal(rounds(1, 80, 100, false), size);
}

static void it_stays_on_a_local_network(void **state)
{
    begin(0);
    assert_int_equal(rounds(9, 3, 0, false), SCAN_WINDOW_MIN);
}

static void it_stops_where_pages_only_queue(void **state)
{
    begin(0);
    for (int i = 0; i < 9; i++)
        rounds(1, w.n_asked, 0, false);
    assert_int_equal(w.size, 64);
}

static void it_stops_before_partitions_outgrow_their_pages(void **state)
{
    begin(0);
    assert_int_equal(rounds(9, 80, 100000, false), SCAN_WINDOW_MIN);
    assert_int_equal(rounds(9, 80, 10000, false), 128);
}

static void a_round_of_full_late_or_refused_pages_halves_it_once(void **state)
{
    begin_wide();
    assert_int_equal(rounds(1, 80, 0, true), 256);
    assert_int_equal(rounds(1, 80, 20000, false), 128);
    assert_int_equal(rounds(1, TIMEOUT_MS / 2, 0, false), 64);
    scan_window_back_off(&w, &flights[n_ended % RING]);
    assert_int_equal(rounds(5, 80, 0, false), 32);
    assert_int_equal(rounds(9, 80, 0, false), SCAN_WINDOW_MAX);
    assert_int_equal(rounds(9, 80, 0, true), SCAN_WINDOW_MIN);
}

static void a_long_partition_gets_full_pages_and_leaves_it_wide(void **state)
{
    struct scan_window_request r;

    begin_wide();
    while (!scan_window_ask(&w, 0, true, &r))
        scan_window_answered(&w, oldest(), 80, 0, false);
    assert_int_equal(asked_bytes, (SCAN_WINDOW_MIN - 1) * PAGE_BYTES);
    assert_int_equal(scan_window_scale(&r, PAGE_BYTES), PAGE_BYTES);
    scan_window_sent(&w, &r);
    scan_window_answered(&w, &r, 80, PAGE_BYTES, true);
    assert_int_equal(w.size, SCAN_WINDOW_MAX);
}

static void only_what_a_wide_window_may_have_caused_is_retried(void **state)
{
    begin_wide();
    assert_true(scan_window_failed(&w, oldest(), -ERR_OVERLOADED));
    assert_true(scan_window_failed(&w, oldest(), -ERR_DEADLINE));
    assert_false(scan_window_failed(&w, oldest(), -ERR_DENIED));
    assert_int_equal(rounds(1, 80, 100000, false), SCAN_WINDOW_MIN);
    assert_false(scan_window_failed(&w, oldest(), -ERR_OVERLOADED));
}

static void a_fixed_size_never_changes(void **state)
{
    for (uint32_t size = 1; size <= 64; size += 21) {
        begin(size);
        assert_int_equal(rounds(9, 80, 0, false), size);
        assert_int_equal(rounds(9, 80, 0, true), size);
        assert_int_equal(asked_bytes, size * PAGE_BYTES);
    }
}

int main(void)
{
    static const struct CMUnitTest tests[] = {
        cmocka_unit_test(small_pages_from_afar_double_it),
        cmocka_unit_test(it_stays_on_a_local_network),
        cmocka_unit_test(it_stops_where_pages_only_queue),
        cmocka_unit_test(it_stops_before_partitions_outgrow_their_pages),
        cmocka_unit_test(a_round_of_full_late_or_refused_pages_halves_it_once),
        cmocka_unit_test(a_long_partition_gets_full_pages_and_leaves_it_wide),
        cmocka_unit_test(only_what_a_wide_window_may_have_caused_is_retried),
        cmocka_unit_test(a_fixed_size_never_changes),
    };

    return cmocka_run_group_tests_name("scan_window", tests, NULL, NULL);
}
