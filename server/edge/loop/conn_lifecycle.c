/* conn_lifecycle: accepts or dials a connection, moves it to another loop, and closes it.
 *
 * A move hands over a duplicate of the descriptor, so that this loop can close its handle as usual.
 *
 * To redial in plain text, the handle is closed while the state stays CONNECTING, and recreated in
 * the close callback. The owner sees one connection and one timeout.
 */
#include "proto/base/err.h"
#include "server/edge/loop/conn_impl.h"
#include <fcntl.h>
#include <netinet/in.h>
#include <netinet/tcp.h>
#include <unistd.h>

/* ---- opening ------------------------------------------------------------------------------- */

static int conn_begin(struct conn *c, struct loop *l, const struct conn_handler *handler,
                      enum conn_state state)
{
    c->loop = l;
    c->handler = handler;
    list_init(&c->all);
    list_init(&c->dirty);
    list_init(&c->resume);
    list_init(&c->room);
    buf_init(&c->in);
    buf_init(&c->out);
    int rc = loop_add_conn(l, c, &c->id);
    if (rc < 0)
        return rc;
    c->state = state;
    uv_tcp_init(&l->uv, &c->tcp);
    c->handle.data = c;
    c->active_ms = c->backlog_ms = c->progress_ms = loop_now_ms(l);
    return 0;
}

static void conn_tune(struct conn *c)
{
    uv_os_fd_t fd;
    unsigned timeout_ms = CONN_USER_TIMEOUT_MS;
    int again_s = CONN_KEEPALIVE_AGAIN_S;

    uv_tcp_nodelay(&c->tcp, 1); /* frames are coalesced per wake-up: nothing to wait for */
    if (!c->handler->peer)
        return;
    uv_tcp_keepalive(&c->tcp, 1, CONN_KEEPALIVE_S);
    if (uv_fileno(&c->handle, &fd) < 0)
        return;
    setsockopt(fd, IPPROTO_TCP, TCP_KEEPINTVL, &again_s, sizeof(again_s));
    setsockopt(fd, IPPROTO_TCP, TCP_USER_TIMEOUT, &timeout_ms, sizeof(timeout_ms));
}

/* As conn_open, without reading. After 0, c may be closing. */
static int conn_adopt(struct conn *c, struct loop *l, const struct conn_handler *handler, int fd)
{
    socklen_t len = sizeof(c->remote);
    int rc = conn_begin(c, l, handler, CONN_OPEN);

    if (rc < 0) {
        close(fd);
        return rc;
    }
    if (getpeername(fd, (struct sockaddr *)&c->remote, &len) < 0)
        c->remote.ss_family = 0;
    rc = uv_tcp_open(&c->tcp, fd);
    if (rc < 0) {
        close(fd);
        c->os_error = rc;
        conn_close(c, -ERR_CLOSED);
        return 0;
    }
    conn_tune(c);
    return 0;
}

/* Bytes that were read earlier are handled in the flush; then reading starts. */
static void conn_go_on(struct conn *c, struct slice unread)
{
    if (unread.len == 0 && !c->tls)
        conn_read_start(c);
    else if (conn_in_append(c, unread) < 0)
        conn_close(c, -ERR_NO_MEMORY);
    else
        conn_resume_soon(c);
}

int conn_open(struct conn *c, struct loop *l, const struct conn_handler *handler, int fd,
              struct slice unread)
{
    int rc = conn_adopt(c, l, handler, fd);

    if (rc == 0 && c->state == CONN_OPEN)
        conn_go_on(c, unread);
    return rc;
}

int conn_accept(struct conn *c, struct loop *l, const struct conn_handler *handler, int fd,
                const struct conn_policy *policy)
{
    int rc = conn_adopt(c, l, handler, fd);

    if (rc < 0 || c->state != CONN_OPEN)
        return rc;
    if (policy->tls && conn_handshake_prepare(c, policy, NULL) < 0)
        conn_close(c, -ERR_NO_MEMORY);
    else
        conn_read_start(c);
    return 0;
}

/* ---- dialling ------------------------------------------------------------------------------ */

static void on_connected(uv_connect_t *req, int status)
{
    struct conn *c = req->handle->data;

    if (c->state != CONN_CONNECTING)
        return;
    if (status < 0) {
        c->os_error = status;
        conn_close(c, -ERR_UNREACHABLE);
        return;
    }
    c->active_ms = loop_now_ms(c->loop);
    conn_tune(c);
    if (c->tls) {
        conn_handshake_connected(c);
        return;
    }
    conn_set_state(c, CONN_OPEN);
    conn_read_start(c);
    c->handler->on_open(c);
}

