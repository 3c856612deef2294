/* strong_terms: what must hold of the messages of leaders and slots. See strong.h.
 *
 * Breaking one of these rules shows in a history only if several more things go wrong. Here it
 * shows at once.
 *
 *   one        all messages of a term come from one process, under one fence version; also
 *              where a split or a merge has given its keys another row
 *   elected    a majority has promised a term before it is used (checked where no slot moves)
 *   promised   a promise is durable before it is answered, and is given once. From then on the slot
 *              stores no write of a lower term that a leader sends
 *   asked      a slot reads for a leader only if its durable promise is that leader's term
 *   covered    a slot's durable promise covers term and stamp of each write that it acknowledges
 *   inherited  a slot that was filled has promised each term that was used before the fill began
 *   chosen     repair and healing give a READY slot only records that a majority was given
 */
#include "tests/sim/strong.h"

#include "server/core/ring/txn_homes.h"
#include "server/core/seam/reply_id.h"

#include <inttypes.h>

static struct promise durable_promise(const struct world *w, const struct node *n,
                                      const struct wire_replica *slot)
{
    struct floor_fact fact = {.partition = slot->partition, .incarnation = slot->incarnation};
    struct promise none = {0};

    if (node_read_fact(w, n, &fact) <= 0)
        return none;
    return fact.promise;
}

static uint32_t count_promises(const struct world *w, uint32_t partition, uint64_t term)
{
    struct ring_entry e;
    uint32_t n = 0;

    ring_lookup(rings_newest(w), partition, &e);
    for (uint32_t s = 0; s < e.n_slots; s++) {
        struct wire_replica slot = {.partition = partition, .incarnation = e.slots[s].incarnation};
        const struct node *node = &w->nodes[e.slots[s].node];
        const struct pledge *pledge = &w->strong->pledges[node->index][partition];

        if (copies_is_old(w, node)) /* check_promise has seen the pledge on the true disk */
            n += pledge->incarnation == slot.incarnation && pledge->term >= term;
        else
            n += durable_promise(w, node, &slot).term >= term;
    }
    return n;
}

/* ---- messages ---------------------------------------------------------------------------- */

/* The term under which a leader asks or writes; 0: it is another message. */
static uint64_t term_of(const struct wire_peer *msg)
{
    if (msg->type == PEER_PUT && msg->u.put.state.kind == STATE_STRONG)
        return msg->u.put.state.version.hlc;
    return msg->type == PEER_GET ? msg->term : 0;
}

/* A reign without a leader: what the partition is in that ring. */
static struct reign realm_of(const struct world *w, const struct ring *ring, uint32_t partition)
{
    const struct wire_row *row = ring_row(ring, partition);
    struct reign r = {
        .partition = partition, .area = row ? row->area : 0, .cut = row ? row->cut_epoch : 0};

    for (uint32_t key = strong_first_key(w); row && key < w->n_keys; key++)
        r.keys |= (uint64_t)(check_partition_in(w, ring, key) == partition) << key;
    return r;
}

static bool is_same_realm(const struct reign *a, const struct reign *b)
{
    return a->partition == b->partition && a->area == b->area && a->cut == b->cut;
}

/* True also if a split or merge has brought a key from the one to the other. */
static bool share_keys(const struct reign *a, const struct reign *b)
{
    return is_same_realm(a, b) || (a->area == b->area && (a->keys & b->keys));
}

static struct reign reign_of(const struct world *w, const struct node *n,
                             const struct wire_peer *msg)
{
    const struct ring *ring = w->parts ? parts_ring_of(w, &msg->replica) : w->rings[0];
    struct reign r = realm_of(w, ring, msg->replica.partition);

    r.node = n->index;
    r.generation = n->generation;
    r.fence = msg->replica.fence;
    r.slot = LIMIT_SLOTS_MAX;
    r.ring = w->n_rings - 1;
    r.term = term_of(msg);
    return r;
}

