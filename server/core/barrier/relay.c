/* relay: takes a step of a commit barrier to the worker that it names, and the result back.
 *
 *     client --> any worker --> a worker of that node --> that worker
 *
 * Each hop that is not needed is left out. Nothing is resent: the client retries.
 */
#include "proto/base/number.h"
#include "proto/level.h"
#include "proto/wire/wire_copy.h"
#include "server/core/barrier/barrier.h"

#include <stdlib.h>

/* Time after which a worker counts as silent. A step needs no disk. */
#define RELAY_MS 1000u
/* Requests that wait in one worker: all that its clients send for BARRIERS_MAX barriers. */
#define RELAYS_MAX 1024u

#define TEXT_LEVEL "commit barriers need level 6: run `quoit admin upgrade 6`"
#define TEXT_NOT_STRONG "a commit barrier is only for strong buckets"
#define TEXT_ENDED                                                                                 \
    "the commit barrier has ended: transactions were paused for 3 s, too many keys have changed, " \
    "a node has restarted, or the cluster has changed"
#define TEXT_NO_QUORUM "nodes that the commit barrier needs are down or do not answer"

struct relay {
    struct list link;
    uint64_t number; /* random: the id of the message that was sent on */
    uint64_t due_ms;
    bool is_of_client, looks;
    uint64_t conn, tag; /* of a client */
    struct addr from;   /* of a peer */
    uint64_t id;
};

static struct relay *first_relay(const struct barriers *all)
{
    return list_entry(all->relays.next, struct relay, link);
}

static void tell_client(struct worker *w, const struct relay *r, const struct wire_peer *msg,
                        struct effects *out)
{
    int err = msg->error;

    w->tag = r->tag;
    if (!err || r->looks) /* a member without workers is left out */
        worker_emit_reply(w, r->conn, r->id, RESULT_BARRIER, out)->u.barrier =
            msg->u.barrier_result;
    else if (err == ERR_TOO_OLD || err == ERR_NO_QUORUM)
        worker_reply_refusal(w, r->conn, r->id, err,
                             err == ERR_TOO_OLD ? TEXT_ENDED : TEXT_NO_QUORUM, out);
    else
        worker_reply_error(w, r->conn, r->id, err, out);
}

/* `result` is read only without an error. */
static void answer(struct worker *w, const struct relay *r, int err,
                   const struct wire_barrier_result *result, struct effects *out)
{
    struct wire_peer msg = {.type = PEER_BARRIER_RESULT, .id = r->id, .error = err};
    struct blob *bytes = NULL;

    if (!err) {
        msg.u.barrier_result = *result;
        bytes = wire_peer_keep(&msg);
        worker_bury(w, bytes);
    }
    if (!bytes) {
        msg.u.barrier_result = (struct wire_barrier_result){0};
        msg.error = err ? err : ERR_NO_MEMORY;
    }
    if (r->is_of_client)
        tell_client(w, r, &msg, out);
    else
        worker_send(w, r->from, &msg, bytes, out);
}

/* 0, or why it was not sent. */
static int send_on(struct worker *w, const struct relay *asked, struct addr to,
                   const struct wire_barrier_request *req, struct effects *out)
{
    struct wire_peer msg = {.type = PEER_BARRIER,
                            .id = prng_next(&w->prng),
                            .ring_epoch = ring_epoch(w->ring),
                            .u.barrier = req};
    struct barriers *all = w->barriers;
    struct blob *bytes = all->n_relays < RELAYS_MAX ? wire_peer_keep(&msg) : NULL;
    struct relay *r = bytes ? malloc(sizeof *r) : NULL;
    struct list *next = &all->relays;

    worker_bury(w, bytes);
    if (!r)
        return ERR_OVERLOADED;
    *r = *asked;
    r->number = msg.id;
    while (next->prev != &all->relays &&
           list_entry(next->prev, struct relay, link)->due_ms > r->due_ms)
        next = next->prev;
    list_append(next, &r->link);
    all->n_relays++;
    all->due_ms = first_relay(all)->due_ms;
    worker_send(w, to, &msg, bytes, out);
    return 0;
}

static void finish(struct worker *w, struct relay *r, int err,
                   const struct wire_barrier_result *result, struct effects *out)
{
    struct barriers *all = w->barriers;

    answer(w, r, err, result, out);
    list_remove(&r->link);
    all->due_ms = --all->n_relays > 0 ? first_relay(all)->due_ms : UINT64_MAX;
    free(r);
}

