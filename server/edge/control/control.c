/* control: the main thread: starts the node, owns the ring, forms the cluster, stops it all.
 *
 * Start, each step only after the one before: lock and identity (boot + 1 synced) -> listening
 * sockets -> store -> guard against damaged files -> the ring, if one was decided -> workers ->
 * serve. Without a ring the workers answer NOT_READY until the former has one. A ring is durable in
 * the store before quoit.json names its cluster, and both before it is published; a crash between
 * them is repaired at the next start.
 *
 * Publishing: one immutable ring, a reference per worker, by letter. Handles for its members come
 * from the directory. This node's own entry shows the addresses that it has now, but for what other
 * nodes are told: that is the ring as it was decided, the same everywhere.
 *
 * A candidate holds a ring that does not name it: it gossips, and serves nothing. Its workers learn
 * of no ring before one names it; from then on it is a member like all others.
 *
 * A member that learns of a later ring without it has been removed: quoit.json says so, and it
 * stops by itself.
 *
 * Stop (SIGTERM, SIGINT): no new connections; every worker finishes what is in flight, refuses what
 * is new with SHUTTING_DOWN, and tells when that has come to rest; when all have, connections are
 * finished politely, so that nobody loses an answer; when they are gone, or stop_ms have passed
 * since the signal, everything is closed, the threads joined, the store closed. A second signal
 * does not wait. Exit status 0.
 *
 * What cannot go on ends in control_die or store_fatal: a sentence on stderr, status 1, at once.
 * The store is made to be killed, so nothing is tidied on that way.
 */
#include "server/edge/control/control.h"
#include "proto/err.h"
#include "server/core/value/ring.h"
#include "server/edge/control/answers.h"
#include "server/edge/loop/lookup.h"
#include "server/edge/worker/worker_loop.h"
#include <inttypes.h>
#include <stdarg.h>
#include <stdio.h>
#include <stdlib.h>
#include <unistd.h>

#define CONTROL_REAP_MAX 16u

/* ---- the way out --------------------------------------------------------------------------- */

void control_die(struct control *c, const char *fmt, ...)
{
    char text[1024];
    va_list args;

    va_start(args, fmt);
    vsnprintf(text, sizeof(text), fmt, args);
    va_end(args);
    log_die("%s", text);
}

void control_die_removed(struct control *c, const struct wire_ring *ring)
{
    control_die(c,
                "this node was removed from cluster %s; the data in %s is not needed any more: "
                "remove it to use this machine again.",
                LOG_ID(&ring->cluster_id), c->node->disk.dir);
}

void control_die_outdated(struct control *c)
{
    struct disk *d = &c->node->disk;
    char why[DISK_WHY_BYTES] = "";

    (void)disk_set_outdated(d, why);
    control_die(c,
                "another process has run with this node's id and a later start than ours, which is "
                "%" PRIu64 ": the data in %s is an old copy. Remove it.%s%s",
                d->boot, d->dir, why[0] ? " It could not be marked as such: " : "", why);
}

/* ---- who we are ---------------------------------------------------------------------------- */

void control_self(const struct control *c, struct wire_member *ret)
{
    const struct node *n = c->node;
    *ret = (struct wire_member){.id = n->disk.node_id,
                                .name = slice_str(n->disk.name),
                                .client_address = slice_str(n->client_text),
                                .peer_address = slice_str(n->peer_text),
                                .zone = slice_str(n->config.zone),
                                .weight = n->config.weight};
}

struct belonging_self control_identity(const struct control *c)
{
    const struct disk *d = &c->node->disk;

    return (struct belonging_self){.node_id = d->node_id,
                                   .cluster_id = d->cluster_id,
                                   .boot = d->boot,
                                   .start = c->node->start,
                                   .ring = c->decided,
                                   .serving = c->serving,
                                   .candidate = d->candidate};
}

void control_say_hello(const struct control *c, struct conn *conn, enum wire_peer_type type,
                       int error)
{
    struct wire_peer msg = {.type = type, .error = error};
    struct buf *out = conn_out(conn);

    node_hello(c->node, &msg.u.hello);
    msg.u.hello.link = LINK_CONTROL;
    msg.u.hello.cluster_id = c->node->disk.cluster_id;
    msg.u.hello.candidate = c->node->disk.candidate;
    msg.u.hello.ring_epoch = c->ring ? ring_epoch(c->ring) : 0;
    msg.u.hello.ring_level = c->ring ? ring_wire(c->ring)->level : 0;
    if (out && wire_peer_pack(&msg, out) == 0)
        conn_sent(conn);
}

/* Each worker has requests that need it. */
bool control_reaches(const struct control *c, uint32_t node)
{
    uint64_t now_ms = loop_now_ms(&c->loop);

    for (uint32_t i = 0; i < c->node->n_workers && node < DIRECTORY_NODES_MAX; i++) {
        uint64_t since_ms = meter_get(&c->node->workers[i]->peers.missed_ms[node]);

        if (since_ms && now_ms > since_ms + CONTROL_MISSED_MS)
            return false;
    }
    return true;
}

