/* fast_path: lets a get or put use this worker's own slot in place.
 *
 * The slow path creates an operation with a timer, a message to this worker, a pending entry and a
 * count of replies. The fast path requires a slot on this worker that is READY, not sealed and not
 * suspect, in a partition that has no joining slot.
 *
 * A fast read is a client's get, or another coordinator's get that is not a leader's quorum read.
 * Its record must be durable, intact, unexpired and not an intent:
 *
 *   event --> worker_wants_fast_read --> caller reads the record --> worker_step_fast --> effects
 *                    | no                                                  | no
 *                    '----------------------> worker_step <----------------'
 *
 * No event can come between the check and the effects, so the check is not repeated after the read.
 * If one slot suffices, the effect is the reply, and no state is kept. If the get needs more, it
 * becomes an ordinary operation whose own slot has already replied, and which asks the others. A
 * get of a hot key must not read before it is coalesced, so it takes the slow path then.
 *
 * A write to an lww bucket goes to the other slots as usual, and straight to the store. If the ring
 * has one slot per partition, it is also acknowledged straight from the store's completion. It
 * keeps its operation and its pending entry, because it must be answered at its deadline if the
 * disk hangs, and get a new timestamp if it is superseded. So it can fall back to the slow path at
 * either end.
 *
 * The fast path handles no errors. Anything that could be refused takes the slow path, which
 * decides as if this file did not exist. tests/unit/core/test_fast_path.c compares the results of
 * both.
 */
#include "server/core/fast_path.h"
#include "server/core/replica/recent_writes.h"
#include "server/core/replica/replica.h"
#include "server/core/report/gauge.h"
#include "server/core/request/coalesce.h"
#include "server/core/request/coordinator.h"
#include "server/core/request/cutover_pause.h"
#include "server/core/request/hedge.h"
#include "server/core/request/slow_trace.h"
#include "server/core/ring/trash.h"
#include "server/core/seam/forwarding.h"
#include "server/core/upkeep/floor.h"
#include "server/core/upkeep/heal.h"

static bool is_open(const struct worker *w)
{
    return w->ring && !w->stopping && !w->slow_path_only && !w->nodes[w->node].was_suspect;
}

/* The index of this worker's slot in the entry, or -1 if it has none that may take the fast
 * path. */
static int own_slot(const struct worker *w, uint32_t partition, const struct ring_entry *entry)
{
    int own = -1;

    for (uint32_t s = 0; s < entry->n_slots; s++) {
        if (ring_slot_fills(&entry->slots[s]))
            return -1;
        if (entry->slots[s].state == SLOT_READY && entry->slots[s].node == w->node)
            own = (int)s;
    }
    if (ring_owner(w->ring, partition, w->n_workers) != w->index || !floor_serves(w, partition))
        return -1;
    return own;
}

/* The place that came with an event, if it is for this ring; else NULL. */
static const struct ring_place *known_place(const struct worker *w,
                                            const struct forwarding_place *place)
{
    return place && place->ring_epoch == ring_epoch(w->ring) ? &place->in_ring : NULL;
}

/* ---- a read, before the store is asked ----------------------------------------------------- */

/* Finds this worker's slot of the key. False: there is none that may answer on the fast path. */
static bool find_slot(const struct worker *w, const struct key *key, const struct ring_place *known,
                      enum wire_level level, struct fast_read *ret)
{
    struct ring_place place = known ? *known : ring_locate(w->ring, key);
    struct ring_entry entry;
    int own;

    if (place.partition == RING_CLOSED)
        return false;
    ring_lookup(w->ring, place.partition, &entry);
    own = own_slot(w, place.partition, &entry);
    if (own < 0)
        return false;
    ret->key = key;
    ret->token = place.token;
    ret->asks_others = level != LEVEL_ONE && entry.n_slots > 1;
    if (ret->asks_others && entry.n_counted < 2)
        return false;
    ret->replica = (struct wire_replica){.partition = place.partition,
                                         .slot = (uint32_t)own,
                                         .incarnation = entry.slots[own].incarnation,
                                         .fence = entry.fence};
    return ring_has_bucket(w->ring, key->bucket);
}

/* Reading the record of a get that is then refused would add to the overload. */
static bool has_room(const struct worker *w, const struct event *in)
{
    return w->ops_used - w->n_writes < w->reads.limit || in->u.request.is_forwarded;
}

