/* pace: balances puts against the pass that writes a frozen table to disk. Pure. See pace.c. */
#ifndef QUOIT_STORAGE_PACE_H
#define QUOIT_STORAGE_PACE_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

/* 1/PACE_FREE_PART of a worker's table memory stays free when its active table is frozen, for the
 * puts that arrive while that table is written. */
#define PACE_FREE_PART 8u
/* The progress of a finished pass; progress runs from 0 to this. */
#define PACE_WHOLE 1024u
/* Highest ease. Ease is how far a pass is ahead of the puts; 0: puts are about to stop. */
#define PACE_EASE_MAX 4u

/* Size at which an active table is frozen, given the worker's table memory part_bytes. */
uint64_t pace_table_bytes(uint64_t part_bytes);
/* Largest size of the active table while a table of frozen_bytes is written, at this progress. */
uint64_t pace_active_bytes(uint64_t part_bytes, uint64_t frozen_bytes, uint32_t progress);
/* Ease of a pass when the active table holds `has` bytes of the may_have that it is allowed. */
uint32_t pace_ease(uint64_t part_bytes, uint64_t may_have, uint64_t has);

/* Most pages for the next transaction of a pass; the pause after a transaction of took_ms. */
size_t pace_pages(uint32_t ease);
uint64_t pace_rest_ms(uint32_t ease, uint64_t took_ms);

#endif