/* ---- the ring ------------------------------------------------------------------------------ */

void control_ask_ring(const struct control *c, struct conn *conn)
{
    struct wire_peer ask = {.type = PEER_RING_ASK,
                            .ring_epoch = c->decided ? ring_epoch(c->decided) : 0};
    struct buf *out = conn_out(conn);

    if (out && wire_peer_pack(&ask, out) == 0)
        conn_sent(conn);
}

static uint32_t intern(void *ctx, const struct wire_id *id)
{
    return directory_intern(ctx, id);
}

static bool differs_from(struct node *n, const char *whose, struct slice theirs, const char *ours)
{
    if (slice_equal(theirs, slice_str(ours)))
        return false;
    log_info(&n->log, "this node has moved: the ring will be told", "for=%s ring=%s now=%s", whose,
             LOG_SLICE(theirs), LOG_STR(ours));
    return true;
}

/* Own addresses and flags against what the ring says: the ring wins, but for our own addresses in
 * our own copy, which clients of this node are given. True: those differ. */
static bool settle_self(struct control *c, struct wire_member *self)
{
    struct node *n = c->node;
    bool for_clients = differs_from(n, "clients", self->client_address, n->client_text);
    bool for_peers = differs_from(n, "peers", self->peer_address, n->peer_text);

    if (!slice_equal(self->name, slice_str(n->disk.name)))
        log_warn(&n->log, "the ring has another name for this node, which stands",
                 "ring=%s name=%s", LOG_SLICE(self->name), LOG_STR(n->disk.name));
    if (!c->decided && n->config.zone[0] && !slice_equal(self->zone, slice_str(n->config.zone)))
        log_warn(&n->log, "the ring has another zone for this node, which stands",
                 "ring=%s zone=%s", LOG_SLICE(self->zone), LOG_STR(n->config.zone));
    self->client_address = slice_str(n->client_text);
    self->peer_address = slice_str(n->peer_text);
    return for_clients || for_peers;
}

/* The ring with handles, and with our present addresses. 0 or negative: neither. */
static int make_rings(struct control *c, const struct wire_ring *wire, struct ring **ret_decided,
                      struct ring **ret)
{
    bool differs = false;
    struct wire_member *members = calloc(wire->n_members, sizeof(*members));
    struct wire_ring mine = *wire;

    if (!members)
        return -ERR_NO_MEMORY;
    memcpy(members, wire->members, wire->n_members * sizeof(*members));
    for (size_t i = 0; i < wire->n_members; i++)
        if (wire_id_equal(&members[i].id, &c->node->disk.node_id))
            differs = settle_self(c, &members[i]);
    mine.members = members;
    int rc = ring_new(wire, intern, c->node->directory, ret_decided);
    if (rc == 0 && !differs)
        *ret = ring_ref(*ret_decided);
    else if (rc == 0 && (rc = ring_new(&mine, intern, c->node->directory, ret)) < 0)
        ring_unref(*ret_decided);
    free(members);
    return rc;
}

static void publish(struct control *c, struct ring *ring)
{
    for (uint32_t i = 0; i < c->node->n_workers; i++) {
        struct letter *letter = letter_new(LETTER_RING, c->loop.index);
        if (!letter)
            control_die(c, "out of memory while a ring was published.");
        letter->u.ring.ring = ring_ref(ring);
        loop_post_one(&c->node->workers[i]->loop, letter);
    }
}

/* Of the many rings of a job only the first and the last are news. */
static void log_serving(struct node *n, const struct wire_ring *wire, bool first)
{
    log_write(&n->log, first || wire->n_steps == 0 ? LOG_INFO : LOG_DEBUG, "serving",
              "cluster=%s epoch=%" PRIu64 " node=%s nodes=%zu partitions=%u replicas=%u workers=%u "
              "clients=%s peers=%s",
              LOG_ID(&wire->cluster_id), wire->epoch, LOG_STR(n->disk.name), wire->n_members,
              wire->n_partitions, wire->n_replicas, n->n_workers, n->client_text, n->peer_text);
}

/* A later ring than those that named this node does not: others have what it held. */
static void retire(struct control *c, const struct wire_ring *wire)
{
    struct node *n = c->node;
    char why[DISK_WHY_BYTES];

    if (disk_set_retired(&n->disk, why) < 0)
        control_die(c, "%s.", why);
    if (!c->ring)
        control_die_removed(c, wire);
    log_warn(&n->log, "removed from the cluster; this node can be switched off",
             "cluster=%s epoch=%" PRIu64 " data=%s", LOG_ID(&wire->cluster_id), wire->epoch,
             LOG_STR(n->disk.dir));
    control_stop(c);
}

