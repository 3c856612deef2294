/* accept_queue: holds a new connection to the HTTPS port until its first byte arrives and, with
 * TLS, until it may start its handshake. Control thread. See accept_queue.c. */
#ifndef QUOIT_EDGE_ACCEPT_QUEUE_H
#define QUOIT_EDGE_ACCEPT_QUEUE_H

#include "server/edge/security/login_throttle.h"
#include <stddef.h>

/* Connections that may wait. A further one replaces the oldest of the address that has most. */
#define ACCEPT_QUEUE_ENTRIES_MAX 32u
/* Time after which a connection that still waits is closed. */
#define ACCEPT_QUEUE_WAIT_MS 10000u
/* Handshakes that may begin in one round, and those of one address. At about 2 ms each they take
 * a tenth of the control thread, and hold up gossip for 20 ms at a time. */
#define ACCEPT_QUEUE_ROUND_MS 200u
#define ACCEPT_QUEUE_HANDSHAKES_MAX 10u
#define ACCEPT_QUEUE_PER_ADDRESS_MAX 5u

struct accept_queue_entry {
    int fd;
    struct sockaddr_storage from;
    uint64_t since_ms;
    bool is_tls; /* false in the accept queue: it has sent nothing yet */
};

struct accept_queue {
    int epoll_fd; /* readable when a silent connection has sent something, or has ended */
    size_t n_guests;
    struct accept_queue_entry guests[ACCEPT_QUEUE_ENTRIES_MAX]; /* the oldest first */
    uint64_t round_until_ms;
    size_t n_shakes;
    struct guesser shakers[ACCEPT_QUEUE_HANDSHAKES_MAX]; /* of this round */
    uint64_t n_turned_away; /* closed while they waited, since the start */
};

int accept_queue_init(struct accept_queue *p); /* 0 or -ERR_IO */
void accept_queue_deinit(struct accept_queue *p);

/* Takes the descriptor. */
void accept_queue_add(struct accept_queue *p, int fd, const struct sockaddr_storage *from,
                      uint64_t now_ms);
/* The next connection that may come in; its descriptor is the caller's. False: there is none now,
 * and if any still waits, the caller asks again within ACCEPT_QUEUE_ROUND_MS. */
bool accept_queue_next(struct accept_queue *p, uint64_t now_ms, struct accept_queue_entry *ret);

#endif
