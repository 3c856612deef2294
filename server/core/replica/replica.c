/* replica: answers requests to the slots that live here, in the partitions that this worker owns.
 *
 * A request names (partition, slot, incarnation, fence version). It is served only if the ring
 * names that incarnation as living here, under the same fence version. The refusal is NOT_YET if
 * the sender knows a newer fence version or row, and NOT_OWNER if it uses an older one or the slot
 * lives elsewhere. The check is repeated when the store has answered. A request for a sibling
 * worker's partition is relayed to that worker. A row that waits takes no put
 * (../request/partition_state.h), and a slot that a split or merge has just made serves nobody for
 * one sync (../upkeep/split_handoff.h).
 *
 *   request --check--> pending --effect--> store --done event--> check --> gate --> reply
 *
 * The gate: a read may show a write that a crash could still erase. So its reply waits until the
 * store's durable log position (LSN) covers what the read revealed. The bytes of waiting replies
 * are copied, up to a bound. A put's done event comes only when it is durable, so puts need no
 * gate.
 *
 * Deadlines: a request past its deadline is dropped before the store is asked, and a read that
 * finishes too late is not answered. Nothing at all is sent then, least of all a refusal: the
 * coordinator of a put must go on assuming that this slot may hold it, and says so at its own
 * deadline. Only a sibling that relayed the request is told, so that it frees its entry. A put that
 * the store has taken is answered however late.
 *
 * Purge floors (floor.h): a pushed record is merged only above the slot's opened floor, which the
 * store reads when it takes the operation. A write-back names a slot that holds its record. If the
 * floor refuses it, the record is fetched from that slot, and the reply is NOT_YET meanwhile.
 *
 * Gets and puts of a strong key's leader must also pass the slot's promise (replica_promise.c). A
 * slot whose store was accepted as suspect refuses all that concerns a strong bucket, and its move.
 *
 * A dropped bucket is refused, also after the read: its records may be gone here already, and a
 * coordinator with an older ring must not take that for an answer. A retired bucket is refused to a
 * sender with an older ring, which may take it for the bucket in use (../ring/bucket_cutover.h,
 * C2).
 *
 * A first-hand put (stamped by a coordinator for a client) is refused if its clock is too far ahead
 * of ours. A record that arrives as state is merged whatever its time, and moves no clock.
 */
#include "server/core/replica/replica.h"
#include "server/core/barrier/barrier.h"
#include "server/core/record/intent.h"
#include "server/core/replica/recent_writes.h"
#include "server/core/report/gauge.h"
#include "server/core/ring/bucket_cutover.h"
#include "server/core/ring/trash.h"
#include "server/core/upkeep/antientropy.h"
#include "server/core/upkeep/feed_journal.h"
#include "server/core/upkeep/fill.h"
#include "server/core/upkeep/floor.h"
#include "server/core/upkeep/heal.h"
#include <assert.h>

/* ---- pending table ------------------------------------------------------------------------- */

/* The cookie of the entry's store effects or, for a relayed request, its id at the sibling. */
uint64_t pending_cookie(const struct worker *w, const struct pending *p)
{
    return id_make(p->kind == PENDING_RELAY ? OWNER_RELAY : OWNER_PENDING,
                   (uint64_t)p->generation << 32 | (uint64_t)(p - w->pendings));
}

inline struct pending *pending_of(struct worker *w, uint64_t cookie)
{
    uint32_t index = (uint32_t)cookie;
    struct pending *p;

    if (index >= WORKER_PENDING_MAX)
        return NULL;
    p = &w->pendings[index];
    return p->kind != PENDING_FREE && pending_cookie(w, p) == cookie ? p : NULL;
}

static enum replica_use use_of(const struct wire_peer *msg);

static inline __attribute__((always_inline)) struct pending *
take_pending(struct worker *w, enum pending_kind kind, struct addr from,
             const struct wire_peer *msg)
{
    struct pending *p;

    if (w->pendings_free != OP_NONE_INDEX) {
        p = &w->pendings[w->pendings_free];
        w->pendings_free = p->next_free;
    } else if (w->pendings_high < WORKER_PENDING_MAX) {
        p = &w->pendings[w->pendings_high++];
    } else {
        return NULL;
    }
    p->kind = (uint8_t)kind;
    p->reply_type = peer_table[msg->type].reply;
    p->from = from;
    p->until_ms = 0;
    p->id = msg->id;
    p->replica = msg->replica;
    p->bytes = NULL;
    p->pull = NULL;
    p->token = 0;
    p->source = 0;
    p->fills = p->lags = false;
    p->gated_bytes = 0;
    list_init(&p->gated);
    w->pendings_used++;
    return p;
}

