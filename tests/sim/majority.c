/* majority: `sim --majority`, which is --partitions at level 6. Drops and opens wait only for
 * majorities (server/core/ring/drop_fence.h), so keys begin anew while nodes have older rings.
 *
 * Each ring is accepted by a bare majority of the old and of the new voters. The others hear of it
 * when it reaches them. These rules hold in every run that has partitions and that level:
 *
 *   current  no node answers that a key is closed if it was open throughout the call
 *   fenced   a drop ends only when a quorum of the key's former replicas serves it no more
 *   pending  until then, no node that knows of the drop answers that the key is absent, unless the
 *            drop is stalled. A quarter of the runs wrongly take all slow replicas to be down
 *
 * They are for calls at quorum. A call at `one` may still reach a former replica after the key was
 * opened again, so runs with drops make none.
 *
 * Half of the runs have one ambush. A ring that opens a key is decided, but reaches no node for
 * some seconds, while all of them are asked for that key. Without strong keys, a voter that has
 * accepted the ring also restarts without it, on a suspect store.
 */
#include "tests/sim/parts.h"

#include "proto/base/number.h"
#include "proto/level.h"
#include "server/core/placement/job.h"
#include "server/core/ring/drop_fence.h"

#include <inttypes.h>
#include <stdlib.h>

/* Long enough for a node that has restarted to connect again, and for a few reads after that. */
#define HIDDEN_US (3 * SECOND)

void majority_init(struct world *w)
{
    struct ring *first = w->rings[0];
    struct wire_ring ring = *ring_wire(first);

    if (!w->options.majority)
        return;
    ring.level = LEVEL_DROP_FENCE;
    if (ring_new(&ring, members_intern, w, &w->rings[0]) < 0)
        abort();
    ring_unref(first);
}

bool majority_is_on(const struct world *w)
{
    return w->parts && ring_wire(rings_newest(w))->level >= LEVEL_DROP_FENCE;
}

enum wire_level majority_level(const struct world *w, enum wire_level level)
{
    return level == LEVEL_ONE && majority_is_on(w) && w->parts->dropping ? LEVEL_QUORUM : level;
}

/* ---- voters -------------------------------------------------------------------------------- */

void majority_raise_vote(struct node *n, const struct ring *ring)
{
    n->voted_epoch = max_u64(n->voted_epoch, ring_epoch(ring));
}

static void accept_newest(struct world *w, const struct ring *voters_of)
{
    const struct wire_ring *ring = ring_wire(voters_of);
    uint64_t first = sim_below(w, ring->n_voters);

    for (size_t i = 0; 2 * i <= ring->n_voters; i++) {
        uint32_t member = ring->voters[(first + i) % ring->n_voters];

        majority_raise_vote(&w->nodes[ring_member_node(voters_of, member)], rings_newest(w));
    }
}

/* ---- the ambush ---------------------------------------------------------------------------- */

static bool is_hiding(const struct world *w)
{
    return majority_is_on(w) && !w->healed && w->now_us < w->parts->hidden_until_us;
}

bool majority_delays_ring(struct world *w, const struct item *item)
{
    if ((!is_hiding(w) || item->a < w->parts->hidden_ring) && !trash_delays_ring(w, item))
        return false;
    sim_push(w, w->now_us + 100 * MS, *item);
    return true;
}

bool majority_is_suspect(const struct world *w, const struct node *n)
{
    return w->parts && w->parts->wiped == n && n->ring < w->parts->hidden_ring;
}

bool majority_restore_vote(struct world *w)
{
    struct node *n = w->parts && w->parts->wiped ? &w->nodes[w->parts->wiped->index] : NULL;

    if (!n || !n->alive)
        return false;
    node_crash(w, n);
    node_start(w, n);
    return true;
}

/* With fewer than three voters a suspect one still counts, so its loss would not be survived. */
static void wipe_vote(struct world *w)
{
    const struct ring *before = w->rings[w->n_rings - 2];
    const struct wire_ring *ring = ring_wire(before);

    for (size_t i = 0; ring->n_voters >= 3 && i < ring->n_voters; i++) {
        struct node *n = &w->nodes[ring_member_node(before, ring->voters[i])];

        if (!n->alive || n->stopping || w->rings[n->ring] != before ||
            n->voted_epoch == ring->epoch)
            continue;
        sim_trace(w, "%s loses the ring that it has accepted", n->name);
        w->parts->wiped = n;
        node_crash(w, n);
        n->voted_epoch = ring->epoch;
        node_start(w, n);
        return;
    }
}

static void hide_open(struct world *w, uint32_t key)
{
    struct parts *all = w->parts;
    uint32_t last = w->n_rings - 1;

    if (w->options.seed % 2 || w->is_calm || w->healed || all->hidden_ring || last == 0 ||
        parts_is_closed(w, key) || all->homes[key].partitions[last - 1] != RING_CLOSED)
        return;
    sim_trace(w, "the ring that opens key %u is hidden", key);
    all->hidden_ring = last;
    all->hidden_key = key;
    all->hidden_until_us = w->now_us + HIDDEN_US;
    if (!w->strong)
        wipe_vote(w);
}

/* ---- drops --------------------------------------------------------------------------------- */

static bool is_dropping(const struct world *w, const struct ring *ring, uint32_t key,
                        bool also_stalled)
{
    const struct wire_ring *wire = ring_wire(ring);
    uint8_t bytes[ORDER_KEY_BYTES];
    char text[16];
    struct key k = client_key(w, key, text);

    for (size_t i = 0; parts_has(w, key) && i < wire->n_drops; i++) {
        const struct wire_drop *d = &wire->drops[i];

        if (d->bucket == k.bucket && (also_stalled || !d->is_stalled) &&
            order_span_has((struct order_span){d->low, d->high},
                           order_key(k.bucket, k.partition, ring_token(ring, &k), bytes)))
            return true;
    }
    return false;
}

