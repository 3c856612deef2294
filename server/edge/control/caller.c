/* caller: a connection that another node made to our peer address.
 *
 *   accepted --HELLO--> checked --refused--> HELLO_REPLY with an error, closed
 *                          |
 *                          +-- LINK_WORKER: the socket moves to the worker wanted, which answers
 *                          +-- LINK_CONTROL: HELLO_REPLY; stays here: of a member, for gossip; else
 *                                            (forming the cluster) until it is silent for
 *                                            CALLER_IDLE_MS
 *
 * Ids cost nothing, so a control link is no friend for being greeted: once a ring is decided, a
 * node that is not in it gets the answer to one question (which ring that is), and never more than
 * CALLER_STRANGER_MS. Candidates may stay, but no more of them than LIMIT_CANDIDATES_MAX at a time;
 * and as each takes a number for good, the last numbers are kept for members (CALLER_NUMBERS_KEPT).
 * Beyond CALLERS_MAX the one that has owed its hello for longest makes room; if all have said it,
 * new ones are closed unheard. The log tells of both.
 *
 * Checked: the protocol; that it is not this node or a copy of it; that both belong to the same
 * cluster (or, over a control link, to none yet); that a worker's link comes from a member of our
 * ring; that its boot is not older than one seen before, nor shared with another process; at last,
 * that it can live in a cluster of this level (levels.c).
 */
#include "server/edge/control/caller.h"
#include "proto/err.h"
#include "server/core/value/ring.h"
#include "server/edge/control/control.h"
#include "server/edge/control/levels.h"
#include "server/edge/worker/worker_loop.h"
#include <inttypes.h>
#include <stdlib.h>
#include <unistd.h>

bool caller_send(struct caller *caller, const struct wire_peer *msg)
{
    struct buf *out = conn_out(&caller->conn);
    if (!out || wire_peer_pack(msg, out) < 0)
        return false;
    conn_sent(&caller->conn);
    return true;
}

static void send_reply(struct caller *caller, int error)
{
    control_say_hello(caller->control, &caller->conn, PEER_HELLO_REPLY, error);
}

/* ---- the hello ----------------------------------------------------------------------------- */

static int check_start(const struct control *c, const struct wire_hello *hello, uint32_t node)
{
    if (node == DIRECTORY_NONE)
        return ERR_OVERLOADED;
    return -directory_check_boot(c->node->directory, node, hello->boot, hello->start);
}

/* For one more candidate. */
static bool has_room(const struct control *c)
{
    if (membership_driver_n_outside(&c->membership) >= LIMIT_CANDIDATES_MAX)
        return false;
    if (directory_n(c->node->directory) < DIRECTORY_NODES_MAX - CALLER_NUMBERS_KEPT)
        return true;
    log_warn(&c->node->log,
             "too many nodes have come and gone: start this one again before others can join",
             "nodes=%u", directory_n(c->node->directory));
    return false;
}

/* Of a node that gossips. *ret_node: its handle. */
static int check_gossip(const struct control *c, const struct wire_hello *hello, uint32_t *ret_node)
{
    struct directory *d = c->node->directory;
    bool member = ring_member_of(c->ring, &hello->node_id) >= 0;

    if (!member && directory_find(d, &hello->node_id) == DIRECTORY_NONE && !has_room(c))
        return ERR_OVERLOADED;
    *ret_node = directory_intern(d, &hello->node_id);
    return check_start(c, hello, *ret_node);
}

/* A worker's link needs a common ring that names both. *ret_node: its handle. */
static int check_member(const struct control *c, const struct wire_hello *hello, uint32_t *ret_node)
{
    if (!c->serving)
        return ERR_NOT_READY;
    if (wire_id_is_zero(&hello->cluster_id))
        return ERR_WRONG_CLUSTER;
    int member = ring_member_of(c->ring, &hello->node_id);
    if (member < 0)
        return hello->ring_epoch > ring_epoch(c->ring) ? ERR_NOT_YET : ERR_WRONG_CLUSTER;
    *ret_node = ring_member_node(c->ring, (uint32_t)member);
    return check_start(c, hello, *ret_node);
}

/* In a place that a lost node had, this one dials that node again and again, and meets itself. */
static bool is_self(const struct control *c, const struct wire_hello *hello)
{
    return wire_id_equal(&hello->node_id, &c->node->disk.node_id) &&
           hello->boot == c->node->disk.boot && hello->start == c->node->start;
}

