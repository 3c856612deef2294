/* http_io: libmicrohttpd's callbacks, which read a request and write its response.
 *
 *     HEADERS --> ADMISSION --> BODY --> HANDLER
 *
 * on_request is called after the headers, for each piece of the body, at its end, and again after
 * each resume. A large body is read only after the login, so strangers cannot use up the memory.
 */
#include <stdio.h>

#include "client/command/gateway/problem.h"
#include "client/command/gateway/server.h"
#include "proto/base/c_string.h"
#include "proto/base/number.h"
#include "proto/tls/gnutls_priorities.h"

#define HEADERS_MAX 100     /* as in Apache; bounds the time of a lookup */
#define BYTES_PER_MS_MIN 8u /* the slowest upload or download: 64 kbit/s */
#define STALL_S 75u         /* without a byte in either direction */
/* libmicrohttpd's buffer for a connection. The rest holds the response's headers, and chunks. */
#define CONNECTION_BYTES (GATEWAY_HEADER_BYTES_MAX + 16384)
#define ROUTE_FUNCTION(name, ...) route_##name,

static void (*const handlers[])(struct exchange *x) = {ROUTES(ROUTE_FUNCTION)};

/* ---- responses ----------------------------------------------------------------------------- */

static ssize_t read_stream(void *ctx, uint64_t position, char *to, size_t size)
{
    struct request *r = ctx;

    pthread_mutex_lock(&r->loop->lock);
    size_t len = min_u64(size, r->out.len);
    bool is_finished = r->is_finished;

    if (len > 0) {
        memcpy(to, r->out.data, len);
        buf_consume(&r->out, len);
        pthread_cond_signal(&r->has_room);
    }
    pthread_mutex_unlock(&r->loop->lock);
    if (len == 0 && is_finished)
        return r->is_broken ? MHD_CONTENT_READER_END_WITH_ERROR : MHD_CONTENT_READER_END_OF_STREAM;
    if (r->connection->is_aborted)
        return MHD_CONTENT_READER_END_WITH_ERROR;
    if (len == 0)
        connection_suspend(r->connection);
    return (ssize_t)len;
}

/* Calls `add` for each header of the response, until it fails. */
static bool each_header(const struct request *r, bool is_last,
                        bool (*add)(void *to, const char *name, const char *value), void *to)
{
    const char *origin = exchange_header(&r->x, "Origin");
    bool is_shared = origin && headers_allow_origin(r->x.config, origin, NULL);
    const char *const common[][2] = {
        {"Cache-Control", "no-store"},
        {"X-Content-Type-Options", "nosniff"},
        {"Content-Security-Policy", "sandbox"},
        {"Cross-Origin-Resource-Policy", "same-origin"},
        {"Vary", r->x.config->origins ? "Origin" : NULL},
        {"Access-Control-Allow-Origin", is_shared ? origin : NULL},
        {"Access-Control-Expose-Headers", is_shared ? "*" : NULL},
        /* After a Basic challenge, a browser would send the password by itself. */
        {"WWW-Authenticate", r->status == 401 ? "Bearer realm=\"quoit\"" : NULL},
        {"Connection", is_last ? "close" : NULL},
    };

    for (const struct header *h = r->response_headers; h; h = h->next)
        if (!add(to, h->name, h->value))
            return false;
    for (size_t i = 0; i < sizeof(common) / sizeof(common[0]); i++)
        if (common[i][1] && !add(to, common[i][0], common[i][1]))
            return false;
    return !r->lacks_header;
}

static bool add_to_response(void *to, const char *name, const char *value)
{
    return mhd.add_response_header(to, name, value) == MHD_YES;
}

static bool add_to_text(void *to, const char *name, const char *value)
{
    text_append(to, "%s: %s\r\n", name, value);
    return true;
}

/* libmicrohttpd accepts no response in the middle of the headers or the body. */
void http_io_interrupt(struct request *r)
{
    const struct connection *c = r->connection;
    struct text t = text_format("HTTP/1.1 %u %s\r\nContent-Length: %zu\r\n", r->status,
                                mhd.get_reason_phrase_for(r->status), r->out.len);

    r->is_responding = true;
    if (r->out.len == 0 || !each_header(r, true, add_to_text, &t))
        return;
    text_append(&t, "\r\n%.*s", (int)r->out.len, (const char *)r->out.data);
    if (c->session)
        (void)gnutls.record_send(c->session, t.s, strlen(t.s));
    else
        (void)send(c->fd, t.s, strlen(t.s), MSG_NOSIGNAL);
}

