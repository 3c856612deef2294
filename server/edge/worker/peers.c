/* peers: the other nodes, as one worker dials them.
 *
 * Each link that this worker dials has a slot, whose phases are drawn above slot_set_phase.
 *
 * Slot 0 dials worker 0 of the node, whose hello reply tells the number of workers. Then up to
 * PEER_LINKS_MAX workers get a link each, starting at the one with this worker's number. The first
 * link stays open as well. For the core a node is up while it has at least one link. A request
 * takes the link to the wanted worker, or else another link, and the receiver forwards it.
 *
 * A node's links are dialled one after another. When a network partition heals, all of them at once
 * would be more TLS handshakes than fit into PEER_HELLO_MS: most would time out and begin again.
 *
 * A node is dialled at the address that it last announced (directory.c), else at the ring's.
 *
 * A refusal (another cluster, an older boot, ...) is logged once per reason and retried at the
 * longest back-off, because the other side may get repaired.
 */
#include "server/edge/worker/peers.h"
#include "proto/base/err.h"
#include "proto/base/number.h"
#include "server/core/membership/join_rules.h"
#include "server/core/ring/ring.h"
#include "server/edge/loop/loop_resolve.h"
#include "server/edge/worker/worker_loop.h"
#include <assert.h>
#include <stdio.h>
#include <stdlib.h>

static void dial_due(struct peers *p);

static void on_dial_timer(uv_timer_t *timer)
{
    dial_due(timer->data);
}

/* ---- phases -------------------------------------------------------------------------------- */

/*
 *            timer               address found             HELLO_REPLY accepted
 *   WAITING -------> LOOKING_UP ---------------> DIALLING ----------------------> UP
 *      ^                 | lookup failed             | refused, closed,           | closed
 *      |                 |                           | timed out                  |
 *      +-----------------+---------------------------+----------------------------+
 *        retry after a jittered back-off of 20 ms .. 1 s, or at once when that node dials us
 *
 * When a node reports fewer workers than before, its surplus slots go to WAITING from any phase,
 * WAITING included (set_workers). Only DIALLING can move to UP: a slot that returns to WAITING is
 * detached from its link, and link.c passes on at most one HELLO_REPLY per link.
 */
static const bool dial_moves[DIAL_UP + 1][DIAL_UP + 1] = {
    [DIAL_WAITING] = {[DIAL_LOOKING_UP] = true, [DIAL_WAITING] = true},
    [DIAL_LOOKING_UP] = {[DIAL_DIALLING] = true, [DIAL_WAITING] = true},
    [DIAL_DIALLING] = {[DIAL_UP] = true, [DIAL_WAITING] = true},
    [DIAL_UP] = {[DIAL_WAITING] = true},
};

static bool is_dialling(enum dial_phase phase)
{
    return phase == DIAL_LOOKING_UP || phase == DIAL_DIALLING;
}

/* Every change of phase after peer_add goes through here. */
static void slot_set_phase(struct peer_slot *slot, enum dial_phase to)
{
    assert(dial_moves[slot->phase][to]);
    slot->peer->n_dialling -= is_dialling(slot->phase);
    slot->peer->n_dialling += is_dialling(to);
    slot->phase = to;
}

/* ---- who is missed -------------------------------------------------------------------------- */

/* Updates missed_ms; call whenever by_node, n_up or there may have changed. A node that comes back
 * counts as missed from its return, not from when it left. */
static void note_missed(struct peers *p, uint32_t node)
{
    const struct peer *peer = p->by_node[node];
    bool missed = peer && peer->n_up == 0 && p->there[node];

    if (missed != (meter_get(&p->missed_ms[node]) != 0))
        meter_set(&p->missed_ms[node], missed ? loop_now_ms(&p->wl->loop) : 0);
}

void peers_seen(struct peers *p, uint32_t node, bool there)
{
    if (node >= DIRECTORY_NODES_MAX)
        return;
    p->there[node] = there;
    note_missed(p, node);
}

/* ---- events for the core ------------------------------------------------------------------- */

static void tell_up(struct peer *peer)
{
    struct event event = {.type = EVENT_NODE_UP,
                          .u.node_up = {.node = peer->node, .n_workers = peer->n_workers}};

    note_missed(peer->peers, peer->node);
    worker_loop_feed(peer->peers->wl, &event);
}

static void tell_down(struct peer *peer)
{
    struct event event = {.type = EVENT_NODE_DOWN, .u.node_down = {.node = peer->node}};

    note_missed(peer->peers, peer->node);
    worker_loop_feed(peer->peers->wl, &event);
}

/* ---- waiting ------------------------------------------------------------------------------- */

