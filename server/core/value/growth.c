/* growth: see growth.h. */
#include "server/core/value/growth.h"

#include "proto/base/number.h"

#include <stdio.h>

#define AGREEING_DAYS 3u
/* Two days agree if they differ by at most this part. */
#define TOLERANCE_PARTS 4u

_Static_assert(GROWTH_HOURS == GROWTH_DAYS * GROWTH_DAY_HOURS, "the samples cover whole days");

void growth_advance(struct growth *g, uint64_t hour)
{
    struct growth aged = {.hour = hour};

    for (uint64_t age = 0; age < GROWTH_HOURS; age++) {
        uint64_t old_age = age + g->hour - hour; /* wraps round for the hours that are new */

        aged.samples[age] = old_age < GROWTH_HOURS ? g->samples[old_age] : 0;
    }
    *g = aged;
}

void growth_sample(struct growth *g, uint64_t used_bytes)
{
    g->samples[0] = 1 + used_bytes;
}

/* 0 if the use has not grown, or most of the day's hours cannot be compared. */
static uint64_t growth_of_day(const struct growth *g, uint32_t day)
{
    uint64_t sorted[GROWTH_DAY_HOURS];
    uint32_t n = 0;

    for (uint32_t age = day * GROWTH_DAY_HOURS; age < (day + 1) * GROWTH_DAY_HOURS; age++) {
        uint64_t after = g->samples[age], before = g->samples[age + GROWTH_DAY_HOURS];
        uint32_t at;

        if (!after || !before)
            continue;
        for (at = n++; at > 0 && sorted[at - 1] > minus_u64(after, before); at--)
            sorted[at] = sorted[at - 1];
        sorted[at] = minus_u64(after, before);
    }
    return n >= GROWTH_DAY_HOURS / 2 ? sorted[(n - 1) / 2] : 0;
}

uint64_t growth_bytes_per_day(const struct growth *g)
{
    uint64_t days[GROWTH_DAYS - 1];

    for (uint32_t day = 0; day < GROWTH_DAYS - 1; day++)
        days[day] = growth_of_day(g, day);
    for (uint32_t recent = 0; recent < 2; recent++) {
        uint64_t own = days[recent], sum = 0;
        uint32_t n = 0;

        for (uint32_t day = 0; own > 0 && day < GROWTH_DAYS - 1; day++)
            if (max_u64(days[day], own) - min_u64(days[day], own) <= own / TOLERANCE_PARTS) {
                sum += days[day];
                n++;
            }
        if (n >= AGREEING_DAYS)
            return sum / n;
    }
    return 0;
}

uint32_t growth_hours_left(uint64_t bytes_per_day, uint64_t room_bytes)
{
    if (bytes_per_day == 0 || room_bytes == 0)
        return 0;
    double hours = 1 + (double)room_bytes / (double)bytes_per_day * GROWTH_DAY_HOURS;

    return hours < UINT32_MAX ? (uint32_t)hours : UINT32_MAX;
}

struct growth_text growth_show(uint32_t hours)
{
    uint32_t days = (hours / (GROWTH_DAY_HOURS / 2) + 1) / 2;
    struct growth_text text = {"within a day"};

    if (hours > GROWTH_DAY_HOURS)
        snprintf(text.s, sizeof(text.s), "in about %u day%s", days, days == 1 ? "" : "s");
    return text;
}
