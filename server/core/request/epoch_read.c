/* epoch_read: see epoch_read.h. Reports are kept by node, and compared with whichever ring the
 * worker has by then. So a job that decides ring after ring cannot starve a round. */
#include "server/core/request/epoch_read.h"

#include "proto/base/number.h"

#include <stdatomic.h>

/* ---- a voter ------------------------------------------------------------------------------- */

/* 0: this node has no say. A suspect store may have lost a ring that it had accepted. As with its
 * replicas, it still counts where there is no majority without it. */
static uint64_t own_epoch(const struct worker *w)
{
    if (!w->voted_epoch || !w->ring ||
        (w->nodes[w->node].was_suspect && ring_wire(w->ring)->n_voters >= 3))
        return 0;
    return atomic_load(w->voted_epoch);
}

static struct wire_peer message_of(const struct worker *w, enum wire_peer_type type, uint64_t round)
{
    return (struct wire_peer){
        .type = type, .id = round, .hlc = w->clock.last, .ring_epoch = ring_epoch(w->ring)};
}

/* A node reports even if it is no voter by its own ring: the asker's ring decides that. */
void epoch_read_recv_query(struct worker *w, struct addr from, const struct wire_peer *msg,
                           struct effects *out)
{
    uint64_t epoch = own_epoch(w);
    struct wire_peer report;

    if (epoch == 0)
        return;
    report = message_of(w, PEER_EPOCH_REPORT, msg->id);
    report.u.voted_epoch = epoch;
    worker_send(w, from, &report, NULL, out);
}

/* ---- counting ------------------------------------------------------------------------------ */

static uint32_t voter_node(const struct worker *w, size_t index)
{
    return ring_member_node(w->ring, ring_wire(w->ring)->voters[index]);
}

static bool is_majority(const struct worker *w, bool (*counts)(const struct worker *, uint32_t))
{
    size_t n_voters = ring_wire(w->ring)->n_voters, n = 0;

    for (size_t i = 0; i < n_voters; i++)
        n += counts(w, voter_node(w, i));
    return 2 * n > n_voters;
}

bool epoch_read_has_voters(const struct worker *w)
{
    return is_majority(w, worker_node_up);
}

static bool agrees(const struct worker *w, uint32_t node)
{
    return node < WORKER_NODES_MAX && w->nodes[node].voted_round == w->epoch_read.round &&
           w->nodes[node].voted_epoch <= ring_epoch(w->ring);
}

/* Each report of a round is true of a time within it, so the lowest one counts. */
static void note_report(struct worker *w, uint32_t node, uint64_t round, uint64_t epoch)
{
    struct node_state *n = node < WORKER_NODES_MAX ? &w->nodes[node] : NULL;

    if (!n || epoch == 0 || round != w->epoch_read.round)
        return;
    n->voted_epoch = n->voted_round == round ? min_u64(n->voted_epoch, epoch) : epoch;
    n->voted_round = round;
}

void epoch_read_recv_report(struct worker *w, uint32_t node, const struct wire_peer *msg)
{
    note_report(w, node, msg->id, msg->u.voted_epoch);
}

/* ---- rounds -------------------------------------------------------------------------------- */

void epoch_read_wait(struct worker *w, struct op *op)
{
    if (op->epoch_round == 0)
        op->epoch_round = w->epoch_read.round + 1;
    if (list_empty(&op->sharing))
        list_append(&w->epoch_read.waiting, &op->sharing);
    op_arm(w, op, op->deadline_ms);
}

/* Fires the timers of the operations that wait for this round or an earlier one. A new ring may
 * have let some of them go on already. */
static void release(struct worker *w, uint64_t round)
{
    struct list *head = &w->epoch_read.waiting, *next;

    for (struct list *link = head->next; link != head; link = next) {
        struct op *op = list_entry(link, struct op, sharing);

        next = link->next;
        if (op->epoch_round > round)
            continue;
        list_remove(link);
        if (op->stage != STAGE_MEET && op->stage != STAGE_ROUTE &&
            !(op->mirror && op->stage == STAGE_WRITE))
            continue;
        wheel_cancel(&op->timer);
        list_append(&w->expired, &op->timer.link);
    }
}

static void ask(struct worker *w, struct effects *out)
{
    struct epoch_read *r = &w->epoch_read;
    struct wire_peer query = message_of(w, PEER_EPOCH_QUERY, r->round);

    r->ask_ms = w->now_ms + EPOCH_READ_RESEND_MS;
    r->asked_epoch = ring_epoch(w->ring);
    for (size_t i = 0; i < ring_wire(w->ring)->n_voters; i++) {
        struct addr to = {.kind = ADDR_NODE, .node = voter_node(w, i)};

        if (to.node == w->node) {
            note_report(w, w->node, r->round, own_epoch(w));
        } else if (worker_node_up(w, to.node) && !agrees(w, to.node)) {
            to.worker = w->index % w->nodes[to.node].n_workers;
            worker_send(w, to, &query, NULL, out);
        }
    }
}

void epoch_read_go_on(struct worker *w, struct effects *out)
{
    struct epoch_read *r = &w->epoch_read;

    if (!epoch_read_has_voters(w))
        release(w, UINT64_MAX);
    while (epoch_read_is_wanted(w)) {
        if (list_entry(r->waiting.next, struct op, sharing)->epoch_round > r->round) {
            r->round++;
            r->ask_ms = 0;
            w->stats.n_epoch_reads++;
        }
        if (!is_majority(w, agrees) &&
            (w->now_ms >= r->ask_ms || r->asked_epoch != ring_epoch(w->ring)))
            ask(w, out);
        if (!is_majority(w, agrees))
            return;
        r->confirmed = r->round;
        release(w, r->round);
    }
}
