/* listener: the listening sockets of one address on a loop.
 *
 * A host name may stand for several socket addresses, "localhost" for ::1 and 127.0.0.1. Clients
 * may try any of them, so all are bound, on one port. Addresses that this machine lacks (::1 with
 * IPv6 off) are skipped. If another process listens on one, the whole bind fails, because some
 * clients would reach that process. [::] accepts IPv4 as well.
 *
 * The clients' address is bound once per worker with SO_REUSEPORT: the kernel spreads connections
 * over the workers. Since SO_REUSEPORT would also let a second quoitd of the same user share the
 * port and steal half of the connections, the address is first bound once without it, which fails
 * if anybody listens there.
 *
 * Accepting uses accept4 behind uv_poll, not uv_listen, for two reasons. A connection stays a plain
 * descriptor until a loop adopts it (it may belong to another worker). And running out of
 * descriptors is visible: the listener logs it and pauses, instead of spinning or silently closing
 * connections.
 */
#include "server/edge/loop/listener.h"
#include "proto/base/err.h"
#include <errno.h>
#include <netinet/in.h>
#include <unistd.h>

/* Attempts to bind port 0: the port chosen for the first address may be taken on the next one. */
#define PORT_TRIES_MAX 16u

/* ---- binding ------------------------------------------------------------------------------- */

static int listen_at(struct sockaddr_storage *ss, bool shared)
{
    socklen_t len = address_sockaddr_len(ss);
    int one = 1, only_v6 = !address_is_wildcard(ss);
    int fd = socket(ss->ss_family, SOCK_STREAM | SOCK_NONBLOCK | SOCK_CLOEXEC, 0);

    if (fd < 0)
        return -1;
    setsockopt(fd, SOL_SOCKET, SO_REUSEADDR, &one, sizeof(one));
    if (ss->ss_family == AF_INET6)
        setsockopt(fd, IPPROTO_IPV6, IPV6_V6ONLY, &only_v6, sizeof(only_v6));
    if ((shared && setsockopt(fd, SOL_SOCKET, SO_REUSEPORT, &one, sizeof(one)) < 0) ||
        bind(fd, (const struct sockaddr *)ss, len) < 0 || listen(fd, LISTENER_BACKLOG) < 0 ||
        getsockname(fd, (struct sockaddr *)ss, &len) < 0) {
        int saved = errno;
        close(fd);
        errno = saved;
        return -1;
    }
    return fd;
}

void listener_close_fds(struct listener_fds *fds)
{
    int saved = errno;

    while (fds->n > 0)
        close(fds->fd[--fds->n]);
    errno = saved;
}

static bool is_not_here(int error)
{
    return error == EADDRNOTAVAIL || error == EAFNOSUPPORT;
}

/* Binds all addresses to `port`; if that is 0, to the port that the first address gets. */
static int bind_all(const struct address_answers *at, uint16_t port, bool shared,
                    struct address_answers *ret_bound, struct listener_fds *ret)
{
    int absent = 0;

    ret->n = ret->refused = ret_bound->n = 0;
    for (uint32_t i = 0; i < at->n; i++) {
        struct sockaddr_storage *ss = &ret_bound->list[ret->n];

        *ss = at->list[i];
        address_sockaddr_set_port(ss, port);
        int fd = listen_at(ss, shared);
        if (fd < 0 && !is_not_here(errno)) {
            ret->refused = i;
            listener_close_fds(ret);
            return -1;
        }
        if (fd < 0) {
            absent = errno;
            continue;
        }
        ret->fd[ret->n++] = fd;
        port = address_sockaddr_port(ss);
    }
    ret_bound->n = ret->n;
    errno = absent;
    return ret->n > 0 ? 0 : -1;
}

int listener_bind(struct address_answers *at, bool shared, struct listener_fds *ret)
{
    uint16_t port = address_sockaddr_port(&at->list[0]);
    struct address_answers bound;
    int rc;

    for (unsigned i = 0; i < PORT_TRIES_MAX; i++) {
        rc = bind_all(at, port, shared, &bound, ret);
        if (rc == 0 || port != 0 || errno != EADDRINUSE)
            break;
    }
    if (rc == 0)
        *at = bound;
    return rc;
}

/* ---- accepting ----------------------------------------------------------------------------- */

static void on_readable(uv_poll_t *handle, int status, int events);

static void watch(struct listener *s)
{
    for (uint32_t i = 0; s->open && i < s->n; i++)
        uv_poll_start(&s->sockets[i].poll, UV_READABLE, on_readable);
}

static void on_pause_over(uv_timer_t *timer)
{
    watch(timer->data);
}

/* false: the system has no descriptor or no memory for another connection. */
static bool accept_waiting(struct listener *s, int from, unsigned max)
{
    for (unsigned i = 0; i < max && s->open; i++) {
        int fd = accept4(from, NULL, NULL, SOCK_NONBLOCK | SOCK_CLOEXEC);
        if (fd >= 0) {
            s->on_accept(s->ctx, fd);
            continue;
        }
        if (errno == EAGAIN)
            return true;
        if (errno == EMFILE || errno == ENFILE || errno == ENOBUFS || errno == ENOMEM)
            return false;
        /* others concern the one connection only: ECONNABORTED, EPERM, network errors */
    }
    return true;
}

static void on_readable(uv_poll_t *handle, int status, int events)
{
    struct listener *s = handle->data;

    if (accept_waiting(s, ((struct listener_socket *)handle)->fd, LISTENER_ACCEPTS_MAX))
        return;
    log_warn(s->loop->log, "cannot accept connections temporarily", "reason=%s",
             LOG_STR(strerror(errno)));
    for (uint32_t i = 0; i < s->n; i++)
        uv_poll_stop(&s->sockets[i].poll);
    uv_timer_start(&s->pause, on_pause_over, LISTENER_PAUSE_MS, 0);
}

/* ---- life ---------------------------------------------------------------------------------- */

int listener_start(struct listener *s, struct loop *l, const struct listener_fds *fds,
                   void (*on_accept)(void *ctx, int fd), void *ctx)
{
    *s = (struct listener){.open = true, .loop = l, .on_accept = on_accept, .ctx = ctx};
    uv_timer_init(&l->uv, &s->pause);
    s->pause.data = s;
    for (uint32_t i = 0; i < fds->n; i++) {
        struct listener_socket *at = &s->sockets[i];

        if (uv_poll_init(&l->uv, &at->poll, fds->fd[i]) < 0) {
            for (; i < fds->n; i++)
                close(fds->fd[i]);
            listener_stop(s);
            return -ERR_IO;
        }
        at->poll.data = s;
        at->fd = fds->fd[i];
        s->n++;
    }
    watch(s);
    return 0;
}

/* The descriptor is closed only after libuv has released it, so that its number cannot be reused by
 * a connection before. */
static void on_close(uv_handle_t *handle)
{
    close(((struct listener_socket *)handle)->fd);
}

void listener_finish(struct listener *s)
{
    for (uint32_t i = 0; s->open && i < s->n; i++)
        accept_waiting(s, s->sockets[i].fd, LISTENER_BACKLOG);
    listener_stop(s);
}

void listener_stop(struct listener *s)
{
    if (!s->open)
        return;
    s->open = false;
    for (uint32_t i = 0; i < s->n; i++)
        uv_close((uv_handle_t *)&s->sockets[i].poll, on_close);
    uv_close((uv_handle_t *)&s->pause, NULL);
}

void listener_deinit(struct listener *s)
{
    for (uint32_t i = 0; s->open && i < s->n; i++)
        close(s->sockets[i].fd);
    s->open = false;
}
