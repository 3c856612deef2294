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
 * order as long as they take one route. A route therefore changes only while the connection is owed
 * no answer. A stale one costs time, but is correct: any worker can coordinate any request.
 *
 * Gets that owners answer at once are *awaited*: the connection is corked until their replies are
 * back. So a pipeline costs one write to the socket, however many workers serve it.
 *
 * An owner may stall, as on a page fault. Its requests are then answered here at their deadline,
 * and new ones are coordinated here, so that the other replicas can make a quorum.
 *
 * Large values count for MAILBOX_PAYLOAD_MAX. Above it, a large write is refused, and the owner
 * returns gets unread. The connection's worker then coordinates them, and retries until there is
 * room. It does so from the start for a connection whose recent replies were large.
 */
#include "server/edge/worker/forward_impl.h"
#include <stdlib.h>

#define NEVER_MS UINT64_MAX

/* A request, as its connection's worker remembers it until the owner has replied. */
struct forwarded {
    uint64_t conn, id, tag;
    uint64_t due_ms;    /* when it is answered here; NEVER_MS: it is free, or has been answered */
    uint64_t queued_ms; /* since when it is on this node */
    struct wire_id trace_id;
    uint32_t next_free;
    bool is_awaited; /* it was counted in conn.n_awaited */
};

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

/* ---- deadlines ----------------------------------------------------------------------------- */

static void on_timer(uv_timer_t *timer);

/* The timer is never put off, so it fires about once per deadline, not per request. */
static void arm(struct worker_loop *wl, uint64_t due_ms)
{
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
        f->n_owed--;
        refuse(wl, r->conn, r->id, r->tag,
               op_writes(meter_tag_op(r->tag)) ? ERR_UNKNOWN_OUTCOME : ERR_DEADLINE);
    }
    f->due_ms = NEVER_MS;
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
static bool send_request(struct client *cl, uint32_t to, const struct event *event)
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
                               .due_ms = r->arrived_ms + worker_patience_ms(req) + FORWARD_GRACE_MS,
                               .queued_ms = r->queued_ms,
                               .trace_id = req->trace_id,
                               .is_awaited = r->is_awaited};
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
    cl->route.is_local = false;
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
    bool is_get = req->op == OP_GET, is_alone = n_owed(cl) == 1;
    uint32_t to;

    if (!(is_get || req->op == OP_PUT || req->op == OP_DELETE || req->op == OP_UPDATE) ||
        !wl->ring || wl->stopping)
        return false;
    if (is_alone)
        reset_route(cl);
    if (cl->route.is_local || (is_get && cl->conn.answer_size >= CONN_ZERO_COPY_BYTES))
        return false;
    to = forwarding_target(wl->core, cl->route.ring ? cl->route.ring : wl->ring, req);
    if (to == wl->index)
        return false;
    if ((is_get || is_alone) && !wl->forward.batches.open[to] && forward_batch_is_stalled(wl, to)) {
        cl->route.is_local = is_alone;
        return false;
    }
    if (send_request(cl, to, event))
        return true;
    if (is_get)
        return false;
    log_warn(&wl->node->log, "refusing writes: too many wait for another worker", "worker=%u", to);
    refuse(wl, cl->conn.id, req->id, event->u.request.tag, ERR_OVERLOADED);
    return true;
}

/* ---- taking a reply ------------------------------------------------------------------------ */

static void await_no_more(struct worker_loop *wl, struct forwarded *r)
{
    struct client *cl = r->is_awaited ? (struct client *)loop_find_conn(&wl->loop, r->conn) : NULL;

    r->is_awaited = false;
    if (cl && cl->conn.n_awaited > 0 && cl->route.awaited_tag == r->tag &&
        --cl->conn.n_awaited == 0)
        conn_uncork(&cl->conn);
}

/* Frees the place of a request, which is valid until the next is sent. NULL: it was overdue. */
static const struct forwarded *take_forwarded(struct worker_loop *wl, uint64_t index)
{
    struct forward *f = &wl->forward;
    struct forwarded *r = &f->requests[index];
    bool is_owed = r->due_ms != NEVER_MS;

    await_no_more(wl, r);
    r->due_ms = NEVER_MS;
    r->next_free = f->first_free;
    f->first_free = (uint32_t)index;
    f->n_owed -= is_owed;
    return is_owed ? r : NULL;
}

/* Reports a request that became slow only while its reply waited for this worker. */
static void report_slow(struct worker_loop *wl, const struct forwarded *r, const struct effect *e)
{
    const struct subject *s = &e->u.reply.subject;
    struct slow slow = {.conn = r->conn,
                        .op = meter_tag_op(r->tag),
                        .partition = RING_CLOSED,
                        .error = e->u.reply.response.error.code,
                        .trace_id = r->trace_id,
                        .ms[SLOW_QUEUE] = loop_now_ms(&wl->loop) - r->queued_ms};

    if (s->bucket) {
        slow.key = (struct key){.bucket = s->bucket, .partition = s->key};
        slow.partition = s->partition;
        slow.n_bytes = s->n_written;
    }
    if (!slow.error && slow.op == OP_GET)
        slow.n_bytes = e->u.reply.response.u.get.value.len;
    slow_report(wl, &slow);
}

static void recv_reply(struct worker_loop *wl, struct forward_reply *reply)
{
    const struct forwarded *r = take_forwarded(wl, reply->effect.u.reply.tag);
    uint32_t slow_ms = wl->node->config.slow_ms;

    if (!r)
        return;
    if (slow_ms && loop_now_ms(&wl->loop) - r->queued_ms >= slow_ms && !reply->is_reported)
        report_slow(wl, r, &reply->effect);
    reply->effect.u.reply.tag = r->tag;
    worker_effects_reply(wl, &reply->effect);
}

static void recv_returned(struct worker_loop *wl, const struct forward_request *request)
{
    const struct forwarded *r = take_forwarded(wl, request->index);

    if (r)
        forward_feed(wl, request, r->tag);
}

static void recv_entry(struct worker_loop *wl, void *entry)
{
    switch (((const struct forward_entry *)entry)->type) {
    case ENTRY_REQUEST:
        if (loop_of_conn(((const struct forward_request *)entry)->conn) == wl->index)
            recv_returned(wl, entry);
        else
            forward_recv_request(wl, entry);
        break;
    case ENTRY_WAITS:
        await_no_more(wl, &wl->forward.requests[((const struct forward_waits *)entry)->index]);
        break;
    case ENTRY_REPLY:
        recv_reply(wl, entry);
        break;
    case ENTRY_SLOW:
        slow_report(wl, &((const struct forward_slow *)entry)->slow);
        break;
    }
}

void forward_receive(struct worker_loop *wl)
{
    struct forward_batch *batch;

    while ((batch = forward_batch_next(wl))) {
        for (size_t at = 0; at < batch->len;) {
            struct forward_entry *entry = (void *)(batch->entries + at);

            at += entry->bytes;
            recv_entry(wl, entry);
        }
        forward_batch_release(wl, batch);
    }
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

void forward_deinit(struct forward *f)
{
    forward_batches_deinit(&f->batches);
    free(f->requests);
}