static enum MHD_Result respond_or_wait(struct request *r)
{
    struct connection *c = r->connection;
    struct MHD_Response *response = NULL;
    enum MHD_Result result = MHD_NO;

    if (!r->status || r->is_delayed) {
        connection_suspend(c);
        return MHD_YES;
    }
    if (r->is_stream) {
        response = mhd.create_response_from_callback(MHD_SIZE_UNKNOWN, 16384, read_stream, r, NULL);
    } else if (!r->is_broken) {
        response = mhd.create_response_from_buffer(r->out.len, r->out.data, MHD_RESPMEM_PERSISTENT);
        c->deadline_ms = r->loop->now_ms + STALL_S * 1000ull + r->out.len / BYTES_PER_MS_MIN;
    }
    if (!response)
        return MHD_NO;
    /* Version 0.9.75 sends a final chunk even to HEAD, which would corrupt the next response. */
    bool is_last = c->is_surplus || exchange_is_stopping(&r->x) || (r->is_stream && r->x.is_head);

    if (each_header(r, is_last, add_to_response, response))
        result = mhd.queue_response(c->http, r->status, response);
    mhd.destroy_response(response);
    r->is_responding = true;
    return result;
}

/* ---- requests ------------------------------------------------------------------------------ */

static struct connection *connection_of(struct MHD_Connection *http)
{
    return mhd.get_connection_info(http, MHD_CONNECTION_INFO_SOCKET_CONTEXT)->socket_context;
}

/* target.c unescapes. Recent versions of the library would refuse a path with %00. */
static size_t keep_escapes(void *ctx, struct MHD_Connection *http, char *text)
{
    return strlen(text);
}

/* The only callback that sees the URL with its query string. */
static void *on_url(void *ctx, const char *url, struct MHD_Connection *http)
{
    struct connection *c = connection_of(http);

    if (!c)
        return NULL;
    connection_end_request(c);
    c->deadline_ms =
        min_u64(c->deadline_ms, c->loop->now_ms + c->loop->server->config.read_timeout_ms);
    c->request = exchange_request_new(c, url ? url : "");
    return c->request;
}

/* Before 1.0, a raw zero byte cuts the URL short, and a folded line is appended to the name of its
 * header. Only the places of the strings in the library's buffer reveal either. */
static bool has_lax_parser(void)
{
    return *mhd.get_version() == '0';
}

static enum MHD_Result copy_header(void *ctx, enum MHD_ValueKind kind, const char *name,
                                   const char *value)
{
    struct request *r = ctx;
    const char *earlier = exchange_header(&r->x, name);

    if (!value || strpbrk(name, " \t\r") || strchr(value, '\r') ||
        (has_lax_parser() && (uintptr_t)value <= (uintptr_t)name + strlen(name))) {
        problem_reply(&r->x, 400, "BAD_REQUEST", "a header is malformed");
        return MHD_NO;
    }
    if (earlier) {
        size_t size = strlen(earlier) + sizeof(", ") + strlen(value);
        char *joined = arena_alloc(&r->arena, size);

        if (joined)
            snprintf(joined, size, "%s, %s", earlier, value);
        value = joined;
    }
    if (!value || !exchange_request_add_header(r, &r->headers, name, value))
        exchange_request_refuse_memory(r);
    else if (r->arena.used > 2 * GATEWAY_HEADER_BYTES_MAX)
        problem_reply(&r->x, 431, "HEADERS_TOO_LARGE", "a header is repeated too often");
    return r->status ? MHD_NO : MHD_YES;
}

static void read_headers(struct request *r, const char *method, const char *url,
                         const char *version)
{
    struct MHD_Connection *http = r->connection->http;
    const union MHD_ConnectionInfo *info =
        mhd.get_connection_info(http, MHD_CONNECTION_INFO_REQUEST_HEADER_SIZE);

    r->phase = REQUEST_ADMISSION;
    r->is_admitted_first = true;
    c_string_copy(r->method, sizeof(r->method), slice_str(method));
    if (!info || info->header_size > GATEWAY_HEADER_BYTES_MAX ||
        mhd.get_connection_values(http, MHD_HEADER_KIND, NULL, NULL) > HEADERS_MAX)
        problem_reply(&r->x, 431, "HEADERS_TOO_LARGE",
                      text_format("a request may have %d headers, and %s with its URL", HEADERS_MAX,
                                  text_bytes(GATEWAY_HEADER_BYTES_MAX).s)
                          .s);
    else if (has_lax_parser() && (uintptr_t)version - (uintptr_t)url != strlen(r->url) + 1)
        problem_reply(&r->x, 400, "BAD_REQUEST", "the request line is malformed");
    else
        mhd.get_connection_values(http, MHD_HEADER_KIND, copy_header, r);
    if (!r->status)
        admission_check_headers(r);
}

