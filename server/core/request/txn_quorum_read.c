/* txn_quorum_read: see txn_quorum_read.h. */
#include "server/core/request/txn_quorum_read.h"

#include "server/core/request/expiry.h"

void txn_read_reply(struct worker *w, struct op *op, const struct state *state, bool is_gone,
                    struct effects *out)
{
    struct wire_lead_reply reply = {0};
    uint64_t left_ms = 0;

    if (state->kind == STATE_NONE || (state->intent && op->strong.update.waits) ||
        (state->expires_ms &&
         (is_gone || !expiry_left_ms(w, op, state->expires_ms, &left_ms) || left_ms == 0))) {
        op_to_leader(w, op);
        return;
    }
    if (state->intent)
        reply.result.intent = state->origin;
    else
        reply.result = (struct wire_update_result){.existed = !state->deleted,
                                                   .version = state_shown_version(state),
                                                   .value = state->value,
                                                   .type = state->type,
                                                   .expires_ms = state->expires_ms,
                                                   .time_ms = state->expires_ms - left_ms};
    reply.result.stored_bytes = state->intent ? 0 : (uint32_t)state->value.len;
    reply.result.meets_barrier = op->strong.meets_barrier;
    op_tell_internal(w, op, &reply, out);
    op_free(w, op);
}
