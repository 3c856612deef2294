/* batch_take: decides whether a client's request may join a batch, and which slots it asks.
 *
 * The checks are those of ../request/coordinator.c, but only their good outcome is known here. A
 * request that fails one is left as it was, and the coordinator decides what becomes of it.
 *
 * A write gets its version here, so versions are in the order of arrival. An ordinary write sends
 * the open batch first (../worker.c), so that messages are in that order too.
 */
#include "proto/base/number.h"
#include "server/core/batch/batch.h"
#include "server/core/request/coalesce.h"
#include "server/core/request/coordinator.h"
#include "server/core/request/cutover_pause.h"
#include "server/core/request/expiry.h"
#include "server/core/request/fence_check.h"
#include "server/core/request/hedge.h"
#include "server/core/ring/trash.h"
#include "server/core/seam/forwarding.h"

/* Each is compiled into both of its callers, so that a get pays for no check of a write. */
#define TAKE_INLINE inline __attribute__((always_inline))

/* What the checks find out. */
struct plan {
    struct ring_place place;
    const struct own_slot *slot;
    uint32_t need;
    uint64_t seen; /* a write gets a version above this */
};

bool batch_looks_up_bucket(struct worker *w, uint32_t id)
{
    if (!w->ring || w->nodes[w->node].was_suspect || !ring_has_bucket(w->ring, id))
        return false;
    w->batches->bucket = (struct batch_bucket){.id = id,
                                               .is_strong = ring_bucket_is_strong(w->ring, id),
                                               .ttl_ms = ring_bucket_ttl_ms(w->ring, id)};
    return true;
}

static TAKE_INLINE bool is_plain(struct worker *w, const struct event *in)
{
    const struct wire_request *req = in->u.request.request;

    if (w->stopping || req->mirror || req->is_watch || req->is_handed ||
        in->u.request.waited_ms >= worker_patience_ms(req))
        return false;
    if (!batch_knows_bucket(w, req->key.bucket))
        return false;
    return !(w->has_switch && pause_error(w, req).code) &&
           (req->hlc <= w->clock.last || clock_adopt(&w->clock, w->wall_ms, req->hlc));
}

static TAKE_INLINE bool finds_slots(const struct worker *w, const struct event *in, struct plan *p)
{
    const struct wire_request *req = in->u.request.request;
    const struct forwarding_place *known = in->u.request.place;

    p->place = known && known->ring_epoch == w->ring_epoch ? known->in_ring
                                                           : ring_locate(w->ring, &req->key);
    if (!(p->slot = worker_own_slot(w, p->place.partition)))
        return false;
    p->need = quorum_need(req->level, p->slot->n_counted);
    p->seen = 0;
    if (bucket_is_own(req->key.bucket)) {
        const struct wire_row *row = ring_row(w->ring, p->place.partition);

        if (row->waits_for ||
            (w->has_switch && trash_of_row(ring_wire(w->ring), p->place.partition)))
            return false;
        p->seen = row->born_hlc;
    }
    return p->slot->n_up >= p->need;
}

/* A get that is answered from this worker's store waits for nothing, and so is not charged. But it
 * reserves the operation that it may become, and too many of those would leave writes no room. */
static TAKE_INLINE bool has_room(struct worker *w, const struct event *in, enum batch_kind kind)
{
    if (in->u.request.is_forwarded)
        return w->n_forwarded < w->forwarded_max;
    if (kind == BATCH_LOCAL_GETS)
        return w->ops_used - w->n_writes < w->reads.limit && !op_only_reserve_is_left(w);
    return !coordinator_is_overloaded(w, in->u.request.request);
}

/* ---- joining ------------------------------------------------------------------------------- */

static TAKE_INLINE struct batch *open_batch(struct worker *w, enum batch_kind kind)
{
    return w->batches->open[kind] ? w->batches->open[kind] : batch_open(w, kind);
}

static TAKE_INLINE struct batch_item *add_item(struct worker *w, struct batch *b,
                                               const struct event *in, const struct plan *p,
                                               enum batch_kind kind)
{
    const struct wire_request *req = in->u.request.request;
    struct batch_item *item = &b->items[b->n_items];
    uint8_t *at = b->bytes->data + b->n_bytes;

    assert(b->n_items < BATCH_ITEMS_MAX);
    item->conn = in->u.request.conn;
    item->id = req->id;
    item->tag = in->u.request.tag;
    item->token = p->place.token;
    item->partition = p->place.partition;
    item->deadline_ms = w->now_ms + worker_patience_ms(req) - in->u.request.waited_ms;
    item->queued_ms = (uint32_t)in->u.request.queued_ms;
    item->level = (uint8_t)req->level;
    item->need = (uint8_t)p->need;
    item->n_answers = 0;
    item->is_forwarded = in->u.request.is_forwarded;
    item->any_type = req->any_type;
    item->is_live_only = req->live_only;
    item->trace_id = req->trace_id;
    item->charged = 0;
    b->live |= 1u << b->n_items++;
    b->n_bytes += req->key.partition.len + req->key.sort.len;
    if (item->is_forwarded) {
        w->n_forwarded++;
    } else if (w->ops_used++, kind != BATCH_LOCAL_GETS) {
        item->charged = (uint32_t)op_cost_bytes(req);
        w->inflight_bytes += item->charged;
        w->n_writes += kind == BATCH_WRITES;
        w->write_bytes += kind == BATCH_WRITES ? item->charged : 0;
    }
    item->key = req->key;
    item->key.partition = slice_keep(&at, req->key.partition);
    if (req->key.sort.len)
        item->key.sort = slice_keep(&at, req->key.sort);
    return item;
}

