/* reservation: reserves keys for the next commit of an optimistic client, or releases them (X10 in
 * README.md).
 *
 * Like a careful pass, it goes through the keys in order and waits at each, but it writes nothing.
 * Heartbeats keep the keys that it has while it waits. The client's lease begins when it has all.
 */
#include "server/core/txn/txn_impl.h"

#include "proto/base/number.h"

static struct wire_lead look_of(const struct txn *txn, const struct txn_key *key)
{
    return (struct wire_lead){.key = key->key,
                              .update = {.kind = UPDATE_LOOK, .amount = (int64_t)txn->reservation},
                              .attempt.id = txn->reservation};
}

void reservation_renew(struct worker *w, const struct txn *txn, uint32_t lease_ms)
{
    for (uint32_t i = 0; i < txn->n_begun; i++) {
        struct wire_lead step = look_of(txn, &txn->keys[i]);

        step.update.life.ttl_ms = lease_ms;
        if (!txn->keys[i].is_left_out)
            (void)step_begin(w, &step, txn->asker.home, w->now_ms + STEP_MS, NULL, 0);
    }
}

static void reserve_next(struct worker *w, struct txn *txn, struct effects *out)
{
    bool has_failed = txn->trouble || !txn->op;

    while (txn->n_begun < txn->n_keys && txn->keys[txn->n_begun].is_left_out)
        txn->n_begun++;
    if (!has_failed && txn->n_begun < txn->n_keys) {
        struct wire_lead step = look_of(txn, &txn->keys[txn->n_begun]);

        step.update.waits = true;
        step.value = txn->keys[txn->n_begun].items;
        if (step_begin(w, &step, txn->asker.home, txn->deadline_ms, &txn->asker, txn->n_begun++))
            return;
        reply_keep_error(txn, &(struct wire_error){.code = ERR_OVERLOADED, .retryable = true}, 0);
        has_failed = true;
    }
    reservation_renew(w, txn, has_failed ? 0 : min_u32(txn->reserve_ms, TXN_PATIENCE_MS));
    if (has_failed)
        reply_trouble(w, txn, out);
    else
        reply_outcome(w, txn, TXN_RESERVED, out);
}

static void recv_reserved(struct worker *w, struct op_internal *asker, const struct op *step,
                          const struct wire_lead_reply *reply, struct effects *out)
{
    struct txn *txn = txn_of(asker);

    if (reply->error.code)
        reply_keep_error(txn, &reply->error, txn->keys[step->id].first_item + 1);
    reserve_next(w, txn, out);
}

void reservation_start(struct worker *w, struct txn *txn, struct effects *out)
{
    txn->stage = TXN_STAGE_RESERVE;
    txn->asker.recv = recv_reserved;
    txn->n_begun = txn->reserve_ms ? 0 : txn->n_keys; /* a release waits for nothing */
    w->stats.n_txn_reservations += txn->reserve_ms > 0;
    op_arm(w, txn->op, w->now_ms + TXN_RENEW_MS);
    reserve_next(w, txn, out);
}
