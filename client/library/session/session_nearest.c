/* session_nearest: orders a key's owners by distance, with late and silent ones last.
 *
 * A zone is as near as its nearest member. So one connection measures a zone, its nodes share the
 * load evenly, and a cluster without zones has no distances. Zones at about the same distance form
 * a *tier*. A configured zone is the first tier, and zones that have not answered yet are the last:
 * no request waits for a measurement.
 *
 * Two kinds of request ignore the tiers. A strong write goes to the node that the cluster takes as
 * its leader (server/core/strong/route.c). A get goes to the owner that has just taken a write of
 * its key (recent_writes.h).
 *
 * The order is only a preference, since any node coordinates any request.
 */
#include <stdlib.h>

#include "client/library/session/session_slot.h"
#include "proto/base/c_string.h"
#include "proto/base/fnv.h"

/* A tier reaches this far beyond its nearest zone, or one part in TIER_PARTS if that is more. Less
 * would be within the noise of the measurement. */
#define TIER_US 300u
#define TIER_PARTS 4u
#define TIER_NONE UINT32_MAX
#define RANK_LATE (LIMIT_MEMBERS_MAX + 1u) /* above every tier */

void nearest_init(struct session *s)
{
    s->ranking = (struct ranking){.ping_ms = SESSION_WAIT_FOREVER,
                                  .note_ms = SESSION_WAIT_FOREVER,
                                  .best_ms = SESSION_WAIT_FOREVER,
                                  .hedge_ms = SESSION_WAIT_FOREVER,
                                  .is_on = s->config.zone && !s->config.direct};
    if (s->config.zone)
        c_string_copy(s->ranking.zone, sizeof(s->ranking.zone), slice_str(s->config.zone));
}

void nearest_deinit(struct session *s)
{
    recent_writes_deinit(&s->ranking.writes);
    free(s->ranking.best);
}

/* ---- tiers --------------------------------------------------------------------------------- */

static void measure_zones(struct session *s, size_t n_members)
{
    struct node_timing *n, *first;

    for (uint32_t i = 0; i < n_members; i++) {
        if ((n = timing_of_member(s, i)))
            n->zone_us = TIMING_UNKNOWN;
    }
    for (uint32_t i = 0; i < n_members; i++) {
        if ((n = timing_of_member(s, i)) && (first = timing_of_member(s, n->zone)))
            first->zone_us = min_u32(first->zone_us, timing_distance_us(n));
    }
    for (uint32_t i = 0; i < n_members; i++) {
        if ((n = timing_of_member(s, i)) && (first = timing_of_member(s, n->zone)))
            n->zone_us = first->zone_us;
    }
}

/* The nearest member of a tier, or POOL_NONE. */
static uint32_t nearest_in(const struct session *s, uint32_t tier)
{
    uint32_t member = POOL_NONE;
    uint64_t least_us = UINT64_MAX;

    for (uint32_t i = 0; i < route_ring(s->route)->n_members; i++) {
        const struct node_timing *n = timing_of_member(s, i);

        if (n && n->tier == tier && n->zone_us < least_us) {
            member = i;
            least_us = n->zone_us;
        }
    }
    return member;
}

static void assign_tiers(struct session *s, const struct wire_ring *ring)
{
    struct slice own = slice_str(s->config.zone);
    uint32_t tier, member;
    struct node_timing *n;

    for (uint32_t i = 0; i < ring->n_members; i++) {
        if ((n = timing_of_member(s, i)))
            n->tier = own.len > 0 && slice_equal(own, ring->members[i].zone) ? 0 : TIER_NONE;
    }
    tier = nearest_in(s, 0) == POOL_NONE ? 0 : 1;
    for (; (member = nearest_in(s, TIER_NONE)) != POOL_NONE; tier++) {
        uint64_t reach_us = s->pool.targets[s->member_target[member]]->timing.zone_us;

        reach_us += max_u64(TIER_US, reach_us / TIER_PARTS);
        for (uint32_t i = 0; i < ring->n_members; i++) {
            if ((n = timing_of_member(s, i)) && n->tier == TIER_NONE && n->zone_us <= reach_us)
                n->tier = tier;
        }
    }
}

