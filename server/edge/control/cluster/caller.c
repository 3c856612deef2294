/* caller: a connection that another node has made to our peer address.
 *
 * Its first frame must be a hello. server/core/membership/join_rules.c accepts or refuses the hello
 * and gives the sender a role; this file adds the checks that need the directory of nodes, and
 * keeps the sender to its role. With TLS the sender's certificate must prove the hello first.
 *
 * With CALLERS_MAX connections open, the oldest one that has sent no hello makes room for a new
 * one. If all have sent a hello, the new one is closed unread. Both cases are logged.
 */
#include "server/edge/control/cluster/caller.h"
#include "proto/base/err.h"
#include "server/core/ring/ring.h"
#include "server/edge/control/cluster/cluster.h"
#include "server/edge/control/cluster/levels.h"
#include "server/edge/worker/worker_loop.h"
#include <assert.h>
#include <inttypes.h>
#include <stdlib.h>
#include <unistd.h>

/*   NEW --hello--+--> WORKER     the socket moves to the wanted worker, which replies
 *    |           +--> GOSSIP     stays open for good once it has carried gossip
 *    |           +--> FORMING    closed after CALLER_IDLE_MS of silence
 *    |           +--> STRANGER   closed after one question, or after CALLER_STRANGER_MS
 *    +-- refused: HELLO_REPLY with the error, then closed
 *
 * A caller leaves NEW once, and never changes its state again. */
static void move(struct caller *caller, enum join_rules_role role)
{
    static const enum caller_state state_of[] = {[JOIN_RULES_WORKER] = CALLER_WORKER,
                                                 [JOIN_RULES_GOSSIP] = CALLER_GOSSIP,
                                                 [JOIN_RULES_FORMING] = CALLER_FORMING,
                                                 [JOIN_RULES_STRANGER] = CALLER_STRANGER};

    assert(caller->state == CALLER_NEW && state_of[role] != CALLER_NEW);
    caller->state = state_of[role];
}

static void send_reply(struct caller *caller, int error)
{
    cluster_say_hello(caller->cluster, &caller->conn, caller->node, PEER_HELLO_REPLY, error);
}

/* Once for each connection. */
static void tell_refused(struct caller *caller, const char *why)
{
    struct node *n = caller->cluster->node;
    char from[ADDRESS_TEXT_BYTES];

    if (caller->told_refused)
        return;
    caller->told_refused = true;
    link_guard_audit(n, &caller->conn, why, from);
    if (link_guard_is_due(&caller->cluster->guard, loop_now_ms(caller->conn.loop), why))
        log_warn(&n->log, "refused a link at the peer address", "from=%s why=%s", from,
                 LOG_SENTENCE(why));
}

/* ---- the hello ----------------------------------------------------------------------------- */

static bool has_room_for_candidate(const struct cluster *c)
{
    uint32_t n_handles = directory_n(c->node->directory);
    enum join_rules_room room = join_rules_room(control_links_n_outside(&c->links), n_handles);

    if (room == JOIN_RULES_NO_HANDLE)
        log_warn(&c->node->log,
                 "too many nodes have come and gone: restart this node so that more nodes can join",
                 "nodes=%u", n_handles);
    return room == JOIN_RULES_HAS_ROOM;
}

/* The handle of a member or a candidate; DIRECTORY_NONE if there is no room for it. */
static uint32_t handle_of(const struct cluster *c, const struct wire_id *id,
                          enum join_rules_role role)
{
    struct directory *d = c->node->directory;
    int member = ring_member_of(c->ring, id);

    if (role == JOIN_RULES_WORKER)
        return ring_member_node(c->ring, (uint32_t)member);
    if (member < 0 && directory_find(d, id) == DIRECTORY_NONE && !has_room_for_candidate(c))
        return DIRECTORY_NONE;
    return directory_intern(d, id);
}

/* 0 or a positive error. Sets *ret_role, and caller->node for a member or a candidate. */
static int check_hello(struct caller *caller, const struct wire_hello *hello,
                       enum join_rules_role *ret_role)
{
    struct cluster *c = caller->cluster;
    struct join_rules_self self = cluster_identity(c);
    struct join_rules_verdict verdict = join_rules_check_hello(&self, hello);

