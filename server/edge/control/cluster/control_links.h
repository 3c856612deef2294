/* control_links: the control-plane connections to the other members, and to candidates (nodes that
 * wait to be added). Data travels on the workers' own connections. Control thread.
 *
 * Gossip, rings and the messages of the register and the rebalancer all use these links. Any
 * message may be lost. See control_links.c for how links are made.
 */
#ifndef QUOIT_EDGE_CONTROL_LINKS_H
#define QUOIT_EDGE_CONTROL_LINKS_H

#include "proto/wire/wire.h"
#include "server/edge/loop/backoff.h"
#include "server/edge/loop/conn.h"
#include "server/edge/process/sockaddr.h"

struct cluster;

/* Time-out for connecting and the hello together. A TLS handshake adds frame-timeout. */
#define CONTROL_LINK_HELLO_MS 3000u
/* Pause between attempts to dial a node that does not answer: doubled from MIN up to MAX. */
#define CONTROL_LINK_BACKOFF_MIN_MS 50u
#define CONTROL_LINK_BACKOFF_MAX_MS 1000u
/* Bytes queued for a link that is being made; one message may exceed it. More is dropped. */
#define CONTROL_LINK_WAITING_BYTES_MAX (64u << 10)
/* Unsent bytes on an open link: a few whole membership tables. More is dropped. */
#define CONTROL_LINK_UNSENT_BYTES_MAX (4u << 20)

/* Another node, member or candidate. Lives until control_links_deinit. */
struct control_peer {
    uint32_t node; /* its handle */
    struct wire_id id;
    char name[LIMIT_NAME_BYTES + 1]; /* for the log; "": not known yet */
    enum wire_member_state state;    /* as membership reported last */
    bool usurped;                    /* another cluster answered on the last link that we dialled */
    bool is_candidate;               /* by its last hello, and no ring of ours has named it since */
    _Atomic uint64_t sent_bytes;     /* on control links */

    /* Private to control_links.c. */
    struct address ring_address;
    struct address found_address; /* a listed address at which it answered; host "": none */
    struct control_link *dialled; /* our link to it, dialling or up; NULL: none */
    struct conn *accepted;        /* its latest link to us; NULL: none */
    bool looking_up;
    int refused;       /* error of our last hello; 0: none */
    uint32_t tls_told; /* see link_guard_is_news */
    unsigned attempt;
    struct backoff backoff;
    uint64_t boot;          /* in the last hello, on a link of either side */
    uint64_t refused_epoch; /* of a refused ring, from the node that now has its address */
    struct buf waiting;     /* packed messages, until a link is up */
};

struct control_links_hooks {
    /* A hello has been exchanged, on a link of either side. */
    void (*on_up)(struct cluster *c, const struct control_peer *p, const struct wire_hello *hello);
    /* A link has closed or a dial has failed, and no other link to the node is left. */
    void (*on_down)(struct cluster *c, const struct control_peer *p);
    /* Our own dial has ended: our hello was accepted, or refused for good, or nobody listens. */
    void (*on_dialled)(struct cluster *c, const struct control_peer *p);
    /* Checks a reply to our hello. True: the node runs on an old copy of its directory. */
    bool (*is_copy)(struct cluster *c, const struct wire_hello *hello);
    /* A message on a link of either side. Links that others dialled are read by caller.c. */
    void (*on_message)(struct cluster *c, struct conn *conn, uint32_t node,
                       const struct wire_peer *msg);
};

struct control_links {
    struct cluster *cluster;
    const struct control_links_hooks *hooks;
    struct control_peer *peers[LIMIT_NODES_MAX]; /* by handle; NULL: not known */
    bool stopped;                                /* nothing is dialled, sent or reported any more */
};

void control_links_init(struct control_links *l, struct cluster *c,
                        const struct control_links_hooks *hooks);
/* Takes names and addresses from the members of control's ring. */
void control_links_set_ring(struct control_links *l);
/* The peer with this handle, created if it is new. NULL: handle 0 (this node), or no memory. */
struct control_peer *control_links_peer(struct control_links *l, uint32_t node,
                                        const struct wire_id *id);
/* A node has answered at a listed address, which may differ from the ring's. Ignored for a node
 * that is not known. */
void control_links_found(struct control_links *l, const struct wire_id *id,
                         const struct address *address);

/* Dials the node, also if it has dialled us. Does nothing for a node that is not known. */
void control_links_dial(struct control_links *l, const struct wire_id *id);
/* Sends a message with our ring's epoch in it, and dials if there is no link. Does nothing for a
 * node that is not known. */
void control_links_send(struct control_links *l, uint32_t node, const struct wire_peer *msg);
void control_links_send_to(struct control_links *l, const struct wire_id *to,
                           const struct wire_peer *msg);
/* True if the link to the node has a backlog: a large message could then crowd gossip out. */
bool control_links_is_crowded(const struct control_links *l, uint32_t node);
/* Sends a message to every member that is up. */
void control_links_broadcast(struct control_links *l, const struct wire_peer *msg);
/* Sends a message, unchanged, on the link that a request came from. */
void control_links_reply(struct conn *conn, const struct wire_peer *msg);

/* For caller.c: a link from a member or candidate has been accepted; has carried gossip; or has
 * closed. `boot` is that of the link's hello. */
void control_links_accepted(struct control_links *l, struct conn *conn, uint32_t node,
                            const struct wire_hello *hello);
void control_links_heard(struct control_links *l, struct conn *conn, uint32_t node, uint64_t boot);
void control_links_closed(struct control_links *l, const struct conn *conn, uint32_t node);

/* True if another cluster answered when the node was dialled last. */
bool control_links_is_usurped(const struct control_links *l, uint32_t node);
/* Number of nodes that are up and not in the ring. */
uint32_t control_links_n_outside(const struct control_links *l);

void control_links_close(struct control_links *l); /* before the loop's handles are closed */
void control_links_deinit(struct control_links *l);

#endif
