/* problem: failures as HTTP statuses and RFC 9457 documents.
 *
 * 504 means that a write may have taken effect. Every other failure means that nothing was written,
 * so a handler must not send one after a write has succeeded.
 */
#ifndef QUOIT_COMMAND_GATEWAY_PROBLEM_H
#define QUOIT_COMMAND_GATEWAY_PROBLEM_H

#include "client/command/gateway/envelope.h"
#include "client/command/gateway/exchange.h"
#include "proto/text/text.h"

struct problem {
    unsigned status;        /* 0: there is no problem */
    const char *code;       /* static: "NO_QUORUM" */
    uint32_t retry_after_s; /* of 429 and 503; 0: one second */
    struct text detail;
};

/* The problem for a return code of the library, and its text, which may be NULL. */
struct problem problem_of(int code, const char *text);
/* The 504 for a request whose Idempotency-Key could not be looked up. */
struct problem problem_of_unread_marker(const char *why);
/* Opens an object with the standard members. The caller may add others, and closes it. */
void problem_open(struct envelope *e, const char *name, const struct problem *p);

/* Each of these finishes the exchange. */

/* Closes the object of problem_open, sends it, and releases `e`. */
void problem_finish(struct exchange *x, const struct problem *p, struct envelope *e);
/* These three send 504 where 503 would be read as the outcome of an earlier request: to a write
 * with an Idempotency-Key, and to the question about a transaction. */
void problem_send(struct exchange *x, const struct problem *p);
void problem_reply(struct exchange *x, unsigned status, const char *code, const char *detail);
void problem_reply_code(struct exchange *x, int code, const char *text);
/* Sends `e` with 200, and releases it. If it has failed: 504 after a write, else 503. */
void problem_or_json(struct exchange *x, struct envelope *e, bool has_written);

#endif
