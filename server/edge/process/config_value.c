/* config_value: sizes, durations, dates, numbers and booleans as people write them.
 *
 * A unit is part of the text and never guessed: "64GiB" is 2^36 bytes, "64GB" is 64 * 10^9, "64" is
 * 64 bytes; "5" is no duration. Anything left over after the value is an error, so that "10 s" and
 * "3,5" are rejected instead of half understood.
 */
#include "proto/base/err.h"
#include "proto/base/time_text.h"
#include "proto/base/unit.h"
#include "server/edge/process/config.h"
#include <string.h>

int config_size_parse(const char *text, uint64_t *ret)
{
    static const struct unit units[] = {{"", 1},
                                        {"B", 1},
                                        {"KiB", 1u << 10},
                                        {"MiB", 1u << 20},
                                        {"GiB", 1u << 30},
                                        {"TiB", 1ull << 40},
                                        {"Ki", 1u << 10},
                                        {"Mi", 1u << 20},
                                        {"Gi", 1u << 30},
                                        {"Ti", 1ull << 40},
                                        {"KB", 1000},
                                        {"MB", 1000000},
                                        {"GB", 1000000000},
                                        {"TB", 1000000000000},
                                        {NULL, 0}};
    unsigned fractions = strchr(text, '.') ? UNIT_FRACTIONS | UNIT_CLOSE : 0;

    return unit_parse(text, units, UNIT_ANY_CASE | fractions, UINT64_MAX, ret);
}

int config_duration_parse(const char *text, uint32_t *ret_ms)
{
    static const struct unit units[] = {
        {"ms", 1}, {"s", 1000}, {"m", 60000}, {"h", 3600000}, {NULL, 0}};
    uint64_t ms;

    if (unit_parse(text, units, 0, UINT32_MAX, &ms) < 0)
        return -ERR_CONFIG;
    *ret_ms = (uint32_t)ms;
    return 0;
}

int config_date_parse(const char *text, uint64_t *ret_ms)
{
    struct time_text t;

    if (!time_text_parse_clear(slice_str(text), &t) || !t.has_zone || time_text_seconds(&t) <= 0)
        return -ERR_CONFIG;
    *ret_ms = (uint64_t)time_text_seconds(&t) * 1000; /* parts of a second are dropped */
    return 0;
}

int config_number_parse(const char *text, uint32_t min, uint32_t max, uint32_t *ret)
{
    static const struct unit bare[] = {{"", 1}, {NULL, 0}};
    uint64_t n;

    if (unit_parse(text, bare, 0, max, &n) < 0 || n < min)
        return -ERR_CONFIG;
    *ret = (uint32_t)n;
    return 0;
}

/* Accepts YAML's words for true and false. */
int config_bool_parse(const char *text, bool *ret)
{
    static const char *const words[][2] = {{"false", "true"}, {"False", "True"}, {"FALSE", "TRUE"},
                                           {"no", "yes"},     {"No", "Yes"},     {"NO", "YES"},
                                           {"off", "on"},     {"Off", "On"},     {"OFF", "ON"}};

    for (size_t i = 0; i < sizeof(words) / sizeof(words[0]); i++)
        for (int yes = 0; yes < 2; yes++)
            if (strcmp(text, words[i][yes]) == 0) {
                *ret = yes;
                return 0;
            }
    return -ERR_CONFIG;
}
