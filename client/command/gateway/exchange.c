/* exchange: a request's memory, and the hand-over of its response to the loop. See exchange.h. */
#include <stdlib.h>

#include "client/command/gateway/problem.h"
#include "client/command/gateway/server.h"
#include "proto/base/c_string.h"
#include "proto/base/number.h"
#include "proto/os/clocks.h"
#include "proto/os/thread.h"
#include "proto/tls/crypto.h"

#define STREAM_BYTES_MAX 65536u /* buffered for a stream, besides the socket's buffer */
#define STREAM_STALL_MS 60000u

struct request *exchange_request_new(struct connection *c, const char *url)
{
    struct request *r = calloc(1, sizeof(*r));

    if (!r)
        return NULL;
    arena_init(&r->arena, SIZE_MAX);
    r->url = (char *)c_string_keep(&r->arena, slice_str(url));
    if (!r->url) {
        free(r);
        return NULL;
    }
    r->loop = c->loop;
    r->connection = c;
    r->start_ns = clock_ns();
    r->x.config = &c->loop->server->config;
    r->x.target.route = ROUTE_NONE;
    r->x.user = "";
    r->x.share = c->loop->server->anonymous;
    r->x.address = r->address;
    thread_cond_init(&r->has_room);
    r->loop->n_requests++;
    r->loop->server->n_requests++;
    return r;
}

void exchange_request_free(struct request *r)
{
    const char *secret = exchange_header(&r->x, "Authorization");

    monitoring_record(r);
    if (r->x.on_free)
        r->x.on_free(&r->x);
    if (secret)
        crypto_wipe((char *)secret, strlen(secret));
    share_release(r->x.share, SHARE_MEMORY, minus_u64(r->charged_bytes, REQUEST_SMALL_BYTES));
    if (r->login) {
        r->login->is_retired |= r->status == 401;
        r->login->n_refs--;
        if (r->login->is_retired)
            login_cache_wake(r->login);
    }
    r->loop->n_requests--;
    r->loop->server->n_requests--;
    pthread_cond_destroy(&r->has_room);
    arena_deinit(&r->arena);
    buf_deinit(&r->body);
    buf_deinit(&r->out);
    free(r);
}

bool exchange_charge(struct exchange *x, size_t len)
{
    struct request *r = request_of(x);
    size_t more = minus_u64(len, minus_u64(REQUEST_SMALL_BYTES, r->charged_bytes));

    if (more > 0 && !share_take(x->share, SHARE_MEMORY, more))
        return false;
    r->charged_bytes += len;
    return true;
}

void *exchange_alloc(struct exchange *x, size_t len)
{
    void *bytes = exchange_charge(x, len) ? arena_alloc(&request_of(x)->arena, len) : NULL;

    return bytes ? memset(bytes, 0, len) : NULL;
}

void exchange_request_refuse_memory(struct request *r)
{
    struct problem p = share_problem(r->x.share, SHARE_MEMORY);

    problem_send(&r->x, &p);
}

void exchange_request_refuse_size(struct request *r)
{
    problem_reply(
        &r->x, 413, "BODY_TOO_LARGE",
        text_format("the body is larger than %s", text_bytes(GATEWAY_BODY_BYTES_MAX).s).s);
}

bool exchange_request_add_header(struct request *r, struct header **list, const char *name,
                                 const char *value)
{
    struct header *h = arena_alloc(&r->arena, sizeof(*h));
    struct slice trimmed = slice_str(value);

    if (!h)
        return false;
    while (trimmed.len > 0 && strchr(" \t", value[trimmed.len - 1]))
        trimmed.len--;
    *h = (struct header){.next = *list, .name = c_string_keep(&r->arena, slice_str(name))};
    h->value = c_string_keep(&r->arena, trimmed);
    if (h->name && h->value)
        *list = h;
    return *list == h;
}

const char *exchange_header(const struct exchange *x, const char *name)
{
    for (const struct header *h = request_of(x)->headers; h; h = h->next)
        if (!strcasecmp(h->name, name))
            return h->value;
    return NULL;
}