static void wait_again(struct peer_slot *slot)
{
    struct worker_loop *wl = slot->peer->peers->wl;

    slot_set_phase(slot, DIAL_WAITING);
    backoff_failed(&slot->backoff, loop_now_ms(&wl->loop), &wl->loop.prng, PEER_BACKOFF_MIN_MS,
                   PEER_BACKOFF_MAX_MS);
}

/* This worker's number modulo the peer's number of workers, which may differ from ours. */
static uint32_t own_number(const struct peer *peer)
{
    return peer->peers->wl->index % peer->n_workers;
}

/* Whether to dial that worker now. While the node is down, only its worker 0 is dialled. */
static bool is_wanted(const struct peer *peer, uint32_t worker)
{
    uint32_t n = peer->n_workers;

    if (peer->n_up == 0)
        return worker == 0;
    return peer->n_dialling == 0 && worker < n &&
           (worker + n - own_number(peer)) % n < PEER_LINKS_MAX;
}

static bool is_waiting(const struct peer *peer, uint32_t worker)
{
    return peer->slots[worker].phase == DIAL_WAITING && is_wanted(peer, worker);
}

/* Brings the timer forward to the peer's earliest slot that waits, but not before not_before_ms. */
static void arm(const struct peer *peer, uint64_t not_before_ms)
{
    struct peers *p = peer->peers;

    for (uint32_t i = 0; i < peer->n_workers && !p->wl->closing; i++) {
        uint64_t due_ms = max_u64(peer->slots[i].backoff.retry_ms, not_before_ms);

        if (due_ms < p->due_ms && is_waiting(peer, i)) {
            p->due_ms = due_ms;
            loop_set_timer(&p->timer, on_dial_timer, due_ms);
        }
    }
}

/* ---- dialling ------------------------------------------------------------------------------ */

static void dial(struct peer_slot *slot, const struct sockaddr *to)
{
    struct peer *peer = slot->peer;

    slot_set_phase(slot, DIAL_DIALLING);
    slot->link = link_dial(peer->peers->wl, slot, peer->node, to);
    if (!slot->link)
        wait_again(slot);
}

static void on_looked_up(void *ctx, uint32_t node, uint32_t worker, const struct sockaddr *to)
{
    struct peers *p = ctx;
    struct peer *peer = p->by_node[node];
    struct peer_slot *slot = peer ? &peer->slots[worker] : NULL;

    if (!slot || slot->phase != DIAL_LOOKING_UP || p->wl->closing)
        return;
    if (to)
        dial(slot, to);
    else
        wait_again(slot);
    arm(peer, 0);
}

/* After a start, until control has asked the node's witnesses (disk_rollback.h, L5). It nudges
 * then. */
static bool must_wait(struct directory *d)
{
    bool is_asking = disk_rollback_is_asking(directory_lock_rollback(d));

    directory_unlock(d);
    return is_asking;
}

static void slot_dial(struct peer_slot *slot)
{
    struct peer *peer = slot->peer;
    struct worker_loop *wl = peer->peers->wl;
    struct address address;

    if (must_wait(wl->node->directory)) {
        wait_again(slot);
        return;
    }
    if (!directory_address(wl->node->directory, peer->node, &address))
        address = peer->address;
    slot_set_phase(slot, DIAL_LOOKING_UP);
    if (loop_resolve_start(&wl->loop.uv, &address, slot->attempt++, on_looked_up, peer->peers,
                           peer->node, slot->worker) < 0)
        wait_again(slot);
}

/* The timer walks all peers. So that it does not run for every single retry while many nodes are
 * down, retries that are close together share a run. */
static void dial_peer(struct peer *peer)
{
    uint64_t now_ms = loop_now_ms(&peer->peers->wl->loop);

    for (uint32_t i = 0; i < peer->n_workers; i++)
        if (peer->slots[i].backoff.retry_ms <= now_ms && is_waiting(peer, i))
            slot_dial(&peer->slots[i]);
    arm(peer, now_ms + PEER_BACKOFF_MIN_MS);
}

static void dial_due(struct peers *p)
{
    p->due_ms = UINT64_MAX;
    for (uint32_t node = 0; node < DIRECTORY_NODES_MAX; node++)
        if (p->by_node[node])
            dial_peer(p->by_node[node]);
}

void peers_nudge(struct peers *p, uint32_t node)
{
    struct peer *peer = node < DIRECTORY_NODES_MAX ? p->by_node[node] : NULL;

    for (uint32_t i = 0; peer && i < LIMIT_WORKERS_MAX; i++)
        if (peer->slots[i].phase == DIAL_WAITING &&
            (!peer->slots[i].refused || peer->slots[i].refused == ERR_NOT_READY)) {
            peer->slots[i].backoff.retry_ms = loop_now_ms(&p->wl->loop);
            peer->slots[i].backoff.ms = 0;
        }
    if (peer)
        arm(peer, 0);
}

