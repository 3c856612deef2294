/* node: the real workers of one node, and a small edge that carries their effects out.
 *
 * A worker's step is instantaneous; what comes of it (messages, reads, syncs, answers) becomes
 * items with delays of their own. Bytes cross from one machine to another packed, so no worker can
 * lean on the memory of another. Control's part (links that come and go, rings) reaches each worker
 * in order, but each worker at its own time. */
#include "tests/sim/feed.h"
#include "tests/sim/queries.h"

#include <stdio.h>
#include <stdlib.h>

#include "server/core/batch/batch.h"
#include "server/core/ring/store_indexes.h"
#include "server/core/strong/strong_impl.h"

/* Slots are filled by comparing, so somebody has to; but all else is left to requests. */
#define HARDLY_EVER_MS 3600000u

static uint64_t drifted_us(const struct world *w, const struct node *n)
{
    int64_t t = (int64_t)w->now_us;

    return (uint64_t)(t + t / 1000000 * n->drift_ppm);
}

uint64_t node_mono_ms(const struct world *w, const struct node *n)
{
    return 1000 * (n->index + 1) + drifted_us(w, n) / 1000;
}

uint64_t node_wall_ms(const struct world *w, const struct node *n)
{
    return WALL_BASE_MS + drifted_us(w, n) / 1000 + (uint64_t)n->skew_ms + w->misled_ms;
}

bool node_is_owner(const struct world *w, const struct node *n, uint32_t worker,
                   const struct wire_replica *slot)
{
    return ring_owner(parts_ring_of(w, slot), slot->partition, n->n_workers) == worker;
}

int node_read_fact(const struct world *w, const struct node *n, struct floor_fact *fact)
{
    uint32_t p = fact->partition, i = w->n_rings - 1;

    while (i > 0 && p >= SIM_PARTITIONS && p < ring_wire(w->rings[i - 1])->n_partitions &&
           ring_home(w->rings[i], p, n->index).incarnation != fact->incarnation)
        i--;
    fact->number = floor_fact_number(w->rings[i], p);
    return floor_fact_read(n->disk.store, 0, fact);
}

/* ---- effects ----------------------------------------------------------------------------- */

static void reply(struct world *w, struct node *n, uint32_t worker, const struct effect *e)
{
    struct wire_response screened = e->u.reply.response, *res = &screened;
    struct item item = {.type = ITEM_ANSWER, .a = e->u.reply.conn};

    trash_screen_reply(w, worker_ring(n->workers[worker]), item.a, res);
    if (res->type != RESULT_TXN || res->u.txn.outcome != TXN_RESERVED) { /* it touches no record */
        feed_pause_check_reply(w, n, item.a, res);
        cutover_check_reply(w, n, item.a, res);
    }
    if (!w->history.calls[item.a].backup)
        majority_check_reply(w, n, worker, item.a, res);
    if (w->history.calls[item.a].reader)
        feed_check_reply(w, n, worker, item.a, res);
    else if (!w->history.calls[item.a].querier && !w->history.calls[item.a].backup)
        check_reply(w, n, worker, item.a, res);
    w->scratch.len = 0;
    if (wire_response_pack(res, &w->scratch) < 0) {
        sim_fail(w, "%s made an answer that cannot be packed", n->name);
        return;
    }
    item.bytes = blob_copy(buf_slice(&w->scratch));
    sim_push(w, w->now_us + n->slow_us + sim_delay(w, 2 * MS), item);
}

static void trace(struct world *w, struct node *n, uint32_t worker, const struct effect *e)
{
    w->stats.covers[COVER_TRACE + e->u.trace.type]++;
    if (e->u.trace.type == TRACE_RESTAMP_BLIND)
        linear_blind(w, e->u.trace.b);
    sim_trace(w, "%s.%u trace %d %llu %llu", n->name, worker, e->u.trace.type,
              (unsigned long long)e->u.trace.a, (unsigned long long)e->u.trace.b);
}

