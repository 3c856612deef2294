/* membership_driver: ears and hands of server/core/membership, on the control thread.
 *
 * Messages go over control links. A node dials another when it has something to say and there is no
 * link between the two, in whichever direction; what it has to say waits meanwhile, within bounds.
 * Links stay: that one breaks is news (the process is gone), and at once. Each side may have
 * dialled, then there are two, and either serves.
 *
 *   nothing --say--> looking up --> dialling --hello, reply--> up
 *      ^                 |             |                        |
 *      +-- back-off -----+-------------+------ closed ----------+
 *
 * Addresses are those that a node says of itself, else those of the ring.
 *
 * What comes of it: the log says who is suspect, down, back; workers are told whom not to ask. A
 * node that is behind is brought the ring (membership_ring.c): asked for here, told here, and
 * handed to ring_keeper.c.
 */
#include "server/edge/control/membership_driver.h"

#include <inttypes.h>
#include <stdlib.h>

#include "proto/err.h"
#include "proto/level.h"
#include "server/core/membership/verdict.h"
#include "server/core/value/ring.h"
#include "server/edge/control/control.h"
#include "server/edge/control/levels.h"
#include "server/edge/loop/lookup.h"
#include "server/edge/worker/worker_loop.h"

struct gossip_link {
    struct conn conn; /* first */
    struct membership_driver *gossip;
    struct gossip_peer *peer;
    bool up;
    bool usurped; /* another cluster answers */
};

struct gossip_peer {
    uint32_t node;
    struct wire_id id;
    char name[LIMIT_NAME_BYTES + 1];
    struct address ring_address;
    struct address found_address; /* has answered there; host "": nowhere else */
    enum wire_member_state state; /* as told last */
    struct gossip_link *dialled;  /* dialling or up; NULL: none */
    struct caller *called;
    bool looking_up;
    int refused;  /* our last hello; 0: not */
    bool usurped; /* as of the last link that we made */
    unsigned attempt;
    struct backoff backoff;
    uint64_t boot;          /* of whoever said hello last, on a link of either side */
    uint64_t refused_epoch; /* of a ring that whoever is in its place now has told */
    struct buf waiting;     /* packed */
};

static void feed(struct membership_driver *g, struct membership_event *event);

/* ---- links --------------------------------------------------------------------------------- */

static uint64_t now_ms(const struct membership_driver *g)
{
    return loop_now_ms(&g->control->loop);
}

static void wait_again(struct membership_driver *g, struct gossip_peer *p)
{
    backoff_failed(&p->backoff, now_ms(g), &g->control->loop.prng, GOSSIP_BACKOFF_MIN_MS,
                   GOSSIP_BACKOFF_MAX_MS);
    buf_deinit(&p->waiting);
    buf_init(&p->waiting);
}

static void tell_link_down(struct membership_driver *g, const struct gossip_peer *p)
{
    struct membership_event event = {.type = MEMBERSHIP_LINK_DOWN, .u.link.node = p->node};

    if (!p->called && !p->dialled)
        feed(g, &event);
}

static void tell_link_up(struct membership_driver *g, struct gossip_peer *p,
                         const struct wire_hello *hello)
{
    struct membership_event event = {
        .type = MEMBERSHIP_LINK_UP,
        .u.link = {
            .node = p->node, .id = p->id, .boot = hello->boot, .ring_epoch = hello->ring_epoch}};

    if (!p->name[0]) /* for the log; the profile may come later */
        snprintf(p->name, sizeof(p->name), "%.*s", (int)hello->name.len,
                 (const char *)hello->name.data);
    feed(g, &event);
}

static void on_open(struct conn *conn)
{
    control_say_hello(((struct gossip_link *)conn)->gossip->control, conn, PEER_HELLO, 0);
}

