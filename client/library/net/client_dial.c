/* client_dial: establishes the library's connections. See client_link.h.
 *
 * A host name may resolve to several addresses. They are tried in the resolver's order, each with a
 * new libuv handle. An address that is silent for ADDRESS_MS, connected or not, is abandoned for
 * the next. A silent address may just be slow, so if there was one, the round restarts with twice
 * the timeout. This ends when the session gives up on the connection, or when every address in a
 * round has failed.
 */
#include "client/library/net/client_link.h"
#include "proto/os/file.h"

#include <assert.h>
#include <fcntl.h>
#include <netinet/tcp.h>
#include <stdlib.h>
#include <sys/resource.h>
#include <unistd.h>

#define ADDRESS_MS 250u /* wait for the first byte from one of several addresses */
#define IDLE_S 15       /* idle time before the first TCP keep-alive probe */
#define IDLE_AGAIN_S 5
#define IDLE_ASKED_MAX 3 /* unanswered probes before the connection is lost */
/* Optional connections use only the lowest part in this many of the process's descriptors. */
#define OPTIONAL_FDS_SHARE 4u

static void connect_next(struct link *l);

static void on_retry_closed(uv_handle_t *handle)
{
    struct link *l = (struct link *)handle;

    l->initialized = false;
    if (l->closing)
        client_link_free(l);
    else
        connect_next(l);
}

/* Moves on to the next address. False if none is left. */
static bool next_address(struct link *l)
{
    l->next_ms = 0;
    if (l->address)
        l->address = l->address->ai_next;
    if (!l->address && l->silent) {
        l->address = l->addresses;
        l->patience_ms *= 2;
        l->silent = false;
    }
    if (!l->address)
        return false;
    l->edge->unseen = true;
    uv_close((uv_handle_t *)&l->tcp, on_retry_closed);
    return true;
}

/* Turns on keep-alive: a machine that loses power, or a firewall that forgets the connection, sends
 * no reset, and a write would go into the dead connection. TCP_USER_TIMEOUT does not fit, because a
 * node may pause reading for longer. */
static void tune(struct link *l)
{
    int again_s = IDLE_AGAIN_S, asked_max = IDLE_ASKED_MAX;
    uv_os_fd_t fd;

    uv_tcp_nodelay(&l->tcp, 1);
    uv_tcp_keepalive(&l->tcp, 1, IDLE_S);
    if (uv_fileno((uv_handle_t *)&l->tcp, &fd) < 0)
        return;
    setsockopt(fd, IPPROTO_TCP, TCP_KEEPINTVL, &again_s, sizeof(again_s));
    setsockopt(fd, IPPROTO_TCP, TCP_KEEPCNT, &asked_max, sizeof(asked_max));
}

/* Asks the socket, since a host name may lead anywhere. */
static bool is_loopback(const struct link *l)
{
    union {
        struct sockaddr any;
        struct sockaddr_in v4;
        struct sockaddr_in6 v6;
    } to;
    int len = sizeof(to);

    if (uv_tcp_getpeername(&l->tcp, &to.any, &len) < 0)
        return false;
    if (to.any.sa_family == AF_INET)
        return ntohl(to.v4.sin_addr.s_addr) >> IN_CLASSA_NSHIFT == IN_LOOPBACKNET;
    return to.any.sa_family == AF_INET6 && (IN6_IS_ADDR_LOOPBACK(&to.v6.sin6_addr) ||
                                            (IN6_IS_ADDR_V4MAPPED(&to.v6.sin6_addr) &&
                                             to.v6.sin6_addr.s6_addr[12] == IN_LOOPBACKNET));
}

/* Queues the first bytes for a connected socket. Returns why it cannot, or NULL. */
static const char *greet(struct link *l)
{
    const char *why = l->edge->files ? client_tls_begin(l) : NULL;
    int r;

    if (why)
        return why;
    l->connected = true;
    l->edge->unseen = true;
    tune(l);
    r = client_link_read(l);
    l->timed_ns = uv_hrtime();
    if (r == 0 && session_hello(l->edge->session, l->conn, l->tls || is_loopback(l), &l->out) < 0)
        r = UV_ENOMEM;
    return r < 0 ? uv_strerror(r) : NULL;
}

static void on_connect(uv_connect_t *req, int status)
{
    struct link *l = req->data;
    const char *why;

    if (l->closing || status == UV_ECANCELED)
        return;
    if (status < 0 && next_address(l))
        return;
    why = status < 0 ? uv_strerror(status) : greet(l);
    if (why)
        client_link_break(l, why);
    else
        client_link_mark_dirty(l);
}

