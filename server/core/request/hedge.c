/* hedge: which slots a read asks first, and when it asks one more (a hedged request).
 *
 * Order: first nodes that reply in time, then nodes that were late recently, then suspects. Among
 * equals: this node's own slot, then the same zone, then the nearer node, then the primary, then by
 * random lot. A node that the cluster counts as slow is taken to be in another zone, and a little
 * farther away. A node's lot holds for one millisecond, so the reads of one wake-up go to one node
 * in one write and their replies come back together. Over time reads spread evenly.
 *
 * Preferring the primary keeps a key in few nodes' memory. A hot key prefers none, so that its
 * replicas take turns. Nor does a get whose coordinator is a replica: that would divide a client's
 * pipeline among the primaries, and its replies would leave in as many writes.
 *
 * Delay: a read hedges after the recent 95th percentile of the fastest slot that it has not asked.
 * So the delay does not grow with the slow node's latency, and a near slot is not hedged by a far
 * one sooner than that round trip takes. (Dean and Barroso, "The tail at scale", 2013.) Only a
 * small share of reads may hedge; the others wait until the slot counts as silent.
 *
 * A node that stays slow would use that share up and leave most reads waiting. So after several
 * late replies in a row it goes to the end of the order, and is tried again each second. A replica
 * that hangs thus costs a few hedges per second and no time-out. If only one thread or the disk's
 * syncs hang, a node still answers some reads at once; so for a while after a silence, timely
 * replies do not count in its favour.
 *
 * When a node stops, more reads may be waiting for it than the share allows. They hedge a little
 * later, if that node has answered nothing meanwhile and the next one has.
 *
 * Only first tries are timed: a reply after a resend may belong to either try (Karn's rule).
 */
#include "server/core/request/hedge.h"
#include "proto/base/number.h"

/* The lowest bits of a rank. Distance counts between the two. */
#define RANK_PRIMARY 1u
#define RANK_SAME_ZONE 2u

void hedge_init(struct worker *w)
{
    w->hedge_credit = 100 * HEDGE_BURST;
}

void hedge_earn(struct worker *w)
{
    if (w->hedge_credit + HEDGE_SHARE_PERCENT <= 100 * HEDGE_BURST)
        w->hedge_credit += HEDGE_SHARE_PERCENT;
}

bool hedge_take(struct worker *w)
{
    if (w->hedge_credit < 100)
        return false;
    w->hedge_credit -= 100;
    return true;
}

static inline uint32_t rank_of(const struct worker *w, uint32_t node, bool is_primary)
{
    const struct node_state *n = &w->nodes[node];
    uint32_t trust = n->suspect ? 0 : hedge_is_slow(n, w->now_ms) ? 1 : 2;

    return 8 * trust + 4 * (node == w->node) + RANK_SAME_ZONE * (n->near & !n->slow) +
           RANK_PRIMARY * is_primary;
}

static uint32_t remoteness_ms(const struct worker *w, uint32_t node)
{
    const struct node_state *n = &w->nodes[node];

    return n->distance_ms + (n->slow ? HEDGE_LATE_MS : 0);
}

static uint64_t lot_of(struct worker *w, uint32_t node)
{
    struct hedge_node *n = &w->nodes[node].reads;

    if (n->lot_ms != w->now_ms) {
        n->lot = prng_next(&w->prng);
        n->lot_ms = w->now_ms;
    }
    return n->lot;
}

static inline bool prefers(struct worker *w, uint32_t node, bool is_primary, uint32_t other,
                           bool is_other_primary)
{
    uint32_t rank = rank_of(w, node, is_primary), other_rank = rank_of(w, other, is_other_primary);
    uint64_t lot;

    if (!(rank & RANK_SAME_ZONE) && (rank | RANK_PRIMARY) == (other_rank | RANK_PRIMARY)) {
        uint32_t ms = remoteness_ms(w, node), other_ms = remoteness_ms(w, other);

        if (ms != other_ms &&
            (distance_is_nearer(ms, other_ms) || distance_is_nearer(other_ms, ms)))
            return ms < other_ms;
    }
    if (rank != other_rank)
        return rank > other_rank;
    lot = lot_of(w, node);
    return lot > lot_of(w, other);
}

bool hedge_prefers(struct worker *w, const struct op *op, uint32_t slot, uint32_t other)
{
    uint32_t primary = op->spreads ? UINT32_MAX : op->entry.primary;

    return prefers(w, op->entry.slots[slot].node, slot == primary, op->entry.slots[other].node,
                   other == primary);
}

bool hedge_prefers_node(struct worker *w, uint32_t node, uint32_t other)
{
    return prefers(w, node, false, other, false);
}

