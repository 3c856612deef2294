/* timestamp: see timestamp.h. date.h does the parsing; this file adds the forms that are only
 * digits, or end before the day or the minute. */
#include "client/command/import/timestamp.h"

#include <stdlib.h>
#include <time.h>

#include "client/command/import/csv.h"
#include "client/command/import/date.h"
#include "client/command/import/number_format.h"
#include "proto/base/c_string.h"
#include "proto/time_period.h"

#define DIGITS "0123456789"
#define EARLIEST "0000-01-01T00:00:00.000000000"
#define DATE_LEN (sizeof("2024-03-14") - 1)
#define SECONDS_LEN (sizeof("2024-03-14T09:30:00") - 1)
#define FRACTION_DIGITS 9u
#define UNIX_SECONDS_END 253402300800 /* the year 10000 */

static const struct {
    const char *word, *meaning, *example;
    size_t n_fraction_digits; /* of a Unix time: how many of its last digits are below a second */
} formats[TIMESTAMP_FORMATS] = {
    [TIMESTAMP_ISO] = {"iso", "ISO 8601", "2024-12-31T23:59:00Z"},
    [TIMESTAMP_DMY] = {"dmy", "day, month and year", "31/12/2024 23:59"},
    [TIMESTAMP_MDY] = {"mdy", "month, day and year", "12/31/2024 23:59"},
    [TIMESTAMP_YMD] = {"ymd", "year, month, day and time", "202412312359"},
    [TIMESTAMP_SERIAL] = {"serial", "a spreadsheet's serial date", "45657.5"},
    [TIMESTAMP_UNIX] = {"unix", "seconds since 1970", "1735689540"},
    [TIMESTAMP_UNIX_MS] = {"unix-ms", "milliseconds since 1970", "1735689540000", 3},
    [TIMESTAMP_UNIX_US] = {"unix-us", "microseconds since 1970", "1735689540000000", 6},
    [TIMESTAMP_UNIX_NS] = {"unix-ns", "nanoseconds since 1970", "1735689540000000000", 9},
};

struct number {
    char s[NUMERAL_BYTES_MAX + 2]; /* as in JSON; empty if the cell is no number */
};

enum timestamp_format timestamp_format_named(const char *word)
{
    enum timestamp_format format = 0;

    while (format < TIMESTAMP_FORMATS && strcmp(word, formats[format].word) != 0)
        format++;
    return format;
}

static struct number number_of(struct slice cell)
{
    static const enum numeral_style styles[] = {NUMERAL_PLAIN, NUMERAL_COMMA, NUMERAL_POINT};
    struct number number;
    size_t len = 0;

    for (size_t i = 0; len == 0 && i < sizeof(styles) / sizeof(styles[0]); i++)
        len = numeral_json(cell, styles[i], (uint8_t *)number.s);
    number.s[len] = '\0';
    return number;
}

/* Works on the digits, since a double would round nanoseconds. */
static bool read_unix(const char *number, size_t n_fraction_digits, struct timestamp *ret)
{
    size_t n_whole = strspn(number, DIGITS);
    char digits[NUMERAL_BYTES_MAX + 2 * FRACTION_DIGITS + 2] = "";
    const char *fraction = digits + FRACTION_DIGITS + n_whole - n_fraction_digits;
    time_t seconds = 0;
    struct tm tm;

    if (number[strspn(number, DIGITS ".")])
        return false;
    chars_append(digits, sizeof(digits), "%0*d%.*s%s%0*d", (int)FRACTION_DIGITS, 0, (int)n_whole,
                 number, number + n_whole + (number[n_whole] == '.'), (int)FRACTION_DIGITS, 0);
    for (const char *at = digits; at < fraction && seconds < UNIX_SECONDS_END; at++)
        seconds = seconds * 10 + (*at - '0');
    *ret = (struct timestamp){0};
    if (seconds >= UNIX_SECONDS_END || !gmtime_r(&seconds, &tm) ||
        strftime(ret->utc, sizeof(ret->utc), "%Y-%m-%dT%H:%M:%S.", &tm) == 0)
        return false;
    memcpy(ret->utc + SECONDS_LEN + 1, fraction, FRACTION_DIGITS);
    return true;
}

/* The basic format of ISO 8601, as in 20240314 and 20240314T093000Z. The T may be missing only in
 * TIMESTAMP_YMD. Other centuries are more likely numbers of some other kind. */
