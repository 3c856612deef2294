/* fence_check: refuses writes behind a write fence (../ring/write_fence.h, N2), and requests for
 * archived periods (../ring/archive_marks.h).
 *
 * A write is checked wherever it takes a fence version from the ring: by its coordinator, or by the
 * leader of a strong key. If a replica may hold it already, its outcome is unknown.
 *
 * Marks are checked when a request arrives, and a scan's when it is routed (scan_route.h). A read
 * that is under way when its period is marked ends with NOT_YET. Private to server/core.
 */
#ifndef QUOIT_CORE_FENCE_CHECK_H
#define QUOIT_CORE_FENCE_CHECK_H

#include "server/core/request/op.h"
#include "server/core/ring/archive_marks.h"

#define FENCE_CHECK_REFUSED                                                                        \
    "the key is read-only behind a write fence, as during `quoit archive`. If this lasts, "        \
    "`quoit admin status` says how to lift it"
#define FENCE_CHECK_UNKNOWN "a write fence was set during the write, which may have been stored"

/* Sets has_fence and has_marks, and has_switch with them. */
void fence_check_recv_ring(struct worker *w);
/* Why a client's request is refused on arrival; code 0: it is not. The text is static. */
struct wire_error fence_check_error(const struct worker *w, const struct wire_request *req);

/* True if this mirror, or with 0 anybody else, may not write the key. */
bool fence_check_is_fenced(const struct worker *w, const struct key *key, uint64_t mirror);
/* Counts such a write, and returns its error, whose text lasts until the next step. */
struct wire_error fence_check_refusal(struct worker *w, const struct op *op);
/* The generation of a fence that waits for the writes to this key to end (N7), or 0. */
uint64_t fence_check_draining(const struct worker *w, const struct key *key);
/* True if the operation is a write to a fenced lww key, and has been ended. */
bool fence_check_ends_write(struct worker *w, struct op *op, struct effects *out);

/* Never NULL. */
const struct wire_policy *fence_check_policy(const struct worker *w, uint32_t bucket);
/* The key's period if it is marked, else none. */
struct period_range fence_check_marked(const struct worker *w, const struct key *key);
/* ARCHIVED. Its text names the periods, and lasts until the next step. */
struct wire_error fence_check_archived(struct worker *w, uint32_t bucket,
                                       struct period_range periods);

#endif
