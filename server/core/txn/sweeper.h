/* sweeper: finishes and closes transactions that were left in the state COMMITTED. Private to
 * server/core.
 *
 * A coordinator that dies after its commit leaves intents, and a decision that never expires. So
 * once per period (worker.outcome_ms), each list of decisions is read by one worker: the one that
 * has its partition on the first node that is up, starting at the primary. Two sweepers do no harm.
 *
 *   LIST     read our own slot. A quorum scan would make the leader write a tombstone for each
 *            closed decision that has expired
 *   CHECK    a record without an expiry time may not be chosen, so have the leader read it. If it
 *            is COMMITTED, keep it until the period ends
 *   APPLY    each of its intents on the shared ring
 *   SCAN     for other intents the decision has only bounds. A quorum scan resolves every intent
 *            that it meets. One scan serves all kept decisions, as they were committed before it
 *   CLOSE    if all of that succeeded (rule X6). Otherwise the next period finds it again
 *
 * One request is in flight at a time. The sweeper sets no timer until a transaction can have run.
 */
#ifndef QUOIT_CORE_SWEEPER_H
#define QUOIT_CORE_SWEEPER_H

#include "server/core/seam/core.h"

/* Parts of a period. Each reads its share of the lists, which spreads the work. */
#define SWEEPER_TURNS 16u
/* Age below which a decision is left to its coordinator; one turn if that is shorter. */
#define SWEEPER_GRACE_MS 5000u
/* Records of one read of the store. */
#define SWEEPER_PAGE_RECORDS 256u
/* Decisions and their bytes from which those held are finished before the period ends. */
#define SWEEPER_HELD_MAX 256u
#define SWEEPER_HELD_BYTES (1u << 20)
/* Tries for one page of a scan, and the pause between them. A scan that fails begins anew in the
 * next period, and may be long. */
#define SWEEPER_TRIES 3u
#define SWEEPER_AGAIN_MS 200u

int sweeper_init(struct worker *w); /* 0 or -ERR_NO_MEMORY */
void sweeper_deinit(struct worker *w);
void sweeper_recv_ring(struct worker *w);
void sweeper_recv_scanned(struct worker *w, const struct event *in);
uint64_t sweeper_deadline_ms(const struct worker *w);
/* Does one unit of work, once sweeper_deadline_ms has come. More may be due. */
void sweeper_go_on(struct worker *w, struct effects *out);

#endif
