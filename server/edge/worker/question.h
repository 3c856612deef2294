/* question: client requests that only the control thread can answer. See question.c. */
#ifndef QUOIT_EDGE_QUESTION_H
#define QUOIT_EDGE_QUESTION_H

#include "proto/wire.h"

struct conn;
struct letter;
struct worker_loop;

/* Questions of one worker that may wait for control; more are answered OVERLOADED. Normal use stays
 * far below this, and the status of a large ring costs control a millisecond. */
#define QUESTIONS_MAX 64u

/* Whether control answers the request: by op_table.h, OP_RING while the worker has no ring, and a
 * put that the cluster's level does not allow. */
bool question_is(const struct worker_loop *wl, const struct wire_request *req);
/* Forwards a client's request to control; body is the packed request, or empty. */
void question_ask(struct worker_loop *wl, struct conn *conn, const struct wire_request *req,
                  struct slice body, uint64_t tag);
/* Sends control's response to the client, if it is still connected. */
void question_answered(struct worker_loop *wl, const struct letter *letter);

#endif
