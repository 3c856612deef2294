/* coalesce: gets of a hot key that arrive together ask the slots once. Private to server/core.
 *
 * A get of a hot key (proto/hot_key_detector.h) is not begun at once, but by the last step of its
 * batch (seam/event.h). That delays nothing: no message leaves the node before then. Meanwhile
 * other gets join it. One of them, the asker, reads as any get does, and its reply goes to all
 * (op_reply).
 *
 * A get joins only
 *   - an asker of the same key and level,
 *   - that has asked no slot yet, not even this worker's. A slot that was asked earlier may have
 *     answered before a write that was acknowledged before this get began.
 *
 * Each get stays an operation of its own, in STAGE_NEW. So it is admitted by itself, ends at its
 * own deadline, and its reply carries its own tag, by which the edge applies the reader's rights.
 * The asker is the one with the latest deadline, so that nobody fails for another's hurry. If the
 * asker has to pass to a strong key's leader, each get does so by itself (op_to_leader).
 */
#ifndef QUOIT_CORE_COALESCE_H
#define QUOIT_CORE_COALESCE_H

#include "server/core/request/op.h"

/* Gets that share one question, the asker included. Their replies are effects of one unit of work,
 * which lets them all borrow the same bytes. */
#define COALESCE_GETS_MAX (WORKER_UNIT_EFFECTS / 2)

/* Counts an admitted get of a client. True: it waits, and the caller must not begin it. */
bool coalesce_gathers(struct worker *w, struct op *op);

#endif
