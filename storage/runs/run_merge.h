/* run_merge: a walk over all runs of a span, side by side. Of equal keys the newest entry counts.
 *
 * Where a run has lost blocks, or the set has a gap, keys may be missing, and an older run's entry
 * may have been replaced or deleted. A *strict* walk ends there with -ERR_CORRUPT. Any other goes
 * on, and gives such an older entry as BLOCK_LOST, unless the damaged run's filter excludes it.
 */
#ifndef QUOIT_STORAGE_RUNS_RUN_MERGE_H
#define QUOIT_STORAGE_RUNS_RUN_MERGE_H

#include "storage/runs/run_buffer.h"

struct run_merge_source {
    const struct run_set *set;
    enum run_space space;
    const struct run_buffer *buffer; /* newer than all runs, in a forward walk; may be NULL */
    const struct lmdb_page_check *check;
    /* What the walk will read at most. If a page may not be touched, it asks for so much more. */
    struct run_amount expected;
    bool is_strict;
    /* For a compaction. */
    size_t first_run; /* older runs are left out, and markers are kept */
    bool (*on_loss)(void *ctx, const struct scan_span *lost); /* false: -ERR_CORRUPT; may be NULL */
    bool (*on_dead)(void *ctx); /* after each marker that is left out; false: -ERR_SHUTTING_DOWN */
    void *ctx;
};

/* Zeroed: ready. It serves one walk after the other. */
struct run_merge {
    struct run_merge_source from;
    struct block_entry entry;  /* valid until the next call */
    struct run_amount dropped; /* the entries that were hidden or left out */
    /* its own */
    struct scan_span span, part; /* all, and what lies in the present range */
    size_t range;
    bool ends_in_loss;
    struct run_merge_leg *legs; /* oldest first; the last is the buffer's */
    size_t n_legs, cap_legs;
    struct run_buffer_cursor in_buffer;
};

void run_merge_deinit(struct run_merge *m);
/* RUN_FOUND, RUN_NONE, -ERR_CORRUPT, -ERR_NOT_YET, -ERR_NO_MEMORY. Only after the first may the
 * walk go on. The span's bytes must stay valid. */
int run_merge_start(struct run_merge *m, const struct run_merge_source *from,
                    const struct scan_span *span);
int run_merge_next(struct run_merge *m);

#endif
