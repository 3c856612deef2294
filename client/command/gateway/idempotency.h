/* idempotency: turns an Idempotency-Key into a marker, which commits together with the write.
 *
 * The marker is a put-if-absent. Its key is `USER:` and the SHA-256 of the header, and its value is
 * the request's fingerprint, both in hex. Gateways of all versions must compute them alike.
 */
#ifndef QUOIT_COMMAND_GATEWAY_IDEMPOTENCY_H
#define QUOIT_COMMAND_GATEWAY_IDEMPOTENCY_H

#include "client/command/gateway/operation.h"

/* NULL without the header, if no operation writes, or after a problem. */
struct operation *idempotency_marker(struct args *query, const struct operation *ops, size_t n);

#endif
