/* forward_receive: reads the batches of other workers, and takes back the requests that an owner
 * returns or leaves unread. See forward.c. */
#include "server/edge/worker/forward_impl.h"

static inline void await_no_more(struct worker_loop *wl, struct forwarded *r)
{
    struct client *cl = r->is_awaited ? (struct client *)loop_find_conn(&wl->loop, r->conn) : NULL;

    r->is_awaited = false;
    if (cl && cl->conn.n_awaited > 0 && cl->route.awaited_tag == r->tag &&
        --cl->conn.n_awaited == 0)
        conn_uncork(&cl->conn);
}

/* Frees the place of a request, which is valid until the next is sent. NULL: it was overdue. */
static inline const struct forwarded *take_forwarded(struct worker_loop *wl, uint64_t index,
                                                     uint64_t now_ms)
{
    struct forward *f = &wl->forward;
    struct forwarded *r = &f->requests[index];
    bool is_owed = r->due_ms != NEVER_MS;

    await_no_more(wl, r);
    list_remove(&r->link);
    r->due_ms = NEVER_MS;
    r->next_free = f->first_free;
    f->first_free = (uint32_t)index;
    if (!is_owed)
        return NULL;
    f->n_owed--;
    forwarding_release(wl->core, &r->charge, now_ms);
    return r;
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

static void recv_reply(struct worker_loop *wl, struct forward_reply *reply, uint64_t now_ms)
{
    const struct forwarded *r = take_forwarded(wl, reply->effect.u.reply.tag, now_ms);
    uint32_t slow_ms = wl->node->config.slow_ms;

    if (!r)
        return;
    if (slow_ms && now_ms - r->queued_ms >= slow_ms && !reply->is_reported)
        report_slow(wl, r, &reply->effect);
    reply->effect.u.reply.tag = r->tag;
    worker_effects_reply(wl, &reply->effect);
}

static bool is_own_request(const struct worker_loop *wl, const void *entry)
{
    return loop_of_conn(((const struct forward_request *)entry)->conn) == wl->index;
}

/* Coordinates a request that its owner has returned, or has not read. */
static void take_back(struct worker_loop *wl, const struct forward_request *request,
                      const struct forwarded *r)
{
    wl->forward.has_kept_writes |= request->request.op != OP_GET;
    forward_feed_own(wl, request, r->tag);
}

static void recv_returned(struct worker_loop *wl, const struct forward_request *request)
{
    const struct forwarded *r = take_forwarded(wl, request->index, loop_now_ms(&wl->loop));

    if (r)
        take_back(wl, request, r);
}

/* Later writes of the key are in the mailbox too, and are recalled after this one. */
static void recall_request(struct worker_loop *wl, struct forward_request *request)
{
    const struct client *cl = (struct client *)loop_find_conn(&wl->loop, request->conn);
    const struct forwarded *r = &wl->forward.requests[request->index];

    if (!cl || (!list_empty(&r->link) && forward_is_key_away(cl, r->token, &r->link)))
        return;
    request->entry.type = ENTRY_RECALLED;
    if (take_forwarded(wl, request->index, loop_now_ms(&wl->loop)))
        take_back(wl, request, r);
}

/* The batches are posted again, for their other entries. */
void forward_recall(struct worker_loop *wl, uint32_t owner)
{
    struct loop *theirs = &wl->node->workers[owner]->loop;
    struct list batches;

    list_init(&batches);
    mailbox_recall(&theirs->mailbox, wl->index,
                   minus_u64(loop_now_ms(&wl->loop), FORWARD_RECALL_MS), &batches);
    for (struct list *link = batches.next; link != &batches; link = link->next) {
        struct forward_batch *batch = list_entry(link, struct forward_batch, letter.link);

        for (size_t at = 0; at < batch->len;) {
            struct forward_entry *entry = (void *)(batch->entries + at);

            at += entry->bytes;
            if (entry->type == ENTRY_REQUEST && is_own_request(wl, entry))
                recall_request(wl, (struct forward_request *)entry);
        }
    }
    if (!list_empty(&batches))
        loop_post(theirs, &batches);
}

static void recv_entry(struct worker_loop *wl, void *entry, uint64_t now_ms)
{
    switch (((const struct forward_entry *)entry)->type) {
    case ENTRY_REQUEST:
        if (is_own_request(wl, entry))
            recv_returned(wl, entry);
        else
            forward_recv_request(wl, entry);
        break;
    case ENTRY_RECALLED:
        break;
    case ENTRY_WAITS:
        await_no_more(wl, &wl->forward.requests[((const struct forward_waits *)entry)->index]);
        break;
    case ENTRY_REPLY:
        recv_reply(wl, entry, now_ms);
        break;
    case ENTRY_SLOW:
        slow_report(wl, &((const struct forward_slow *)entry)->slow);
        break;
    }
}

static void read_batch(struct worker_loop *wl, struct forward_batch *batch)
{
    uint64_t now_ms = loop_now_ms(&wl->loop);

    atomic_store_explicit(&wl->forward.batches.unread_ms, 0, memory_order_relaxed);
    forwarding_clock_adopt(wl->core, batch->clock, now_ms, loop_wall_ms(&wl->loop));
    for (uint8_t *at = batch->entries, *end = at + batch->len; at < end;) {
        struct forward_entry *entry = (void *)at;

        at += entry->bytes;
        recv_entry(wl, entry, now_ms);
    }
    forward_batch_release(wl, batch);
}

void forward_receive(struct worker_loop *wl, struct letter *letter)
{
    struct forward_batches *b = &wl->forward.batches;
    struct forward_batch *batch = (struct forward_batch *)letter;

    if (list_empty(&b->arrived) && batch->ring_epoch <= b->ring_epoch)
        read_batch(wl, batch);
    else
        list_append(&b->arrived, &letter->link);
}

void forward_follow_ring(struct worker_loop *wl)
{
    struct forward_batches *b = &wl->forward.batches;
    struct list waiting;

    b->ring_epoch = ring_epoch(wl->ring);
    list_init(&waiting);
    list_splice(&waiting, &b->arrived);
    while (!list_empty(&waiting))
        forward_receive(wl, letters_pop(&waiting));
}
