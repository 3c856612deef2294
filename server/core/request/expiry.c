/* expiry: see expiry.h. The time comes from value/clock.h. */
#include "server/core/request/expiry.h"

bool expiry_after(const struct worker *w, uint32_t need, uint64_t ttl_ms, uint64_t *ret_ms)
{
    uint64_t time_ms;

    if (!clock_expiry_ms(&w->clock, w->now_ms, need == 1, &time_ms))
        return false;
    *ret_ms = time_ms < LIMIT_EXPIRES_MS - ttl_ms ? time_ms + ttl_ms : LIMIT_EXPIRES_MS;
    return true;
}

bool expiry_left_for(const struct worker *w, uint32_t need, uint64_t expires_ms, uint64_t *ret_ms)
{
    uint64_t time_ms;

    if (!clock_expiry_ms(&w->clock, w->now_ms, need == 1, &time_ms))
        return false;
    *ret_ms = expires_ms > time_ms ? expires_ms - time_ms : 0;
    return true;
}

void expiry_refuse(struct worker *w, struct op *op, struct effects *out)
{
    struct wire_response res = {.error = {.code = ERR_CLOCK, .retryable = true}};

    res.error.text = slice_str("this node cannot tell when a record expires: other nodes have not "
                               "confirmed its clock since it started");
    op_reply(w, op, &res, out);
}