static bool prepare(struct worker *w)
{
    if (!w->barriers && (w->barriers = calloc(1, sizeof *w->barriers))) {
        list_init(&w->barriers->relays);
        w->barriers->due_ms = UINT64_MAX;
    }
    return w->barriers != NULL;
}

/* 0, or why the request is neither answered nor sent on. */
static int route(struct worker *w, const struct relay *r, const struct wire_barrier_request *req,
                 struct effects *out)
{
    struct addr to = {.kind = ADDR_WORKER, .node = w->node, .worker = req->worker};
    struct wire_barrier_result result;

    if (!w->ring)
        return ERR_NO_QUORUM;
    if (!prepare(w))
        return ERR_NO_MEMORY;
    if (!wire_id_equal(&req->node, &w->node_id)) {
        int member = r->is_of_client ? ring_member_of(w->ring, &req->node) : -1;

        to.kind = ADDR_NODE;
        to.node = member < 0 ? UINT32_MAX : ring_member_node(w->ring, (uint32_t)member);
        if (!worker_node_up(w, to.node))
            return ERR_NO_QUORUM;
        to.worker %= w->nodes[to.node].n_workers;
    } else if (req->worker >= w->n_workers) {
        return ERR_TOO_OLD;
    } else if (req->worker == w->index) {
        answer(w, r, barrier_step(w, req, &result), &result, out);
        return 0;
    }
    return send_on(w, r, to, req, out);
}

static int refusal_of(const struct worker *w, const struct wire_request *req)
{
    bool is_behind = w->ring && req->ring_epoch > ring_epoch(w->ring);

    if (w->stopping || !w->ring)
        return w->stopping ? ERR_SHUTTING_DOWN : ERR_NOT_READY;
    if (ring_wire(w->ring)->level < LEVEL_BARRIERS)
        return is_behind ? ERR_NOT_YET : ERR_LEVEL_LOW;
    for (size_t i = 0; i < req->u.barrier->n_buckets; i++) {
        uint32_t bucket = req->u.barrier->buckets[i];

        if (!ring_has_bucket(w->ring, bucket) || ring_hides(w->ring, bucket))
            return is_behind ? ERR_NOT_YET : ERR_UNKNOWN_BUCKET;
        if (!ring_bucket_is_strong(w->ring, bucket))
            return ERR_REFUSED;
    }
    return 0;
}

void barrier_recv_request(struct worker *w, uint64_t conn, const struct wire_request *req,
                          struct effects *out)
{
    struct relay r = {.due_ms = w->now_ms + min_u64(RELAY_MS, worker_patience_ms(req) / 2),
                      .is_of_client = true,
                      .looks = req->u.barrier->step == BARRIER_LOOK,
                      .conn = conn,
                      .tag = w->tag,
                      .id = req->id};
    int err = refusal_of(w, req);

    if (err) {
        worker_reply_refusal(w, conn, req->id, err,
                             err == ERR_LEVEL_LOW ? TEXT_LEVEL
                             : err == ERR_REFUSED ? TEXT_NOT_STRONG
                                                  : err_text(err),
                             out);
        return;
    }
    err = route(w, &r, req->u.barrier, out);
    if (err)
        answer(w, &r, err, NULL, out);
}

void barrier_recv_peer(struct worker *w, struct addr from, const struct wire_peer *msg,
                       struct effects *out)
{
    if (msg->type == PEER_BARRIER) {
        struct relay r = {.due_ms = w->now_ms + RELAY_MS, .from = from, .id = msg->id};
        int err = route(w, &r, msg->u.barrier, out);

        if (err)
            answer(w, &r, err, NULL, out);
    } else if (w->barriers) {
        struct list *head = &w->barriers->relays, *at = head->next;

        while (at != head && list_entry(at, struct relay, link)->number != msg->id)
            at = at->next;
        if (at != head)
            finish(w, list_entry(at, struct relay, link), msg->error, &msg->u.barrier_result, out);
    }
}

void barrier_go_on(struct worker *w, struct effects *out)
{
    finish(w, first_relay(w->barriers), ERR_NO_QUORUM, NULL, out);
}

void barrier_deinit(struct worker *w)
{
    struct barriers *all = w->barriers;

    if (!all)
        return;
    for (struct list *at = all->relays.next, *next; at != &all->relays; at = next) {
        next = at->next;
        free(list_entry(at, struct relay, link));
    }
    for (uint32_t i = 0; i < BARRIERS_MAX; i++)
        barrier_free(all->table[i]);
    free(all);
}