struct pending *pending_new(struct worker *w, enum pending_kind kind, struct addr from,
                            const struct wire_peer *msg)
{
    struct pending *p = take_pending(w, kind, from, msg);

    if (!p)
        return NULL;
    p->n_shared = w->ring ? wire_ring_n_shared(ring_wire(w->ring)) : 0;
    p->fills = use_of(msg) == USE_FILL;
    return p;
}

inline void pending_free(struct worker *w, struct pending *p)
{
    list_remove(&p->gated);
    w->gated_bytes -= p->gated_bytes;
    worker_bury(w, p->bytes);
    p->bytes = NULL;
    if (p->pull)
        worker_bury(w, pull_job_end(p->pull));
    p->pull = NULL;
    if (p->to_pass) {
        worker_bury(w, p->to_pass);
        p->to_pass = NULL;
    }
    p->kind = PENDING_FREE;
    p->generation++;
    p->next_free = w->pendings_free;
    w->pendings_free = (uint32_t)(p - w->pendings);
    w->pendings_used--;
}

uint64_t replica_bands_landing(const struct worker *w)
{
    uint64_t bands = 0;

    for (const struct pending *p = w->pendings; p < w->pendings + w->pendings_high; p++)
        if (p->kind == PENDING_PUT)
            bands |= split_handoff_ended_bit(w, p->replica.partition, p->replica.incarnation);
    return bands;
}

void replica_deinit(struct worker *w)
{
    for (uint32_t i = 0; w->pendings && i < w->pendings_high; i++)
        if (w->pendings[i].kind != PENDING_FREE) {
            blob_unref(w->pendings[i].bytes);
            blob_unref(w->pendings[i].to_pass);
            blob_unref(pull_job_end(w->pendings[i].pull));
        }
}

/* ---- replies ------------------------------------------------------------------------------- */

void replica_reply_init(const struct worker *w, struct wire_peer *reply, enum wire_peer_type type,
                        uint64_t id, const struct wire_replica *replica, int error)
{
    if (type == PEER_GET_REPLY) /* the whole union is slow to clear */
        reply->u.get_reply = (struct wire_peer_get_reply){0};
    else if (type == PEER_PUT_REPLY)
        reply->u.put_reply = (struct wire_peer_put_reply){0};
    else
        memset(&reply->u, 0, sizeof reply->u);
    reply->type = type;
    reply->id = id;
    reply->replica = *replica;
    reply->error = error;
    reply->term = 0;
    reply->hlc = w->clock.last;
    reply->ring_epoch = w->ring_epoch;
    reply->deadline_ms = 0;
}

void replica_refuse(struct worker *w, struct addr from, const struct wire_peer *msg, int err,
                    struct effects *out)
{
    struct wire_peer reply;

    replica_reply_init(w, &reply, peer_table[msg->type].reply, msg->id, &msg->replica, err);
    worker_send(w, from, &reply, NULL, out);
}

void pending_refuse(struct worker *w, struct pending *p, int err, struct effects *out)
{
    struct wire_peer reply;

    replica_reply_init(w, &reply, p->reply_type, p->id, &p->replica, err);
    worker_send(w, p->from, &reply, NULL, out);
    pending_free(w, p);
}

/* True if a sibling relayed the request. That sibling keeps an entry until it gets a reply. */
static bool is_relayed(struct addr from, uint64_t id)
{
    return from.kind == ADDR_WORKER && id_owner(id) == OWNER_RELAY;
}

/* Drops a request that is past its deadline. */
static void drop(struct worker *w, struct addr from, const struct wire_peer *msg,
                 struct effects *out)
{
    w->stats.n_dropped++;
    if (is_relayed(from, msg->id))
        replica_refuse(w, from, msg, ERR_DEADLINE, out);
}

static void pending_drop(struct worker *w, struct pending *p, struct effects *out)
{
    w->stats.n_dropped++;
    if (is_relayed(p->from, p->id))
        pending_refuse(w, p, ERR_DEADLINE, out);
    else
        pending_free(w, p);
}

bool pending_gives_up(struct worker *w, struct pending *p, int err, struct effects *out)
{
    if (p->until_ms && p->until_ms <= w->now_ms)
        pending_drop(w, p, out);
    else if (err)
        pending_refuse(w, p, err, out);
    else
        return false;
    return true;
}

/* ---- may we answer? ------------------------------------------------------------------------ */