/* The answering node must be the one that was meant, of our cluster, and no older process. */
static int check_reply(struct membership_driver *g, const struct gossip_peer *p,
                       const struct wire_peer *msg)
{
    const struct wire_hello *hello = &msg->u.hello;
    struct node *n = g->control->node;
    int error = belonging_check_control_reply(&n->disk.cluster_id, &p->id, msg);

    if (hello->protocol != WIRE_PEER_PROTOCOL)
        levels_foreign(g->control, hello);
    if (error)
        return -error;
    if (directory_check_boot(n->directory, p->node, hello->boot, hello->start) < 0)
        return -ERR_STALE_BOOT;
    if (msg->error == ERR_LEVEL && hello->ring_level > level_max())
        levels_die(g->control, hello->ring_level);
    error = levels_meet(g->control, p->node, hello);
    return -(error ? error : msg->error);
}

/* Once for each reason: it is asked again and again. */
static void tell_refused(const struct membership_driver *g, struct gossip_peer *p, int error)
{
    if (error && error != p->refused)
        log_write(&g->control->node->log, err_retryable(error) ? LOG_INFO : LOG_WARN,
                  "a node does not talk to this one", "node=%s id=%s why=%s", LOG_STR(p->name),
                  LOG_ID(&p->id), err_name(error));
    p->refused = error;
}

/* Another node has the place of the one that was meant, and knows of rings that we do not. */
static bool has_successor(const struct gossip_link *link, const struct wire_peer *msg)
{
    struct belonging_self self = control_identity(link->gossip->control);

    return !msg->error && msg->u.hello.ring_epoch > link->peer->refused_epoch &&
           belonging_is_outrun(&self, &msg->u.hello);
}

/* A process that was started earlier has gone, or is a copy of that node's directory which still
 * runs: it must dial anew to hear that it is outdated. */
static void leave_earlier_start(struct gossip_peer *p, uint64_t boot)
{
    if (boot > p->boot && p->boot > 0) {
        if (p->called)
            conn_close(&p->called->conn, -ERR_STALE_BOOT);
        if (p->dialled && p->dialled->up)
            conn_close(&p->dialled->conn, -ERR_STALE_BOOT);
    }
    p->boot = boot;
}

static void recv_hello_reply(struct gossip_link *link, const struct wire_peer *msg)
{
    struct gossip_peer *p = link->peer;
    struct buf *out = conn_out(&link->conn);
    struct belonging_self self = control_identity(link->gossip->control);
    int r = check_reply(link->gossip, p, msg);

    link->usurped = belonging_is_other_cluster(&self.cluster_id, &msg->u.hello.cluster_id);
    if (belonging_is_outdated(&self, msg))
        control_die_outdated(link->gossip->control);
    tell_refused(link->gossip, p, -r);
    if (r < 0 && has_successor(link, msg)) {
        control_ask_ring(link->gossip->control, &link->conn);
        return;
    }
    if (r < 0 || !out) {
        conn_close(&link->conn, r);
        return;
    }
    leave_earlier_start(p, msg->u.hello.boot);
    link->up = true;
    link->conn.must_ms = 0;
    p->backoff.ms = 0;
    if (p->waiting.len && buf_append_slice(out, buf_slice(&p->waiting)) == 0)
        conn_sent(&link->conn);
    buf_deinit(&p->waiting);
    buf_init(&p->waiting);
    tell_link_up(link->gossip, p, &msg->u.hello);
}

static void recv_successors_ring(struct gossip_link *link, const struct wire_ring *ring)
{
    struct control *c = link->gossip->control;

    if (ring)
        levels_check_ring(c, ring);
    if (ring && !ring_keeper_hear(&c->keeper, c, ring))
        link->peer->refused_epoch = ring->epoch;
    conn_close(&link->conn, 0);
}

static enum conn_verdict on_frame(struct conn *conn, struct slice body)
{
    struct gossip_link *link = (struct gossip_link *)conn;
    struct wire_peer msg;
    int r;

