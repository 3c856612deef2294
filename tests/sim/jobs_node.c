/* jobs_node: one node: a register and a rebalancer, as the edge puts them together, a disk, and
 * slots that are filled in no time to speak of, or in long, or not at all. */
#include "tests/sim/jobs.h"

#include <stdio.h>
#include <stdlib.h>

#include "server/core/register/register_facts.h"

/* The id of a question of its own; those for the rebalancer have 0. */
#define FIND_OUT 1u

static void feed_register(struct world *w, struct sim_node *n, struct register_event event);
static void feed(struct world *w, struct sim_node *n, struct rebalancer_event event);

void keep(struct buf *to, struct slice bytes)
{
    to->len = 0;
    if (buf_append_slice(to, bytes) < 0)
        abort();
}

static struct item item_of(const struct sim_node *n, enum item_type type)
{
    return (struct item){.type = (int)type, .node = (uint16_t)n->index, .generation = n->life};
}

static void ask_tick(struct world *w, struct sim_node *n, uint16_t which, uint64_t due_ms)
{
    uint64_t due_us = due_ms == UINT64_MAX ? UINT64_MAX : due_ms * 1000;
    struct item item = item_of(n, ITEM_TICK);

    if (due_us >= n->tick_us[which])
        return;
    n->tick_us[which] = due_us;
    item.worker = which;
    item.a = ++n->tick[which];
    later(w, due_us > w->now_us ? due_us - w->now_us : 0, item);
}

static void send(struct world *w, const struct sim_node *n, const struct wire_id *to,
                 const struct wire_peer *msg)
{
    bool late = !w->healed && chance(w, w->late_percent);
    struct buf bytes;

    if (!w->healed && chance(w, w->lost_percent))
        return;
    buf_init(&bytes);
    if (wire_peer_pack(msg, &bytes) < 0)
        abort();
    later(w, late ? draw(w, 2000, 3000000) : draw(w, 100, 3000),
          (struct item){.type = ITEM_MESSAGE,
                        .node = (uint16_t)(to->b[0] - 1u),
                        .generation = ANY_LIFE,
                        .a = n->index,
                        .bytes = blob_copy(slice_of(bytes.data + LIMIT_FRAME_HEADER_BYTES,
                                                    bytes.len - LIMIT_FRAME_HEADER_BYTES))});
    buf_deinit(&bytes);
}

/* Before a member's workers have an open, its answer to an earlier one may come late. */
static void echo(struct world *w, const struct sim_node *asker, const struct wire_id *to,
                 const struct wire_peer *msg)
{
    const struct sim_node *n = &w->nodes[to->b[0] - 1];
    struct wire_id id = id_of(asker->index);

    if (msg->type == PEER_REACH && n->workers_epoch > 0 && n->workers_epoch < msg->u.reach.epoch &&
        chance(w, 30))
        send(w, n, &id,
             &(struct wire_peer){.type = PEER_REACH_REPLY, .u.reached = parts_reached(n)});
}

/* ---- slots ------------------------------------------------------------------------------- */

static void report(struct world *w, struct sim_node *n, uint64_t incarnation,
                   enum wire_fill_phase phase)
{
    struct rebalancer_event event = {.type = REBALANCER_FILLING};

    event.u.filling = (struct wire_filling){.incarnation = incarnation, .phase = phase};
    feed(w, n, event);
}

static void fill_later(struct world *w, const struct sim_node *n, uint64_t incarnation, uint64_t us)
{
    struct item item = item_of(n, ITEM_FILL);

    item.a = incarnation;
    later(w, us, item);
}

static const struct wire_step *step_of(const struct sim_node *n, uint64_t incarnation)
{
    const struct wire_ring *ring = ring_wire(n->ring);

    for (size_t i = 0; i < ring->n_steps; i++)
        if (ring->steps[i].incarnation == incarnation)
            return &ring->steps[i];
    return NULL;
}

static bool has_fill(const struct sim_node *n, uint64_t incarnation)
{
    for (uint32_t i = 0; i < n->n_fills; i++)
        if (n->fills[i].incarnation == incarnation)
            return true;
    return false;
}

