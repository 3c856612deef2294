/* stretch: how long a worker computes between two polls of its sockets. A request that arrives
 * meanwhile waits for the rest of that *stretch*.
 *
 * Stretches are measured in the thread's CPU time, which other processes do not lengthen. Reading
 * that clock is a system call, so one stretch in STRETCH_SAMPLE is measured, and counts that many
 * times. Beside background work, which causes rare but long stretches, all are measured.
 */
#ifndef QUOIT_EDGE_STRETCH_H
#define QUOIT_EDGE_STRETCH_H

#include "server/edge/worker/meter.h"

/* A prime, so that the sample does not follow a cycle of wake-ups. */
#define STRETCH_SAMPLE 31u
/* Stretches that are all measured after a turn of background work: some milliseconds' worth. */
#define STRETCH_WATCHED 32u
/* The upper bound of the first bucket. Each further one has twice that, and the last has none. */
#define STRETCH_FIRST_US 64u
#define STRETCH_BUCKETS 10u

struct stretches {
    meter ns[STRETCH_BUCKETS]; /* the time spent in stretches of each length; any thread */
    uint32_t n_skipped;        /* polls that need no look at the clock */
    uint32_t n_watched;
    uint32_t weight; /* of the stretch under way; 0: it is not measured */
    uint64_t begun_ns;
};

/* Ends a stretch and begins the next, at this CPU time of the thread. Returns the length of the
 * one that ends, or 0 if it was not measured. */
uint64_t stretch_note(struct stretches *s, uint64_t cpu_ns);

/* Call before each poll. True: call stretch_note. */
static inline bool stretch_is_wanted(struct stretches *s)
{
    if (s->n_skipped == 0)
        return true;
    s->n_skipped--;
    return false;
}

/* Has the next STRETCH_WATCHED stretches measured. */
static inline void stretch_watch(struct stretches *s)
{
    s->n_watched = STRETCH_WATCHED;
    s->n_skipped = 0;
}

#endif