static void check_reign(struct world *w, const struct node *n, const struct wire_peer *msg)
{
    struct strong_run *s = w->strong;
    struct reign r = reign_of(w, n, msg), newest;
    struct ring_entry e;

    for (size_t i = s->n_reigns; i-- > 0;) {
        const struct reign *known = &s->reigns[i];

        if (known->term != r.term || !share_keys(known, &r))
            continue;
        if (known->node != r.node || known->generation != r.generation)
            sim_fail(w, "%s leads term %" PRIx64 ", as a process of n%u has", n->name, r.term,
                     known->node);
        else if (known->fence != r.fence || known->partition != r.partition)
            sim_fail(w, "%s leads term %" PRIx64 " under two fence versions", n->name, r.term);
        return;
    }
    ring_lookup(rings_newest(w), r.partition, &e);
    for (uint32_t i = 0; i < e.n_slots; i++)
        if (e.slots[i].node == n->index && e.slots[i].state == SLOT_READY && e.fence == r.fence &&
            n->ring == r.ring)
            r.slot = i;
    newest = realm_of(w, rings_newest(w), r.partition);
    if (!w->moves && is_same_realm(&r, &newest) &&
        count_promises(w, r.partition, r.term) < strong_least_majority(w))
        sim_fail(w, "%s leads term %" PRIx64 " without a majority", n->name, r.term);
    s->reigns = strong_grow(s->reigns, s->n_reigns, &s->cap_reigns, sizeof(*s->reigns));
    s->reigns[s->n_reigns++] = r;
    w->stats.covers[COVER_STRONG_TERM]++;
}

static void check_promise(struct world *w, const struct node *n, const struct wire_peer *msg)
{
    struct pledge *pledge = &w->strong->pledges[n->index][msg->replica.partition];

    if (durable_promise(w, n, &msg->replica).term < msg->term)
        sim_fail(w, "%s promises term %" PRIx64 " before that is durable", n->name, msg->term);
    if (pledge->incarnation == msg->replica.incarnation && pledge->term == msg->term)
        sim_fail(w, "%s promises term %" PRIx64 " twice", n->name, msg->term);
    if (pledge->incarnation != msg->replica.incarnation || pledge->term < msg->term)
        *pledge = (struct pledge){msg->replica.incarnation, msg->term};
}

static void check_ack(struct world *w, const struct node *n, const struct wire_peer *msg)
{
    struct version v = msg->u.put_reply.version;

    for (uint32_t key = strong_first_key(w); key < w->n_keys; key++) {
        struct promise promise;

        if (msg->u.put_reply.outcome != OUTCOME_STORED || !check_written(w, v, key))
            continue;
        promise = durable_promise(w, n, &msg->replica);
        if (promise.term < v.hlc || promise.high < v.actor)
            sim_fail(w, "%s acknowledges a write that its promise does not cover", n->name);
    }
}

void strong_check_sent(struct world *w, const struct node *n, uint32_t worker,
                       const struct addr *to, const struct wire_peer *msg)
{
    if (!w->strong)
        return;
    if (to->kind == ADDR_NODE && term_of(msg))
        check_reign(w, n, msg);
    if (msg->type == PEER_PROMISE_REPLY && !msg->error &&
        node_is_owner(w, n, worker, &msg->replica))
        check_promise(w, n, msg);
    if (msg->type == PEER_PUT_REPLY && !msg->error && node_is_owner(w, n, worker, &msg->replica))
        check_ack(w, n, msg);
    if (to->kind != ADDR_WORKER)
        strong_ambush_look(w, n, msg);
}

/* ---- steps ------------------------------------------------------------------------------- */

static void check_accept(struct world *w, const struct node *n, const struct wire_peer *msg)
{
    const struct pledge *pledge = &w->strong->pledges[n->index][msg->replica.partition];

    if (pledge->incarnation != msg->replica.incarnation || pledge->term <= term_of(msg))
        return;
    w->stats.covers[COVER_STRONG_OUTDATED]++;
    for (const struct effect *e = w->effects.list; e < w->effects.list + w->effects.n; e++)
        if (e->type == EFFECT_STORE && e->u.store.type == STORE_OP_MERGE &&
            id_owner(e->u.store.cookie) == OWNER_PENDING &&
            version_compare(e->u.store.state.version, msg->u.put.state.version) == 0)
            sim_fail(w, "%s takes a write of term %" PRIx64 " after it has promised %" PRIx64,
                     n->name, term_of(msg), pledge->term);
}

