/* control: the main thread: owns the ring and publishes it, takes peers in, stops it all. See
 * control.c. */
#ifndef QUOIT_EDGE_CONTROL_H
#define QUOIT_EDGE_CONTROL_H

#include "server/core/membership/belonging.h"
#include "server/edge/control/admin.h"
#include "server/edge/control/caller.h"
#include "server/edge/control/form_driver.h"
#include "server/edge/control/full_nodes.h"
#include "server/edge/control/load.h"
#include "server/edge/control/membership_driver.h"
#include "server/edge/control/rebalancer_driver.h"
#include "server/edge/control/register_driver.h"
#include "server/edge/control/ring_keeper.h"
#include "server/edge/control/ring_shelf.h"
#include "server/edge/control/scrub.h"
#include "server/edge/loop/listener.h"
#include "server/edge/process/node.h"

/* A node that is there and to which a worker has had no link for so long is not reached: one that
 * restarted, or whose links broke, has new ones after an attempt or two (peers.h). */
#define CONTROL_MISSED_MS 5000u

struct control {
    struct loop loop; /* first */
    struct node *node;
    struct listener listener; /* of peers */
    struct form_driver form;
    struct membership_driver membership;
    struct ring_keeper keeper;
    struct ring_shelf shelf;
    struct register_driver ring_register;
    struct rebalancer_driver rebalancer;
    struct admin admin;
    struct scrub scrub;
    struct load load;
    struct full_nodes full_nodes;
    struct list questions; /* letters of workers, in their order */
    struct ring *ring;     /* the decided ring with our present addresses; NULL: there is none */
    struct ring *decided;  /* as it was decided: what others are told */
    bool serving;          /* the ring names this node */
    uv_signal_t term, interrupt;
    uv_timer_t stop_timer;
    uint64_t n_refused, refused_told_ms; /* connections at the peer address beyond the limit */
    uint32_t n_idle; /* workers that have told so in the present step of stopping */
    bool stopping, finishing, closing;
};

/* The loop, once node.n_workers is known. 0 or negative. */
int control_init(struct control *c);
/* Takes peers and signals from now on; takes the sockets. The workers run. 0; -ERR_IO: the system
 * cannot watch them. */
int control_start(struct control *c, const struct listener_fds *peers);
/* After loop_run has returned and the store is closed. */
void control_deinit(struct control *c);

/* ---- for caller.c and form_driver.c, on the control thread ------------------------------------------
 */

/* What this node is as a member; slices borrow from the node. */
void control_self(const struct control *c, struct wire_member *ret);
/* Says who this node is over a control link: HELLO, or HELLO_REPLY with an error or 0. */
void control_say_hello(const struct control *c, struct conn *conn, enum wire_peer_type type,
                       int error);
/* This node as the rules of belonging.h see it. Valid until the next ring is set. */
struct belonging_self control_identity(const struct control *c);
/* Asks whoever is at the other end for its ring; it is told as a whole. */
void control_ask_ring(const struct control *c, struct conn *conn);
/* The ring is decided and durable: from now on it is served. */
void control_set_ring(struct control *c, const struct wire_ring *wire);
/* False: a node that is there is not reached from here, for long enough to be believed. Gossip does
 * not show that: it goes round a cut. */
bool control_reaches(const struct control *c, uint32_t node);
/* For the core of one worker; owner: a reference to the bytes of the event, or NULL. Or for all of
 * them. False: out of memory, and some are not told. */
bool control_feed(struct control *c, uint32_t worker, const struct event *event,
                  struct blob *owner);
bool control_feed_all(struct control *c, const struct event *event);
/* Tells every worker that a node is there. */
void control_nudge(struct control *c, uint32_t node);
/* Stops the node as a signal would. */
void control_stop(struct control *c);
/* Cannot go on: the sentence goes to stderr, the process ends with status 1. */
__attribute__((noreturn, format(printf, 2, 3))) void control_die(struct control *c, const char *fmt,
                                                                 ...);
/* A member knows of a later start of this node: marks the directory, so that it is not started
 * again, and dies. */
__attribute__((noreturn)) void control_die_outdated(struct control *c);
/* The ring does not name this node any more, and it has nothing to finish. */
__attribute__((noreturn)) void control_die_removed(struct control *c, const struct wire_ring *ring);

#endif