    if (hello->protocol != WIRE_PEER_PROTOCOL)
        levels_foreign(c, hello);
    if (verdict.outdated)
        cluster_die_outdated(c);
    if (verdict.error)
        return verdict.error;
    *ret_role = verdict.role;
    if (verdict.role != JOIN_RULES_WORKER && verdict.role != JOIN_RULES_GOSSIP)
        return 0;
    caller->node = handle_of(c, &hello->node_id, verdict.role);
    if (caller->node == DIRECTORY_NONE)
        return ERR_OVERLOADED;
    if (disk_rollback_driver_is_copy(c, hello) ||
        directory_check_boot(c->node->directory, caller->node, hello) < 0)
        return ERR_STALE_BOOT;
    if (verdict.role == JOIN_RULES_WORKER && disk_rollback_is_asking(&c->node->directory->rollback))
        return ERR_NOT_READY;
    return levels_meet(c, caller->node, hello);
}

/* The operator can do nothing about this refusal, or levels_foreign has logged it. */
static bool needs_no_warning(const struct cluster *c, const struct wire_hello *hello, int error)
{
    struct join_rules_self self = cluster_identity(c);

    return err_retryable(error) || join_rules_is_self(&self, hello) ||
           (hello->protocol != WIRE_PEER_PROTOCOL && c->decided &&
            ring_member_of(c->decided, &hello->node_id) >= 0);
}

/* False: the caller has been refused. */
static bool is_proven(struct caller *caller, const struct wire_peer *msg)
{
    char why[TLS_WHY_BYTES];
    int error = cluster_check_proof(caller->cluster, &caller->conn, msg, why);

    if (!error)
        return true;
    tell_refused(caller, why);
    send_reply(caller, error);
    conn_finish(&caller->conn);
    return false;
}

static enum conn_verdict recv_hello(struct caller *caller, const struct wire_hello *hello)
{
    struct cluster *c = caller->cluster;
    enum join_rules_role role = JOIN_RULES_STRANGER;
    int error = check_hello(caller, hello, &role);

    if (error) {
        if (error == ERR_WRONG_CLUSTER && hello->link == LINK_WORKER)
            form_driver_missed(&c->form, hello); /* a worker dials only members */
        log_write(&c->node->log, needs_no_warning(c, hello, error) ? LOG_DEBUG : LOG_WARN,
                  "refused a node", "node=%s id=%s error=%s", LOG_SLICE(hello->name),
                  LOG_ID(&hello->node_id), err_name(error));
        send_reply(caller, error);
        conn_finish(&caller->conn);
        return CONN_NEXT;
    }
    move(caller, role);
    caller->node_id = hello->node_id;
    caller->boot = hello->boot;
    if (role == JOIN_RULES_WORKER) {
        form_driver_confirm(&c->form); /* the sender is a member */
        caller->worker_from = hello->worker_from;
        caller->worker_to = hello->worker_to % c->node->n_workers;
        return CONN_MOVE;
    }
    caller->conn.must_ms = loop_now_ms(c->loop) +
                           (caller->state == CALLER_STRANGER ? CALLER_STRANGER_MS : CALLER_IDLE_MS);
    send_reply(caller, 0);
    if (role == JOIN_RULES_GOSSIP)
        control_links_accepted(&c->links, &caller->conn, caller->node, hello);
    return CONN_NEXT;
}

static void on_move(struct conn *conn, struct slice unread)
{
    struct caller *caller = (struct caller *)conn;
    struct cluster *c = caller->cluster;
    struct letter *letter = conn_move_out(conn, unread);

    if (!letter) { /* the other side dials again */
        conn_close(conn, -ERR_NO_MEMORY);
        return;
    }
    letter->u.socket.kind = SOCKET_LINK;
    letter->u.socket.node = caller->node;
    letter->u.socket.worker_from = caller->worker_from;
    loop_post_one(&c->node->workers[caller->worker_to]->loop, letter);
    cluster_nudge(c, caller->node);
}

/* ---- frames -------------------------------------------------------------------------------- */

static enum conn_verdict on_frame(struct conn *conn, struct slice body)
{
    struct caller *caller = (struct caller *)conn;
    struct wire_peer msg;
    int rc = -ERR_FRAME_TOO_LARGE;

