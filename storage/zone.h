/* zone: the summary of one part of the ring in the data file: counts, highest version, leaves.
 *
 * The token space is cut into ZONES equal arcs, whatever the ring's number of partitions is: a
 * partition is some zones, or a part of one. A zone's summary is one value on disk, changed in the
 * same transaction as its records, so it is exact at every moment: leaf = XOR of merge_digest over
 * the leaf's records. Pure.
 */
#ifndef QUOIT_STORAGE_ZONE_H
#define QUOIT_STORAGE_ZONE_H

#include "storage/store.h"

#define ZONE_BITS 10u
#define ZONES (1u << ZONE_BITS)
_Static_assert(ZONES == STORE_ZONES, "a scrub goes through zones");
#define ZONE_LEAVES (1u << (STORE_LEAF_BITS - ZONE_BITS))
#define ZONE_HEADER_BYTES 64u
/* A summary of format 1, what format 2 adds to it, and what it adds for each bucket. */
#define ZONE_BYTES (ZONE_HEADER_BYTES + 8u * ZONE_LEAVES)
#define ZONE_TAIL_BYTES 40u
#define ZONE_BUCKET_BYTES 28u
#define ZONE_BYTES_MAX (ZONE_BYTES + ZONE_TAIL_BYTES + ZONE_BUCKET_BYTES * STORE_BUCKETS_MAX)

struct zone {
    struct store_info info;
    uint64_t wiped;    /* number of the last wipe completed here; replay does not repeat it */
    uint64_t n_unseen; /* expiring records that were added after info.due_ms was estimated */
    /* A band's last zone. Its own records count in chunks (chunk_summary.h), but here in
     * info.max_version, and their tombstones in this number, which serves only the stats. */
    uint64_t n_own_tombstones;
    uint64_t leaves[ZONE_LEAVES];
    struct store_buckets buckets; /* last: zone_clear leaves its list alone */
};

/* Makes the summary that of an empty zone. */
void zone_clear(struct zone *z);

static inline uint32_t zone_of(uint64_t token)
{
    return (uint32_t)(token >> (64 - ZONE_BITS));
}

/* True for the zone behind whose records the own records of its band lie. */
static inline bool zone_ends_band(uint32_t zone)
{
    return (zone + 1) % (ZONES / ORDER_BANDS) == 0;
}

/* First and last token of a zone. */
struct store_range zone_range(uint32_t zone);

/* Updates the summary for a record that changes from old to new (either may be STATE_NONE).
 * max_version only grows. */
void zone_change(struct zone *z, uint64_t token, const struct key *key, const struct state *old,
                 const struct state *new);

/* The form on disk, drawn in zone.c. Returns its length: ZONE_BYTES if the zone has no expiring
 * record and none of another bucket than the default. */
size_t zone_encode(const struct zone *z, uint32_t number, uint8_t out[ZONE_BYTES_MAX]);
/* 0, -ERR_CORRUPT, -ERR_FORMAT. */
int zone_decode(struct slice bytes, uint32_t number, struct zone *ret);
/* Like zone_decode, checksum included, but returns neither leaves nor buckets. */
int zone_decode_info(struct slice bytes, uint32_t number, struct store_info *ret,
                     uint64_t *ret_wiped);
/* Of a summary that zone_decode_info has accepted. */
uint64_t zone_own_tombstones(struct slice bytes);

#endif
