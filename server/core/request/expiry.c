/* expiry: see expiry.h. The time comes from value/clock.h. */
#include "server/core/request/expiry.h"

static bool time_of(const struct worker *w, const struct op *op, uint64_t *ret_ms)
{
    return clock_expiry_ms(&w->clock, w->now_ms, op->need == 1, ret_ms);
}

bool expiry_stamp(const struct worker *w, struct op *op)
{
    uint64_t time_ms;

    if (!time_of(w, op, &time_ms))
        return false;
    op->state.expires_ms =
        time_ms < LIMIT_EXPIRES_MS - op->ttl_ms ? time_ms + op->ttl_ms : LIMIT_EXPIRES_MS;
    return true;
}

bool expiry_left_ms(const struct worker *w, const struct op *op, uint64_t expires_ms,
                    uint64_t *ret_ms)
{
    uint64_t time_ms;

    if (!time_of(w, op, &time_ms))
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
