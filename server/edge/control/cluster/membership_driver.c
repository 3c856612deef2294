/* membership_driver: feeds the membership machine, and carries out its effects.
 *
 *     messages (dispatch.c) ----------> +------------+ --> gossip, to control_links.c
 *     links up and down, the timer ---> | membership | --> states of nodes: log, workers, hooks
 *     our ring, our load -------------> +------------+ --> rings: ring_transfer.c, ring_keeper.c
 *
 * Workers are told which nodes are down, so that they send no requests there; how far away and
 * how slow each is; and whether this node's wall clock is right.
 */
#include "server/edge/control/cluster/membership_driver.h"

#include "proto/base/err.h"
#include "proto/os/clocks.h"
#include "server/core/ring/write_fence.h"
#include "server/edge/control/cluster/cluster.h"
#include "server/edge/control/cluster/levels.h"

#include <inttypes.h>
#include <stdio.h>

static void feed(struct membership_driver *d, struct membership_event *event);

/* ---- effects ------------------------------------------------------------------------------- */

static void send_gossip(struct membership_driver *d, uint32_t node,
                        const struct wire_gossip *gossip)
{
    struct wire_peer msg = {.type = PEER_GOSSIP, .u.gossip = gossip};

    control_links_send(&d->cluster->links, node, &msg);
}

static void take_ring(struct membership_driver *d, uint32_t node)
{
    struct cluster *c = d->cluster;
    bool is_routine =
        d->received->n_steps || write_fence_has_report(ring_wire(c->ring), d->received);

    log_write(&c->node->log, is_routine ? LOG_DEBUG : LOG_INFO, "a member has a newer ring",
              "node=%s epoch=%" PRIu64 " ours=%" PRIu64,
              LOG_STR(d->cluster->links.peers[node]->name), d->received->epoch,
              ring_epoch(c->ring));
    d->ring_lost = ring_keeper_take(&c->keeper, c, d->received) < 0;
}

static void log_refused(struct membership_driver *d, uint32_t node, const char *why)
{
    log_error(&d->cluster->node->log, "a member's ring was rejected",
              "node=%s epoch=%" PRIu64 " ours=%" PRIu64 " why=%s",
              LOG_STR(d->cluster->links.peers[node]->name), d->received->epoch,
              ring_epoch(d->cluster->ring), LOG_STR(why));
    ring_keeper_refused(d->cluster, d->received->epoch);
}

static const char *const state_text[] = {"not heard of yet", "member is up",
                                         "member is suspected to be down", "member is down",
                                         "member has stopped"};
static const char *const outside_text[] = {"not heard of yet", "candidate is up",
                                           "candidate is suspected to be down", "candidate is down",
                                           "candidate has stopped"};

static void tell_workers(struct membership_driver *d, uint32_t node, enum wire_member_state state)
{
    struct event event = {.type = EVENT_NODE_SEEN, .u.node_seen = {.node = node, .state = state}};

    (void)cluster_feed_all(d->cluster, &event); /* on failure their own links tell them */
}

/* Records the address that a node gossips. Control and the workers dial it there. */
static void take_address(struct membership_driver *d, uint32_t node, struct slice said)
{
    struct address address;

    if (address_parse(said, 0, &address) == 0)
        directory_set_address(d->cluster->node->directory, node, &address);
}

static void node_changed(struct membership_driver *d, uint32_t node)
{
    struct membership_view view;
    struct control_peer *p;

    if (!membership_view(d->core, node, &view))
        return;
    p = control_links_peer(&d->cluster->links, node, &view.id);
    if (!p)
        return;
    if (view.profile) {
        snprintf(p->name, sizeof(p->name), "%.*s", (int)view.profile->member.name.len,
                 (const char *)view.profile->member.name.data);
        take_address(d, node, view.profile->member.peer_address);
    }
    bool member = ring_member_of(d->cluster->ring, &p->id) >= 0;
    if (p->state == view.state || (!member && !p->name[0])) /* its name comes with its profile */
        return;
    p->state = view.state;
    d->hooks->on_state(d->cluster, node, &view);
    log_write(&d->cluster->node->log, member && view.state == MEMBER_DOWN ? LOG_WARN : LOG_INFO,
              member ? state_text[view.state] : outside_text[view.state],
              "node=%s id=%s boot=%" PRIu64, LOG_STR(p->name), LOG_ID(&p->id), view.boot);
    tell_workers(d, node, view.state);
}

static void tell_pace(struct membership_driver *d, uint32_t node, struct membership_pace pace)
{
    struct event event = {.type = EVENT_NODE_PACE,
                          .u.node_pace = {node, pace.distance_ms, pace.is_slow}};

    if (node == 0) /* whose distance never changes */
        log_write(&d->cluster->node->log, pace.is_slow ? LOG_WARN : LOG_INFO,
                  pace.is_slow ? "this node counts as slow: see quoit admin status"
                               : "this node no longer counts as slow",
                  "node=%s", LOG_STR(d->cluster->node->disk.name));
    if (!cluster_feed_all(d->cluster, &event)) /* the workers would disagree about leaders */
        log_die("out of memory.");
}

