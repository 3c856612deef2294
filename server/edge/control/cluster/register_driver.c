/* register_driver: feeds the register, and carries out its effects.
 *
 *     messages (dispatch.c) -----> +----------+ --> messages, to control_links.c
 *     changes (the rebalancer) --> | register | --> the outcome, to the caller
 *     the store's done events ---> +----------+ --> facts, to the store
 *                                        +--------> decided rings: ring_keeper.c, ring_transfer.c
 *
 * Every node with a ring runs a register, candidates too: a new voter gets the ring that names it
 * before any other node hears of that ring. Its promise and its accepted ring are two meta records
 * ("facts") in the store, written on control's queue. They are read once, when the first ring is
 * set.
 *
 * If all nodes go down just as a ring is decided, no node may have stored it as served. A node that
 * has accepted a later ring than it serves therefore reads the register at its start.
 *
 * An outcome is reported after all effects of its step, because the callback may begin the next
 * step.
 */
#include "server/edge/control/cluster/register_driver.h"

#include "proto/base/err.h"
#include "server/core/register/register_facts.h"
#include "server/core/ring/ring.h"
#include "server/edge/control/cluster/cluster.h"
#include "server/edge/control/cluster/ring_transfer.h"

#include <inttypes.h>

/* Set in the cookies of the register's writes. Control's other cookies are small numbers. */
#define REGISTER_DRIVER_COOKIES (1ull << 63)
/* Ids of operations: the one that a caller has asked for, and our own read at the start. */
#define REGISTER_DRIVER_ASKED 1u
#define REGISTER_DRIVER_START 2u

static void feed(struct register_driver *r, struct register_event *event);

/* ---- effects ------------------------------------------------------------------------------- */

static void store(struct register_driver *r, const struct register_effect *e)
{
    int rc = ring_keeper_submit(r->cluster, e->name, e->value, REGISTER_DRIVER_COOKIES | e->cookie);

    if (rc < 0) {
        r->lost_cookie = e->cookie; /* one fact is written at a time */
        r->lost_error = rc;
    }
}

/* Also called for the ring in an outcome: another node may have decided it and told nobody. */
static void publish(struct register_driver *r, const struct register_effect *e)
{
    struct cluster *c = r->cluster;

    if (e->type == REGISTER_PUBLISH && e->epoch == ring_epoch(c->decided))
        ring_keeper_correct(&c->keeper, c, e->ring);
    if (e->epoch <= r->epoch)
        return;
    r->epoch = e->epoch;
    log_debug(&r->cluster->node->log, "a ring has been decided", "epoch=%" PRIu64, e->epoch);
    ring_keeper_publish(&r->cluster->keeper, r->cluster, e->epoch, e->ring);
    ring_transfer_push(c, e->epoch, e->ring);
}

static void carry_out(struct register_driver *r)
{
    for (uint32_t i = 0; i < r->effects.n; i++) {
        const struct register_effect *e = &r->effects.list[i];

        switch (e->type) {
        case REGISTER_SEND:
            control_links_send_to(&r->cluster->links, &e->to, &e->msg);
            break;
        case REGISTER_STORE:
            store(r, e);
            break;
        case REGISTER_PUBLISH:
            publish(r, e);
            break;
        case REGISTER_DONE:
            if (e->ring.len > 0)
                publish(r, e);
            if (e->id != REGISTER_DRIVER_ASKED)
                break;
            r->has_outcome = true;
            r->outcome = e->outcome;
            r->why = e->why;
            break;
        }
    }
}

/* ---- events -------------------------------------------------------------------------------- */

static void on_register_timer(uv_timer_t *timer)
{
    struct register_event event = {.type = REGISTER_TICK};

    feed(timer->data, &event);
}

/* Logged once, because the condition does not end. */
static void tell_forgotten(struct register_driver *r)
{
    if (r->has_told_forgotten || register_driver_stats(r).n_forgotten == 0)
        return;
    r->has_told_forgotten = true;
    log_error(&r->cluster->node->log,
              "voters do not know the ring that was decided: their disks were rolled back. If "
              "changes of the cluster keep failing, `quoitd recover` helps",
              "epoch=%" PRIu64, r->epoch);
}

/* Before any reply leaves: a ring may be decided as soon as its proposer has one. */
static void show_voted_epoch(const struct register_driver *r)
{
    atomic_store(&r->cluster->node->voted_epoch, register_voted_epoch(r->core));
}

static void step(struct register_driver *r, struct register_event *event)
{
    event->now_ms = loop_now_ms(r->cluster->loop);
    register_step(r->core, event, &r->effects);
    show_voted_epoch(r);
    carry_out(r);
    tell_forgotten(r);
}

static void feed(struct register_driver *r, struct register_event *event)
{
    if (!r->core || r->stopped)
        return;
    step(r, event);
    while (r->lost_cookie) {
        struct register_event lost = {
            .type = REGISTER_STORED,
            .u.stored = {.cookie = r->lost_cookie, .error = r->lost_error}};

        r->lost_cookie = 0;
        step(r, &lost);
    }
    loop_set_timer(&r->timer, on_register_timer, register_deadline_ms(r->core));
    if (r->has_outcome) {
        r->has_outcome = false;
        r->told(r->told_ctx, r->outcome, r->why);
    }
}