/* One of two is a copy of the other's directory: the later start is the node. Of the same start
 * nobody can tell here; the other members know whom they heard first (directory.c). Nor do the
 * starts of a copy say anything that was made before the node had its cluster. */
static int check_copy(struct control *c, const struct wire_hello *hello)
{
    if (wire_id_is_zero(&hello->cluster_id) ||
        !wire_id_equal(&hello->cluster_id, &c->node->disk.cluster_id))
        return ERR_BAD_REQUEST;
    if (hello->boot > c->node->disk.boot)
        control_die_outdated(c);
    return hello->boot < c->node->disk.boot ? ERR_STALE_BOOT : ERR_BAD_REQUEST;
}

static int check_hello(struct control *c, const struct wire_hello *hello, uint32_t *ret_node)
{
    const struct wire_id *ours = &c->node->disk.cluster_id;

    if (hello->protocol != WIRE_PEER_PROTOCOL) {
        levels_foreign(c, hello);
        return ERR_UNSUPPORTED;
    }
    if (hello->link != LINK_CONTROL && hello->link != LINK_WORKER)
        return ERR_UNSUPPORTED;
    if (is_self(c, hello))
        return ERR_BAD_REQUEST;
    if (!wire_id_is_zero(ours) && !wire_id_is_zero(&hello->cluster_id) &&
        !wire_id_equal(ours, &hello->cluster_id))
        return ERR_WRONG_CLUSTER;
    if (wire_id_equal(&hello->node_id, &c->node->disk.node_id))
        return check_copy(c, hello);
    return hello->link == LINK_WORKER ? check_member(c, hello, ret_node) : 0;
}

/* A control link of a member of our ring, or of a candidate: for gossip, or what former asks. */
static bool gossips(const struct control *c, const struct wire_hello *hello)
{
    return hello->link == LINK_CONTROL && c->ring && !wire_id_is_zero(&hello->cluster_id) &&
           (hello->candidate || ring_member_of(c->ring, &hello->node_id) >= 0);
}

/* There is nothing to do about it, or the log has said what. */
static bool is_told(const struct control *c, const struct wire_hello *hello, int error)
{
    return err_retryable(error) || is_self(c, hello) ||
           (hello->protocol != WIRE_PEER_PROTOCOL && c->decided &&
            ring_member_of(c->decided, &hello->node_id) >= 0);
}

static enum conn_verdict recv_hello(struct caller *caller, const struct wire_hello *hello)
{
    struct control *c = caller->control;
    bool gossip = gossips(c, hello);
    int error = check_hello(c, hello, &caller->node);

    if (!error && gossip)
        error = check_gossip(c, hello, &caller->node);
    if (!error && (gossip || hello->link == LINK_WORKER))
        error = levels_meet(c, caller->node, hello);
    if (error) {
        if (error == ERR_WRONG_CLUSTER && hello->link == LINK_WORKER)
            form_driver_missed(&c->form, hello); /* they call members, at the address of each */
        log_write(&c->node->log, is_told(c, hello, error) ? LOG_DEBUG : LOG_WARN, "refused a node",
                  "node=%s id=%s error=%s", LOG_SLICE(hello->name), LOG_ID(&hello->node_id),
                  err_name(error));
        send_reply(caller, error);
        conn_finish(&caller->conn);
        return CONN_NEXT;
    }
    caller->greeted = true;
    caller->node_id = hello->node_id;
    if (hello->link == LINK_WORKER) {
        form_driver_confirm(&c->form); /* checked: a member */
        caller->worker_from = hello->worker_from;
        caller->worker_to = hello->worker_to % c->node->n_workers;
        return CONN_MOVE;
    }
    caller->stranger = c->ring && !gossip && ring_member_of(c->ring, &hello->node_id) < 0;
    caller->conn.must_ms =
        loop_now_ms(&c->loop) + (caller->stranger ? CALLER_STRANGER_MS : CALLER_IDLE_MS);
    send_reply(caller, 0);
    if (gossip) {
        caller->gossips = true;
        membership_driver_called(&c->membership, caller, hello);
    }
    return CONN_NEXT;
}

static void on_move(struct conn *conn, struct slice unread)
{
    struct caller *caller = (struct caller *)conn;
    struct control *c = caller->control;
    struct letter *letter = letter_new(LETTER_SOCKET, c->loop.index);
    struct blob *bytes = unread.len ? blob_copy(unread) : NULL;
    int fd = conn_dup(conn);

    conn_close(conn, 0);
    if (!letter || (unread.len && !bytes) || fd < 0) { /* the other side dials again */
        free(letter);
        blob_unref(bytes);
        if (fd >= 0)
            close(fd);
        return;
    }
    letter->u.socket.kind = SOCKET_LINK;
    letter->u.socket.fd = fd;
    letter->u.socket.unread = bytes;
    letter->u.socket.node = caller->node;
    letter->u.socket.worker_from = caller->worker_from;
    loop_post_one(&c->node->workers[caller->worker_to]->loop, letter);
    control_nudge(c, caller->node);
}

