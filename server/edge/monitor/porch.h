/* porch: where a new connection to the HTTPS port waits, first for its first byte, and with TLS
 * then for its turn at a handshake. Control thread. See porch.c. */
#ifndef QUOIT_EDGE_PORCH_H
#define QUOIT_EDGE_PORCH_H

#include "server/edge/security/guesses.h"
#include <stddef.h>

/* Connections that may wait. A further one replaces the oldest of the address that has most. */
#define PORCH_GUESTS_MAX 32u
/* Time after which a connection that still waits is closed. */
#define PORCH_WAIT_MS 10000u
/* Handshakes that may begin in one round, and those of one address. At about 2 ms each they take
 * a tenth of the control thread, and hold up gossip for 20 ms at a time. */
#define PORCH_ROUND_MS 200u
#define PORCH_SHAKES_MAX 10u
#define PORCH_ADDRESS_SHAKES_MAX 5u

struct porch_guest {
    int fd;
    struct sockaddr_storage from;
    uint64_t since_ms;
    bool is_tls; /* false in the porch: it has sent nothing yet */
};

struct porch {
    int epoll_fd; /* readable when a silent connection has sent something, or has ended */
    size_t n_guests;
    struct porch_guest guests[PORCH_GUESTS_MAX]; /* the oldest first */
    uint64_t round_until_ms;
    size_t n_shakes;
    struct guesser shakers[PORCH_SHAKES_MAX]; /* of this round */
    uint64_t n_turned_away;                   /* closed while they waited, since the start */
};

int porch_init(struct porch *p); /* 0 or -ERR_IO */
void porch_deinit(struct porch *p);

/* Takes the descriptor. */
void porch_add(struct porch *p, int fd, const struct sockaddr_storage *from, uint64_t now_ms);
/* The next connection that may come in; its descriptor is the caller's. False: there is none now,
 * and if any still waits, the caller asks again within PORCH_ROUND_MS. */
bool porch_next(struct porch *p, uint64_t now_ms, struct porch_guest *ret);

#endif