void register_driver_change(struct register_driver *r, struct slice ring, uint64_t until_ms,
                            register_driver_told *told, void *ctx)
{
    struct register_event event = {.type = REGISTER_READ,
                                   .u.read = {.id = REGISTER_DRIVER_ASKED, .until_ms = until_ms}};

    if (ring.len > 0)
        event = (struct register_event){
            .type = REGISTER_CHANGE,
            .u.change = {.id = REGISTER_DRIVER_ASKED, .until_ms = until_ms, .ring = ring}};
    r->told = told;
    r->told_ctx = ctx;
    feed(r, &event);
}

void register_driver_recv(struct register_driver *r, const struct wire_id *from,
                          const struct wire_peer *msg)
{
    struct register_event event = {.type = REGISTER_MESSAGE,
                                   .u.message = {.from = *from, .msg = msg}};

    feed(r, &event);
}

void register_driver_synced(struct register_driver *r, const struct store_done *done)
{
    struct register_event event = {
        .type = REGISTER_STORED,
        .u.stored = {.cookie = done->cookie & ~REGISTER_DRIVER_COOKIES, .error = done->error}};

    if (done->cookie & REGISTER_DRIVER_COOKIES)
        feed(r, &event);
}

struct register_stats register_driver_stats(const struct register_driver *r)
{
    struct register_stats stats = {0};

    if (r->core)
        register_stats(r->core, &stats);
    return stats;
}

/* ---- life ---------------------------------------------------------------------------------- */

/* Empty: it was never written. 0 or negative. */
static int read_fact(struct cluster *c, const char *name, struct buf *ret)
{
    int rc = store_read_fact(c->node->store, c->loop->index, name, ret);

    return rc < 0 ? rc : 0;
}

/* Whether what was accepted is later than the ring that is served. */
static bool is_later(const struct cluster *c, struct slice fact)
{
    struct register_accepted accepted;
    struct wire_ring ring;
    struct arena arena;
    bool later;

    arena_init(&arena, WIRE_ARENA_BUDGET_RING);
    later = register_accepted_unpack(fact, &accepted) == 0 &&
            wire_ring_unpack(accepted.ring, &arena, &ring) == 0 &&
            ring.epoch > ring_epoch(c->decided);
    arena_deinit(&arena);
    return later;
}

/* The read has no deadline: no change is possible before it has succeeded. */
static void find_out(struct register_driver *r)
{
    struct register_event event = {.type = REGISTER_READ,
                                   .u.read = {.id = REGISTER_DRIVER_START, .until_ms = UINT64_MAX}};

    log_info(&r->cluster->node->log, "asking the voters for the current ring", "served=%" PRIu64,
             ring_epoch(r->cluster->decided));
    feed(r, &event);
}

static int start(struct register_driver *r, struct cluster *c, struct slice ring)
{
    struct register_config config = {.self = c->node->disk.node_id,
                                     .boot = c->node->disk.boot,
                                     .seed = prng_next(&c->loop->prng),
                                     .ring = ring};
    struct buf promise, accepted;
    bool later;
    int rc;

    r->cluster = c;
    buf_init(&promise);
    buf_init(&accepted);
    rc = read_fact(c, REGISTER_FACT_PROMISE, &promise);
    if (rc == 0)
        rc = read_fact(c, REGISTER_FACT_ACCEPTED, &accepted);
    config.promise = buf_slice(&promise);
    config.accepted = buf_slice(&accepted);
    if (rc == 0)
        rc = register_new(&config, &r->core);
    later = rc == 0 && config.accepted.len > 0 && is_later(c, config.accepted);
    buf_deinit(&promise);
    buf_deinit(&accepted);
    if (rc < 0)
        return rc;
    show_voted_epoch(r);
    uv_timer_init(&c->loop->uv, &r->timer);
    r->timer.data = r;
    if (later)
        find_out(r);
    return 0;
}

int register_driver_set_ring(struct register_driver *r, struct cluster *c)
{
    struct register_event event = {.type = REGISTER_RING};
    uint64_t epoch = ring_epoch(c->decided);
    struct buf ring;
    int rc;

    if (r->core && epoch <= r->epoch) /* the core has decided this ring itself */
        return 0;
    buf_init(&ring);
    rc = wire_ring_pack(ring_wire(c->decided), &ring);
    if (rc == 0 && !r->core) {
        rc = start(r, c, buf_slice(&ring));
    } else if (rc == 0) {
        event.u.ring = buf_slice(&ring);
        feed(r, &event);
    }
    if (rc == 0)
        r->epoch = epoch;
    buf_deinit(&ring);
    return rc;
}

void register_driver_close(struct register_driver *r)
{
    if (r->core && !r->stopped)
        uv_timer_stop(&r->timer);
    r->stopped = true;
}

void register_driver_deinit(struct register_driver *r)
{
    register_free(r->core);
}
