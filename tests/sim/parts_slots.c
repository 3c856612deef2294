/* parts_slots: what must hold of the slots that a split or a merge ends, and of those that it gives
 * birth to. See parts.h.
 *
 * Breaking one of these rules shows in a history only if several more things go wrong. Here it
 * shows at once.
 *
 *   ended      a node answers only for a slot that its ring gives it, and stores nothing that an
 *              ended slot has fetched
 *   legacy     when a slot answers, its durable fact covers each opened floor and promise under
 *              which the node has answered for one of its keys, or for its row. A born slot
 *              answers without a fact of its own only where disks are full
 *   in force   the opened floor that a key's puts are judged by never falls while a worker lives
 *   unclosed   a born slot has no closed floor
 *   landed     a fill wipes no key of which a fetched record is still on its way to the disk.
 *              It writes no fact before that wipe
 */
#include "tests/sim/parts.h"

#include "proto/base/number.h"
#include "server/core/seam/reply_id.h"
#include "server/core/upkeep/fill.h"

#include <stdlib.h>

static bool is_in_row(const struct world *w, const struct ring *ring, uint32_t partition,
                      uint32_t key)
{
    return parts_partition_in(w, ring, key) == partition && !parts_is_closed(w, key) &&
           ring_row(ring, partition)->area == order_area(parts_token(w, key));
}

/* ---- answers ----------------------------------------------------------------------------- */

/* stamp: of the strong write that the answer acknowledges, or 0. */
static void check_legacy(struct world *w, const struct node *n, const struct floor_fact *fact,
                         uint64_t stamp, struct legacy *owed)
{
    if (!purge_floor_covers(fact->opened, owed->opened))
        sim_fail(w, "%s answers for partition %u below a floor that it has opened", n->name,
                 fact->partition);
    if (fact->promise.term < owed->promise.term || fact->promise.high < owed->promise.high)
        sim_fail(w, "%s answers for partition %u below a promise that it has given", n->name,
                 fact->partition);
    owed->opened = fact->opened;
    owed->promise.term = fact->promise.term;
    owed->promise.high = max_u64(owed->promise.high, stamp);
}

/* For a born slot that has found no space for a fact: the highest of its band's. */
static void read_band(struct world *w, const struct node *n, const struct ring *ring,
                      struct floor_fact *fact)
{
    struct floor_facts facts;

    if (!w->enabled[FAULT_FULL])
        sim_fail(w, "%s answers for partition %u before its first fact", n->name, fact->partition);
    if (floor_facts_read(n->disk.store, 0, ring, NULL, n->index, 0, 1, &facts) < 0)
        abort();
    for (const struct floor_fact *f = facts.list; f < facts.list + facts.n; f++)
        if (f->partition >= SIM_PARTITIONS &&
            (f->partition == FLOOR_FACT_OF_BAND ? f->band : ring_row(ring, f->partition)->band) ==
                ring_row(ring, fact->partition)->band) {
            fact->opened = purge_floor_max(fact->opened, f->opened);
            fact->promise = promise_max(fact->promise, f->promise);
        }
    floor_facts_free(&facts);
}

static uint64_t stamp_of(const struct ring *ring, const struct wire_peer *msg)
{
    if (msg->type != PEER_PUT_REPLY || msg->u.put_reply.outcome != OUTCOME_STORED ||
        !ring_bucket_is_strong(ring, ring_bound(ring, msg->replica.partition)->bucket))
        return 0;
    return msg->u.put_reply.version.actor;
}

static bool is_answer_of_slot(const struct wire_peer *msg)
{
    return !msg->error && (msg->type == PEER_GET_REPLY || msg->type == PEER_PUT_REPLY ||
                           msg->type == PEER_SCAN_REPLY || msg->type == PEER_PROMISE_REPLY ||
                           msg->type == PEER_PURGE_REPLY || msg->type == PEER_FILL_REPLY);
}