static bool serves_client(const struct worker *w, const struct event *in, struct fast_read *ret)
{
    const struct wire_request *req = in->u.request.request;
    uint64_t waited_ms = in->u.request.waited_ms;

    if (req->is_watch || waited_ms >= worker_patience_ms(req))
        return false;
    if (w->has_switch && (pause_error(w, req).code || trash_of_key(w->ring, &req->key)))
        return false;
    ret->left_ms = worker_patience_ms(req) - waited_ms;
    if (!find_slot(w, &req->key, known_place(w, in->u.request.place), req->level, ret))
        return false;
    if (ret->asks_others)
        return !coalesce_may_gather(w, ret->token) && has_room(w, in) &&
               !hedge_is_slow(&w->nodes[w->node], in->now_ms);
    /* A reopened partition must not answer "absent" while the old one may still serve. */
    return req->level == LEVEL_ONE || ring_wire(w->ring)->n_drops == 0;
}

static bool serves_peer(const struct worker *w, const struct event *in, struct fast_read *ret)
{
    const struct wire_peer *msg = in->u.peer.msg;
    uint64_t waited_ms = in->u.peer.waited_ms;
    const struct wire_replica *asked = &msg->replica, *own = &ret->replica;

    if (msg->term || msg->u.get.validates || waited_ms >= msg->deadline_ms)
        return false;
    if (w->has_switch && msg->ring_epoch < ring_epoch(w->ring))
        return false;
    ret->left_ms = msg->deadline_ms - waited_ms;
    return find_slot(w, &msg->u.get.key, known_place(w, in->u.peer.place), LEVEL_ONE, ret) &&
           asked->partition == own->partition && asked->slot == own->slot &&
           asked->incarnation == own->incarnation && asked->fence == own->fence;
}

/* Not inlined, so that other events do not pay for its stack frame. */
static __attribute__((noinline)) bool serves_get(const struct worker *w, const struct event *in,
                                                 struct fast_read *ret)
{
    if (!is_open(w))
        return false;
    if (in->type == EVENT_REQUEST)
        return serves_client(w, in, ret);
    return serves_peer(w, in, ret);
}

bool worker_wants_fast_read(const struct worker *w, const struct event *in, struct fast_read *ret)
{
    if (in->type == EVENT_REQUEST)
        return in->u.request.request->op == OP_GET && serves_get(w, in, ret);
    return in->type == EVENT_PEER && in->u.peer.msg->type == PEER_GET && serves_get(w, in, ret);
}

/* ---- a read, with its record --------------------------------------------------------------- */

/* False if the record has expired, or the node cannot tell. *ret_ttl_ms: 0 if it never does. */
static bool lives(const struct worker *w, const struct state *state, uint64_t *ret_ttl_ms)
{
    uint64_t time_ms;

    *ret_ttl_ms = 0;
    if (!state->expires_ms)
        return true;
    if (state->hollow || !clock_expiry_ms(&w->clock, w->now_ms, true, &time_ms) ||
        state->expires_ms <= time_ms)
        return false;
    *ret_ttl_ms = state->expires_ms - time_ms;
    return true;
}

static void answer_client(struct worker *w, const struct event *in, const struct fast_read *g,
                          uint64_t ttl_ms, struct effects *out)
{
    const struct state *state = &g->state;
    const struct wire_request *req = in->u.request.request;
    bool found = state->kind != STATE_NONE && !state->deleted;
    struct wire_response *res;

    worker_adopt_time(w, req->hlc, out);
    hedge_earn(w);
    latency_add(&w->front, w->now_ms, 0);
    w->tag = in->u.request.tag;
    res = worker_emit_reply(w, in->u.request.conn, req->id, RESULT_GET, out);
    res->u.get = (struct wire_get_result){.found = found,
                                          .value = found ? state->value : (struct slice){0},
                                          .version = state_shown_version(state),
                                          .replicas = 1,
                                          .expires_ms = state->expires_ms,
                                          .ttl_ms = ttl_ms,
                                          .type = state->type};
    *worker_reply_subject(res) = (struct subject){.bucket = req->key.bucket,
                                                  .partition = g->replica.partition,
                                                  .key = req->key.partition,
                                                  .token = g->token};
    if (in->u.request.queued_ms >= w->slow_ms) {
        w->queued_ms = in->u.request.queued_ms;
        slow_trace_tell_queued(w, in->u.request.conn, req, res, out);
    }
}

static void answer_peer(struct worker *w, const struct event *in, const struct fast_read *g,
                        struct effects *out)
{
    const struct wire_peer *msg = in->u.peer.msg;
    struct effect *e;

    w->stats.n_peer_in++;
    worker_adopt_time(w, msg->hlc, out);
    e = worker_emit(out, EFFECT_SEND);
    e->u.send.to = in->u.peer.from;
    e->u.send.owner = NULL;
    replica_reply_init(w, &e->u.send.msg, PEER_GET_REPLY, msg->id, &g->replica, 0);
    replica_show(w, &g->state, msg->u.get.brief, &e->u.send.msg);
}