/* To the driver, which may never hear of it; it is told again. */
static void report(struct world *w, struct node *n, const struct effect *e)
{
    if (e->u.filling.filling.phase == FILL_PHASE_NONE)
        stages_ended(w, n, e->u.filling.filling.incarnation);
    if (!sim_chance(w, w->healed ? 0 : 100))
        sim_push(w, w->now_us + sim_delay(w, SECOND),
                 (struct item){.type = ITEM_HEARD,
                               .a = e->u.filling.filling.incarnation,
                               .b = e->u.filling.filling.phase});
}

static void carry_out(struct world *w, struct node *n, uint32_t worker)
{
    struct store_op ops[EFFECTS_MAX];
    size_t n_ops = 0;

    for (uint32_t i = 0; i < w->effects.n; i++) {
        const struct effect *e = &w->effects.list[i];

        switch (e->type) {
        case EFFECT_REPLY:
            reply(w, n, worker, e);
            break;
        case EFFECT_SEND:
            net_send(w, n, worker, &e->u.send.to, &e->u.send.msg);
            break;
        case EFFECT_GET:
            disk_read(w, n, worker, e, NULL);
            break;
        case EFFECT_SCAN:
        case EFFECT_LEAVES:
        case EFFECT_SUM:
        case EFFECT_INFO:
            background_read(w, n, worker, e);
            break;
        case EFFECT_PURGE:
            disk_purge(w, n, worker, e);
            break;
        case EFFECT_WIPE:
            disk_wipe(w, n, worker, e);
            break;
        case EFFECT_SAVE:
            salvage_save(w, n, worker, e);
            break;
        case EFFECT_FILLING:
            report(w, n, e);
            break;
        case EFFECT_LOAD:
            disk_load(w, n, worker, e);
            break;
        case EFFECT_STORE:
            ops[n_ops++] = e->u.store;
            break;
        case EFFECT_CLOSE_GAP: /* the model of the store has no gaps */
        case EFFECT_DEMAND:    /* no time bucket: see jobs_demand.c */
        case EFFECT_SLOW:      /* no threshold is set */
            break;
        case EFFECT_TRACE:
            trace(w, n, worker, e);
            break;
        }
    }
    if (n_ops > 0)
        disk_submit(w, n, worker, ops, n_ops);
}

/* ---- steps ------------------------------------------------------------------------------- */

static void arm_tick(struct world *w, struct node *n, uint32_t worker)
{
    uint64_t at_ms = worker_deadline_ms(n->workers[worker]), now_ms = node_mono_ms(w, n);
    uint64_t at_us;

    if (at_ms == UINT64_MAX && !n->owed_us[worker]) {
        n->tick_us[worker] = SIM_NEVER;
        return;
    }
    at_us = at_ms == UINT64_MAX ? SIM_NEVER
                                : w->now_us + (at_ms > now_ms ? (at_ms - now_ms) * MS : 0) + 1;
    if (n->owed_us[worker] && n->owed_us[worker] < at_us)
        at_us = n->owed_us[worker] > w->now_us ? n->owed_us[worker] : w->now_us + 1;
    if (at_us == n->tick_us[worker])
        return;
    n->tick_us[worker] = at_us;
    sim_push(
        w, at_us,
        (struct item){
            .type = ITEM_TICK, .node = (uint16_t)n->index, .worker = (uint16_t)worker, .a = at_us});
}

/* A quarter of the runs make none. */
bool node_makes_batches(const struct world *w)
{
    return w->options.seed % 4 != 0;
}

/* As an edge, but not always: an edge makes no batches while its reads wait for the disk. */
static bool hurries(struct world *w)
{
    return node_makes_batches(w) && sim_chance(w, 900);
}

static void owe_step(struct world *w, struct node *n, uint32_t worker)
{
    if (!n->owed_us[worker])
        n->owed_us[worker] = w->now_us + 1 + sim_below(w, MS / 2);
}

