/* http: serves monitors on a port of its own, in clear text and read-only.
 *
 *   GET /metrics   figures for Prometheus (metrics.c)
 *   GET /healthz   200 while the control thread runs; otherwise restart the process
 *   GET /readyz    200 while this node serves clients; otherwise 503 with the reason
 *
 * libmicrohttpd speaks HTTP, without a thread of its own. The control loop runs it when its epoll
 * descriptor is readable; when its own time-out is due (the descriptor is edge-triggered, so it
 * would stall without that timer); and once a second, for our time limits. A scrape therefore costs
 * the data path only processor time.
 *
 * The number, memory and lifetime of connections are bounded. With all places taken by idle
 * connections, the library would leave a new monitor waiting, and a watcher of /healthz would
 * restart a healthy node. So connections are accepted here, and each has a seat with the time of
 * its last request. A new connection replaces the one that has been idle for longest. The seat also
 * ends a connection that sends a byte now and then, which the library's idle time-out would keep
 * for ever.
 */
#include "server/edge/monitor/http.h"
#include "proto/err.h"
#include "server/edge/control/control.h"
#include "server/edge/control/status.h"
#include "server/edge/monitor/metrics.h"
#include "server/edge/worker/worker_loop.h"
#include <microhttpd.h>
#include <string.h>
#include <sys/socket.h>
#include <unistd.h>

/* Longest time between two runs of the library. */
#define HTTP_RUN_MS 1000u

static const char text_type[] = "text/plain; charset=utf-8";

/* ---- answers ------------------------------------------------------------------------------- */

static enum MHD_Result reply(struct MHD_Connection *conn, unsigned status, const char *type,
                             size_t len, const void *body)
{
    struct MHD_Response *res =
        MHD_create_response_from_buffer(len, (void *)(uintptr_t)body, MHD_RESPMEM_MUST_COPY);
    enum MHD_Result r;

    if (!res)
        return MHD_NO;
    MHD_add_response_header(res, MHD_HTTP_HEADER_CONTENT_TYPE, type);
    MHD_add_response_header(res, MHD_HTTP_HEADER_CACHE_CONTROL, "no-store");
    if (status == MHD_HTTP_METHOD_NOT_ALLOWED) /* a 405 must list the allowed methods */
        MHD_add_response_header(res, MHD_HTTP_HEADER_ALLOW, "GET, HEAD");
    r = MHD_queue_response(conn, status, res);
    MHD_destroy_response(res);
    return r;
}

static enum MHD_Result say(struct MHD_Connection *conn, unsigned status, const char *sentence)
{
    return reply(conn, status, text_type, strlen(sentence), sentence);
}

static enum MHD_Result get_metrics(struct control *c, struct MHD_Connection *conn)
{
    enum MHD_Result r;
    struct buf page;

    buf_init(&page);
    if (metrics_write(c, &page) < 0)
        r = say(conn, MHD_HTTP_INTERNAL_SERVER_ERROR, "out of memory\n");
    else
        r = reply(conn, MHD_HTTP_OK, METRICS_CONTENT_TYPE, page.len, page.data);
    buf_deinit(&page);
    return r;
}

static enum MHD_Result get_health(struct control *c, struct MHD_Connection *conn)
{
    return say(conn, MHD_HTTP_OK, "ok\n");
}

/* True if more than half of the partitions have no quorum from here, as on a node that is cut off.
 * A few partitions without a quorum must not count: all nodes would be unready, although they serve
 * the other partitions. */
static bool lacks_quorum(const struct control *c)
{
    struct verdict v;

    return status_judge(c, &v) == 0 && v.n_no_quorum > v.n_partitions / 2;
}

