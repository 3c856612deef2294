/* expiry: computes a put's expiry time, and decides whether a record that was read has expired.
 * Private to server/core.
 *
 * Only the coordinator decides, after it has merged the slots' records and written the newest one
 * back. A slot always returns its record, expired or not. If it answered "absent" by its own clock,
 * an older value without an expiry time could win, from a slot that missed the newer write.
 */
#ifndef QUOIT_CORE_EXPIRY_H
#define QUOIT_CORE_EXPIRY_H

#include "server/core/request/op.h"

/* Sets *ret_ms to the moment of a put with a time to live, which needs `need` slots. False: the
 * node has no time to go by. */
bool expiry_after(const struct worker *w, uint32_t need, uint64_t ttl_ms, uint64_t *ret_ms);

/* Judges a record with a moment by the node's clock. Sets *ret_ms to the time that it has left; 0:
 * it has expired. False: the node has no time to go by, and must answer CLOCK. */
bool expiry_left_for(const struct worker *w, uint32_t need, uint64_t expires_ms, uint64_t *ret_ms);

static inline bool expiry_left_ms(const struct worker *w, const struct op *op, uint64_t expires_ms,
                                  uint64_t *ret_ms)
{
    return expiry_left_for(w, op->need, expires_ms, ret_ms);
}

/* Ends the operation with CLOCK, and a sentence about expiry. */
void expiry_refuse(struct worker *w, struct op *op, struct effects *out);

#endif
