/* time_period: see time_period.h. */
#include "proto/time_period.h"

#include "proto/base/time_text.h"

#define FIRST_YEAR 1970
#define HOUR_MS 3600000ull
#define DAY_MS (24 * HOUR_MS)
/* The calendar repeats after this. Whole cycles are counted apart, so that no int overflows. */
#define CYCLE_YEARS 400u
#define CYCLE_MS (146097 * DAY_MS)
/* The beginning of the year 9900. A later time counts as this one, so that the periods ahead of it
 * have names too. */
#define LAST_MS 250246627200000ull

static const struct {
    const char *word;
    enum time_field last; /* of its name */
} kinds[] = {[PERIOD_NONE] = {""},
             [PERIOD_HOUR] = {"hour", TIME_HOUR},
             [PERIOD_DAY] = {"day", TIME_DAY},
             [PERIOD_MONTH] = {"month", TIME_MONTH},
             [PERIOD_YEAR] = {"year", TIME_YEAR}};

const char *period_word(enum period every)
{
    return kinds[every].word;
}

/* The time is before the year 10000. */
static uint32_t number_of(enum period every, uint64_t ms)
{
    struct time_text t = {0};
    int years;

    if (every <= PERIOD_DAY)
        return (uint32_t)(ms / (every == PERIOD_HOUR ? HOUR_MS : DAY_MS));
    time_text_set_seconds(&t, (int64_t)(ms / 1000));
    years = t.fields[TIME_YEAR] - FIRST_YEAR;
    return (uint32_t)(every == PERIOD_YEAR ? years : years * 12 + t.fields[TIME_MONTH] - 1);
}

uint32_t period_at(enum period every, uint64_t ms)
{
    return number_of(every, ms < LAST_MS ? ms : LAST_MS);
}

uint64_t period_begin_ms(enum period every, uint32_t number)
{
    uint32_t years = every == PERIOD_YEAR ? number : number / 12;
    struct time_text t = {.fields = {FIRST_YEAR + (int)(years % CYCLE_YEARS),
                                     every == PERIOD_YEAR ? 1 : 1 + (int)(number % 12), 1}};

    if (every <= PERIOD_DAY)
        return number * (every == PERIOD_HOUR ? HOUR_MS : DAY_MS);
    return years / CYCLE_YEARS * CYCLE_MS + (uint64_t)time_text_seconds(&t) * 1000;
}

struct period_name period_name(enum period every, uint32_t number)
{
    struct time_text t = {.n_fields = kinds[every].last + 1};
    struct period_name name = {"?"};

    if (time_text_set_seconds(&t, (int64_t)(period_begin_ms(every, number) / 1000)))
        time_text_write(&t, name.s);
    return name;
}

/* Whatever is read, only the right text is the name of the result. */
bool period_parse(enum period every, struct slice text, uint32_t *ret_number)
{
    char padded[sizeof(struct period_name)] = "1970-01-01T00";
    struct time_text t;
    uint32_t number;

    if (text.len >= sizeof(padded))
        return false;
    slice_put((uint8_t *)padded, text);
    if (!time_text_read(slice_str(padded), &t) || t.fields[TIME_YEAR] < FIRST_YEAR)
        return false;
    number = number_of(every, (uint64_t)time_text_seconds(&t) * 1000);
    if (!slice_equal(text, slice_str(period_name(every, number).s)))
        return false;
    *ret_number = number;
    return true;
}
