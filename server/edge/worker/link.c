/* link: a peer connection of a worker, dialled by it or handed over to it.
 *
 *   dialled       HELLO out, HELLO_REPLY in, then requests out and replies in
 *   handed over   control has read and accepted the HELLO; HELLO_REPLY out, then requests in and
 *                 replies out, which go back along the same link
 *
 * Messages pass to and from the core as small structs. A frame that cannot be parsed closes the
 * link: two nodes that do not understand each other must not guess.
 */
#include "server/edge/worker/link.h"
#include "proto/base/err.h"
#include "proto/wire/frame.h"
#include "proto/wire/wire_batch.h"
#include "server/core/ring/ring.h"
#include "server/edge/worker/worker_loop.h"
#include <stdlib.h>

_Static_assert(WIRE_BATCH_MAX <= BATCH_ITEMS_MAX &&
                   LIMIT_FRAME_HEADER_BYTES + WIRE_BATCH_BYTES_MAX < CONN_LARGE_BYTES,
               "on_frames takes every batch frame");

/* Gets in one run that want a value. Even the largest replies to those find room in the link. */
#define LINK_VALUES_MAX (LINK_OUT_BYTES_MAX / LIMIT_VALUE_BYTES)

static bool link_pack(struct link *link, const struct wire_peer *msg)
{
    struct conn *c = &link->conn;
    bool is_large = wire_peer_value(msg).len >= CONN_ZERO_COPY_BYTES && conn_takes_gap(c);
    struct wire_gap gap;
    int rc =
        is_large ? wire_peer_pack_gap(msg, conn_out(c), &gap) : wire_peer_pack(msg, conn_out(c));

    if (rc == 0 && is_large)
        conn_sent_gap(c, gap);
    else if (rc == 0)
        conn_sent(c);
    else
        log_warn(link->conn.loop->log, "a message to a peer was dropped", "error=%s", err_name(rc));
    return rc == 0;
}

bool link_send(struct link *link, const struct wire_peer *msg)
{
    bool read_reply = peer_reply_is_refusable(msg);
    struct wire_peer refusal;

    if (!conn_out(&link->conn))
        return false;
    if (conn_unsent(&link->conn) > LINK_OUT_BYTES_MAX &&
        (peer_asks_slot(msg->type) || msg->type == PEER_PASS ||
         (read_reply && peer_payload(msg) > CONN_ANSWER_SMALL_BYTES))) {
        log_warn(link->conn.loop->log, "a peer reads messages too slowly: some are refused",
                 "worker=%u", link->wl->index);
    } else if (link_pack(link, msg)) {
        return true;
    }
    if (!read_reply)
        return false;
    peer_refusal(msg, ERR_OVERLOADED, &refusal); /* the requester can then ask another replica */
    return link_pack(link, &refusal);
}

size_t link_send_many(struct link *link, const struct wire_peer *const *msgs, size_t n)
{
    const struct ring *ring = link->wl->ring;
    bool may_batch = ring && ring_wire(ring)->level >= LEVEL_BATCH_FRAMES;
    struct buf *out = conn_out(&link->conn);
    size_t at = 0;

    if (!out || conn_unsent(&link->conn) > LINK_OUT_BYTES_MAX)
        return 0;
    while (at < n) {
        size_t n_packed = may_batch ? wire_batch_pack(msgs + at, n - at, out) : 0;

        if (n_packed > 0)
            at += n_packed;
        else if (wire_peer_value(msgs[at]).len < CONN_ZERO_COPY_BYTES &&
                 wire_peer_pack(msgs[at], out) == 0)
            at++;
        else
            break;
    }
    if (at > 0)
        conn_sent(&link->conn);
    return at;
}

static void send_hello(struct link *link, enum wire_peer_type type, uint32_t worker_to)
{
    struct worker_loop *wl = link->wl;
    struct wire_peer msg = {.type = type};

    if (link->node < DIRECTORY_NODES_MAX)
        link->conn.sent_bytes = &wl->peers.sent_bytes[link->node];
    node_hello(wl->node, wl->ring ? ring_wire(wl->ring) : NULL, &msg.u.hello);
    directory_say_rollback(wl->node->directory, link->node, &msg.u.hello);
    msg.u.hello.link = LINK_WORKER;
    msg.u.hello.worker_from = wl->index;
    msg.u.hello.worker_to = worker_to;
    if (wl->ring)
        msg.u.hello.cluster_id = ring_wire(wl->ring)->cluster_id;
    link_send(link, &msg);
}

static void on_open(struct conn *c)
{
    struct link *link = (struct link *)c;
    if (!link->slot) { /* given up meanwhile */
        conn_close(c, 0);
        return;
    }
    send_hello(link, PEER_HELLO, link->slot->worker);
}

static void recv_hello_reply(struct link *link, const struct wire_peer *msg)
{
    if (!link->slot || link->greeted) {
        conn_close(&link->conn, -ERR_BAD_REQUEST);
        return;
    }
    link->greeted = true;
    peers_hello_reply(link->slot, msg);
}

static void make_event(const struct link *link, const struct wire_peer *msg, struct event *ret)
{
    ret->type = EVENT_PEER; /* an initializer would clear the whole union */
    ret->u.peer.from = (struct addr){.kind = ADDR_LINK, .node = link->node, .link = link->conn.id};
    ret->u.peer.node = link->node;
    ret->u.peer.msg = msg;
    ret->u.peer.owner = msg->type == PEER_PUT ? link->conn.large : NULL;
    ret->u.peer.waited_ms = link->conn.waited_ms;
}