/* What the ring wants to be filled here, and what no longer. */
static void follow_ring(struct world *w, struct sim_node *n)
{
    const struct wire_ring *ring = ring_wire(n->ring);

    for (uint32_t i = n->n_fills; i-- > 0;) {
        uint64_t incarnation = n->fills[i].incarnation;

        if (step_of(n, incarnation))
            continue;
        n->fills[i] = n->fills[--n->n_fills];
        report(w, n, incarnation, FILL_PHASE_NONE);
    }
    for (size_t i = 0; i < ring->n_steps; i++) {
        const struct wire_step *step = &ring->steps[i];
        uint32_t holder = ring->slot_member[(size_t)step->partition * ring->n_slots + step->slot];

        if (step->incarnation == 0 || has_fill(n, step->incarnation) ||
            ring->members[step->member].id.b[0] != n->index + 1)
            continue;
        n->fills[n->n_fills++] = (struct sim_fill){.incarnation = step->incarnation,
                                                   .kind = step->kind,
                                                   .phase = FILL_COPYING,
                                                   .source = ring->members[holder].id.b[0] - 1u};
        report(w, n, step->incarnation, FILL_COPYING);
        fill_later(w, n, step->incarnation, draw(w, 100, 1000 * w->fill_ms));
    }
}

static enum wire_fill_phase phase_after(struct world *w, const struct sim_node *n,
                                        const struct sim_fill *fill)
{
    bool has_source = w->nodes[fill->source].r && !is_cut(w, n->index, fill->source);

    if (fill->kind != STEP_MOVE)
        return FILL_READY;
    if (!has_source)
        return fill->phase;
    if (fill->phase == FILL_COPYING)
        return FILL_CAUGHT_UP;
    if (fill->phase == FILL_CAUGHT_UP)
        return n->seal_until_ms > w->now_us / 1000 ? FILL_SEALED : FILL_CAUGHT_UP;
    return FILL_READY;
}

static void come_on(struct world *w, struct sim_node *n, uint64_t incarnation)
{
    struct sim_fill *fill = NULL;
    enum wire_fill_phase phase;

    for (uint32_t i = 0; i < n->n_fills; i++)
        if (n->fills[i].incarnation == incarnation)
            fill = &n->fills[i];
    if (!fill)
        return;
    phase = !w->healed && chance(w, w->stuck_percent) ? FILL_STUCK : phase_after(w, n, fill);
    if (phase == FILL_READY)
        w->filled[filled_at(incarnation)] = true;
    if (phase != FILL_READY && phase != FILL_STUCK)
        fill_later(w, n, incarnation, draw(w, 500, 20000));
    if (phase == fill->phase)
        return;
    fill->phase = phase;
    report(w, n, incarnation, phase);
}

/* ---- the rebalancer ---------------------------------------------------------------------- */

static void ask(struct world *w, struct sim_node *n, const struct rebalancer_effect *e)
{
    n->is_read = e->type == REBALANCER_READ;
    n->ask_until_ms = e->until_ms;
    keep(&n->wanted, e->ring);
    if (!n->is_read) {
        balances_check_wanted(w, n);
        levels_sign(n, &n->wanted);
    }
    w->totals->n_reads += n->is_read;
    later(w, 0, item_of(n, ITEM_ASK));
}

static void feed(struct world *w, struct sim_node *n, struct rebalancer_event event)
{
    struct rebalancer_effects fx;

    event.now_ms = w->now_us / 1000;
    event.wall_ms = stewards_wall_ms(w, n);
    run_as(n);
    rebalancer_step(n->b, &event, &fx);
    run_as(NULL);
    for (uint32_t i = 0; i < fx.n; i++) {
        const struct rebalancer_effect *e = &fx.list[i];

        w->hash = (w->hash ^ e->type ^ (uint64_t)n->index << 8 ^ w->now_us) * 0x100000001b3u;
        switch (e->type) {
        case REBALANCER_SEND:
            send(w, n, &e->to, &e->msg);
            echo(w, n, &e->to, &e->msg);
            break;
        case REBALANCER_CHANGE:
        case REBALANCER_READ:
            ask(w, n, e);
            break;
        case REBALANCER_PERMIT:
            n->seal_until_ms = e->permit.seal_until_ms;
            break;
        case REBALANCER_MARK:
            levels_mark(w, n, e->level);
            break;
        case REBALANCER_ASK_WORKERS:
            parts_tell_workers(w, n, ITEM_ASKED);
            break;
        case REBALANCER_ASK_SIZES:
            parts_tell_workers(w, n, ITEM_SIZES);
            break;
        case REBALANCER_DONE:
            check_ordered(w, n, e);
            levels_ordered(w, n, e);
            n->ordered = false;
            n->error = e->error;
            break;
        }
    }
    ask_tick(w, n, 1, rebalancer_deadline_ms(n->b));
}

void node_demand(struct world *w, struct sim_node *n, uint64_t period)
{
    feed(w, n, (struct rebalancer_event){.type = REBALANCER_DEMAND, .u.demand = period});
}