static bool read_basic(struct slice cell, enum timestamp_format format, struct date *ret)
{
    char text[64], extended[sizeof(text) + sizeof("--T:00")] = "";
    const char *time = text + strlen("20240314");
    size_t n_date, n_time;

    n_date = strspn(chars_copy(text, sizeof(text), cell), DIGITS);
    if (strlen(text) != cell.len || n_date < (size_t)(time - text) ||
        (strncmp(text, "19", 2) != 0 && strncmp(text, "20", 2) != 0))
        return false;
    chars_append(extended, sizeof(extended), "%.4s-%.2s-%.2s", text, text + 4, text + 6);
    if (!*time)
        return date_read(slice_str(extended), false, ret);
    if (*time == 'T' || *time == ' ')
        time++;
    else if (format != TIMESTAMP_YMD)
        return false;
    n_time = strspn(time, DIGITS);
    if (n_time != 2 && n_time != 4 && n_time != 6)
        return false;
    chars_append(extended, sizeof(extended), "T%.2s", time);
    for (size_t at = 2; at < n_time; at += 2)
        chars_append(extended, sizeof(extended), ":%.2s", time + at);
    chars_append(extended, sizeof(extended), "%s%s", n_time == 2 && time[2] != ':' ? ":00" : "",
                 time + n_time);
    return date_read(slice_str(extended), false, ret);
}

/* 2024-03 and 2024-03-14T09. A year alone is just a number. */
static bool read_period(struct slice cell, struct date *ret)
{
    uint32_t number;

    if (!period_parse(PERIOD_MONTH, cell, &number) && !period_parse(PERIOD_HOUR, cell, &number))
        return false;
    *ret = (struct date){0};
    chars_copy(ret->iso, sizeof(ret->iso), cell);
    return true;
}

static bool read_date(struct slice cell, enum timestamp_format format, struct date *ret)
{
    if (format == TIMESTAMP_SERIAL && *number_of(cell).s)
        return date_read_serial(cell, ret);
    if (date_read(cell, format != TIMESTAMP_MDY, ret))
        return !ret->has_order || format == TIMESTAMP_DMY || format == TIMESTAMP_MDY;
    return read_basic(cell, format, ret) || read_period(cell, ret);
}

bool timestamp_read(struct slice cell, enum timestamp_format format, struct timestamp *ret)
{
    struct date date;
    size_t len;

    cell = csv_trimmed(cell);
    if (format >= TIMESTAMP_UNIX) {
        struct number number = number_of(cell);

        if (*number.s)
            return read_unix(number.s, formats[format].n_fraction_digits, ret);
    }
    if (!read_date(cell, format, &date))
        return false;
    len = strcspn(date.iso, "Z");
    *ret = (struct timestamp){.utc = EARLIEST,
                              .lacks_offset = len > DATE_LEN && !date.iso[len],
                              .has_short_year = date.has_short_year};
    memcpy(ret->utc, date.iso, len);
    return true;
}

/* ---- refusals ------------------------------------------------------------------------------ */

static bool is_read_as(struct slice cell, enum timestamp_format format)
{
    return timestamp_read(cell, format, &(struct timestamp){0});
}

/* Only for advice. A number gets the unit that puts it nearest to the present. */
static enum timestamp_format likely_format(struct slice cell)
{
    size_t n_digits = strspn(number_of(cell).s, DIGITS);

    for (enum timestamp_format format = TIMESTAMP_DMY; format <= TIMESTAMP_YMD; format++)
        if (is_read_as(cell, format))
            return format;
    for (enum timestamp_format format = TIMESTAMP_SERIAL; format < TIMESTAMP_UNIX_NS; format++)
        if (n_digits <= strspn(formats[format].example, DIGITS) + 1 && is_read_as(cell, format))
            return format;
    return TIMESTAMP_UNIX_NS;
}

struct text timestamp_refusal(struct slice cell, enum timestamp_format format)
{
    enum timestamp_format likely;

    cell = csv_trimmed(cell);
    if (strpbrk(number_of(cell).s, "eE"))
        return text_format("which may have been rounded: save the file with all digits");
    likely = likely_format(cell);
    if (likely == TIMESTAMP_DMY && is_read_as(cell, TIMESTAMP_MDY))
        return text_format("which is ambiguous: give --time-format dmy if the day comes first, or "
                           "mdy if the month does");
    if (!is_read_as(cell, likely))
        return text_format("and not a time like %s", formats[format].example);
    return text_format("and not a time like %s. If it means %s, give --time-format %s",
                       formats[format].example, formats[likely].meaning, formats[likely].word);
}
