/* txn_quorum_read: serves a transaction's read step (LOOK in ../txn/step.h) with a quorum get. If
 * the replicas agree on a record, the leader is not needed. Private to server/core.
 *
 * The step still goes to the leader if the key is absent, because only the leader knows its
 * origin (its purge watermark); if the value may have expired; if the key is locked by an intent
 * and the step waits for locks; and after any error.
 */
#ifndef QUOIT_CORE_TXN_QUORUM_READ_H
#define QUOIT_CORE_TXN_QUORUM_READ_H

#include "server/core/request/op.h"

static inline bool op_is_look(const struct op *op)
{
    return op->is_strong && op->strong.update.kind == UPDATE_LOOK;
}

/* True if the get needs no more of a record than a brief reply has. */
static inline bool txn_read_is_brief(const struct op *op)
{
    return op_is_look(op) && !op->strong.update.gives_old;
}

/* Ends the operation with a state that a majority holds, or passes it to the leader. is_gone: a
 * slot has dropped the value. */
void txn_read_reply(struct worker *w, struct op *op, const struct state *state, bool is_gone,
                    struct effects *out);

#endif
