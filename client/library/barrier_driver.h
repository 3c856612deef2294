/* barrier_driver: takes all workers of a cluster through the steps of one commit barrier
 * (server/core/barrier/README.md). Pure: barrier.c runs it on a handle, and the simulator too.
 *
 * A step is done when barrier_driver_ask has nothing more, and no request is in flight. It counts
 * only if every request has succeeded. The caller retries, and takes the keys from the results.
 */
#ifndef QUOIT_CLIENT_BARRIER_DRIVER_H
#define QUOIT_CLIENT_BARRIER_DRIVER_H

#include "proto/wire/wire.h"

struct barrier_worker {
    struct wire_id node;
    uint32_t index;
    uint32_t n_workers; /* of its node; 0: that is down */
    uint64_t position;
    uint64_t end; /* of this pass, so that it ends under any load; 0: not known yet */
    bool is_due;
};

struct barrier_driver {
    enum wire_barrier_step step;
    uint64_t id;
    uint32_t buckets[LIMIT_BUCKETS_MAX];
    size_t n_buckets;
    struct buf nodes;               /* the ids of those that take part */
    struct barrier_worker *workers; /* LOOK: one for each member */
    size_t n_workers, turn;
};

/* Begins the step LOOK. The caller has zeroed `d`, and set its id and buckets. 0 or
 * -ERR_NO_MEMORY. */
int barrier_driver_init(struct barrier_driver *d, const struct wire_ring *ring);
void barrier_driver_deinit(struct barrier_driver *d);
/* Begins the step OPEN, after LOOK. 0, -ERR_NO_MEMORY, or -ERR_NO_QUORUM if no member is up. */
int barrier_driver_open(struct barrier_driver *d);
/* Begins a later step. */
void barrier_driver_begin(struct barrier_driver *d, enum wire_barrier_step step);
/* The worker to ask next, or NULL. *ret borrows from the driver. */
struct barrier_worker *barrier_driver_ask(struct barrier_driver *d,
                                          struct wire_barrier_request *ret);
/* 0, or -ERR_TOO_OLD: its node has restarted with other workers. */
int barrier_driver_answer(const struct barrier_driver *d, struct barrier_worker *worker,
                          const struct wire_barrier_result *result);

#endif
