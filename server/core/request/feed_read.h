/* feed_read: a get on behalf of a change feed's consumer. Private to server/core.
 *
 * It is an ordinary get, except that the slot that the consumer follows must be among those that
 * reply (../feed/README.md, F3). The result goes to a callback instead of a client.
 */
#ifndef QUOIT_CORE_FEED_READ_H
#define QUOIT_CORE_FEED_READ_H

#include "server/core/request/op.h"

struct feed_read {
    struct key key;       /* it has passed key_check */
    uint64_t incarnation; /* of the followed slot */
    enum wire_level level;
    uint64_t deadline_ms, cookie;
    op_tell_fn *tell; /* is called once, and never within feed_read_begin */
};

/* 0, or why it cannot begin: ERR_NOT_OWNER if our ring does not give the key to that slot,
 * ERR_OVERLOADED or ERR_NO_MEMORY. */
int feed_read_begin(struct worker *w, const struct feed_read *read);
/* The index of the READY slot that op.required names, or -1. */
int feed_read_slot(const struct op *op);
/* 0, or why the slot that a get requires will not answer. */
int feed_read_refusal(const struct worker *w, const struct op *op);
/* True for a get that still needs the answer of the slot that it requires. */
bool feed_read_waits(const struct op *op);
/* What the reader gets for the result of such a get. The value borrows from it. */
struct state feed_read_state(const struct wire_get_result *got);

#endif
