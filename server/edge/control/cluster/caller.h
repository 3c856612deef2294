/* caller: a connection that another node made to our peer address. See caller.c. */
#ifndef QUOIT_EDGE_CALLER_H
#define QUOIT_EDGE_CALLER_H

#include "server/edge/loop/conn.h"

struct cluster;

/* Time-out for the hello (a TLS handshake adds frame-timeout), and the largest frame before it. */
#define CALLER_HELLO_MS 3000u
#define CALLER_HELLO_BYTES 4096u
/* Idle time-out of a control link that has carried no gossip. Forming repeats every 250 ms. */
#define CALLER_IDLE_MS 10000u
/* Time that a stranger has for its one question, before its link is closed. */
#define CALLER_STRANGER_MS 2000u
/* Connections on the control loop: at worst two for each node and worker, during their hellos. */
#define CALLERS_MAX 4096u

/* Each state after the hello is a role of join_rules.h. The moves are drawn in caller.c. */
enum caller_state {
    CALLER_NEW = 0, /* no hello has been accepted */
    CALLER_WORKER,
    CALLER_GOSSIP,
    CALLER_FORMING,
    CALLER_STRANGER
};

struct caller {
    struct conn conn; /* first */
    struct cluster *cluster;
    enum caller_state state;
    struct wire_id node_id;
    uint32_t node;                   /* WORKER, GOSSIP: its handle */
    uint64_t boot;                   /* in its hello */
    uint32_t worker_from, worker_to; /* WORKER */
    bool told_refused;               /* a refusal for TLS has been logged */
};

/* The callback of the peer listener. Takes the socket. */
void caller_accept(void *cluster, int fd);

#endif