/* ---- what links report --------------------------------------------------------------------- */

static void give_up(struct peer_slot *slot)
{
    struct link *link = slot->link;
    slot->link = NULL;
    if (link) {
        link->slot = NULL;
        conn_close(&link->conn, 0);
    }
}

/* Drops the slot's link and schedules a retry. If it was the last link, the node is down. */
static void slot_down(struct peer_slot *slot, const char *why)
{
    struct peer *peer = slot->peer;
    bool was_up = slot->phase == DIAL_UP;

    give_up(slot);
    wait_again(slot);
    if (was_up && --peer->n_up == 0) {
        log_warn(&peer->peers->wl->node->log, "node down", "node=%s worker=%u reason=%s",
                 LOG_STR(peer->name), peer->peers->wl->index, LOG_SENTENCE(why));
        tell_down(peer);
    }
}

/* What the answering node says about itself must be what the ring says. */
static int check_reply(const struct peer *peer, const struct wire_peer *msg)
{
    const struct wire_hello *hello = &msg->u.hello;
    struct directory *d = peer->peers->wl->node->directory;
    int error = join_rules_check_worker_reply(&peer->peers->cluster_id, &peer->id, msg);

    if (error)
        return error;
    enum disk_rollback_verdict verdict = disk_rollback_check(directory_lock_rollback(d), hello);

    directory_unlock(d);
    if (verdict == DISK_ROLLBACK_SENDER_IS_COPY || verdict == DISK_ROLLBACK_WE_ARE_COPY)
        return ERR_STALE_BOOT; /* the copy learns it on its control link */
    return -directory_check_boot(d, peer->node, hello);
}

/* A refusal for TLS meets control's link to that node too, which logs the sentence. */
static void slot_refused(struct peer_slot *slot, int error, const char *why)
{
    struct peer *peer = slot->peer;

    if (slot->refused != error)
        log_write(&peer->peers->wl->node->log,
                  err_retryable(error) || error == ERR_TLS ? LOG_DEBUG : LOG_WARN,
                  "a node refuses our link, or is not the node expected",
                  "node=%s worker=%u error=%s", LOG_STR(peer->name), peer->peers->wl->index,
                  err_name(error));
    slot->refused = error;
    if (!err_retryable(error))
        slot->backoff.ms = PEER_BACKOFF_MAX_MS;
    slot_down(slot, why);
    arm(peer, 0);
}

void peers_lost(struct peer_slot *slot, int error, const char *why)
{
    struct peers *p = slot->peer->peers;

    if (p->wl->closing)
        return;
    slot->link = NULL; /* it is being freed */
    if (error == -ERR_TLS) {
        slot_refused(slot, ERR_TLS, why);
        return;
    }
    slot_down(slot, why);
    arm(slot->peer, 0);
}

/* With TLS the node that answers must prove the name that the ring has for its id. */
static bool is_proven(const struct peer_slot *slot, const struct wire_peer *msg,
                      char why[TLS_WHY_BYTES])
{
    struct worker_loop *wl = slot->peer->peers->wl;
    const struct node *n = wl->node;
    struct join_rules_self self = {.node_id = n->disk.node_id,
                                   .ring = wl->ring,
                                   .name = slice_str(n->disk.name),
                                   .certified_cluster = n->certified_cluster};

    return link_guard_check(wl->node, &self, &slot->link->conn, msg, slice_str(slot->peer->name),
                            why) == 0;
}

/* A restarted node may have fewer workers than before: drop the links to those that are gone. */
static void set_workers(struct peer *peer, uint32_t n_workers)
{
    for (uint32_t i = n_workers; i < peer->n_workers; i++)
        slot_down(&peer->slots[i], "fewer workers");
    peer->n_workers = n_workers;
}

void peers_hello_reply(struct peer_slot *slot, const struct wire_peer *msg)
{
    struct peer *peer = slot->peer;
    char why[TLS_WHY_BYTES];

    if (!is_proven(slot, msg, why)) {
        slot_refused(slot, ERR_TLS, why);
        return;
    }
    int error = check_reply(peer, msg);
    if (error) {
        slot_refused(slot, error, err_text(error));
        return;
    }
    bool news = peer->n_up == 0 || peer->n_workers != msg->u.hello.n_workers;
    slot_set_phase(slot, DIAL_UP);
    slot->link->conn.must_ms = 0;
    slot->backoff.ms = 0;
    slot->refused = 0;
    if (peer->n_up++ == 0)
        log_info(&peer->peers->wl->node->log, "node up", "node=%s worker=%u workers=%u",
                 LOG_STR(peer->name), peer->peers->wl->index, msg->u.hello.n_workers);
    set_workers(peer, msg->u.hello.n_workers);
    if (news && peer->n_up > 0) /* set_workers may have dropped this very link */
        tell_up(peer);
    dial_peer(peer); /* the link to its next worker */
}

