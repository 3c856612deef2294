/* tour: what control asks all workers about the partitions that belong to buckets. The question
 * travels like one for a status (counts.c), and each worker adds its part.
 */
#ifndef QUOIT_EDGE_TOUR_H
#define QUOIT_EDGE_TOUR_H

#include "server/edge/loop/mailbox.h"

struct worker_loop;

struct tour {
    bool counts;     /* sizes are wanted */
    uint32_t bucket; /* of this one; 0: of all */
    uint32_t node;   /* the node that has asked for them */

    struct wire_reached workers; /* their lowest epoch, and their highest times */
    bool is_untidy;              /* one may have records that its ring does not give it */
    uint32_t n_sizes, n_sizes_max;
    struct wire_size sizes[];
};

/* A LETTER_QUESTION for worker 0, with room for n_sizes_max sizes. NULL: no memory. */
struct letter *tour_new(uint32_t from, uint32_t n_sizes_max);
/* NULL if the letter is a client's question. */
struct tour *tour_of(const struct letter *letter);

/* Adds the worker's epoch and times, and whether it is tidy. */
void tour_visit(struct worker_loop *wl, struct tour *t);
/* Adds the size of a partition, if this worker owns it and has a READY slot of it. */
void tour_count(struct worker_loop *wl, struct tour *t, uint32_t partition);

#endif
