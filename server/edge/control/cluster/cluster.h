/* cluster: this node's view of the cluster: the current ring, the links to other nodes, and the
 * drivers of gossip membership and of consensus on the ring. Control thread.
 *
 * control.c owns this struct. It installs each new ring, sets the two shutdown flags, and is told
 * of events through the drivers' hooks. */
#ifndef QUOIT_EDGE_CLUSTER_H
#define QUOIT_EDGE_CLUSTER_H

#include "server/core/membership/join_rules.h"
#include "server/edge/control/cluster/caller.h"
#include "server/edge/control/cluster/control_links.h"
#include "server/edge/control/cluster/disk_rollback_driver.h"
#include "server/edge/control/cluster/form_driver.h"
#include "server/edge/control/cluster/membership_driver.h"
#include "server/edge/control/cluster/register_driver.h"
#include "server/edge/control/cluster/ring_keeper.h"
#include "server/edge/control/cluster/ring_shelf.h"
#include "server/edge/control/cluster/stale_access_driver.h"
#include "server/edge/process/node.h"
#include "server/edge/worker/link_cert_check.h"

/* A node that is up counts as unreachable once a worker has had no link to it for this long. After
 * a restart or a broken link, one or two attempts make new links (peers.h). */
#define CONTROL_MISSED_MS 5000u

/* What the control thread counts, in rows like those of core/seam/metrics_table.h. A new counter is
 * its row and `c->counts.field++`. */
#define CONTROL_FIGURES(X)                                                                         \
    X(n_rings, counter, "quoit_gossip_rings_total",                                                \
      "Rings (cluster metadata) received from other nodes.")                                       \
    X(n_patches, counter, "quoit_gossip_ring_patches_total",                                       \
      "Rings received as a patch against an earlier ring.")

#define CONTROL_FIELD(field, ...) uint64_t field;
struct control_counts {
    CONTROL_FIGURES(CONTROL_FIELD)
};

struct cluster {
    struct node *node;
    struct loop *loop;                /* of the control thread */
    const struct wire_load *own_load; /* this node's latest measurement, for the first gossip */
    struct control_links links;
    struct form_driver form;
    struct membership_driver membership;
    struct disk_rollback_driver disk_rollback;
    struct ring_keeper keeper;
    struct ring_shelf shelf;
    struct register_driver ring_register;
    struct stale_access_driver stale_access;
    struct link_guard guard;
    struct control_counts counts;
    struct ring *ring;    /* the decided ring with our present addresses; NULL: there is none */
    struct ring *decided; /* the ring as decided, which other nodes are sent */
    bool serving;         /* the ring names this node */
    uint64_t n_refused, refused_told_ms; /* connections at the peer address beyond the limit */
    bool stopping;                       /* a graceful shutdown has begun */
    bool closing;                        /* the loop's handles are being closed: start no timer */
};

/* ---- cluster_hello.c ------------------------------------------------------------------------- */

/* This node as a member of a ring. The slices borrow from c->node. */
void cluster_self(const struct cluster *c, struct wire_member *ret);
/* This node as the rules of join_rules.h see it. Valid until the next ring is set. */
struct join_rules_self cluster_identity(const struct cluster *c);
/* link_guard_check, with what control knows. Call before anything of a hello is believed. */
int cluster_check_proof(const struct cluster *c, const struct conn *conn,
                        const struct wire_peer *msg, char why[TLS_WHY_BYTES]);
/* Packs and sends a message. It is dropped if the link is closing or memory is short. */
void cluster_send(struct conn *conn, const struct wire_peer *msg);
/* Sends HELLO, or HELLO_REPLY with an error or 0, on a control link. node: the handle of the other
 * end, or DIRECTORY_NONE. */
void cluster_say_hello(const struct cluster *c, struct conn *conn, uint32_t node,
                       enum wire_peer_type type, int error);
/* Asks the other end for its whole ring. */
void cluster_ask_ring(const struct cluster *c, struct conn *conn);

/* ---- cluster_workers.c ----------------------------------------------------------------------- */

/* Posts an event to the core of one worker. Takes `owner`, a reference to the event's bytes or
 * NULL. False: out of memory. */
bool cluster_feed(struct cluster *c, uint32_t worker, const struct event *event,
                  struct blob *owner);
/* Posts an event to every worker. False: out of memory, and some workers did not get it. */
bool cluster_feed_all(struct cluster *c, const struct event *event);
/* Tells every worker that a node is up, so that they dial it at once. */
void cluster_nudge(struct cluster *c, uint32_t node);
/* False: a worker has had no link to the node for CONTROL_MISSED_MS. Gossip does not show this,
 * because other nodes relay it around a cut. */
bool cluster_reaches(const struct cluster *c, uint32_t node);

/* ---- cluster_die.c --------------------------------------------------------------------------- */

/* This node has had a later state. Marks the directory so that it cannot be started again, and
 * ends the process. */
__attribute__((noreturn)) void cluster_die_outdated(struct cluster *c);
/* Ends the process: the ring no longer names this node, and no request is left to finish. */
__attribute__((noreturn)) void cluster_die_removed(struct cluster *c, const struct wire_ring *ring);

#endif