static void note_standstill(const struct link *link)
{
    worker_loop_note_overdue(link->wl);
    if (link->conn.socket_ms)
        worker_stood_still(link->wl->core, link->conn.active_ms - link->conn.socket_ms,
                           link->conn.active_ms);
}

static void recv_message(struct link *link, const struct wire_peer *msg)
{
    struct event event;

    if (!link->greeted) {
        conn_close(&link->conn, -ERR_BAD_REQUEST);
        return;
    }
    make_event(link, msg, &event);
    note_standstill(link);
    worker_loop_feed(link->wl, &event);
}

static enum conn_verdict on_frame(struct conn *c, struct slice body)
{
    struct link *link = (struct link *)c;
    struct wire_peer msg;

    arena_reset(&c->loop->arena, WIRE_ARENA_BUDGET(body.len));
    int rc = wire_peer_unpack(body, &c->loop->arena, &msg);
    if (rc < 0) {
        log_warn(c->loop->log, "a peer sent a malformed message", "error=%s", err_name(rc));
        conn_close(c, rc);
        return CONN_NEXT;
    }
    if (msg.type == PEER_HELLO_REPLY)
        recv_hello_reply(link, &msg);
    else if (peer_table[msg.type].thread == PEER_BY_WORKER) /* others are ignored on this link */
        recv_message(link, &msg);
    return CONN_NEXT;
}

/* Makes the events of the first messages, up to LINK_VALUES_MAX gets that want a value. */
static size_t make_run(const struct link *link, const struct wire_peer *msgs, size_t n_max,
                       struct event *ret)
{
    size_t n = 0, n_values = 0;

    while (n < n_max) {
        const struct wire_peer *msg = &msgs[n];

        make_event(link, msg, &ret[n++]);
        if (msg->type == PEER_GET && !msg->u.get.brief && ++n_values == LINK_VALUES_MAX)
            break;
    }
    return n;
}

/* Takes the gets, puts and their replies at the front of `in`, in as few runs as possible. If their
 * replies fill the link, all these frames stay unread, and the next call skips what is done. */
static size_t on_frames(struct conn *c, struct slice in)
{
    struct link *link = (struct link *)c;
    struct wire_peer msgs[BATCH_ITEMS_MAX];
    struct event events[BATCH_ITEMS_MAX];
    size_t used = 0, n = link->greeted ? wire_peer_unpack_run(in, msgs, BATCH_ITEMS_MAX, &used) : 0;

    if (n == 0)
        return 0;
    note_standstill(link);
    while (link->n_fed < n) {
        size_t n_run = make_run(link, &msgs[link->n_fed], n - link->n_fed, events);

        worker_loop_feed_run(link->wl, events, n_run);
        link->n_fed += n_run;
        if (link->n_fed < n && c->holds)
            return 0;
    }
    link->n_fed = 0;
    return used;
}

static void on_broken(struct conn *c, int error, uint64_t limit, uint64_t actual)
{
    if (error != ERR_TLS && error != -ERR_TLS) /* control logs those, with their sentence */
        log_warn(c->loop->log, "closed a link", "error=%s", err_name(error));
}

static void on_closed(struct conn *c)
{
    struct link *link = (struct link *)c;
    if (link->slot)
        peers_lost(link->slot, c->error, conn_why(c));
    free(link);
}

/* The dialling side must always read replies: pausing it could deadlock both sides. */
static const struct conn_handler dialled = {.on_open = on_open,
                                            .on_frames = on_frames,
                                            .on_frame = on_frame,
                                            .on_broken = on_broken,
                                            .on_closed = on_closed,
                                            .peer = true,
                                            .trusted = true};
static const struct conn_handler handed_over = {.on_frames = on_frames,
                                                .on_frame = on_frame,
                                                .on_broken = on_broken,
                                                .on_closed = on_closed,
                                                .pauses = true,
                                                .peer = true,
                                                .trusted = true};

static struct link *link_new(struct worker_loop *wl, uint32_t node)
{
    struct link *link = calloc(1, sizeof(*link));
    if (link) {
        link->wl = wl;
        link->node = node;
    }
    return link;
}

struct link *link_dial(struct worker_loop *wl, struct peer_slot *slot, uint32_t node,
                       const struct sockaddr *to)
{
    struct link *link = link_new(wl, node);
    if (!link)
        return NULL;
    link->slot = slot;
    if (link_guard_dial(wl->node, &link->conn, &wl->loop, &dialled, to, NULL, PEER_HELLO_MS) < 0) {
        free(link);
        return NULL;
    }
    return link;
}

void link_accept(struct worker_loop *wl, struct letter *letter)
{
    struct link *link = link_new(wl, letter->u.socket.node);

    if (!link)
        return; /* the letter closes the socket */
    link->greeted = true;
    if (conn_move_in(&link->conn, &wl->loop, &handed_over, letter) < 0) {
        free(link);
        return;
    }
    link_guard_look(wl->node, &link->conn); /* the guards of both loops may have missed it */
    send_hello(link, PEER_HELLO_REPLY, letter->u.socket.worker_from);
}