static void conn_connect(struct conn *c)
{
    int rc = uv_tcp_connect(&c->connect, &c->tcp, (struct sockaddr *)&c->remote, on_connected);

    if (rc < 0) {
        c->os_error = rc;
        conn_close(c, -ERR_UNREACHABLE);
    }
}

int conn_dial_node(struct conn *c, struct loop *l, const struct conn_handler *handler,
                   const struct sockaddr *to, uint64_t must_ms, const struct conn_policy *policy,
                   const struct tls_expect *expect)
{
    int rc = conn_begin(c, l, handler, CONN_CONNECTING);

    if (rc < 0)
        return rc;
    c->must_ms = must_ms;
    memcpy(&c->remote, to,
           to->sa_family == AF_INET6 ? sizeof(struct sockaddr_in6) : sizeof(struct sockaddr_in));
    if (policy->tls && conn_handshake_prepare(c, policy, expect) < 0)
        conn_close(c, -ERR_NO_MEMORY);
    else
        conn_connect(c);
    return 0;
}

/* ---- closing ------------------------------------------------------------------------------- */

void conn_finish(struct conn *c)
{
    if (c->state == CONN_CONNECTING)
        conn_close(c, 0);
    if (c->state != CONN_OPEN)
        return;
    conn_set_state(c, CONN_FINISHING);
    c->must_ms = loop_now_ms(c->loop) + CONN_LINGER_MS;
    c->frame_ms = 0;
    conn_flush_soon(c);
    if (!c->eof)
        conn_read_start(c);
}

static void on_close(uv_handle_t *handle)
{
    struct conn *c = handle->data;
    struct conn_tls *tls;

    if (c->state == CONN_CONNECTING) { /* by conn_dial_again */
        uv_tcp_init(&c->loop->uv, &c->tcp);
        c->handle.data = c;
        conn_connect(c);
        return;
    }
    loop_remove_conn(c->loop, c, c->id);
    list_remove(&c->dirty);
    list_remove(&c->resume);
    list_remove(&c->room);
    conn_large_drop(c);
    conn_in_drop(c);
    buf_deinit(&c->out);
    c->loop->closing_bytes = 0; /* libuv ends all closed handles together */
    tls = conn_tls_detach(c);
    c->handler->on_closed(c); /* c->other and c->why point into tls */
    conn_tls_free(tls);
}

void conn_dial_again(struct conn *c)
{
    c->reading = false;
    uv_close(&c->handle, on_close);
}

void conn_close(struct conn *c, int error)
{
    if (c->state == CONN_CLOSING)
        return;
    conn_set_state(c, CONN_CLOSING);
    if (c->error != -ERR_TLS) /* whatever follows that is its consequence */
        c->error = error;
    c->loop->closing_bytes += c->unsent;
    conn_count_unsent(c);
    if (c->tls) {
        conn_tls_goodbye(c);
        conn_handshake_leave(c);
    }
    if (!uv_is_closing(&c->handle))
        uv_close(&c->handle, on_close);
}

const char *conn_why(const struct conn *c)
{
    if (c->why)
        return c->why;
    if (c->os_error)
        return uv_strerror(c->os_error);
    return c->error ? err_text(c->error) : "closed by the other side";
}

/* ---- moving -------------------------------------------------------------------------------- */

struct letter *conn_move_out(struct conn *c, struct slice unread)
{
    struct letter *letter = letter_new(LETTER_SOCKET, c->loop->index);
    uv_os_fd_t fd;

    if (!letter)
        return NULL;
    letter->u.socket.fd = uv_fileno(&c->handle, &fd) == 0 ? fcntl(fd, F_DUPFD_CLOEXEC, 0) : -1;
    letter->u.socket.unread = blob_copy(unread);
    if (letter->u.socket.fd < 0 || !letter->u.socket.unread || (c->tls && conn_tls_pack(c) < 0)) {
        letter_free(letter);
        return NULL;
    }
    letter->u.socket.tls = conn_tls_detach(c);
    letter->u.socket.plain_until_ms = c->plain_until_ms;
    c->other = NULL;
    conn_close(c, 0);
    return letter;
}

int conn_move_in(struct conn *c, struct loop *l, const struct conn_handler *handler,
                 struct letter *letter)
{
    int rc = conn_adopt(c, l, handler, letter->u.socket.fd);

    letter->u.socket.fd = -1;
    if (rc < 0 || c->state != CONN_OPEN)
        return rc;
    c->plain_until_ms = letter->u.socket.plain_until_ms;
    if (letter->u.socket.tls)
        conn_tls_attach(c, letter->u.socket.tls);
    letter->u.socket.tls = NULL;
    conn_go_on(c, blob_slice(letter->u.socket.unread));
    return 0;
}
