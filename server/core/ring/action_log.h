/* action_log: the ring's history of changes that are not jobs: the steward's actions and operators'
 * changes. Pure.
 *
 * Both share one list (`deeds` in the ring), because nodes of 0.3.0 hide that list from clients but
 * would pass on a new field. An operator's entry has its own verb, with the request in `what` and
 * the requester in `why`. It repeats the previous entry's number, so the last number always counts
 * the steward's actions.
 *
 * From level 7 on, a bulk write is an operator's entry with another verb. Applications make many,
 * and each entry costs a ring. So only some are admitted, and their share of the list is bounded.
 */
#ifndef QUOIT_CORE_ACTION_LOG_H
#define QUOIT_CORE_ACTION_LOG_H

#include "proto/wire/wire.h"

#define ACTION_LOG_BULK_MAX (LIMIT_DEEDS_MAX / 4)
/* Enough for a person at a shell. The audit log has them all. */
#define ACTION_LOG_BULK_PER_REQUESTER 10u /* in ten minutes */
#define ACTION_LOG_BULK_PER_MINUTE 16u    /* of all requesters */

/* Appends an action of the steward, and numbers it. In a full list, the kind that has more than
 * half of the entries loses its oldest. Texts are borrowed. 0 or -ERR_NO_MEMORY. */
int action_log_add(struct wire_ring *ring, struct wire_deed deed, struct arena *arena);
/* The same for a change that an operator has asked for. It does nothing without `text`, or below
 * the level that has the list. */
int action_log_add_change(struct wire_ring *ring, struct slice text, struct slice by,
                          uint64_t wall_ms, struct arena *arena);
/* BUCKETS_TO_CHANGE if a bulk write of this requester is admitted, 0 if not, or -ERR_LEVEL_LOW. */
int action_log_judge_bulk(const struct wire_ring *ring, struct slice by, uint64_t wall_ms);
/* As action_log_add_change. If their share is full, the busiest requester loses its oldest. */
int action_log_add_bulk(struct wire_ring *ring, struct slice text, struct slice by,
                        uint64_t wall_ms, struct arena *arena);
/* Sets `steward` and `changes`. 0 or -ERR_NO_MEMORY. */
int action_log_tell(const struct wire_ring *ring, struct arena *arena, struct wire_job_result *ret);

#endif
