/* partitions: the next ring when a bucket's own partitions are made, pinned, dropped or opened.
 * Pure.
 *
 * Each function changes a plain ring, whose epoch the caller has raised, by giving it new arrays in
 * the arena; the old arrays stay as they are. Bytes are borrowed from the order. It returns 0,
 * -ERR_NO_MEMORY, or -ERR_REFUSED with a sentence in `why`; after an error the ring is of no use.
 *
 *     free --create--> serving --drop--> free --open--> waiting --partitions_end_wait--> serving
 *
 * A partition that is born gets a new area, so nothing old can show in it, and is READY at once on
 * members that fit (spread.h). A row that is freed or used again gets a higher fence version.
 */
#ifndef QUOIT_CORE_PARTITIONS_H
#define QUOIT_CORE_PARTITIONS_H

#include "server/core/placement/cuts.h"

struct partitions_edit {
    struct wire_ring *ring;
    struct arena *arena;
    const bool *up; /* per member: those that are up get new slots first; NULL: all are */
    char why[CUTS_WHY_BYTES];
};

/* As buckets_judge (../value/buckets.h), but it also judges a layout. Leaves the ring as it is. */
int partitions_judge_bucket(struct partitions_edit *e, const struct wire_bucket_request *order);
/* As buckets_change, but it also makes the partitions of a new bucket, and frees those of a dropped
 * one. */
int partitions_change_bucket(struct partitions_edit *e, const struct wire_bucket_request *order,
                             uint32_t *ret_id);

/* Closes the interval, frees its rows and ends their steps. */
int partitions_drop(struct partitions_edit *e, struct cut cut);
/* Gives partitions to what is closed of the interval. They wait for the ring's epoch. Of `change`,
 * tag, replicas and parts count. */
int partitions_open(struct partitions_edit *e, struct cut cut, const struct wire_change *change);
/* Sets tag and replicas of the interval's rows. It moves no slot: that needs a plan (plan.h). */
int partitions_pin(struct partitions_edit *e, struct cut cut, const struct wire_change *change);
/* Carries out a CHANGE_TAG or CHANGE_UNTAG on one member. It moves no slot either. */
int partitions_tag(struct partitions_edit *e, struct wire_member *member,
                   const struct wire_change *change);

/* The highest epoch that a row waits for; 0: none waits. */
uint64_t partitions_awaited(const struct wire_ring *ring);
/* Ends the wait of the rows that wait for all->epoch or an earlier one. `all` holds the lowest
 * epoch and the highest times that the members have reported. */
int partitions_end_wait(struct partitions_edit *e, const struct wire_reached *all);

/* Writes a sentence on what the operator risks with the partitions of the interval, or nothing. */
void partitions_warn(const struct wire_ring *ring, struct cut cut, char ret[CUTS_WHY_BYTES]);

#endif
