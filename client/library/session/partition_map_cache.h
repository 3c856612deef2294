/* partition_map_cache: caches the partition maps of buckets that have their own partitions. Pure.
 *
 * Like a route, a map is only a hint: a stale one costs one extra hop. It may omit intervals that
 * the handle's user is not allowed to read. It refers to nodes by their index in the route's ring.
 */
#ifndef QUOIT_CLIENT_PARTITION_MAP_CACHE_H
#define QUOIT_CLIENT_PARTITION_MAP_CACHE_H

#include "client/library/session/route.h"
#include "proto/order_span.h"

/* Time between two fetches of one map by the handle itself. A job makes many rings a second. */
#define MAP_CACHE_PAUSE_MS 1000u

struct map_interval {
    struct order_span span;
    uint32_t partition; /* 0: closed */
    uint32_t band, area;
    uint32_t home; /* of transactions on its keys */
    uint32_t n_holders;
    uint16_t holders[LIMIT_SLOTS_MAX]; /* indices into the map's members, the primary first */
};

struct map_member {
    struct wire_id id;
    uint32_t index; /* in the route's ring; UINT32_MAX: that lacks it */
};

struct map {
    uint32_t bucket;
    uint64_t epoch;    /* 0: it has been asked for, but has not come */
    uint64_t next_ms;  /* the handle does not fetch it before this time */
    enum period every; /* of a time bucket, once a ring has defined it; else PERIOD_NONE */
    struct map_member *members;
    struct map_interval *intervals; /* ascending; one allocation with their bytes */
    size_t n_members, n_intervals;
};

/* Zeroed: none. A pointer to a map is valid until the next call that changes the list. */
struct map_cache {
    struct map *list;
    size_t n, cap;
};

void map_cache_deinit(struct map_cache *m);
/* NULL if the map has not come. */
const struct map *map_cache_find(const struct map_cache *m, uint32_t bucket);
/* True if the bucket's map should be fetched now, which is noted. */
bool map_cache_is_due(struct map_cache *m, uint32_t bucket, const struct wire_ring *ring,
                      uint64_t now_ms);
/* Keeps a copy, unless it has a newer one or no memory. ring: the route's, or NULL. */
void map_cache_note(struct map_cache *m, uint32_t bucket, const struct wire_map_result *result,
                    const struct wire_ring *ring);
/* The route has a new ring: finds the holders in it, and forgets the maps of dropped buckets. */
void map_cache_follow(struct map_cache *m, const struct wire_ring *ring);

/* The interval of a key, or NULL. *ret_token is the key's there. */
const struct map_interval *map_locate(const struct map *map, const struct route *route,
                                      const struct key *key, uint64_t *ret_token);
/* The partition that a select reads next, as far as the map tells; or NULL. */
const struct map_interval *map_aim(const struct map *map, const struct route *route,
                                   const struct wire_scan_request *scan);
/* As route_owners; an owner's slot is its place in that list. */
uint32_t map_owners(const struct map *map, const struct map_interval *interval,
                    struct route_owner ret[LIMIT_SLOTS_MAX]);
uint32_t map_n_partitions(const struct map *map);

#endif
