/* forward: forwards a client's get, put, delete or update to the worker that owns its key.
 *
 *     the connection's worker                        the owner
 *     decode, admit  ------------ request --------->  core: fast path, or an operation
 *     count, redact, encode  <---- reply ------------  EFFECT_REPLY, EFFECT_SLOW
 *
 * The owner coordinates the request as if it came from its own client, so its replica costs no
 * message. Everything about the connection stays with its worker: permissions, tenant limits,
 * back-pressure, metrics and the protocol. The owner's core sees the connection's id, which names
 * that worker, and in place of a tag the index of a struct forwarded there.
 *
 * Order: batches between two workers stay in order, so a connection's writes of one key start in
 * order as long as they take one route. A connection therefore keeps its ring while it is owed an
 * answer. A stale one costs time, but is correct: any worker can coordinate any request.
 *
 * Gets that owners answer at once are *awaited*: the connection is corked until their replies are
 * back. So a pipeline costs one write to the socket, however many workers serve it.
 *
 * The connection's worker coordinates a request itself if:
 *   - the owner has stalled, as on a page fault, so that the other replicas can make a quorum. It
 *     also recalls the requests in that owner's mailbox, and answers the rest at their deadline;
 *   - the owner returns it, because it is overloaded or there is no room for a large reply;
 *   - there is no room for it (MAILBOX_PAYLOAD_MAX, FORWARD_REQUESTS_MAX);
 *   - it is a get, and the connection's recent replies were large.
 * The exception is a write while the owner has another of the same connection and key. To stay in
 * order, it waits for the owner or is refused with OVERLOADED.
 */
#include "server/edge/worker/forward_impl.h"
#include <stdlib.h>

/* Answers a request in place of a core. */
static void refuse(struct worker_loop *wl, uint64_t conn, uint64_t id, uint64_t tag, int code)
{
    struct effect e = {.type = EFFECT_REPLY, .u.reply = {.conn = conn, .tag = tag}};

    e.u.reply.response =
        (struct wire_response){.id = id,
                               .error = forward_error_of(code),
                               .ring_epoch = ring_epoch(wl->ring),
                               .hlc = worker_clock(wl->core),
                               .now = worker_told_hlc(wl->core, loop_wall_ms(&wl->loop))};
    worker_effects_reply(wl, &e);
}

void forward_refuse_write(struct worker_loop *wl, uint64_t conn, uint64_t id, uint64_t tag)
{
    log_warn(&wl->node->log, "refusing writes: too many for one key wait for another worker",
             "worker=%u", wl->index);
    refuse(wl, conn, id, tag, ERR_OVERLOADED);
}

/* ---- deadlines ----------------------------------------------------------------------------- */

static void on_timer(uv_timer_t *timer);

/* The timer is never put off, so it fires about once per FORWARD_RECALL_MS, not per request. */
static void arm(struct worker_loop *wl, uint64_t due_ms)
{
    due_ms = min_u64(due_ms, loop_now_ms(&wl->loop) + FORWARD_RECALL_MS);
    if (due_ms >= wl->forward.due_ms || wl->closing)
        return;
    wl->forward.due_ms = due_ms;
    loop_set_timer(&wl->forward.timer, on_timer, due_ms);
}

/* An overdue request keeps its place until the owner's late reply, which is dropped. */
static void on_timer(uv_timer_t *timer)
{
    struct worker_loop *wl = timer->data;
    struct forward *f = &wl->forward;
    uint64_t now_ms = loop_now_ms(&wl->loop), next_ms = NEVER_MS;

    for (struct forwarded *r = f->requests; r < f->requests + f->n_used; r++) {
        if (r->due_ms > now_ms) {
            next_ms = min_u64(next_ms, r->due_ms);
            continue;
        }
        r->due_ms = NEVER_MS;
        list_remove(&r->link);
        f->n_owed--;
        refuse(wl, r->conn, r->id, r->tag,
               op_writes(meter_tag_op(r->tag)) ? ERR_UNKNOWN_OUTCOME : ERR_DEADLINE);
    }
    for (uint32_t owner = 0; owner < wl->node->n_workers && f->n_owed > 0; owner++)
        forward_recall(wl, owner);
    f->due_ms = NEVER_MS;
    if (f->n_owed > 0)
        arm(wl, next_ms);
}

/* ---- sending a request --------------------------------------------------------------------- */

static inline void copy_request_bytes(struct deep_copy *c, struct wire_request *req)
{
    deep_copy_slice(c, &req->key.partition);
    deep_copy_slice(c, &req->key.sort);
    deep_copy_slice(c, &req->value);
    if (req->op == OP_UPDATE)
        deep_copy_slice(c, &req->u.update.if_value);
}

struct forward_request *forward_add_request(struct worker_loop *wl, uint32_t to,
                                            const struct wire_request *req, struct blob *frame)
{
    size_t head = offsetof(struct forward_request, request) + REQUEST_BYTES;
    size_t values = req->value.len + (req->op == OP_UPDATE ? req->u.update.if_value.len : 0);
    size_t payload = forward_payload_of(values);
    struct deep_copy c = {.len = req->key.partition.len + req->key.sort.len + values};
    struct forward_request *r;

    if (payload && forward_is_crowded(wl, to, MAILBOX_PAYLOAD_MAX))
        return NULL;
    if (payload && frame) {
        c = (struct deep_copy){.owner = frame};
        copy_request_bytes(&c, (struct wire_request *)(uintptr_t)req); /* only measures */
    }
    r = forward_entry_add(wl, to, ENTRY_REQUEST, head + c.len, payload, payload ? frame : NULL);
    if (!r)
        return NULL;
    memcpy(&r->request, req, REQUEST_BYTES);
    c.at = (uint8_t *)r + head;
    c.len = 0;
    copy_request_bytes(&c, &r->request);
    return r;
}

