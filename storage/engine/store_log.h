/* store_log: the store of a node: a log in front of LMDB. See store_log.c. */
#ifndef QUOIT_STORAGE_STORE_LOG_H
#define QUOIT_STORAGE_STORE_LOG_H

#include "storage/lmdb/store_lmdb.h"

/* Bounds of the memory for all memtables of a node, active and frozen. The budget is half of the
 * data file, at most a sixteenth of the memory that the node may use, and within these bounds. */
#define STORE_LOG_TABLES_BYTES_MIN (32ull << 20)
#define STORE_LOG_TABLES_BYTES_MAX (512ull << 20)
/* With sorted runs it is at least this, or a quarter of memory: each pass writes 12 MiB of
 * summaries. */
#define STORE_LOG_TABLES_BYTES_RUNS (64ull << 20)
/* Most entries of the memtables that an estimate counts: more than a zone's share of the
 * largest. */
#define STORE_LOG_ESTIMATE_ENTRIES 8192u
/* Largest size of the log: this factor times the tables' budget (a lone small put takes a whole log
 * block), but at least STORE_LOG_BYTES_MIN. */
#define STORE_LOG_BYTES_FACTOR 4u
#define STORE_LOG_BYTES_MIN (512ull << 20)

struct store_log_options {
    struct store_lmdb_options lmdb;
    const char *log_dir;   /* made if need be; NULL: "log" in the store's directory */
    uint64_t tables_bytes; /* memory for all memtables; 0: chosen as above */
    uint64_t memory_bytes; /* memory that the node may use; 0: all of the machine's */
    enum store_runs_mode runs;
    /* For tests: no reserve file, small segments, a small log, passes of many slices. 0: the
     * default. */
    bool skips_reserve;
    uint32_t segment_bytes;
    uint64_t log_bytes_max;
    uint32_t slice_records;
    uint32_t chunk_records; /* at least 4 */
    uint64_t range_bytes;   /* of a key range of sorted runs; their other limits shrink with it */
    /* If the log of a cleanly stopped store is gone, fail with -ERR_CORRUPT instead of beginning a
     * new log. */
    bool needs_log;
};

/* 0 and *ret; -ERR_IO, -ERR_CORRUPT, -ERR_FORMAT, -ERR_SUSPECT, -ERR_NO_SPACE, -ERR_NO_MEMORY with
 * a sentence in why[STORE_WHY_BYTES]. The directory is not locked here: the caller holds its lock.
 *
 * Merges, reads, loads and wipes of a token must use the queue of the token's worker
 * (token_worker); a range must lie within one worker's tokens. With no workers everything belongs
 * to control's queue. So must the purges of an interval. An own record is refused with -ERR_FORMAT
 * until the directory is marked for LEVEL_PARTITIONS. */
int store_log_open(const struct store_config *config, const struct store_log_options *options,
                   struct store **ret, char *why);
/* See lmdb_env_guard_faults. */
void store_log_guard_faults(struct store *s);

#endif
