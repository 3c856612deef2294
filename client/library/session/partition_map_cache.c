/* partition_map_cache: see partition_map_cache.h. */
#include "client/library/session/partition_map_cache.h"

#include <stdlib.h>

#include "proto/base/array.h"
#include "proto/scan_cursor.h"
#include "proto/wire/steward_policy.h"

/* ---- the list ------------------------------------------------------------------------------ */

static void forget(struct map_cache *m, size_t at)
{
    free(m->list[at].members);
    free(m->list[at].intervals);
    m->list[at] = m->list[--m->n];
}

void map_cache_deinit(struct map_cache *m)
{
    while (m->n > 0)
        forget(m, m->n - 1);
    free(m->list);
    *m = (struct map_cache){0};
}

static struct map *entry_of(const struct map_cache *m, uint32_t bucket)
{
    for (size_t i = 0; i < m->n; i++) {
        if (m->list[i].bucket == bucket)
            return &m->list[i];
    }
    return NULL;
}

/* NULL: no memory. */
static struct map *entry_add(struct map_cache *m, uint32_t bucket)
{
    struct map *grown = array_grow(m->list, &m->cap, m->n + 1, sizeof(*grown));

    if (!grown)
        return NULL;
    m->list = grown;
    if (m->n == LIMIT_BUCKETS_MAX) /* some are of dropped buckets, and no ring has told so */
        forget(m, 0);
    m->list[m->n] = (struct map){.bucket = bucket};
    return &m->list[m->n++];
}

const struct map *map_cache_find(const struct map_cache *m, uint32_t bucket)
{
    const struct map *map = entry_of(m, bucket);

    return map && map->epoch ? map : NULL;
}

static bool has_bucket(const struct wire_ring *ring, uint32_t bucket)
{
    for (size_t i = 0; i < ring->n_buckets; i++) {
        if (ring->buckets[i] == bucket)
            return true;
    }
    return false;
}

bool map_cache_is_due(struct map_cache *m, uint32_t bucket, const struct wire_ring *ring,
                      uint64_t now_ms)
{
    struct map *map = entry_of(m, bucket);

    if (!map && has_bucket(ring, bucket))
        map = entry_add(m, bucket);
    if (!map || map->epoch >= ring->epoch || now_ms < map->next_ms)
        return false;
    map->next_ms = now_ms + MAP_CACHE_PAUSE_MS;
    return true;
}

/* Most members have the same index in both, so the search begins there. */
static void find_members(struct map *map, const struct wire_ring *ring)
{
    for (size_t i = 0; i < map->n_members; i++) {
        struct map_member *member = &map->members[i];

        member->index = UINT32_MAX;
        for (size_t j = 0; ring && j < ring->n_members && member->index == UINT32_MAX; j++) {
            size_t at = (i + j) % ring->n_members;

            if (wire_id_equal(&ring->members[at].id, &member->id))
                member->index = (uint32_t)at;
        }
    }
}

/* The ring may be NULL. */
static void apply_ring(struct map *map, const struct wire_ring *ring)
{
    find_members(map, ring);
    for (size_t i = 0; ring && ring->definitions && i < ring->n_buckets; i++) {
        if (ring->definitions[i].id == map->bucket)
            map->every = policy_of(&ring->definitions[i])->every;
    }
}

static struct map_interval *intervals_copy(const struct wire_interval *from, size_t n)
{
    size_t bytes = (n + 1) * sizeof(struct map_interval);
    struct map_interval *to;
    uint8_t *at;

    for (size_t i = 0; i < n; i++)
        bytes += from[i].low.len + from[i].high.len;
    to = malloc(bytes);
    if (!to)
        return NULL;
    at = (uint8_t *)(to + n);
    for (size_t i = 0; i < n; i++) {
        to[i] = (struct map_interval){.partition = from[i].partition,
                                      .band = from[i].band,
                                      .area = from[i].area,
                                      .home = from[i].home,
                                      .n_holders = (uint32_t)from[i].n_holders};
        to[i].span.low = slice_keep(&at, from[i].low);
        to[i].span.high = slice_keep(&at, from[i].high);
        for (size_t j = 0; j < from[i].n_holders; j++)
            to[i].holders[j] = (uint16_t)from[i].holders[j];
    }
    return to;
}

