/* date: see date.h. strptime would need one format per combination, and accepts 24 as a year. */
#include "client/command/import/date.h"

#include <ctype.h>
#include <stdlib.h>
#include <strings.h>
#include <time.h>

#include "client/command/import/number_format.h"
#include "proto/base/c_string.h"

#define TEXT_BYTES_MAX 63u    /* a longer text is no date */
#define FRACTION_DIGITS_MAX 9 /* nanoseconds */
#define DAY_S 86400
#define SERIAL_OF_1970 25569
/* From 1900-03-01, since Excel counts a 29 February before it, to the end of 9999. */
#define SERIAL_MIN 61
#define SERIAL_END 2958466

/* A day, month or year. */
struct part {
    int value;
    size_t n_digits; /* 0: the name of a month */
};

struct moment {
    struct tm tm;
    struct slice fraction; /* digits */
    int offset_s;
    bool has_day, has_time, has_zone, has_short_year, has_order;
};

static bool take_word(const char **at, const char *word)
{
    bool is = !strncasecmp(*at, word, strlen(word));

    *at += is ? strlen(word) : 0;
    return is;
}

static bool take_number(const char **at, size_t n_min, size_t n_max, int *ret)
{
    size_t n = 0;

    for (*ret = 0; n < n_max && isdigit((uint8_t) * *at); n++)
        *ret = *ret * 10 + (*(*at)++ - '0');
    return n >= n_min;
}

/* Takes a name, or at least three of its first letters. Returns its number from 1, or 0. */
static int take_name(const char **at, const char *const *names)
{
    size_t len = 0;

    while (isalpha((uint8_t)(*at)[len]))
        len++;
    for (int i = 0; len >= 3 && names[i]; i++) {
        if (!strncasecmp(*at, names[i], len)) {
            *at += len;
            return i + 1;
        }
    }
    return 0;
}

static bool take_part(const char **at, struct part *ret)
{
    static const char *const months[] = {"January",  "February", "March",  "April",     "May",
                                         "June",     "July",     "August", "September", "October",
                                         "November", "December", NULL};
    static const char *const endings[] = {"st", "nd", "rd", "th", NULL};
    const char *begin = *at;

    if (!take_number(at, 1, 4, &ret->value)) {
        *ret = (struct part){.value = take_name(at, months)};
        return ret->value > 0;
    }
    ret->n_digits = (size_t)(*at - begin);
    for (size_t i = 0; endings[i] && !take_word(at, endings[i]);)
        i++;
    return !isdigit((uint8_t) * *at);
}

/* Returns the first of the characters between two parts. */
static char take_gap(const char **at)
{
    char first = **at;

    *at += strspn(*at, " ,./-");
    return first;
}

static bool set_day(struct moment *m, struct part year, struct part month, struct part day)
{
    m->has_short_year = year.n_digits == 2;
    if (m->has_short_year)
        year.value = DATE_SHORT_YEAR_FIRST + (year.value + 100 - DATE_SHORT_YEAR_FIRST % 100) % 100;
    m->tm =
        (struct tm){.tm_year = year.value - 1900, .tm_mon = month.value - 1, .tm_mday = day.value};
    return (m->has_short_year || year.n_digits == 4) && month.n_digits <= 2 && day.n_digits >= 1 &&
           day.n_digits <= 2;
}

static bool take_day(const char **at, bool is_day_first, struct moment *m)
{
    static const char *const weekdays[] = {"Monday", "Tuesday",  "Wednesday", "Thursday",
                                           "Friday", "Saturday", "Sunday",    NULL};
    struct part a, b, c;
    char gap, second_gap;

    if (take_name(at, weekdays))
        take_gap(at);
    if (!take_part(at, &a))
        return false;
    gap = take_gap(at);
    if (!take_part(at, &b))
        return false;
    m->has_day = **at != '\0';
    if (!m->has_day)
        return a.n_digits == 0 && b.n_digits == 4 && set_day(m, b, a, (struct part){1, 1});
    second_gap = take_gap(at);
    if (!take_part(at, &c))
        return false;
    if (a.n_digits > 0 && b.n_digits > 0) {
        /* 1.2.10 is a version. */
        bool is_version = gap == '.' && a.n_digits + b.n_digits < 4 && c.n_digits < 4;

        if (gap != second_gap || !strchr("./-", gap) || is_version)
            return false;
    }
    if (a.n_digits == 4)
        return set_day(m, a, b, c);
    m->has_order = a.n_digits > 0 && b.n_digits > 0;
    return a.n_digits > 0 && (b.n_digits == 0 || is_day_first) ? set_day(m, c, b, a)
                                                               : set_day(m, c, a, b);
}