bool exchange_has_type(const struct exchange *x, const char *type)
{
    return headers_has_type(exchange_header(x, "Content-Type"), type);
}

void exchange_add_header(struct exchange *x, const char *name, const char *value)
{
    struct request *r = request_of(x);

    r->lacks_header |= !exchange_request_add_header(r, &r->response_headers, name, value);
}

void exchange_delay_reply(struct exchange *x)
{
    request_of(x)->is_delayed = true;
}

bool exchange_is_gone(const struct exchange *x)
{
    return request_of(x)->is_gone;
}

bool exchange_is_stopping(const struct exchange *x)
{
    return request_of(x)->loop->server->stop_at_ms != 0;
}

/* Call it under the lock. Once that is released, a finished request may be freed at any time. */
static void post(struct request *r)
{
    struct event_loop *loop = r->loop;

    if (STAILQ_EMPTY(&loop->posted) && !pthread_equal(loop->thread, pthread_self()))
        (void)event_loop_send(loop, -1); /* a full inbox wakes it too */
    if (!r->is_posted)
        STAILQ_INSERT_TAIL(&loop->posted, r, link);
    r->is_posted = true;
}

static void publish(struct request *r, unsigned status, bool is_finished, bool is_broken)
{
    pthread_mutex_lock(&r->loop->lock);
    r->is_broken = r->is_broken || is_broken;
    r->is_finished = is_finished;
    r->status = status;
    post(r);
    pthread_mutex_unlock(&r->loop->lock);
}

void exchange_request_detach(struct request *r)
{
    r->connection = NULL;
    share_release(r->x.share, SHARE_CONNECTION, r->has_connection_share);
    pthread_mutex_lock(&r->loop->lock);
    r->is_gone = true;
    if (r->phase != REQUEST_HANDLER)
        r->is_finished = true;
    pthread_cond_signal(&r->has_room);
    post(r);
    pthread_mutex_unlock(&r->loop->lock);
}

void exchange_reply(struct exchange *x, unsigned status, const char *type, struct slice body)
{
    struct request *r = request_of(x);
    /* The response takes the place of whatever the handler has charged to build it. */
    bool fits = body.len <= REQUEST_SMALL_BYTES || x->target.route == ROUTE_metrics ||
                exchange_charge(x, minus_u64(body.len, r->charged_bytes));

    if (!fits && (x->is_head || !strcmp(r->method, "GET") || x->target.route == ROUTE_query)) {
        r->response_headers = NULL;
        exchange_request_refuse_memory(r);
        return;
    }
    if (type)
        exchange_add_header(x, "Content-Type", type);
    publish(r, status, true, !fits || buf_append_slice(&r->out, body) < 0);
}

void exchange_stream(struct exchange *x, const char *type)
{
    exchange_add_header(x, "Content-Type", type);
    request_of(x)->is_stream = true;
    publish(request_of(x), 200, false, false);
}

bool exchange_write(struct exchange *x, struct slice bytes)
{
    struct request *r = request_of(x);

    pthread_mutex_lock(&r->loop->lock);
    while (bytes.len > 0 && !r->is_gone) {
        size_t len = min_u64(bytes.len, STREAM_BYTES_MAX - r->out.len);

        if (len > 0
                ? buf_append(&r->out, bytes.data, len) < 0
                : !thread_cond_wait(&r->has_room, &r->loop->lock, clock_ms() + STREAM_STALL_MS)) {
            r->is_broken = true;
            r->is_gone = true;
        }
        if (len > 0 && r->out.len == len) /* otherwise the loop is sending already */
            post(r);
        bytes = slice_from(bytes, len);
    }
    pthread_mutex_unlock(&r->loop->lock);
    return !r->is_gone;
}

void exchange_end(struct exchange *x, bool is_complete)
{
    publish(request_of(x), 200, true, !is_complete);
}