/* Carries out the effects of a step for these events. False: the node has gone down meanwhile. */
static bool end_step(struct world *w, struct node *n, uint32_t worker, const struct event *in,
                     size_t n_events)
{
    uint32_t generation = n->generation;

    for (size_t i = 0; i < n_events; i++) {
        strong_check_step(w, n, worker, &in[i]);
        parts_check_step(w, n, worker, &in[i]);
    }
    timelines_look(w, n, worker);
    carry_out(w, n, worker);
    if (w->moves)
        stages_look(w, n, worker);
    return n->alive && n->generation == generation;
}

/* True if the batch that is sent next has several items, and asks several other nodes. */
static bool is_next_batch_wide(const struct worker *core)
{
    struct batch *const *open = core->batches->open;
    const struct batch *b = open[BATCH_WRITES] ? open[BATCH_WRITES] : open[BATCH_GETS];
    uint32_t n_others = 0;

    for (uint32_t i = 0; i < b->n_peers; i++)
        n_others += b->peers[i].to.kind == ADDR_NODE;
    return b->n_items > 1 && n_others > 1;
}

/* Reads for the worker's batches, and sends them too unless only_reads. False as for end_step. */
static bool step_batches(struct world *w, struct node *n, uint32_t worker, const struct event *in,
                         bool only_reads)
{
    struct event more = {.type = EVENT_MORE, .now_ms = in->now_ms, .wall_ms = in->wall_ms};
    struct worker *core = n->workers[worker];
    struct store *s = n->disk.store;

    while (batch_has_work(core) && !w->failed) {
        struct store_reads *reads = batch_wants_reads(core);

        if (!reads && only_reads)
            break;
        if (reads)
            store_get_many(s, worker, reads);
        if (reads && sim_chance(w, 30))
            reads->found[sim_below(w, reads->n)].error = -ERR_NOT_YET;
        w->stats.covers[reads ? COVER_BATCH_READ : COVER_BATCH_SENT]++;
        w->stats.covers[COVER_BATCH_WIDE] += !reads && is_next_batch_wide(core);
        w->stats.covers[COVER_STRONG_ITEMS] += !reads && core->batches->open[BATCH_WRITES] &&
                                               core->batches->open[BATCH_WRITES]->strong;
        batch_step(core, &more, &w->effects);
        if (!end_step(w, n, worker, &more, 1))
            return false;
        s->ops->read_end(s, worker);
    }
    return true;
}

static void step_run(struct world *w, struct node *n, uint32_t worker, const struct event *events,
                     size_t n_events)
{
    for (size_t at = 0, n_taken; at < n_events && !w->failed; at += n_taken) {
        const struct event *in = &events[at];

        n_taken = batch_step_run(n->workers[worker], in, n_events - at, &w->effects);
        w->stats
            .covers[in->type == EVENT_PEER ? COVER_RUN_OF_MESSAGES : COVER_RUN_OF_COMPLETIONS] +=
            n_taken > 1;
        if (!end_step(w, n, worker, in, n_taken) || !step_batches(w, n, worker, in, true))
            return;
    }
}

/* False: the event needs an ordinary step. */
static bool step_in_batch(struct world *w, struct node *n, uint32_t worker, const struct event *in,
                          size_t n_events)
{
    enum batch_taken taken;

    if (in->type == EVENT_STORED ||
        (in->type == EVENT_PEER && batch_runs_message(in->u.peer.msg->type))) {
        step_run(w, n, worker, in, n_events);
        return true;
    }
    taken = in->type == EVENT_REQUEST ? batch_take(n->workers[worker], in) : BATCH_NOT_TAKEN;
    w->stats.covers[COVER_BATCH_FULL] += taken == BATCH_FULL;
    if (taken == BATCH_FULL || (taken == BATCH_READABLE && sim_chance(w, 500)))
        step_batches(w, n, worker, in, taken != BATCH_FULL);
    return taken != BATCH_NOT_TAKEN;
}

static void step_alone(struct world *w, struct node *n, uint32_t worker, struct event *in)
{
    struct event more = {.type = EVENT_MORE, .now_ms = in->now_ms, .wall_ms = in->wall_ms};
    int r;

    if (in->type == EVENT_TICK && !step_batches(w, n, worker, in, false))
        return;
    if (in->type == EVENT_TICK)
        n->owed_us[worker] = 0;
    for (r = STEP_MORE; r == STEP_MORE && !w->failed; in = &more) {
        r = worker_step(n->workers[worker], in, &w->effects);
        if (!end_step(w, n, worker, in, 1))
            return;
    }
}