static bool has_ring(const struct world *w, const struct node *n, uint32_t index)
{
    for (uint32_t i = 0; n->alive && i < n->n_workers; i++) {
        const struct ring *ring = worker_ring(n->workers[i]);

        if (ring && ring_epoch(ring) < ring_epoch(w->rings[index]))
            return false;
    }
    return n->ring >= index;
}

static void check_fenced(struct world *w, uint32_t key)
{
    const struct home *home = &w->parts->homes[key];
    uint32_t n_fenced = 0;
    struct ring_entry e;

    ring_lookup(w->rings[home->drop_ring - 1], home->partitions[home->drop_ring - 1], &e);
    for (const struct ring_slot *s = e.slots; s < e.slots + e.n_slots; s++)
        n_fenced += s->state == SLOT_READY && has_ring(w, &w->nodes[s->node], home->drop_ring);
    if (2 * n_fenced <= e.n_counted)
        sim_fail(w, "the drop of key %u ends, and only %u of its %u replicas know of it", key,
                 n_fenced, e.n_counted);
    w->stats.covers[COVER_DROP_EARLY] += n_fenced < e.n_ready;
}

void majority_decided(struct world *w)
{
    const struct wire_ring *before = ring_wire(w->rings[w->n_rings - 2]);
    uint32_t last = w->n_rings - 1;

    if (!majority_is_on(w))
        return;
    accept_newest(w, w->rings[last - 1]);
    if (before->n_voters != ring_wire(rings_newest(w))->n_voters)
        accept_newest(w, rings_newest(w));
    for (uint32_t key = 0; key < w->n_keys; key++) {
        struct home *home = &w->parts->homes[key];

        if (!home->drop_ring && home->partitions[last] == RING_CLOSED &&
            home->partitions[last - 1] != RING_CLOSED)
            home->drop_ring = last;
        if (home->drop_ring && !is_dropping(w, rings_newest(w), key, true)) {
            check_fenced(w, key);
            home->drop_ring = 0;
        }
    }
}

void majority_end_drops(struct world *w)
{
    const struct ring *ring = rings_newest(w);
    struct wire_reached all = {.epoch = drop_fence_awaited(ring_wire(ring))};
    bool has_confirmed[SIM_NODES_MAX], may_confirm[SIM_NODES_MAX];
    struct job_edit e;
    struct arena arena;

    for (uint32_t m = 0; m < ring_wire(ring)->n_members; m++) {
        const struct wire_reached *told = &w->parts->reached[ring_member_node(ring, m)];

        has_confirmed[m] = told->epoch >= all.epoch;
        may_confirm[m] = has_confirmed[m] || (w->nodes[ring_member_node(ring, m)].alive &&
                                              (w->options.seed % 4 != 3 || w->options.week));
        all.hlc = max_u64(all.hlc, has_confirmed[m] ? told->hlc : 0);
        all.high = max_u64(all.high, has_confirmed[m] ? told->high : 0);
    }
    rings_open_edit(w, &e, &arena);
    if (drop_fence_end(&e.next, has_confirmed, may_confirm, &all, &arena) < 0)
        abort();
    e.is_edited = e.next.n_drops < ring_wire(ring)->n_drops;
    for (size_t i = 0; i < e.next.n_drops; i++)
        e.is_edited |= e.next.drops[i].is_stalled != ring_wire(ring)->drops[i].is_stalled;
    if (e.is_edited)
        sim_trace(w, "%zu drops are left", e.next.n_drops);
    rings_close_edit(w, &e, &arena);
}

/* ---- calls --------------------------------------------------------------------------------- */

void majority_probe(struct world *w)
{
    for (uint32_t key = 0; majority_is_on(w) && key < w->n_keys - w->n_strong_keys; key++) {
        struct home *home = &w->parts->homes[key];

        if (home->probed_era != home->era)
            hide_open(w, key);
        else if (!is_hiding(w) || key != w->parts->hidden_key)
            continue;
        home->probed_era = home->era;
        for (uint32_t i = 0; i < w->n_nodes && !w->healed; i++)
            client_call(w, 0,
                        (struct call){.op = OP_GET,
                                      .level = LEVEL_QUORUM,
                                      .node = i,
                                      .key = key,
                                      .partition = check_partition(w, key),
                                      .deadline_us = SECOND});
    }
}

void majority_check_reply(struct world *w, const struct node *n, uint32_t worker, uint64_t id,
                          const struct wire_response *res)
{
    const struct call *c = &w->history.calls[id];
    const struct ring *ring = worker_ring(n->workers[worker]);
    bool is_refused = c->op == OP_PUT && !c->task && res->error.code == ERR_REFUSED;
    char text[16];
    struct key k;

    if (!majority_is_on(w) || c->level == LEVEL_ONE || (res->error.code && !is_refused) ||
        (c->op != OP_GET && c->op != OP_PUT && c->op != OP_DELETE))
        return;
    k = client_key(w, c->key, text);
    if (ring_locate(ring, &k).partition == RING_CLOSED && !parts_is_closed(w, c->key) &&
        c->era == parts_era(w, c->key))
        sim_fail(w, "%s answers call %" PRIu64 " as if key %u were still closed", n->name, id,
                 c->key);
    if (c->op == OP_GET && !c->task && !res->u.get.found && !w->options.trash &&
        is_dropping(w, ring, c->key, false))
        sim_fail(w, "%s answers call %" PRIu64 " while key %u is being dropped", n->name, id,
                 c->key);
}
