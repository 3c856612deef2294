/* antientropy_pairs: which slots are compared next, and when.
 *
 *   quiet      once per round, spread over the round. The slot with the lower number asks
 *   urgent     the other's node has come (back): at once. The lower slot asks, and so does a slot
 *              that took puts which the other missed; those go first (antientropy_missed.c)
 *   missed     a coordinator that could not reach us says so: with all other slots, shortly. They
 *              may have reached us all the time, and know of no outage
 *   born       a split or merge has made our slot: shortly, with all other slots, and urgently
 *   refused    our store had no space for a put: soon, with all other slots
 *   differs    the last comparison found a difference: both sides ask, soon, then less and less
 *              often while there is nothing to pull, down to once per round, or once in ten
 *              rounds if many records had to be read
 *
 * After "missed" and "refused" a pair is `ours`, and the node counts as behind until the pair is
 * equal or has had ANTIENTROPY_WHOLE complete comparisons. Writes in flight make slots differ with
 * nothing to pull, so these comparisons follow each other at once, whatever they fetched.
 *
 * Due times stand in one array over partitions and slots. It is walked only when something is due:
 * a lap that finds nothing notes the next due time. A partition has one comparison at a time, so
 * that a record which two other slots have is not fetched twice.
 */
#include "proto/base/number.h"
#include "server/core/upkeep/antientropy.h"
#include "server/core/upkeep/fill.h"
#include "server/core/upkeep/floor.h"
#include <assert.h>
#include <stdlib.h>

static size_t n_pairs(const struct antientropy *a)
{
    return (size_t)a->n_partitions * a->n_slots;
}

/* The partition and the slot must exist. */
static struct pair *pair_at(struct worker *w, uint32_t partition, uint32_t slot)
{
    struct antientropy *a = w->antientropy;

    assert(a->pairs && partition < a->n_partitions && slot < a->n_slots);
    return &a->pairs[(size_t)partition * a->n_slots + slot];
}

struct pair *pair_of(struct worker *w, uint32_t partition, uint32_t slot)
{
    struct antientropy *a = w->antientropy;

    if (!a->pairs || partition >= a->n_partitions || slot >= a->n_slots)
        return NULL;
    return pair_at(w, partition, slot);
}

static void set_due(struct antientropy *a, struct pair *p, uint64_t at_ms)
{
    p->due_ms = at_ms;
    if (at_ms < a->look_ms)
        a->look_ms = at_ms;
}

static void set_differs(struct antientropy *a, struct pair *p, bool differs)
{
    if (p->differs == differs)
        return;
    p->differs = differs;
    if (differs)
        a->n_pairs_differ++;
    else
        a->n_pairs_differ--;
}

static bool owned(const struct worker *w, uint32_t partition)
{
    return ring_owner(w->ring, partition, w->n_workers) == w->index;
}

/* This node's slot of the partition, if it is READY, or -1. */
static int own_slot(const struct worker *w, const struct ring_entry *entry)
{
    int own = ring_entry_slot(entry, w->node);

    return own >= 0 && entry->slots[own].state == SLOT_READY ? own : -1;
}

/* True if we may lack something that the other slot of pairs[i] can give us now. A slot that has
 * left this node and come back may have the number of one that we had yet to compare with. */
static bool is_behind_in(const struct worker *w, size_t i)
{
    const struct antientropy *a = w->antientropy;
    uint32_t slot = (uint32_t)(i % a->n_slots);
    struct ring_entry entry;

    if (!a->pairs[i].ours)
        return false;
    ring_lookup(w->ring, (uint32_t)(i / a->n_slots), &entry);
    return own_slot(w, &entry) >= 0 && slot < entry.n_slots && entry.slots[slot].node != w->node &&
           entry.slots[slot].state == SLOT_READY && worker_node_up(w, entry.slots[slot].node);
}

/* ---- events -------------------------------------------------------------------------------- */

/* A table for the ring's partitions and slots, with the pairs that we have; NULL: no memory. */
static struct pair *pairs_new(struct worker *w, const struct wire_ring *ring)
{
    struct pair *pairs = calloc((size_t)ring->n_partitions * ring->n_slots, sizeof *pairs);

