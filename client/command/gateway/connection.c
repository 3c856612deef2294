/* connection: time limits, eviction and the closing of connections.
 *
 * Each socket is also in the loop's own epoll set, for three things that libmicrohttpd lacks:
 *  - It does not notice that the client of a suspended connection has left.
 *  - It spins while a TLS handshake waits for the client, so such a connection is suspended.
 *  - It closes with input unread, and the resulting reset can destroy a refusal on its way. So a
 *    duplicate of the descriptor lingers, and discards the input.
 */
#include <errno.h>
#include <fcntl.h>
#include <stdlib.h>
#include <sys/epoll.h>
#include <unistd.h>

#include "client/command/gateway/problem.h"
#include "client/command/gateway/server.h"

#define IDLE_MS 75000u  /* between requests; proxies give up first, usually after 60 s */
#define GRACE_MS 500u   /* an idle connection this young probably has a request on its way */
#define LINGER_MS 2000u /* for the client to read the last response */
#define HANG_UP_MS 250u /* a client that has closed only its sending side gets a quick response */

static bool watch(struct connection *c, int operation, uint32_t events)
{
    struct epoll_event event = {.events = events | EPOLLRDHUP,
                                .data.u64 = (uintptr_t)c | EVENT_OF_CONNECTION};

    return epoll_ctl(c->loop->epoll_fd, operation, c->fd, &event) == 0;
}

void connection_suspend(struct connection *c)
{
    if (!c->is_suspended)
        mhd.suspend_connection(c->http);
    c->is_suspended = true;
}

void connection_resume(struct connection *c)
{
    if (!c->is_suspended)
        return;
    mhd.resume_connection(c->http);
    c->is_suspended = false;
    c->loop->needs_run = true;
}

static void release(struct connection *c)
{
    if (c->fd >= 0) {
        watch(c, EPOLL_CTL_DEL, 0);
        close(c->fd);
    }
    c->fd = -1;
    c->loop->n_connections--;
    c->loop->server->n_connections--;
}

static void abort_connection(struct connection *c)
{
    c->is_aborted = true;
    shutdown(c->fd, SHUT_RDWR); /* the next read finds it closed */
    connection_resume(c);
}

void connection_end_request(struct connection *c)
{
    if (!c->request)
        return;
    exchange_request_detach(c->request);
    c->request = NULL;
    c->idle_ms = c->loop->now_ms;
    c->deadline_ms = c->idle_ms + IDLE_MS;
}

/* True if it has had time to send a request, and has none that has passed the login. */
static bool is_idle(const struct connection *c)
{
    const struct request *r = c->request;

    return c->http && !c->is_aborted && c->loop->now_ms - c->idle_ms >= GRACE_MS &&
           (!r || (r->phase != REQUEST_HANDLER && !r->login));
}

static bool evict(struct event_loop *loop)
{
    struct connection *oldest = NULL;

    for (struct connection *c = LIST_FIRST(&loop->connections); c; c = LIST_NEXT(c, link))
        if (is_idle(c) && !c->is_surplus && (!oldest || c->idle_ms <= oldest->idle_ms))
            oldest = c;
    if (oldest)
        abort_connection(oldest);
    return oldest != NULL;
}

static struct connection *on_open(struct event_loop *loop, struct MHD_Connection *http)
{
    struct server *s = loop->server;
    struct connection *c = calloc(1, sizeof(*c));
    int fd = mhd.get_connection_info(http, MHD_CONNECTION_INFO_CONNECTION_FD)->connect_fd;

    if (!c) {
        shutdown(fd, SHUT_RDWR);
        return NULL;
    }
    *c = (struct connection){.loop = loop, .http = http, .fd = fd, .idle_ms = loop->now_ms};
    c->deadline_ms = loop->now_ms + s->config.read_timeout_ms;
    c->is_surplus = ++s->n_connections > s->connections_max && !evict(loop);
    loop->n_connections++;
    LIST_INSERT_HEAD(&loop->connections, c, link);
    cidr_ip_of_sockaddr(
        mhd.get_connection_info(http, MHD_CONNECTION_INFO_CLIENT_ADDRESS)->client_addr, &c->peer);
    if (s->config.https_dir) {
        c->session = mhd.get_connection_info(http, MHD_CONNECTION_INFO_GNUTLS_SESSION)->tls_session;
        c->certificate = https_attach(&s->https, c->session);
        c->is_handshaking = true;
    }
    if (!watch(c, EPOLL_CTL_ADD, EPOLLET | (c->is_handshaking ? EPOLLIN | EPOLLOUT : 0)))
        abort_connection(c);
    return c;
}

