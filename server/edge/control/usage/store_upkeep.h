/* store_upkeep: what control does for the store: it reports gaps to the workers that
 * repair them, and begins a manual compaction when no dropped or moved record is left to remove. */
#ifndef QUOIT_EDGE_STORE_UPKEEP_H
#define QUOIT_EDGE_STORE_UPKEEP_H

#include <uv.h>

#include "proto/wire/wire.h"

struct usage_tracker;

struct store_upkeep {
    uv_timer_t gap_timer;
    uint64_t n_reports;
    uint64_t compact_epoch; /* a compaction waits for the leftovers of this ring; 0: none waits */
};

void store_upkeep_init(struct usage_tracker *u);
void store_upkeep_tick(struct usage_tracker *u);
/* Returns the state of the manual compaction, after the request has taken effect. */
struct wire_compact_result store_upkeep_compact(struct usage_tracker *u,
                                                const struct wire_compact_request *request);

#endif