/* Counts a request whose reply is to share one write with the others of its wake-up. Those of later
 * wake-ups do not count, or a steady stream would keep the connection corked. */
static bool await(struct client *cl, const struct event *event)
{
    if (!forwarding_is_immediate(cl->wl->ring, event->u.request.request) ||
        (cl->conn.n_awaited > 0 && cl->route.awaited_tag != event->u.request.tag))
        return false;
    cl->route.awaited_tag = event->u.request.tag;
    cl->conn.n_awaited++;
    return true;
}

/* False: there is no room for it. */
static bool send_request(struct client *cl, uint32_t to, uint64_t token, const struct event *event)
{
    const struct wire_request *req = event->u.request.request;
    struct worker_loop *wl = cl->wl;
    struct forward *f = &wl->forward;
    uint64_t now_ms = loop_now_ms(&wl->loop);
    struct forward_request *r;
    struct forwarded *kept;

    if (f->first_free == FORWARD_REQUESTS_MAX ||
        !(r = forward_add_request(wl, to, req, cl->conn.large)))
        return false;
    r->index = f->first_free;
    r->is_awaited = await(cl, event);
    r->conn = cl->conn.id;
    r->arrived_ms = now_ms - event->u.request.waited_ms;
    r->queued_ms = minus_u64(now_ms, event->u.request.queued_ms);
    kept = &f->requests[r->index];
    f->first_free = r->index < f->n_used ? kept->next_free : ++f->n_used;
    *kept = (struct forwarded){.conn = r->conn,
                               .id = req->id,
                               .tag = event->u.request.tag,
                               .token = token,
                               .due_ms = r->arrived_ms + worker_patience_ms(req) + FORWARD_GRACE_MS,
                               .queued_ms = r->queued_ms,
                               .trace_id = req->trace_id,
                               .is_awaited = r->is_awaited};
    list_init(&kept->link);
    if (req->op != OP_GET)
        list_append(&cl->route.writes, &kept->link);
    f->n_owed++;
    arm(wl, kept->due_ms);
    meter_add(&wl->meters.forwarded, 1);
    return true;
}

/* Requests that wait for a change feed do not count: they are owed all the time. */
static uint32_t n_owed(const struct client *cl)
{
    return cl->conn.n_answers - cl->conn.n_idle;
}

static void reset_route(struct client *cl)
{
    if (cl->route.ring)
        ring_unref(cl->route.ring);
    cl->route.ring = NULL;
}

void forward_keep_route(struct client *cl)
{
    if (n_owed(cl) == 0)
        reset_route(cl);
    else if (!cl->route.ring && cl->wl->ring && cl->wl->forward.requests)
        cl->route.ring = ring_ref(cl->wl->ring);
}

bool forward_request(struct client *cl, const struct event *event)
{
    const struct wire_request *req = event->u.request.request;
    struct worker_loop *wl = cl->wl;
    struct forward *f = &wl->forward;
    bool is_get = req->op == OP_GET, is_kept;
    uint64_t token;
    uint32_t to;

    if (!(is_get || req->op == OP_PUT || req->op == OP_DELETE || req->op == OP_UPDATE) ||
        !wl->ring || wl->stopping)
        return false;
    if (n_owed(cl) == 1)
        reset_route(cl);
    if (is_get && cl->conn.answer_size >= CONN_ZERO_COPY_BYTES)
        return false;
    to = forwarding_target(wl->core, cl->route.ring ? cl->route.ring : wl->ring, req, &token);
    if (to == wl->index)
        return false;
    f->has_kept_writes = f->has_kept_writes && forwarding_has_unstamped(wl->core);
    is_kept = forward_batch_is_stalled(wl, to) || (!is_get && f->has_kept_writes);
    if (!is_kept && send_request(cl, to, token, event))
        return true;
    if (is_get)
        return false;
    if (!forward_is_key_away(cl, token, &cl->route.writes)) {
        f->has_kept_writes = true;
        return false;
    }
    if (!is_kept || !send_request(cl, to, token, event))
        forward_refuse_write(wl, cl->conn.id, req->id, event->u.request.tag);
    return true;
}

/* ---- life ---------------------------------------------------------------------------------- */

int forward_init(struct worker_loop *wl)
{
    struct forward *f = &wl->forward;

    forward_batches_init(&f->batches);
    f->due_ms = NEVER_MS;
    if (wl->node->n_workers == 1)
        return 0;
    f->requests = malloc(FORWARD_REQUESTS_MAX * sizeof(*f->requests));
    if (!f->requests)
        return -ERR_NO_MEMORY;
    uv_timer_init(&wl->loop.uv, &f->timer);
    f->timer.data = wl;
    return 0;
}

void forward_route_init(struct forward_route *route)
{
    *route = (struct forward_route){0};
    list_init(&route->writes);
}

/* Its unanswered writes stay linked to each other. */
void forward_route_deinit(struct forward_route *route)
{
    list_remove(&route->writes);
    ring_unref(route->ring);
}

void forward_deinit(struct forward *f)
{
    forward_batches_deinit(&f->batches);
    free(f->requests);
}
