/* forward_batch: carries forwarded requests and their replies between workers. See
 * forward_batch.c. */
#ifndef QUOIT_EDGE_FORWARD_BATCH_H
#define QUOIT_EDGE_FORWARD_BATCH_H

#include "server/core/seam/forwarding.h"
#include "server/edge/loop/mailbox.h"

/* Bytes of entries in an ordinary batch: some forty requests or replies. */
#define FORWARD_BATCH_BYTES (16u << 10)
/* Empty batches that a worker keeps for reuse: one for each worker that it may write to. */
#define FORWARD_SPARE_MAX LIMIT_WORKERS_MAX
/* A worker that leaves a batch unread for this long counts as stalled. Far longer than a busy
 * wake-up, and far shorter than a deadline. */
#define FORWARD_STALL_MS 100u

struct worker_loop;

/* The allocation of a LETTER_FORWARD. */
struct forward_batch {
    struct letter letter; /* first */
    uint64_t ring_epoch;  /* the writer's, when it closed the batch */
    struct forwarding_clock clock;
    size_t len;
    _Alignas(uint64_t) uint8_t entries[];
};

struct forward_batches {
    struct forward_batch *open[LIMIT_WORKERS_MAX];  /* of each outbox; takes entries. Or NULL */
    struct forward_batch *spare[FORWARD_SPARE_MAX]; /* a stack: the last is still in the cache */
    uint32_t n_spare;
    uint64_t ring_epoch;        /* of the worker's ring; 0: it has none */
    struct list arrived;        /* and not read yet, in order */
    _Atomic uint64_t unread_ms; /* since when a batch waits for this worker; 0: none. Any thread */
};

void forward_batches_init(struct forward_batches *b);
void forward_batches_deinit(struct forward_batches *b); /* accepts one that is all zero */

/* Starts a batch for worker `to`, whose first entry has `bytes`. NULL: no memory. payload: bytes of
 * its value if they count for MAILBOX_PAYLOAD_MAX, else 0. With a payload the batch takes no other
 * entry, and `owner` may be a blob that the entry points into. */
struct forward_batch *forward_batch_open(struct worker_loop *wl, uint32_t to, size_t bytes,
                                         size_t payload, struct blob *owner);
/* Later entries start a new batch. Call before the outbox for that worker is posted. */
void forward_batch_close(struct worker_loop *wl, uint32_t to);

/* theirs: of another worker. */
static inline bool forward_batch_is_stalled(const struct forward_batches *theirs, uint64_t now_ms)
{
    uint64_t unread_ms = atomic_load_explicit(&theirs->unread_ms, memory_order_relaxed);

    return unread_ms && unread_ms + FORWARD_STALL_MS < now_ms;
}

/* Frees a batch that has been read, or keeps it for reuse. */
void forward_batch_release(struct worker_loop *wl, struct forward_batch *batch);

#endif
