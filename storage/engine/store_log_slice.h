/* store_log_slice: what the transactions of the apply thread share. Private to these files:
 *
 *   store_log_slice.c        summaries and records; rebuilding a summary
 *   store_log_slice_pass.c   a slice of a pass, with its wipes
 *   store_log_slice_purge.c  of a purge
 *   store_log_slice_load.c   of loads
 *
 * Functions return LMDB codes. Records change between slice_zone_begin and slice_zone_end.
 */
#ifndef QUOIT_STORAGE_STORE_LOG_SLICE_H
#define QUOIT_STORAGE_STORE_LOG_SLICE_H

#include "storage/engine/chunk_writer.h"
#include "storage/engine/store_log_impl.h"

struct slice_run {
    struct store_log *s;
    struct layers_txn txn;
    struct zone *zone;
    struct chunk_writer chunks;
    uint32_t number; /* of the zone */
    bool recount;    /* its summary is not to be trusted */
    bool spares;     /* leave damaged records in place and set met_damage */
    bool fences;     /* pages are to become full: lmdb_txn_fence */
    bool met_damage;
    bool unsure; /* the zone has records out of order, and the faulty ones are unknown */
    size_t n, n_max, pages_max;
    size_t n_ahead;        /* the value of n up to which pages are read ahead */
    size_t n_purged;       /* records removed */
    size_t n_changes;      /* of a purge: records removed or hollowed, and summaries renewed */
    uint64_t n_expiring;   /* expiring records written to the zone */
    uint64_t first_end_ms; /* their earliest moment */
    unsigned n_removed;    /* misplaced records removed */
};

static inline bool slice_is_full(const struct slice_run *run)
{
    return run->n >= run->n_max || run->txn.tree.n_pages >= run->pages_max ||
           (run->txn.draft && run_buffer_bytes(&run->txn.buffer) >= runs_flush_bytes(run->s));
}

/* True if the caller is to read ahead now. */
static inline bool slice_reads_ahead(struct slice_run *run)
{
    if (run->n < run->n_ahead)
        return false;
    run->n_ahead = run->n + APPLY_AHEAD_RECORDS;
    return true;
}

int slice_zone_begin(struct slice_run *run, uint32_t number);
int slice_zone_end(struct slice_run *run);
int slice_merge(struct slice_run *run, uint64_t token, const struct key *key,
                struct slice store_key, const struct state *state);
/* Both are for the intact record that was found last. */
int slice_delete(struct slice_run *run, const struct lmdb_record *rec);
int slice_hollow(struct slice_run *run, const struct lmdb_record *rec);
/* Writes s:place, so that a replay skips what passes have written. */
int slice_put_place(struct slice_run *run, const struct pass_place *place);
/* Commits the transaction if rc, the result of filling it, is 0; otherwise aborts it. Returns as
 * lmdb_txn_result. */
int slice_end(struct slice_run *run, int rc, char why[COMMIT_WHY_BYTES]);

#endif
