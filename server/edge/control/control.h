/* control: the main thread. It owns the ring, publishes it to the workers, accepts other nodes and
 * stops this one. See control.c. */
#ifndef QUOIT_EDGE_CONTROL_H
#define QUOIT_EDGE_CONTROL_H

#include "server/edge/control/admin/admin.h"
#include "server/edge/control/cluster/cluster.h"
#include "server/edge/control/scrub.h"
#include "server/edge/control/tls_watch.h"
#include "server/edge/control/usage/usage_tracker.h"
#include "server/edge/loop/listener.h"

struct control {
    struct loop loop; /* first */
    struct node *node;
    /* The three parts. Each points to those before it, and none to this struct. */
    struct cluster cluster;
    struct usage_tracker usage;
    struct admin admin;
    struct listener listener; /* of peers */
    struct scrub scrub;
    struct tls_watch tls_watch;
    uv_signal_t term, interrupt;
    int signals_fd; /* of those that end no node (signals.h); -1: not open */
    uv_poll_t signals;
    uv_timer_t stop_timer;
    uint32_t n_idle; /* workers that have finished the present step of stopping */
    bool finishing;
};

/* Call once node.n_workers is known. 0 or negative. */
int control_init(struct control *c);
/* Starts to accept peers and signals; takes the sockets. The workers must be running. 0, or
 * -ERR_IO: the system cannot watch the sockets. */
int control_start(struct control *c, const struct listener_fds *peers);
/* Serves a ring from now on. It must be decided and durable. */
void control_set_ring(struct control *c, const struct wire_ring *wire);
/* Stops the node as a signal would. */
void control_stop(struct control *c);
/* Call after loop_run has returned and the store is closed. */
void control_deinit(struct control *c);

#endif
