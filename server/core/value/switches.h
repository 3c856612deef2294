/* switches: how a copy takes the place of a bucket, as far as rings say it. Pure.
 *
 *                 PAUSE           all members        SWITCH             all members
 *   OLD  serving -------> paused ------------> quiet -------> ending ---------------> retired
 *   NEW  serving -------------------------------------------> ending ---------------> serving
 *
 * A paused bucket takes no write from clients (../request/pause.h). Once it is quiet, every
 * acknowledged write is stored, and the copy can be completed. SWITCH exchanges the names, unless
 * the pause is another by then. NEW takes no write until all members know that, because one that
 * does not would still answer from OLD. RESUME ends a pause at any point, and undoes no switch.
 *
 * Programs hold ids, so NEW lists OLD's id among its **formers**, also after OLD is dropped. A
 * request with such an id is refused with SWITCHED, which names NEW.
 */
#ifndef QUOIT_CORE_SWITCHES_H
#define QUOIT_CORE_SWITCHES_H

#include "proto/wire.h"

#define SWITCHES_BUSY                                                                              \
    "the bucket is part of a switch that is under way: wait for its end, or end it with `quoit "   \
    "admin bucket resume`"

/* For a ring with sound definitions. */
bool switches_are_sound(const struct wire_ring *ring);
/* NULL if `next` knows of every switch that `held` has, else the reason. */
const char *switches_next_fault(const struct wire_ring *held, const struct wire_ring *next);

/* True if any bucket is paused, or has formers. */
bool switches_any(const struct wire_ring *ring);
/* The definition of this id; NULL if there is none. */
const struct bucket *switches_bucket(const struct wire_ring *ring, uint32_t id);
/* True if the bucket is paused, or another is paused for it. */
bool switches_involve(const struct wire_ring *ring, uint32_t id);
/* SWITCHED, with the successor's id as its limit and its kind as `actual`. */
struct wire_error switches_error(const struct bucket *successor);

/* As buckets_judge, for PAUSE, SWITCH and RESUME. */
int switches_judge(const struct wire_ring *ring, const struct wire_bucket_request *order,
                   const char **ret_why);
/* Carries such an order out, but for the grants. `ring` has its new epoch. 0 or -ERR_NO_MEMORY. */
int switches_change(struct wire_ring *ring, const struct wire_bucket_request *order,
                    uint64_t wall_ms, struct arena *arena);

/* The highest epoch that a pause waits for all members to reach; 0: none waits. */
uint64_t switches_awaited(const struct wire_ring *ring);
/* All members have reached this epoch. 0 or -ERR_NO_MEMORY. */
int switches_end_wait(struct wire_ring *ring, uint64_t epoch, struct arena *arena);

#endif
