/* date: converts a date as people and spreadsheets write it to ISO 8601, which sorts as text. Pure.
 *
 *     3/14/2024   14.03.24   2024/03/14   Mar 14, 2024   14-Mar-24      2024-03-14
 *     Thu, 14 Mar 2024 9:30 PM                                          2024-03-14T21:30:00
 *     2024-03-14 09:30:00.25+02                                         2024-03-14T07:30:00.25Z
 *     March 2024                                                        2024-03
 *
 * Names are English. A time with an offset becomes UTC; one without stays as it is.
 */
#ifndef QUOIT_CLIENT_DATE_H
#define QUOIT_CLIENT_DATE_H

#include "proto/base/slice.h"

/* Years of two digits mean this year and the 99 after it, as in POSIX. */
#define DATE_SHORT_YEAR_FIRST 1969

struct date {
    char iso[sizeof("2024-03-14T09:30:00.123456789Z")];
    bool has_short_year;
    bool has_order; /* is_day_first has decided which number is the day */
};

/* False if the text is no date of the calendar. is_day_first decides only between two numbers
 * before the year. */
bool date_read(struct slice text, bool is_day_first, struct date *ret);
/* The same for a spreadsheet's serial number: days since 1899-12-30, with the time as a
 * fraction. */
bool date_read_serial(struct slice text, struct date *ret);
/* Pads a time of day to nine decimals, for keys: 09:30:00.5Z would sort before 09:30:00Z. */
struct date date_padded(struct date date);

#endif
