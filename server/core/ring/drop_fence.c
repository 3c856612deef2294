/* drop_fence: see drop_fence.h. A record names replicas by node id, because member indices change
 * from ring to ring. */
#include "server/core/ring/drop_fence.h"

#include "proto/base/number.h"
#include "proto/level.h"
#include "server/core/ring/buckets.h"
#include "server/core/value/quorum.h"

/* In wire_drop.quorums, each partition begins with its quorum and its number of replicas. */
#define QUORUM_HEAD 2u

static size_t n_nodes(const struct wire_drop *drop)
{
    return drop->nodes.len / WIRE_ID_BYTES;
}

static bool quorums_are_sound(const struct wire_drop *drop)
{
    const uint32_t *q = drop->quorums;
    size_t at = 0;

    while (at + QUORUM_HEAD <= drop->n_quorums) {
        size_t end = at + QUORUM_HEAD + q[at + 1];

        if (end > drop->n_quorums)
            return false;
        for (at += QUORUM_HEAD; at < end; at++)
            if (q[at] >= n_nodes(drop))
                return false;
    }
    return at == drop->n_quorums;
}

bool drop_fence_are_sound(const struct wire_ring *ring)
{
    for (size_t i = 0; i < ring->n_drops; i++) {
        const struct wire_drop *d = &ring->drops[i];

        if (d->epoch == 0 || d->epoch > ring->epoch || (i > 0 && d->epoch < d[-1].epoch) ||
            d->nodes.len % WIRE_ID_BYTES != 0 || n_nodes(d) > LIMIT_MEMBERS_MAX ||
            !quorums_are_sound(d))
            return false;
    }
    return ring->n_drops <= (ring->level >= LEVEL_DROP_FENCE ? LIMIT_DROPS_MAX : 0);
}

/* ---- beginning ----------------------------------------------------------------------------- */

/* A record while it is written. */
struct draft {
    const struct wire_ring *ring;
    struct wire_drop drop;
    uint8_t *nodes;
    uint32_t *quorums;
    uint32_t place[LIMIT_MEMBERS_MAX]; /* by member: 1 + its index in `nodes`; 0: it has none */
};

static int draft_init(struct draft *d, const struct wire_ring *ring, size_t n_quorums,
                      struct arena *arena)
{
    *d = (struct draft){.ring = ring,
                        .nodes = arena_alloc(arena, ring->n_members * WIRE_ID_BYTES),
                        .quorums = arena_alloc(arena, n_quorums * (QUORUM_HEAD + ring->n_slots) *
                                                          sizeof(*d->quorums))};
    d->drop = (struct wire_drop){
        .epoch = ring->epoch, .nodes = slice_of(d->nodes, 0), .quorums = d->quorums};
    return d->nodes && d->quorums ? 0 : -ERR_NO_MEMORY;
}

static void add_quorum(struct draft *d, uint32_t n_needed, const uint32_t *members, uint32_t n)
{
    d->quorums[d->drop.n_quorums++] = n_needed;
    d->quorums[d->drop.n_quorums++] = n;
    for (uint32_t i = 0; i < n; i++) {
        if (!d->place[members[i]]) {
            memcpy(d->nodes + d->drop.nodes.len, d->ring->members[members[i]].id.b, WIRE_ID_BYTES);
            d->drop.nodes.len += WIRE_ID_BYTES;
            d->place[members[i]] = (uint32_t)n_nodes(&d->drop);
        }
        d->quorums[d->drop.n_quorums++] = d->place[members[i]] - 1;
    }
}

/* A slot that replaces a lost one raises the quorum, but cannot confirm: its predecessor may still
 * be serving. */
static void add_partition(struct draft *d, uint32_t partition)
{
    const struct wire_ring *w = d->ring;
    uint32_t members[LIMIT_SLOTS_MAX], n_ready = 0, n_counted = 0;

    for (size_t at = (size_t)partition * w->n_slots, s = 0; s < w->n_slots; s++, at++) {
        n_counted += w->slot_state[at] == SLOT_READY || w->slot_state[at] == SLOT_REPLACING;
        if (w->slot_state[at] == SLOT_READY)
            members[n_ready++] = w->slot_member[at];
    }
    add_quorum(d, quorum_need(LEVEL_QUORUM, n_counted), members, n_ready);
}

