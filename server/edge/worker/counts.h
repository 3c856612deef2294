/* counts: the number of records in each replica of this node, for a status request that asks for
 * the ring. See counts.c. */
#ifndef QUOIT_EDGE_COUNTS_H
#define QUOIT_EDGE_COUNTS_H

#include "server/edge/loop/mailbox.h"
#include <uv.h>

struct worker_loop;

/* Length of one slice of counting and of the pause after it. A slice is the longest that counting
 * delays other requests. */
#define COUNTS_SLICE_US 500u
#define COUNTS_PAUSE_MS 1u
/* The pause while no question waits, and rows that a tour has not reached are weighed. */
#define COUNTS_CATCH_UP_PAUSE_MS 4u
/* Time limit of one question, for all workers together. Partitions not reached get no count. */
#define COUNTS_MS_MAX 1000u
/* Questions that may wait at one worker; further ones pass on without its counts. */
#define COUNTS_WAITING_MAX 4u

struct counts {
    struct list letters; /* LETTER_QUESTION; counting is for the first */
    uint32_t n_letters;
    uint32_t at;       /* next partition to count */
    uint64_t until_ms; /* deadline of the first letter */
    bool is_behind;    /* the last tour may have left rows unweighed */
    uv_timer_t timer;
};

/* Call counts_init before anything that can fail, counts_start once the loop exists. */
void counts_init(struct counts *c);
void counts_start(struct worker_loop *wl);
void counts_deinit(struct counts *c); /* frees the waiting letters */

/* Asking worker: sends the question round the workers, and then to control. Takes the letter. */
void counts_ask(struct worker_loop *wl, struct letter *letter);
/* Each worker in turn: adds its counts and passes the letter on. Takes the letter. */
void counts_take(struct worker_loop *wl, struct letter *letter);

/* Control: points the vnode_* arrays of *ret (n_partitions numbers each) into the letter, and sets
 * n_counted and the counts of `buckets`, one for each of the ring's. Leaves all that unset if the
 * letter has no counts for this ring. */
void counts_of(const struct letter *letter, const struct ring *ring,
               struct wire_bucket_status *buckets, struct wire_status_result *ret);

#endif