static inline void note_read(struct worker *w, const struct fast_read *g)
{
    replica_note_shown(w, &g->replica, g->token, &g->state, w->now_ms + g->left_ms);
    w->n_served[g->replica.partition]++;
    if (bucket_is_own(g->key->bucket))
        gauge_note(w, g->replica.partition, g->token, g->key);
}

/* Begins the get's operation, with the record as the reply of its own slot. */
static void ask_others(struct worker *w, const struct event *in, const struct fast_read *g,
                       struct effects *out)
{
    const struct wire_request *req = in->u.request.request;
    struct ring_place place = {.token = g->token, .partition = g->replica.partition};
    struct wire_peer reply;
    struct op *op;

    worker_adopt_time(w, req->hlc, out);
    w->tag = in->u.request.tag;
    w->queued_ms = in->u.request.queued_ms;
    w->is_forwarded = in->u.request.is_forwarded;
    op = coordinator_take_at(w, in->u.request.conn, req, in->u.request.waited_ms, &place, out);
    if (!op || coalesce_gathers(w, op) || !coordinator_prepare(w, op, out))
        return;
    note_read(w, g);
    reply.replica = g->replica;
    replica_show(w, &g->state, false, &reply);
    get_start_local(w, op, g->replica.slot, &reply.u.get_reply, out);
}

bool worker_step_fast(struct worker *w, const struct event *in, const struct fast_read *g,
                      struct effects *out)
{
    uint64_t ttl_ms;

    worker_begin_step(w, in, out);
    if (g->error || g->lsn > w->durable_lsn || g->state.intent || !lives(w, &g->state, &ttl_ms))
        return false;
    if (g->asks_others) {
        ask_others(w, in, g, out);
        return true;
    }
    if (g->state.type && in->type == EVENT_REQUEST && !in->u.request.request->any_type)
        return false;
    note_read(w, g);
    if (in->type == EVENT_REQUEST)
        answer_client(w, in, g, ttl_ms, out);
    else
        answer_peer(w, in, g, out);
    return true;
}

/* ---- a write ------------------------------------------------------------------------------- */

bool fast_path_write(struct worker *w, const struct event *in, struct effects *out)
{
    const struct wire_request *req = in->u.request.request;
    struct addr self = {.kind = ADDR_SELF, .node = w->node, .worker = w->index};
    struct wire_peer msg;
    struct op *op;
    int own;

    if ((req->op != OP_PUT && req->op != OP_DELETE) || !is_open(w) || w->uprooted ||
        !list_empty(&w->stamping))
        return false;
    op = coordinator_take_at(w, in->u.request.conn, req, in->u.request.waited_ms,
                             known_place(w, in->u.request.place), out);
    if (!op)
        return true;
    if (op->is_strong || op->stamp || op->mirror) {
        coordinator_begin(w, op, out);
        return true;
    }
    if (!coordinator_prepare(w, op, out))
        return true;
    own = own_slot(w, op->partition, &op->entry);
    if (own < 0)
        put_start(w, op, out);
    else if (put_start_local(w, op, (uint32_t)own, &msg, out))
        replica_store(w, self, &msg, op->token, op->deadline_ms, op->bytes, out);
    return true;
}

bool fast_path_stored(struct worker *w, const struct store_done *done, struct effects *out)
{
    struct pending *p;
    struct op *op;
    uint32_t slot;

    if (!is_open(w) || ring_wire(w->ring)->n_slots != 1 || done->error)
        return false;
    p = pending_of(w, done->cookie);
    if (!p || p->kind != PENDING_PUT || p->from.kind != ADDR_SELF || id_owner(p->id) != OWNER_OP ||
        done->outcome != OUTCOME_STORED || p->to_pass)
        return false;
    op = op_of_message(w, p->id, &slot);
    if (!op || op->stage != STAGE_WRITE || w->now_ms >= op->deadline_ms ||
        op->entry.slots[slot].incarnation != p->replica.incarnation ||
        replica_check(w, &p->replica, USE_READ))
        return false;
    usage_cache_note(w->usage, p->replica.partition, p->header.value.len);
    if (w->has_feed)
        pending_note_stored(w, p);
    recent_writes_note(w, &p->replica, p->token, p->header.version);
    heal_note_reply(w, p->token, p->until_ms);
    latency_add(&w->nodes[w->node].writes, w->now_ms, w->now_ms - op->slots[slot].asked_ms);
    pending_free(w, p);
    slow_trace_note(w, op, slot);
    put_reply(w, op, 1, out);
    return true;
}