    arena_reset(&conn->loop->arena, WIRE_ARENA_BUDGET(body.len));
    r = wire_peer_unpack(body, &conn->loop->arena, &msg);
    if (r == -ERR_LEVEL)
        levels_die(link->gossip->control, 0);
    if (r < 0)
        conn_close(conn, r);
    else if (!link->up && msg.type == PEER_HELLO_REPLY)
        recv_hello_reply(link, &msg);
    else if (!link->up && msg.type == PEER_RING_REPLY)
        recv_successors_ring(link, msg.u.ring_reply);
    else if (link->up)
        membership_driver_recv(link->gossip, conn, link->peer->node, &msg);
    return CONN_NEXT;
}

static void on_broken(struct conn *c, int error, uint64_t limit, uint64_t actual)
{
    log_debug(c->loop->log, "closed a control link", "error=%s", err_name(error));
}

static void on_closed(struct conn *conn)
{
    struct gossip_link *link = (struct gossip_link *)conn;
    struct gossip_peer *p = link->peer;
    struct membership_driver *g = link->gossip;

    p->usurped = link->usurped;
    free(link);
    if (g->stopped)
        return;
    p->dialled = NULL;
    wait_again(g, p);
    tell_link_down(g, p);
}

static const struct conn_handler handler = {.on_open = on_open,
                                            .on_frame = on_frame,
                                            .on_broken = on_broken,
                                            .on_closed = on_closed,
                                            .peer = true,
                                            .trusted = true};

/* ---- dialling ------------------------------------------------------------------------------ */

static void on_looked_up(void *ctx, uint32_t node, uint32_t unused, const struct sockaddr *to)
{
    struct membership_driver *g = ctx;
    struct gossip_peer *p = g->peers[node];
    struct gossip_link *link;

    if (g->stopped || !p->looking_up)
        return;
    p->looking_up = false;
    link = to ? calloc(1, sizeof(*link)) : NULL;
    if (!link) {
        wait_again(g, p);
        return;
    }
    link->gossip = g;
    link->peer = p;
    p->dialled = link;
    if (conn_dial(&link->conn, &g->control->loop, &handler, to, now_ms(g) + GOSSIP_HELLO_MS) == 0)
        return;
    p->dialled = NULL;
    free(link);
    wait_again(g, p);
}

/* Where it says it is. Who has not said so may be where it was, or where it was found. */
static void look_where(struct membership_driver *g, struct gossip_peer *p, struct address *ret)
{
    if (directory_address(g->control->node->directory, p->node, ret))
        return;
    *ret = p->found_address.host[0] && p->attempt % 2 == 0 ? p->found_address : p->ring_address;
}

static void dial(struct membership_driver *g, struct gossip_peer *p)
{
    struct address address;

    if (p->dialled || p->looking_up || now_ms(g) < p->backoff.retry_ms)
        return;
    look_where(g, p, &address);
    p->looking_up = true;
    if (!address.host[0] || lookup_start(&g->control->loop.uv, &address, p->attempt++, on_looked_up,
                                         g, p->node, 0) < 0) {
        p->looking_up = false;
        wait_again(g, p);
    }
}

/* ---- what membership wants ----------------------------------------------------------------- */

static struct gossip_peer *peer_of(struct membership_driver *g, uint32_t node,
                                   const struct wire_id *id)
{
    struct gossip_peer *p = g->peers[node];

    if (p || node == 0)
        return p;
    p = calloc(1, sizeof(*p));
    if (!p)
        return NULL;
    p->node = node;
    p->id = *id;
    buf_init(&p->waiting);
    g->peers[node] = p;
    return p;
}

static void say_to(struct conn *conn, const struct wire_peer *msg)
{
    struct buf *out = conn_unsent(conn) < GOSSIP_UNSENT_BYTES_MAX ? conn_out(conn) : NULL;

    if (out && wire_peer_pack(msg, out) == 0)
        conn_sent(conn);
}

static void say(struct membership_driver *g, uint32_t node, struct wire_peer *msg)
{
    struct gossip_peer *p = g->peers[node];
    struct conn *conn;

    if (!p)
        return;
    msg->ring_epoch = ring_epoch(g->control->ring);
    conn = p->dialled && p->dialled->up ? &p->dialled->conn : p->called ? &p->called->conn : NULL;
    if (conn) {
        say_to(conn, msg);
        return;
    }
    if (p->waiting.len < GOSSIP_WAITING_BYTES_MAX)
        (void)wire_peer_pack(msg, &p->waiting);
    dial(g, p);
}