const char *http_not_ready(const struct control *c)
{
    uint64_t now_ms = loop_now_ms(&c->loop);

    if (c->stopping)
        return "not ready: the node is stopping\n";
    if (!c->ring)
        return "not ready: the node belongs to no ring yet\n";
    if (!c->serving)
        return "not ready: the node waits to be added to its cluster\n";
    if (c->load.uprooted)
        return "not ready: the data directory is gone from its place, writes are refused\n";
    for (uint32_t i = 0; i < c->node->n_workers; i++) {
        const struct meters *m = &c->node->workers[i]->meters;

        if (meter_get(&m->looked_ms) == 0 || load_worker_hangs(m, now_ms))
            return "not ready: a worker does not answer\n";
        if (load_disk_hangs(m, now_ms))
            return "not ready: the disk does not answer\n";
        if (meter_get(&m->clock_off))
            return "not ready: the clock is off, writes are refused\n";
    }
    if (lacks_quorum(c))
        return "not ready: too few other nodes are reached, most keys have no quorum here\n";
    return NULL;
}

static enum MHD_Result get_ready(struct control *c, struct MHD_Connection *conn)
{
    const char *why_not = http_not_ready(c);

    return why_not ? say(conn, MHD_HTTP_SERVICE_UNAVAILABLE, why_not)
                   : say(conn, MHD_HTTP_OK, "ready\n");
}

/* ---- seats --------------------------------------------------------------------------------- */

/* The seat of a connection; with conn NULL, a free seat. NULL: there is none. */
static struct http_seat *seat_of(struct http *h, const struct MHD_Connection *conn)
{
    for (size_t i = 0; i < HTTP_SEATS; i++)
        if (h->seats[i].conn == conn)
            return &h->seats[i];
    return NULL;
}

static void on_connection(void *ctx, struct MHD_Connection *conn, void **socket_context,
                          enum MHD_ConnectionNotificationCode what)
{
    struct http *h = ctx;
    bool comes = what == MHD_CONNECTION_NOTIFY_STARTED;
    struct http_seat *seat = seat_of(h, comes ? NULL : conn);

    if (seat) /* the library takes no more connections than there are seats */
        *seat = (struct http_seat){.conn = comes ? conn : NULL,
                                   .since_ms = loop_now_ms(&h->control->loop)};
}

static void seat_end(struct http_seat *seat)
{
    const union MHD_ConnectionInfo *info =
        MHD_get_connection_info(seat->conn, MHD_CONNECTION_INFO_CONNECTION_FD);

    shutdown(info->connect_fd, SHUT_RDWR); /* the library finds it closed */
    seat->ended = true;
}

void http_sweep(struct http *h, uint64_t now_ms)
{
    for (size_t i = 0; i < HTTP_SEATS; i++) {
        struct http_seat *seat = &h->seats[i];

        if (seat->conn && !seat->ended && now_ms - seat->since_ms >= HTTP_TIMEOUT_S * 1000)
            seat_end(seat);
    }
}

/* Order of eviction: idle connections first, then the one whose last request is oldest. */
static bool goes_before(const struct http_seat *a, const struct http_seat *b)
{
    return a->answering != b->answering ? b->answering : a->since_ms < b->since_ms;
}

static void make_room(struct http *h)
{
    struct http_seat *first = NULL;
    size_t n = 0;

    for (size_t i = 0; i < HTTP_SEATS; i++) {
        struct http_seat *seat = &h->seats[i];

        if (!seat->conn || seat->ended)
            continue;
        n++;
        if (!first || goes_before(seat, first))
            first = seat;
    }
    if (n >= HTTP_CONNECTIONS_MAX)
        seat_end(first);
}

/* ---- requests ------------------------------------------------------------------------------ */

static const struct {
    const char *path;
    enum MHD_Result (*get)(struct control *c, struct MHD_Connection *conn);
} pages[] = {{"/metrics", get_metrics}, {"/healthz", get_health}, {"/readyz", get_ready}};

/* Called at least twice for a request: first with *seen NULL, when the headers are in; then until
 * the body has been read. The body is discarded. */