    for (uint32_t p = 0; pairs && p < ring->n_partitions; p++)
        for (uint32_t s = 0; s < ring->n_slots; s++) {
            const struct pair *held = pair_of(w, p, s);
            struct pair *pair = &pairs[(size_t)p * ring->n_slots + s];

            if (held)
                *pair = *held;
            else
                pair->due_ms = w->now_ms + prng_below(&w->prng, w->antientropy->round_ms);
        }
    return pairs;
}

/* A pair whose other node is down is put off for a round. If that slot is rebuilt on another node,
 * we count as behind again, but no node comes back to make the pair due. */
static void resume_rebuilt_pairs(struct worker *w)
{
    struct antientropy *a = w->antientropy;

    for (size_t i = 0; a->pairs && !antientropy_is_full(w) && i < n_pairs(a); i++)
        if (a->pairs[i].due_ms > w->now_ms + ANTIENTROPY_BEHIND_MS && is_behind_in(w, i))
            set_due(a, &a->pairs[i], w->now_ms + ANTIENTROPY_ECHO_MS);
}

void antientropy_recv_ring(struct worker *w)
{
    struct antientropy *a = w->antientropy;
    const struct wire_ring *ring = ring_wire(w->ring);
    struct pair *pairs;

    assert(ring->n_partitions > 0 && ring->n_slots > 0);
    missed_look_who_is_gone(w);
    if (a->n_shared != wire_ring_n_shared(ring)) {
        antientropy_forget(w); /* numbers of partitions and leaves mean something else now */
        a->n_partitions = 0;
    }
    if (a->n_partitions == ring->n_partitions && a->n_slots == ring->n_slots &&
        (a->pairs || a->round_ms == 0)) {
        resume_rebuilt_pairs(w);
        return;
    }
    pairs = a->round_ms ? pairs_new(w, ring) : NULL;
    if (!pairs)
        antientropy_forget(w); /* retried with the next ring */
    free(a->pairs);
    a->pairs = pairs;
    a->n_partitions = ring->n_partitions;
    a->n_shared = wire_ring_n_shared(ring);
    a->n_slots = ring->n_slots;
    a->cursor = 0;
    a->look_ms = w->now_ms;
    a->n_pairs_differ = 0;
    for (size_t i = 0; a->pairs && i < n_pairs(a); i++)
        a->n_pairs_differ += a->pairs[i].differs;
    resume_rebuilt_pairs(w);
    missed_sort(w);
}

/* Calls fn for each pair of a slot of this worker with a slot of that node. */
static void each_pair_with(struct worker *w, uint32_t node,
                           void (*fn)(struct worker *w, struct pair *p, uint32_t own,
                                      uint32_t slot))
{
    struct antientropy *a = w->antientropy;
    struct ring_entry entry;

    if (!w->ring)
        return;
    for (uint32_t p = 0; a->pairs && p < a->n_partitions; p++) {
        int own;

        if (!owned(w, p))
            continue;
        ring_lookup(w->ring, p, &entry);
        own = own_slot(w, &entry);
        for (uint32_t s = 0; own >= 0 && s < entry.n_slots; s++)
            if (entry.slots[s].state == SLOT_READY && entry.slots[s].node == node)
                fn(w, pair_at(w, p, s), (uint32_t)own, s);
    }
}

static void make_urgent(struct worker *w, struct pair *p, uint32_t own, uint32_t slot)
{
    p->n_whole = p->n_vain = 0;
    p->urgent = true;
    if (p->missed_ms > 0)
        set_differs(w->antientropy, p, true);
    if (own > slot && !p->differs && !p->ours)
        return; /* theirs to ask first */
    set_due(w->antientropy, p, w->now_ms);
}

void antientropy_node_back(struct worker *w, uint32_t node)
{
    missed_look_who_is_gone(w);
    each_pair_with(w, node, make_urgent);
    missed_sort(w);
}

