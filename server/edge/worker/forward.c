/* forward: forwards a client's get, put, delete or update to the worker that owns its key.
 *
 *     the connection's worker                        the owner
 *     decode, admit  ------------ request --------->  core: a batch, or an operation
 *     count, redact, encode  <---- reply ------------  EFFECT_REPLY, EFFECT_SLOW
 *
 * The owner coordinates the request as if it came from its own client, so its replica costs no
 * message. Everything about the connection stays with its worker: permissions, tenant limits,
 * admission, back-pressure, metrics and the protocol. The owner's core sees the connection's id,
 * which names that worker, and in place of a tag the index of a struct forwarded there.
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
 *   - it is a get, and the owner returns it because there is no room for a large reply;
 *   - there is no room for it (MAILBOX_PAYLOAD_MAX, FORWARD_REQUESTS_MAX);
 *   - it is a get, and the connection's recent replies were large.
 * The exception is a write while the owner has another of the same connection and key. To stay in
 * order, it goes to the owner too. If a stalled owner has used up even the room for that, it is
 * refused with OVERLOADED.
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

/* ---- deadlines ----------------------------------------------------------------------------- */

static void on_timer(uv_timer_t *timer);

/* The timer is never put off, so it fires about once per FORWARD_RECALL_MS, not per request. */
static inline void arm(struct worker_loop *wl, uint64_t due_ms, uint64_t now_ms)
{
    due_ms = min_u64(due_ms, now_ms + FORWARD_RECALL_MS);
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
        forwarding_release(wl->core, &r->charge, now_ms);
        refuse(wl, r->conn, r->id, r->tag,
               op_writes(meter_tag_op(r->tag)) ? ERR_UNKNOWN_OUTCOME : ERR_DEADLINE);
    }
    for (uint32_t owner = 0; owner < wl->node->n_workers && f->n_owed > 0; owner++)
        forward_recall(wl, owner);
    f->due_ms = NEVER_MS;
    if (f->n_owed > 0)
        arm(wl, next_ms, now_ms);
}

/* ---- sending a request --------------------------------------------------------------------- */

static void copy_request_bytes(struct deep_copy *c, struct wire_request *req)
{
    deep_copy_slice(c, &req->key.partition);
    deep_copy_slice(c, &req->key.sort);
    deep_copy_slice(c, &req->value);
    if (req->op == OP_UPDATE)
        deep_copy_slice(c, &req->u.update.if_value);
}

/* For an update, and for a large value, which stays in its frame if that is a blob. */
static struct forward_request *add_any(struct worker_loop *wl, uint32_t to,
                                       const struct wire_request *req, size_t payload,
                                       struct blob *frame)
{
    size_t head = offsetof(struct forward_request, request) + UPDATE_BYTES;
    struct deep_copy c = {.owner = frame};
    struct forward_request *r;

    copy_request_bytes(&c, (struct wire_request *)(uintptr_t)req); /* only measures */
    r = forward_entry_add(wl, to, ENTRY_REQUEST, head + c.len, payload, frame);
    if (!r)
        return NULL;
    memcpy(&r->request, req, UPDATE_BYTES);
    c = (struct deep_copy){.owner = frame, .at = (uint8_t *)r + head};
    copy_request_bytes(&c, &r->request);
    return r;
}

/* For a get, a delete or a small put. value: that of req. */
static FORWARD_INLINE struct forward_request *
add_plain(struct worker_loop *wl, uint32_t to, const struct wire_request *req, struct slice value)
{
    size_t head = offsetof(struct forward_request, request) + REQUEST_BYTES;
    size_t bytes = head + req->key.partition.len + req->key.sort.len + value.len;
    struct forward_request *r = forward_entry_add(wl, to, ENTRY_REQUEST, bytes, 0, NULL);
    uint8_t *at;

    if (!r)
        return NULL;
    memcpy(&r->request, req, REQUEST_BYTES);
    at = (uint8_t *)r + head;
    r->request.key.partition = slice_keep(&at, req->key.partition);
    if (req->key.sort.len)
        r->request.key.sort = slice_keep(&at, req->key.sort);
    if (value.len)
        r->request.value = slice_keep(&at, value);
    return r;
}

/* Adds an entry, and fills in its `request`. NULL: there is no room for it. */
static struct forward_request *add_write(struct client *cl, uint32_t to,
                                         const struct wire_request *req, size_t payload_max)
{
    size_t values = req->value.len + (req->op == OP_UPDATE ? req->u.update.if_value.len : 0);

    if (!forward_payload_of(values))
        return req->op == OP_UPDATE ? add_any(cl->wl, to, req, 0, NULL)
                                    : add_plain(cl->wl, to, req, req->value);
    if (forward_is_crowded(cl->wl, to, payload_max))
        return NULL;
    return add_any(cl->wl, to, req, values, cl->conn.large);
}

