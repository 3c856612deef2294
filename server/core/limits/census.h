/* census: one worker counts the live bytes of the pieces (quota_map.h) that it holds, in short time
 * slices.
 *
 * The store's summaries include the keys of deleted records, and expired records until they are
 * purged. So a census first reads a partition's records, up to a limit. If it reaches the end, the
 * count is exact. Otherwise it is the summary's count minus the dead records that were seen. Unseen
 * records are never assumed dead, so the rest count until they are purged.
 *
 * It reads the store that its caller passes in, outside any step of the worker.
 */
#ifndef QUOIT_CORE_CENSUS_H
#define QUOIT_CORE_CENSUS_H

#include "server/core/limits/quota_map.h"
#include "server/core/report/weighing.h"

/* Records that one census may read, some tens of milliseconds of work: once in equal parts for all
 * partitions, and once more for those that need it, a quarter of the rest each. */
#define CENSUS_RECORDS 32768u
/* Bytes that count as one more record. */
#define CENSUS_RECORD_BYTES 512u
/* Records of one turn. */
#define CENSUS_PAGE_RECORDS 128u

enum census_stage {
    CENSUS_NEXT,  /* looks for a place that the worker holds */
    CENSUS_READS, /* its records */
    CENSUS_SUMS   /* its summaries */
};

struct census_sum {
    uint64_t live_bytes, dead_bytes; /* of the records that were read */
    uint64_t all_bytes;              /* as the summaries have them */
};

/* A *place* is a partition of the shared ring, with all its regions, or a piece of an own one. */
struct census {
    /* The result. */
    struct wire_figure *figures; /* the caller's, with room for map->n_pieces */
    size_t n_figures;
    uint64_t next_end_ms; /* when the first live record that it has read expires; 0: none does */
    bool has_failed;      /* the store has, so that figures are missing */

    const struct quota_map *map;
    uint32_t worker, n_workers;
    uint64_t wall_ms;
    enum census_stage stage;
    uint32_t piece;                      /* the place's first */
    uint32_t n_places, zone;             /* that the worker holds; the next zone of the place */
    uint64_t allowance, n_spare, n_read; /* records: of the place; beyond equal parts; so far */
    struct store_bound low, high, cursor;
    struct store_range range;
    struct census_sum sums[LIMIT_BUCKETS_MAX]; /* by shared region; [0] for an own piece */
    struct weighing weighing;
    struct store_buckets buckets;
    struct wire_record records[CENSUS_PAGE_RECORDS];
};

/* Borrows the map and the figures until the end. Records that expire by wall_ms are dead. */
void census_begin(struct census *c, const struct quota_map *map, uint32_t worker,
                  uint32_t n_workers, uint64_t wall_ms, struct wire_figure *figures);
/* Takes one turn on the worker's thread, which calls read_end later. False: the census is done. */
bool census_go_on(struct census *c, struct store *store);

#endif
