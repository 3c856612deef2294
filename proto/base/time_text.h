/* time_text: the one reader of times as text, and the calendar. Pure.
 *
 *     2026-12   2026-12-31   2026-12-31T23   2026-12-31 23:59:59.125+01:00
 *
 * A time zone is Z, " UTC", or an offset: +01, +0100 or +01:00, with or without a space before it.
 * The calendar is the proleptic Gregorian one, and is computed here: the C library's takes a lock
 * that all workers would share.
 */
#ifndef QUOIT_PROTO_BASE_TIME_TEXT_H
#define QUOIT_PROTO_BASE_TIME_TEXT_H

#include "proto/base/slice.h"

/* Holds a time with nanoseconds and a zone. */
#define TIME_TEXT_BYTES sizeof("2026-12-31 23:59:59.123456789 +01:00")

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
    size_t fields_len;         /* their bytes, without fraction and zone */
    char separator;            /* before the hour; or 0 */
    uint32_t nanoseconds;
    bool has_zone;
    int offset_minutes; /* east of UTC */
};

/* Reads the time with which the text begins, and returns its length; 0: there is none. */
size_t time_text_read(struct slice text, struct time_text *ret);
/* Unix seconds. A time without a zone counts as UTC. */
int64_t time_text_seconds(const struct time_text *t);
/* Days since 0001-01-01, a Monday. Month 13 is the next January. */
int time_day_number(int year, int month, int day);

/* Bits for the results of a comparison that make it true. */
enum time_outcome {
    TIME_LESS = 1,
    TIME_EQUAL = 2,
    TIME_GREATER = 4
};

/* Equal for times that sort alike as text, to the second. 0: the text is no time with an hour. */
uint32_t time_text_spelling(struct slice text);
/* True if both are such times, and comparing their bytes gives another truth than comparing the
 * instants. */
bool time_text_misleads(struct slice a, struct slice b, unsigned outcomes);

#endif