void node_order(struct world *w, struct sim_node *n, struct rebalancer_event event)
{
    n->ordered = true;
    n->order_until_ms = event.u.order.until_ms;
    event.type = REBALANCER_ORDER;
    feed(w, n, event);
}

void node_look(struct world *w, struct sim_node *n)
{
    stewards_judge_clock(w, n);
    for (uint32_t i = 0; i < w->n; i++) {
        struct rebalancer_event event = {.type = REBALANCER_SEEN};
        bool up =
                 w->nodes[i].r && !is_cut(w, n->index, i) && !(w->healing.blind[n->index] >> i & 1),
             cut;

        if (!w->healed && chance(w, 2))
            up = !up; /* a rumour */
        cut = up && !w->healed && chance(w, 1);
        if (i == n->index || n->seen[i] == up + cut)
            continue;
        n->seen[i] = (uint8_t)(up + cut);
        event.u.seen.id = id_of(i);
        event.u.seen.up = up;
        event.u.seen.cut = cut;
        feed(w, n, event);
    }
}

/* ---- the register ------------------------------------------------------------------------ */

static void store(struct world *w, struct sim_node *n, const struct register_effect *e)
{
    struct item item = item_of(n, ITEM_SYNCED);

    n->writing = true;
    n->of_promise = strcmp(e->name, REGISTER_FACT_PROMISE) == 0;
    keep(&n->value, e->value);
    if (!n->of_promise)
        levels_accept(w, n, e->value);
    item.a = e->cookie;
    later(w, !w->healed && chance(w, 5) ? draw(w, 50000, 800000) : draw(w, 200, 4000), item);
}

/* It is on disk after a while, and served then. */
static void keep_ring(struct world *w, struct sim_node *n, struct slice ring)
{
    struct item item = item_of(n, ITEM_KEPT);

    check_decided(w, ring);
    item.bytes = blob_copy(ring);
    later(w, draw(w, 200, 20000), item);
}

static void answer(struct world *w, struct sim_node *n, const struct register_effect *e)
{
    struct item item = item_of(n, ITEM_CHANGED);

    if (e->outcome == REGISTER_REFUSED || (e->outcome == REGISTER_BUSY && !n->finds_out))
        failed("node %u's ring is refused: %s", n->index, e->why ? e->why : "busy");
    if (e->ring.len > 0)
        keep_ring(w, n, e->ring);
    if (e->id == FIND_OUT) {
        n->finds_out = false;
        return;
    }
    item.a = e->outcome;
    item.b = e->epoch;
    later(w, 0, item);
}

static void feed_register(struct world *w, struct sim_node *n, struct register_event event)
{
    static struct register_effects fx;

    event.now_ms = w->now_us / 1000;
    run_as(n);
    register_step(n->r, &event, &fx);
    run_as(NULL);
    for (uint32_t i = 0; i < fx.n; i++) {
        const struct register_effect *e = &fx.list[i];

        w->hash = (w->hash ^ e->type ^ e->epoch << 8 ^ w->now_us) * 0x100000001b3u;
        if (e->type == REGISTER_SEND)
            send(w, n, &e->to, &e->msg);
        else if (e->type == REGISTER_STORE)
            store(w, n, e);
        else if (e->type == REGISTER_PUBLISH)
            keep_ring(w, n, e->ring);
        else
            answer(w, n, e);
    }
    ask_tick(w, n, 0, register_deadline_ms(n->r));
}

static void ask_register(struct world *w, struct sim_node *n)
{
    struct register_event event = {.type = n->is_read ? REGISTER_READ : REGISTER_CHANGE};

    if (n->is_read) {
        event.u.read.until_ms = n->ask_until_ms;
    } else {
        event.u.change.until_ms = n->ask_until_ms;
        event.u.change.ring = buf_slice(&n->wanted);
    }
    feed_register(w, n, event);
}

/* ---- events ------------------------------------------------------------------------------ */

static struct ring *unpack(struct world *w, struct slice packed)
{
    struct wire_ring wire;
    struct ring *ring;

    arena_reset(&w->arena, WIRE_ARENA_BUDGET_RING);
    if (wire_ring_unpack(packed, &w->arena, &wire) < 0 || ring_new(&wire, NULL, NULL, &ring) < 0)
        failed("what is served is no ring");
    return ring;
}

/* The node unpacks the ring, and packs it again for its disk. False: it does not know the level. */
static bool take_ring(struct world *w, const struct sim_node *n, struct slice packed,
                      struct ring **ret, struct buf *ret_bytes)
{
    struct wire_ring wire;
    int rc;