/* ---- frames -------------------------------------------------------------------------------- */

static enum conn_verdict on_frame(struct conn *conn, struct slice body)
{
    struct caller *caller = (struct caller *)conn;
    struct wire_peer msg;
    int rc = -ERR_FRAME_TOO_LARGE;

    if (caller->greeted || body.len <= CALLER_HELLO_BYTES) {
        arena_reset(&conn->loop->arena, WIRE_ARENA_BUDGET(body.len));
        rc = wire_peer_unpack(body, &conn->loop->arena, &msg);
    }
    if (rc == 0 && !caller->greeted && msg.type == PEER_HELLO)
        return recv_hello(caller, &msg.u.hello);
    if (rc == -ERR_LEVEL && caller->gossips)
        levels_die(caller->control, 0);
    if (rc < 0 || !caller->greeted) {
        log_warn(conn->loop->log, "somebody who is no node came to the peer address", "error=%s",
                 err_name(rc ? rc : ERR_BAD_REQUEST));
        conn_close(conn, rc);
        return CONN_NEXT;
    }
    if (!caller->stranger)
        conn->must_ms = loop_now_ms(conn->loop) + CALLER_IDLE_MS;
    if (msg.type == PEER_FORM && msg.u.form)
        form_driver_recv(&caller->control->form, caller, msg.u.form);
    if (msg.type == PEER_GOSSIP && caller->gossips)
        conn->must_ms = 0; /* it stays: that it breaks is news */
    if (caller->gossips)
        membership_driver_recv(&caller->control->membership, conn, caller->node, &msg);
    else if (msg.type == PEER_RING_ASK) /* one that was a member, perhaps, and has not heard */
        membership_driver_recv(&caller->control->membership, conn, DIRECTORY_NONE, &msg);
    if (caller->stranger && msg.type != PEER_GOSSIP) /* which is from before it knew */
        conn_finish(conn);                           /* it has its answer */
    return CONN_NEXT;
}

static void on_broken(struct conn *c, int error, uint64_t limit, uint64_t actual)
{
    log_warn(c->loop->log, "closed a link", "error=%s", err_name(error));
}

static void on_closed(struct conn *c)
{
    struct caller *caller = (struct caller *)c;

    if (caller->gossips)
        membership_driver_caller_gone(&caller->control->membership, caller);
    free(caller);
}

static const struct conn_handler handler = {.on_frame = on_frame,
                                            .on_move = on_move,
                                            .on_broken = on_broken,
                                            .on_closed = on_closed,
                                            .pauses = true,
                                            .peer = true};

/* Told once a second at most: whoever fills the port does not fill the disk. */
static void tell_refused(struct control *c)
{
    uint64_t now_ms = loop_now_ms(&c->loop);

    c->n_refused++;
    if (c->refused_told_ms && now_ms - c->refused_told_ms < 1000)
        return;
    c->refused_told_ms = now_ms;
    log_warn(&c->node->log, "too many connections at the peer address", "limit=%u refused=%" PRIu64,
             CALLERS_MAX, c->n_refused);
}

/* They stand in the order in which they came. */
static bool make_room(struct control *c)
{
    for (struct list *at = c->loop.conns.next; at != &c->loop.conns; at = at->next) {
        struct conn *conn = list_entry(at, struct conn, all);

        if (conn->handler == &handler && conn->state == CONN_OPEN &&
            !((struct caller *)conn)->greeted) {
            conn_close(conn, -ERR_SLOW);
            return true;
        }
    }
    return false;
}

void caller_accept(void *control, int fd)
{
    struct control *c = control;
    bool full = c->loop.n_conns >= CALLERS_MAX;
    struct caller *caller = NULL;

    if (full)
        tell_refused(c);
    if (!full || make_room(c))
        caller = calloc(1, sizeof(*caller));
    if (!caller) {
        close(fd);
        return;
    }
    caller->control = c;
    if (conn_open(&caller->conn, &c->loop, &handler, fd, (struct slice){0}) < 0) {
        free(caller);
        return;
    }
    caller->conn.must_ms = loop_now_ms(&c->loop) + CALLER_HELLO_MS;
}