static void tell_clock(struct membership_driver *d, const struct membership_effect *e)
{
    struct cluster *c = d->cluster;
    bool off = !e->clock.right || e->clock.behind_ms > 0;
    struct event event = {.type = EVENT_CLOCK,
                          .u.clock = {.right = e->clock.right,
                                      .offset_ms = e->clock.offset_ms,
                                      .behind_ms = e->clock.behind_ms,
                                      .witnesses = e->clock.witnesses}};

    if (!e->clock.right)
        log_error(&c->node->log,
                  "this node's clock is ahead: it timestamps no writes until the clock is correct",
                  "wall_ms=%" PRIu64, loop_wall_ms(c->loop));
    else if (off)
        log_error(&c->node->log, "this node's clock is behind", "by_ms=%" PRIu64,
                  e->clock.behind_ms);
    else if (d->clock_off)
        log_info(&c->node->log, "this node's clock is correct again", "wall_ms=%" PRIu64,
                 loop_wall_ms(c->loop));
    d->clock_off = off;
    if (!cluster_feed_all(c, &event)) /* the workers would wait for this event for ever */
        log_die("out of memory.");
}

static void carry_out(struct membership_driver *d)
{
    for (uint32_t i = 0; i < d->effects.n; i++) {
        const struct membership_effect *e = &d->effects.list[i];

        switch (e->type) {
        case MEMBERSHIP_SEND:
            send_gossip(d, e->node, &e->gossip);
            break;
        case MEMBERSHIP_CHANGED:
            node_changed(d, e->node);
            break;
        case MEMBERSHIP_PACE:
            tell_pace(d, e->node, e->pace);
            break;
        case MEMBERSHIP_CLOCK:
            tell_clock(d, e);
            break;
        case MEMBERSHIP_RING_ASK:
            ring_transfer_ask(d->cluster, e->node, d->patch_failed);
            break;
        case MEMBERSHIP_RING_TELL:
            ring_transfer_reply(d->cluster, &d->request, e->error);
            break;
        case MEMBERSHIP_RING_TAKE:
            take_ring(d, e->node);
            break;
        case MEMBERSHIP_RING_REFUSED:
            log_refused(d, e->node, e->why);
            break;
        case MEMBERSHIP_OUTDATED:
            log_warn(&d->cluster->node->log, "a later instance of this node was started elsewhere",
                     "boot=%" PRIu64 " ours=%" PRIu64, e->boot, d->cluster->node->disk.boot);
            cluster_die_outdated(d->cluster);
        }
    }
}

/* ---- events -------------------------------------------------------------------------------- */

static void on_membership_timer(uv_timer_t *timer)
{
    struct membership_event event = {.type = MEMBERSHIP_TICK};
    struct membership_driver *d = timer->data;

    feed(d, &event);
    d->hooks->on_tick(d->cluster);
}

static void feed(struct membership_driver *d, struct membership_event *event)
{
    int r;

    if (!d->core || d->stopped)
        return;
    loop_catch_up(d->cluster->loop);
    event->now_ms = loop_now_ms(d->cluster->loop);
    event->now_us = uv_hrtime() / 1000;
    event->wall_ms = event->now_ms + (uint64_t)clock_offset_ms(); /* records expire by it */
    do {
        r = membership_step(d->core, event, &d->effects);
        carry_out(d);
        event->type = MEMBERSHIP_MORE;
    } while (r == STEP_MORE);
    if (d->ring_lost) {
        membership_driver_ring_lost(d);
        return;
    }
    loop_set_timer(&d->timer, on_membership_timer, membership_deadline_ms(d->core));
}

void membership_driver_link_up(struct cluster *c, const struct control_peer *p,
                               const struct wire_hello *hello)
{
    struct membership_event event = {
        .type = MEMBERSHIP_LINK_UP,
        .u.link = {
            .node = p->node, .id = p->id, .boot = hello->boot, .ring_epoch = hello->ring_epoch}};

    feed(&c->membership, &event);
}

void membership_driver_link_down(struct cluster *c, const struct control_peer *p)
{
    struct membership_event event = {.type = MEMBERSHIP_LINK_DOWN, .u.link.node = p->node};

    feed(&c->membership, &event);
}

void membership_driver_recv_gossip(struct membership_driver *d, uint32_t node,
                                   const struct wire_peer *msg)
{
    struct membership_event event = {
        .type = MEMBERSHIP_MESSAGE,
        .u.message = {.node = node, .gossip = msg->u.gossip, .ring_epoch = msg->ring_epoch}};

    feed(d, &event);
}

void membership_driver_recv_ring_ask(struct membership_driver *d, struct conn *conn, uint32_t node,
                                     const struct wire_id *from, const struct wire_peer *msg)
{
    struct membership_event event = {.type = MEMBERSHIP_RING_ASKED,
                                     .u.asked = {.node = node, .ring_epoch = msg->ring_epoch}};

    d->request = (struct ring_request){
        .conn = conn, .from = *from, .epoch = msg->ring_epoch, .hash = msg->u.ring_ask_hash};
    feed(d, &event);
    d->request.conn = NULL;
}

