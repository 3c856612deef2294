/* strong_invariants: calls the invariant functions of a worker's strong keys and transactions.
 *
 * A key is reached through its first request, and a transaction through its client's request or,
 * once that is answered, its steps. Of the idle keys only the newest is checked.
 */
#include "tests/sim/strong.h"

#include "server/core/strong/strong_impl.h"
#include "server/core/txn/txn_impl.h"

void strong_check_invariants(const struct worker *worker)
{
    const struct list *resting = &worker->strong->keys.resting;
    uint32_t n_left = worker->ops_used + worker->n_forwarded; /* items of batches too */

    if (!list_empty(resting))
        strong_key_invariant(worker, list_entry(resting->prev, struct strong_key, resting));
    for (const struct op *op = worker->ops; n_left > 0 && op < worker->ops + worker->ops_high;
         op++) {
        const struct op_strong *s = &op->strong;

        n_left -= op->used;
        if (!op->used || !op->is_strong)
            continue;
        if (s->key && s->key->queue.next == &s->in_key)
            strong_key_invariant(worker, s->key);
        if (op->stage == STAGE_TXN || (s->home && !txn_of(s->internal)->op))
            txn_invariant(txn_of(s->internal));
    }
}