/* What quoit.json says of the cluster against what the ring says. */
static void settle_cluster(struct control *c, const struct wire_ring *wire, bool named)
{
    struct disk *d = &c->node->disk;
    bool is_new = wire_id_is_zero(&d->cluster_id);
    char why[DISK_WHY_BYTES];

    if (!is_new && !wire_id_equal(&d->cluster_id, &wire->cluster_id))
        control_die(c, "quoit.json in %s names cluster %s, and the ring in its store cluster %s.",
                    d->dir, LOG_ID(&d->cluster_id), LOG_ID(&wire->cluster_id));
    if ((is_new || (named && d->candidate)) &&
        disk_set_cluster(d, &wire->cluster_id, !named, why) < 0)
        control_die(c, "%s.", why);
}

/* Tells everybody in the house. */
static void spread(struct control *c)
{
    int rc;

    if (c->serving)
        publish(c, c->ring);
    if (membership_driver_set_ring(&c->membership, c) < 0)
        control_die(c, "out of memory.");
    rc = register_driver_set_ring(&c->ring_register, c);
    if (rc < 0)
        control_die(c, "what %s holds of the register cannot be used: %s.", c->node->disk.dir,
                    err_text(rc));
    if (c->serving && rebalancer_driver_set_ring(&c->rebalancer, c) < 0)
        control_die(c, "out of memory.");
}

void control_set_ring(struct control *c, const struct wire_ring *wire)
{
    struct ring *decided = NULL, *ring = NULL;
    bool first = !c->serving, named;
    struct node *n = c->node;
    int rc = make_rings(c, wire, &decided, &ring);

    if (rc < 0)
        control_die(c, "the ring in %s cannot be used: %s.", n->disk.dir, err_text(rc));
    named = ring_member_of(ring, &n->disk.node_id) >= 0;
    settle_cluster(c, wire, named);
    if (!named && !n->disk.candidate) {
        if (c->serving) /* what they have begun ends by it, and need not wait for its deadline */
            publish(c, ring);
        ring_unref(ring);
        ring_unref(decided);
        retire(c, wire);
        return;
    }
    ring_unref(c->ring);
    ring_unref(c->decided);
    c->ring = ring;
    c->decided = decided;
    c->serving = named;
    if (n->store->ops->know_tokens)
        n->store->ops->know_tokens(n->store, &wire->space);
    spread(c);
    if (named)
        log_serving(n, wire, first);
    else
        log_info(&n->log, "waiting to be added to the cluster",
                 "cluster=%s epoch=%" PRIu64 " node=%s id=%s nodes=%zu", LOG_ID(&wire->cluster_id),
                 wire->epoch, LOG_STR(n->disk.name), LOG_ID(&n->disk.node_id), wire->n_members);
}

/* ---- letters and the store ----------------------------------------------------------------- */

bool control_feed(struct control *c, uint32_t worker, const struct event *event, struct blob *owner)
{
    struct letter *letter = letter_new(LETTER_EVENT, c->loop.index);

    if (!letter) {
        blob_unref(owner);
        return false;
    }
    letter->u.event.event = *event;
    letter->u.event.owner = owner;
    loop_post_one(&c->node->workers[worker]->loop, letter);
    return true;
}

bool control_feed_all(struct control *c, const struct event *event)
{
    for (uint32_t i = 0; i < c->node->n_workers; i++)
        if (!control_feed(c, i, event, NULL))
            return false;
    return true;
}

void control_nudge(struct control *c, uint32_t node)
{
    for (uint32_t i = 0; i < c->node->n_workers; i++) {
        struct letter *letter = letter_new(LETTER_DIAL, c->loop.index);
        if (!letter)
            return; /* they dial by themselves, a little later */
        letter->u.dial.node = node;
        loop_post_one(&c->node->workers[i]->loop, letter);
    }
}

static void tell_workers(struct control *c, enum letter_type type)
{
    for (uint32_t i = 0; i < c->node->n_workers; i++) {
        struct letter *letter = letter_new(type, c->loop.index);
        if (!letter)
            control_die(c, "out of memory while stopping.");
        loop_post_one(&c->node->workers[i]->loop, letter);
    }
}

static void close_all(struct control *c)
{
    if (c->closing)
        return;
    c->closing = true;
    tell_workers(c, LETTER_CLOSE);
    for (uint32_t i = 0; i < c->node->n_workers; i++)
        worker_loop_join(c->node->workers[i]);
    form_driver_stop(&c->form);
    membership_driver_close(&c->membership);
    register_driver_close(&c->ring_register);
    rebalancer_driver_close(&c->rebalancer);
    ring_keeper_close(&c->keeper);
    lookup_cancel(&c->loop.uv);
    loop_close_all(&c->loop);
}

