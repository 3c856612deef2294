/* ring_keeper: makes a decided ring durable before it is served. See ring_keeper.c. */
#ifndef QUOIT_EDGE_RING_KEEPER_H
#define QUOIT_EDGE_RING_KEEPER_H

#include "proto/wire/wire.h"
#include "storage/store.h"
#include <uv.h>

struct cluster;

/* Pause before a failed write of a ring that was decided here is retried. It must be retried,
 * because no other node may know that ring. */
#define RING_KEEPER_RETRY_MS 500u

struct kept_ring {
    struct buf bytes; /* packed */
    uint64_t epoch;   /* 0: none */
    uint32_t level;   /* 0: decided here, and the directory is marked already */
    uint64_t after;   /* epoch of the ring that it was checked against */
    bool ours;        /* decided by this node, which announces it */
};

struct ring_keeper_hooks {
    /* A newer ring is durable, and is to be served. ours: this node has decided it. */
    void (*on_durable)(struct cluster *c, const struct wire_ring *ring, bool ours);
    /* A ring from another node could not be written, and has been dropped. */
    void (*on_lost)(struct cluster *c);
    /* A write has ended, and no other ring waits. */
    void (*on_idle)(struct cluster *c);
};

struct ring_keeper {
    const struct ring_keeper_hooks *hooks;
    struct kept_ring now;  /* being written */
    struct kept_ring next; /* the newest that came meanwhile */
    uv_timer_t timer;      /* for retries; set up at the first failure */
    bool has_timer, resting;
    bool corrects; /* ring_keeper_correct is writing */
};

/* Submits a packed ring, or another small record, to the store under `name`. The bytes are copied,
 * and the done event carries the cookie. Control thread. 0; or negative, and no event follows. */
int ring_keeper_submit(struct cluster *c, const char *name, struct slice bytes, uint64_t cookie);
/* Copies a checked ring from another node and starts to write it, or queues it behind the present
 * write. 0; or negative, and nothing was started. */
int ring_keeper_take(struct ring_keeper *k, struct cluster *c, const struct wire_ring *ring);
/* Like ring_keeper_take, for an unchecked reply to cluster_ask_ring. False: the ring may not follow
 * ours. */
bool ring_keeper_hear(struct ring_keeper *k, struct cluster *c, const struct wire_ring *ring);
/* Stores the epoch of a refused ring, for `quoitd recover` on this node. */
void ring_keeper_refused(struct cluster *c, uint64_t epoch);
/* Like ring_keeper_take, for a packed ring that was decided here. A failed write is retried for as
 * long as this process lives. */
void ring_keeper_publish(struct ring_keeper *k, struct cluster *c, uint64_t epoch,
                         struct slice ring);
/* The served ring differs in its bytes from what the voters decided for that epoch. Writes the
 * voters' ring in its place, and then ends the process. */
void ring_keeper_correct(struct ring_keeper *k, struct cluster *c, struct slice ring);
/* A store operation of control has ended. A ring that is now durable goes to on_durable. */
void ring_keeper_synced(struct ring_keeper *k, struct cluster *c, const struct store_done *done);
/* True if no ring is being written or queued. */
static inline bool ring_keeper_is_idle(const struct ring_keeper *k)
{
    return !k->now.epoch && !k->next.epoch;
}
void ring_keeper_close(struct ring_keeper *k);  /* before the loop's handles are closed */
void ring_keeper_deinit(struct ring_keeper *k); /* accepts one that is all zero */

#endif
