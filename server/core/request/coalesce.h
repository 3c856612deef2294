/* coalesce: coalesces concurrent gets of a hot key, so that the slots are asked only once. Private
 * to server/core.
 *
 * A get of a hot key (proto/hot_key_detector.h) does not start at once, but in the last step of its
 * batch (seam/event.h). That adds no delay, because no message leaves the node before then. In the
 * meantime other gets join it. One of them, the *asker*, does a normal read, and its result goes to
 * all (op_reply).
 *
 * A get joins only an asker with the same key and consistency level that has not asked any slot
 * yet, not even this worker's. A slot that was asked earlier may have answered before a write that
 * was acknowledged before this get began.
 *
 * Each get remains a separate operation, in STAGE_NEW. So it is admitted separately and ends at its
 * own deadline, and its reply carries its own tag, by which the edge applies the reader's
 * permissions. The asker is the get with the latest deadline, so that none fails because of
 * another's shorter timeout. If the asker has to go to a strong key's leader, each get does so
 * separately (op_to_leader).
 */
#ifndef QUOIT_CORE_COALESCE_H
#define QUOIT_CORE_COALESCE_H

#include "server/core/request/op.h"

/* Gets that share one question, the asker included. Their replies are effects of one unit of work,
 * which lets them all borrow the same bytes. */
#define COALESCE_GETS_MAX (WORKER_UNIT_EFFECTS / 2)

/* False if coalesce_gathers would not make the next get of this token wait. */
static inline bool coalesce_may_gather(const struct worker *w, uint64_t token)
{
    struct hot_detector heat = w->shares[hot_detector_cell(token)].heat;

    return hot_detector_add(&heat, token);
}

/* Counts a get that does not wait, because coalesce_may_gather was false. */
static inline void coalesce_count(struct worker *w, uint64_t token)
{
    (void)hot_detector_add(&w->shares[hot_detector_cell(token)].heat, token);
}

/* Counts an admitted get of a client. True: it waits, and the caller must not begin it. */
bool coalesce_gathers(struct worker *w, struct op *op);

#endif
