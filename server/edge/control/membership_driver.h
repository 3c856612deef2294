/* membership_driver: ears and hands of server/core/membership, on the control thread. See membership_driver.c. */
#ifndef QUOIT_EDGE_MEMBERSHIP_DRIVER_H
#define QUOIT_EDGE_MEMBERSHIP_DRIVER_H

#include "server/core/membership/membership.h"
#include "server/edge/loop/backoff.h"
#include "server/edge/loop/conn.h"
#include "server/edge/process/address.h"

struct caller;
struct control;

/* Connecting and hello together. */
#define GOSSIP_HELLO_MS 3000u
/* Between attempts to dial a node that does not answer: doubled from one to the other. */
#define GOSSIP_BACKOFF_MIN_MS 50u
#define GOSSIP_BACKOFF_MAX_MS 1000u
/* What waits for a link that is being made, passed by one message at most; more is dropped: it is
 * only gossip. */
#define GOSSIP_WAITING_BYTES_MAX (64u << 10)
/* The same of a link that takes nothing: a few whole tables. */
#define GOSSIP_UNSENT_BYTES_MAX (4u << 20)

/* What sending one ring to all members may take: 50 times one of 1024 partitions, or to a thousand
 * what a few slots change in it. */
#define GOSSIP_PUSH_BYTES_MAX (1u << 20)

struct gossip_peer;

struct membership_driver {
    struct control *control;
    struct membership *core; /* NULL: there is no ring yet */
    struct membership_effects effects;
    struct gossip_peer *peers[LIMIT_NODES_MAX]; /* by handle */
    uv_timer_t timer;
    struct conn *asker;               /* of this step: who asks for the ring */
    uint64_t asker_epoch, asker_hash; /* and which one it has */
    const struct wire_ring *told;     /* of this step: the ring that was told */
    bool ring_lost;                   /* of this step: it could not be handed to the store */
    bool patch_failed;                /* the last one made no ring: ask for a whole one */
    uint64_t n_rings, n_patches;      /* rings told to us; those told as what had changed */
    bool clock_off; /* our wall clock is not that of the others, and the log says so */
    bool stopped;   /* nothing is done any more */
};

/* Once the ring is known, and with each new one. 0 or -ERR_NO_MEMORY. */
int membership_driver_set_ring(struct membership_driver *g, struct control *c);
/* A member has answered at an address that this node was given: it may not be where the ring says.
 * Who is no member is not looked for. */
void membership_driver_found(struct membership_driver *g, const struct wire_id *id,
                             const struct address *address);
/* What this node holds and does, to be told with the next messages. */
void membership_driver_set_load(struct membership_driver *g, const struct wire_load *load);
/* This node is a member since an earlier run. */
void membership_driver_is_back(struct membership_driver *g);
/* What membership counts; all zero before there is a ring. */
struct membership_stats membership_driver_stats(const struct membership_driver *g);
/* How a node is seen. False: nothing is known of it, not even that it should be there. */
bool membership_driver_view(const struct membership_driver *g, uint32_t node,
                            struct membership_view *ret);
/* Another cluster answered when this node was dialled last. */
bool membership_driver_is_usurped(const struct membership_driver *g, uint32_t node);
/* Nodes that are there and in no ring. */
uint32_t membership_driver_n_outside(const struct membership_driver *g);
/* A control message to a node, if it is known; may be lost. */
void membership_driver_send(struct membership_driver *g, const struct wire_id *to,
                            const struct wire_peer *msg);
/* Sends a packed ring that was decided here to every member that is up, before it is durable and
 * served here: others sync it meanwhile. What has changed since the one before it, or else all of
 * it; if that is too much for so many members, they ask for it when they hear of it. */
void membership_driver_push_ring(struct membership_driver *g, uint64_t epoch, struct slice ring);
/* Lets every member that is up know at once which ring we have: who has an older one asks. */
void membership_driver_tell_epoch(struct membership_driver *g);
/* Says goodbye. */
void membership_driver_stop(struct membership_driver *g);
void membership_driver_close(
    struct membership_driver *g); /* before the loop's handles are closed */
void membership_driver_deinit(struct membership_driver *g);

/* For caller.c: a member has made a control link; it says something (or one who is no member asks
 * for the ring: DIRECTORY_NONE), and is answered there; it is closed. */
void membership_driver_called(struct membership_driver *g, struct caller *caller,
                              const struct wire_hello *hello);
void membership_driver_recv(struct membership_driver *g, struct conn *conn, uint32_t node,
                            const struct wire_peer *msg);
void membership_driver_caller_gone(struct membership_driver *g, struct caller *caller);

/* For ring_keeper.c: the ring that was to be taken could not be written. */
void membership_driver_ring_lost(struct membership_driver *g);

#endif
