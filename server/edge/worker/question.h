/* question: what a client asks that only control can answer, on its way. See question.c. */
#ifndef QUOIT_EDGE_QUESTION_H
#define QUOIT_EDGE_QUESTION_H

#include "proto/wire.h"

struct conn;
struct letter;
struct worker_loop;

/* Questions of one worker that wait for control; more are answered OVERLOADED. Nobody asks so
 * often, and the status of a large ring takes control a millisecond. */
#define QUESTIONS_MAX 64u

/* Whether control answers the operation: by op_table.h, and OP_RING while the worker has none. */
bool question_is(const struct worker_loop *wl, enum wire_op op);
/* A client asks; body is the request as it came. */
void question_ask(struct worker_loop *wl, struct conn *conn, const struct wire_request *req,
                  struct slice body, uint64_t tag);
/* The answer has come. */
void question_answered(struct worker_loop *wl, const struct letter *letter);

#endif
