/* partition_map: see partition_map.h. */
#include "server/core/ring/partition_map.h"

#include "proto/level.h"
#include "server/core/ring/txn_homes.h"

static bool tags_are_sound(const struct wire_ring *ring, const struct wire_member *member)
{
    struct slice rest = member->tags, tag, before = {0};

    if (rest.len == 0)
        return !member->is_only;
    for (uint32_t n = 0; wire_tags_next(&rest, &tag); n++, before = tag)
        if (n == LIMIT_TAGS_MAX || !wire_tag_is_valid(tag) || slice_compare(before, tag) >= 0)
            return false;
    return ring->level >= LEVEL_PARTITIONS;
}

static bool lead_is_sound(const struct wire_ring *ring, struct slice lead)
{
    return lead.len == 0 || (ring->level >= LEVEL_REGIONS && wire_tag_is_valid(lead));
}

static bool row_is_sound(const struct wire_ring *ring, const struct wire_row *row)
{
    return row->band < ORDER_BANDS && (row->area == 0 || row->area < ring->next_area) &&
           row->fact <= ring->last_fact && row->first_band < ORDER_BANDS &&
           row->n_replicas <= LIMIT_REPLICAS_MAX && row->waits_for <= ring->epoch &&
           (row->tag.len == 0 || wire_tag_is_valid(row->tag)) && lead_is_sound(ring, row->lead);
}

static bool bound_is_sound(const struct wire_bound *bound, const struct wire_bound *before)
{
    bool is_range = bucket_scheme(bound->bucket) == SCHEME_RANGE;

    if (!before || before->bucket != bound->bucket)
        return bound->low.len == 0;
    return slice_compare(before->low, bound->low) < 0 &&
           bound->low.len <= (is_range ? LIMIT_KEY_BYTES : ORDER_KEY_BYTES) &&
           !(is_range && memchr(bound->low.data, 0, bound->low.len));
}

/* Goes through the buckets and the bounds side by side: both ascend by id. */
static bool maps_are_sound(const struct wire_ring *ring)
{
    size_t at = 0, n_bytes = 0;

    for (; at < ring->n_bounds && ring->bounds[at].bucket == BUCKET_HOMES; at++)
        if (!bound_is_sound(&ring->bounds[at], at ? &ring->bounds[at - 1] : NULL))
            return false;
    for (size_t i = 0; i < ring->n_buckets; i++) {
        uint32_t id = ring->buckets[i];
        size_t first = at;

        for (; at < ring->n_bounds && ring->bounds[at].bucket == id; at++) {
            if (!bound_is_sound(&ring->bounds[at], at ? &ring->bounds[at - 1] : NULL))
                return false;
            n_bytes += ring->bounds[at].low.len;
        }
        if ((at > first) != (bucket_scheme(id) != SCHEME_SHARED) ||
            (at == first && bucket_is_own(id)))
            return false;
    }
    return at == ring->n_bounds && n_bytes <= LIMIT_BOUNDS_BYTES;
}

static bool partition_map_match_bounds(const struct wire_ring *ring)
{
    bool is_named[LIMIT_PARTITIONS_MAX] = {0};
    uint32_t n_shared = wire_ring_n_shared(ring);

    for (size_t i = 0; i < ring->n_bounds; i++) {
        uint32_t p = ring->bounds[i].partition;

        if (p == 0)
            continue;
        if (p < n_shared || p >= ring->n_partitions || is_named[p])
            return false;
        is_named[p] = true;
    }
    for (size_t i = 0; i < ring->n_rows; i++)
        if (!row_is_sound(ring, &ring->rows[i]) ||
            is_named[n_shared + i] != (ring->rows[i].area != 0))
            return false;
    return true;
}

/* No two rows write one fact (floor_facts.h). */
static bool facts_are_sound(const struct wire_ring *ring)
{
    for (uint32_t band = 0; band < (ring->last_fact ? ORDER_BANDS : 0); band++) {
        bool is_used[LIMIT_PARTITIONS_MAX] = {0};

        for (const struct wire_row *r = ring->rows; r < ring->rows + ring->n_rows; r++) {
            if (r->band != band || r->fact == 0)
                continue;
            if (is_used[r->fact])
                return false;
            is_used[r->fact] = true;
        }
    }
    return ring->last_fact == 0 || ring->level >= LEVEL_ANY_BAND;
}

bool partition_map_are_sound(const struct wire_ring *ring)
{
    for (size_t i = 0; i < ring->n_members; i++)
        if (!tags_are_sound(ring, &ring->members[i]))
            return false;
    if (ring->last_fact > ring->n_rows || !lead_is_sound(ring, ring->lead))
        return false;
    if (ring->n_rows + ring->n_bounds == 0)
        return maps_are_sound(ring);
    return ring->level >= LEVEL_PARTITIONS && ring->n_bounds <= LIMIT_BOUNDS_MAX &&
           ring->next_area <= 1u << ORDER_AREA_BITS && maps_are_sound(ring) &&
           partition_map_match_bounds(ring) && facts_are_sound(ring) && txn_homes_are_sound(ring);
}
