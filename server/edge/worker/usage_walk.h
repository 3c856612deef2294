/* usage_walk: runs the readers of a worker's usage cache (core/report/usage_cache.h), in the turns
 * that the worker's scheduler gives to counting. In order of priority:
 *
 *     a status (counts.h), a tour (tour.h)     passed from worker to worker, with a time limit
 *     a census for the quotas                  sent back to the control thread
 *     what the last tour has left undone
 *     all partitions, after a change           sent to the control thread, for metrics
 */
#ifndef QUOIT_EDGE_USAGE_WALK_H
#define QUOIT_EDGE_USAGE_WALK_H

#include "server/core/report/data_usage.h"
#include "server/edge/loop/mailbox.h"

struct worker_loop;

/* Time limit of one status or tour, for all workers together. Partitions that it does not reach get
 * no count. */
#define USAGE_QUESTION_MS 1000u
/* Questions that may wait at one worker; further ones pass on without its counts. */
#define USAGE_QUESTIONS_MAX 4u

/* A person waits for a status or a map, so it does not wait for the scheduler. It gets turns of at
 * least this length, a millisecond apart. */
#define USAGE_URGENT_TURN_US 500u
/* Counts that nobody waits for may be this many times as old as it takes to renew them. So they
 * cost half a percent of a worker, however fast its data changes. */
#define USAGE_AGE_FACTOR 200u
#define USAGE_AGE_MAX_MS 300000u

/* What a worker holds: the bytes of a LETTER_USAGE. */
struct usage_snapshot {
    struct usage_list buckets;
    uint32_t n_partitions;
    struct usage_partition {
        uint32_t partition, fence;
        uint64_t n_records, n_bytes;
    } partitions[]; /* those with a READY slot here */
};

/* Call once the loop exists. 0 or -ERR_NO_MEMORY. */
int usage_walk_new(struct worker_loop *wl);
void usage_walk_free(struct worker_loop *wl); /* frees the waiting letters too */

/* Call about once a second, after the meters are updated. */
void usage_walk_look(struct worker_loop *wl);
/* Call with each ring. */
void usage_walk_note_ring(struct worker_loop *wl);
/* Takes a LETTER_QUESTION, and passes it on to the next worker or to control; or a LETTER_CENSUS,
 * and sends it back with the figures. */
void usage_walk_take(struct worker_loop *wl, struct letter *letter);

#endif