static void say_gossip(struct membership_driver *g, uint32_t node, const struct wire_gossip *gossip)
{
    struct wire_peer msg = {.type = PEER_GOSSIP, .u.gossip = gossip};

    say(g, node, &msg);
}

void membership_driver_send(struct membership_driver *g, const struct wire_id *to,
                            const struct wire_peer *msg)
{
    uint32_t node = directory_find(g->control->node->directory, to);
    struct wire_peer out = *msg;

    if (node < LIMIT_NODES_MAX && !g->stopped)
        say(g, node, &out);
}

/* To every member that is up. */
static void say_to_members(struct membership_driver *g, const struct wire_peer *msg)
{
    for (uint32_t node = 1; node < LIMIT_NODES_MAX && !g->stopped; node++) {
        const struct gossip_peer *p = g->peers[node];
        struct wire_peer out = *msg;

        if (p && verdict_is_up(p->state) && ring_member_of(g->control->ring, &p->id) >= 0)
            say(g, node, &out);
    }
}

/* Whole, to every member. */
static void push_whole(struct membership_driver *g, struct slice ring)
{
    struct wire_ring wire;
    struct wire_peer msg = {.type = PEER_RING_REPLY, .u.ring_reply = &wire};
    struct arena arena;

    arena_init(&arena, WIRE_ARENA_BUDGET_RING);
    if (wire_ring_unpack(ring, &arena, &wire) == 0)
        say_to_members(g, &msg);
    arena_deinit(&arena);
}

void membership_driver_push_ring(struct membership_driver *g, uint64_t epoch, struct slice ring)
{
    const struct shelved_ring *from = ring_shelf_find(&g->control->shelf, epoch - 1);
    size_t each_max = GOSSIP_PUSH_BYTES_MAX / ring_wire(g->control->ring)->n_members;
    struct wire_peer msg = {.type = PEER_RING_PATCH};
    struct buf patch;

    buf_init(&patch);
    if (!from || ring_shelf_diff(from, ring, &patch, &msg.u.ring_patch) < 0) {
        if (ring.len <= each_max)
            push_whole(g, ring);
    } else if (patch.len <= each_max) {
        say_to_members(g, &msg);
    }
    buf_deinit(&patch);
}

void membership_driver_tell_epoch(struct membership_driver *g)
{
    static const struct wire_gossip nothing = {.kind = GOSSIP_RUMOURS};
    struct wire_peer msg = {.type = PEER_GOSSIP, .u.gossip = &nothing};

    say_to_members(g, &msg); /* the epoch is in every message */
}

/* The ring of that very epoch, if it is on the shelf. */
static const struct shelved_ring *shelved(const struct membership_driver *g, uint64_t epoch)
{
    const struct shelved_ring *ring = ring_shelf_find(&g->control->shelf, epoch);

    return ring && ring->epoch == epoch ? ring : NULL;
}

static void ask_for_ring(struct membership_driver *g, uint32_t node)
{
    const struct shelved_ring *ours = shelved(g, ring_epoch(g->control->decided));
    struct wire_peer msg = {.type = PEER_RING_ASK,
                            .u.ring_ask_hash = ours && !g->patch_failed ? ours->hash : 0};

    say(g, node, &msg);
}

/* What has changed since the ring that the asker has. False: we do not know that one. */
static bool tell_patch(struct membership_driver *g)
{
    const struct shelved_ring *from = shelved(g, g->asker_epoch);
    const struct shelved_ring *to = shelved(g, ring_epoch(g->control->decided));
    struct wire_peer msg = {.type = PEER_RING_PATCH, .ring_epoch = to ? to->epoch : 0};
    struct buf patch;
    int r;

    if (!from || !to || from->hash != g->asker_hash)
        return false;
    buf_init(&patch);
    r = ring_shelf_diff(from, buf_slice(&to->bytes), &patch, &msg.u.ring_patch);
    if (r == 0)
        say_to(g->asker, &msg);
    buf_deinit(&patch);
    return r == 0;
}

