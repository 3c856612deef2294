/* time_period: the hours, days, months or years that are the key prefixes of a time bucket. Pure.
 *
 *     hour 2026-12-29T13     day 2026-12-29     month 2026-12     year 2026
 *
 * Periods are in UTC, and their names sort chronologically. A period's *number* counts from the one
 * that starts in 1970. Times after the year 9999 have no name.
 */
#ifndef QUOIT_PROTO_TIME_PERIOD_H
#define QUOIT_PROTO_TIME_PERIOD_H

#include "proto/base/slice.h"
#include "proto/enums.wire.h"

struct period_name {
    char s[sizeof("2026-12-29T13")];
};

/* "hour", "day", "month", "year"; "" for PERIOD_NONE. */
const char *period_word(enum period every);

/* In the rest, `every` is not PERIOD_NONE. Times are milliseconds since 1970. */
uint32_t period_at(enum period every, uint64_t ms);
uint64_t period_begin_ms(enum period every, uint32_t number);
struct period_name period_name(enum period every, uint32_t number);
/* False if the text is not exactly the name of a period. */
bool period_parse(enum period every, struct slice text, uint32_t *ret_number);

#endif
