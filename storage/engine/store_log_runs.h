/* store_log_runs: the storage engine's private declarations for sorted runs (../runs/README.md).
 *
 *   store_log_runs.c     turns them on, and converts the data (apply thread)
 *   store_log_gaps.c     closes healed gaps (apply thread)
 *   store_log_compact.c  the compaction thread
 *   store_log_erase.c    a manual compaction, which also erases old values (apply thread)
 */
#ifndef QUOIT_STORAGE_STORE_LOG_RUNS_H
#define QUOIT_STORAGE_STORE_LOG_RUNS_H

#include "storage/engine/store_log.h"
#include "storage/engine/store_log_schedule.h"
#include "storage/lmdb/store_lmdb_erase.h"
#include "storage/runs/compaction.h"
#include "storage/runs/compaction_policy.h"
#include "storage/runs/layers_txn.h"

struct slice_run;

struct runs {
    enum store_runs_mode mode;
    bool map_is_limit;        /* the operator has set the map's size, and runs count towards it */
    uint64_t small_map_bytes; /* else the limit until the store flushes */
    uint64_t range_bytes;     /* of a key range */
    atomic_bool flushes;      /* layers.flushes, for other threads */
    atomic_bool is_converting;
    _Atomic uint64_t file_bytes, logical_bytes, n_records; /* of the current set */
    /* the apply thread's own */
    struct layers_conversion conversion;
    uint64_t retry_ms; /* earliest time of the next transaction, after one found no room */
    /* under apply.lock */
    struct store_gap healed; /* what close_gap has asked for; serial 0: nothing */
};

struct compactor {
    pthread_t thread;
    bool started; /* the apply thread's */
    pthread_mutex_t lock;
    pthread_cond_t more;
    /* under lock */
    bool kicked;
    struct compaction *finished; /* waits for the apply thread to install it */
    int installed;               /* then: as apply_try_slice */
    struct compaction_plan plan; /* for the current set */
    uint64_t n_runs;
    uint32_t n_gaps;
    /* any thread */
    atomic_bool stopping, has_finished, has_retired;
    atomic_bool is_busy, is_held;   /* it has a set to work on; it may take none */
    _Atomic size_t backlog;         /* of `plan` */
    _Atomic uint64_t forced_below;  /* as in compaction_limits */
    _Atomic uint64_t full_until_ms; /* a compaction has run out of space: none writes before this */
    _Atomic uint64_t slowed_ms;     /* when a flush last paused; 0: never */
    /* the thread's own */
    struct schedule schedule;
    struct codec codec;
    uint64_t turn_ns; /* when its turn began */
    /* the apply thread's own */
    uint64_t paused_ns; /* when a flush last looked at the backlog */
    uint64_t owed_ns;   /* pauses that were too short to take */
};

struct eraser {
    /* under apply.lock */
    struct store_compact told;
    /* the apply thread's own */
    uint64_t n_begun; /* the call that the present compaction answers */
    enum store_compact_step step;
    uint32_t percent;
    uint64_t look_ms; /* earliest time of the next look at what it waits for */
    uint64_t number;  /* what the step waits for: an LSN, bytes, a commit, a page */
    struct lmdb_erasure pages;
};

/* ---- store_log_runs.c */
/* After the data file is opened. 0, or an error with a message in why. */
int runs_open(struct store_log *s, const struct store_log_options *o, char *why);
/* As in struct store_runs. */
uint64_t runs_from_bytes(const struct store_log *s);
/* Most memory for what one transaction flushes. */
size_t runs_flush_bytes(const struct store_log *s);
/* Apply thread: as purge_is_due, for all that runs_work does. Under apply.lock. */
bool runs_are_due(struct store_log *s, uint64_t *ret_wait_ms);
/* Apply thread: does one transaction of each kind that is due. Negative: the store has failed. */
int runs_work(struct store_log *s);
/* Apply thread: call after any commit. */
void runs_look(struct store_log *s);
void runs_convert_again(struct store_log *s);
/* Apply thread: one transaction, which `fill` fills. Returns as apply_try_slice. */
int runs_commit(struct store_log *s, int (*fill)(struct slice_run *run, void *what), void *what);

/* ---- store_log_gaps.c */
/* Apply thread: one transaction, if something is healed. Negative: the store has failed. */
int gaps_close_some(struct store_log *s);
size_t store_log_gaps(struct store *store, struct store_gap out[STORE_GAPS_MAX]);
void store_log_close_gap(struct store *store, uint64_t serial, struct slice below);

/* ---- store_log_compact.c */
void compactor_init(struct compactor *c);
/* Any thread. Discards a compaction that is under way. */
void compactor_ask_to_stop(struct store_log *s);
/* After the apply thread has ended. */
void compactor_deinit(struct compactor *c);
/* Apply thread: plans for the current set, and starts or wakes the thread. */
void compactor_look(struct store_log *s);
/* Apply thread: installs a finished compaction, if there is one. Negative: the store has failed. */
int compactor_install(struct store_log *s);
/* Apply thread: retires the dictionaries, and has all runs so far compacted. False: call it again,
 * because a compaction is under way, whose old values would become the new samples. */
bool compactor_force(struct store_log *s);
/* Undoes the forcing, or the attempt. */
void compactor_relax(struct compactor *c);
/* Apply thread, every few hundred records of a flush: pauses while compaction is behind. */
void compactor_slow_down(struct store_log *s);
/* Any thread. */
struct compaction_plan compactor_stats(struct store_log *s, struct store_runs *ret);

/* ---- store_log_erase.c */
void store_log_compact(struct store *store);
/* Apply thread: as purge_is_due. Under apply.lock. */
bool erase_is_due(struct store_log *s, uint64_t *ret_wait_ms);
/* Apply thread: takes a step if one is due. Negative: the store has failed. */
int erase_run(struct store_log *s);

#endif
