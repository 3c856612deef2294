/* layers: a store's records and index entries, wherever they lie: in the tree of the data file, or
 * in sorted runs. The engine reads and writes them here, and the rest of the data file directly.
 *
 * **A key is live in the tree or in the runs, never in both.** A write that moves it removes it
 * from the other in the same transaction. So the tree, which has no checksums over its structure,
 * hides nothing, and damage to it cannot uncover an older value. Each function is that of
 * store_lmdb_env.h with the same last name, and is no more than that while there are no runs.
 *
 *   layers.c       opening; snapshots; single reads
 *   layers_walk.c  walks and sifts
 *   layers_txn.c   a write transaction (layers_txn.h)
 */
#ifndef QUOIT_STORAGE_RUNS_LAYERS_H
#define QUOIT_STORAGE_RUNS_LAYERS_H

#include "storage/key_filter.h"
#include "storage/lmdb/store_lmdb_env.h"
#include "storage/runs/record_cache.h"
#include "storage/runs/run_merge.h"

#define LAYERS_RECORD_BYTES_MAX (RECORD_HEADER_BYTES_MAX + BLOCK_VALUE_BYTES_MAX)

struct scrub_fold;

/* A walk over the runs, and room for its record. */
struct layers_cursor {
    struct run_merge merge;
    uint8_t record[LAYERS_RECORD_BYTES_MAX];
};

/* What one thread needs to read the runs. It has one walk at a time. */
struct layers_reader {
    struct run_set *set; /* of its newest snapshot; NULL: there are no runs, or no snapshot */
    struct record_cache cache;
    struct arena lent; /* copies that last until its snapshots end */
    struct lmdb_page_check check;
    struct codec codec;
    struct block_scratch head;
    uint8_t record[LAYERS_RECORD_BYTES_MAX];
    struct layers_cursor walk;
};

struct layers {
    struct lmdb_env *env;
    struct layers_reader *readers; /* one for each of env's queues, then the writer's */
    atomic_bool has_manifest;      /* set before the first one is committed */
    pthread_mutex_t lock;
    /* under lock */
    struct run_set *current;
    struct run_set *pending; /* is being committed, so a snapshot may show it already */
    struct run *retired;     /* runs that the current set does not list */
    bool is_removing;        /* one that has left that list is being removed */
    /* any thread */
    struct trainer trainer;
    struct record_changes *changes;
    _Atomic uint64_t next_run_id;
    atomic_bool rewrites_manifest; /* a copy is damaged: the next commit writes all of it */
    /* the writer's */
    bool flushes;           /* small records and index entries are written to runs */
    bool drains;            /* the runs are being moved back into the tree */
    uint64_t shared_bytes;  /* as for run_buffer_flush */
    uint64_t flushed_bytes; /* of the files that commits have written */
    struct run_set *failed; /* its commit has failed, and may be on disk all the same */
    struct layers_cursor *aside;
};

/* Reads the manifest and opens the runs. 0, or an error with a message in why[STORE_WHY_BYTES].
 * Call layers_close whatever the result; it also accepts a zeroed one. */
int layers_open(struct layers *l, struct lmdb_env *env, size_t sample_bytes, char *why);
void layers_close(struct layers *l);
/* Gives each of the first n queues a record cache, of at most `bytes` in all. */
void layers_cache_reads(struct layers *l, uint32_t n, uint64_t bytes);
/* A reference to the set of the last commit. Any thread. */
struct run_set *layers_current(struct layers *l);
/* Removes the retired runs that nobody reads any more, which may take long. True: others are left.
 * One thread. */
bool layers_remove_retired(struct layers *l);
/* True until their files are gone. */
bool layers_has_retired(struct layers *l);
/* Frees the memory that is needed only while values are compressed. The writer, regularly. */
void layers_rest(struct layers *l, uint64_t now_ms);

/* ---- reading; all of a queue from one thread ---- */

int layers_snapshot_next(struct layers *l, uint32_t queue);
void layers_snapshots_end(struct layers *l, uint32_t queue);

enum layers_use {
    LAYERS_PEEK, /* the value is valid until the queue's next read */
    LAYERS_LEND, /* until its snapshots end */
    LAYERS_CACHE /* likewise, and it may be cached. No table may hold the key */
};

/* layers_get for a snapshot that has runs. */
int layers_get_of_both(struct layers *l, uint32_t queue, struct slice store_key, uint64_t hash,
                       enum layers_use use, struct state *ret);

/* hash: the store_key_hash. -ERR_CORRUPT also for an absent key in a gap. */
static inline int layers_get(struct layers *l, uint32_t queue, struct slice store_key,
                             uint64_t hash, enum layers_use use, struct state *ret)
{
    return l->readers[queue].set ? layers_get_of_both(l, queue, store_key, hash, use, ret)
                                 : lmdb_env_get(l->env, queue, store_key, hash, ret);
}

