/* Whoever runs a node is told that its disk fills up before writes are refused, and once each time.
 */
#include "tests/unit/test.h"

#include "server/core/value/disk_watch.h"
#include "server/core/value/format_units.h"

#define GB (1ull << 30)
#define MB (1ull << 20)
#define MINUTE 60000u

struct disk {
    struct disk_watch watch;
    uint64_t now_ms, size;
};

/* A second later so much is used. Whether the log says so. */
static bool look(struct disk *d, uint64_t used, bool refuses)
{
    d->now_ms += 1000;
    return disk_watch_look(&d->watch, d->now_ms,
                           &(struct disk_look){.used_bytes = used,
                                               .room_bytes = d->size > used ? d->size - used : 0,
                                               .refuses = refuses});
}

/* Nothing changes for a while. */
static void rest(struct disk *d, uint64_t used, uint64_t ms)
{
    for (uint64_t until = d->now_ms + ms; d->now_ms < until;)
        assert_false(look(d, used, false));
}

static void a_disk_that_fills_slowly_is_low_before_it_is_full(void **state)
{
    struct disk d = {.size = 100 * GB};

    for (uint64_t used = 0; used < 85 * GB; used += GB) {
        assert_false(look(&d, used, false));
        assert_int_equal(d.watch.percent, used / GB);
        rest(&d, used, 20 * MINUTE);
    }
    assert_true(look(&d, 85 * GB, false));
    assert_int_equal(d.watch.told, DISK_LOW);
    assert_int_equal(d.watch.left_ms, 0); /* 15 GB last for hours */
    rest(&d, 85 * GB, 20 * MINUTE);
    assert_true(look(&d, 100 * GB, false));
    assert_int_equal(d.watch.told, DISK_FULL);
    assert_int_equal(d.watch.percent, 100);
}

static void a_large_disk_has_room_for_longer(void **state)
{
    struct disk d = {.size = 1000 * GB};

    assert_false(look(&d, 980 * GB, false));
    assert_int_equal(d.watch.percent, 98);
    assert_true(look(&d, 985 * GB, false));
    assert_int_equal(d.watch.told, DISK_LOW);
}

/* 100 MB/s: a small disk has seconds left, a large one an hour. */
static void a_disk_that_fills_fast_is_low_early(void **state)
{
    struct disk small = {.size = 200 * MB}, large = {.size = 1000 * GB};
    uint64_t used = 0;

    assert_false(look(&small, 0, false));
    assert_true(look(&small, 100 * MB, false));
    assert_int_equal(small.watch.told, DISK_LOW);
    while (!look(&large, used, false))
        used += 100 * MB;
    assert_int_equal(large.watch.told, DISK_LOW);
    assert_in_range(large.watch.left_ms, 50 * MINUTE, 60 * MINUTE);
    assert_in_range(large.watch.percent, 50, 70);
}

static void a_short_import_into_a_large_disk_is_no_alarm(void **state)
{
    struct disk d = {.size = 1000 * GB};

    for (uint64_t used = 600 * GB; used < 620 * GB; used += 100 * MB)
        assert_false(look(&d, used, false));
    rest(&d, 620 * GB, 20 * MINUTE);
}

static void a_job_that_fills_a_node_is_no_alarm(void **state)
{
    struct disk d = {.size = 100 * GB};

    for (uint64_t used = 0; used < 80 * GB; used += GB) {
        d.now_ms += 1000;
        assert_false(disk_watch_look(
            &d.watch, d.now_ms,
            &(struct disk_look){.used_bytes = used, .room_bytes = d.size - used, .planned = true}));
    }
    assert_false(look(&d, 80 * GB, false));
}

/* Near its limit a disk refuses one write, takes the next, and refuses again. */
static void a_refusal_is_told_once_and_its_end_once(void **state)
{
    struct disk d = {.size = 100 * GB};

    assert_true(look(&d, 99 * GB, true));
    assert_int_equal(d.watch.told, DISK_FULL);
    assert_int_equal(d.watch.percent, 100);
    for (int i = 0; i < 100; i++)
        assert_false(look(&d, 99 * GB, i % 9 == 0));
    rest(&d, 10 * GB, DISK_WATCH_CALM_MS - 1000);
    assert_int_equal(d.watch.state, DISK_HAS_ROOM); /* status says at once what is so */
    assert_true(look(&d, 10 * GB, false));
    assert_int_equal(d.watch.told, DISK_HAS_ROOM);
}

static void bytes_are_told_in_the_unit_that_fits(void **state)
{
    assert_string_equal(format_units_bytes(0).s, "0 bytes");
    assert_string_equal(format_units_bytes(1).s, "1 byte");
    assert_string_equal(format_units_bytes(1536).s, "1.5 KiB");
    assert_string_equal(format_units_bytes(12 * MB + MB / 4).s, "12.2 MiB");
    assert_string_equal(format_units_bytes(UINT64_MAX).s, "16777216.0 TiB");
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(a_disk_that_fills_slowly_is_low_before_it_is_full),
        cmocka_unit_test(a_large_disk_has_room_for_longer),
        cmocka_unit_test(a_disk_that_fills_fast_is_low_early),
        cmocka_unit_test(a_short_import_into_a_large_disk_is_no_alarm),
        cmocka_unit_test(a_job_that_fills_a_node_is_no_alarm),
        cmocka_unit_test(a_refusal_is_told_once_and_its_end_once),
        cmocka_unit_test(bytes_are_told_in_the_unit_that_fits),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