static struct batch_peer *add_peer(const struct worker *w, struct batch *b, uint32_t node,
                                   uint32_t worker)
{
    struct batch_peer *peer = &b->peers[b->n_peers++];

    peer->to = (struct addr){
        .kind = node == w->node ? ADDR_SELF : ADDR_NODE, .node = node, .worker = worker};
    peer->asked = peer->answered = 0;
    return peer;
}

/* The last item is to ask this slot. */
static TAKE_INLINE void add_slot(const struct worker *w, struct batch *b, const struct plan *p,
                                 uint32_t slot)
{
    uint32_t node = p->slot->slots[slot].node, i = b->n_items - 1, worker = w->index;
    struct batch_peer *peer = b->peers, *end = peer + b->n_peers;

    if (w->nodes[node].n_workers != w->n_workers && node != w->node)
        worker = worker_owner_addr(w, node, p->place.partition).worker;
    while (peer < end && (peer->to.node != node || peer->to.worker != worker))
        peer++;
    if (peer == end)
        peer = add_peer(w, b, node, worker);
    peer->asked |= 1u << i;
    peer->slots[i] = (uint8_t)slot;
}

/* True unless any item fits. */
static TAKE_INLINE bool is_full(const struct batch *b)
{
    return b->n_items == BATCH_ITEMS_MAX || b->n_bytes > BATCH_BYTES - BATCH_ITEM_BYTES ||
           b->n_peers > BATCH_PEERS_MAX - LIMIT_SLOTS_MAX ||
           b->n_messages >= BATCH_MESSAGES_MAX - LIMIT_SLOTS_MAX;
}

/* ---- gets ---------------------------------------------------------------------------------- */

static bool has_barred_slot(const struct worker *w, const struct own_slot *slot)
{
    for (uint32_t left = slot->up; left; left &= left - 1)
        if (w->nodes[slot->slots[batch_first(left)].node].was_suspect)
            return true;
    return false;
}

/* The order holds for a wake-up, and most items have the same nodes. */
static TAKE_INLINE bool prefers(struct worker *w, struct batch *b, uint32_t node, uint32_t other)
{
    if ((b->preferred != node || b->passed_over != other) &&
        (b->preferred != other || b->passed_over != node)) {
        bool is_better = hedge_prefers_node(w, node, other);

        b->preferred = is_better ? node : other;
        b->passed_over = is_better ? other : node;
    }
    return b->preferred == node;
}

/* The timer makes operations of the gets, which then hedge. */
static void choose_slots(struct worker *w, struct batch *b, const struct plan *p)
{
    uint32_t others = p->slot->up & ~(1u << p->slot->own), n_peers = b->n_peers;
    const struct ring_slot *slots = p->slot->slots;

    for (uint32_t n = 1; n < p->need; n++) {
        uint32_t best = batch_first(others);

        for (uint32_t left = others & (others - 1); left; left &= left - 1)
            if (prefers(w, b, slots[batch_first(left)].node, slots[best].node))
                best = batch_first(left);
        others &= ~(1u << best);
        add_slot(w, b, p, best);
    }
    b->n_messages += p->need - 1;
    if (b->n_peers == n_peers && b->due_ms != UINT64_MAX)
        return;
    for (; others; others &= others - 1)
        batch_arm(w, b, w->now_ms + hedge_get_delay_ms(w, slots[batch_first(others)].node));
}

static enum batch_taken take_get(struct worker *w, const struct event *in)
{
    struct batch *b;
    struct plan p;

    if (!is_plain(w, in) || !finds_slots(w, in, &p))
        return BATCH_NOT_TAKEN;
    if (p.need == 1) {
        if (!has_room(w, in, BATCH_LOCAL_GETS) || !(b = open_batch(w, BATCH_LOCAL_GETS)))
            return BATCH_NOT_TAKEN;
        add_item(w, b, in, &p, BATCH_LOCAL_GETS);
        batch_mark_readable(w, b, b->n_items - 1);
        return is_full(b) ? BATCH_FULL : BATCH_READABLE;
    }
    if (coalesce_may_gather(w, p.place.token) || hedge_is_slow(&w->nodes[w->node], w->now_ms) ||
        (w->batches->bucket.is_strong && has_barred_slot(w, p.slot)) ||
        !has_room(w, in, BATCH_GETS) || !(b = open_batch(w, BATCH_GETS)))
        return BATCH_NOT_TAKEN;
    coalesce_count(w, p.place.token);
    hedge_earn(w);
    add_item(w, b, in, &p, BATCH_GETS);
    choose_slots(w, b, &p);
    return is_full(b) ? BATCH_FULL : BATCH_TAKEN;
}