/* 0, or why the slot does not serve this purpose now. Only the worker that owns the partition
 * knows; other workers let the request pass, and relay it. */
static int check_use(const struct worker *w, uint32_t partition, const struct ring_slot *slot,
                     enum replica_use use)
{
    if (ring_owner(w->ring, partition, w->n_workers) != w->index)
        return 0;
    if (ring_slot_fills(slot))
        return use == USE_WRITE && fill_takes_puts(w, partition) ? 0 : ERR_NOT_YET;
    if (use == USE_FILL && fill_is_sealed(w, partition))
        return 0;
    return floor_serves(w, partition) ? 0 : ERR_NOT_YET;
}

static __attribute__((noinline)) int
check_by_ring(const struct worker *w, const struct wire_replica *r, enum replica_use use)
{
    struct ring_entry entry;

    if (!w->ring)
        return ERR_NOT_READY;
    if (r->partition >= ring_wire(w->ring)->n_partitions)
        return r->partition < LIMIT_PARTITIONS_MAX ? ERR_NOT_YET : ERR_BAD_REQUEST;
    ring_lookup(w->ring, r->partition, &entry);
    if (r->fence > entry.fence)
        return ERR_NOT_YET;
    if (r->slot >= entry.n_slots || r->fence < entry.fence ||
        entry.slots[r->slot].state == SLOT_NONE || entry.slots[r->slot].node != w->node ||
        entry.slots[r->slot].incarnation != r->incarnation)
        return ERR_NOT_OWNER;
    return check_use(w, r->partition, &entry.slots[r->slot], use);
}

static inline bool serves_plainly(const struct worker *w, const struct wire_replica *r)
{
    return own_slot_is(worker_own_slot(w, r->partition), r) && floor_serves(w, r->partition);
}

inline int replica_check(const struct worker *w, const struct wire_replica *r, enum replica_use use)
{
    return serves_plainly(w, r) ? 0 : check_by_ring(w, r, use);
}

static enum replica_use use_of(const struct wire_peer *msg)
{
    switch (msg->type) {
    case PEER_PUT: /* a slot that is being filled takes no strong write */
        return msg->u.put.state.kind == STATE_STRONG ? USE_READ : USE_WRITE;
    case PEER_COMPARE:
        return msg->u.compare.filling ? USE_FILL : USE_READ;
    case PEER_PULL:
        return msg->u.pull.filling ? USE_FILL : USE_READ;
    case PEER_FILL:
        return USE_FILL;
    default:
        return USE_READ;
    }
}

/* The incarnation that the sender is filling from our slot; 0 if the request is not for a fill. */
static uint64_t filling_of(const struct wire_peer *msg)
{
    return msg->type == PEER_FILL      ? msg->u.fill.incarnation
           : msg->type == PEER_COMPARE ? msg->u.compare.filling
           : msg->type == PEER_PULL    ? msg->u.pull.filling
                                       : 0;
}

/* False if the request is for a fill that our ring does not show yet. Such a fill gets nothing.
 * Once the ring shows it, no purge floor is agreed (replica_purge.c), so no record that it has
 * fetched can be purged without its knowledge. */
static bool knows_filling(const struct worker *w, const struct wire_peer *msg)
{
    const struct ring_move *move = ring_move(w->ring, msg->replica.partition);
    uint64_t incarnation = filling_of(msg);
    struct ring_entry e;

    if (!incarnation || (move && move->incarnation == incarnation))
        return true;
    ring_lookup(w->ring, msg->replica.partition, &e);
    for (uint32_t i = 0; i < e.n_slots; i++)
        if (ring_slot_fills(&e.slots[i]) && e.slots[i].incarnation == incarnation)
            return true;
    return false;
}

int pending_check(const struct worker *w, const struct pending *p)
{
    int err = replica_check(w, &p->replica, p->fills ? USE_FILL : USE_READ);

    if (!err && p->n_shared != wire_ring_n_shared(ring_wire(w->ring)))
        return ERR_NOT_OWNER;
    return err;
}

/* The bucket that a client's request is about; the default one for other requests. */
static uint32_t bucket_of(const struct wire_peer *msg)
{
    return msg->type == PEER_GET    ? msg->u.get.key.bucket
           : msg->type == PEER_PUT  ? msg->u.put.key.bucket
           : msg->type == PEER_SCAN ? msg->u.scan.bucket
                                    : BUCKET_DEFAULT;
}

/* True if the request counts on our slot to remember its promises and strong writes, and it may not
 * (../strong/README.md, T13). So does a move: the new slot would be trusted with what we have. */
