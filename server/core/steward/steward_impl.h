/* steward_impl: one round, as its parts share it. Private to steward*.c. */
#ifndef QUOIT_CORE_STEWARD_IMPL_H
#define QUOIT_CORE_STEWARD_IMPL_H

#include "server/core/placement/partitions.h"
#include "server/core/steward/steward.h"
#include "server/core/value/amount.h"

struct round {
    struct steward *s;
    const struct steward_report *report;
    struct wire_ring next;    /* the ring, with what has been done so far */
    struct partitions_edit e; /* of `next` */
    bool is_idle;             /* the ring has no job and no step: moves may begin */
    const bool *up;           /* per member. Those of `e` also have room, and are well */
    bool are_all_up;
    bool is_edited;
    uint32_t n_deeds; /* of this round */
    /* Per partition: the partition on whose members it must lie to be merged with it; 0: none. */
    uint32_t *joins;
    struct moves *loads; /* of the members, before any split; NULL: not needed so far */
};

/* What was told of a partition of r->next; NULL if nothing was, or it has been cut since. */
const struct wire_size *round_size(const struct round *r, uint32_t partition);

static inline bool round_has_room(const struct round *r)
{
    return r->n_deeds < STEWARD_DEEDS_MAX && r->e.arena->used < r->e.arena->budget / 2;
}

/* Adds a deed to the ring's list; `what` and the reason are cut to fit. 0 or -ERR_NO_MEMORY. */
__attribute__((format(printf, 5, 6))) int round_tell(struct round *r, const char *verb,
                                                     uint32_t bucket, const char *what,
                                                     const char *why, ...);

/* 1 if a member with less load could take a slot of the bound's partition, with that many requests
 * a second. Else 0, or -ERR_NO_MEMORY. */
int round_can_relieve(struct round *r, const struct wire_bound *b, uint64_t requests);

/* Each returns 0 or -ERR_NO_MEMORY. What the ring refuses is left undone: status tells of it. */
int round_periods(struct round *r, uint32_t bucket);
int round_cuts(struct round *r);
int round_moves(struct round *r);

#endif