/* Every worker has done the present one. */
static void next_stop_step(struct control *c)
{
    c->n_idle = 0;
    if (c->finishing) {
        close_all(c);
        return;
    }
    c->finishing = true;
    tell_workers(c, LETTER_FINISH);
}

static void take_filling(struct control *c, const struct letter *letter)
{
    if (letter->u.filling.pause_us)
        load_pause(&c->load, letter->u.filling.pause_us);
    load_damaged(&c->load, letter->u.filling.filling.incarnation, letter->u.filling.damaged);
    rebalancer_driver_filling(&c->rebalancer, &letter->u.filling.filling);
}

static void reap(struct control *c)
{
    struct store *s = c->node->store;
    struct store_done done[CONTROL_REAP_MAX];
    size_t n;

    do {
        n = s->ops->reap(s, c->loop.index, done, CONTROL_REAP_MAX);
        for (size_t i = 0; i < n; i++) {
            form_driver_synced(&c->form, &done[i]);
            ring_keeper_synced(&c->keeper, c, &done[i]);
            register_driver_synced(&c->ring_register, &done[i]);
        }
    } while (n == CONTROL_REAP_MAX);
}

static void on_woken(struct loop *l)
{
    struct control *c = (struct control *)l;
    struct list letters;

    list_init(&letters);
    loop_take_letters(l, &letters);
    while (!list_empty(&letters)) {
        struct letter *letter = letters_pop(&letters);
        if (letter->type == LETTER_QUESTION) {
            question_take(c, letter);
            continue;
        }
        if (letter->type == LETTER_FILLING)
            take_filling(c, letter);
        c->n_idle += letter->type == LETTER_IDLE;
        letter_free(letter);
    }
    reap(c);
    scrub_woken(&c->scrub);
    question_next(c);
    if (c->n_idle == c->node->n_workers)
        next_stop_step(c);
}

static void on_flush(struct loop *l)
{
}

static const struct loop_hooks hooks = {
    .on_woken = on_woken, .on_flush = on_flush, .on_flushed = on_flush};

/* ---- stopping ------------------------------------------------------------------------------ */

static void on_stop_timeout(uv_timer_t *timer)
{
    struct control *c = timer->data;
    log_warn(&c->node->log, "requests were still in flight at the end of the stop time",
             "stop_ms=%u", c->node->config.stop_ms);
    close_all(c);
}

void control_stop(struct control *c)
{
    if (c->stopping)
        return;
    c->stopping = true;
    listener_stop(&c->listener);
    form_driver_stop(&c->form);
    membership_driver_stop(&c->membership);
    scrub_stop(&c->scrub);
    tell_workers(c, LETTER_STOP);
    uv_timer_start(&c->stop_timer, on_stop_timeout, c->node->config.stop_ms, 0);
}

static void on_signal(uv_signal_t *handle, int signum)
{
    struct control *c = handle->data;

    if (c->stopping) {
        close_all(c);
        return;
    }
    log_info(&c->node->log, "stopping", "signal=%d", signum);
    control_stop(c);
}

/* ---- life ---------------------------------------------------------------------------------- */

int control_start(struct control *c, const struct listener_fds *peers)
{
    struct loop *l = &c->loop;
    int rc;

    uv_update_time(&l->uv); /* opening the store may have taken seconds */
    rc = listener_start(&c->listener, l, peers, caller_accept, c);
    if (rc < 0)
        return rc;
    uv_signal_init(&l->uv, &c->term);
    uv_signal_init(&l->uv, &c->interrupt);
    uv_timer_init(&l->uv, &c->stop_timer);
    c->term.data = c->interrupt.data = c->stop_timer.data = c;
    uv_signal_start(&c->term, on_signal, SIGTERM);
    uv_signal_start(&c->interrupt, on_signal, SIGINT);
    load_start(&c->load, c);
    scrub_start(&c->scrub, c);
    return 0;
}

int control_init(struct control *c)
{
    struct node *n = c->node;
    struct loop_limits limits = {.idle_ms = n->config.idle_ms,
                                 .frame_ms = n->config.frame_ms,
                                 .stall_ms = n->config.stall_ms,
                                 .memory_bytes = node_loop_bytes(n)};
    list_init(&c->questions);
    return loop_init(&c->loop, n->n_workers, &hooks, &limits, &n->log);
}

void control_deinit(struct control *c)
{
    form_driver_deinit(&c->form);
    membership_driver_deinit(&c->membership);
    ring_keeper_deinit(&c->keeper);
    ring_shelf_deinit(&c->shelf);
    register_driver_deinit(&c->ring_register);
    rebalancer_driver_deinit(&c->rebalancer);
    admin_deinit(&c->admin);
    letters_free(&c->questions);
    ring_unref(c->ring);
    ring_unref(c->decided);
    loop_deinit(&c->loop);
}
