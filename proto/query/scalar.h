/* scalar: the SQL functions date_trunc and substr. Pure.
 *
 * Nodes group by them, and the client registers the same code with SQLite, so the answer does not
 * depend on where they run.
 */
#ifndef QUOIT_PROTO_QUERY_SCALAR_H
#define QUOIT_PROTO_QUERY_SCALAR_H

#include "proto/query/datum.h"

#define SCALAR_UNITS "second, minute, hour, day, week, month, quarter or year"
#define SCALAR_TIME_BYTES sizeof("2026-12-31T23:59:59")
#define SCALAR_PREFIX_MAX 128u /* characters; what the byte of a function has room for */

/* A function of one value, as a byte of a program. */
enum scalar_function {
    SCALAR_NONE,
    /* date_trunc: */
    SCALAR_SECOND,
    SCALAR_MINUTE,
    SCALAR_HOUR,
    SCALAR_DAY,
    SCALAR_WEEK, /* begins on Monday */
    SCALAR_MONTH,
    SCALAR_QUARTER,
    SCALAR_YEAR,
    SCALAR_PREFIX = 127 /* plus n, from 1: substr(x, 1, n) */
};

static inline bool scalar_is_known(uint8_t function)
{
    return function <= SCALAR_YEAR || function > SCALAR_PREFIX;
}

/* The unit of this name, in any case; or SCALAR_NONE. */
enum scalar_function scalar_unit(struct slice name);

/* Whether date_trunc accepts the value. */
bool scalar_is_time(const struct datum *d);

/* Rounds a time down. A number is Unix seconds, and gives an integer. ISO 8601 text, from
 * `2026-12` to any precision, gives text in `room`; it is taken as written, without its time zone.
 * Any other value, or a year outside 1 to 9999, gives null. */
struct datum scalar_date_trunc(enum scalar_function unit, const struct datum *d,
                               char room[SCALAR_TIME_BYTES]);

/* SQLite's substr(CAST(d AS TEXT), from, length), in which booleans are 1 and 0. For all the rest,
 * pass INT32_MAX as length. *ret borrows from `d` or `room`. 0 or -ERR_NO_MEMORY. */
int scalar_substr(const struct datum *d, int32_t from, int32_t length, struct buf *room,
                  struct datum *ret);

/* Applies a known function. Borrows and returns as scalar_substr. */
int scalar_apply(uint8_t function, const struct datum *d, struct buf *room, struct datum *ret);

#endif