    arena_reset(&w->arena, WIRE_ARENA_BUDGET_RING);
    run_as(n);
    rc = wire_ring_unpack(packed, &w->arena, &wire);
    if (rc == 0)
        rc = ring_new(&wire, NULL, NULL, ret);
    if (rc == 0)
        rc = wire_ring_pack(ring_wire(*ret), ret_bytes);
    run_as(NULL);
    if (rc < 0 && rc != -ERR_LEVEL)
        failed("what is served is no ring");
    return rc == 0;
}

/* Whoever reads why it has ended starts the new version on it. */
static void end_outdated(struct world *w, struct sim_node *n)
{
    w->totals->n_outdated++;
    node_crash(w, n);
    n->is_outdated = true;
    if (w->healed)
        node_start(w, n);
    else
        later(w, draw(w, 0, 3000000), item_of(n, ITEM_START));
}

void node_serve(struct world *w, struct sim_node *n, struct slice packed)
{
    struct rebalancer_event event = {.type = REBALANCER_RING};
    struct buf bytes;
    struct ring *ring;

    buf_init(&bytes);
    if (!take_ring(w, n, packed, &ring, &bytes)) {
        end_outdated(w, n);
        return;
    }
    if (n->ring && ring_epoch(ring) <= ring_epoch(n->ring)) {
        ring_unref(ring);
        buf_deinit(&bytes);
        return;
    }
    if (n->ring && ring_next_fault(n->ring, ring))
        failed("node %u refuses a decided ring: %s", n->index, ring_next_fault(n->ring, ring));
    levels_check_form(w, n, ring_epoch(ring), buf_slice(&bytes));
    levels_store_ring(n, ring_wire(ring));
    keep(&n->kept, buf_slice(&bytes));
    buf_deinit(&bytes);
    event.u.ring = ring;
    ring_unref(n->ring);
    n->ring = ring;
    feed_register(w, n,
                  (struct register_event){.type = REGISTER_RING, .u.ring = buf_slice(&n->kept)});
    feed(w, n, event);
    follow_ring(w, n);
    parts_tell_workers(w, n, ITEM_TAKEN);
}

static void recv_message(struct world *w, struct sim_node *n, const struct item *item)
{
    struct wire_peer msg;
    struct arena arena;

    if (is_cut(w, n->index, (uint32_t)item->a))
        return;
    arena_init(&arena, WIRE_ARENA_BUDGET(item->bytes->len));
    if (wire_peer_unpack(blob_slice(item->bytes), &arena, &msg) < 0)
        failed("a message cannot be unpacked");
    if (msg.type == PEER_DEMAND || msg.type == PEER_REPORT || msg.type == PEER_REPORT_REPLY ||
        msg.type == PEER_MARK || msg.type == PEER_OVERDUE || msg.type == PEER_MARK_REPLY ||
        msg.type == PEER_REACH || msg.type == PEER_REACH_REPLY) {
        struct rebalancer_event event = {.type = REBALANCER_MESSAGE};

        event.u.message.from = id_of((uint32_t)item->a);
        event.u.message.msg = &msg;
        feed(w, n, event);
    } else {
        struct register_event event = {.type = REGISTER_MESSAGE};

        event.u.message.from = id_of((uint32_t)item->a);
        event.u.message.msg = &msg;
        feed_register(w, n, event);
    }
    arena_deinit(&arena);
}

static void write_down(struct sim_node *n)
{
    n->writing = false;
    keep(n->of_promise ? &n->promise : &n->accepted, buf_slice(&n->value));
}

static void tick(struct world *w, struct sim_node *n, const struct item *item)
{
    if (item->a != n->tick[item->worker])
        return;
    n->tick_us[item->worker] = UINT64_MAX;
    if (item->worker == 0)
        feed_register(w, n, (struct register_event){.type = REGISTER_TICK});
    else
        feed(w, n, (struct rebalancer_event){.type = REBALANCER_TICK});
}

