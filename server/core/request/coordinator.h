/* coordinator: clients' requests. See coordinator.c. Private to server/core. */
#ifndef QUOIT_CORE_COORDINATOR_H
#define QUOIT_CORE_COORDINATOR_H

#include "server/core/seam/core.h"

/* waited_ms: time that the request has spent on this node before this step. */
void coordinator_recv_request(struct worker *w, uint64_t conn, const struct wire_request *req,
                              uint64_t waited_ms, struct effects *out);
/* Takes a slot's reply. Drops it if no operation waits for it. */
void coordinator_recv_reply(struct worker *w, uint32_t node, const struct wire_peer *msg,
                            struct effects *out);
void coordinator_timer(struct worker *w, struct op *op, struct effects *out);
/* Re-examines one operation after a node came or went, or a ring was published. */
void coordinator_review(struct worker *w, struct op *op, struct effects *out);

#endif