void node_step_run(struct world *w, struct node *n, uint32_t worker, struct event *events,
                   size_t n_events)
{
    struct worker_stats before = *worker_counters(n->workers[worker]);
    const struct worker_stats *after = worker_counters(n->workers[worker]);
    uint32_t generation = n->generation;
    struct event *in = events;
    bool is_tick = in->type == EVENT_TICK;

    for (size_t i = 0; i < n_events; i++) {
        events[i].now_ms = node_mono_ms(w, n);
        events[i].wall_ms = node_wall_ms(w, n);
    }
    n->set_back = n->set_back || in->wall_ms + LIMIT_CLOCK_AHEAD_MS < n->wall_most_ms;
    if (in->wall_ms > n->wall_most_ms)
        n->wall_most_ms = in->wall_ms;
    queries_note_step(w, n, worker);
    background_before_step(w, n, worker);
    in->is_in_batch = n_events > 1 || (in->type != EVENT_TICK && hurries(w));
    if (!in->is_in_batch || !step_in_batch(w, n, worker, in, n_events))
        step_alone(w, n, worker, in);
    if (!n->alive || n->generation != generation)
        return;
    w->stats.covers[COVER_SHARED] += after->n_shared - before.n_shared;
    w->stats.covers[COVER_SALVAGE_OFFERED] += after->n_offered - before.n_offered;
    w->stats.covers[COVER_HANDED_OVER] += after->n_handed_over - before.n_handed_over;
    w->stats.covers[COVER_TXN_FORWARDED] += after->n_txn_forwarded - before.n_txn_forwarded;
    w->stats.covers[COVER_TXN_LINGERED] += !list_empty(&n->workers[worker]->strong->lingering);
    if (in->is_in_batch || batch_has_work(n->workers[worker]))
        owe_step(w, n, worker);
    background_after_step(w, n, worker, is_tick);
    arm_tick(w, n, worker);
}

void node_step(struct world *w, struct node *n, uint32_t worker, struct event *in)
{
    node_step_run(w, n, worker, in, 1);
}

void node_tell(struct world *w, struct node *n, uint32_t worker, uint64_t delay_us,
               struct item item)
{
    uint64_t *last = &n->mail_us[0][worker];

    *last = w->now_us + delay_us > *last ? w->now_us + delay_us : *last;
    item.node = (uint16_t)n->index;
    item.worker = (uint16_t)worker;
    sim_push(w, *last, item);
}

static void tell_ring(struct world *w, struct node *n)
{
    for (uint32_t i = 0; n->alive && i < n->n_workers; i++)
        node_tell(w, n, i, sim_delay(w, 20 * MS), (struct item){.type = ITEM_RING, .a = n->ring});
}

/* Whoever hears that it is no member any more ends what it has begun, by that ring, and stops for
 * good; who hears that it is one, starts. */
void node_publish(struct world *w, struct node *n, uint32_t ring)
{
    if (n->paused_us > w->now_us) { /* later */
        sim_push(w, n->paused_us,
                 (struct item){.type = ITEM_PUBLISH, .node = (uint16_t)n->index, .a = ring});
        return;
    }
    if (n->boot > 0 && !members_has(w, n->ring, n))
        return; /* nobody talks to it any more */
    n->ring = ring > n->ring ? ring : n->ring;
    majority_raise_vote(n, w->rings[n->ring]);
    if (!members_has(w, n->ring, n)) {
        if (n->alive) {
            sim_trace(w, "%s is no member any more", n->name);
            tell_ring(w, n);
            node_stop(w, n);
        }
        return;
    }
    if (n->boot == 0)
        sim_push(w, w->now_us, (struct item){.type = ITEM_START, .node = (uint16_t)n->index});
    tell_ring(w, n);
}

