/* step: one request from a transaction to the leader of one key. Private to server/core.
 *
 * Each step is linearizable, and harmless if it arrives late or twice. So an error never implies
 * that it had no effect. A step is a struct wire_lead, and uses these fields:
 *
 *   LOOK    reads. gives_old: with the value. waits. With attempt.id it is only a heartbeat of
 *           that pass, for which others then wait longer
 *           -> the key's state; or only `intent`, if the key is locked
 *   TAKE    locks. value: the items (../record/txn_items.h). gives_old, waits. attempt: the pass's
 *           id and the mark. amount: the reservation that it passes, or 0
 *           -> done, `intent` and the previous state. Else as LOOK: locked, or an item is refused
 *   LOOK with a reservation in amount and attempt.id reads nothing. With waits it reserves the key;
 *           value: as of a TAKE. Without, it sets the rest of the lease to life.ttl_ms
 *   AMEND   if_version: the intent's origin. attempt.id: of its pass. value: an intent, of which
 *           only the new state is used
 *           -> done, and `intent`: its replacement. Else the intent is gone
 *   APPLY   if_version: the intent's origin
 *   UNDO    the same, or attempt.id: of its pass
 *           -> that intent is gone. done: it was still there
 *   COMMIT  value: the decision. attempt.mark
 *           -> done: that is the record. Else the record's value
 *   BAR     aborts. attempt.mark; with 0 it only reads, and the leader caches the result
 *           -> the record's value; none only after a read
 *   CLOSE   -> the record is no longer COMMITTED
 *
 * An AMEND, and a LOOK with is_vouched, *validate*: they meet commit barriers, and their answers
 * have meets_barrier (../barrier/README.md, B1).
 *
 * A mark that is far in the future gets the error CLOCK, unless is_vouched is set. A key's state
 * is: existed, version, type, value, expires_ms, time_ms. ../strong/txn_steps.c is the leader's
 * side.
 */
#ifndef QUOIT_CORE_STEP_H
#define QUOIT_CORE_STEP_H

#include "server/core/request/op.h"

/* Time-out of a step for which no client waits. */
#define STEP_MS LIMIT_DEADLINE_DEFAULT_MS

/* Begins the step in a later unit of work. `bytes` holds its key and value, and gets another
 * reference. The asker, which may be NULL, gets one answer with `number` in op.id, and must last
 * until then: it may lie in `bytes`, or in its `home`. False: the table of operations is full,
 * and no answer comes. */
bool step_begin(struct worker *w, const struct wire_lead *step, struct blob *bytes,
                uint64_t deadline_ms, struct op_internal *asker, uint32_t number);
/* True if the answer to an APPLY or UNDO shows that the intent is gone, also with its bucket or its
 * partition. Our ring must be no older than the one under which the key was taken. */
static inline bool step_has_finished(const struct wire_lead_reply *reply)
{
    return reply->error.code == 0 || reply->error.code == ERR_UNKNOWN_BUCKET;
}

#endif