static int connect_to(struct link *l, const struct sockaddr *address)
{
    int r = uv_tcp_init(&l->edge->loop, &l->tcp);

    if (r < 0)
        return r;
    l->initialized = true;
    l->connect.data = l;
    l->edge->unseen = true;
    return uv_tcp_connect(&l->connect, &l->tcp, address, on_connect);
}

static void connect_next(struct link *l)
{
    int r = connect_to(l, l->address->ai_addr);

    if (r < 0 && !(l->initialized && next_address(l))) /* no route, say */
        client_link_break(l, uv_strerror(r));
    if (r < 0 || !l->addresses->ai_next)
        return;
    l->next_ms = uv_now(&l->edge->loop) + l->patience_ms;
    if (l->next_ms < l->edge->next_ms)
        l->edge->next_ms = l->next_ms;
}

/* Leaves a silent address for the next one. */
static void leave_address(struct link *l)
{
    l->next_ms = 0;
    if (l->broken || l->writing)
        return;
    l->connected = false;
    l->out.len = 0; /* drop the Hello */
    client_tls_end(l);
    l->silent = true;
    next_address(l);
}

void client_dial_leave_silent(struct client_uv *e)
{
    uint64_t now = uv_now(&e->loop);
    struct link *l;
    uint32_t i;

    if (now < e->next_ms)
        return;
    e->next_ms = SESSION_WAIT_FOREVER;
    for (i = 0; i < e->n_links; i++) {
        l = e->links[i];
        if (l && l->next_ms && now >= l->next_ms)
            leave_address(l);
        else if (l && l->next_ms && l->next_ms < e->next_ms)
            e->next_ms = l->next_ms;
    }
}

void client_dial_on_names(uv_async_t *async)
{
    struct client_uv *e = async->data;
    const struct addrinfo *list;
    struct link *l;
    uint32_t i;
    int status;

    for (i = 0; i < e->n_links; i++) {
        l = e->links[i];
        if (!l || !l->lookup || l->addresses || l->broken ||
            !lookup_answer(l->lookup, &status, &list))
            continue;
        if (status != 0) {
            client_link_break(l, gai_strerror(status));
            continue;
        }
        l->addresses = l->address = list;
        l->patience_ms = ADDRESS_MS;
        connect_next(l);
    }
    lookups_tidy(&e->lookups, false);
}

static int link_connect(struct link *l, const char *text)
{
    struct sockaddr_in6 v6;
    struct sockaddr_in v4;
    struct address a;

    if (address_parse(slice_str(text), QUOIT_DEFAULT_PORT, &a) < 0)
        return UV_EINVAL;
    if (uv_ip4_addr(a.host, a.port, &v4) == 0)
        return connect_to(l, (struct sockaddr *)&v4);
    if (uv_ip6_addr(a.host, a.port, &v6) == 0)
        return connect_to(l, (struct sockaddr *)&v6);
    l->edge->unseen = true; /* the handle that wakes us may be new to the kernel, too */
    l->lookup = lookup_join(&l->edge->lookups, &a, client_uv_clock());
    return l->lookup ? 0 : UV_ENOMEM;
}

static int links_grow(struct client_uv *e, uint32_t conn)
{
    uint32_t n = e->session->pool.n_targets * e->session->pool.lanes;
    struct link **grown;

    if (conn < e->n_links)
        return 0;
    grown = realloc(e->links, n * sizeof(struct link *));
    if (!grown)
        return -ERR_NO_MEMORY;
    memset(grown + e->n_links, 0, (n - e->n_links) * sizeof(struct link *));
    e->links = grown;
    e->n_links = n;
    return 0;
}

/* A new descriptor is the lowest one that is free. */
static bool has_fd_to_spare(const struct client_uv *e)
{
    int fd = fcntl(uv_backend_fd(&e->loop), F_DUPFD_CLOEXEC, 0);
    struct rlimit limit;

    if (fd < 0)
        return false;
    close(fd);
    return getrlimit(RLIMIT_NOFILE, &limit) == 0 &&
           (rlim_t)fd < limit.rlim_cur / OPTIONAL_FDS_SHARE;
}

void client_dial(struct client_uv *e, uint32_t conn, const char *address)
{
    struct link *l = links_grow(e, conn) < 0 ? NULL : calloc(1, sizeof(*l));
    int r;

    if (!l) {
        session_lost(e->session, uv_now(&e->loop), conn, "out of memory");
        return;
    }
    assert(!e->links[conn]);
    file_fill_standard(O_PATH); /* which can be neither read nor written */
    l->edge = e;
    l->conn = conn;
    e->links[conn] = l;
    r = pool_is_optional(&e->session->pool, conn) && !has_fd_to_spare(e) ? UV_EMFILE
                                                                         : link_connect(l, address);
    if (r < 0)
        client_link_break(l, uv_strerror(r));
}