/* The zone that nodes are told changes only when it has left the first tier. */
static void name_zone(struct session *s, const struct wire_ring *ring)
{
    uint32_t member = nearest_in(s, 0);

    for (uint32_t i = 0; i < ring->n_members; i++) {
        const struct node_timing *n = timing_of_member(s, i);

        if (n && n->tier == 0 &&
            (n->zone_us == TIMING_UNKNOWN ||
             slice_equal(slice_str(s->ranking.zone), ring->members[i].zone)))
            return;
    }
    if (member == POOL_NONE)
        return;
    c_string_copy(s->ranking.zone, sizeof(s->ranking.zone), ring->members[member].zone);
    s->ranking.zone_changes++;
}

void nearest_rank(struct session *s, uint64_t now_ms)
{
    const struct wire_ring *ring = route_ring(s->route);

    measure_zones(s, ring->n_members);
    assign_tiers(s, ring);
    name_zone(s, ring);
    free(s->ranking.best);
    s->ranking.best = NULL;
    s->ranking.best_ms = SESSION_WAIT_FOREVER;
    for (uint32_t i = 0; i < ring->n_members; i++) {
        const struct node_timing *n = timing_of_member(s, i);

        if (n && (n->tier > 0 || n->is_late || n->is_silent || n->is_slow)) {
            s->ranking.until_ms = SESSION_WAIT_FOREVER;
            s->ranking.best = calloc(ring->n_partitions, sizeof(*s->ranking.best));
            if (s->ranking.best)
                s->ranking.best_ms = now_ms + HOT_KEYS_WRITTEN_MS;
            return;
        }
    }
    if (s->ranking.until_ms == SESSION_WAIT_FOREVER) {
        s->ranking.even_ms = now_ms;
        s->ranking.until_ms = now_ms + HOT_KEYS_WRITTEN_MS;
    }
}

void nearest_note_ring(struct session *s, uint64_t now_ms)
{
    const struct wire_ring *ring = route_ring(s->route);

    if (!s->ranking.is_on)
        return;
    s->ranking.has_zones = false;
    for (uint32_t i = 0; i < ring->n_members; i++) {
        struct node_timing *n = timing_of_member(s, i);
        uint32_t first = 0;

        if (!n)
            continue;
        while (s->member_target[first] == POOL_NONE ||
               !slice_equal(ring->members[first].zone, ring->members[i].zone))
            first++;
        n->zone = first;
        s->ranking.has_zones |= first > 0;
    }
    s->ranking.ping_ms = 0;
    nearest_rank(s, now_ms);
}

/* ---- the order of owners ------------------------------------------------------------------- */

/* The records of a partition key share a token. */
static uint64_t record_hash(const struct session_slot *r)
{
    return r->token ^ fnv_hash(FNV_BASIS, r->wire.key.sort);
}

static uint32_t rank_of(const struct node_timing *n)
{
    return n ? (n->is_late || n->is_silent ? RANK_LATE : 0) + n->tier : UINT32_MAX;
}

bool nearest_find_best(const struct session *s, uint32_t partition)
{
    struct best_owners *best = &s->ranking.best[partition];
    struct route_owner owners[LIMIT_SLOTS_MAX];
    uint32_t n = route_owners(s->route, partition, owners), least = 0;

    for (uint32_t i = 0; i < n; i++) {
        uint32_t rank = rank_of(timing_of_member(s, owners[i].member));

        if (i == 0 || rank < least) {
            *best = (struct best_owners){.member = (uint16_t)owners[i].member};
            least = rank;
        }
        if (rank == least)
            best->slots |= (uint16_t)(1u << owners[i].slot);
    }
    return n > 0;
}