static bool is_barred(const struct worker *w, const struct wire_peer *msg)
{
    const struct ring_move *move;
    struct ring_entry entry;

    if (!w->has_strong || !w->nodes[w->node].was_suspect)
        return false;
    ring_lookup(w->ring, msg->replica.partition, &entry);
    move = ring_move(w->ring, msg->replica.partition);
    return worker_node_barred(w, w->node, &entry) &&
           (msg->type == PEER_PROMISE || msg->type == PEER_LEAD ||
            ring_bucket_is_strong(w->ring, bucket_of(msg)) ||
            (move && move->incarnation == filling_of(msg)));
}

/* As bucket_of, but also for a request to the leader. */
static uint32_t bucket_served(const struct wire_peer *msg)
{
    return msg->type == PEER_LEAD ? msg->u.lead.key.bucket : bucket_of(msg);
}

static bool may_miss_switch(const struct worker *w, const struct wire_peer *msg)
{
    return w->has_switch && msg->ring_epoch < ring_epoch(w->ring) &&
           cutover_is_retired(ring_wire(w->ring), bucket_served(msg));
}

/* True if the sender does not know that these keys are in the trash, so it may serve a client. */
static bool misses_drop(const struct worker *w, const struct wire_peer *msg)
{
    const struct wire_ring *ring = ring_wire(w->ring);
    uint32_t bucket = bucket_served(msg);

    return msg->ring_epoch < trash_of_bucket(ring, bucket) ||
           (bucket_is_own(bucket) && msg->ring_epoch < trash_of_row(ring, msg->replica.partition));
}

int pending_check_read(const struct worker *w, const struct pending *p, int error)
{
    if (ring_has_dropped(w->ring, p->bucket))
        return ERR_UNKNOWN_BUCKET;
    return error ? -error : replica_check(w, &p->replica, USE_READ);
}

bool replica_locate(struct worker *w, struct addr from, const struct wire_peer *msg,
                    const struct key *key, struct effects *out, uint64_t *ret_token)
{
    struct ring_place place = ring_locate(w->ring, key);

    *ret_token = place.token;
    if (place.partition == msg->replica.partition)
        return true;
    replica_refuse(w, from, msg, ERR_BAD_REQUEST, out);
    return false;
}

/* ---- requests ------------------------------------------------------------------------------ */

static void recv_get(struct worker *w, struct addr from, const struct wire_peer *msg,
                     uint64_t until_ms, struct effects *out)
{
    const struct key *key = &msg->u.get.key;
    enum pending_kind kind = msg->u.get.brief ? PENDING_BRIEF : PENDING_GET;
    struct pending *p;
    struct effect *e;
    uint64_t token;

    if (!replica_locate(w, from, msg, key, out, &token))
        return;
    if (msg->term && !replica_takes_question(w, from, msg, out))
        return;
    if (msg->term) {
        const struct floor *floor = floor_of(w, msg->replica.partition);

        assert(floor && msg->term >= floor_lowest_term(floor)); /* T3 */
        assert(msg->term <= floor->kept.term);                  /* T2 */
    }
    p = pending_new(w, kind, from, msg);
    if (!p) {
        replica_refuse(w, from, msg, ERR_OVERLOADED, out);
        return;
    }
    w->n_served[msg->replica.partition]++;
    if (bucket_is_own(key->bucket))
        gauge_note(w, msg->replica.partition, token, key);
    p->token = token;
    p->bucket = key->bucket;
    p->promise.term = msg->term;
    p->cleans = msg->u.get.cleans;
    p->meets_barrier = msg->u.get.validates && w->barriers && barrier_meet(w, key);
    p->until_ms = until_ms;
    e = worker_emit(out, EFFECT_GET);
    e->u.get.cookie = pending_cookie(w, p);
    e->u.get.token = p->token;
    e->u.get.key = *key;
    e->u.get.until_ms = until_ms;
}

static struct blob *store_key_of(uint64_t token, const struct key *key)
{
    uint8_t bytes[STORE_CURSOR_BYTES_MAX];

    return blob_copy(slice_of(bytes, store_cursor_encode(token, key, bytes)));
}

/* True if our slot is still joining. That it stores a write proves nothing then: it may lack a
 * newer write that was acknowledged. */
static bool is_filling(const struct worker *w, const struct wire_replica *r)
{
    return !worker_own_slot(w, r->partition) &&
           ring_home(w->ring, r->partition, w->node).stay == STAY_JOINS;
}

