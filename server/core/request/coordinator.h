/* coordinator: clients' requests. See coordinator.c. Private to server/core. */
#ifndef QUOIT_CORE_COORDINATOR_H
#define QUOIT_CORE_COORDINATOR_H

#include "server/core/seam/core.h"

/* waited_ms: time that the request has spent on this node before this step. */
void coordinator_recv_request(struct worker *w, uint64_t conn, const struct wire_request *req,
                              uint64_t waited_ms, struct effects *out);
/* 0, or why this worker or its ring does not allow the request. */
int coordinator_refusal(const struct worker *w, const struct wire_request *req);
/* True if the request would be refused with OVERLOADED. */
bool coordinator_is_overloaded(struct worker *w, const struct wire_request *req);
/* Makes an operation for a request, and does not begin it. 0, or the error to refuse it with. */
int coordinator_admit(struct worker *w, const struct wire_request *req, uint64_t waited_ms,
                      struct op **ret, struct effects *out);
/* The same for a client's request. NULL: it has been refused. */
struct op *coordinator_take(struct worker *w, uint64_t conn, const struct wire_request *req,
                            uint64_t waited_ms, struct effects *out);
void coordinator_begin(struct worker *w, struct op *op, struct effects *out);
/* The operation that waits for this reply, and the slot that sent it; or NULL. */
struct op *coordinator_op_of(struct worker *w, uint32_t node, const struct wire_peer *msg,
                             uint32_t *ret_slot);
/* The next three are for operations that have not passed to a leader (op_is_led). */
void coordinator_recv_reply(struct worker *w, struct op *op, uint32_t slot,
                            const struct wire_peer *msg, struct effects *out);
void coordinator_timer(struct worker *w, struct op *op, struct effects *out);
/* Re-examines one operation after a node came or went, or a ring was published. */
void coordinator_review(struct worker *w, struct op *op, struct effects *out);

#endif
