/* census: one worker's live bytes for each piece (quota_map.h) that it holds, in short turns.
 *
 * Most pieces are a bucket's part of a whole partition, and are taken from the usage cache. Those
 * that are only some of a partition's keys are counted apart. Either way, a piece is left out if
 * its partition has not been counted again since the last census.
 */
#ifndef QUOIT_CORE_CENSUS_H
#define QUOIT_CORE_CENSUS_H

#include "server/core/limits/quota_map.h"
#include "server/core/report/usage_cache.h"

/* All zero at first. It is kept from one census to the next. */
struct census {
    /* The result. */
    struct wire_figure *figures; /* the caller's, with room for map->n_pieces */
    size_t n_figures;

    const struct quota_map *map;
    uint64_t epoch;       /* of the last map; 0: the next census leaves nothing out */
    uint64_t reported;    /* the cache's version up to which counts are left out */
    uint64_t next_end_ms; /* of the pieces that were counted apart */
    uint32_t piece;       /* the next one */
    struct usage_pass partitions, parts;
    struct usage_count *count; /* of a part; NULL: none has been needed yet */
    bool is_counting;
};

void census_deinit(struct census *c);
/* False: a census would find nothing new. Call usage_cache_look first. */
bool census_is_due(const struct census *c, const struct quota_map *map,
                   const struct usage_cache *t);
/* Borrows the map and the figures until the end. */
void census_begin(struct census *c, const struct quota_map *map, const struct usage_cache *t,
                  struct wire_figure *figures);
/* Takes one turn on the worker's thread, which calls read_end later. False: the census is done. */
bool census_go_on(struct census *c, struct usage_cache *t, struct store *store);

#endif
