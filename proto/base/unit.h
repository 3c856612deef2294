/* unit: parses a number with a unit, such as a size or a duration. The whole text must match. Pure.
 */
#ifndef QUOIT_PROTO_BASE_UNIT_H
#define QUOIT_PROTO_BASE_UNIT_H

#include <stdint.h>

/* A list of units ends with {NULL, 0}. The name "" allows a bare number. */
struct unit {
    const char *name;
    uint64_t factor;
};

enum unit_flag {
    UNIT_ANY_CASE = 1,  /* of the unit's name */
    UNIT_FRACTIONS = 2, /* as in 0.5s and 1e3k; the result is rounded, and below 10^18 */
    UNIT_CLOSE = 4 /* refuses a fraction that rounding would change by more than 1 %, like 0.5 */
};

/* 0, or -ERR_CONFIG, also if number times unit is above max. flags: of enum unit_flag. */
int unit_parse(const char *text, const struct unit *units, unsigned flags, uint64_t max,
               uint64_t *ret);

#endif