void antientropy_heard(struct worker *w, uint32_t partition, uint32_t slot, bool equal)
{
    struct pair *p = pair_of(w, partition, slot);
    uint64_t echo_ms = w->now_ms + ANTIENTROPY_ECHO_MS;

    if (!p)
        return;
    /* Otherwise the pair keeps its due time: repeated news of a difference must not postpone it. */
    if (!equal && (!p->differs || (p->n_vain == 0 && echo_ms < p->due_ms)))
        set_due(w->antientropy, p, echo_ms);
    if (equal) {
        p->n_whole = p->n_vain = 0;
        p->urgent = p->ours = false;
        p->missed_ms = 0;
    }
    set_differs(w->antientropy, p, !equal);
}

/* Calls fn for each pair of this worker's slot of the partition. */
static void each_pair_of(struct worker *w, uint32_t partition,
                         void (*fn)(struct worker *w, struct pair *p))
{
    struct ring_entry entry;
    int own;

    if (!pair_of(w, partition, 0) || !owned(w, partition))
        return;
    ring_lookup(w->ring, partition, &entry);
    own = own_slot(w, &entry);
    for (uint32_t s = 0; own >= 0 && s < entry.n_slots; s++)
        if (s != (uint32_t)own && entry.slots[s].state == SLOT_READY)
            fn(w, pair_at(w, partition, s));
}

/* The same for the partitions in a range of tokens. A row lies at the last token of its band. */
static void each_pair_in(struct worker *w, struct store_range range,
                         void (*fn)(struct worker *w, struct pair *p))
{
    for (uint32_t p = 0; p < w->antientropy->n_partitions; p++) {
        struct store_range its = ring_range(w->ring, p);

        if (its.first <= range.last && its.last >= range.first)
            each_pair_of(w, p, fn);
    }
}

static void make_ours(struct worker *w, struct pair *p, uint64_t at_ms)
{
    p->ours = true;
    p->urgent = true;
    p->n_whole = p->n_vain = 0;
    set_due(w->antientropy, p, at_ms < p->due_ms ? at_ms : p->due_ms);
}

static void has_changed(struct worker *w, struct pair *p)
{
    set_differs(w->antientropy, p, true);
    make_ours(w, p, w->now_ms);
}

void antientropy_range_changed(struct worker *w, struct store_range range)
{
    each_pair_in(w, range, has_changed);
}

/* Due after a short delay: slots that know what we missed send hints meanwhile, which go first. */
static void may_have_missed(struct worker *w, struct pair *p)
{
    make_ours(w, p, w->now_ms + ANTIENTROPY_ECHO_MS);
}

void antientropy_missed_puts(struct worker *w)
{
    each_pair_in(w, (struct store_range){.last = UINT64_MAX}, may_have_missed);
}

bool antientropy_slot_ended(struct worker *w, uint32_t partition)
{
    bool was_behind = false;
    struct pair *p;

    antientropy_freeze(w, partition);
    for (uint32_t s = 0; (p = pair_of(w, partition, s)) != NULL; s++) {
        was_behind |= p->ours;
        set_differs(w->antientropy, p, false);
        *p = (struct pair){.due_ms = p->due_ms};
    }
    return was_behind;
}

/* Both sides ask: either may be the one that took the ring late. */
static void is_born(struct worker *w, struct pair *p)
{
    set_differs(w->antientropy, p, true);
    p->urgent = true;
    set_due(w->antientropy, p, w->now_ms + ANTIENTROPY_ECHO_MS);
}

void antientropy_slot_born(struct worker *w, uint32_t partition, bool is_behind)
{
    each_pair_of(w, partition, is_born);
    if (is_behind)
        each_pair_of(w, partition, may_have_missed);
}

static void may_lack(struct worker *w, struct pair *p)
{
    uint64_t soon_ms = w->now_ms + ANTIENTROPY_AGAIN_MS;

    p->n_whole = 0;
    p->refused = true;
    if (p->ours) /* it has its time already */
        return;
    p->ours = true;
    set_due(w->antientropy, p, soon_ms < p->due_ms ? soon_ms : p->due_ms);
}

void antientropy_refused_put(struct worker *w, uint32_t partition)
{
    each_pair_of(w, partition, may_lack);
}

uint32_t antientropy_n_behind(const struct worker *w)
{
    const struct antientropy *a = w->antientropy;
    uint32_t n = 0;

    for (size_t i = 0; a->pairs && i < n_pairs(a); i++)
        n += is_behind_in(w, i);
    return n;
}