void replica_store(struct worker *w, struct addr from, const struct wire_peer *msg, uint64_t token,
                   uint64_t until_ms, struct blob *owner, struct effects *out)
{
    const struct state *state = &msg->u.put.state;
    const struct floor *floor = floor_of(w, msg->replica.partition);
    struct pending *p = take_pending(w, PENDING_PUT, from, msg);
    struct effect *e;

    if (state->kind == STATE_STRONG) {
        assert(floor && state->version.hlc >= floor_lowest_term(floor)); /* T3 */
        assert(state->version.actor <= floor->promised.high);            /* T10 */
        assert(!state->intent || !intent_lacks_home(state, w->ring));    /* D3 */
    }
    if (!p) {
        replica_refuse(w, from, msg, ERR_OVERLOADED, out);
        return;
    }
    if (!w->has_feed || !ring_hides(w->ring, msg->u.put.key.bucket)) /* not an index entry */
        scheduler_note_request(&w->scheduler, w->now_ms, SCHEDULER_WRITE_MS);
    antientropy_note_put(w, msg->replica.partition);
    w->n_served[msg->replica.partition]++;
    if (bucket_is_own(msg->u.put.key.bucket))
        gauge_note(w, msg->replica.partition, token, &msg->u.put.key);
    p->token = token;
    p->until_ms = until_ms;
    p->source = msg->u.put.source;
    p->header = *state;
    p->header.value.data = NULL;
    p->bucket = msg->u.put.key.bucket;
    p->counts = !is_filling(w, &msg->replica);
    p->meets_barrier = state->intent && w->barriers && barrier_meet(w, &msg->u.put.key);
    if ((p->source && floor && state->version.hlc <= floor->opened.hlc) ||
        (w->has_feed && ring_bucket_has_stamps(w->ring, p->bucket))) {
        p->bytes = store_key_of(p->token, &msg->u.put.key);
        if (!p->bytes) {
            pending_refuse(w, p, ERR_NO_MEMORY, out);
            return;
        }
    }
    if (floor && floor->passes_on)
        p->to_pass = fill_keep_put(msg);
    e = worker_emit(out, EFFECT_STORE);
    e->u.store.type = STORE_OP_MERGE;
    e->u.store.cookie = pending_cookie(w, p);
    e->u.store.token = p->token;
    e->u.store.key = msg->u.put.key;
    e->u.store.state = *state;
    e->u.store.owner = owner;
    e->u.store.heal = false;
    e->u.store.needed = msg->u.put.needed;
    e->u.store.floor = floor ? &floor->opened.hlc : NULL;
    e->u.store.until_ms = until_ms;
}

static void recv_put(struct worker *w, struct addr from, const struct wire_peer *msg,
                     uint64_t until_ms, struct blob *owner, struct effects *out)
{
    const struct state *state = &msg->u.put.state;
    uint64_t token;

    if (!replica_locate(w, from, msg, &msg->u.put.key, out, &token))
        return;
    if (w->uprooted) {
        replica_refuse(w, from, msg, ERR_IO, out);
        return;
    }
    if (bucket_is_own(msg->u.put.key.bucket) && ring_row_waits(w->ring, msg->replica.partition)) {
        replica_refuse(w, from, msg, ERR_NOT_YET, out);
        return;
    }
    if (intent_lacks_home(state, w->ring)) {
        replica_refuse(w, from, msg, ERR_NOT_YET, out);
        return;
    }
    if (state->kind == STATE_STRONG && !replica_takes_accept(w, from, msg, out))
        return;
    if (msg->u.put.first_hand) {
        if (!clock_guards(w->wall_ms + w->clock.behind_ms, state->version.hlc)) {
            w->stats.n_clock_refused++;
            worker_trace(out, TRACE_CLOCK_AHEAD, version_wall_ms(state->version.hlc), w->wall_ms);
            replica_refuse(w, from, msg, ERR_CLOCK, out);
            return;
        }
        clock_adopt(&w->clock, w->wall_ms, state->version.hlc);
    }
    replica_store(w, from, msg, token, until_ms, owner, out);
}

