/* cutover_pause: decides which client requests a paused or retired bucket refuses during a cutover
 * (../ring/bucket_cutover.h).
 *
 * Coordinators enforce the pause, not slots. So transaction steps, write-backs and repairs
 * continue, and reads can still finish what was started. A refusal is NOT_YET, which every client
 * retries.
 *
 *   paused    No write, and no transaction that writes anywhere: its conditions would go stale.
 *   ending    No transaction at all, as it might see the retired bucket next to a later write.
 *   retired   SWITCHED, unless the request explicitly means this bucket. A read in flight ends
 *             with NOT_YET, and its retry gets SWITCHED.
 *   trashed   UNKNOWN_BUCKET (../ring/trash.h). Requests in flight fail, also for trashed rows.
 *
 * Only for a worker with has_switch, or a mirror's request. Private to server/core.
 */
#ifndef QUOIT_CORE_CUTOVER_PAUSE_H
#define QUOIT_CORE_CUTOVER_PAUSE_H

#include "server/core/request/op.h"

/* Why a client's request for records is refused; code 0: it is not. The text is static. */
struct wire_error pause_error(const struct worker *w, const struct wire_request *req);
/* True if it has answered the request with that error. It leaves transactions to their own
 * checks. */
bool pause_refuses(struct worker *w, uint64_t conn, const struct wire_request *req,
                   struct effects *out);
/* Marks the reads under way whose bucket the new ring has retired (C3). held: the ring before. */
void pause_recv_ring(struct worker *w, const struct ring *held);

#endif
