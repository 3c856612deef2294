/* time_text: see time_text.h. */
#include "proto/base/time_text.h"

#define UNIX_DAY 719162 /* 1970-01-01 */
#define END_DAY 3652059 /* 10000-01-01 */
#define DAY_MINUTES (24 * 60)
#define DAY_SECONDS INT64_C(86400)
#define FIRST_SECOND (-UNIX_DAY * DAY_SECONDS)
#define END_SECOND ((END_DAY - UNIX_DAY) * DAY_SECONDS)

static const struct {
    const char *separators; /* before its digits; the first one is written */
    size_t n_digits;
    int min, max;
} forms[TIME_N_FIELDS] = {{"", 4, 1, 9999},  {"-", 2, 1, 12}, {"-", 2, 1, 31},
                          {"Tt ", 2, 0, 23}, {":", 2, 0, 59}, {":", 2, 0, 60}};

/* ---- the calendar ------------------------------------------------------------------------ */

/* Years are counted from March here, so that leap days come last. */
int time_day_number(int year, int month, int day)
{
    year -= month <= 2;
    month += month <= 2 ? 9 : -3;
    return 365 * year + year / 4 - year / 100 + year / 400 + (153 * month + 2) / 5 + day - 307;
}

bool time_text_has_valid_day(const struct time_text *t)
{
    const int *f = t->fields;

    return f[TIME_MONTH] >= 1 && f[TIME_MONTH] <= 12 && f[TIME_DAY] >= 1 &&
           time_day_number(f[TIME_YEAR], f[TIME_MONTH], f[TIME_DAY]) <
               time_day_number(f[TIME_YEAR], f[TIME_MONTH] + 1, 1);
}

int64_t time_text_seconds(const struct time_text *t)
{
    const int *f = t->fields;
    int64_t day = time_day_number(f[TIME_YEAR], f[TIME_MONTH], f[TIME_DAY]) - UNIX_DAY;

    return ((day * 24 + f[TIME_HOUR]) * 60 + f[TIME_MINUTE] - t->offset_minutes) * 60 +
           f[TIME_SECOND];
}

bool time_text_set_seconds(struct time_text *t, int64_t seconds)
{
    int *f = t->fields, day;

    if (seconds < FIRST_SECOND || seconds >= END_SECOND)
        return false;
    seconds -= FIRST_SECOND;
    day = (int)(seconds / DAY_SECONDS);
    f[TIME_YEAR] = day / 366 + 1;
    while (time_day_number(f[TIME_YEAR] + 1, 1, 1) <= day)
        f[TIME_YEAR]++;
    f[TIME_MONTH] = (day - time_day_number(f[TIME_YEAR], 1, 1)) / 31 + 1;
    f[TIME_MONTH] += time_day_number(f[TIME_YEAR], f[TIME_MONTH] + 1, 1) <= day;
    f[TIME_DAY] = day - time_day_number(f[TIME_YEAR], f[TIME_MONTH], 0);
    f[TIME_HOUR] = (int)(seconds / 3600 % 24);
    f[TIME_MINUTE] = (int)(seconds / 60 % 60);
    f[TIME_SECOND] = (int)(seconds % 60);
    t->offset_minutes = 0;
    return true;
}

bool time_text_of_real(double seconds, struct time_text *ret)
{
    int64_t whole;
    uint32_t us;

    if (!(seconds >= (double)FIRST_SECOND && seconds < (double)END_SECOND))
        return false;
    whole = (int64_t)seconds;
    whole -= (double)whole > seconds;
    us = (uint32_t)((seconds - (double)whole) * 1e6 + 0.5);
    *ret = (struct time_text){.n_fields = TIME_N_FIELDS,
                              .nanoseconds = 1000 * (us < 1000000 ? us : us - 1),
                              .n_decimals = us > 0 ? 6 : 0,
                              .has_zone = true};
    return time_text_set_seconds(ret, whole);
}

/* ---- ISO 8601 ---------------------------------------------------------------------------- */

static bool is_digit_at(struct slice s, size_t i)
{
    return i < s.len && s.data[i] >= '0' && s.data[i] <= '9';
}

/* True if one of the signs comes next, and a digit after it. */
static bool is_at_part(struct slice s, const char *signs)
{
    return is_digit_at(s, 1) && s.data[0] && strchr(signs, s.data[0]);
}

static bool take_number(struct slice *s, size_t n_digits, int max, int *ret)
{
    *ret = 0;
    for (size_t i = 0; i < n_digits; i++) {
        if (!is_digit_at(*s, i))
            return false;
        *ret = 10 * *ret + (s->data[i] - '0');
    }
    *s = slice_from(*s, n_digits);
    return *ret <= max;
}

static bool take_fields(struct slice *s, struct time_text *t)
{
    size_t f = TIME_YEAR;

    do {
        if (f == TIME_HOUR)
            t->separator = (char)s->data[0];
        *s = slice_from(*s, f > TIME_YEAR);
        if (!take_number(s, forms[f].n_digits, forms[f].max, &t->fields[f]) ||
            t->fields[f] < forms[f].min)
            return false;
    } while (++f < TIME_N_FIELDS && is_at_part(*s, forms[f].separators));
    t->n_fields = f;
    return f > TIME_MONTH && time_text_has_valid_day(t);
}