/* A dropped bucket's name also waits for the earlier drops of its partitions. */
static int append(struct wire_ring *ring, const struct wire_drop *drop, struct arena *arena)
{
    struct wire_drop *list = arena_alloc(arena, (ring->n_drops + 1) * sizeof(*list));

    if (!list)
        return -ERR_NO_MEMORY;
    for (size_t i = 0; i < ring->n_drops; i++) {
        list[i] = ring->drops[i];
        if (drop->name.len && list[i].bucket == drop->bucket)
            list[i].name = drop->name;
    }
    if (drop->n_quorums > 0)
        list[ring->n_drops++] = *drop;
    ring->drops = list;
    return 0;
}

static struct order_span span_of_bound(const struct wire_ring *ring, size_t index)
{
    return (struct order_span){ring->bounds[index].low,
                               wire_bounds_high(ring->bounds, ring->n_bounds, index)};
}

static bool overlap(struct order_span a, struct order_span b)
{
    return !order_span_is_empty(order_span_common(a, b));
}

int drop_fence_begin(struct wire_ring *ring, uint32_t bucket, struct order_span keys,
                     struct slice name, struct arena *arena)
{
    struct draft d;

    if (ring->level < LEVEL_DROP_FENCE)
        return 0;
    if (draft_init(&d, ring, ring->n_partitions, arena) < 0)
        return -ERR_NO_MEMORY;
    d.drop.bucket = bucket;
    d.drop.name = name;
    for (uint32_t p = 0; !bucket_is_own(bucket) && p < wire_ring_n_shared(ring); p++)
        add_partition(&d, p);
    for (size_t i = 0; i < ring->n_bounds; i++) {
        const struct wire_bound *b = &ring->bounds[i];

        if (b->bucket != bucket || !b->partition || !overlap(span_of_bound(ring, i), keys))
            continue;
        if (d.drop.n_quorums == 0)
            d.drop.low = b->low;
        d.drop.high = span_of_bound(ring, i).high;
        add_partition(&d, b->partition);
    }
    return append(ring, &d.drop, arena);
}

int drop_fence_upgrade(struct wire_ring *ring, uint32_t level_before, struct arena *arena)
{
    struct draft d;

    if (level_before >= LEVEL_DROP_FENCE || ring->level < LEVEL_DROP_FENCE || ring->n_bounds == 0)
        return 0;
    if (draft_init(&d, ring, ring->n_members, arena) < 0)
        return -ERR_NO_MEMORY;
    for (uint32_t member = 0; member < ring->n_members; member++)
        add_quorum(&d, 1, &member, 1);
    return append(ring, &d.drop, arena);
}

/* ---- what waits ---------------------------------------------------------------------------- */

bool drop_fence_concerns(const struct wire_drop *drop, uint32_t bucket, struct order_span keys)
{
    return drop->bucket == 0 ||
           (drop->bucket == bucket && overlap((struct order_span){drop->low, drop->high}, keys));
}

bool drop_fence_overlaps(const struct wire_ring *ring, uint32_t bucket, struct order_span keys)
{
    for (size_t i = 0; i < ring->n_drops; i++) {
        const struct wire_drop *d = &ring->drops[i];

        if (d->bucket && !d->is_stalled && drop_fence_concerns(d, bucket, keys))
            return true;
    }
    return false;
}

bool drop_fence_has_key(const struct wire_ring *ring, uint32_t bucket, struct slice key)
{
    for (size_t i = 0; i < ring->n_drops; i++) {
        const struct wire_drop *d = &ring->drops[i];

        if (d->bucket == bucket && !d->is_stalled &&
            order_span_has((struct order_span){d->low, d->high}, key))
            return true;
    }
    return false;
}

bool drop_fence_delays(const struct wire_ring *ring, uint32_t bucket, struct order_span keys)
{
    for (size_t i = 0; i < ring->n_drops; i++)
        if (drop_fence_concerns(&ring->drops[i], bucket, keys))
            return true;
    return false;
}

bool drop_fence_holds_name(const struct wire_ring *ring, struct slice name)
{
    for (size_t i = 0; i < ring->n_drops; i++)
        if (slice_equal(ring->drops[i].name, name))
            return true;
    return false;
}

uint64_t drop_fence_awaited(const struct wire_ring *ring)
{
    return ring->n_drops > 0 ? ring->drops[ring->n_drops - 1].epoch : 0;
}

/* ---- ending -------------------------------------------------------------------------------- */