struct link *peers_pick(struct peers *p, uint32_t node, uint32_t worker)
{
    struct peer *peer = node < DIRECTORY_NODES_MAX ? p->by_node[node] : NULL;

    if (!peer || peer->n_up == 0)
        return NULL;
    if (worker < peer->n_workers && peer->slots[worker].phase == DIAL_UP)
        return peer->slots[worker].link;
    /* Spread forwarded requests over the workers that we have links to. */
    for (uint32_t i = 0; i < peer->n_workers; i++) {
        uint32_t other = (own_number(peer) + worker % PEER_LINKS_MAX + i) % peer->n_workers;

        if (peer->slots[other].phase == DIAL_UP)
            return peer->slots[other].link;
    }
    return NULL;
}

/* ---- the ring ------------------------------------------------------------------------------ */

static void peer_remove(struct peer *peer)
{
    struct peers *p = peer->peers;
    bool was_up = peer->n_up > 0;

    for (uint32_t i = 0; i < LIMIT_WORKERS_MAX; i++)
        give_up(&peer->slots[i]);
    p->by_node[peer->node] = NULL;
    if (was_up)
        tell_down(peer);
    note_missed(p, peer->node);
    free(peer);
}

static struct peer *peer_add(struct peers *p, uint32_t node, const struct wire_member *m)
{
    struct peer *peer = calloc(1, sizeof(*peer));

    if (!peer)
        return NULL;
    peer->peers = p;
    peer->node = node;
    peer->id = m->id;
    peer->n_workers = 1;
    for (uint32_t i = 0; i < LIMIT_WORKERS_MAX; i++)
        peer->slots[i] = (struct peer_slot){.peer = peer, .worker = i, .phase = DIAL_WAITING};
    p->by_node[node] = peer;
    note_missed(p, node);
    return peer;
}

static void take_member(struct peers *p, uint32_t node, const struct wire_member *m)
{
    struct address address;
    struct peer *peer = p->by_node[node];

    if (address_parse(m->peer_address, 0, &address) < 0) {
        log_error(&p->wl->node->log, "the ring holds an address that cannot be dialled",
                  "node=%s address=%s", LOG_SLICE(m->name), LOG_SLICE(m->peer_address));
        return;
    }
    if (!peer)
        peer = peer_add(p, node, m);
    if (!peer)
        return;
    peer->address = address; /* used from the next attempt on */
    snprintf(peer->name, sizeof(peer->name), "%.*s", (int)m->name.len, (const char *)m->name.data);
}

void peers_set_ring(struct peers *p, const struct ring *ring)
{
    const struct wire_ring *w = ring_wire(ring);

    p->cluster_id = w->cluster_id;
    for (uint32_t node = 1; node < DIRECTORY_NODES_MAX; node++)
        if (p->by_node[node] && ring_member_of(ring, &p->by_node[node]->id) < 0)
            peer_remove(p->by_node[node]);
    for (uint32_t i = 0; i < w->n_members; i++) {
        uint32_t node = ring_member_node(ring, i);
        if (node > 0 && node < DIRECTORY_NODES_MAX) /* 0 is this node */
            take_member(p, node, &w->members[i]);
    }
    dial_due(p);
}

/* ---- life ---------------------------------------------------------------------------------- */

void peers_init(struct peers *p, struct worker_loop *wl)
{
    p->wl = wl;
    p->due_ms = UINT64_MAX;
    uv_timer_init(&wl->loop.uv, &p->timer);
    p->timer.data = p;
    link_guard_start(&p->guard, &wl->loop, wl->node);
}

void peers_stop(struct peers *p)
{
    uv_timer_stop(&p->timer);
    for (uint32_t node = 0; node < DIRECTORY_NODES_MAX; node++)
        for (uint32_t i = 0; p->by_node[node] && i < LIMIT_WORKERS_MAX; i++)
            give_up(&p->by_node[node]->slots[i]);
}

void peers_deinit(struct peers *p)
{
    for (uint32_t node = 0; node < DIRECTORY_NODES_MAX; node++)
        free(p->by_node[node]);
}