bool replica_admits(struct worker *w, struct addr from, const struct wire_peer *msg,
                    uint64_t until_ms, struct blob *owner, struct effects *out)
{
    int err = replica_check(w, &msg->replica, use_of(msg));

    if (!peer_asks_slot(msg->type))
        return false; /* a message of a later version */
    if (until_ms && until_ms <= w->now_ms) {
        drop(w, from, msg, out);
        return false;
    }
    if (!err && w->stopping && from.kind != ADDR_SELF)
        err = ERR_SHUTTING_DOWN;
    if (!err && !knows_filling(w, msg))
        err = ERR_NOT_YET;
    if (!err && ring_has_dropped(w->ring, bucket_of(msg)))
        err = ERR_UNKNOWN_BUCKET;
    if (!err && w->has_switch && misses_drop(w, msg))
        err = ERR_NOT_YET;
    if (!err && may_miss_switch(w, msg))
        err = ERR_NOT_YET;
    if (!err && is_barred(w, msg))
        err = ERR_SUSPECT;
    if (err) {
        replica_refuse(w, from, msg, err, out);
        return false;
    }
    if (!worker_own_slot(w, msg->replica.partition) &&
        ring_owner(w->ring, msg->replica.partition, w->n_workers) != w->index) {
        replica_relay(w, from, msg, until_ms, owner, out);
        return false;
    }
    return true;
}

/* True if replica_admits would be, for the most frequent request. */
static inline bool is_plain_put(const struct worker *w, const struct wire_peer *msg,
                                uint64_t until_ms)
{
    return msg->type == PEER_PUT && until_ms > w->now_ms && !w->stopping &&
           !w->nodes[w->node].was_suspect && serves_plainly(w, &msg->replica) &&
           !(w->has_switch && msg->ring_epoch < w->ring_epoch) &&
           !ring_has_dropped(w->ring, msg->u.put.key.bucket);
}

void replica_recv(struct worker *w, struct addr from, const struct wire_peer *msg,
                  uint64_t until_ms, struct blob *owner, struct effects *out)
{
    if (!is_plain_put(w, msg, until_ms) && !replica_admits(w, from, msg, until_ms, owner, out))
        return;
    if (msg->type == PEER_GET)
        recv_get(w, from, msg, until_ms, out);
    else if (msg->type == PEER_PUT)
        recv_put(w, from, msg, until_ms, owner, out);
    else if (msg->type == PEER_COMPARE)
        replica_compare(w, from, msg, out);
    else if (msg->type == PEER_PULL)
        replica_pull(w, from, msg, out);
    else if (msg->type == PEER_PURGE)
        replica_purge(w, from, msg, until_ms, out);
    else if (msg->type == PEER_PROMISE)
        replica_promise(w, from, msg, out);
    else if (msg->type == PEER_FILL)
        replica_fill(w, from, msg, out);
    else
        replica_scan(w, from, msg, until_ms, out);
}

/* ---- relays -------------------------------------------------------------------------------- */

void replica_relay(struct worker *w, struct addr from, const struct wire_peer *msg,
                   uint64_t until_ms, struct blob *owner, struct effects *out)
{
    struct addr to = {.kind = ADDR_WORKER,
                      .node = w->node,
                      .worker = ring_owner(w->ring, msg->replica.partition, w->n_workers)};
    struct wire_peer copy = *msg;
    struct pending *p;

    if (from.kind != ADDR_LINK) { /* a sibling knows the owner as well as we do */
        replica_refuse(w, from, msg, ERR_NOT_OWNER, out);
        return;
    }
    p = pending_new(w, PENDING_RELAY, from, msg);
    if (!p) {
        replica_refuse(w, from, msg, ERR_OVERLOADED, out);
        return;
    }
    copy.id = pending_cookie(w, p);
    copy.deadline_ms = until_ms ? (uint32_t)(until_ms - w->now_ms) : 0;
    worker_send(w, to, &copy, owner, out);
}

void replica_relayed(struct worker *w, const struct wire_peer *msg, struct blob *owner,
                     struct effects *out)
{
    struct pending *p = pending_of(w, msg->id);
    struct wire_peer copy = *msg;

    if (!p || p->kind != PENDING_RELAY)
        return;
    if (msg->error != ERR_UNKNOWN_OUTCOME && msg->error != ERR_DEADLINE) { /* else stay silent */
        copy.id = p->id;
        worker_send(w, p->from, &copy, owner, out);
    }
    pending_free(w, p);
}

/* ---- the gate ------------------------------------------------------------------------------ */

bool pending_gate_takes(struct worker *w, struct pending *p, size_t bytes)
{
    if (w->gated_bytes > 0 && w->gated_bytes + bytes > w->inflight_bytes_max)
        return false;
    p->gated_bytes = bytes;
    w->gated_bytes += bytes;
    return true;
}

/* Copies the reply's value out of the store. 0, or the error to reply with. */
static int gate_value(struct worker *w, struct pending *p, struct wire_peer *reply)
{
    struct slice value = reply->u.get_reply.state.value;

    reply->u.get_reply.state.value = (struct slice){0};
    if (!pending_gate_takes(w, p, value.len))
        return ERR_NOT_YET;
    if (value.len == 0)
        return 0;
    p->bytes = blob_copy(value);
    reply->u.get_reply.state.value = blob_slice(p->bytes);
    return p->bytes ? 0 : ERR_NO_MEMORY;
}