static inline int layers_peek(struct layers *l, uint32_t queue, struct slice store_key,
                              struct state *ret)
{
    return layers_get(l, queue, store_key, store_key_hash(store_key), LAYERS_PEEK, ret);
}

/* Needs no snapshot. Call layers_snapshots_end all the same. */
static inline bool layers_get_cached(struct layers *l, uint32_t queue, struct slice store_key,
                                     uint64_t hash, struct state *ret)
{
    struct record_cache *cache = &l->readers[queue].cache;

    return cache->ring && record_cache_get(cache, store_key, hash, ret);
}

/* The owner calls this for each key that it puts into a table. */
static inline void layers_note_put(struct layers *l, uint32_t queue, struct slice store_key)
{
    if (l->readers[queue].cache.ring)
        record_cache_drop(&l->readers[queue].cache, store_key);
}

void layers_prefetch_records(const struct layers *l, uint32_t queue, const uint64_t *hashes,
                             size_t n);
bool layers_get_would_wait(struct layers *l, uint32_t queue, struct slice store_key);
int layers_find_entry(struct layers *l, uint32_t queue, struct slice entry);
/* Has the whole manifest written again if a copy in this snapshot is damaged. */
void layers_check_manifest(struct layers *l, uint32_t queue);

/* Expands an entry into out[LAYERS_RECORD_BYTES_MAX], and checks it. 0, -ERR_CORRUPT,
 * -ERR_NO_MEMORY. For this folder. */
int layers_decode(struct layers *l, struct codec *codec, const struct block_entry *entry,
                  uint8_t *out, struct state *ret);

/* ---- walks: layers_walk.c ---- */

struct layers_walk {
    const struct lmdb_record *at; /* the current record; only its store_key if that is damaged */
    struct lmdb_walk tree;
    /* the rest is not set if reader is NULL */
    struct layers_reader *reader;
    struct layers *layers;
    enum layers_use use;
    struct scan_span span;
    int tree_r, runs_r;
    bool tree_is_spent, runs_are_spent;
    struct lmdb_record in_runs;
};

/* use: LAYERS_PEEK if a record is not needed after the next step. */
int layers_walk_first(struct layers *l, uint32_t queue, const struct scan_span *span,
                      enum layers_use use, struct layers_walk *w);
int layers_walk_next_of_both(struct layers_walk *w);
int layers_walk_skip(struct layers_walk *w, const struct scan_span *passed);
void layers_walk_end(struct layers *l, uint32_t queue, struct layers_walk *w, int r);

static inline int layers_walk_next(struct layers_walk *w)
{
    return w->reader ? layers_walk_next_of_both(w) : lmdb_walk_next(&w->tree);
}

/* Visits the entries of the region of `from`, from there on: those of the tree until `visit`
 * returns false, then likewise those of the runs. They are lent until the snapshots end. */
int layers_entries(struct layers *l, uint32_t queue, struct slice from,
                   bool (*visit)(void *ctx, struct slice entry), void *ctx);

/* A sift passes lost blocks and gaps. It needs no guard but the caller's. */
struct layers_sift {
    struct lmdb_sift tree; /* stands on the last record, if that is misplaced */
    struct layers *layers;
    struct codec *codec;
    struct layers_cursor *runs; /* NULL: there are none */
    struct block_bound low;
    struct lmdb_record in_tree;
    int tree_rc, runs_r;
    bool tree_is_spent, runs_are_spent;
};

int layers_sift_begin(struct layers *l, uint32_t queue, struct store_range range,
                      struct slice after, struct layers_sift *w);
int layers_sift_next(struct layers_sift *w, struct lmdb_record *ret);
/* Runs a scrub slice in the queue's snapshot, from the fold's position until the fold is full (0)
 * or the zone's hashed or own records end (1). Negative: pages are unreadable, or a record has a
 * newer format. */
int layers_scrub_zone(struct layers *l, uint32_t queue, struct scrub_fold *f);

static inline void layers_sift_end(struct layers_sift *w)
{
    lmdb_sift_end(&w->tree);
}

/* Adds the runs to a sift of the tree that has just begun. For this folder. */
void layers_sift_runs(struct layers_sift *w, struct layers *l, struct codec *codec,
                      struct layers_cursor *cursor, const struct run_merge_source *from);
/* As a sift gives it. Returns 0 or ENOMEM. For this folder. */
int layers_cursor_record(struct layers *l, struct codec *codec, struct layers_cursor *c,
                         struct lmdb_record *ret);

#endif
