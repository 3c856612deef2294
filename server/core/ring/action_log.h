/* action_log: the ring's history of changes that are not jobs: the steward's actions and operators'
 * changes. Pure.
 *
 * Both share one list (`deeds` in the ring), because nodes of 0.3.0 hide that list from clients but
 * would pass on a new field. An operator's entry has its own verb, with the request in `what` and
 * the requester in `why`. It repeats the previous entry's number, so the last number always counts
 * the steward's actions.
 */
#ifndef QUOIT_CORE_ACTION_LOG_H
#define QUOIT_CORE_ACTION_LOG_H

#include "proto/wire/wire.h"

/* Appends an action of the steward, and numbers it. In a full list, the kind that has more than
 * half of the entries loses its oldest. Texts are borrowed. 0 or -ERR_NO_MEMORY. */
int action_log_add(struct wire_ring *ring, struct wire_deed deed, struct arena *arena);
/* The same for a change that an operator has asked for. It does nothing without `text`, or below
 * the level that has the list. */
int action_log_add_change(struct wire_ring *ring, struct slice text, struct slice by,
                          uint64_t wall_ms, struct arena *arena);
/* Sets `steward` and `changes`. 0 or -ERR_NO_MEMORY. */
int action_log_tell(const struct wire_ring *ring, struct arena *arena, struct wire_job_result *ret);

#endif
