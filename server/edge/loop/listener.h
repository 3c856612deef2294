/* listener: a listening socket on a loop. See listener.c. */
#ifndef QUOIT_EDGE_LISTENER_H
#define QUOIT_EDGE_LISTENER_H

#include "server/edge/loop/loop.h"
#include "server/edge/process/sockaddr.h"

#define LISTENER_BACKLOG 1024
/* Connections accepted per wake-up, so that a burst of new ones does not starve existing ones. */
#define LISTENER_ACCEPTS_MAX 64u
/* Pause in accepting when file descriptors have run out. */
#define LISTENER_PAUSE_MS 100u

/* The listening sockets of one address: a host name may stand for several. */
struct listener_fds {
    uint32_t n;
    int fd[ADDRESS_ANSWERS_MAX];
    uint32_t refused; /* after a failure: index of the address that could not be bound */
};

struct listener_socket {
    uv_poll_t poll; /* first */
    int fd;
};

struct listener {
    struct listener_socket sockets[ADDRESS_ANSWERS_MAX];
    uint32_t n;
    uv_timer_t pause;
    bool open; /* started, not stopped */
    struct loop *loop;
    /* Takes the descriptor of a new connection (non-blocking, close-on-exec). */
    void (*on_accept)(void *ctx, int fd);
    void *ctx;
};

/* Binds and listens on every address in *at. shared: use SO_REUSEPORT, so that several loops may
 * listen on one address. Addresses that this machine lacks are removed from *at; if it lacks all,
 * the call fails. The rest get the bound port, the same for all. 0, or -1 with errno. */
int listener_bind(struct address_answers *at, bool shared, struct listener_fds *ret);
void listener_close_fds(struct listener_fds *fds);
/* Takes the sockets. Loop thread, or before the loop runs. 0 or -ERR_IO (they are closed). */
int listener_start(struct listener *s, struct loop *l, const struct listener_fds *fds,
                   void (*on_accept)(void *ctx, int fd), void *ctx);
/* As listener_stop, but first accepts the connections in the backlog: closing the socket would
 * reset them without an explanation. */
void listener_finish(struct listener *s);
/* Stops listening for good. Must come before loop_close_all, or listener_deinit after the loop has
 * ended. */
void listener_stop(struct listener *s);
/* Closes the sockets of a listener whose loop has ended without listener_stop. */
void listener_deinit(struct listener *s);

#endif
