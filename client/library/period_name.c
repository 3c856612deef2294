/* period_name: implements quoit_period_name with the calendar that the nodes use. */
#include "proto/api/quoit.h"
#include "proto/time_period.h"

#include <assert.h>
#include <string.h>

static_assert(QUOIT_PERIOD_NAME_BYTES == sizeof(struct period_name), "the longest name");

int quoit_period_name(enum quoit_period every, uint64_t ms, char ret[QUOIT_PERIOD_NAME_BYTES])
{
    struct period_name name;

    if (every < QUOIT_PERIOD_HOUR || every > QUOIT_PERIOD_YEAR)
        return -QUOIT_ERR_BAD_REQUEST;
    if (period_at(PERIOD_YEAR, ms) == period_at(PERIOD_YEAR, UINT64_MAX))
        return -QUOIT_ERR_BAD_REQUEST; /* period_at clamps such a time */
    name = period_name((enum period)every, period_at((enum period)every, ms));
    memcpy(ret, name.s, sizeof(name.s));
    return 0;
}