void pending_answer(struct worker *w, struct pending *p, const struct wire_peer *reply,
                    uint64_t lsn, struct effects *out)
{
    if (lsn > w->durable_lsn) {
        p->reply = *reply;
        p->lsn = lsn;
        list_append(&w->gate, &p->gated);
        return;
    }
    worker_send(w, p->from, reply, p->bytes, out);
    pending_free(w, p);
}

void replica_release(struct worker *w, struct pending *p, struct effects *out)
{
    int err = replica_check(w, &p->replica, p->fills ? USE_FILL : USE_READ);

    assert(p->lsn <= w->durable_lsn);
    if (pending_gives_up(w, p, err, out))
        return;
    worker_send(w, p->from, &p->reply, p->bytes, out);
    pending_free(w, p);
}

/* ---- done events --------------------------------------------------------------------------- */

void replica_show(const struct worker *w, const struct state *state, bool brief,
                  struct wire_peer *reply)
{
    if (state->kind == STATE_NONE) {
        reply->u.get_reply.found = FOUND_ABSENT;
        reply->u.get_reply.floor = floor_closed(w, reply->replica.partition);
        return;
    }
    reply->u.get_reply.state = *state;
    if (!brief) {
        reply->u.get_reply.found = FOUND_STATE;
        return;
    }
    reply->u.get_reply.found = FOUND_BRIEF;
    reply->u.get_reply.state.value = state_brief_value(state);
}

void replica_note_shown(struct worker *w, const struct wire_replica *r, uint64_t token,
                        const struct state *state, uint64_t until_ms)
{
    heal_note_reply(w, token, until_ms);
    if (state->kind != STATE_STRONG &&
        version_wall_ms(state->version.hlc) + RECENT_WRITES_MS > w->wall_ms)
        recent_writes_note(w, r, token, state->version);
}

void pending_tell_damaged(struct worker *w, const struct pending *p, struct effects *out)
{
    w->stats.n_corrupt++;
    worker_trace(out, TRACE_CORRUPT, p->replica.partition, p->token);
}

void replica_got(struct worker *w, const struct event *in, struct effects *out)
{
    struct pending *p = pending_of(w, in->u.got.cookie);
    struct wire_peer reply;
    int err;

    if (!p)
        return;
    err = pending_check_read(w, p, in->u.got.error);
    if (err == ERR_CORRUPT) {
        heal_token(w, p->replica.partition, p->token);
        pending_tell_damaged(w, p, out);
    }
    if (pending_gives_up(w, p, err, out))
        return;
    if (p->promise.term && !replica_pending_keeps_term(w, p, out))
        return;
    replica_reply_init(w, &reply, PEER_GET_REPLY, p->id, &p->replica, 0);
    replica_show(w, &in->u.got.state, p->kind == PENDING_BRIEF, &reply);
    reply.u.get_reply.meets_barrier = p->meets_barrier;
    if (!p->cleans) /* or the cleanup would yield to its own gets */
        scheduler_note_request(&w->scheduler, w->now_ms, 1);
    replica_note_shown(w, &p->replica, p->token, &in->u.got.state, p->until_ms);
    err = in->u.got.lsn > w->durable_lsn ? gate_value(w, p, &reply) : 0;
    if (err)
        pending_refuse(w, p, err, out);
    else
        pending_answer(w, p, &reply, in->u.got.lsn, out);
}

void replica_scanned(struct worker *w, const struct event *in, struct effects *out)
{
    struct pending *p = pending_of(w, in->u.scanned.cookie);

    if (!p)
        return;
    if (p->kind == PENDING_PULL)
        replica_pull_scanned(w, p, in, out);
    else if (p->kind == PENDING_PURGE)
        replica_purge_scanned(w, p, in, out);
    else
        replica_scan_scanned(w, p, in, out);
}

/* Handles a write-back that the opened floor refused. A record that the closed floor forgets
 * counts as held. Any other record is fetched from its source, and the reply is NOT_YET. True: that
 * reply has been sent. False: the caller sends *reply. */
