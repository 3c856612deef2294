/* compaction: merges runs of one key range into new ones, and puts those in their place.
 *
 * It changes nothing that a read sees, unless blocks are lost. Then the keys of those blocks become
 * a gap, and the older entries that they may have hidden become lost records (run_merge.h).
 *
 * Flushes go on while it runs, and add newer runs to its range. Only one compaction may run at a
 * time, so its own runs are still there when it is installed.
 */
#ifndef QUOIT_STORAGE_RUNS_COMPACTION_H
#define QUOIT_STORAGE_RUNS_COMPACTION_H

#include "storage/local_index.h"
#include "storage/runs/run_merge.h"

/* Results besides LMDB's codes. */
#define COMPACTION_STOPPED (-10) /* by `goes_on` */
/* It has met a damaged run: it must be a full one, or the indexes must be given up first. */
#define COMPACTION_MET_DAMAGE (-11)

struct compaction {
    /* set by the caller, which zeroes the rest */
    const struct run_set *set;
    size_t range, first_run;
    uint64_t range_bytes; /* a full one splits a larger range */
    const char *dir;
    _Atomic uint64_t *next_id;
    struct trainer *trainer;
    struct codec *codec;
    const struct local_index_marks *marks; /* as of `set`: entries of other indexes are dropped */
    bool (*goes_on)(void *ctx);            /* called every 100 us or so; it may pause */
    void *ctx;
    /* the result */
    struct compaction_output {
        struct run_share share;
        struct block_bound low; /* of its new range, unless it is the first */
    } * outputs;
    size_t n_outputs, cap_outputs;
    struct run_amount dropped;
    struct run_set *losses; /* only its gaps count; NULL: there are none */
    unsigned n_steps;
};

/* Writes the new runs, durably. The caller has entered the fault guard. Returns an LMDB code. */
int compaction_run(struct compaction *c);
/* False: out of memory. */
bool compaction_install(const struct compaction *c, struct run_set *draft);
/* Removes the new runs, unless they were committed. */
void compaction_deinit(struct compaction *c);

#endif
