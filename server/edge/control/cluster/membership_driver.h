/* membership_driver: runs gossip and failure detection (server/core/membership/membership.h) on the
 * control thread.
 *
 * The machine starts with the first ring. Until then, and after membership_driver_close, events are
 * ignored. */
#ifndef QUOIT_EDGE_MEMBERSHIP_DRIVER_H
#define QUOIT_EDGE_MEMBERSHIP_DRIVER_H

#include "server/core/membership/membership.h"
#include "server/edge/control/cluster/control_links.h"
#include "server/edge/control/cluster/ring_transfer.h"

struct cluster;

struct membership_driver_hooks {
    /* A node's state has changed. */
    void (*on_state)(struct cluster *c, uint32_t node, const struct membership_view *view);
    /* After each timer tick: loads and ring epochs of nodes may have changed. */
    void (*on_tick)(struct cluster *c);
};

struct membership_driver {
    struct cluster *cluster;
    const struct membership_driver_hooks *hooks;
    struct membership *core; /* NULL: there is no ring yet */
    struct membership_effects effects;
    uv_timer_t timer;
    /* Valid during one step. */
    struct ring_request request;      /* for our ring */
    const struct wire_ring *received; /* another node's ring */
    bool ring_lost;                   /* the store did not accept that ring */

    uint32_t announced_flags; /* of this node's load */
    bool patch_failed;        /* the last patch gave no ring: ask for a whole one */
    bool clock_off;           /* our wall clock differs from the others'; this has been logged */
    bool stopped;
};

/* Call with the first ring and with each newer one. 0 or -ERR_NO_MEMORY. */
int membership_driver_set_ring(struct membership_driver *d, struct cluster *c);
/* Sets this node's load, which goes out with the next messages; at once if its flags change. */
void membership_driver_set_load(struct membership_driver *d, const struct wire_load *load);
/* This node was a member in an earlier run, and may have missed writes. */
void membership_driver_is_back(struct membership_driver *d);
/* The received ring that was being written could not be made durable. */
void membership_driver_ring_lost(struct membership_driver *d);

/* The hooks of control_links.h. */
void membership_driver_link_up(struct cluster *c, const struct control_peer *p,
                               const struct wire_hello *hello);
void membership_driver_link_down(struct cluster *c, const struct control_peer *p);

/* Messages, from dispatch.c. ring NULL: the node has refused to send its ring. */
void membership_driver_recv_gossip(struct membership_driver *d, uint32_t node,
                                   const struct wire_peer *msg);
void membership_driver_recv_ring_ask(struct membership_driver *d, struct conn *conn, uint32_t node,
                                     const struct wire_id *from, const struct wire_peer *msg);
void membership_driver_recv_ring(struct membership_driver *d, uint32_t node,
                                 const struct wire_ring *ring);
void membership_driver_recv_ring_patch(struct membership_driver *d, uint32_t node,
                                       const struct wire_ring_patch *patch);

/* The machine's counters; all zero before there is a ring. */
struct membership_stats membership_driver_stats(const struct membership_driver *d);
/* How a node is seen from here. False: the node is not known, and no ring names it. */
bool membership_driver_view(const struct membership_driver *d, uint32_t node,
                            struct membership_view *ret);

/* Tells the other nodes that this one is stopping. */
void membership_driver_stop(struct membership_driver *d);
void membership_driver_close(struct membership_driver *d); /* before the loop's handles close */
void membership_driver_deinit(struct membership_driver *d);

#endif
