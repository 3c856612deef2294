/* client_postpone: makes the gets of a batch wait whose large replies would overfill their
 * connection.
 *
 * A connection is not read while it has many unsent bytes, so its replies need not be refused. But
 * the gets of a batch are all taken before the size of any value is known. Those that come after
 * the connection is full leave the batch again. They wait here, already admitted, and go to the
 * core one by one as the client reads. A forwarded get returns to its connection's worker.
 *
 * The Redis port needs none of this: it repeats a read whose reply has found no room.
 */
#include "server/edge/worker/forward_impl.h"
#include <stdlib.h>

/* Interval of the checks whether the client has read enough for the next reply. */
#define POSTPONE_CHECK_MS 1u

struct postponed {
    struct list link; /* in client.postponed */
    uint64_t since_ms;
    struct event event;
    struct wire_request request;
    uint8_t key[LIMIT_KEY_BYTES];
};

static void wake_soon(struct client *cl)
{
    client_wake(cl, loop_now_ms(&cl->wl->loop) + POSTPONE_CHECK_MS);
}

/* Without memory the get stays in its batch, and may be refused. */
static void postpone(struct client *cl, uint32_t at)
{
    struct postponed *p = malloc(sizeof(*p));
    uint8_t *key;

    if (!p)
        return;
    batch_give_back(cl->wl->core, at, &p->event, &p->request);
    key = p->key;
    p->request.key.partition = slice_keep(&key, p->request.key.partition);
    p->request.key.sort = slice_keep(&key, p->request.key.sort);
    p->since_ms = loop_now_ms(&cl->wl->loop);
    list_append(&cl->postponed, &p->link);
    conn_hold(&cl->conn, HOLD_QUEUE);
    wake_soon(cl);
}

/* Without memory the get is answered at its deadline. */
static void give_to_sender(struct worker_loop *wl, uint32_t at)
{
    uint64_t now_ms = loop_now_ms(&wl->loop);
    struct forward_request r = {.arrived_ms = now_ms};
    struct event event;

    batch_give_back(wl->core, at, &event, &r.request);
    r.index = (uint32_t)event.u.request.tag;
    r.conn = event.u.request.conn;
    r.queued_ms = minus_u64(now_ms, event.u.request.queued_ms);
    forward_return(wl, &r);
}

void client_postpone_gets(struct worker_loop *wl, const struct store_reads *reads)
{
    size_t ahead = 0; /* bytes of the large replies that the step will make, for any connection */

    for (uint32_t at = 0; at < reads->n; at++) {
        size_t len = reads->found[at].error ? 0 : reads->found[at].state.value.len;
        uint64_t id = len > CONN_ANSWER_SMALL_BYTES ? batch_reader(wl->core, at) : 0;
        uint32_t worker = loop_of_conn(id);
        struct conn *c = id && worker == wl->index ? loop_find_conn(&wl->loop, id) : NULL;

        if (c && !c->handler->on_response && conn_unsent(c) + ahead > CONN_OUT_PAUSE_BYTES)
            postpone((struct client *)c, at);
        else if (id && worker != wl->index &&
                 (ahead > MAILBOX_PAYLOAD_MAX ||
                  forward_is_crowded(wl, worker, MAILBOX_PAYLOAD_MAX - ahead)))
            give_to_sender(wl, at);
        else
            ahead += len;
    }
}

bool client_postponed_wake(struct client *cl)
{
    for (struct list *at = cl->postponed.next;
         at != &cl->postponed && !(cl->conn.holds & HOLD_OUT);) {
        struct postponed *p = list_entry(at, struct postponed, link);

        at = at->next;
        list_remove(&p->link);
        p->event.u.request.waited_ms = loop_now_ms(&cl->wl->loop) - p->since_ms;
        p->event.u.request.queued_ms += p->event.u.request.waited_ms;
        worker_loop_feed(cl->wl, &p->event);
        free(p);
    }
    if (list_empty(&cl->postponed))
        return false;
    wake_soon(cl);
    return true;
}

void client_postponed_free(struct client *cl)
{
    for (struct list *at = cl->postponed.next, *next; at != &cl->postponed; at = next) {
        next = at->next;
        free(list_entry(at, struct postponed, link));
    }
}
