/* scalar: see scalar.h.
 *
 * The calendar is the proleptic Gregorian one, and is computed here: the C library's takes a lock
 * that all workers would share.
 */
#include "proto/query/scalar.h"

#include "proto/base/err.h"
#include "proto/base/number.h"
#include "proto/query/number_text.h"

#define DAY_SECONDS INT64_C(86400)
#define UNIX_DAY 719162 /* 1970-01-01. Day 0 is 0001-01-01, a Monday */
#define END_DAY 3652059 /* 10000-01-01 */

enum field {
    YEAR,
    MONTH,
    DAY,
    HOUR,
    MINUTE,
    SECOND,
    N_FIELDS
};

static const struct {
    const char *separators; /* before its digits; the first one is written */
    size_t n_digits;
    int min, max;
} fields[N_FIELDS] = {{"", 4, 1, 9999},  {"-", 2, 1, 12}, {"-", 2, 1, 31},
                      {"Tt ", 2, 0, 23}, {":", 2, 0, 59}, {":", 2, 0, 60}};

static const struct {
    const char *name;
    enum field last; /* the last field that it keeps */
} units[] = {[SCALAR_SECOND] = {"second", SECOND},  [SCALAR_MINUTE] = {"minute", MINUTE},
             [SCALAR_HOUR] = {"hour", HOUR},        [SCALAR_DAY] = {"day", DAY},
             [SCALAR_WEEK] = {"week", DAY},         [SCALAR_MONTH] = {"month", MONTH},
             [SCALAR_QUARTER] = {"quarter", MONTH}, [SCALAR_YEAR] = {"year", YEAR}};

enum scalar_function scalar_unit(struct slice name)
{
    for (int unit = SCALAR_SECOND; unit <= SCALAR_YEAR; unit++) {
        size_t n = 0;

        while (n < name.len && (name.data[n] | 0x20) == units[unit].name[n])
            n++;
        if (n == name.len && !units[unit].name[n])
            return (enum scalar_function)unit;
    }
    return SCALAR_NONE;
}

/* ---- the calendar ------------------------------------------------------------------------ */

/* Month 13 is the next January. Years are counted from March here, so that leap days come last. */
static int day_of(int year, int month, int day)
{
    year -= month <= 2;
    month += month <= 2 ? 9 : -3;
    return 365 * year + year / 4 - year / 100 + year / 400 + (153 * month + 2) / 5 + day - 307;
}

static void set_date(int day, int t[N_FIELDS])
{
    t[YEAR] = day / 366 + 1;
    while (day_of(t[YEAR] + 1, 1, 1) <= day)
        t[YEAR]++;
    t[MONTH] = (day - day_of(t[YEAR], 1, 1)) / 31 + 1;
    t[MONTH] += day_of(t[YEAR], t[MONTH] + 1, 1) <= day;
    t[DAY] = day - day_of(t[YEAR], t[MONTH], 0);
}

static bool read_seconds(double real, int t[N_FIELDS])
{
    int64_t seconds;

    if (real < (double)(-UNIX_DAY * DAY_SECONDS) ||
        real >= (double)((END_DAY - UNIX_DAY) * DAY_SECONDS))
        return false;
    seconds = (int64_t)real;
    seconds += UNIX_DAY * DAY_SECONDS - ((double)seconds > real);
    set_date((int)(seconds / DAY_SECONDS), t);
    t[HOUR] = (int)(seconds / 3600 % 24);
    t[MINUTE] = (int)(seconds / 60 % 60);
    t[SECOND] = (int)(seconds % 60);
    return true;
}

static bool is_digit(char c)
{
    return c >= '0' && c <= '9';
}

/* A fraction, a time zone, or the rest of a key may follow a time. " PM" may not. */
static bool is_end_of_time(const char *rest)
{
    if (rest[0] == ' ')
        return rest[1] == '+' || rest[1] == '-' || strncmp(rest, " UTC", 4) == 0;
    return !rest[0] || strchr(".,Zz+-:/#_|", rest[0]);
}

static bool read_iso(const struct datum *d, int t[N_FIELDS])
{
    char text[SCALAR_TIME_BYTES + 4] = "";
    struct datum_pieces pieces = datum_pieces(d);
    const char *at = text;
    size_t len = 0, f = YEAR;

    for (struct slice piece; len < sizeof(text) - 1 && datum_next_piece(&pieces, &piece);) {
        piece.len = min_u64(piece.len, sizeof(text) - 1 - len);
        memcpy(text + len, piece.data, piece.len);
        len += piece.len;
    }
    do {
        at += f > YEAR;
        t[f] = 0;
        for (size_t i = 0; i < fields[f].n_digits; i++) {
            if (!is_digit(*at))
                return false;
            t[f] = 10 * t[f] + (*at++ - '0');
        }
        if (t[f] < fields[f].min || t[f] > fields[f].max)
            return false;
    } while (++f < N_FIELDS && *at && strchr(fields[f].separators, *at) && is_digit(at[1]));
    return f > MONTH && is_end_of_time(at) &&
           day_of(t[YEAR], t[MONTH], t[DAY]) < day_of(t[YEAR], t[MONTH] + 1, 1);
}

