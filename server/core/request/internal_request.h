/* internal_request: a request that a worker issues for itself. Private to server/core.
 *
 * It is coordinated like a client's request, but may name a hidden bucket, is not blocked by a
 * pause, and is not counted in client metrics. The result goes to a callback.
 */
#ifndef QUOIT_CORE_INTERNAL_REQUEST_H
#define QUOIT_CORE_INTERNAL_REQUEST_H

#include "server/core/request/op.h"

/* Admits a get, a scan, or a put or delete of an lww bucket, and copies its bytes. It begins later
 * in this step, or in the next. `tell` is called once, and never within this call. Returns 0 and
 * the operation in *ret, which may be NULL; or the error that a client would get at once. */
int internal_request_begin(struct worker *w, const struct wire_request *req, op_tell_fn *tell,
                           uint64_t cookie, struct op **ret);

#endif
