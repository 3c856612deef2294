/* self_healing: decides when and where the replicas of a dead member are rebuilt. Pure.
 *
 *                 down for the delay             up for the delay
 *     in use ----------------------------> OUT ------------------+--> in use, with its share
 *        ^                                                       +--> SPARE, if one took its place
 *        '--- it replaces a member that is out --- SPARE         '--> OUT, the second time in a day
 *
 * The node that drives jobs runs a *round* every few seconds while there is something to do. A
 * round keeps no state: it judges every step that has not begun again, and drops those that no
 * longer pass. Steps that have begun finish. The guards are:
 *
 *   A1  A majority of the voters have each seen the member down for the whole delay, by their
 *       monotonic clocks, and have reached a majority all the while.
 *   A2  Nothing begins while more than one member, and more than a fifth of them, are down. Those
 *       that are out count, so overload cannot take out one node after another. One that a spare
 *       has replaced does not count, and an idle spare offsets another.
 *   A3  Nothing begins while a whole zone of two or more is down. No step puts more replicas of a
 *       partition into one zone. Both hold for regions too.
 *   A4  The delay starts when a maintenance ends. It also starts again when A2 or A3 stops holding
 *       because members have returned, since they never all return at the same moment.
 *   A5  No target gets more than HEALING_DISK_PERMILLE full.
 *   A6  No pin is violated. A partition without a target is skipped, and the others are rebuilt.
 *   A7  So is a partition that has lost its majority, or has fewer than three replicas. A replica
 *       in a faulty store does not count.
 *   A8  The steward's moves are dropped. An operator's job is interrupted for the rebuilds, and
 *       then planned again under its own number. It waits while that plan would rebuild what a
 *       guard holds. A paused job stays paused.
 *
 * A member is marked out only if that helps: a replica of it can be rebuilt, or it has none. One
 * that is due to come back serves as a spare if another member dies first.
 */
#ifndef QUOIT_CORE_SELF_HEALING_H
#define QUOIT_CORE_SELF_HEALING_H

#include "server/core/ring/ring.h"
#include "server/core/value/cluster_load.h"

/* In thousandths of the space open to writes. It is below the steward's limit, because a full
 * target would be the next node to fail. */
#define HEALING_DISK_PERMILLE 750u
/* Bytes that a round may allocate: an edit of the largest ring, and a plan for it. */
#define HEALING_ARENA_BUDGET (112u << 20)

/* How this node sees one member. */
struct healing_member {
    bool is_up;      /* by gossip */
    bool is_fit;     /* up, reached and well, so that it can take replicas */
    bool is_overdue; /* down, and A1 holds. Only the driver knows */
    uint64_t for_ms; /* how long it has been up, or how much of its delay has passed */
};

struct healing_view {
    const struct healing_member *members; /* in the order of the ring */
    const struct disk_use *disks;         /* the same; NULL: there is no limit */
    const struct wire_size *rows;         /* as in struct steward_report */
    size_t n_rows;
    uint64_t wall_ms; /* since 1970 */
};

/* False if a round would do nothing, whatever the disks and rows are. */
bool self_healing_has_work(const struct ring *ring, const struct healing_view *view);
/* Returns 1 with the next ring, which lies in the arena and borrows from `ring`; 0 if nothing is
 * due; or -ERR_NO_MEMORY. */
int self_healing_round(const struct ring *ring, const struct healing_view *view,
                       struct arena *arena, struct wire_ring *ret);
/* True for a step that has not begun, and that rounds judge. */
bool self_healing_owns_step(const struct ring *ring, const struct wire_step *step);

/* settings.c: carries out a request other than HEAL_LOOK that came at asked_ms, since 1970. Returns
 * 0 if the ring is as asked already, BUCKETS_TO_CHANGE if it has changed *ring with an array in the
 * arena, -ERR_LEVEL_LOW, -ERR_REFUSED with a sentence in `why`, or -ERR_NO_MEMORY. */
int self_healing_set(struct wire_ring *ring, const struct wire_heal_request *request,
                     uint64_t asked_ms, struct arena *arena, char why[LIMIT_ERROR_TEXT_BYTES]);

/* status_text.c: sets `healing` of each member in the list, whose `n_slots` must be set. The texts
 * are in the arena. 0 or -ERR_NO_MEMORY. */
int self_healing_describe(const struct ring *ring, const struct healing_view *view,
                          struct arena *arena, struct wire_member_status *list, size_t n);

#endif