static void tell_ring(struct membership_driver *g, int error)
{
    struct wire_peer msg = {.type = PEER_RING_REPLY,
                            .ring_epoch = ring_epoch(g->control->decided),
                            .error = error,
                            .u.ring_reply = error ? NULL : ring_wire(g->control->decided)};

    if (error || !tell_patch(g))
        say_to(g->asker, &msg);
}

static void take_ring(struct membership_driver *g, uint32_t node)
{
    struct control *c = g->control;

    log_write(&c->node->log, g->told->n_steps ? LOG_DEBUG : LOG_INFO, "a member has a newer ring",
              "node=%s epoch=%" PRIu64 " ours=%" PRIu64, LOG_STR(g->peers[node]->name),
              g->told->epoch, ring_epoch(c->ring));
    g->ring_lost = ring_keeper_take(&c->keeper, c, g->told) < 0;
}

static void log_refused(struct membership_driver *g, uint32_t node, const char *why)
{
    log_error(&g->control->node->log, "the ring that a member has is not taken",
              "node=%s epoch=%" PRIu64 " ours=%" PRIu64 " why=%s", LOG_STR(g->peers[node]->name),
              g->told->epoch, ring_epoch(g->control->ring), LOG_STR(why));
    ring_keeper_refused(g->control, g->told->epoch);
}

static const char *const state_text[] = {"not heard of yet", "member is there",
                                         "member is suspected to be down", "member is down",
                                         "member has stopped"};
static const char *const outside_text[] = {"not heard of yet", "candidate is there",
                                           "candidate is suspected to be down", "candidate is down",
                                           "candidate has stopped"};

static void tell_workers(struct membership_driver *g, uint32_t node, enum wire_member_state state)
{
    struct event event = {.type = EVENT_NODE_SEEN, .u.node_seen = {.node = node, .state = state}};

    (void)control_feed_all(g->control, &event); /* else they find out by their links */
}

/* Where it says it is now: for whoever dials it, workers too. */
static void take_address(struct membership_driver *g, uint32_t node, struct slice said)
{
    struct address address;

    if (address_parse(said, 0, &address) == 0)
        directory_set_address(g->control->node->directory, node, &address);
}

static void look_at(struct membership_driver *g, uint32_t node)
{
    struct membership_view view;
    struct gossip_peer *p;

    if (!membership_view(g->core, node, &view))
        return;
    p = peer_of(g, node, &view.id);
    if (!p)
        return;
    if (view.profile) {
        snprintf(p->name, sizeof(p->name), "%.*s", (int)view.profile->member.name.len,
                 (const char *)view.profile->member.name.data);
        take_address(g, node, view.profile->member.peer_address);
    }
    bool member = ring_member_of(g->control->ring, &p->id) >= 0;
    if (p->state == view.state || (!member && !p->name[0])) /* its name comes with its profile */
        return;
    p->state = view.state;
    rebalancer_driver_seen(&g->control->rebalancer, node, &view);
    log_write(&g->control->node->log, member && view.state == MEMBER_DOWN ? LOG_WARN : LOG_INFO,
              member ? state_text[view.state] : outside_text[view.state],
              "node=%s id=%s boot=%" PRIu64, LOG_STR(p->name), LOG_ID(&p->id), view.boot);
    tell_workers(g, node, view.state);
}