static enum MHD_Result on_request(void *ctx, struct MHD_Connection *conn, const char *path,
                                  const char *method, const char *version, const char *body,
                                  size_t *body_len, void **seen)
{
    struct http *h = ctx;
    struct http_seat *seat = seat_of(h, conn);

    if (!*seen) {
        *seen = h;
        if (seat) {
            seat->since_ms = loop_now_ms(&h->control->loop);
            seat->answering = true;
        }
        return MHD_YES;
    }
    if (*body_len > 0) {
        *body_len = 0;
        return MHD_YES;
    }
    if (strcmp(method, MHD_HTTP_METHOD_GET) != 0 && strcmp(method, MHD_HTTP_METHOD_HEAD) != 0)
        return say(conn, MHD_HTTP_METHOD_NOT_ALLOWED, "only GET and HEAD are answered here\n");
    for (size_t i = 0; i < sizeof(pages) / sizeof(pages[0]); i++)
        if (strcmp(path, pages[i].path) == 0)
            return pages[i].get(h->control, conn);
    return say(conn, MHD_HTTP_NOT_FOUND, "there are /metrics, /healthz and /readyz\n");
}

static void on_answered(void *ctx, struct MHD_Connection *conn, void **seen,
                        enum MHD_RequestTerminationCode how)
{
    struct http_seat *seat = seat_of(ctx, conn);

    if (seat)
        seat->answering = false;
}

/* ---- in the loop --------------------------------------------------------------------------- */

static void run(struct http *h);

static void on_http_timer(uv_timer_t *timer)
{
    run(timer->data);
}

static void on_poll(uv_poll_t *poll, int status, int events)
{
    run(poll->data);
}

static void run(struct http *h)
{
    MHD_UNSIGNED_LONG_LONG ms;

    http_sweep(h, loop_now_ms(&h->control->loop));
    MHD_run(h->daemon);
    if (MHD_get_timeout(h->daemon, &ms) == MHD_NO || ms > HTTP_RUN_MS)
        ms = HTTP_RUN_MS;
    uv_timer_start(&h->timer, on_http_timer, ms, 0);
}

static void on_accept(void *ctx, int fd)
{
    struct http *h = ctx;
    struct sockaddr_storage from;
    socklen_t len = sizeof(from);

    if (getpeername(fd, (struct sockaddr *)&from, &len) < 0) {
        close(fd); /* gone already */
        return;
    }
    make_room(h);
    MHD_add_connection(h->daemon, fd, (struct sockaddr *)&from, len); /* or it closes the fd */
    run(h);
}

int http_start(struct http *h, struct control *c, struct listener_fds *fds)
{
    const union MHD_DaemonInfo *info;

    h->control = c;
    h->daemon =
        MHD_start_daemon(MHD_USE_EPOLL | MHD_USE_NO_LISTEN_SOCKET, 0, NULL, NULL, on_request, h,
                         MHD_OPTION_CONNECTION_LIMIT, HTTP_SEATS, MHD_OPTION_CONNECTION_TIMEOUT,
                         HTTP_TIMEOUT_S, MHD_OPTION_CONNECTION_MEMORY_LIMIT,
                         (size_t)HTTP_CONNECTION_BYTES, MHD_OPTION_NOTIFY_CONNECTION, on_connection,
                         h, MHD_OPTION_NOTIFY_COMPLETED, on_answered, h, MHD_OPTION_END);
    info = h->daemon ? MHD_get_daemon_info(h->daemon, MHD_DAEMON_INFO_EPOLL_FD) : NULL;
    if (!info) {
        listener_close_fds(fds);
        return -ERR_IO;
    }
    uv_poll_init(&c->loop.uv, &h->poll, info->epoll_fd);
    uv_timer_init(&c->loop.uv, &h->timer);
    h->poll.data = h->timer.data = h;
    uv_poll_start(&h->poll, UV_READABLE, on_poll);
    return listener_start(&h->listener, &c->loop, fds, on_accept, h);
}

void http_stop(struct http *h)
{
    if (!h->daemon)
        return;
    listener_deinit(&h->listener);
    MHD_stop_daemon(h->daemon); /* closes its connections */
    h->daemon = NULL;
}