void node_publish_first(struct world *w, struct node *n)
{
    n->ring = w->n_rings - 1;
    for (uint32_t k = 0; n->alive && k < n->n_workers; k++)
        node_tell(w, n, k, 0, (struct item){.type = ITEM_RING, .a = n->ring});
}

bool node_has_reached(const struct world *w, const struct node *n, uint64_t epoch)
{
    if (!n->alive || n->paused_us > w->now_us)
        return false;
    for (uint32_t i = 0; i < n->n_workers; i++)
        if (worker_reached_epoch(n->workers[i]) < epoch)
            return false;
    return true;
}

static void recv_mail(struct world *w, struct node *n, struct item *item)
{
    struct event in = {.type = EVENT_PEER};
    const struct worker_stats *counters = worker_counters(n->workers[item->worker]);
    uint64_t n_dropped = counters->n_dropped;
    struct wire_peer msg;
    struct slice body = slice_of(item->bytes->data + LIMIT_FRAME_HEADER_BYTES,
                                 item->bytes->len - LIMIT_FRAME_HEADER_BYTES);

    arena_reset(&w->arena, WIRE_ARENA_BUDGET(body.len));
    if (wire_peer_unpack(body, &w->arena, &msg) < 0) {
        sim_fail(w, "%s cannot unpack its own mail", n->name);
        return;
    }
    in.u.peer.from =
        (struct addr){.kind = ADDR_WORKER, .node = n->index, .worker = (uint32_t)item->a};
    in.u.peer.node = n->index;
    in.u.peer.msg = &msg;
    in.u.peer.waited_ms = node_mono_ms(w, n) - item->b;
    node_step(w, n, item->worker, &in);
    check_waited(w, n, &msg, in.u.peer.waited_ms, counters->n_dropped - n_dropped);
}

/* From level 5 on, two of three plain puts to lww buckets write a hash or a set. Their values are
 * no netstrings, which only unpacking checks. */
static void give_type(struct world *w, const struct ring *ring, uint64_t id,
                      struct wire_request *req)
{
    struct call *c = &w->history.calls[id];

    req->any_type = req->op == OP_GET;
    if (req->op == OP_PUT && !c->kind && !strong_has(w, c->key) && ring &&
        ring_wire(ring)->level >= LEVEL_TYPES)
        req->type = c->type = (uint8_t)(id % (TYPE_SET + 1));
}

static void recv_request(struct world *w, struct node *n, struct item *item)
{
    struct event in = {.type = EVENT_REQUEST};
    struct wire_request req;
    struct slice body = slice_of(item->bytes->data + LIMIT_FRAME_HEADER_BYTES,
                                 item->bytes->len - LIMIT_FRAME_HEADER_BYTES);

    arena_reset(&w->arena, WIRE_ARENA_BUDGET(body.len));
    if (wire_request_unpack(body, &w->arena, &req) < 0) {
        sim_fail(w, "%s cannot unpack a request", n->name);
        return;
    }
    queries_screen(w, item->a, &req);
    strong_word_command(w, item->a, &req);
    give_type(w, worker_ring(n->workers[item->worker]), item->a, &req);
    in.u.request.conn = item->a;
    in.u.request.request = &req;
    node_step(w, n, item->worker, &in);
}

static void recv_ring(struct world *w, struct node *n, const struct item *item)
{
    struct event in = {.type = EVENT_RING};
    struct floor_facts facts;

    if (floor_facts_read(n->disk.store, item->worker, w->rings[item->a],
                         worker_ring(n->workers[item->worker]), n->index, item->worker,
                         n->n_workers, &facts) < 0)
        sim_fail(w, "%s cannot read its floors", n->name);
    if (item->worker == 0 && store_indexes_define(n->disk.store, ring_wire(w->rings[item->a])) < 0)
        abort();
    in.u.ring.ring = w->rings[item->a];
    in.u.ring.facts = facts.list;
    in.u.ring.n_facts = facts.n;
    parts_note_closed(w, n, item->worker);
    parts_check_skip(w, worker_ring(n->workers[item->worker]), in.u.ring.ring);
    node_step(w, n, item->worker, &in);
    parts_check_taken(w, n, item->worker);
    floor_facts_free(&facts);
}