    if (caller->state != CALLER_NEW || body.len <= CALLER_HELLO_BYTES) {
        arena_reset(&conn->loop->arena, WIRE_ARENA_BUDGET_ANY(body.len));
        rc = wire_peer_unpack(body, &conn->loop->arena, &msg);
    }
    if (rc == 0 && caller->state == CALLER_NEW && msg.type == PEER_HELLO)
        return is_proven(caller, &msg) ? recv_hello(caller, &msg.u.hello) : CONN_NEXT;
    if (rc == -ERR_LEVEL && caller->state == CALLER_GOSSIP)
        levels_die(caller->cluster, 0);
    if (rc < 0 || caller->state == CALLER_NEW) {
        log_warn(conn->loop->log, "a connection to the peer address did not come from a node",
                 "error=%s", err_name(rc ? rc : ERR_BAD_REQUEST));
        conn_close(conn, rc);
        return CONN_NEXT;
    }
    if (caller->state != CALLER_STRANGER)
        conn->must_ms = loop_now_ms(conn->loop) + CALLER_IDLE_MS;
    if (msg.type == PEER_FORM && msg.u.form)
        form_driver_recv(&caller->cluster->form, caller, msg.u.form);
    if (msg.type == PEER_GOSSIP && caller->state == CALLER_GOSSIP) {
        conn->must_ms = 0; /* no idle time-out: a break must mean that the node is gone */
        control_links_heard(&caller->cluster->links, conn, caller->node, caller->boot);
    }
    if (caller->state == CALLER_GOSSIP)
        caller->cluster->links.hooks->on_message(caller->cluster, conn, caller->node, &msg);
    else if (msg.type == PEER_RING_ASK) /* perhaps a removed member that does not know yet */
        membership_driver_recv_ring_ask(&caller->cluster->membership, conn, DIRECTORY_NONE,
                                        &caller->node_id, &msg);
    if (caller->state == CALLER_STRANGER && msg.type != PEER_GOSSIP)
        conn_finish(conn); /* it has its answer; gossip is no question */
    return CONN_NEXT;
}

static void on_broken(struct conn *c, int error, uint64_t limit, uint64_t actual)
{
    struct caller *caller = (struct caller *)c;

    if (error != ERR_TLS && error != -ERR_TLS) {
        log_warn(c->loop->log, "closed a link", "error=%s", err_name(error));
        return;
    }
    tell_refused(caller, conn_why(c));
    if (caller->state == CALLER_NEW)
        send_reply(caller, ERR_TLS);
}

static void on_closed(struct conn *c)
{
    struct caller *caller = (struct caller *)c;

    if (c->error == -ERR_TLS)
        tell_refused(caller, conn_why(c));
    if (caller->state == CALLER_GOSSIP)
        control_links_closed(&caller->cluster->links, c, caller->node);
    free(caller);
}

static const struct conn_handler handler = {.on_frame = on_frame,
                                            .on_move = on_move,
                                            .on_broken = on_broken,
                                            .on_closed = on_closed,
                                            .pauses = true,
                                            .peer = true};

/* At most one line a second, so that a flood of connections does not fill the disk. */
static void log_too_many(struct cluster *c)
{
    uint64_t now_ms = loop_now_ms(c->loop);

    c->n_refused++;
    if (c->refused_told_ms && now_ms - c->refused_told_ms < 1000)
        return;
    c->refused_told_ms = now_ms;
    log_warn(&c->node->log, "too many connections at the peer address", "limit=%u refused=%" PRIu64,
             CALLERS_MAX, c->n_refused);
}

/* Closes the oldest caller without a hello. The loop's list is in order of arrival. */
static bool make_room(struct cluster *c)
{
    for (struct list *at = c->loop->conns.next; at != &c->loop->conns; at = at->next) {
        struct conn *conn = list_entry(at, struct conn, all);

        if (conn->handler == &handler && conn->state == CONN_OPEN &&
            ((struct caller *)conn)->state == CALLER_NEW) {
            conn_close(conn, -ERR_SLOW);
            return true;
        }
    }
    return false;
}

void caller_accept(void *cluster, int fd)
{
    struct cluster *c = cluster;
    bool full = c->loop->n_conns >= CALLERS_MAX;
    struct conn_policy policy = link_guard_policy(c->node);
    struct caller *caller = NULL;

    if (full)
        log_too_many(c);
    if (!full || make_room(c))
        caller = calloc(1, sizeof(*caller));
    if (!caller) {
        close(fd);
        return;
    }
    caller->cluster = c;
    if (conn_accept(&caller->conn, c->loop, &handler, fd, &policy) < 0) {
        free(caller);
        return;
    }
    caller->conn.must_ms = loop_now_ms(c->loop) + CALLER_HELLO_MS;
}