static uint32_t delay_ms(const struct node_state *n, bool is_known)
{
    /* The slot that was asked may be a quarter farther away, and still count as equal. */
    uint32_t trip_ms = n->distance_ms + n->distance_ms / 4;
    uint32_t ms = latency_p95_ms(&n->reads.latency);

    if (!is_known || ms == LATENCY_UNKNOWN)
        return trip_ms + HEDGE_UNKNOWN_MS;
    return min_u32(max_u32(ms, trip_ms + HEDGE_MIN_MS), trip_ms + HEDGE_MAX_MS);
}

uint32_t hedge_get_delay_ms(const struct worker *w, uint32_t node)
{
    return delay_ms(&w->nodes[node], true);
}

uint32_t hedge_delay_ms(const struct worker *w, const struct op *op)
{
    bool known = op->kind == OP_GET && op->stage == STAGE_READ; /* pages and writes take longer */
    uint32_t best = UINT32_MAX;

    for (uint32_t i = 0; i < op->entry.n_slots; i++)
        if (op->entry.slots[i].state == SLOT_READY && op->slots[i].phase == PHASE_IDLE &&
            op_slot_reachable(w, op, i))
            best = min_u32(best, delay_ms(&w->nodes[op->entry.slots[i].node], known));
    return best;
}

bool hedge_is_due(const struct worker *w, const struct op *op, uint64_t asked_ms)
{
    return w->now_ms >= asked_ms + HEDGE_MIN_MS && w->now_ms >= asked_ms + hedge_delay_ms(w, op);
}

bool hedge_finds_stopped(const struct worker *w, const struct op *op, uint32_t other)
{
    uint64_t other_ms = w->nodes[op->entry.slots[other].node].reads.answered_ms;

    for (uint32_t i = 0; i < op->entry.n_slots; i++) {
        const struct op_slot *s = &op->slots[i];

        if (s->phase == PHASE_ASKED &&
            (other_ms <= s->asked_ms ||
             w->nodes[op->entry.slots[i].node].reads.answered_ms > s->asked_ms))
            return false;
    }
    return true;
}

void hedge_late(struct worker *w, struct op *op, uint32_t slot)
{
    struct hedge_node *n = &w->nodes[op->entry.slots[slot].node].reads;
    struct op_slot *s = &op->slots[slot];

    if (s->late || s->tries != 1 || op->kind != OP_GET || op->stage != STAGE_READ)
        return;
    s->late = true;
    if (n->n_late == 0)
        n->late_since_ms = s->asked_ms;
    if (n->n_late < HEDGE_LATE_MIN)
        n->n_late++;
    if (n->n_late == HEDGE_LATE_MIN && w->now_ms - n->late_since_ms >= HEDGE_LATE_MS)
        n->slow_until_ms = w->now_ms + HEDGE_SLOW_MS;
}

void hedge_silent(struct worker *w, const struct op *op, uint32_t slot)
{
    struct hedge_node *n = &w->nodes[op->entry.slots[slot].node].reads;

    if (op->kind != OP_GET || op->stage != STAGE_READ)
        return;
    n->n_late = HEDGE_LATE_MIN;
    n->late_since_ms = op->slots[slot].asked_ms;
    n->slow_until_ms = w->now_ms + HEDGE_SLOW_MS;
    n->silent_until_ms = w->now_ms + HEDGE_SILENT_MS;
}

void hedge_answered_in_time(struct worker *w, uint32_t node, uint64_t took_ms, uint32_t n_reads)
{
    struct hedge_node *n = &w->nodes[node].reads;

    n->answered_ms = w->now_ms;
    latency_add_many(&n->latency, w->now_ms, took_ms, n_reads);
    if (n->silent_until_ms <= w->now_ms)
        n->n_late = 0;
}

void hedge_answered(struct worker *w, struct op *op, uint32_t slot)
{
    uint32_t node = op->entry.slots[slot].node;
    struct op_slot *s = &op->slots[slot];

    w->nodes[node].reads.answered_ms = w->now_ms;
    if (s->tries != 1)
        return;
    if (s->late)
        latency_add(&w->nodes[node].reads.latency, w->now_ms, w->now_ms - s->asked_ms);
    else
        hedge_answered_in_time(w, node, w->now_ms - s->asked_ms, 1);
    s->late = false;
}

void hedge_ended(struct worker *w, const struct op *op)
{
    for (uint32_t i = 0; i < op->entry.n_slots; i++) {
        const struct op_slot *s = &op->slots[i];

        if (s->late && s->phase == PHASE_ASKED && s->tries == 1)
            latency_add(&w->nodes[op->entry.slots[i].node].reads.latency, w->now_ms,
                        w->now_ms - s->asked_ms);
    }
}
