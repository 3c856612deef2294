/* peers: the other nodes, as one worker dials them. See peers.c. */
#ifndef QUOIT_EDGE_PEERS_H
#define QUOIT_EDGE_PEERS_H

#include "server/edge/loop/backoff.h"
#include "server/edge/loop/conn.h"
#include "server/edge/process/directory.h"
#include "server/edge/process/sockaddr.h"
#include "server/edge/worker/link.h"
#include "server/edge/worker/link_cert_check.h"
#include "server/edge/worker/meter.h"

struct worker_loop;
struct ring;

/* Pause between dial attempts: doubles from MIN to MAX, with a jitter of +-50 %. */
#define PEER_BACKOFF_MIN_MS 20u
#define PEER_BACKOFF_MAX_MS 1000u
/* Workers of another node that one worker dials; requests for the others are forwarded there. A
 * full mesh between two nodes of 64 workers would take 8192 connections. */
#define PEER_LINKS_MAX 8u
/* Time limit for connecting and the hello together. A TLS handshake adds frame-timeout. */
#define PEER_HELLO_MS 3000u

enum dial_phase {
    DIAL_WAITING = 1, /* dialled when backoff.retry_ms comes */
    DIAL_LOOKING_UP,  /* the address is being resolved */
    DIAL_DIALLING,    /* until the hello is answered */
    DIAL_UP
};

/* One link to one worker of a node. */
struct peer_slot {
    struct peer *peer;
    uint32_t worker;
    enum dial_phase phase;
    struct link *link;
    struct backoff backoff;
    unsigned attempt;
    int refused; /* the last error logged, so that each is logged once */
};

struct peer {
    struct peers *peers;
    uint32_t node;
    struct wire_id id;
    struct address address;
    char name[LIMIT_NAME_BYTES + 1];
    uint32_t n_up, n_dialling;
    uint32_t n_workers; /* as learnt from a hello; slots[0] is tried first */
    struct peer_slot slots[LIMIT_WORKERS_MAX];
};

struct peers {
    struct worker_loop *wl;
    struct wire_id cluster_id;
    uv_timer_t timer;
    uint64_t due_ms; /* of the timer; UINT64_MAX: it is not set */
    struct link_guard guard;
    struct peer *by_node[DIRECTORY_NODES_MAX];
    bool there[DIRECTORY_NODES_MAX]; /* the cluster considers the node up */
    /* Since when this worker has had no link to a node that the cluster considers up; 0: it has a
     * link, or the node is not up. Read by any thread. */
    meter missed_ms[DIRECTORY_NODES_MAX];
    meter sent_bytes[DIRECTORY_NODES_MAX]; /* on this worker's links, whichever side dialled */
};

void peers_init(struct peers *p, struct worker_loop *wl);
void peers_deinit(struct peers *p); /* the loop is closed */
void peers_stop(struct peers *p);   /* dial no more */
/* The nodes to dial are those of this ring. */
void peers_set_ring(struct peers *p, const struct ring *ring);
/* That node has dialled us, so it is up: retry at once. */
void peers_nudge(struct peers *p, uint32_t node);
/* Records whether the cluster considers that node up. */
void peers_seen(struct peers *p, uint32_t node, bool there);
/* A link to that worker, or to any of the node; NULL if none is up. */
struct link *peers_pick(struct peers *p, uint32_t node, uint32_t worker);

/* Called by link.c for dialled links. */
void peers_hello_reply(struct peer_slot *slot, const struct wire_peer *msg);
void peers_lost(struct peer_slot *slot, int error, const char *why);

#endif