void map_cache_note(struct map_cache *m, uint32_t bucket, const struct wire_map_result *result,
                    const struct wire_ring *ring)
{
    struct map *map = entry_of(m, bucket), fresh;

    map = map ? map : entry_add(m, bucket);
    if (!map || result->epoch < map->epoch)
        return;
    fresh = (struct map){.bucket = bucket,
                         .epoch = result->epoch,
                         .next_ms = map->next_ms,
                         .members = calloc(result->n_members + 1, sizeof(*fresh.members)),
                         .intervals = intervals_copy(result->intervals, result->n_intervals),
                         .n_members = result->n_members,
                         .n_intervals = result->n_intervals};
    if (!fresh.members || !fresh.intervals) {
        free(fresh.members);
        free(fresh.intervals);
        return;
    }
    for (size_t i = 0; i < result->n_members; i++)
        fresh.members[i].id = result->members[i].id;
    apply_ring(&fresh, ring);
    free(map->members);
    free(map->intervals);
    *map = fresh;
}

void map_cache_follow(struct map_cache *m, const struct wire_ring *ring)
{
    for (size_t i = m->n; i-- > 0;) {
        if (m->list[i].epoch <= ring->epoch && !has_bucket(ring, m->list[i].bucket))
            forget(m, i);
        else
            apply_ring(&m->list[i], ring);
    }
}

/* ---- one map ------------------------------------------------------------------------------- */

/* The number of intervals that end at or below the order key. */
static size_t n_below(const struct map *map, struct slice key)
{
    size_t low = 0, high = map->n_intervals;

    while (low < high) {
        size_t middle = low + (high - low) / 2;
        struct slice end = map->intervals[middle].span.high;

        if (end.len > 0 && slice_compare(end, key) <= 0)
            low = middle + 1;
        else
            high = middle;
    }
    return low;
}

const struct map_interval *map_locate(const struct map *map, const struct route *route,
                                      const struct key *key, uint64_t *ret_token)
{
    uint64_t hash = route_token(route, key);
    uint8_t room[ORDER_KEY_BYTES];
    struct slice bytes = order_key(key->bucket, key->partition, hash, room);
    size_t at = n_below(map, bytes);

    if (at == map->n_intervals || slice_compare(bytes, map->intervals[at].span.low) < 0)
        return NULL;
    *ret_token = order_token(map->intervals[at].band, map->intervals[at].area, hash);
    return &map->intervals[at];
}

/* The first partition with keys at or above the order key; in reverse, the last with keys below. */
static const struct map_interval *first_open(const struct map *map, struct slice key, bool reverse)
{
    size_t at = reverse && key.len == 0 ? map->n_intervals : n_below(map, key);

    if (reverse && at < map->n_intervals && slice_compare(map->intervals[at].span.low, key) < 0)
        at++;
    for (at -= reverse; at < map->n_intervals; at = reverse ? at - 1 : at + 1) {
        if (map->intervals[at].partition)
            return &map->intervals[at];
    }
    return NULL;
}

const struct map_interval *map_aim(const struct map *map, const struct route *route,
                                   const struct wire_scan_request *scan)
{
    struct cursor at = {scan->after_key.len ? CURSOR_RECORD : CURSOR_NONE,
                        {.bucket = map->bucket, .partition = scan->after_key}};
    uint64_t token;

    (void)cursor_read(scan->cursor, &at); /* a sealed one tells nothing */
    if (at.kind == CURSOR_RECORD)
        return map_locate(map, route, &at.key, &token);
    if (at.kind == CURSOR_NONE)
        at.key.partition = scan->range.reverse ? scan->select->high : scan->select->low;
    return first_open(map, at.key.partition, scan->range.reverse);
}

uint32_t map_owners(const struct map *map, const struct map_interval *interval,
                    struct route_owner ret[LIMIT_SLOTS_MAX])
{
    uint32_t n = 0;

    for (uint32_t i = 0; i < interval->n_holders; i++) {
        uint32_t member = map->members[interval->holders[i]].index;

        if (member != UINT32_MAX)
            ret[n++] = (struct route_owner){.member = member, .slot = i, .primary = i == 0};
    }
    return n;
}

/* A map that is cut to a user's prefixes may have several intervals of one partition. */
uint32_t map_n_partitions(const struct map *map)
{
    uint32_t n = 0;

    for (size_t i = 0; i < map->n_intervals; i++)
        n += map->intervals[i].partition &&
             (i == 0 || map->intervals[i - 1].partition != map->intervals[i].partition);
    return n;
}