static struct datum write_iso(const int t[N_FIELDS], char room[SCALAR_TIME_BYTES])
{
    size_t len = 0;

    for (size_t f = YEAR; f < N_FIELDS; f++) {
        int rest = t[f];

        if (f > YEAR)
            room[len++] = fields[f].separators[0];
        for (size_t i = fields[f].n_digits; i > 0; i--, rest /= 10)
            room[len + i - 1] = (char)('0' + rest % 10);
        len += fields[f].n_digits;
    }
    return datum_string(slice_of(room, len));
}

static bool read_time(const struct datum *d, int t[N_FIELDS])
{
    return d->type == DATUM_STRING
               ? read_iso(d, t)
               : datum_class(d) == DATUM_REAL && read_seconds(datum_double(d), t);
}

bool scalar_is_time(const struct datum *d)
{
    int t[N_FIELDS] = {1, 1, 1};

    return read_time(d, t);
}

struct datum scalar_date_trunc(enum scalar_function unit, const struct datum *d,
                               char room[SCALAR_TIME_BYTES])
{
    int t[N_FIELDS] = {1, 1, 1};

    if (!read_time(d, t))
        return (struct datum){.type = DATUM_NULL};
    for (size_t f = units[unit].last + 1; f < N_FIELDS; f++)
        t[f] = fields[f].min;
    if (unit == SCALAR_QUARTER)
        t[MONTH] -= (t[MONTH] - 1) % 3;
    if (unit == SCALAR_WEEK)
        set_date(day_of(t[YEAR], t[MONTH], t[DAY]) / 7 * 7, t);
    if (d->type == DATUM_STRING)
        return write_iso(t, room);
    return datum_integer((day_of(t[YEAR], t[MONTH], t[DAY]) - UNIX_DAY) * DAY_SECONDS +
                         (t[HOUR] * 3600 + t[MINUTE] * 60 + t[SECOND]));
}

/* ---- substrings -------------------------------------------------------------------------- */

/* The text of a value that is not null. */
static int text_of(const struct datum *d, struct buf *room, struct slice *ret)
{
    struct datum_pieces pieces = datum_pieces(d);
    char digits[DECIMAL_TEXT_BYTES] = "";
    int r = 0;

    room->len = 0;
    if (d->type == DATUM_BOOLEAN)
        r = buf_append(room, d->boolean ? "1" : "0", 1);
    else if (d->type < DATUM_STRING)
        r = buf_append(room, digits, decimal_print_as_sqlite(d, digits));
    else
        for (struct slice piece; d->is_raw && r == 0 && datum_next_piece(&pieces, &piece);)
            r = buf_append_slice(room, piece);
    *ret = d->type >= DATUM_STRING && !d->is_raw ? d->bytes : buf_slice(room);
    return r;
}

/* Moves *at over up to n characters, and returns their number. As in SQLite, a NUL ends the text,
 * and bytes need not be UTF-8. */
static int64_t skip(struct slice text, size_t *at, int64_t n)
{
    int64_t i = 0;

    for (; i < n && *at < text.len && text.data[*at]; i++) {
        bool continues = text.data[(*at)++] >= 0xc0;

        while (continues && *at < text.len && (text.data[*at] & 0xc0) == 0x80)
            (*at)++;
    }
    return i;
}

int scalar_substr(const struct datum *d, int32_t from, int32_t length, struct buf *room,
                  struct datum *ret)
{
    size_t begin = 0, end = 0;
    int64_t first, last; /* in characters from 0; `last` is exclusive */
    struct slice text;

    if (d->type == DATUM_NULL) {
        *ret = *d;
        return 0;
    }
    if (text_of(d, room, &text) < 0)
        return -ERR_NO_MEMORY;
    first = last = from < 0 ? from + skip(text, &end, INT64_MAX) : from - 1;
    *(length < 0 ? &first : &last) += length;
    last -= skip(text, &begin, first);
    end = begin;
    skip(text, &end, last);
    *ret = datum_string(end > begin ? slice_of(text.data + begin, end - begin) : slice_str(""));
    return 0;
}

int scalar_apply(uint8_t function, const struct datum *d, struct buf *room, struct datum *ret)
{
    if (function == SCALAR_NONE) {
        *ret = *d;
        return 0;
    }
    if (function > SCALAR_PREFIX)
        return scalar_substr(d, 1, function - SCALAR_PREFIX, room, ret);
    room->len = 0;
    if (buf_reserve(room, SCALAR_TIME_BYTES) < 0)
        return -ERR_NO_MEMORY;
    *ret = scalar_date_trunc(function, d, (char *)room->data);
    return 0;
}