void parts_check_sent(struct world *w, struct node *n, uint32_t worker, const struct wire_peer *msg)
{
    const struct ring *ring = worker_ring(n->workers[worker]);
    struct floor_fact fact = {.partition = msg->replica.partition,
                              .incarnation = msg->replica.incarnation};
    uint32_t p = fact.partition;

    if (p < SIM_PARTITIONS || !is_answer_of_slot(msg) || copies_is_old(w, n) ||
        !node_is_owner(w, n, worker, &msg->replica))
        return;
    if (p >= ring_wire(ring)->n_partitions ||
        ring_home(ring, p, n->index).incarnation != fact.incarnation) {
        sim_fail(w, "%s answers for a slot of partition %u that it does not have", n->name, p);
        return;
    }
    if (ring_home(ring, p, n->index).stay != STAY_READY)
        return; /* its answers do not count */
    if (n->disk.owed_of_row[p].number != floor_fact_number(ring, p))
        n->disk.owed_of_row[p] = (struct legacy){.number = floor_fact_number(ring, p)};
    if (node_read_fact(w, n, &fact) > 0)
        check_legacy(w, n, &fact, 0, &n->disk.owed_of_row[p]);
    else if (ring_row(ring, p)->cut_epoch != ring_row(ring, p)->open_epoch)
        read_band(w, n, ring, &fact);
    for (uint32_t key = 0; key < w->n_keys; key++)
        if (is_in_row(w, ring, p, key))
            check_legacy(w, n, &fact, stamp_of(ring, msg), &n->disk.owed[key]);
}

/* ---- records ----------------------------------------------------------------------------- */

void parts_note_merge(struct world *w, struct node *n, uint32_t key, const struct store_op *op,
                      uint64_t lsn)
{
    if (!w->parts)
        return;
    if (op->floor)
        w->parts->bars[n->index][key] = (struct bar){op->floor, *op->floor, n->generation};
    if (op->cookie && id_owner(op->cookie) != OWNER_COMPARISON) /* a load's items have none */
        return;
    n->disk.fetched_lsn[key] = lsn;
    parts_lurk_for_fill(w, n, key);
}

void parts_check_landed(struct world *w, const struct node *n, uint64_t cookie, uint64_t keys)
{
    struct store *s = n->disk.store;

    for (uint32_t key = 0; w->parts && id_owner(cookie) == OWNER_FILL && key < w->n_keys; key++)
        if ((keys >> key & 1) && parts_has(w, key) && n->disk.fetched_lsn[key] > s->ops->durable(s))
            sim_fail(w, "%s wipes key %u while a fetched record of it is landing", n->name, key);
}

static void check_pulled(struct world *w, const struct node *n, const struct ring *ring,
                         const struct wire_replica *slot)
{
    const struct ring *asked = parts_ring_of(w, slot);

    if (ring_row(asked, slot->partition)->cut_epoch == ring_row(ring, slot->partition)->cut_epoch)
        return;
    w->stats.covers[COVER_LATE_PULL]++;
    for (const struct effect *e = w->effects.list; e < w->effects.list + w->effects.n; e++)
        if (e->type == EFFECT_LOAD ||
            (e->type == EFFECT_STORE && e->u.store.type == STORE_OP_MERGE &&
             id_owner(e->u.store.cookie) == OWNER_COMPARISON))
            sim_fail(w, "%s stores what an ended slot of partition %u has fetched", n->name,
                     slot->partition);
}

static void check_first_fact(struct world *w, const struct node *n, const struct worker *worker,
                             struct slice name)
{
    const struct fills *fs = worker->fills;
    char text[STORE_META_NAME_MAX + 1];

    for (uint32_t i = 0; i < fs->n; i++)
        if (fs->list[i].stage == FILL_STAGE_WIPE &&
            slice_equal(name, floor_fact_name(
                                  floor_fact_number(worker->ring, fs->list[i].partition), text)))
            sim_fail(w, "%s writes the fact of a fill of partition %u before its wipe", n->name,
                     fs->list[i].partition);
}