static bool is_node(const struct wire_drop *drop, size_t index, const struct wire_id *id)
{
    return memcmp(drop->nodes.data + index * WIRE_ID_BYTES, id->b, WIRE_ID_BYTES) == 0;
}

bool drop_fence_lists(const struct wire_drop *drop, const struct wire_id *id)
{
    for (size_t i = 0; i < n_nodes(drop); i++)
        if (is_node(drop, i, id))
            return true;
    return false;
}

/* n_members if the node is no member any more. */
static uint32_t member_of(const struct wire_ring *ring, const struct wire_drop *drop, size_t index)
{
    uint32_t member = 0;

    while (member < ring->n_members && !is_node(drop, index, &ring->members[member].id))
        member++;
    return member;
}

const struct wire_member *drop_fence_blocker(const struct wire_ring *ring,
                                             const struct wire_drop *drop,
                                             const bool *has_confirmed)
{
    uint32_t found[LIMIT_MEMBERS_MAX] = {0}; /* by node: 1 + member_of; 0: not looked up yet */

    for (size_t at = 0; at < drop->n_quorums; at += QUORUM_HEAD + drop->quorums[at + 1]) {
        const uint32_t *q = &drop->quorums[at];
        const struct wire_member *missing = NULL;
        uint32_t n_confirmed = 0;

        for (const uint32_t *node = q + QUORUM_HEAD; node < q + QUORUM_HEAD + q[1]; node++) {
            if (!found[*node])
                found[*node] = 1 + member_of(ring, drop, *node);
            if (found[*node] > ring->n_members)
                continue;
            if (has_confirmed[found[*node] - 1])
                n_confirmed++;
            else
                missing = &ring->members[found[*node] - 1];
        }
        if (missing && n_confirmed < q[0])
            return missing;
    }
    return NULL;
}

/* Strong records may be stamped ahead of every clock. Other buckets get the clock alone, because a
 * put that is stamped far ahead is refused. */
static void raise_times(struct bucket *list, size_t n, uint32_t id, const struct wire_reached *all)
{
    for (struct bucket *b = list; b < list + n; b++) {
        if (!bucket_is_own(b->id) || (id && b->id != id))
            continue;
        b->dropped_hlc = max_u64(b->dropped_hlc, all->hlc);
        if (b->kind == BUCKET_STRONG)
            b->dropped_hlc = max_u64(b->dropped_hlc, all->high);
    }
}

static int end_waits(struct wire_ring *ring, struct arena *arena)
{
    struct wire_row *rows = arena_alloc(arena, (ring->n_rows + 1) * sizeof(*rows));

    if (!rows)
        return -ERR_NO_MEMORY;
    for (size_t i = 0; i < ring->n_rows; i++)
        rows[i] = ring->rows[i];
    ring->rows = rows;
    for (size_t i = 0; i < ring->n_bounds; i++) {
        const struct wire_bound *b = &ring->bounds[i];
        struct wire_row *row = b->partition ? &rows[b->partition - wire_ring_n_shared(ring)] : NULL;

        if (!row || !row->waits_for || drop_fence_delays(ring, b->bucket, span_of_bound(ring, i)))
            continue;
        row->waits_for = 0;
        row->born_hlc = ring->definitions[buckets_find(ring, b->bucket)].dropped_hlc;
    }
    return 0;
}

int drop_fence_end(struct wire_ring *ring, const bool *has_confirmed, const bool *may_confirm,
                   const struct wire_reached *all, struct arena *arena)
{
    struct wire_drop *left;
    struct bucket *buckets;
    size_t n_left = 0;

    if (ring->n_drops == 0)
        return 0;
    left = arena_alloc(arena, ring->n_drops * sizeof(*left));
    buckets = buckets_copy(ring, arena);
    if (!left || !buckets)
        return -ERR_NO_MEMORY;
    for (size_t i = 0; i < ring->n_drops; i++) {
        const struct wire_drop *d = &ring->drops[i];

        if (d->epoch <= all->epoch && !drop_fence_blocker(ring, d, has_confirmed)) {
            raise_times(buckets, ring->n_buckets, d->bucket, all);
            continue;
        }
        left[n_left] = *d;
        left[n_left++].is_stalled |= drop_fence_blocker(ring, d, may_confirm) != NULL;
    }
    ring->drops = left;
    ring->n_drops = n_left;
    return end_waits(ring, arena);
}
