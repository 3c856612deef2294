/* tour: collects information about buckets' own partitions from all workers, for the control
 * thread. The request is passed from worker to worker like a status request (counts.c), and each
 * adds its part. */
#ifndef QUOIT_EDGE_TOUR_H
#define QUOIT_EDGE_TOUR_H

#include "server/core/report/report.h"
#include "server/core/report/slot_load.h"
#include "server/core/seam/index_progress.h"
#include "server/edge/loop/mailbox.h"

struct worker_loop;

struct tour {
    struct report *report;      /* lies in the letter; NULL: no sizes are wanted */
    struct feedings *feedings;  /* in its place, if indexes are asked about */
    struct wire_served *served; /* [n_served] by partition, if loads are asked about; likewise */
    uint32_t n_served;
    uint64_t window_ms; /* the shortest time over which a worker has counted their requests */
    uint32_t node;      /* the node that has asked for them */
    uint64_t until_ms;  /* the last worker stops weighing then */

    struct wire_reached workers; /* their lowest epoch, and their highest times */
    bool is_untidy;              /* one may have records that its ring does not give it */
    uint64_t agreed_ms;          /* worker_agreed_ms of the last one */
    bool is_steady;
};

/* A LETTER_QUESTION for worker 0, with a report about the ring, or with feedings, unless `question`
 * is NULL. NULL: no memory. */
struct letter *tour_new(uint32_t from, const struct wire_sizes *question,
                        const struct wire_ring *ring);
/* NULL if the letter is a client's question. */
struct tour *tour_of(const struct letter *letter);

/* Adds the worker's epoch and times, whether it is tidy, and what it knows of its rows. */
void tour_visit(struct worker_loop *wl, struct tour *t);

#endif
