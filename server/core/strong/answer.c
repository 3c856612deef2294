/* answer: finishes an operation, with a reply in the form that its requester needs.
 *
 * There are three outcomes. Done and refused are certain: a refusal is sent only if no slot holds
 * the write, now or later. Everything else is UNKNOWN_OUTCOME.
 */
#include "server/core/strong/strong_impl.h"

#include "server/core/request/scan_reread_keys.h"
#include "server/core/seam/strong_repair_queue.h"
#include "server/core/upkeep/antientropy.h"

#include <assert.h>

void answer_fill_response(enum wire_op kind, const struct wire_update_result *r,
                          struct wire_response *res)
{
    res->type = op_table[kind].result;
    if (kind == OP_UPDATE) {
        res->u.update = *r;
    } else if (kind == OP_GET) {
        res->u.get = (struct wire_get_result){.found = r->existed,
                                              .value = r->value,
                                              .version = r->version,
                                              .replicas = r->replicas,
                                              .expires_ms = r->expires_ms,
                                              .ttl_ms = r->ttl_ms,
                                              .type = r->type};
    } else {
        res->u.write = (struct wire_write_result){.version = r->version, .replicas = r->replicas};
        if (kind == OP_PUT)
            res->u.write.expires_ms = r->expires_ms;
        else
            res->u.write.existed = r->existed ? EXISTED_YES : EXISTED_NO;
    }
}

static void tell_client(struct worker *w, struct op *op, const struct wire_lead_reply *reply,
                        struct effects *out)
{
    struct wire_response res = {.error = reply->error, .stored_bytes = reply->result.stored_bytes};

    if (!reply->error.code)
        answer_fill_response((enum wire_op)op->kind, &reply->result, &res);
    op_reply(w, op, &res, out);
}

void answer_not_begun(struct worker *w, struct addr to, uint64_t id,
                      const struct wire_replica *replica, int err, struct effects *out)
{
    op_tell_front(w, to, id, replica, err, &(struct wire_lead_reply){0}, out);
}

void answer_inside(struct worker *w, uint64_t cookie, const struct wire_lead_reply *reply,
                   struct effects *out)
{
    if (id_owner(cookie) == OWNER_OP) {
        scan_resolve_recv(w, cookie, reply, out);
        return;
    }
    strong_repair_done(w);
    if (id_owner(cookie) == OWNER_COMPARISON)
        antientropy_recv_settled(w, cookie, reply->error.code, reply->result.version, out);
}

void answer_with(struct worker *w, struct op *op, const struct wire_lead_reply *reply,
                 struct effects *out)
{
    /* T7 */
    assert(!strong_is_open(op) || !reply->error.code || reply->error.code == ERR_UNKNOWN_OUTCOME);
    /* Counted by the leader, and not again for an attempt that only needs another mark. */
    w->stats.n_repeats +=
        op->strong.key && op->strong.attempt.doubt_last && reply->error.code != ERR_TERM;
    strong_leave_key(w, op);
    if (op->stage == STAGE_HANDED)
        lock_wait_uncount_reservation(w, op);
    if (op->strong.asker == ASKER_CLIENT) {
        tell_client(w, op, reply, out);
        return;
    }
    if (op->strong.asker == ASKER_PEER && op->is_stale && strong_writes(op))
        op_tell_front(w, op->strong.from, op->id, &op->strong.replica, 0,
                      &(struct wire_lead_reply){.error = op_error(w, op, ERR_UNKNOWN_OUTCOME)},
                      out);
    else if (op->strong.asker == ASKER_PEER && op->is_stale)
        answer_not_begun(w, op->strong.from, op->id, &op->strong.replica, ERR_NOT_YET, out);
    else if (op->strong.asker == ASKER_PEER)
        op_tell_front(w, op->strong.from, op->id, &op->strong.replica, 0, reply, out);
    else if (op->strong.asker == ASKER_TXN)
        op_tell_internal(w, op, reply, out);
    else
        answer_inside(w, op->id, reply, out);
    op_end(w, op);
}

void answer_result(struct worker *w, struct op *op, const struct wire_update_result *result,
                   struct effects *out)
{
    struct wire_lead_reply reply = {.result = *result};

    reply.result.meets_barrier = op->strong.meets_barrier;
    answer_with(w, op, &reply, out);
}

void answer_unknown(struct worker *w, struct op *op, const char *why, struct effects *out)
{
    struct wire_lead_reply reply = {.error = op_error(w, op, ERR_UNKNOWN_OUTCOME)};

    if (why)
        reply.error.text = slice_str(why);
    reply.error.retryable = !why && op->strong.attempt.id;
    if (reply.error.retryable && strong_is_open(op))
        reply.error.limit = op->strong.open.actor - 1;
    answer_with(w, op, &reply, out);
}

void answer_error(struct worker *w, struct op *op, int err, struct effects *out)
{
    if (strong_is_open(op))
        answer_unknown(w, op, NULL, out);
    else
        answer_with(w, op, &(struct wire_lead_reply){.error = op_error(w, op, err)}, out);
}

void answer_mark(struct worker *w, struct op *op, uint64_t mark, struct effects *out)
{
    struct wire_lead_reply reply = {.error = op_error(w, op, ERR_TERM)};

    reply.error.limit = mark;
    answer_with(w, op, &reply, out);
}