void node_handle(struct world *w, struct sim_node *n, const struct item *item)
{
    struct register_event stored = {.type = REGISTER_STORED};
    struct rebalancer_event changed = {.type = REBALANCER_CHANGED};
    struct rebalancer_event marked = {.type = REBALANCER_MARKED};

    switch ((enum item_type)item->type) {
    case ITEM_TICK:
        tick(w, n, item);
        break;
    case ITEM_MESSAGE:
        recv_message(w, n, item);
        break;
    case ITEM_SYNCED:
        write_down(n);
        stored.u.stored.cookie = item->a;
        feed_register(w, n, stored);
        break;
    case ITEM_KEPT:
        node_serve(w, n, blob_slice(item->bytes));
        break;
    case ITEM_ASK:
        ask_register(w, n);
        break;
    case ITEM_CHANGED:
        changed.u.changed.outcome = (enum register_outcome)item->a;
        changed.u.changed.epoch = item->b;
        feed(w, n, changed);
        break;
    case ITEM_FILL:
        come_on(w, n, item->a);
        break;
    case ITEM_MARKED:
        marked.u.marked.level = (uint32_t)item->a;
        marked.u.marked.error = levels_marked(n, item);
        feed(w, n, marked);
        break;
    case ITEM_TAKEN:
        n->workers_epoch = item->a > n->workers_epoch ? item->a : n->workers_epoch;
        break;
    case ITEM_SIZES:
        feed(w, n,
             (struct rebalancer_event){.type = REBALANCER_SIZES,
                                       .u.sizes = w->healing.story ? healings_report(w, n)
                                                                   : stewards_report(w, n)});
        break;
    case ITEM_ASKED:
        feed(w, n,
             (struct rebalancer_event){.type = REBALANCER_WORKERS, .u.workers = parts_reached(n)});
        break;
    default:
        break;
    }
}

/* ---- life -------------------------------------------------------------------------------- */

/* It has accepted a later ring than it serves. If that was decided, perhaps nobody else knows. */
static void find_out(struct world *w, struct sim_node *n)
{
    struct register_event event = {.type = REGISTER_READ,
                                   .u.read = {.id = FIND_OUT, .until_ms = UINT64_MAX}};
    struct register_accepted accepted;
    struct ring *ring;

    if (n->accepted.len == 0 || register_accepted_unpack(buf_slice(&n->accepted), &accepted) < 0)
        return;
    ring = unpack(w, accepted.ring);
    n->finds_out = ring_epoch(ring) > ring_epoch(n->ring);
    ring_unref(ring);
    if (n->finds_out)
        feed_register(w, n, event);
}

struct slice node_address(const struct sim_node *n)
{
    static const char *const addresses[] = {"p:1", "p:2", "p:3", "p:4", "p:5"};

    return slice_str(addresses[n->n_moved % 5]);
}

/* Nobody who voted before can decide anything else (jobs_recover.c). */
static void hear_recovered(struct world *w, struct sim_node *n)
{
    if (w->recovered.len > 0)
        node_serve(w, n, buf_slice(&w->recovered));
}

void node_start(struct world *w, struct sim_node *n)
{
    struct register_config config = {.self = id_of(n->index),
                                     .boot = ++n->boot,
                                     .seed = prng_next(&w->prng),
                                     .promise = buf_slice(&n->promise),
                                     .accepted = buf_slice(&n->accepted),
                                     .ring = buf_slice(&n->kept)};
    uint32_t life;

    levels_start(w, n);
    n->n_moved += n->life > 0 && !w->healed && chance(w, 20);
    life = ++n->life;
    n->tick_us[0] = n->tick_us[1] = UINT64_MAX;
    n->b = rebalancer_new(&config.self, prng_next(&w->prng));
    run_as(n);
    if (register_new(&config, &n->r) < 0 || !n->b)
        failed("node %u does not start", n->index);
    run_as(NULL);
    rebalancer_set_addresses(n->b, slice_str("c:1"), node_address(n));
    stewards_start(w, n);
    node_serve(w, n, buf_slice(&n->kept));
    hear_recovered(w, n);
    if (n->life == life) /* else it did not know the level of that ring, and has ended */
        find_out(w, n);
}

static void stop(struct sim_node *n)
{
    register_free(n->r);
    rebalancer_free(n->b);
    ring_unref(n->ring);
    n->r = NULL;
    n->b = NULL;
    n->ring = NULL;
}

void node_crash(struct world *w, struct sim_node *n)
{
    if (n->writing && chance(w, 50))
        write_down(n); /* it is there, and nobody heard of it */
    levels_crash(w, n);
    n->writing = n->ordered = n->finds_out = false;
    n->raises_to = 0;
    n->n_fills = 0;
    n->seal_until_ms = 0;
    memset(n->seen, 0, sizeof(n->seen));
    n->life++;
    stop(n);
    w->totals->n_crashes++;
}

void node_free(struct sim_node *n)
{
    stop(n);
    buf_deinit(&n->promise);
    buf_deinit(&n->accepted);
    buf_deinit(&n->kept);
    buf_deinit(&n->value);
    buf_deinit(&n->wanted);
}
