/* A disk is sampled for three weeks, and the forecast is checked after every hour. */
#include "server/base/prng.h"
#include "server/core/value/growth.h"
#include "tests/unit/test.h"

#define START 490000u
#define HOURS 504u
#define GB 1000000000ull
#define LEARNT (4u * 24) /* hours after which there must be a forecast */

struct disk {
    uint64_t per_day, noise;
    uint64_t sawtooth; /* written each hour, and dropped once a day */
    uint32_t import_at, import_hours;
    uint32_t job_at, job_hours; /* not sampled */
};

static struct growth g;
static struct prng prng;

static uint64_t hours_into(uint32_t hour, uint32_t at, uint32_t n)
{
    return hour < at ? 0 : hour - at < n ? hour - at : n;
}

static uint64_t sample(struct disk d, uint32_t hour)
{
    if (hour == 0) {
        g = (struct growth){0};
        prng_init(&prng, d.import_at);
    }
    growth_advance(&g, START + hour);
    if (hour < d.job_at || hour >= d.job_at + d.job_hours)
        growth_sample(&g, d.per_day * hour / 24 + d.sawtooth * (hour % 24) +
                              prng_below(&prng, d.noise + 1) +
                              50 * GB *
                                  (hours_into(hour, d.import_at, d.import_hours) +
                                   hours_into(hour, d.job_at, d.job_hours)));
    return growth_bytes_per_day(&g);
}

static void assert_right_within_a_fifth(struct disk d)
{
    for (uint32_t hour = 0; hour < HOURS; hour++) {
        uint32_t left = growth_hours_left(sample(d, hour), 10 * d.per_day);

        if (left || hour >= LEARNT)
            assert_in_range(left, 8 * 24, 12 * 24);
    }
}

static void assert_silent(struct disk d)
{
    for (uint32_t hour = 0; hour < HOURS; hour++)
        assert_int_equal(sample(d, hour), 0);
}

static void steady_growth_is_forecast_within_a_fifth(void **state)
{
    assert_right_within_a_fifth((struct disk){.per_day = 10 * GB});
    assert_right_within_a_fifth((struct disk){.per_day = 10 * GB, .noise = 4 * GB});
    assert_right_within_a_fifth((struct disk){.per_day = 10 * GB, .sawtooth = 5 * GB});
}

static void a_short_import_or_job_does_not_disturb_a_forecast(void **state)
{
    assert_right_within_a_fifth((struct disk){.per_day = GB, .import_at = 200, .import_hours = 1});
    assert_right_within_a_fifth((struct disk){.per_day = GB, .job_at = 200, .job_hours = 1});
}

static void a_daily_sawtooth_is_no_growth(void **state)
{
    assert_silent((struct disk){.sawtooth = 5 * GB});
}

static void one_import_of_up_to_two_days_is_no_growth(void **state)
{
    for (uint32_t n = 1; n <= 48; n++)
        assert_silent((struct disk){.sawtooth = GB, .import_at = 3 * n, .import_hours = n});
}

static void a_job_of_a_week_is_no_growth(void **state)
{
    assert_silent((struct disk){.job_at = 100, .job_hours = 168});
}

static void a_forecast_ends_two_days_after_the_growth(void **state)
{
    struct disk d = {.import_hours = 200};

    for (uint32_t hour = 0; hour < HOURS; hour++) {
        uint64_t per_day = sample(d, hour);

        if (hour == 200 || hour >= 248)
            assert_int_equal(per_day, hour == 200 ? 50 * GB * 24 : 0);
    }
}

static void samples_survive_small_jumps_of_the_clock_only(void **state)
{
    for (uint32_t hour = 0; hour <= 200; hour++)
        sample((struct disk){.per_day = 24 * GB}, hour);
    growth_advance(&g, START + 197);
    assert_int_equal(g.samples[0], 1 + 197 * GB);
    assert_int_equal(growth_bytes_per_day(&g), 24 * GB);
    growth_advance(&g, 0);
    assert_int_equal(growth_bytes_per_day(&g), 0);
}

static void the_time_left_is_bounded_and_rounded(void **state)
{
    assert_int_equal(growth_hours_left(1, UINT64_MAX), UINT32_MAX);
    assert_int_equal(growth_hours_left(GB, 0), 0);
    assert_string_equal(growth_show(growth_hours_left(GB, 1)).s, "within a day");
    assert_string_equal(growth_show(35).s, "in about 1 day");
    assert_string_equal(growth_show(36).s, "in about 2 days");
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(steady_growth_is_forecast_within_a_fifth),
        cmocka_unit_test(a_short_import_or_job_does_not_disturb_a_forecast),
        cmocka_unit_test(a_daily_sawtooth_is_no_growth),
        cmocka_unit_test(one_import_of_up_to_two_days_is_no_growth),
        cmocka_unit_test(a_job_of_a_week_is_no_growth),
        cmocka_unit_test(a_forecast_ends_two_days_after_the_growth),
        cmocka_unit_test(samples_survive_small_jumps_of_the_clock_only),
        cmocka_unit_test(the_time_left_is_bounded_and_rounded),
    };

    return cmocka_run_group_tests_name("growth", tests, NULL, NULL);
}
