/* stale_access: see stale_access.h. */
#include "server/core/access/stale_access.h"

static bool majority_confirms_since(uint64_t since_ms, uint64_t epoch,
                                    const struct stale_access_voter *voters, size_t n_voters)
{
    size_t n = 0;

    for (size_t i = 0; i < n_voters; i++)
        n += voters[i].heard_ms >= since_ms && voters[i].epoch <= epoch;
    return n > n_voters / 2;
}

bool stale_access_check(struct stale_access *c, uint64_t epoch,
                        const struct stale_access_voter *voters, size_t n_voters, uint64_t now_ms)
{
    for (size_t i = 0; i < n_voters; i++)
        if (voters[i].heard_ms > c->confirmed_ms &&
            majority_confirms_since(voters[i].heard_ms, epoch, voters, n_voters))
            c->confirmed_ms = voters[i].heard_ms;
    return now_ms > c->confirmed_ms + c->limit_ms;
}
