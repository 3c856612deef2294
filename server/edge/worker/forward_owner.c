/* forward_owner: the owner's side of forward.c. It gives forwarded requests to its core, and sends
 * back the effects for their connections. It keeps no state for a request. */
#include "server/edge/worker/forward_impl.h"

/* True: it has joined a batch. */
static FORWARD_INLINE bool feed(struct worker_loop *wl, const struct forward_request *r,
                                uint64_t tag, bool is_forwarded)
{
    uint64_t now_ms = loop_now_ms(&wl->loop);
    enum batch_taken taken;
    struct event event;

    event.type = EVENT_REQUEST;
    event.is_in_batch = false;
    event.u.request.conn = r->conn;
    event.u.request.request = &r->request;
    event.u.request.owner = NULL;
    event.u.request.waited_ms = minus_u64(now_ms, r->arrived_ms);
    event.u.request.queued_ms = minus_u64(now_ms, r->queued_ms);
    event.u.request.tag = tag;
    event.u.request.place = &r->place;
    event.u.request.is_forwarded = is_forwarded;
    if (wl->stopping)
        forwarding_set_stopping(wl->core, false);
    taken = worker_loop_feed_request(wl, &event);
    if (wl->stopping)
        forwarding_set_stopping(wl->core, true);
    return taken != BATCH_NOT_TAKEN;
}

void forward_feed_own(struct worker_loop *wl, const struct forward_request *r, uint64_t tag)
{
    feed(wl, r, tag, false);
}

void forward_recv_request(struct worker_loop *wl, const struct forward_request *r)
{
    uint32_t from = loop_of_conn(r->conn);
    struct forward_waits *waits;

    if (r->request.op == OP_GET && forward_is_crowded(wl, from, MAILBOX_PAYLOAD_MAX) &&
        forward_return(wl, r))
        return;
    wl->forward.last_reply = NULL;
    if (!feed(wl, r, r->index, true) && r->is_awaited && !wl->forward.last_reply &&
        (waits = forward_entry_add(wl, from, ENTRY_WAITS, sizeof(*waits), 0, NULL)))
        waits->index = r->index;
}

/* The one slice of a reply's response: an error's text, or a value. NULL: it has none. */
static const struct slice *bytes_of(const struct wire_response *res)
{
    return res->error.code              ? &res->error.text
           : res->type == RESULT_GET    ? &res->u.get.value
           : res->type == RESULT_UPDATE ? &res->u.update.value
                                        : NULL;
}

/* effect_bytes: how much of *e is copied. bytes: as of bytes_of. */
static FORWARD_INLINE struct forward_reply *copy_reply(struct worker_loop *wl,
                                                       const struct effect *e, size_t effect_bytes,
                                                       const struct slice *bytes, size_t payload)
{
    size_t head = offsetof(struct forward_reply, effect) + effect_bytes,
           len = bytes ? bytes->len : 0;
    size_t key_len = e->u.reply.subject.bucket ? e->u.reply.subject.key.len : 0;
    struct forward_reply *r = forward_entry_add(wl, loop_of_conn(e->u.reply.conn), ENTRY_REPLY,
                                                head + key_len + len, payload, NULL);
    uint8_t *at;

    if (!r)
        return NULL;
    r->is_reported = false;
    memcpy(&r->effect, e, effect_bytes);
    at = (uint8_t *)r + head;
    if (key_len)
        r->effect.u.reply.subject.key = slice_keep(&at, e->u.reply.subject.key);
    if (len) {
        struct slice kept = slice_keep(&at, *bytes);

        memcpy((char *)&r->effect + ((const char *)bytes - (const char *)e), &kept, sizeof(kept));
    }
    return r;
}

static struct forward_reply *add_reply(struct worker_loop *wl, const struct effect *e)
{
    const struct wire_response *res = &e->u.reply.response;
    const struct slice *bytes = bytes_of(res);
    size_t payload = bytes ? forward_payload_of(bytes->len) : 0;

    if (payload && !(res->type == RESULT_UPDATE && res->u.update.done) &&
        forward_is_crowded(wl, loop_of_conn(e->u.reply.conn), FORWARD_PAYLOAD_MAX))
        return NULL;
    return copy_reply(wl, e, REPLY_BYTES(update), bytes, payload);
}

/* Adds the reply, or a refusal in its place. */
static __attribute__((noinline)) struct forward_reply *add_any_reply(struct worker_loop *wl,
                                                                     const struct effect *e)
{
    const struct wire_response *res = &e->u.reply.response;
    struct forward_reply *r = add_reply(wl, e);
    struct effect refusal;

    if (r)
        return r;
    refusal = *e;
    if (!res->error.code && res->type == RESULT_UPDATE && res->u.update.done)
        refusal.u.reply.response.error = forward_error_of(ERR_UNKNOWN_OUTCOME);
    else if (!res->error.code && res->type != RESULT_WRITE)
        refusal.u.reply.response.error = forward_error_of(ERR_OVERLOADED);
    return add_reply(wl, &refusal);
}

/* Without memory even for a refusal, the request is answered at its deadline. */
void forward_reply(struct worker_loop *wl, const struct effect *e)
{
    const struct wire_response *res = &e->u.reply.response;
    struct forward_reply *r = NULL;

    if (!res->error.code && res->type == RESULT_GET && !forward_payload_of(res->u.get.value.len))
        r = copy_reply(wl, e, REPLY_BYTES(get), &res->u.get.value, 0);
    else if (!res->error.code && res->type == RESULT_WRITE)
        r = copy_reply(wl, e, REPLY_BYTES(write), NULL, 0);
    wl->forward.last_reply = r ? r : add_any_reply(wl, e);
}

static void copy_slow_bytes(struct deep_copy *c, struct slow *slow)
{
    deep_copy_slice(c, &slow->key.partition);
    deep_copy_slice(c, &slow->key.sort);
    deep_copy_slice(c, &slow->waited_for);
}

/* Only the connection's worker knows the user and the address. */
void forward_slow(struct worker_loop *wl, const struct slow *slow)
{
    struct slow copy = *slow;
    struct deep_copy c = {0};
    struct forward_slow *s;

    copy_slow_bytes(&c, &copy);
    s = forward_entry_add(wl, loop_of_conn(slow->conn), ENTRY_SLOW, sizeof(*s) + c.len, 0, NULL);
    if (!s)
        return;
    s->slow = copy;
    c = (struct deep_copy){.at = (uint8_t *)(s + 1)};
    copy_slow_bytes(&c, &s->slow);
    if (wl->forward.last_reply) /* of the effect before this one */
        wl->forward.last_reply->is_reported = true;
}

void forward_tell_waiting(struct worker_loop *wl, const struct store_reads *reads)
{
    for (uint32_t at = 0; at < reads->n; at++) {
        const struct store_read *read = &reads->found[at];
        uint64_t conn = read->error || read->lsn > wl->durable ? batch_reader(wl->core, at) : 0;
        struct forward_waits *waits;

        if (conn && loop_of_conn(conn) != wl->index &&
            (waits =
                 forward_entry_add(wl, loop_of_conn(conn), ENTRY_WAITS, sizeof(*waits), 0, NULL)))
            waits->index = (uint32_t)batch_reader_tag(wl->core, at);
    }
}