void parts_check_step(struct world *w, const struct node *n, uint32_t worker,
                      const struct event *in)
{
    const struct ring *ring = worker_ring(n->workers[worker]);
    const struct wire_peer *msg = in->type == EVENT_PEER ? in->u.peer.msg : NULL;

    if (msg && msg->type == PEER_PULL_REPLY && !msg->error && ring &&
        msg->replica.partition >= SIM_PARTITIONS &&
        msg->replica.partition < ring_wire(ring)->n_partitions)
        check_pulled(w, n, ring, &msg->replica);
    for (uint32_t i = 0; w->parts && i < w->effects.n; i++)
        if (w->effects.list[i].type == EFFECT_STORE &&
            w->effects.list[i].u.store.type == STORE_OP_META)
            check_first_fact(w, n, n->workers[worker], w->effects.list[i].u.store.name);
}

/* ---- rings ------------------------------------------------------------------------------- */

static void check_born(struct world *w, const struct node *n, uint32_t worker, uint32_t key)
{
    const struct ring *ring = worker_ring(n->workers[worker]);
    struct floor_fact fact = {.partition = parts_partition_in(w, ring, key)};
    struct purge_floor opened, closed;
    struct ring_home home;

    if (fact.partition == RING_CLOSED || !is_in_row(w, ring, fact.partition, key) ||
        ring_owner(ring, fact.partition, n->n_workers) != worker)
        return;
    home = ring_home(ring, fact.partition, n->index);
    fact.incarnation = home.incarnation;
    if (home.stay != STAY_READY || node_read_fact(w, n, &fact) != 0)
        return;
    worker_floors(n->workers[worker], fact.partition, &opened, &closed);
    w->stats.covers[COVER_INHERITED] += n->disk.owed[key].opened.hlc > 0;
    if (!purge_floor_covers(opened, n->disk.owed[key].opened))
        sim_fail(w, "the slot of key %u is born on %s below its opened floor", key, n->name);
    if (closed.hlc || closed.expiry_ms)
        sim_fail(w, "the slot of key %u is born on %s with a closed floor", key, n->name);
}

void parts_check_taken(struct world *w, const struct node *n, uint32_t worker)
{
    for (uint32_t key = 0; w->parts && worker_ring(n->workers[worker]) && key < w->n_keys; key++) {
        const struct bar *bar = &w->parts->bars[n->index][key];

        if (!parts_has(w, key))
            continue;
        if (bar->floor && bar->generation == n->generation && *bar->floor < bar->was)
            sim_fail(w, "%s lowers the floor at which a put of key %u points", n->name, key);
        if (!copies_is_old(w, n))
            check_born(w, n, worker, key);
    }
}

/* ---- closed floors ----------------------------------------------------------------------- */

void parts_note_closed(struct world *w, const struct node *n, uint32_t worker)
{
    const struct ring *ring = worker_ring(n->workers[worker]);

    for (uint32_t key = 0; w->parts && ring && key < w->n_keys; key++) {
        struct home *home = &w->parts->homes[key];
        uint32_t p = parts_partition_in(w, ring, key);
        struct purge_floor opened, closed;

        if (p == RING_CLOSED || !parts_has(w, key) || !is_in_row(w, ring, p, key))
            continue;
        worker_floors(n->workers[worker], p, &opened, &closed);
        home->closed = purge_floor_max(home->closed, closed);
    }
}

struct purge_floor parts_closed(const struct world *w, uint32_t node, uint32_t key)
{
    const struct home *home = &w->parts->homes[key];
    const struct node *n = &w->nodes[node];
    struct purge_floor most = home->closed;

    for (uint32_t k = 0; n->alive && k < n->n_workers; k++) {
        const struct ring *ring = worker_ring(n->workers[k]);
        uint32_t p = ring ? parts_partition_in(w, ring, key) : RING_CLOSED;
        struct purge_floor opened, closed;

        if (p == RING_CLOSED || !is_in_row(w, ring, p, key))
            continue;
        worker_floors(n->workers[k], p, &opened, &closed);
        most = purge_floor_max(most, closed);
    }
    return most;
}