static bool answer_below_floor(struct worker *w, struct pending *p,
                               struct wire_peer_put_reply *reply, struct effects *out)
{
    if (!p->source || !p->bytes)
        return false;
    if (purge_floor_forgets(floor_closed(w, p->replica.partition), &p->header)) {
        reply->outcome = OUTCOME_DUPLICATE;
        return false;
    }
    if (floor_takes_in(w, p->replica.partition))
        heal_fetch(w, blob_slice(p->bytes), p->source - 1);
    pending_refuse(w, p, ERR_NOT_YET, out);
    return true;
}

static void refuse_for_space(struct worker *w, struct pending *p, uint64_t missing_bytes,
                             struct effects *out)
{
    struct wire_peer reply;

    antientropy_refused_put(w, p->replica.partition);
    replica_reply_init(w, &reply, p->reply_type, p->id, &p->replica, ERR_NO_SPACE);
    reply.u.put_reply.missing_bytes = missing_bytes;
    worker_send(w, p->from, &reply, NULL, out);
    pending_free(w, p);
}

/* A put from before its bucket had stamps has not kept its key. */
static void pending_note_stored(struct worker *w, const struct pending *p)
{
    uint64_t token;
    struct key key;

    w->stats.n_entries_stored += !p->header.deleted && ring_hides(w->ring, p->bucket);
    if (p->bytes && store_cursor_decode(blob_slice(p->bytes), &token, &key) == 0)
        journal_note(w, p->replica.partition, p->token, &key, &p->header);
    else if (ring_bucket_has_stamps(w->ring, p->bucket))
        journal_note_gap(w, p->replica.partition);
}

void replica_stored(struct worker *w, const struct event *in, struct effects *out)
{
    const struct store_done *done = &in->u.stored;
    struct pending *p = pending_of(w, done->cookie);
    struct wire_peer_put_reply result;
    struct wire_peer *reply;

    if (!p)
        return;
    if (p->kind == PENDING_PURGE) {
        replica_purge_stored(w, p, in, out);
        return;
    }
    if (p->kind == PENDING_FILL) {
        replica_fill_stored(w, p, in, out);
        return;
    }
    if (p->kind == PENDING_PROMISE) {
        replica_promise_stored(w, p, in, out);
        return;
    }
    if (done->error == -ERR_CORRUPT) {
        heal_token(w, p->replica.partition, p->token);
        pending_tell_damaged(w, p, out);
    }
    if (done->error == -ERR_NO_SPACE) {
        refuse_for_space(w, p, done->missing_bytes, out);
        return;
    }
    if (done->error == -ERR_DEADLINE) {
        pending_drop(w, p, out);
        return;
    }
    if (done->error) {
        pending_refuse(w, p, -done->error, out);
        return;
    }
    usage_cache_note(w->usage, p->replica.partition, p->header.value.len);
    if (w->has_feed && done->outcome == OUTCOME_STORED)
        pending_note_stored(w, p);
    if (p->to_pass && done->outcome == OUTCOME_STORED && !replica_check(w, &p->replica, USE_FILL))
        fill_forward(w, &p->replica, p->to_pass, out);
    if ((done->outcome == OUTCOME_STORED || done->outcome == OUTCOME_DUPLICATE) && p->counts &&
        p->header.kind != STATE_STRONG)
        recent_writes_note(w, &p->replica, p->token, p->header.version);
    if (replica_check(w, &p->replica, USE_WRITE)) {
        /* The write is stored, but we no longer answer for this slot. A refusal would be wrong, so
         * nothing is sent, except to a sibling that relayed it and must free its entry. */
        if (is_relayed(p->from, p->id))
            pending_refuse(w, p, ERR_UNKNOWN_OUTCOME, out);
        else
            pending_free(w, p);
        return;
    }
    if (p->header.kind == STATE_STRONG && !replica_pending_accept_is_kept(w, p)) {
        pending_refuse(w, p, ERR_UNKNOWN_OUTCOME, out); /* the leader sends it again */
        return;
    }
    heal_note_reply(w, p->token, p->until_ms);
    result = (struct wire_peer_put_reply){
        .outcome = done->outcome, .version = done->version, .meets_barrier = p->meets_barrier};
    if (done->outcome == OUTCOME_SUPERSEDED &&
        recent_writes_has(w, &p->replica, p->token, p->header.version)) {
        result.outcome = OUTCOME_DUPLICATE;
        result.version = p->header.version;
    }
    if (done->outcome == OUTCOME_SUPERSEDED_FLOOR && answer_below_floor(w, p, &result, out))
        return;
    reply = worker_emit_send(w, p->from, NULL, out);
    replica_reply_init(w, reply, PEER_PUT_REPLY, p->id, &p->replica, 0);
    reply->u.put_reply = result;
    pending_free(w, p);
}