static void tell_clock(struct membership_driver *g, const struct membership_effect *e)
{
    struct control *c = g->control;
    bool off = !e->clock.right || e->clock.behind_ms > 0;
    struct event event = {.type = EVENT_CLOCK,
                          .u.clock = {.right = e->clock.right,
                                      .offset_ms = e->clock.offset_ms,
                                      .behind_ms = e->clock.behind_ms}};

    if (!e->clock.right)
        log_error(&c->node->log,
                  "this node's clock is ahead: it stamps no writes until it is right",
                  "wall_ms=%" PRIu64, loop_wall_ms(&c->loop));
    else if (off)
        log_error(&c->node->log, "this node's clock is behind", "by_ms=%" PRIu64,
                  e->clock.behind_ms);
    else if (g->clock_off)
        log_info(&c->node->log, "this node's clock is right again", "wall_ms=%" PRIu64,
                 loop_wall_ms(&c->loop));
    g->clock_off = off;
    if (!control_feed_all(c, &event)) /* they would wait for it for ever */
        control_die(c, "out of memory.");
}

static void carry_out(struct membership_driver *g)
{
    for (uint32_t i = 0; i < g->effects.n; i++) {
        const struct membership_effect *e = &g->effects.list[i];

        switch (e->type) {
        case MEMBERSHIP_SEND:
            say_gossip(g, e->node, &e->gossip);
            break;
        case MEMBERSHIP_CHANGED:
            look_at(g, e->node);
            break;
        case MEMBERSHIP_CLOCK:
            tell_clock(g, e);
            break;
        case MEMBERSHIP_RING_ASK:
            ask_for_ring(g, e->node);
            break;
        case MEMBERSHIP_RING_TELL:
            tell_ring(g, e->error);
            break;
        case MEMBERSHIP_RING_TAKE:
            take_ring(g, e->node);
            break;
        case MEMBERSHIP_RING_REFUSED:
            log_refused(g, e->node, e->why);
            break;
        case MEMBERSHIP_OUTDATED:
            log_warn(&g->control->node->log, "this node has been started later elsewhere",
                     "boot=%" PRIu64 " ours=%" PRIu64, e->boot, g->control->node->disk.boot);
            control_die_outdated(g->control);
        }
    }
}

static void on_membership_timer(uv_timer_t *timer)
{
    struct membership_event event = {.type = MEMBERSHIP_TICK};
    struct membership_driver *g = timer->data;

    feed(g, &event);
    rebalancer_driver_look(&g->control->rebalancer); /* which rings members serve */
    admin_look(&g->control->admin, g->control);
}

static void feed(struct membership_driver *g, struct membership_event *event)
{
    int r;

    if (!g->core || g->stopped)
        return;
    event->now_ms = now_ms(g);
    event->wall_ms = loop_wall_ms(&g->control->loop);
    do {
        r = membership_step(g->core, event, &g->effects);
        carry_out(g);
        event->type = MEMBERSHIP_MORE;
    } while (r == STEP_MORE);
    if (g->ring_lost) {
        membership_driver_ring_lost(g);
        return;
    }
    loop_set_timer(&g->timer, on_membership_timer, membership_deadline_ms(g->core));
}

/* ---- links of others ----------------------------------------------------------------------- */

void membership_driver_called(struct membership_driver *g, struct caller *caller,
                              const struct wire_hello *hello)
{
    struct gossip_peer *p =
        g->core && !g->stopped ? peer_of(g, caller->node, &caller->node_id) : NULL;

    if (!p)
        return;
    leave_earlier_start(p, hello->boot);
    p->called = caller; /* the last one */
    p->backoff = (struct backoff){0};
    tell_link_up(g, p, hello);
}

static void recv_gossip(struct membership_driver *g, uint32_t node, const struct wire_peer *msg)
{
    struct membership_event event = {
        .type = MEMBERSHIP_MESSAGE,
        .u.message = {.node = node, .gossip = msg->u.gossip, .ring_epoch = msg->ring_epoch}};

    feed(g, &event);
}

static void recv_ring_ask(struct membership_driver *g, struct conn *conn, uint32_t node,
                          const struct wire_peer *msg)
{
    struct membership_event event = {.type = MEMBERSHIP_RING_ASKED,
                                     .u.asked = {.node = node, .ring_epoch = msg->ring_epoch}};

    g->asker = conn;
    g->asker_epoch = msg->ring_epoch;
    g->asker_hash = msg->u.ring_ask_hash;
    feed(g, &event);
    g->asker = NULL;
}

