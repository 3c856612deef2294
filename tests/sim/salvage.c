/* salvage: `sim --salvage`, which is --moves --purge at level 7. Slots are replaced while they hold
 * writes that no other has, and come back to their nodes at any time.
 *
 *   kept    no wipe destroys a version of an lww key, unless another disk has it or a newer one, a
 *           closed floor stands for such a deletion, or the node has saved it to its file. A
 *           version that only joining slots have had is exempt: they count in no quorum, so it was
 *           neither acknowledged nor read
 *   ends    when all is healed, no node has anything left to salvage
 *
 * Offers must keep all other rules too, above all that no deleted value returns. Keys rest, and
 * disks refuse their last writes (rests.c), so that no later write makes up for a lost one.
 * Floors seldom pass such a write before it is offered, so a story at the end stages that.
 */
#include "tests/sim/sim.h"

#include "proto/level.h"

#include <stdlib.h>

static void raise(struct version *to, struct version v)
{
    if (version_compare(v, *to) > 0)
        *to = v;
}

void salvage_raise_level(struct world *w)
{
    struct ring *first = w->rings[0];
    struct wire_ring ring = *ring_wire(first);

    if (!w->options.salvage)
        return;
    ring.level = LEVEL_SALVAGE;
    if (ring_new(&ring, members_intern, w, &w->rings[0]) < 0)
        abort();
    ring_unref(first);
    rests_init(w);
}

static bool is_alone(const struct world *w, const struct ring_entry *e, uint32_t slot, uint32_t key)
{
    struct version v = w->nodes[e->slots[slot].node].disk.shadow.durable[key];

    for (uint32_t s = 0; s < e->n_slots; s++)
        if (e->slots[s].state != SLOT_READY ||
            (s != slot && check_has(w, e->slots[s].node, key, v)))
            return false;
    return true;
}

bool salvage_aim(struct world *w, uint32_t partition, uint32_t *ret_slot)
{
    for (uint32_t key = 0; w->options.salvage && key < w->n_keys; key++) {
        struct ring_entry e;

        if (check_partition(w, key) != partition)
            continue;
        ring_lookup(rings_newest(w), partition, &e);
        for (uint32_t s = 0; e.n_slots >= 3 && s < e.n_slots; s++) {
            if (is_alone(w, &e, s, key)) {
                *ret_slot = s;
                return true;
            }
        }
    }
    return false;
}

void salvage_note_loss(struct world *w, const struct node *n, uint32_t key)
{
    raise(&w->excused[key], n->disk.shadow.current[key]);
}

void salvage_note_merge(struct world *w, const struct node *n, uint32_t key,
                        const struct store_op *op)
{
    const struct ring *ring = w->rings[n->ring];
    uint32_t partition = w->options.salvage ? check_partition_in(w, ring, key) : RING_CLOSED;

    if (partition == RING_CLOSED || ring_home(ring, partition, n->index).stay != STAY_JOINS)
        raise(&w->counted[key], op->state.version);
}

/* The file may be full. A crash before the done event only has the records saved again. */
void salvage_save(struct world *w, struct node *n, uint32_t worker, const struct effect *e)
{
    bool fails = w->now_us < w->file_full_us;

    for (size_t i = 0; i < e->u.save.n && !fails; i++) {
        const struct wire_record *r = &e->u.save.records[i];
        int key = client_key_index(w, &r->key);

        if (key < 0 || r->state.intent)
            sim_fail(w, "%s saves a record that no user has written", n->name);
        else
            raise(&w->excused[key], r->state.version);
        sim_trace(w, "%s saves key %d", n->name, key);
        w->stats.covers[COVER_SALVAGE_SAVED]++;
    }
    sim_push(w, w->now_us + 1 + sim_delay(w, 50 * MS),
             (struct item){.type = ITEM_REFUSED,
                           .node = (uint16_t)n->index,
                           .worker = (uint16_t)worker,
                           .a = e->u.save.cookie,
                           .b = fails ? ERR_IO : 0});
}

void salvage_check_wipe(struct world *w, const struct node *n, uint32_t key)
{
    struct version v = n->disk.shadow.durable[key];

    if (!w->options.salvage || strong_has(w, key) || n->disk.rotten[key] ||
        version_compare(v, w->excused[key]) <= 0 || version_compare(v, w->counted[key]) > 0)
        return;
    for (uint32_t i = 0; i < w->n_nodes; i++)
        if (i != n->index && check_has(w, i, key, v))
            return;
    sim_fail(w, "%s wipes %llx.%llx of key %u, which no other node has", n->name,
             (unsigned long long)v.hlc, (unsigned long long)v.actor, key);
}

/* ---- the story ----------------------------------------------------------------------------- */

static void call(struct world *w, uint32_t node, uint32_t key, enum wire_op op,
                 enum wire_level level)
{
    client_call(
        w, 0,
        (struct call){.op = op, .level = level, .node = node, .key = key, .deadline_us = SECOND});
    sim_run_for(w, 80 * MS); /* less than the purge age */
}

static bool is_salvaging(const struct node *n)
{
    struct worker_stats stats = {0};

    for (uint32_t i = 0; i < n->n_workers && stats.n_unsalvaged == 0; i++)
        worker_stats(n->workers[i], &stats);
    return stats.n_unsalvaged > 0;
}

/* A node alone takes a put, dies, and is replaced. A delete before or after the put makes a floor
 * pass it, and its row may be cut. The node returns with its old ring or the new one, and its file
 * is full at first. */
void salvage_tell(struct world *w)
{
    uint32_t key = 0, partition, other, ring;
    struct node *away;
    struct ring_entry e;

    if (!w->options.salvage || w->failed || strong_has(w, key) || check_is_dropped(w, key))
        return;
    partition = check_partition(w, key);
    ring_lookup(rings_newest(w), partition, &e);
    if (e.n_ready < 3 || e.slots[0].state != SLOT_READY || e.slots[1].state != SLOT_READY)
        return;
    away = &w->nodes[e.slots[0].node];
    other = e.slots[1].node;
    ring = away->ring;
    if (sim_chance(w, 500))
        call(w, other, key, OP_DELETE, LEVEL_QUORUM);
    w->rests.keys[key] =
        (struct rest){.jammed = ~(1u << away->index), .jammed_us = SIM_NEVER, .is_staged = true};
    call(w, away->index, key, OP_PUT, LEVEL_ONE);
    node_crash(w, away);
    sim_run_for(w, SECOND);
    w->rests.keys[key] = (struct rest){0};
    rings_replace(w, partition, 0);
    sim_run_for(w, 6 * SECOND);
    if (sim_chance(w, 300))
        call(w, other, key, OP_DELETE, LEVEL_QUORUM);
    sim_run_for(w, 4 * SECOND);
    if (w->parts && sim_chance(w, 500) && parts_cut_at(w, key))
        partition = check_partition(w, key);
    away->ring = sim_chance(w, 500) ? ring : away->ring;
    w->file_full_us = w->now_us + 3 * SECOND;
    node_start(w, away);
    sim_run_for(w, SECOND);
    node_publish(w, away, w->n_rings - 1);
    if (sim_chance(w, 500))
        rings_move_away(w, partition, other);
    sim_run_for(w, 8 * SECOND);
    if (ring_home(rings_newest(w), partition, away->index).stay == STAY_NONE && !is_salvaging(away))
        salvage_check_wipe(w, away, key);
    call(w, other, key, OP_GET, LEVEL_ALL);
    sim_run_for(w, 2 * SECOND);
}