static void take_fraction(struct slice *s, struct time_text *t)
{
    if (t->n_fields < TIME_N_FIELDS || !is_at_part(*s, ".,"))
        return;
    *s = slice_from(*s, 1);
    for (uint32_t unit = 100000000; is_digit_at(*s, 0); unit /= 10, *s = slice_from(*s, 1)) {
        t->nanoseconds += unit * (uint32_t)(s->data[0] - '0');
        t->n_decimals += unit > 0;
    }
}

static bool take_offset(struct slice *s, int *ret_minutes)
{
    struct slice rest = *s;
    int sign, hours, minutes = 0;

    (void)slice_take_text(&rest, " ");
    if (!is_at_part(rest, "+-"))
        return false;
    sign = rest.data[0] == '-' ? -1 : 1;
    rest = slice_from(rest, 1);
    if (!take_number(&rest, 2, 23, &hours))
        return false;
    rest = slice_from(rest, is_at_part(rest, ":"));
    if (is_digit_at(rest, 0) && !take_number(&rest, 2, 59, &minutes))
        return false;
    *ret_minutes = sign * (60 * hours + minutes);
    *s = rest;
    return true;
}

size_t time_text_read(struct slice text, struct time_text *ret)
{
    struct slice rest = text;

    *ret = (struct time_text){.fields = {1, 1, 1}};
    if (!take_fields(&rest, ret))
        return 0;
    ret->fields_len = text.len - rest.len;
    take_fraction(&rest, ret);
    ret->has_zone = ret->separator &&
                    (slice_take_text(&rest, "Z") || slice_take_text(&rest, "z") ||
                     slice_take_text(&rest, " UTC") || take_offset(&rest, &ret->offset_minutes));
    return text.len - rest.len;
}

static size_t put_digits(char *to, size_t n_digits, uint32_t number)
{
    for (size_t i = n_digits; i > 0; i--, number /= 10)
        to[i - 1] = (char)('0' + number % 10);
    return n_digits;
}

size_t time_text_write(const struct time_text *t, char *ret)
{
    uint32_t fraction = t->nanoseconds;
    size_t len = 0;

    for (size_t f = TIME_YEAR; f < t->n_fields; f++) {
        if (f > TIME_YEAR)
            ret[len++] = forms[f].separators[0];
        len += put_digits(ret + len, forms[f].n_digits, (uint32_t)t->fields[f]);
    }
    if (t->n_decimals > 0) {
        for (size_t i = t->n_decimals; i < TIME_FRACTION_DIGITS; i++)
            fraction /= 10;
        ret[len++] = '.';
        len += put_digits(ret + len, t->n_decimals, fraction);
    }
    ret[len] = '\0';
    return len;
}

/* ---- comparisons ------------------------------------------------------------------------- */

/* Most strings are no times, and cost only the first two tests. */
static bool read_whole(struct slice text, struct time_text *ret)
{
    return text.len >= strlen("2026-12-31T23") && text.data[4] == '-' &&
           time_text_read(text, ret) == text.len && ret->separator;
}

uint32_t time_text_spelling(struct slice text)
{
    struct time_text t;

    return read_whole(text, &t)
               ? (uint32_t)(t.offset_minutes + DAY_MINUTES) << 8 | (uint8_t)t.separator
               : 0;
}

/* Also one whose day and month could be swapped. */
static bool read_any(struct slice text, bool is_day_first, struct time_text *ret)
{
    return text.len >= strlen("2026/1/1") && text.len < TIME_TEXT_BYTES &&
           time_text_parse(text, is_day_first, ret) && !ret->has_short_year;
}

bool time_text_is_time(struct slice text)
{
    struct time_text t;

    return read_whole(text, &t) || (read_any(text, true, &t) && !t.has_order);
}

static bool read_both(struct slice a, struct slice b, bool is_day_first, struct time_text *x,
                      struct time_text *y)
{
    if (time_text_read(a, x) == a.len && time_text_read(b, y) == b.len)
        return a.len > 0 && b.len > 0 && x->separator && y->separator;
    return read_any(a, is_day_first, x) && read_any(b, is_day_first, y) && !slice_begins(a, b) &&
           !slice_begins(b, a);
}

static bool holds(unsigned outcomes, int64_t order)
{
    return outcomes & (order < 0 ? TIME_LESS : order > 0 ? TIME_GREATER : TIME_EQUAL);
}

static bool misleads(struct slice a, struct slice b, bool is_day_first, unsigned outcomes)
{
    struct time_text x, y;
    int64_t order;

    if (!read_both(a, b, is_day_first, &x, &y))
        return false;
    order = time_text_seconds(&x) - time_text_seconds(&y);
    order = order ? order : (int64_t)x.nanoseconds - y.nanoseconds;
    return holds(outcomes, order) != holds(outcomes, slice_compare(a, b));
}

/* Spares most strings a second reading. */
static bool may_have_order(struct slice text)
{
    return is_digit_at(text, 0) && !(is_digit_at(text, 1) && is_digit_at(text, 2));
}

bool time_text_misleads(struct slice a, struct slice b, unsigned outcomes)
{
    return misleads(a, b, true, outcomes) ||
           ((may_have_order(a) || may_have_order(b)) && misleads(a, b, false, outcomes));
}