/* ---- hints --------------------------------------------------------------------------------- */

static struct hint *hint_of(struct antientropy *a, uint32_t partition, uint32_t slot)
{
    for (uint32_t i = 0; i < ANTIENTROPY_HINTS; i++)
        if (a->hints[i].n > 0 && a->hints[i].partition == partition && a->hints[i].slot == slot)
            return &a->hints[i];
    return NULL;
}

void antientropy_hint(struct worker *w, uint32_t partition, uint32_t slot, const uint32_t *leaves,
                      uint32_t n)
{
    struct antientropy *a = w->antientropy;
    struct pair *p = pair_of(w, partition, slot);
    struct hint *h = p ? hint_of(a, partition, slot) : NULL;

    if (!p)
        return;
    if (ring_row(w->ring, partition)) { /* its one leaf is no hint */
        antientropy_heard(w, partition, slot, false);
        return;
    }
    if (!h) {
        h = &a->hints[a->next_hint];
        a->next_hint = (a->next_hint + 1) % ANTIENTROPY_HINTS;
        *h = (struct hint){.partition = partition, .slot = slot};
    }
    for (uint32_t i = 0; i < n && h->n < ANTIENTROPY_HINT_LEAVES; i++)
        if (h->n == 0 || leaves[i] > h->leaves[h->n - 1])
            h->leaves[h->n++] = leaves[i];
    set_differs(a, p, true);
    set_due(a, p, w->now_ms);
}

const struct hint *hint_for(struct worker *w, const struct comparison *s)
{
    struct hint *h = s->filling ? NULL : hint_of(w->antientropy, s->partition, s->slot);
    const struct pair *p = pair_of(w, s->partition, s->slot);

    if (h && p && (p->urgent || p->ours) && p->n_whole > 0) { /* this time compare the whole tree */
        h->n = 0;
        return NULL;
    }
    return h;
}

void hint_drop(struct worker *w, const struct hint *h)
{
    w->antientropy->hints[h - w->antientropy->hints].n = 0;
}

bool antientropy_is_busy(const struct worker *w, uint32_t partition, uint32_t slot)
{
    const struct antientropy *a = w->antientropy;

    for (uint32_t i = 0; i < a->n_entries; i++)
        if (a->comparisons[i].stage != COMPARISON_FREE &&
            a->comparisons[i].partition == partition && a->comparisons[i].slot != slot)
            return true;
    for (uint32_t s = 0; a->pairs && partition < a->n_partitions && s < a->n_slots; s++) {
        const struct pair *p = &a->pairs[(size_t)partition * a->n_slots + s];

        /* After one complete comparison little is left to fetch. Slots that only verify would
         * otherwise put each other off again and again. */
        if (s != slot && p->differs && p->n_whole == 0 &&
            p->due_ms <= w->now_ms + ANTIENTROPY_ECHO_MS)
            return true;
    }
    return false;
}

/* ---- ends ---------------------------------------------------------------------------------- */

/* Minimum pause after a comparison that fetched nothing, by the number of records that it read. 0
 * if we have reason to think that we lack something. */
static uint64_t rest_ms(const struct antientropy *a, const struct pair *p,
                        const struct comparison *s)
{
    uint64_t ms = s->n_looked * ANTIENTROPY_TIME_SHARE / ANTIENTROPY_RECORDS_PER_MS;
    uint64_t max_ms = a->round_ms * ANTIENTROPY_REST_ROUNDS;

    if (s->n_pulled > 0 || !s->whole || s->failed || p->urgent || p->ours)
        return 0;
    return ms < max_ms ? ms : max_ms;
}

/* The pause before the next comparison. It has jitter: otherwise two slots that told each other
 * "later" would do so for ever. */