/* True if ranking.best would send a get of this write's key to another node. */
static bool has_passed_best(const struct session *s, const struct session_slot *r)
{
    uint32_t partition;

    if (!s->ranking.best || bucket_is_own(r->wire.key.bucket))
        return false;
    partition = route_partition(s->route, r->token);
    return (s->ranking.best[partition].slots || nearest_find_best(s, partition)) &&
           s->member_target[s->ranking.best[partition].member] != r->conn / s->pool.lanes;
}

void nearest_note_write(struct session *s, struct session_slot *r, uint64_t now_ms)
{
    struct route_owner owners[LIMIT_SLOTS_MAX];

    if (!s->ranking.is_on || !s->route || route_ring(s->route)->n_members < 2)
        return;
    if (!r->has_token && session_owners(s, r, owners) == 0) /* the ring may have come since */
        return;
    recent_writes_note(&s->ranking.writes, record_hash(r), r->conn / s->pool.lanes, now_ms);
    if (has_passed_best(s, r))
        s->ranking.best_ms = now_ms + HOT_KEYS_WRITTEN_MS;
    if (r->deadline_ms - r->timeout_ms <= s->ranking.even_ms) /* it was routed by rank */
        s->ranking.until_ms = max_u64(s->ranking.until_ms, now_ms + HOT_KEYS_WRITTEN_MS);
}

uint32_t nearest_writer(const struct session *s, const struct session_slot *r, uint64_t now_ms)
{
    return recent_writes_find(&s->ranking.writes, record_hash(r), now_ms);
}

bool nearest_follows_write(const struct session *s, const struct session_slot *r)
{
    return r->has_token && nearest_writer(s, r, r->sent_ms) == r->conn / s->pool.lanes;
}

/* Keeps the order of equals. Returns how many have the lowest rank. */
static uint32_t sort_owners(struct route_owner *owners, uint32_t *ranks, uint32_t n)
{
    uint32_t n_first = 0;

    for (uint32_t i = 1; i < n; i++) {
        struct route_owner owner = owners[i];
        uint32_t rank = ranks[i], at = i;

        for (; at > 0 && ranks[at - 1] > rank; at--) {
            owners[at] = owners[at - 1];
            ranks[at] = ranks[at - 1];
        }
        owners[at] = owner;
        ranks[at] = rank;
    }
    while (n_first < n && ranks[n_first] == ranks[0])
        n_first++;
    return n_first;
}

uint32_t nearest_order(const struct session *s, const struct session_slot *r, uint32_t primary,
                       struct route_owner *owners, uint32_t n_owners, uint64_t now_ms)
{
    bool is_lww = bucket_cache_find(&s->bucket_cache, r->wire.key.bucket) == BUCKET_CACHE_OTHER;
    bool writes = op_writes(r->wire.op), needs_leader = r->wire.op == OP_TXN || (writes && !is_lww);
    uint32_t ranks[LIMIT_SLOTS_MAX], n_first, writer;

    for (uint32_t i = 0; i < n_owners; i++) {
        const struct node_timing *n = timing_of_member(s, owners[i].member);

        if (n && needs_leader)
            ranks[i] = (n->is_slow ? RANK_LATE : 0) +
                       (owners[i].slot + LIMIT_SLOTS_MAX - primary) % LIMIT_SLOTS_MAX;
        else
            ranks[i] = rank_of(n);
    }
    n_first = sort_owners(owners, ranks, n_owners);
    if (r->wire.op != OP_GET)
        return n_first;
    writer = nearest_writer(s, r, now_ms);
    for (uint32_t i = 0; writer != POOL_NONE && i < n_owners; i++) {
        struct route_owner owner = owners[i];

        if (s->member_target[owner.member] != writer)
            continue;
        memmove(owners + 1, owners, i * sizeof(*owners));
        owners[0] = owner;
        /* Equals may still take turns at a read that asks several replicas. */
        return i < n_first && is_lww && r->wire.level != LEVEL_ONE ? n_first : 1;
    }
    return n_first;
}