static enum MHD_Result read_body(struct request *r, struct slice piece)
{
    struct connection *c = r->connection;

    if (r->status)
        return MHD_YES;
    if (piece.len > GATEWAY_BODY_BYTES_MAX - r->body.len)
        exchange_request_refuse_size(r);
    else if (!exchange_charge(&r->x, piece.len) || buf_reserve(&r->body, piece.len + 1) < 0)
        exchange_request_refuse_memory(r);
    if (r->status) {
        http_io_interrupt(r);
        return MHD_NO;
    }
    *slice_put(r->body.data + r->body.len, piece) = '\0';
    r->body.len += piece.len;
    c->deadline_ms = min_u64(c->deadline_ms + piece.len / BYTES_PER_MS_MIN,
                             r->loop->now_ms + r->x.config->read_timeout_ms);
    return MHD_YES;
}

static void run_handler(struct request *r)
{
    r->phase = REQUEST_HANDLER;
    r->connection->deadline_ms = UINT64_MAX;
    r->x.body = r->body.len > 0 ? buf_slice(&r->body) : slice_str("");
    if (r->login) {
        (void)quoit_trace(r->x.q, r->x.trace);
        login_cache_wake(r->login);
    }
    handlers[r->x.target.route](&r->x);
}

static enum MHD_Result on_request(void *ctx, struct MHD_Connection *http, const char *url,
                                  const char *method, const char *version, const char *piece,
                                  size_t *piece_len, void **request_ctx)
{
    struct request *r = *request_ctx;
    size_t len = *piece_len;

    if (!r || r->connection->is_aborted)
        return MHD_NO;
    if (r->phase == REQUEST_HEADERS)
        read_headers(r, method, url, version);
    if (r->phase == REQUEST_ADMISSION) {
        if (r->is_admitted_first && !admission_log_in(r))
            return respond_or_wait(r);
        r->phase = REQUEST_BODY;
        r->connection->deadline_ms = r->loop->now_ms + r->x.config->read_timeout_ms;
        return MHD_YES;
    }
    *piece_len = 0;
    if (len > 0)
        return read_body(r, slice_of(piece, len));
    if (r->phase == REQUEST_BODY && admission_log_in(r))
        run_handler(r);
    return respond_or_wait(r);
}

static void on_completed(void *ctx, struct MHD_Connection *http, void **request_ctx,
                         enum MHD_RequestTerminationCode how)
{
    if (*request_ctx)
        connection_end_request(connection_of(http));
    *request_ctx = NULL;
}

struct MHD_Daemon *http_io_start(struct event_loop *loop)
{
    bool is_https = loop->server->config.https_dir;
    unsigned flags = MHD_USE_EPOLL | MHD_USE_NO_LISTEN_SOCKET | MHD_ALLOW_SUSPEND_RESUME |
                     (is_https ? MHD_USE_TLS : 0);

    /* For plain HTTP the list ends before the options of TLS. */
    return mhd.start_daemon(
        flags, 0, NULL, NULL, on_request, loop, MHD_OPTION_CONNECTION_LIMIT,
        2 * GATEWAY_CONNECTIONS_MAX, MHD_OPTION_CONNECTION_TIMEOUT, STALL_S,
        MHD_OPTION_CONNECTION_MEMORY_LIMIT, CONNECTION_BYTES, MHD_OPTION_NOTIFY_CONNECTION,
        connection_notify, loop, MHD_OPTION_URI_LOG_CALLBACK, on_url, loop,
        MHD_OPTION_UNESCAPE_CALLBACK, keep_escapes, loop, MHD_OPTION_NOTIFY_COMPLETED, on_completed,
        loop, MHD_OPTION_SIGPIPE_HANDLED_BY_APP, 1,
        is_https ? MHD_OPTION_HTTPS_PRIORITIES : MHD_OPTION_END, HTTPS_PRIORITIES,
        MHD_OPTION_HTTPS_CERT_CALLBACK, https_placeholder, MHD_OPTION_END);
}