static bool take_zone(const char **at, struct moment *m)
{
    int sign, hours, minutes = 0;

    m->has_zone = take_word(at, "Z") || take_word(at, "UTC") || take_word(at, "GMT");
    if (**at != '+' && **at != '-')
        return true;
    sign = *(*at)++ == '-' ? -1 : 1;
    if (!take_number(at, 2, 2, &hours) ||
        ((take_word(at, ":") || **at) && !take_number(at, 2, 2, &minutes)))
        return false;
    m->has_zone = true;
    m->offset_s = sign * (hours * 60 + minutes) * 60;
    return hours < 24 && minutes < 60;
}

static bool take_time(const char **at, struct moment *m)
{
    struct tm *tm = &m->tm;
    bool is_pm;

    m->has_time = true;
    *at += take_word(at, "T") ? 0 : strspn(*at, " ,");
    if (!take_number(at, 1, 2, &tm->tm_hour) || !take_word(at, ":") ||
        !take_number(at, 2, 2, &tm->tm_min))
        return false;
    if (take_word(at, ":")) {
        if (!take_number(at, 2, 2, &tm->tm_sec))
            return false;
        if (take_word(at, ".") || take_word(at, ","))
            m->fraction = slice_of(*at, strspn(*at, "0123456789"));
        *at += m->fraction.len;
    }
    *at += strspn(*at, " ");
    take_word(at, "\xe2\x80\xaf"); /* the narrow blank that ICU writes before AM */
    is_pm = take_word(at, "PM");
    if (is_pm || take_word(at, "AM")) {
        if (tm->tm_hour > 12)
            return false;
        tm->tm_hour = tm->tm_hour % 12 + (is_pm ? 12 : 0);
    }
    *at += strspn(*at, " ");
    return take_zone(at, m) && m->fraction.len <= FRACTION_DIGITS_MAX && tm->tm_hour < 24 &&
           tm->tm_min < 60 && tm->tm_sec < 60;
}

static bool print(const struct moment *m, time_t seconds, struct date *ret)
{
    struct tm tm;

    if (!gmtime_r(&seconds, &tm) || tm.tm_year < 1 - 1900 || tm.tm_year > 9999 - 1900)
        return false;
    *ret = (struct date){.has_short_year = m->has_short_year, .has_order = m->has_order};
    chars_append(ret->iso, sizeof(ret->iso), "%04d-%02d", tm.tm_year + 1900, tm.tm_mon + 1);
    if (m->has_day)
        chars_append(ret->iso, sizeof(ret->iso), "-%02d", tm.tm_mday);
    if (m->has_time)
        chars_append(ret->iso, sizeof(ret->iso), "T%02d:%02d:%02d", tm.tm_hour, tm.tm_min,
                     tm.tm_sec);
    if (m->fraction.len > 0)
        chars_append(ret->iso, sizeof(ret->iso), ".%.*s", (int)m->fraction.len,
                     (const char *)m->fraction.data);
    if (m->has_zone)
        chars_append(ret->iso, sizeof(ret->iso), "Z");
    return true;
}

bool date_read(struct slice text, bool is_day_first, struct date *ret)
{
    char copy[TEXT_BYTES_MAX + 1];
    const char *at = copy;
    struct moment m = {0};
    struct tm normal;
    time_t seconds;

    if (text.len == 0 || text.len > TEXT_BYTES_MAX)
        return false;
    chars_copy(copy, sizeof(copy), text);
    if (!take_day(&at, is_day_first, &m) || (*at && !take_time(&at, &m)) || at != copy + text.len)
        return false;
    normal = m.tm;
    seconds = timegm(&normal); /* which turns 30 February into a day of March */
    return normal.tm_mon == m.tm.tm_mon && normal.tm_mday == m.tm.tm_mday &&
           print(&m, seconds - m.offset_s, ret);
}

bool date_read_serial(struct slice text, struct date *ret)
{
    uint8_t digits[NUMERAL_BYTES_MAX + 2];
    size_t len = numeral_json(text, NUMERAL_PLAIN, digits);
    time_t seconds;
    double days;

    digits[len > 0 ? len : numeral_json(text, NUMERAL_COMMA, digits)] = '\0';
    days = strtod((const char *)digits, NULL);
    if (days < SERIAL_MIN || days >= SERIAL_END)
        return false;
    seconds = (time_t)(days * DAY_S + 0.5) - (time_t)SERIAL_OF_1970 * DAY_S;
    return print(&(struct moment){.has_day = true, .has_time = seconds % DAY_S != 0}, seconds, ret);
}

struct date date_padded(struct date date)
{
    char padded[sizeof(date.iso)] = "0000-00-00T00:00:00.000000000";
    size_t len = strcspn(date.iso, "Z");

    if (!strchr(date.iso, 'T'))
        return date;
    memcpy(padded, date.iso, len);
    padded[sizeof(padded) - 2] = date.iso[len]; /* the Z, if there is one */
    memcpy(date.iso, padded, sizeof(padded));
    return date;
}
