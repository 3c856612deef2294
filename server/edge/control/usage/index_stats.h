/* index_stats: this node's build progress, lag and size for each secondary index. Nothing here
 * blocks: the store knows the local indexes, and partition_stats.c has already collected the
 * workers' progress on global ones. Control thread. */
#ifndef QUOIT_EDGE_INDEX_STATS_H
#define QUOIT_EDGE_INDEX_STATS_H

#include "proto/wire/wire.h"

struct usage_tracker;

/* Room for the shares of the most indexes, and for the holdings of the most buckets. */
#define INDEX_STATS_ARENA_BYTES (1u << 20)

/* One share for each index of c->ring, in its order. 0 or -ERR_NO_MEMORY. */
int index_stats_look(struct usage_tracker *u, struct arena *arena, struct wire_index_share **ret,
                     size_t *ret_n);
/* Sets what a load says of indexes. */
void index_stats_gossip(struct usage_tracker *u, struct wire_load *ret);

#endif
