/* ring_keeper: makes a decided ring durable before it is served. See ring_keeper.c. */
#ifndef QUOIT_EDGE_RING_KEEPER_H
#define QUOIT_EDGE_RING_KEEPER_H

#include "proto/wire.h"
#include "storage/store.h"
#include <uv.h>

struct control;

/* A ring that was decided here and could not be written is written again after so long: nobody else
 * may know of it. */
#define RING_KEEPER_RETRY_MS 500u

struct kept_ring {
    struct buf bytes; /* packed */
    uint64_t epoch;   /* 0: none */
    uint32_t level;   /* 0: decided here, and marked for before */
    uint64_t after;   /* of the ring that it is known to follow */
    bool ours;        /* decided by this node: it tells the others */
};

struct ring_keeper_hooks {
    /* A newer ring is durable, and is to be served. ours: this node has decided it. */
    void (*on_durable)(struct control *c, const struct wire_ring *ring, bool ours);
    /* A ring from another node could not be written, and has been dropped. */
    void (*on_lost)(struct control *c);
    /* A write has ended, and no other ring waits. */
    void (*on_idle)(struct control *c);
};

struct ring_keeper {
    const struct ring_keeper_hooks *hooks;
    struct kept_ring now;  /* under way to the disk */
    struct kept_ring next; /* the newest that came meanwhile */
    uv_timer_t timer;      /* once one could not be written */
    bool has_timer, resting;
    bool corrects; /* the ring of an epoch that is served is being written */
};

/* Hands a packed ring, or another small fact, to the store as `name`; its done event has the
 * cookie. The bytes are copied. On the control thread. 0 or negative, then nothing comes. */
int ring_keeper_submit(struct control *c, const char *name, struct slice bytes, uint64_t cookie);
/* Begins to write a ring that a member has told, which is copied; or keeps it until the one before
 * is written. 0 or negative: nothing was begun. */
int ring_keeper_take(struct ring_keeper *k, struct control *c, const struct wire_ring *ring);
/* The same of one that was asked for with control_ask_ring, and that nobody has checked. False: it
 * must not follow ours. */
bool ring_keeper_hear(struct ring_keeper *k, struct control *c, const struct wire_ring *ring);
/* Keeps the epoch of a ring that was refused, for whoever recovers the cluster on this node. */
void ring_keeper_refused(struct control *c, uint64_t epoch);
/* The same of a packed ring that was decided here: it is not lost while this process lives. */
void ring_keeper_publish(struct ring_keeper *k, struct control *c, uint64_t epoch,
                         struct slice ring);
/* The ring that is served is not byte for byte what the voters have decided under its epoch: theirs
 * is written in its place, and the process ends. */
void ring_keeper_correct(struct ring_keeper *k, struct control *c, struct slice ring);
/* The store is done with an operation of control: a ring that is durable is served. */
void ring_keeper_synced(struct ring_keeper *k, struct control *c, const struct store_done *done);
/* No newer ring is on its way to be served. */
static inline bool ring_keeper_is_idle(const struct ring_keeper *k)
{
    return !k->now.epoch && !k->next.epoch;
}
void ring_keeper_close(struct ring_keeper *k);  /* before the loop's handles are closed */
void ring_keeper_deinit(struct ring_keeper *k); /* also of one that is all zero */

#endif