/* ---- writes -------------------------------------------------------------------------------- */

static bool has_full_slot(const struct worker *w, const struct own_slot *slot)
{
    for (uint32_t left = slot->up; left; left &= left - 1)
        if (w->nodes[slot->slots[batch_first(left)].node].full)
            return true;
    return false;
}

static TAKE_INLINE bool may_write(struct worker *w, const struct wire_request *req)
{
    return !(req->op == OP_DELETE && req->u.stamp) &&
           req->key.partition.len + req->key.sort.len + req->value.len <= BATCH_ITEM_BYTES &&
           list_empty(&w->stamping) && !worker_lacks_level(w->ring, req) &&
           !(w->has_fence && fence_check_is_fenced(w, &req->key, 0));
}

/* All but the value. False: the clock gives no version or time now, and has not moved. */
static bool makes_state(struct worker *w, const struct wire_request *req, const struct plan *p,
                        struct state *ret)
{
    *ret = (struct state){.kind = STATE_LWW, .deleted = req->op == OP_DELETE};
    if (req->op == OP_PUT) {
        uint64_t ttl_ms =
            wire_life_is_set(&req->u.life) ? req->u.life.ttl_ms : w->batches->bucket.ttl_ms;

        ret->type = req->type;
        ret->expires_ms = req->u.life.expires_ms;
        if (ttl_ms && !expiry_after(w, p->need, ttl_ms, &ret->expires_ms))
            return false;
    }
    if (p->seen > w->clock.last)
        clock_adopt(&w->clock, w->wall_ms, p->seen);
    return (!req->until || clock_next(&w->clock, w->wall_ms) <= req->until) &&
           clock_stamp(&w->clock, w->wall_ms, &ret->version) == CLOCK_OK;
}

/* For the last item. */
static TAKE_INLINE enum batch_taken ask_all(struct worker *w, struct batch *b, const struct plan *p,
                                            uint64_t until)
{
    b->items[b->n_items - 1].until = until;
    b->items[b->n_items - 1].doubted = p->slot->down;
    b->n_messages += p->slot->n_up;
    for (uint32_t left = p->slot->up; left; left &= left - 1)
        add_slot(w, b, p, batch_first(left));
    for (uint32_t left = p->slot->down; left; left &= left - 1)
        w->nodes[p->slot->slots[batch_first(left)].node].missed = true;
    return is_full(b) ? BATCH_FULL : BATCH_TAKEN;
}

/* Its values follow its key in the batch's bytes. */
static __attribute__((noinline)) enum batch_taken
take_strong(struct worker *w, struct batch *b, const struct event *in, struct plan *p)
{
    const struct wire_request *req = in->u.request.request;
    struct batch_strong_item *strong = &b->strong_items[b->n_items];
    uint8_t *first = b->bytes->data + b->n_bytes;
    struct batched_write_room room = {first + req->key.partition.len + req->key.sort.len,
                                      first + BATCH_ITEM_BYTES};

    p->need = quorum_need(op_strong_level(req), p->slot->n_counted);
    if (p->slot->n_up < p->need || !batched_write_begin(w, req, p->place, &room, &strong->write,
                                                        &b->items[b->n_items].state)) {
        batch_settle(w, b);
        return BATCH_NOT_TAKEN;
    }
    strong->batch = b;
    strong->write.hand_over = batch_hand_over_write;
    b->strong |= 1u << b->n_items;
    add_item(w, b, in, p, BATCH_WRITES)->level = (uint8_t)op_strong_level(req);
    b->n_bytes = (size_t)(room.at - b->bytes->data);
    b->n_messages++; /* our slot may have to write its promise too */
    return ask_all(w, b, p, req->until);
}

static enum batch_taken take_write(struct worker *w, const struct event *in)
{
    const struct wire_request *req = in->u.request.request;
    struct batch_item *item;
    struct batch *b;
    struct plan p;
    uint8_t *at;

    if (!is_plain(w, in) || !may_write(w, req) || !finds_slots(w, in, &p) ||
        (p.slot->down && has_full_slot(w, p.slot)) || !has_room(w, in, BATCH_WRITES) ||
        !(b = open_batch(w, BATCH_WRITES)))
        return BATCH_NOT_TAKEN;
    if (w->batches->bucket.is_strong)
        return take_strong(w, b, in, &p);
    if (req->op == OP_UPDATE || !makes_state(w, req, &p, &b->items[b->n_items].state)) {
        batch_settle(w, b);
        return BATCH_NOT_TAKEN;
    }
    item = add_item(w, b, in, &p, BATCH_WRITES);
    at = b->bytes->data + b->n_bytes;
    item->state.value = slice_keep(&at, req->value);
    b->n_bytes += req->value.len;
    return ask_all(w, b, &p, req->until);
}

enum batch_taken batch_take(struct worker *w, const struct event *in)
{
    enum wire_op op = in->u.request.request->op;

    worker_take_times(w, in);
    if (op == OP_GET)
        return take_get(w, in);
    return op == OP_PUT || op == OP_DELETE || op == OP_UPDATE ? take_write(w, in) : BATCH_NOT_TAKEN;
}
