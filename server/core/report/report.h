/* report: a node's report on the rows (buckets' own partitions) that it holds: their sizes, request
 * rates and split points (Sizes and Size in peer.proto). The steward, plans and partition maps use
 * it.
 *
 *     report_init --> for each worker: report_begin, report_weigh ..., report_tell --> report_end
 *
 * A report is passed from worker to worker. The caller gives each as many turns of report_weigh as
 * it has time for, with other work in between. For the rows that it did not reach, a worker reports
 * the last known size, and continues with them later. So every row is measured eventually, however
 * many there are and however large.
 *
 * Sizes come from the usage cache. A steward round waits for a new count only if a row's size may
 * have changed significantly. Other requests want current counts of everything that they ask about,
 * starting with each row's part of the keys that they name.
 */
#ifndef QUOIT_CORE_REPORT_H
#define QUOIT_CORE_REPORT_H

#include "server/core/report/weighing.h"
#include "server/core/seam/worker.h"

/* A round counts a row, and looks for its middle again, when its records or bytes may have changed
 * by one part in this many. */
#define REPORT_CHANGE_PARTS 16u
/* It looks for the middle after this many rounds in any case: keys may shift at the same size. */
#define REPORT_FRESH_ROUNDS 60u
/* Room for the bounds of one report: far more than one ring takes. Further ones are left out. */
#define REPORT_BOUNDS_BYTES (512u << 10)

struct report {
    struct wire_sizes question; /* its bytes lie below */
    uint8_t low[LIMIT_KEY_BYTES], high[LIMIT_KEY_BYTES];

    /* Of the worker that has the report. */
    uint32_t named_row; /* the next row whose named keys are to be weighed */
    bool weighs_named;  /* `named` is under way, for that row */
    struct weighing named;

    size_t bounds_bytes;
    _Alignas(struct slice) uint8_t bounds[REPORT_BOUNDS_BYTES];
    uint32_t n_rows;
    struct wire_size sizes[]; /* by row; fence 0: not told */
};

/* Bytes of a report about this many rows. Most of them are never touched. */
static inline size_t report_bytes(uint32_t n_rows)
{
    return sizeof(struct report) + n_rows * sizeof(struct wire_size);
}

/* Copies the question. The report must not move afterwards; it owns no other memory. */
void report_init(struct report *r, uint32_t n_rows, const struct wire_sizes *question);
/* Call usage_cache_look first. */
void report_begin(struct report *r, struct worker *w);
/* Reads the store for some hundred microseconds, on the worker's thread and queue. The caller calls
 * read_end later. False: nothing is left to weigh. now_ms: as in the worker's events. */
bool report_weigh(struct report *r, struct worker *w, struct store *store, uint64_t now_ms);
/* Like report_weigh, after report_tell: goes on with the rows that the worker's last report has not
 * reached, so that the next round can tell of them. */
bool report_catch_up(struct worker *w, struct store *store, uint64_t now_ms);
/* Adds the rows of which the worker has a READY slot, and a size. */
void report_tell(struct report *r, struct worker *w, uint64_t now_ms);
/* Moves the sizes that were told to the front of r->sizes, and returns their number. */
size_t report_end(struct report *r);

/* Merges what one more holder has told of a row into *kept, which begins zeroed: of the newest
 * fence version, the highest figures and the bounds that go with them. Bounds are copied into the
 * arena; without room there they are left out. */
void report_merge(struct wire_size *kept, const struct wire_size *told, struct arena *arena);

#endif