/* The step's first effect is the read or the refusal, unless the message waited and is dropped. */
static void check_question(struct world *w, const struct node *n, const struct event *in)
{
    const struct wire_peer *msg = in->u.peer.msg;

    if (!in->u.peer.waited_ms && w->effects.n > 0 && w->effects.list[0].type == EFFECT_GET &&
        durable_promise(w, n, &msg->replica).term != msg->term)
        sim_fail(w, "%s reads for term %" PRIx64 ", which is not its promise", n->name, msg->term);
}

static void check_copy(struct world *w, const struct node *n, uint32_t worker,
                       const struct store_op *op)
{
    enum id_owner owner = id_owner(op->cookie);
    const struct ring *ring = worker_ring(n->workers[worker]);
    const struct written *x;
    uint32_t key, partition;

    if (op->type != STORE_OP_MERGE || op->state.kind != STATE_STRONG ||
        bucket_holds_decisions(op->key.bucket) ||
        (owner != OWNER_COMPARISON && owner != OWNER_HEAL))
        return;
    if (strong_key_index(w, &op->key) < 0) {
        if (!op->heal || !op->state.deleted || !ring_has_dropped(ring, op->key.bucket))
            sim_fail(w, "%s stores a strong record in a last-write-wins bucket", n->name);
        return;
    }
    key = (uint32_t)strong_key_index(w, &op->key);
    if (op->token != check_token(w, key) || parts_is_closed(w, key))
        return;
    x = check_written(w, op->state.version, key);
    partition = check_partition_in(w, ring, key);
    if (partition == RING_CLOSED || ring_home(ring, partition, n->index).stay != STAY_READY ||
        op->state.version.hlc == op->state.version.actor ||
        (op->heal && op->state.deleted && !x)) /* both: a heal's tombstone for an absent key */
        return;
    w->stats.covers[COVER_STRONG_REPAIRED]++;
    if (!x || (uint32_t)__builtin_popcount(x->nodes) < strong_least_majority(w))
        sim_fail(w, "%s copies a record of key %u that is not chosen", n->name, key);
}

void strong_check_step(struct world *w, const struct node *n, uint32_t worker,
                       const struct event *in)
{
    if (!w->strong)
        return;
    strong_check_invariants(n->workers[worker]);
    for (uint32_t i = 0; i < w->effects.n; i++)
        if (w->effects.list[i].type == EFFECT_STORE)
            check_copy(w, n, worker, &w->effects.list[i].u.store);
    if (in->type != EVENT_PEER || !term_of(in->u.peer.msg))
        return;
    if (in->u.peer.msg->type == PEER_PUT)
        check_accept(w, n, in->u.peer.msg);
    else
        check_question(w, n, in);
}

void strong_check_filled(struct world *w, uint32_t node, const struct wire_step *step)
{
    struct wire_replica slot = {.partition = step->partition, .incarnation = step->incarnation};
    struct reign realm = realm_of(w, rings_newest(w), step->partition);

    for (size_t i = w->strong ? w->strong->n_reigns : 0; i-- > 0;) {
        const struct reign *r = &w->strong->reigns[i];
        const struct ring *then = w->rings[r->ring];
        uint64_t term = r->term;

        if (!share_keys(r, &realm) || ring_wire(then)->next_incarnation > step->incarnation)
            continue;
        if (step->kind == STEP_MOVE) /* of all slots, only the leader's own has surely promised */
            term = is_same_realm(r, &realm) && r->slot == step->slot ? term : 0;
        if (durable_promise(w, &w->nodes[node], &slot).term < term)
            sim_fail(w, "n%u takes a slot over without the promise of term %" PRIx64, node, term);
        return;
    }
}
