/* idempotency: turns an Idempotency-Key into a marker, which commits together with the write.
 *
 * The marker is a put-if-absent. Its key is `USER:` and the SHA-256 of the header, and its value is
 * the request's fingerprint, both in hex. Gateways of all versions must compute them alike.
 * A second record, under the same key and the sort key `results`, gets the results of the write.
 *
 * Cancelling writes a marker that no fingerprint equals, so that no attempt can commit any more.
 */
#ifndef QUOIT_COMMAND_GATEWAY_IDEMPOTENCY_H
#define QUOIT_COMMAND_GATEWAY_IDEMPOTENCY_H

#include "client/command/gateway/operation.h"

/* The marker, and after it the put of the results. Without operations it is a marker that cancels.
 * NULL without the header, if the operations only read, or after a problem. */
struct operation *idempotency_marker(struct args *query, const struct operation *ops, size_t n);
/* The results of n operations from the value of that record, from which they borrow. False: they
 * were not stored. */
bool idempotency_results(struct slice stored, size_t n, struct quoit_item_result *ret);

#endif