static void recv_stopped(struct world *w, struct node *n)
{
    bool idle = true;

    for (uint32_t i = 0; i < n->n_workers; i++)
        idle &= worker_idle(n->workers[i]);
    if (idle && store_mem_last_lsn(n->disk.store) == n->disk.store->ops->durable(n->disk.store)) {
        node_crash(w, n); /* nothing is left that a crash could take */
        return;
    }
    sim_push(w, w->now_us + 10 * MS,
             (struct item){.type = ITEM_STOPPED, .node = (uint16_t)n->index});
}

void node_item(struct world *w, struct node *n, struct item *item)
{
    struct event in = {.type = EVENT_TICK};

    switch ((enum item_type)item->type) {
    case ITEM_TICK:
        if (n->tick_us[item->worker] != item->a)
            return; /* armed for another time since */
        n->tick_us[item->worker] = 0;
        node_step(w, n, item->worker, &in);
        return;
    case ITEM_MAIL:
        recv_mail(w, n, item);
        return;
    case ITEM_MESSAGE:
        net_arrive(w, n, item);
        return;
    case ITEM_NODE_UP:
        sim_trace(w, "%s.%u hears that n%llu is up", n->name, item->worker,
                  (unsigned long long)item->a);
        in.type = EVENT_NODE_UP;
        in.u.node_up.node = (uint32_t)item->a;
        in.u.node_up.n_workers = (uint32_t)item->b;
        node_step(w, n, item->worker, &in);
        return;
    case ITEM_NODE_DOWN:
        sim_trace(w, "%s.%u hears that n%llu is down", n->name, item->worker,
                  (unsigned long long)item->a);
        in.type = EVENT_NODE_DOWN;
        in.u.node_down.node = (uint32_t)item->a;
        node_step(w, n, item->worker, &in);
        return;
    case ITEM_NODE_SEEN:
        if (item->b & SEEN_PACE) {
            in = (struct event){
                .type = EVENT_NODE_PACE,
                .u.node_pace = {(uint32_t)item->a, (uint32_t)item->b >> 1, item->b & 1}};
            node_step(w, n, item->worker, &in);
            return;
        }
        sim_trace(w, "%s.%u hears that n%llu is in state %llu", n->name, item->worker,
                  (unsigned long long)item->a, (unsigned long long)item->b);
        in.type = EVENT_NODE_SEEN;
        in.u.node_seen.node = (uint32_t)item->a;
        in.u.node_seen.state = (enum wire_member_state)item->b;
        node_step(w, n, item->worker, &in);
        return;
    case ITEM_NODE_FULL:
        in.type = EVENT_NODE_FULL;
        in.u.node_full.node = (uint32_t)item->a;
        in.u.node_full.full = item->b & 1;
        in.u.node_full.clock_off = item->b & 2;
        node_step(w, n, item->worker, &in);
        return;
    case ITEM_PERMIT:
        in.type = EVENT_PERMIT;
        in.u.permit.seal_until_ms = item->a;
        node_step(w, n, item->worker, &in);
        return;
    case ITEM_RING:
        recv_ring(w, n, item);
        return;
    case ITEM_REQUEST:
        recv_request(w, n, item);
        return;
    case ITEM_LOOK:
    case ITEM_VERDICT:
        verdict_item(w, n, item);
        return;
    case ITEM_LINEAGE:
    case ITEM_ASK:
    case ITEM_POSITION:
        copies_item(w, n, item);
        return;
    case ITEM_STOPPED:
        recv_stopped(w, n);
        return;
    default:
        disk_item(w, n, item);
        return;
    }
}

/* ---- life -------------------------------------------------------------------------------- */

void node_init(struct world *w, uint32_t index)
{
    struct node *n = &w->nodes[index];

    n->index = index;
    snprintf(n->name, sizeof(n->name), "n%u", index);
    for (size_t i = 0; i < WIRE_ID_BYTES; i++)
        n->id.b[i] = (uint8_t)prng_next(&w->prng);
    n->n_workers = 1 + (uint32_t)sim_below(w, SIM_WORKERS_MAX);
    disk_init(w, n);
}

