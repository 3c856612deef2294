/* control: the main thread. It owns the ring, publishes it to the workers, accepts other nodes and
 * stops this one. See control.c. */
#ifndef QUOIT_EDGE_CONTROL_H
#define QUOIT_EDGE_CONTROL_H

#include "server/core/membership/belonging.h"
#include "server/edge/control/access_orders.h"
#include "server/edge/control/activity.h"
#include "server/edge/control/admin.h"
#include "server/edge/control/caller.h"
#include "server/edge/control/control_links.h"
#include "server/edge/control/cut_off_driver.h"
#include "server/edge/control/form_driver.h"
#include "server/edge/control/full_nodes.h"
#include "server/edge/control/holdings.h"
#include "server/edge/control/lineage_driver.h"
#include "server/edge/control/load.h"
#include "server/edge/control/membership_driver.h"
#include "server/edge/control/quotas.h"
#include "server/edge/control/rate_driver.h"
#include "server/edge/control/rebalancer_driver.h"
#include "server/edge/control/register_driver.h"
#include "server/edge/control/ring_keeper.h"
#include "server/edge/control/ring_shelf.h"
#include "server/edge/control/scrub.h"
#include "server/edge/control/sizes.h"
#include "server/edge/control/tls_watch.h"
#include "server/edge/control/traffic.h"
#include "server/edge/control/uses.h"
#include "server/edge/loop/listener.h"
#include "server/edge/process/node.h"
#include "server/edge/worker/link_guard.h"

/* A node that is up counts as unreachable once a worker has had no link to it for this long. After
 * a restart or a broken link, one or two attempts make new links (peers.h). */
#define CONTROL_MISSED_MS 5000u

/* What the control thread counts, in rows like those of core/seam/figures.h. A new counter is its
 * row and `c->counts.field++`. */
#define CONTROL_FIGURES(X)                                                                         \
    X(n_rings, counter, "quoit_gossip_rings_total", "Rings received from other nodes.")            \
    X(n_patches, counter, "quoit_gossip_ring_patches_total",                                       \
      "Rings received as a patch against an earlier ring.")

#define CONTROL_FIELD(field, ...) uint64_t field;
struct control_counts {
    CONTROL_FIGURES(CONTROL_FIELD)
};

struct control {
    struct loop loop; /* first */
    struct node *node;
    struct listener listener; /* of peers */
    struct control_links links;
    struct form_driver form;
    struct membership_driver membership;
    struct lineage_driver lineage;
    struct ring_keeper keeper;
    struct ring_shelf shelf;
    struct register_driver ring_register;
    struct rebalancer_driver rebalancer;
    struct admin admin;
    struct sizes_driver sizes;
    struct activity activity;
    struct access_orders access_orders;
    struct cut_off_driver cut_off;
    struct scrub scrub;
    struct tls_watch tls_watch;
    struct link_guard guard;
    struct load load;
    struct holdings holdings;
    struct quotas quotas;
    struct uses uses;
    struct traffic traffic;
    struct rate_driver rates;
    struct control_counts counts;
    struct full_nodes full_nodes;
    struct list questions; /* letters from workers, oldest first */
    struct ring *ring;     /* the decided ring with our present addresses; NULL: there is none */
    struct ring *decided;  /* the ring as decided, which other nodes are sent */
    bool serving;          /* the ring names this node */
    uv_signal_t term, interrupt;
    int signals_fd; /* of those that end no node (signals.h); -1: not open */
    uv_poll_t signals;
    uv_timer_t stop_timer;
    uint64_t n_refused, refused_told_ms; /* connections at the peer address beyond the limit */
    uint32_t n_idle; /* workers that have finished the present step of stopping */
    bool stopping, finishing, closing;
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

/* ---- control_hello.c ------------------------------------------------------------------------- */

/* This node as a member of a ring. The slices borrow from c->node. */
void control_self(const struct control *c, struct wire_member *ret);
/* This node as the rules of belonging.h see it. Valid until the next ring is set. */
struct belonging_self control_identity(const struct control *c);
/* link_guard_check, with what control knows. Call before anything of a hello is believed. */
int control_check_proof(const struct control *c, const struct conn *conn,
                        const struct wire_peer *msg, char why[TLS_WHY_BYTES]);
/* Packs and sends a message. It is dropped if the link is closing or memory is short. */
void control_send(struct conn *conn, const struct wire_peer *msg);
/* Sends HELLO, or HELLO_REPLY with an error or 0, on a control link. node: the handle of the other
 * end, or DIRECTORY_NONE. */
void control_say_hello(const struct control *c, struct conn *conn, uint32_t node,
                       enum wire_peer_type type, int error);
/* Asks the other end for its whole ring. */
void control_ask_ring(const struct control *c, struct conn *conn);

/* ---- control_workers.c ----------------------------------------------------------------------- */

/* Posts an event to the core of one worker. Takes `owner`, a reference to the event's bytes or
 * NULL. False: out of memory. */
bool control_feed(struct control *c, uint32_t worker, const struct event *event,
                  struct blob *owner);
/* Posts an event to every worker. False: out of memory, and some workers did not get it. */
bool control_feed_all(struct control *c, const struct event *event);
/* Tells every worker that a node is up, so that they dial it at once. */
void control_nudge(struct control *c, uint32_t node);
/* False: a worker has had no link to the node for CONTROL_MISSED_MS. Gossip does not show this,
 * because other nodes relay it around a cut. */
bool control_reaches(const struct control *c, uint32_t node);

/* ---- control_die.c --------------------------------------------------------------------------- */

/* This node has had a later state. Marks the directory so that it cannot be started again, and
 * ends the process. */
__attribute__((noreturn)) void control_die_outdated(struct control *c);
/* Ends the process: the ring no longer names this node, and no request is left to finish. */
__attribute__((noreturn)) void control_die_removed(struct control *c, const struct wire_ring *ring);

#endif
