/* decimal_sum: adds two JSON numbers exactly, digit by digit: 0.1 + 0.2 is 0.3. Pure.
 *
 * The sum of two integers is an integer, and must fit int64_t. If either number has a point or an
 * exponent, the sum has as many decimal places as the longer one, and at least one: 19.99 + 0.01 is
 * 20.00. Nothing is ever rounded.
 */
#ifndef QUOIT_PROTO_QUERY_DECIMAL_SUM_H
#define QUOIT_PROTO_QUERY_DECIMAL_SUM_H

#include "proto/base/slice.h"

/* Digits on each side of the point: enough for all 17 digits of a double from 1e-48 to 1e63. */
#define DECIMAL_SUM_DIGITS 64
/* With a sign and the point. */
#define DECIMAL_SUM_BYTES (2 * DECIMAL_SUM_DIGITS + 2)

/* Returns the length of the sum, which has no NUL; -ERR_NOT_NUMBER; or -ERR_OVERFLOW if a number
 * or the sum is out of range. */
int decimal_sum(struct slice a, struct slice b, char ret[DECIMAL_SUM_BYTES]);
/* Whether the text is one JSON number with at most DECIMAL_SUM_DIGITS on each side of its point. */
bool decimal_sum_takes(struct slice number);

#endif
