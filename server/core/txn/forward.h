/* forward: lets the leader of a partition coordinate the transactions that write only there.
 *
 * The worker that has read the request, the *front*, sends it whole as one step (UPDATE_TXN), which
 * is routed like a write: it is sent once, and without a reply its outcome is unknown. The leader
 * then coordinates as for a client of its own, and needs no message to reach the keys' queues.
 *
 * Any worker may coordinate any transaction, so this affects only the cost. If no leader begins it,
 * for whatever reason, the front coordinates it after all.
 */
#ifndef QUOIT_CORE_TXN_FORWARD_H
#define QUOIT_CORE_TXN_FORWARD_H

#include "server/core/txn/txn_impl.h"

/* For a transaction that has not started. True: it is on its way to the leader. */
bool forward_begins(struct worker *w, struct txn *txn, const struct wire_request *req);
/* The leader's side. Reads a request, whose items the caller frees. NULL: it is malformed, or there
 * is no memory. */
struct wire_txn_item *forward_read_request(struct slice bytes, struct wire_txn_request *ret);
/* Sends the front the response to its client. */
void forward_answer(struct worker *w, const struct txn *txn, const struct op *op,
                    const struct wire_response *res, struct effects *out);

#endif
