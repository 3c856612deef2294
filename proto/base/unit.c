/* unit: see unit.h. */
#include "proto/base/unit.h"

#include "proto/base/err.h"

#include <errno.h>
#include <stdbool.h>
#include <stdlib.h>
#include <string.h>

/* 0: there is no such unit. */
static uint64_t factor_of(const char *name, const struct unit *units, unsigned flags)
{
    int (*compare)(const char *, const char *) = flags & UNIT_ANY_CASE ? strcasecmp : strcmp;

    while (units->name && compare(name, units->name) != 0)
        units++;
    return units->factor;
}

int unit_parse(const char *text, const struct unit *units, unsigned flags, uint64_t max,
               uint64_t *ret)
{
    uint64_t factor, n;
    char *end;
    bool ok;

    /* The C library takes more than people mean: nan, inf, 0x, blanks, signs. */
    if (((*text < '0' || *text > '9') && *text != '.') || strncasecmp(text, "0x", 2) == 0)
        return -ERR_CONFIG;
    if (flags & UNIT_FRACTIONS) {
        double value = strtod(text, &end);

        factor = factor_of(end, units, flags);
        value *= (double)factor;
        ok = value < 1e18;
        n = ok ? (uint64_t)(value + 0.5) : 0;
        if (flags & UNIT_CLOSE)
            ok = ok && (double)n >= value * 0.99 && (double)n <= value * 1.01;
    } else {
        errno = 0;
        n = strtoull(text, &end, 10);
        factor = factor_of(end, units, flags);
        ok = errno == 0 && !__builtin_mul_overflow(n, factor, &n);
    }
    if (!ok || end == text || factor == 0 || n > max)
        return -ERR_CONFIG;
    *ret = n;
    return 0;
}