static uint64_t again_ms(struct worker *w, const struct pair *p, const struct comparison *s)
{
    uint64_t ms = (uint64_t)ANTIENTROPY_AGAIN_MS << (p->n_vain < 16 ? p->n_vain : 16);
    uint64_t least_ms = rest_ms(w->antientropy, p, s);

    ms = ms < w->antientropy->round_ms ? ms : w->antientropy->round_ms;
    ms = p->ours && ms > ANTIENTROPY_BEHIND_MS ? ANTIENTROPY_BEHIND_MS : ms;
    ms = ms > least_ms ? ms : least_ms;
    return ms / 2 + prng_below(&w->prng, ms / 2 + 1);
}

/* Counts a complete comparison. After enough of them we have caught up, even if new writes keep the
 * two slots from being equal. One of a row overlooks nothing, and counts as FILL_WHOLE. */
static void note_whole(struct pair *p, const struct comparison *s)
{
    p->n_whole = (uint8_t)(p->n_whole + (s->row ? FILL_WHOLE : 1));
    if (p->n_whole >= ANTIENTROPY_WHOLE)
        p->urgent = p->ours = false;
}

void pair_ended(struct worker *w, struct comparison *s, enum comparison_end end)
{
    struct antientropy *a = w->antientropy;
    struct pair *p = pair_of(w, s->partition, s->slot);

    if (s->n_pulled > 0 && !s->failed)
        a->full_pause_ms = 0;
    if (s->filling) {
        fill_compared(w, s, end == COMPARISON_EQUAL,
                      end == COMPARISON_DIFFERED && s->whole && !s->young && !s->failed);
        return;
    }
    if (!p)
        return;
    p->n_put_off = 0;
    if (end == COMPARISON_EQUAL) {
        set_differs(a, p, false);
        p->urgent = p->ours = false;
        p->n_whole = p->n_vain = 0;
        p->missed_ms = 0;
        set_due(a, p, w->now_ms + a->round_ms);
        return;
    }
    if (end == COMPARISON_DIFFERED)
        set_differs(a, p, true);
    if (s->whole && !s->failed && (p->urgent || p->ours))
        note_whole(p, s);
    if (antientropy_is_full(w)) { /* try again after the pause; this does not count as in vain */
        set_due(a, p, a->full_until_ms);
        return;
    }
    if (p->n_vain >= ANTIENTROPY_URGENT_TRIES) /* what could be had at once is here */
        p->urgent = false;
    /* While puts go on being refused, no number of comparisons would catch up. */
    bool hurries = p->ours && !p->refused;

    p->refused = false;
    if (hurries && end == COMPARISON_DIFFERED && !s->failed) /* the other slot has answered */
        p->n_vain = 0;
    if (end == COMPARISON_DIFFERED && !s->failed &&
        (hurries ? s->whole : s->n_pulled > 0 && !s->young)) {
        p->n_vain = 0;
        set_due(a, p, w->now_ms + ANTIENTROPY_VERIFY_MS);
        return;
    }
    set_due(a, p, w->now_ms + again_ms(w, p, s));
    if (p->n_vain < UINT8_MAX)
        p->n_vain++;
}

/* ---- the next one -------------------------------------------------------------------------- */

static bool has_comparison(const struct antientropy *a, uint32_t partition)
{
    for (uint32_t i = 0; i < a->n_entries; i++)
        if (a->comparisons[i].stage != COMPARISON_FREE && a->comparisons[i].partition == partition)
            return true;
    return false;
}

enum comparison_kind {
    KIND_LOOK,
    KIND_REPAIR,
    KIND_COPY,
    KIND_FINAL
};

static enum comparison_kind kind_of(const struct comparison *s)
{
    if (s->filling)
        return s->sealed && !s->is_lane ? KIND_FINAL : KIND_COPY;
    return s->looks ? KIND_LOOK : KIND_REPAIR;
}

/* Counts comparisons of a kind with the node, or with any node (UINT32_MAX). */
static uint32_t count_comparisons(const struct antientropy *a, enum comparison_kind kind,
                                  uint32_t node)
{
    uint32_t n = 0;

    for (uint32_t i = 0; i < a->n_entries; i++) {
        const struct comparison *s = &a->comparisons[i];

        n += s->stage != COMPARISON_FREE && kind_of(s) == kind &&
             (node == UINT32_MAX || s->node == node);
    }
    return n;
}

