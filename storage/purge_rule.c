/* purge_rule: see purge_rule.h.
 *
 * A record below the closed watermark is on every slot, or has been replaced by a newer one, so it
 * may be removed. Below the opened watermark, a slot that is down may still hold an older value of
 * the key. The record must win against that value, so its header stays. In a bucket with a change
 * feed, consumers may still need to learn of a deletion or an expiry, so headers also stay above
 * the kept watermark.
 *
 * A zone in which long-lived records expire one by one always contains an expired record. Reading
 * the zone for each of them would cost far more than writing them did. So a purge also estimates
 * when the next purge will be worthwhile. The estimate errs early, by at most half of the time
 * until then.
 */
#include "storage/purge_rule.h"

enum purge_outcome purge_rule_apply(const struct store_purge *what, uint32_t bucket,
                                    const struct state *state)
{
    struct purge_floor closed = what->closed;

    if (bucket_ids_have(what->feeds, bucket))
        closed = purge_floor_up_to(closed, what->kept);
    if (purge_floor_forgets(closed, state) || bucket_ids_have(what->dropped, bucket))
        return PURGE_RULE_REMOVED;
    if (!state_is_gone(state) && purge_floor_forgets(what->opened, state))
        return PURGE_RULE_HOLLOW;
    return PURGE_RULE_STAYS;
}

void purge_expiries_init(struct purge_expiries *e, uint64_t from_ms)
{
    *e = (struct purge_expiries){.from_ms = from_ms, .first_ms = UINT64_MAX};
}

void purge_expiries_add(struct purge_expiries *e, uint64_t expires_ms, uint64_t n)
{
    uint32_t bin =
        expires_ms > e->from_ms ? 64u - (uint32_t)__builtin_clzll(expires_ms - e->from_ms) : 0;

    e->bins[bin < PURGE_RULE_BINS ? bin : PURGE_RULE_BINS - 1] +=
        n; /* a damaged header may claim any moment */
    e->first_ms = expires_ms < e->first_ms ? expires_ms : e->first_ms;
}

void purge_expiries_tell(const struct purge_expiries *e, struct store_info *info)
{
    uint64_t n = 0;

    info->first_end_ms = e->first_ms;
    info->due_ms = UINT64_MAX;
    for (uint32_t i = 0; i < PURGE_RULE_BINS && info->due_ms == UINT64_MAX; i++) {
        uint64_t begin_ms = e->from_ms + (i ? 1ull << (i - 1) : 0);

        n += e->bins[i];
        if (n > 0 && n * STORE_PURGE_SHARE >= info->n_records)
            info->due_ms = begin_ms > e->first_ms ? begin_ms : e->first_ms;
    }
}
