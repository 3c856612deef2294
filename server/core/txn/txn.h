/* txn: clients' transactions, from admission to the closed decision. README.md has the protocol and
 * its rules. Private to server/core. */
#ifndef QUOIT_CORE_TXN_H
#define QUOIT_CORE_TXN_H

#include "server/core/request/op.h"

/* Requests wait at an intent for this time after it was written, or last looked at by its
 * coordinator. Then its transaction is barred. Far above a few syncs, and well within a
 * time-out. */
#define TXN_PATIENCE_MS 1000u

/* waited_ms: time that the request has spent on this node before this step. */
void txn_recv_request(struct worker *w, uint64_t conn, const struct wire_request *req,
                      uint64_t waited_ms, struct effects *out);
/* Takes a transaction that another worker has forwarded (forward.h). lead: its step, as a request.
 * replica: as that was addressed. */
void txn_recv_forwarded(struct worker *w, struct addr from, const struct wire_replica *replica,
                        const struct wire_request *lead, struct effects *out);
/* For an operation in STAGE_TXN. */
void txn_timer(struct worker *w, struct op *op, struct effects *out);
/* Bars the transaction that holds the key unless it is committed, and finishes the intent by the
 * answer. Nobody is told, also not of a failure: call again if the intent stays. */
void txn_resolve(struct worker *w, const struct key *key, const struct state *record);

#endif