/* One node that is slow to answer does not get all the comparisons. */
static bool has_room(const struct antientropy *a, enum comparison_kind kind, uint32_t node)
{
    bool look = kind == KIND_LOOK;

    return count_comparisons(a, kind, UINT32_MAX) <
               (look ? ANTIENTROPY_LOOKS : ANTIENTROPY_REPAIRS) &&
           count_comparisons(a, kind, node) <
               (look ? ANTIENTROPY_NODE_LOOKS : ANTIENTROPY_NODE_REPAIRS);
}

bool comparison_may_repair(struct worker *w, struct comparison *s)
{
    if (s->looks && !has_room(w->antientropy, KIND_REPAIR, s->node))
        return false;
    s->looks = false;
    return true;
}

/* True if the other slot is reachable and it is our turn to ask. Then fills *s in. */
static bool pair_enter(struct worker *w, uint32_t partition, uint32_t slot, struct pair *p,
                       struct comparison *s)
{
    struct ring_entry entry;
    int own;

    ring_lookup(w->ring, partition, &entry);
    own = own_slot(w, &entry);
    if (own < 0 || slot >= entry.n_slots || slot == (uint32_t)own ||
        entry.slots[slot].state != SLOT_READY) { /* one of the two is no more */
        set_differs(w->antientropy, p, false);
        return false;
    }
    if (!worker_node_up(w, entry.slots[slot].node) ||
        (!p->differs && !p->ours && (uint32_t)own > slot))
        return false;
    s->partition = partition;
    s->own_slot = (uint32_t)own;
    s->slot = slot;
    s->node = entry.slots[slot].node;
    s->fence = entry.fence;
    s->own_incarnation = entry.slots[own].incarnation;
    s->incarnation = entry.slots[slot].incarnation;
    s->closed = floor_closed(w, partition);
    s->urgent = p->urgent || p->ours;
    s->looks = !p->urgent && !p->differs && !p->ours;
    return true;
}

/* For a limited time, since one purge may follow the other for good. */
static bool waits_for_purge(const struct worker *w, uint32_t partition, const struct pair *p)
{
    uint64_t waited_ms = (uint64_t)p->n_put_off * ANTIENTROPY_AGAIN_MS;

    return floor_is_uneven(w, partition) && waited_ms < FLOOR_PURGE_WAIT_MS &&
           waited_ms < w->antientropy->round_ms;
}

/* A due pair that is not to be compared from here now becomes due again in a round. If its node
 * returns before that, it becomes urgent. */
static bool pair_take(struct worker *w, uint32_t partition, uint32_t slot, struct comparison *s)
{
    struct antientropy *a = w->antientropy;
    struct pair *p = pair_at(w, partition, slot);

    if (has_comparison(a, partition) || !floor_takes_in(w, partition))
        return false;
    if (!pair_enter(w, partition, slot, p, s)) {
        p->due_ms = w->now_ms + a->round_ms;
        return false;
    }
    if (!s->urgent && waits_for_purge(w, partition, p)) {
        p->n_put_off++;
        p->due_ms = w->now_ms + ANTIENTROPY_AGAIN_MS;
        return false;
    }
    return w->nodes[s->node].mute_ms <= w->now_ms && has_room(a, kind_of(s), s->node);
}

/* The next urgent pair that has a hint. */
static bool next_hinted(struct worker *w, struct comparison *s)
{
    struct antientropy *a = w->antientropy;

    for (uint32_t i = 0; i < ANTIENTROPY_HINTS; i++) {
        const struct hint *h = &a->hints[i];
        const struct pair *p = h->n > 0 ? pair_of(w, h->partition, h->slot) : NULL;

        if (p && p->urgent && p->due_ms <= w->now_ms && pair_take(w, h->partition, h->slot, s))
            return true;
    }
    return false;
}

static bool next_missed(struct worker *w, struct comparison *s)
{
    struct antientropy *a = w->antientropy;
    uint32_t pair;

    for (uint32_t at = a->missed.at, n = 0;
         n < MISSED_LOOKS && missed_next(a, &at, w->now_ms, &pair); at++, n++)
        if (pair_take(w, pair / a->n_slots, pair % a->n_slots, s))
            return true;
    return false;
}

