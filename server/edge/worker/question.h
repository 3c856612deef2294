/* question: client requests that only the control thread can answer. See question.c. */
#ifndef QUOIT_EDGE_QUESTION_H
#define QUOIT_EDGE_QUESTION_H

#include "proto/wire/wire.h"

struct conn;
struct letter;
struct worker_loop;

/* Questions of one worker that may wait for control; more are answered OVERLOADED. Normal use stays
 * far below this, and the status of a large ring costs control a millisecond. */
#define QUESTIONS_MAX 64u

/* After a refusal of its own question, a worker asks again only this much later. Each refused
 * change is an entry of the audit log. */
#define QUESTION_OWN_PAUSE_MS 500u

/* The question that a worker asks for its node, one at a time. */
struct own_question {
    uint64_t next_ms;                     /* none is asked before; UINT64_MAX while one is open */
    char refusal[LIMIT_ERROR_TEXT_BYTES]; /* the sentence of the last answer; "": it was no error */
};

/* Whether control answers the request: by op_table.h, OP_RING while the worker has no ring, and a
 * put that the cluster's level does not allow. */
bool question_is(const struct worker_loop *wl, const struct wire_request *req);
/* Forwards a client's request to control; body is the packed request, or empty. */
void question_ask(struct worker_loop *wl, struct conn *conn, const struct wire_request *req,
                  struct slice body, uint64_t tag);
/* Sends control an admin request as the node's own act, which needs no right. It does nothing
 * before wl->own.next_ms, or without memory: call again until the ring shows the change. */
void question_ask_own(struct worker_loop *wl, const struct wire_request *req);
/* Sends control's response to the client, if it is still connected. */
void question_answered(struct worker_loop *wl, const struct letter *letter);

#endif