static void free_workers(struct node *n)
{
    for (uint32_t i = 0; i < SIM_WORKERS_MAX; i++) {
        worker_free(n->workers[i]);
        n->workers[i] = NULL;
        n->tick_us[i] = n->owed_us[i] = 0;
        n->reaping[i] = false;
    }
    memset(n->mail_us, 0, sizeof(n->mail_us));
    memset(n->classes_seen, 0, sizeof(n->classes_seen));
}

void node_deinit(struct world *w, struct node *n)
{
    free_workers(n);
    disk_deinit(n);
}

void node_start(struct world *w, struct node *n)
{
    struct worker_config config = {.node_id = n->id,
                                   .node = n->index,
                                   .n_workers = n->n_workers,
                                   .boot = ++n->boot,
                                   .clock_bound_ms = n->disk.store->ops->clock_bound(n->disk.store),
                                   .name = slice_str(n->name),
                                   .software = slice_str("sim"),
                                   .ops_max = 256,
                                   .voted_epoch = &n->voted_epoch,
                                   .awaits_witnesses = &n->awaits_witnesses,
                                   .was_suspect = majority_is_suspect(w, n),
                                   .compare_ms =
                                       w->compare_ms || !w->moves ? w->compare_ms : HARDLY_EVER_MS,
                                   .purge_age_ms = w->purge_age_ms,
                                   .clock_watched = w->options.expiry,
                                   .clock_trust_ms = SIM_TRUST_MS,
                                   .load_bytes = w->options.seed % 2 ? 1 : 0};

    if (w->enabled[FAULT_TIGHT] && !w->healed) {
        config.ops_max = 2 + (uint32_t)sim_below(w, 8);
        config.inflight_bytes_max = 2000;
    }
    txn_configure(w, &config);
    feed_configure(w, &config);
    n->alive = true;
    n->started_us = w->now_us;
    n->stopping = false;
    n->wall_most_ms = node_wall_ms(w, n);
    n->set_back = config.clock_bound_ms > node_wall_ms(w, n) + CLOCK_START_MS;
    n->stamp_before = n->stamp_most;
    sim_trace(w, "%s starts: boot %llu, %u workers, clock bound %llu", n->name,
              (unsigned long long)n->boot, n->n_workers, (unsigned long long)config.clock_bound_ms);
    for (uint32_t i = 0; i < n->n_workers; i++) {
        config.worker = i;
        config.seed = prng_next(&w->prng);
        n->workers[i] = worker_new(&config);
        if (!n->workers[i])
            abort();
    }
    verdict_start(w, n);
    copies_start(w, n);
    regions_tell_truth(w, n);
    node_publish(w, n, n->ring);
    net_node_up(w, n->index);
}

void node_crash(struct world *w, struct node *n)
{
    uint32_t n_workers = 1 + (uint32_t)sim_below(w, SIM_WORKERS_MAX);

    sim_trace(w, "%s is down", n->name);
    for (uint32_t i = 0; i < n->n_workers && n->workers[i]; i++)
        parts_note_closed(w, n, i);
    n->alive = false;
    n->generation++;
    n->disturbed_us = w->now_us;
    n->paused_us = 0;
    free_workers(n);
    memset(n->stages, 0, sizeof(n->stages));
    disk_crash(w, n, n_workers);
    n->n_workers = n_workers;
    net_node_down(w, n->index);
    client_lost_node(w, n->index);
}

void node_stop(struct world *w, struct node *n)
{
    n->stopping = true;
    n->disturbed_us = w->now_us;
    for (uint32_t i = 0; i < n->n_workers && n->alive; i++) {
        struct event in = {.type = EVENT_STOP};

        node_step(w, n, i, &in);
    }
    sim_push(w, w->now_us + MS, (struct item){.type = ITEM_STOPPED, .node = (uint16_t)n->index});
}
