/* time_period: see time_period.h. The calendar is the C library's, whose UTC functions read no time
 * zone. */
#include "proto/time_period.h"

#include <time.h>

#define HOUR_MS 3600000ull
#define DAY_MS (24 * HOUR_MS)
/* The beginning of the year 9900. A later time counts as this one, so that the periods ahead of it
 * have names too. */
#define LAST_MS 250246627200000ull

static const struct {
    const char *word;
    size_t name_len;
} kinds[] = {[PERIOD_NONE] = {"", 0},
             [PERIOD_HOUR] = {"hour", 13},
             [PERIOD_DAY] = {"day", 10},
             [PERIOD_MONTH] = {"month", 7},
             [PERIOD_YEAR] = {"year", 4}};

const char *period_word(enum period every)
{
    return kinds[every].word;
}

static struct tm date_of(uint64_t ms)
{
    time_t seconds = (time_t)(ms / 1000);
    struct tm date = {0};

    gmtime_r(&seconds, &date);
    return date;
}

static uint32_t number_of(enum period every, uint64_t ms)
{
    struct tm date;

    if (every <= PERIOD_DAY)
        return (uint32_t)(ms / (every == PERIOD_HOUR ? HOUR_MS : DAY_MS));
    date = date_of(ms);
    return (uint32_t)(every == PERIOD_YEAR ? date.tm_year - 70
                                           : (date.tm_year - 70) * 12 + date.tm_mon);
}

uint32_t period_at(enum period every, uint64_t ms)
{
    return number_of(every, ms < LAST_MS ? ms : LAST_MS);
}

uint64_t period_begin_ms(enum period every, uint32_t number)
{
    struct tm date = {.tm_mday = 1, .tm_year = 70};

    if (every <= PERIOD_DAY)
        return number * (every == PERIOD_HOUR ? HOUR_MS : DAY_MS);
    date.tm_year += (int)(every == PERIOD_YEAR ? number : number / 12);
    date.tm_mon = (int)(every == PERIOD_YEAR ? 0 : number % 12);
    return (uint64_t)timegm(&date) * 1000;
}

struct period_name period_name(enum period every, uint32_t number)
{
    struct tm date = date_of(period_begin_ms(every, number));
    struct period_name name = {0};

    if (strftime(name.s, sizeof(name.s), "%Y-%m-%dT%H", &date) == 0)
        return (struct period_name){"?"};
    name.s[kinds[every].name_len] = '\0';
    return name;
}

/* The number in the n characters from `at`; `otherwise` if the text ends before them. */
static int field(struct slice text, size_t at, size_t n, int otherwise)
{
    int value = 0;

    if (at + n > text.len)
        return otherwise;
    for (size_t i = at; i < at + n; i++)
        value = value * 10 + (text.data[i] & 0xf);
    return value;
}

/* Whatever is read, only the right text is the name of the result. */
bool period_parse(enum period every, struct slice text, uint32_t *ret_number)
{
    struct tm date = {.tm_year = field(text, 0, 4, 0) - 1900,
                      .tm_mon = field(text, 5, 2, 1) - 1,
                      .tm_mday = field(text, 8, 2, 1),
                      .tm_hour = field(text, 11, 2, 0)};
    time_t seconds = timegm(&date);
    uint32_t number = seconds < 0 ? 0 : number_of(every, (uint64_t)seconds * 1000);

    if (!slice_equal(text, slice_str(period_name(every, number).s)))
        return false;
    *ret_number = number;
    return true;
}