void membership_driver_recv_ring(struct membership_driver *d, uint32_t node,
                                 const struct wire_ring *ring)
{
    struct membership_event event = {.type = MEMBERSHIP_RING_REPLY,
                                     .u.reply = {.node = node, .ring = ring}};

    if (ring)
        levels_check_ring(d->cluster, ring);
    d->patch_failed = false;
    d->cluster->counts.n_rings += ring != NULL;
    d->received = ring;
    feed(d, &event);
    d->received = NULL;
}

void membership_driver_recv_ring_patch(struct membership_driver *d, uint32_t node,
                                       const struct wire_ring_patch *patch)
{
    struct wire_ring ring;
    struct arena arena;
    struct buf packed;
    int r;

    buf_init(&packed);
    arena_init(&arena, WIRE_ARENA_BUDGET_RING);
    r = ring_shelf_patch(&d->cluster->shelf, patch, &packed);
    if (r == 0)
        r = wire_ring_unpack(buf_slice(&packed), &arena, &ring);
    if (r == -ERR_LEVEL)
        levels_die(d->cluster, 0);
    d->cluster->counts.n_patches += r == 0;
    if (r == 0)
        membership_driver_recv_ring(d, node, &ring);
    else if (r != -ERR_NOT_YET) /* NOT_YET: we lack the base ring, and ask on seeing the epoch */
        d->patch_failed = true;
    arena_deinit(&arena);
    buf_deinit(&packed);
}

void membership_driver_ring_lost(struct membership_driver *d)
{
    struct membership_event event = {.type = MEMBERSHIP_RING_LOST};

    d->ring_lost = false;
    feed(d, &event);
}

/* ---- life ---------------------------------------------------------------------------------- */

static uint32_t intern(void *ctx, const struct wire_id *id)
{
    return directory_intern(ctx, id);
}

static int start(struct membership_driver *d, struct cluster *c)
{
    struct membership_config config = {.boot = c->node->disk.boot,
                                       .seed = prng_next(&c->loop->prng),
                                       .measures = true,
                                       .intern = intern,
                                       .ctx = c->node->directory};

    d->cluster = c;
    cluster_self(c, &config.profile.member);
    config.profile.software = slice_str("quoitd " QUOIT_VERSION);
    config.profile.candidate = c->node->disk.candidate;
    config.now_ms = loop_now_ms(d->cluster->loop);
    d->core = membership_new(&config);
    if (!d->core)
        return -ERR_NO_MEMORY;
    uv_timer_init(&c->loop->uv, &d->timer);
    d->timer.data = d;
    membership_driver_set_load(d, c->own_load); /* a new node measured it before it had a ring */
    return 0;
}

int membership_driver_set_ring(struct membership_driver *d, struct cluster *c)
{
    const struct wire_ring *w = ring_wire(c->ring);
    struct membership_event event = {.type = MEMBERSHIP_EXPECT,
                                     .u.expect = {.members = w->members, .n = w->n_members}};
    int r = d->core ? 0 : start(d, c);

    if (r < 0)
        return r;
    control_links_set_ring(&c->links);
    feed(d, &event);
    event = (struct membership_event){.type = MEMBERSHIP_RING, .u.ring = c->decided};
    feed(d, &event);
    return 0;
}

/* A load otherwise travels only with probes, which take minutes to reach all of a large cluster.
 * As a rumour it would compete with suspicions, and cost more: every node repeats those. */
static void announce_flags(struct membership_driver *d)
{
    struct wire_gossip gossip = {.kind = GOSSIP_RUMOURS};
    struct wire_peer msg = {.type = PEER_GOSSIP, .u.gossip = &gossip};
    struct membership_view own;

    if (!membership_driver_view(d, 0, &own) || own.load.flags == d->announced_flags)
        return;
    d->announced_flags = own.load.flags;
    gossip.load = own.load;
    control_links_broadcast(&d->cluster->links, &msg);
}

void membership_driver_set_load(struct membership_driver *d, const struct wire_load *load)
{
    struct membership_event event = {.type = MEMBERSHIP_LOAD, .u.load = *load};

    feed(d, &event);
    announce_flags(d);
}

void membership_driver_is_back(struct membership_driver *d)
{
    struct membership_event event = {.type = MEMBERSHIP_BACK};

    feed(d, &event);
}

struct membership_stats membership_driver_stats(const struct membership_driver *d)
{
    struct membership_stats stats = {0};

    if (d->core)
        membership_stats(d->core, &stats);
    return stats;
}

bool membership_driver_view(const struct membership_driver *d, uint32_t node,
                            struct membership_view *ret)
{
    return d->core && membership_view(d->core, node, ret);
}

void membership_driver_stop(struct membership_driver *d)
{
    struct membership_event event = {.type = MEMBERSHIP_STOP};

    feed(d, &event);
}

void membership_driver_close(struct membership_driver *d)
{
    if (d->core && !d->stopped)
        uv_timer_stop(&d->timer);
    d->stopped = true;
}

void membership_driver_deinit(struct membership_driver *d)
{
    membership_free(d->core);
}
