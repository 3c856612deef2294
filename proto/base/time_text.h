/* time_text: the one reader of times as text, and the calendar. Pure.
 *
 *     ISO 8601   2026-12   2026-12-31   2026-12-31T23   2026-12-31 23:59:59.125+01:00
 *     basic      20261231T2359Z
 *     informal   12/31/2026   31.12.26   2026/12/31   December 2026   Thu, 31 Dec 2026 9:30 PM GMT
 *
 * A time zone is Z, " UTC", or an offset: +01, +0100 or +01:00, with or without a space before it.
 * Names are English. time_parse.c has the forms beyond the first line.
 *
 * The calendar is the proleptic Gregorian one, and is computed here: the C library's takes a lock
 * that all workers would share.
 */
#ifndef QUOIT_PROTO_BASE_TIME_TEXT_H
#define QUOIT_PROTO_BASE_TIME_TEXT_H

#include "proto/base/slice.h"

/* Holds a time with nanoseconds and a zone. */
#define TIME_TEXT_BYTES sizeof("2026-12-31 23:59:59.123456789 +01:00")
#define TIME_FRACTION_DIGITS 9u
/* Years of two digits mean this year and the 99 after it, as in POSIX. */
#define TIME_SHORT_YEAR_FIRST 1969

enum time_field {
    TIME_YEAR,
    TIME_MONTH,
    TIME_DAY,
    TIME_HOUR,
    TIME_MINUTE,
    TIME_SECOND, /* up to 60 */
    TIME_N_FIELDS
};

struct time_text {
    int fields[TIME_N_FIELDS]; /* as written; one that is not has its lowest value */
    size_t n_fields;           /* that are written: at least 2 */
    size_t fields_len;         /* of time_text_read: their bytes, without fraction and zone */
    char separator;            /* of time_text_read: before the hour; or 0 */
    uint32_t nanoseconds;
    size_t n_decimals; /* that are written, up to TIME_FRACTION_DIGITS */
    bool has_zone;
    int offset_minutes; /* east of UTC */
    bool has_short_year;
    bool has_order; /* is_day_first has decided which number is the day */
};

/* Reads the ISO 8601 time with which the text begins, and returns its length; 0: there is none.
 * Nodes group and index by this, so its results must never change. */
size_t time_text_read(struct slice text, struct time_text *ret);

/* These read a whole text. is_day_first decides only between two numbers before the year. */
bool time_text_parse(struct slice text, bool is_day_first, struct time_text *ret);
/* Only the informal forms, which include ISO 8601 with a day, or with minutes. */
bool time_text_parse_informal(struct slice text, bool is_day_first, struct time_text *ret);
/* Only the basic format, also without its T: 20261231, 2026123123. time_text_parse leaves those to
 * callers who know that they are no numbers. */
bool time_text_parse_basic(struct slice text, struct time_text *ret);
/* Any form that has one meaning: no order of day and month, and no century, is guessed. */
bool time_text_parse_clear(struct slice text, struct time_text *ret);

/* Writes n_fields and n_decimals in ISO 8601, without the zone. Returns the length before the NUL,
 * which is the last byte that it writes. */
size_t time_text_write(const struct time_text *t, char *ret);

/* Unix seconds. A time without a zone counts as UTC. */
int64_t time_text_seconds(const struct time_text *t);
/* Sets the fields to those of Unix seconds, and the offset to 0. False, and nothing changes,
 * outside the years 1 to 9999. */
bool time_text_set_seconds(struct time_text *t, int64_t seconds);
/* Likewise makes a whole time in UTC, to the microsecond, which is all that a double holds. */
bool time_text_of_real(double seconds, struct time_text *ret);
/* Days since 0001-01-01, a Monday. Month 13 is the next January. */
int time_day_number(int year, int month, int day);
/* True if the month has that day. */
bool time_text_has_valid_day(const struct time_text *t);

/* Bits for the results of a comparison that make it true. */
enum time_outcome {
    TIME_LESS = 1,
    TIME_EQUAL = 2,
    TIME_GREATER = 4
};

/* Equal for times that sort alike as text, to the second. 0: the text is no time with an hour. */
uint32_t time_text_spelling(struct slice text);
/* True if it is a time with one meaning, in any form, of fewer than TIME_TEXT_BYTES. */
bool time_text_is_time(struct slice text);
/* True if both are times, and comparing their bytes gives another truth than comparing the
 * instants. A date stands for its whole day or month beside times that are written like it. If
 * day and month could be swapped, it is enough that one of the two readings gives another truth. */
bool time_text_misleads(struct slice a, struct slice b, unsigned outcomes);

#endif
