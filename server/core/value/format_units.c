/* format_units: see format_units.h. */
#include "server/core/value/format_units.h"

#include <inttypes.h>
#include <stdio.h>

struct formatted_amount format_units_bytes(uint64_t n)
{
    static const char *const units[] = {"KiB", "MiB", "GiB", "TiB"};
    double value = (double)n / 1024;
    struct formatted_amount a;
    int i = 0;

    if (n < 1024) {
        snprintf(a.s, sizeof(a.s), "%" PRIu64 " %s", n, n == 1 ? "byte" : "bytes");
        return a;
    }
    for (; value >= 1024 && i < 3; i++)
        value /= 1024;
    snprintf(a.s, sizeof(a.s), "%.1f %s", value, units[i]);
    return a;
}

struct formatted_amount format_units_time(uint64_t ms)
{
    static const struct {
        const char *name;
        uint64_t ms;
    } units[] = {{"day", 86400000},
                 {"hour", 3600000},
                 {"minute", 60000},
                 {"second", 1000},
                 {"millisecond", 1}};
    struct formatted_amount a;
    size_t i = 0;

    while (ms % units[i].ms != 0)
        i++;
    snprintf(a.s, sizeof(a.s), "%" PRIu64 " %s%s", ms / units[i].ms, units[i].name,
             ms == units[i].ms ? "" : "s");
    return a;
}