bool antientropy_has_comparison(const struct worker *w, uint32_t partition)
{
    return has_comparison(w->antientropy, partition);
}

/* Number of further COPIES that may begin, if the node may have n_max. */
static uint32_t copy_room(const struct worker *w, uint32_t node, uint32_t n_max)
{
    const struct antientropy *a = w->antientropy;
    uint32_t n_all = ANTIENTROPY_COPIES + min_u32(w->fills->windows.sum, ANTIENTROPY_FAR_COPIES);

    return (uint32_t)min_u64(minus_u64(n_all, count_comparisons(a, KIND_COPY, UINT32_MAX)),
                             minus_u64(n_max, count_comparisons(a, KIND_COPY, node)));
}

uint32_t antientropy_lane_room(const struct worker *w, uint32_t node)
{
    return copy_room(w, node, 1 + fill_window(w, node));
}

bool antientropy_may_fill_from(const struct worker *w, uint32_t node, bool sealed)
{
    const struct antientropy *a = w->antientropy;

    if (sealed) /* a sealed slot serves nobody: ignore earlier time-outs and a full store */
        return count_comparisons(a, KIND_FINAL, UINT32_MAX) < ANTIENTROPY_FINALS;
    return w->nodes[node].mute_ms <= w->now_ms && !antientropy_is_full(w) &&
           copy_room(w, node, ANTIENTROPY_NODE_COPIES + fill_window(w, node)) > 0;
}

void antientropy_look(struct worker *w)
{
    if (w->antientropy->look_ms > w->now_ms)
        w->antientropy->look_ms = w->now_ms;
}

bool pair_next(struct worker *w, struct comparison *s)
{
    struct antientropy *a = w->antientropy;
    uint64_t next_ms = UINT64_MAX, wait_ms;
    bool waiting = false; /* for a comparison to end */
    bool behind = false;  /* a pair is ours and will soon be due */
    bool resting = a->rest_ms > w->now_ms;

    if (fill_next(w, s)) {
        a->more_due = true;
        return true;
    }
    if (count_comparisons(a, KIND_REPAIR, UINT32_MAX) >= ANTIENTROPY_REPAIRS ||
        count_comparisons(a, KIND_LOOK, UINT32_MAX) >= ANTIENTROPY_LOOKS) {
        a->more_due = true; /* perhaps: when one ends */
        a->look_ms = w->now_ms + ANTIENTROPY_RETRY_MS;
        return false;
    }
    if (next_hinted(w, s) || next_missed(w, s)) {
        a->more_due = true;
        return true;
    }
    for (size_t n = n_pairs(a); n > 0; n--) {
        uint32_t at = a->cursor;
        struct pair *p = &a->pairs[at];

        a->cursor = at + 1 < n_pairs(a) ? at + 1 : 0;
        behind |= p->ours && p->due_ms <= w->now_ms + ANTIENTROPY_BATCH_MS;
        if ((p->due_ms > w->now_ms && p->due_ms >= next_ms) || !owned(w, at / a->n_slots))
            continue;
        if (p->due_ms <= w->now_ms && (p->urgent || p->ours || !resting)) {
            if (pair_take(w, at / a->n_slots, at % a->n_slots, s)) {
                if (!resting && scheduler_load(&w->scheduler, w->now_ms) > 0)
                    a->rest_ms = worker_next_turn_ms(w, WORK_REPAIR);
                a->more_due = true;
                return true;
            }
            waiting |= p->due_ms <= w->now_ms;
        }
        next_ms = p->due_ms < next_ms ? p->due_ms : next_ms;
    }
    /* Nothing can begin now. Due pairs wait for a comparison or the rest to end. Pairs that are not
     * due yet are batched, because wake-ups cost more than comparisons, unless we are behind. */
    a->more_due = waiting;
    wait_ms = waiting || behind ? ANTIENTROPY_RETRY_MS : ANTIENTROPY_BATCH_MS;
    a->look_ms = next_ms > w->now_ms + wait_ms ? next_ms : w->now_ms + wait_ms;
    if (resting && next_ms <= w->now_ms && a->rest_ms < a->look_ms)
        a->look_ms = a->rest_ms;
    return false;
}