/* NULL: it could not be told. */
static void recv_ring(struct membership_driver *g, uint32_t node, const struct wire_ring *ring)
{
    struct membership_event event = {.type = MEMBERSHIP_RING_REPLY,
                                     .u.reply = {.node = node, .ring = ring}};

    if (ring)
        levels_check_ring(g->control, ring);
    g->patch_failed = false;
    g->n_rings += ring != NULL;
    g->told = ring;
    feed(g, &event);
    g->told = NULL;
}

static void recv_ring_patch(struct membership_driver *g, uint32_t node,
                            const struct wire_ring_patch *patch)
{
    struct wire_ring ring;
    struct arena arena;
    struct buf packed;
    int r;

    buf_init(&packed);
    arena_init(&arena, WIRE_ARENA_BUDGET_RING);
    r = ring_shelf_patch(&g->control->shelf, patch, &packed);
    if (r == 0)
        r = wire_ring_unpack(buf_slice(&packed), &arena, &ring);
    if (r == -ERR_LEVEL)
        levels_die(g->control, 0);
    g->n_patches += r == 0;
    if (r == 0)
        recv_ring(g, node, &ring);
    else if (r != -ERR_NOT_YET) /* else we are behind, and ask when we hear of its epoch */
        g->patch_failed = true;
    arena_deinit(&arena);
    buf_deinit(&packed);
}

/* What is not gossip, and comes over the same links. */
static void pass_on(struct control *c, const struct wire_id *from, const struct wire_peer *msg)
{
    switch ((int)msg->type) {
    case PEER_REGISTER_PREPARE:
    case PEER_REGISTER_PREPARE_REPLY:
    case PEER_REGISTER_ACCEPT:
    case PEER_REGISTER_ACCEPT_REPLY:
        register_driver_recv(&c->ring_register, from, msg);
        break;
    case PEER_REPORT:
    case PEER_REPORT_REPLY:
    case PEER_MARK:
    case PEER_MARK_REPLY:
        rebalancer_driver_recv(&c->rebalancer, from, msg);
        break;
    }
}

void membership_driver_recv(struct membership_driver *g, struct conn *conn, uint32_t node,
                            const struct wire_peer *msg)
{
    if (msg->type == PEER_GOSSIP)
        recv_gossip(g, node, msg);
    else if (msg->type == PEER_RING_ASK)
        recv_ring_ask(g, conn, node, msg);
    else if (msg->type == PEER_RING_REPLY)
        recv_ring(g, node, msg->u.ring_reply);
    else if (msg->type == PEER_RING_PATCH)
        recv_ring_patch(g, node, &msg->u.ring_patch);
    else if (node < LIMIT_NODES_MAX && g->peers[node])
        pass_on(g->control, &g->peers[node]->id, msg);
}

void membership_driver_ring_lost(struct membership_driver *g)
{
    struct membership_event event = {.type = MEMBERSHIP_RING_LOST};

    g->ring_lost = false;
    feed(g, &event);
}

void membership_driver_caller_gone(struct membership_driver *g, struct caller *caller)
{
    struct gossip_peer *p = caller->node < LIMIT_NODES_MAX ? g->peers[caller->node] : NULL;

    if (!p || p->called != caller || g->stopped)
        return;
    p->called = NULL;
    tell_link_down(g, p);
}

/* ---- life ---------------------------------------------------------------------------------- */

static uint32_t intern(void *ctx, const struct wire_id *id)
{
    return directory_intern(ctx, id);
}

