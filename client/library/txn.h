/* txn: validates and submits a transaction, and converts the response into the caller's result. The
 * retry rules are in session_strong_retry.c. */
#ifndef QUOIT_CLIENT_TXN_H
#define QUOIT_CLIENT_TXN_H

#include "client/library/handle.h"

/* The functions that refuse leave the sentence in q->refusal, and its numbers beside it. */

/* Checks what all calls have in common, and empties *told, which may be NULL. 0 or a refusal. */
int txn_begin(struct quoit *q, struct quoit_txn *told, const struct quoit_options *options);
/* Converts an item; *ret borrows the program's bytes, and the arena's. `bucket` is for an item that
 * names none. 0 or a refusal. */
int txn_read_item(struct quoit *q, const struct quoit_item *item, uint32_t bucket,
                  struct arena *arena, struct wire_txn_item *ret);
/* Refuses a transaction with n items, if that is none or too many. Else 0. */
int txn_check_count(struct quoit *q, size_t n);
/* Queues converted items. It draws the id. 0 or a refusal. */
int txn_submit(struct quoit *q, struct wire_txn_request txn, struct quoit_txn *told,
               const struct quoit_options *options, quoit_callback callback, void *ctx);
/* The end of a blocking call. `queued`: what the call with handle_on_waited has returned. */
int txn_wait(struct quoit *q, int queued, struct quoit_result *ret);

/* Completes the result of a finished request, whose failure is filled in already, and writes the
 * program's struct quoit_txn. */
void txn_tell(struct quoit *q, const struct session_done *done, struct quoit_result *out);
/* The text of a failure that names an item, without that name. */
const char *txn_text_after_item(const char *text);

#endif