bool forward_return(struct worker_loop *wl, const struct forward_request *r)
{
    struct forward_request *back =
        add_plain(wl, loop_of_conn(r->conn), &r->request, (struct slice){0});

    if (back)
        memcpy(&back->index, &r->index,
               offsetof(struct forward_request, request) - offsetof(struct forward_request, index));
    return back;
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

static bool is_full(const struct worker_loop *wl)
{
    return wl->forward.first_free == FORWARD_REQUESTS_MAX;
}

/* Fills in the rest of an entry, and remembers its request. The caller sets the link. */
static FORWARD_INLINE struct forwarded *keep(struct client *cl, struct forward_request *r,
                                             const struct event *event, uint64_t now_ms,
                                             bool is_awaited)
{
    const struct wire_request *req = event->u.request.request;
    struct worker_loop *wl = cl->wl;
    struct forward *f = &wl->forward;
    uint64_t left_ms = minus_u64(worker_patience_ms(req), event->u.request.waited_ms);
    struct forwarded *kept = &f->requests[f->first_free];

    r->index = f->first_free;
    f->first_free = r->index < f->n_used ? kept->next_free : ++f->n_used;
    kept->is_awaited = r->is_awaited = is_awaited;
    kept->conn = r->conn = cl->conn.id;
    kept->queued_ms = r->queued_ms = minus_u64(now_ms, event->u.request.queued_ms);
    r->arrived_ms = now_ms - event->u.request.waited_ms;
    r->place = *event->u.request.place;
    kept->id = req->id;
    kept->tag = event->u.request.tag;
    kept->due_ms = now_ms + left_ms + FORWARD_GRACE_MS;
    kept->trace_id = req->trace_id;
    f->n_owed++;
    meter_add(&wl->meters.forwarded, 1);
    arm(wl, kept->due_ms, now_ms);
    forwarding_charge(wl->core, req, now_ms, left_ms, &kept->charge);
    return kept;
}

/* False: there is no room for it. */
static bool send_write(struct client *cl, uint32_t to, const struct event *event, uint64_t now_ms,
                       size_t payload_max)
{
    struct forward_request *r;
    struct forwarded *kept;

    if (is_full(cl->wl) || !(r = add_write(cl, to, event->u.request.request, payload_max)))
        return false;
    kept = keep(cl, r, event, now_ms, false);
    kept->token = r->place.in_ring.token;
    list_append(&cl->route.writes, &kept->link);
    return true;
}

/* For a write that its owner should not get now. False: it may be coordinated here. */
static bool send_in_order(struct client *cl, uint32_t to, const struct event *event,
                          uint64_t now_ms)
{
    struct worker_loop *wl = cl->wl;

    if (!forward_is_key_away(cl, event->u.request.place->in_ring.token, &cl->route.writes)) {
        wl->forward.has_kept_writes = true;
        return false;
    }
    if (send_write(cl, to, event, now_ms, FORWARD_ORDERED_PAYLOAD_MAX(wl->node->n_workers)))
        return true;
    log_warn(&wl->node->log, "refusing writes: too many for one key wait for another worker",
             "worker=%u", wl->index);
    refuse(wl, cl->conn.id, event->u.request.request->id, event->u.request.tag, ERR_OVERLOADED);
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

static FORWARD_INLINE uint32_t find_target(struct client *cl, struct event *event,
                                           struct forwarding_place *place)
{
    event->u.request.place = place;
    return forwarding_target(cl->wl->core, cl->route.ring ? cl->route.ring : cl->wl->ring,
                             event->u.request.request, place);
}

static bool is_stalled(const struct worker_loop *wl, uint32_t worker, uint64_t now_ms)
{
    return forward_batch_is_stalled(&wl->node->workers[worker]->forward.batches, now_ms);
}

static __attribute__((noinline)) bool forward_write(struct client *cl, struct event *event,
                                                    struct forwarding_place *place)
{
    struct worker_loop *wl = cl->wl;
    struct forward *f = &wl->forward;
    uint32_t to = find_target(cl, event, place);
    uint64_t now_ms = loop_now_ms(&wl->loop);

    if (to == wl->index)
        return false;
    f->has_kept_writes = f->has_kept_writes && forwarding_has_unstamped(wl->core);
    return (!is_stalled(wl, to, now_ms) && !f->has_kept_writes &&
            send_write(cl, to, event, now_ms, MAILBOX_PAYLOAD_MAX)) ||
           send_in_order(cl, to, event, now_ms);
}

static __attribute__((noinline)) bool forward_get(struct client *cl, struct event *event,
                                                  struct forwarding_place *place)
{
    struct worker_loop *wl = cl->wl;
    uint32_t to = find_target(cl, event, place);
    uint64_t now_ms = loop_now_ms(&wl->loop);
    struct forward_request *r;

    if (to == wl->index || is_stalled(wl, to, now_ms) || is_full(wl) ||
        !(r = add_plain(wl, to, event->u.request.request, (struct slice){0})))
        return false;
    list_init(&keep(cl, r, event, now_ms, await(cl, event))->link);
    return true;
}

bool forward_request(struct client *cl, struct event *event, struct forwarding_place *place)
{
    enum wire_op op = event->u.request.request->op;

    if (!(op == OP_GET || op == OP_PUT || op == OP_DELETE || op == OP_UPDATE) || !cl->wl->ring ||
        cl->wl->stopping)
        return false;
    if (cl->route.ring && n_owed(cl) == 1)
        reset_route(cl);
    if (op != OP_GET)
        return forward_write(cl, event, place);
    return cl->conn.answer_size < CONN_ZERO_COPY_BYTES && forward_get(cl, event, place);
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