static int start(struct membership_driver *g, struct control *c)
{
    struct membership_config config = {.boot = c->node->disk.boot,
                                       .seed = prng_next(&c->loop.prng),
                                       .intern = intern,
                                       .ctx = c->node->directory};

    g->control = c;
    control_self(c, &config.profile.member);
    config.profile.software = slice_str("quoitd " QUOIT_VERSION);
    config.profile.candidate = c->node->disk.candidate;
    config.now_ms = now_ms(g);
    g->core = membership_new(&config);
    if (!g->core)
        return -ERR_NO_MEMORY;
    uv_timer_init(&c->loop.uv, &g->timer);
    g->timer.data = g;
    membership_driver_set_load(g, &c->load.now); /* a new node has looked before there was a ring */
    return 0;
}

static void take_member(struct membership_driver *g, uint32_t node, const struct wire_member *m)
{
    struct gossip_peer *p = node < LIMIT_NODES_MAX ? peer_of(g, node, &m->id) : NULL;

    if (!p)
        return;
    snprintf(p->name, sizeof(p->name), "%.*s", (int)m->name.len, (const char *)m->name.data);
    if (address_parse(m->peer_address, 0, &p->ring_address) < 0) /* peers.c has told */
        p->ring_address = (struct address){0};
}

int membership_driver_set_ring(struct membership_driver *g, struct control *c)
{
    const struct wire_ring *w = ring_wire(c->ring);
    struct membership_event event = {.type = MEMBERSHIP_EXPECT,
                                     .u.expect = {.members = w->members, .n = w->n_members}};
    int r = g->core ? 0 : start(g, c);

    if (r < 0)
        return r;
    for (uint32_t i = 0; i < w->n_members; i++)
        take_member(g, ring_member_node(c->ring, i), &w->members[i]);
    feed(g, &event);
    event = (struct membership_event){.type = MEMBERSHIP_RING, .u.ring = c->decided};
    feed(g, &event);
    return 0;
}

void membership_driver_found(struct membership_driver *g, const struct wire_id *id,
                             const struct address *address)
{
    uint32_t node = directory_find(g->control->node->directory, id);
    struct gossip_peer *p = node < LIMIT_NODES_MAX ? g->peers[node] : NULL;

    if (!p || g->stopped)
        return;
    p->found_address = *address;
    p->attempt = 0;
    p->backoff = (struct backoff){0};
    if (!p->called)
        dial(g, p);
}

void membership_driver_set_load(struct membership_driver *g, const struct wire_load *load)
{
    struct membership_event event = {.type = MEMBERSHIP_LOAD, .u.load = *load};

    feed(g, &event);
}

void membership_driver_is_back(struct membership_driver *g)
{
    struct membership_event event = {.type = MEMBERSHIP_BACK};

    feed(g, &event);
}

struct membership_stats membership_driver_stats(const struct membership_driver *g)
{
    struct membership_stats stats = {0};

    if (g->core)
        membership_stats(g->core, &stats);
    return stats;
}

bool membership_driver_view(const struct membership_driver *g, uint32_t node,
                            struct membership_view *ret)
{
    return g->core && membership_view(g->core, node, ret);
}

bool membership_driver_is_usurped(const struct membership_driver *g, uint32_t node)
{
    return node < LIMIT_NODES_MAX && g->peers[node] && g->peers[node]->usurped;
}

uint32_t membership_driver_n_outside(const struct membership_driver *g)
{
    uint32_t n = 0;

    for (uint32_t node = 1; node < LIMIT_NODES_MAX; node++) {
        const struct gossip_peer *p = g->peers[node];

        n += p && verdict_is_up(p->state) && ring_member_of(g->control->ring, &p->id) < 0;
    }
    return n;
}

void membership_driver_stop(struct membership_driver *g)
{
    struct membership_event event = {.type = MEMBERSHIP_STOP};

    feed(g, &event);
}

void membership_driver_close(struct membership_driver *g)
{
    if (g->core && !g->stopped)
        uv_timer_stop(&g->timer);
    g->stopped = true;
}

void membership_driver_deinit(struct membership_driver *g)
{
    for (uint32_t i = 0; i < LIMIT_NODES_MAX; i++) {
        if (g->peers[i])
            buf_deinit(&g->peers[i]->waiting);
        free(g->peers[i]);
    }
    membership_free(g->core);
}
