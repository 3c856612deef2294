/* epoch_read: proves that this worker's ring is current, before it answers for closed keys. It is a
 * quorum read of the ring's epoch, like Raft's ReadIndex, and is used from level 6 on.
 *
 * Closed keys have no replicas that could refuse an outdated coordinator, and an open waits for
 * nobody (../ring/drop_fence.h). So the worker asks the voters of its ring for the highest epoch
 * that they have accepted, or know to be decided. The next ring needs a majority of these voters
 * (V5 of ../register/register.h). So if a majority reports nothing above the worker's epoch, no
 * later ring was decided when the round began. This needs no clock and no write to disk.
 *
 * An operation counts only a round that began after it arrived. Operations that arrive during a
 * round share the next one. After a higher epoch they wait until that ring is here: it is either
 * decided and on its way, or its voter finishes deciding it. A ring that comes after the round is
 * good too, since it was the newest at some time during the operation.
 *
 * tests/spin/open_quorum.pml is the model. Private to server/core.
 */
#ifndef QUOIT_CORE_EPOCH_READ_H
#define QUOIT_CORE_EPOCH_READ_H

#include "server/core/request/op.h"

/* Time after which the voters that have not agreed are asked again. */
#define EPOCH_READ_RESEND_MS 100u

/* True if a round that began after the operation arrived has succeeded. */
static inline bool epoch_read_covers(const struct worker *w, const struct op *op)
{
    return op->epoch_round != 0 && op->epoch_round <= w->epoch_read.confirmed;
}

/* True if a majority of the voters is up. */
bool epoch_read_has_voters(const struct worker *w);
/* Makes the operation wait, in STAGE_MEET or STAGE_ROUTE; a mirror's also in STAGE_WRITE. Its timer
 * fires once it is covered, or when too few voters are up. */
void epoch_read_wait(struct worker *w, struct op *op);

static inline bool epoch_read_is_wanted(const struct worker *w)
{
    return !list_empty(&w->epoch_read.waiting);
}

/* Only while it is wanted. It wants the next call at worker.epoch_read.ask_ms at the latest. */
void epoch_read_go_on(struct worker *w, struct effects *out);
void epoch_read_recv_query(struct worker *w, struct addr from, const struct wire_peer *msg,
                           struct effects *out);
void epoch_read_recv_report(struct worker *w, uint32_t node, const struct wire_peer *msg);

#endif