static void on_close(struct connection *c)
{
    connection_end_request(c);
    https_release(c->certificate);
    watch(c, EPOLL_CTL_DEL, 0);
    c->http = NULL;
    c->deadline_ms = c->loop->now_ms + (c->loop->server->stop_at_ms ? GRACE_MS : LINGER_MS);
    c->fd = c->hung_up_ms || c->is_aborted ? -1 : fcntl(c->fd, F_DUPFD_CLOEXEC, 0);
    if (c->fd < 0 || shutdown(c->fd, SHUT_WR) < 0 || !watch(c, EPOLL_CTL_ADD, EPOLLIN))
        release(c);
}

void connection_notify(void *ctx, struct MHD_Connection *http, void **socket_ctx,
                       enum MHD_ConnectionNotificationCode what)
{
    if (what == MHD_CONNECTION_NOTIFY_STARTED)
        *socket_ctx = on_open(ctx, http);
    else if (*socket_ctx)
        on_close(*socket_ctx);
}

void connection_on_event(struct connection *c, uint32_t events)
{
    if (!c->http) {
        char unread[65536];
        ssize_t n = read(c->fd, unread, sizeof(unread));

        if (n == 0 || (n < 0 && errno != EAGAIN))
            release(c);
        return;
    }
    if ((events & (EPOLLRDHUP | EPOLLHUP | EPOLLERR)) && !c->hung_up_ms)
        c->hung_up_ms = c->loop->now_ms;
    if (c->is_handshaking) {
        connection_resume(c);
        SLIST_INSERT_HEAD(&c->loop->handshakes, c, handshake_link);
        c->loop->needs_run = true;
    }
}

void connections_park_handshakes(struct event_loop *loop)
{
    for (struct connection *c = SLIST_FIRST(&loop->handshakes); c;
         c = SLIST_NEXT(c, handshake_link)) {
        if (!c->http || c->is_aborted)
            continue;
        char *negotiated = gnutls.session_get_desc(c->session);

        c->is_handshaking = !negotiated;
        free(negotiated);
        if (c->is_handshaking)
            connection_suspend(c);
        else
            watch(c, EPOLL_CTL_MOD, EPOLLET);
    }
    SLIST_INIT(&loop->handshakes);
}

static void time_out(struct connection *c)
{
    struct request *r = c->request;

    if (r && r->awaits_login) {
        if (r->login) /* it has a timeout of its own */
            return;
        r->awaits_login = false;
        problem_reply(&r->x, 503, "OVERLOADED", "too many logins are waiting");
        return;
    }
    if (r && r->phase != REQUEST_HANDLER && !r->is_responding) {
        if (!r->status)
            problem_reply(&r->x, 408, "REQUEST_TIMEOUT", "the request arrived too slowly");
        http_io_interrupt(r);
    }
    abort_connection(c);
}

static bool must_close(const struct connection *c)
{
    uint64_t now_ms = c->loop->now_ms, stop_at_ms = c->loop->server->stop_at_ms;

    if (c->hung_up_ms && now_ms - c->hung_up_ms >= HANG_UP_MS && (c->is_suspended || !c->request))
        return true;
    if (stop_at_ms && (now_ms >= stop_at_ms || (!c->request && is_idle(c))))
        return true;
    return (c->is_surplus && is_idle(c)) || (c->request && c->request->is_gone);
}

void connections_tick(struct event_loop *loop)
{
    for (struct connection *c = LIST_FIRST(&loop->connections), *next; c; c = next) {
        next = LIST_NEXT(c, link);
        if (c->fd < 0) {
            LIST_REMOVE(c, link);
            free(c);
        } else if (must_close(c)) {
            abort_connection(c);
        } else if (c->request && c->request->is_delayed) {
            c->request->is_delayed = false;
            connection_resume(c);
        } else if (loop->now_ms >= c->deadline_ms) {
            time_out(c);
        }
    }
}
