/* rate_words: the sentence about a rate that is reached. See rate.h. */
#include "server/core/limits/rate.h"

#include "proto/base/chars.h"
#include "server/core/placement/cuts.h"
#include "server/core/ring/ring_limits.h"
#include "server/core/value/amount.h"

#include <inttypes.h>

void rate_tell_reached(const struct wire_ring *ring, const struct wire_limit *limit,
                       enum rate_measure measure, char *ret, size_t size)
{
    *ret = '\0';
    if (limit->first_part.len > 0)
        chars_append(ret, size, "key prefix %s of ", cuts_show(limit->first_part).s);
    chars_append(ret, size, "%s %s has reached its limit of ", limit->bucket ? "bucket" : "user",
                 cuts_show(limit->bucket ? ring_limits_bucket_name(ring, limit) : limit->user).s);
    if (measure == RATE_BYTES)
        chars_append(ret, size, "%s", amount_of_bytes(limit->byte_rate).s);
    else
        chars_append(ret, size, "%" PRIu64 " request%s", limit->rate, limit->rate == 1 ? "" : "s");
    chars_append(ret, size, " a second: slow down, or have it raised with `quoit admin limit set`");
}
