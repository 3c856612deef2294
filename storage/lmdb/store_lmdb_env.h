/* store_lmdb_env: the data file of a store, an LMDB environment: opening it, snapshots, walks,
 * transactions. Only the files named store_lmdb* know lmdb.h:
 *
 *   store_lmdb_env.c    open, close, formats, counts
 *   store_lmdb_comparator.c  compares keys
 *   store_lmdb_read.c   snapshots, get, facts: on the callers' threads
 *   store_lmdb_walk.c   walks in key order or its reverse: on the callers' threads
 *   store_lmdb_cold.c   tries: reads that do not wait for the disk
 *   store_lmdb_probe.c  finds the pages of a read that are not in memory
 *   store_lmdb_external_readers.c snapshots of other processes: on the apply thread
 *   store_lmdb_sift.c   walks that trust nothing but checksums
 *   store_lmdb_purge.c  a walk that looks for records to purge
 *   store_lmdb_chunks.c  finds, writes and deletes chunks
 *   store_lmdb_local_index.c the entries and marks of indexes, with a header of its own
 *   store_lmdb_punch_holes.c  gives unused pages back to the file system: on the apply thread
 *   store_lmdb_freed_pages.c  tells the address caches what a commit has freed
 *   store_lmdb_page_layout.c what gets, probes, sifts and holes know of LMDB's pages
 *   store_lmdb_txn.c    one write transaction: on the apply thread
 *
 * Databases: "kv" (store key -> record), "meta" (name -> fact), "zones" (number -> summary,
 * zone.h; bound -> chunk, chunk_summary.h) and "derived" (local_index.h). Sifts and the functions
 * under "writing" return LMDB's codes; the others return errors of proto/base/err.h.
 */
#ifndef QUOIT_STORAGE_STORE_LMDB_ENV_H
#define QUOIT_STORAGE_STORE_LMDB_ENV_H

#include "storage/chunk_summary.h"
#include "storage/disk/fs_kind.h"
#include "storage/lmdb/address_cache.h"
#include "storage/lmdb/lmdb_file.h"
#include "storage/lmdb/store_lmdb.h"
#include "storage/purge_rule.h"
#include "storage/record.h"
#include "storage/scan_span.h"

#define COMMIT_WHY_BYTES 512

enum commit_result {
    COMMIT_OK = 0,
    COMMIT_FULL = 1,     /* no room; nothing changed */
    COMMIT_NO_MEMORY = 2 /* nothing changed */
};

struct MDB_env;
struct MDB_txn;
struct MDB_cursor;

/* Names in the meta database: "f:" and the caller's name, or the store's own. */
#define META_PREFIX_BYTES 2u
#define META_NAME_BYTES_MAX (META_PREFIX_BYTES + STORE_META_NAME_MAX)
#define META_NAME_FORMAT "s:format"
#define META_NAME_CLOCK "s:clock"

struct reader;

struct lmdb_env {
    struct MDB_env *env;
    unsigned kv, meta, zones; /* MDB_dbi */
    atomic_uint derived;      /* MDB_dbi; 0: there is none yet */
    struct reader *readers;   /* one per queue */
    uint32_t n_queues;
    uint64_t map_bytes;
    uint64_t spare_bytes; /* mapped beside those, for the summaries; or 0 */
    const char *dir;      /* the caller's */
    uint64_t clock;       /* the clock bound as found when it was opened */
    /* The formats in the file STORE and in the fact s:format at open. They differ if a process died
     * between the two writes, or STORE was copied from elsewhere. */
    uint32_t dir_format, fact_format;
    _Atomic uint64_t used_bytes, n_records; /* as of the last commit */
    _Atomic uint64_t summary_bytes;         /* the part of used_bytes that lies in spare_bytes */
    /* As of the last commit: the file's bytes on disk, up to its last page; that commit's
     * number. */
    _Atomic uint64_t file_bytes, newest;
    _Atomic uint64_t hole_bytes; /* bytes of its pages that have no blocks on disk */
    /* Number of a commit that changes records, from before it until its pages are in `freed`; 0:
     * there is none. */
    _Atomic uint64_t unnoted;
    struct address_cache_freed freed; /* set with n_indexes */
    uint32_t n_indexes;               /* the first queues, which have an address cache */
    uint32_t page_bytes;              /* of LMDB's pages */
    const uint8_t *map;               /* the first of them; NULL: their layout is not known */
    _Atomic uint64_t others_oldest;   /* oldest commit that another process reads; 0: none */
    struct token_space space;         /* valid once knows_tokens is set; never changes after that */
    atomic_bool knows_tokens;
    /* Called when an assertion of LMDB about its pages fails. Must not return. */
    void (*damaged)(void *ctx, const char *sentence);
    void *ctx;
};

/* Opens the data file. The caller has set dir, n_queues, damaged and ctx. 0, or an error with a
 * message in why[STORE_WHY_BYTES]. */
int lmdb_env_open(struct lmdb_env *e, const struct store_lmdb_options *options, char *why);
void lmdb_env_close(struct lmdb_env *e); /* also after a failed open */
/* Turns SIGBUS and SIGSEGV inside the open environment's map (a truncated or damaged file), and
 * faults inside LMDB's code, into a sentence on stderr and exit status 1; other faults keep their
 * default action. Process-wide, once, after open, which guards itself while it lasts. */
void lmdb_env_guard_faults(struct lmdb_env *e);

/* As fs_kind_warning; also if the kernel does not tell which pages are in memory. */
bool lmdb_env_warning(struct lmdb_env *e, char why[FS_KIND_WHY_BYTES]);
/* True, with a sentence, if the store does without something because of the version of LMDB. */
bool lmdb_layout_warning(char why[FS_KIND_WHY_BYTES]);

/* Stores how tokens are computed from keys. One thread; calls after the first are ignored. */
void lmdb_env_know_tokens(struct lmdb_env *e, const struct token_space *space);
/* For a record that fails its checksum: true if it is a stray, that is, its key is invalid or does
 * not match its token. False also while the token function is unknown. Any thread. */
bool lmdb_env_is_stray(const struct lmdb_env *e, struct slice store_key);

int lmdb_err(int rc);
/* A caller's fact as it is named in the meta database; name.len <= STORE_META_NAME_MAX. */
struct slice lmdb_fact_name(struct slice name, uint8_t out[META_NAME_BYTES_MAX]);

/* ---- reading: store_lmdb_read.c, store_lmdb_walk.c; all of a queue from one thread ---- */

/* Gives each of the first n queues an index of the records that it reads (address_cache.h), of at
 * most `bytes` in all. Call before their first read. */
void lmdb_index_reads(struct lmdb_env *e, uint32_t n, uint64_t bytes);
/* Opens another snapshot for the queue. Later reads use it; bytes borrowed from earlier snapshots
 * stay valid until lmdb_snapshots_end. 0, -ERR_FULL (too many), -ERR_IO, ... */
int lmdb_snapshot_next(struct lmdb_env *e, uint32_t queue);
/* Notes the snapshots that other processes hold, and clears those of dead processes. Once a second
 * is enough. One thread. */
void lmdb_look_at_others(struct lmdb_env *e);
/* Number of commits since the oldest open snapshot of any queue or process. Any thread. */
uint64_t lmdb_snapshot_age(const struct lmdb_env *e);
/* Sets free_bytes and snapshot_age; ret->used_bytes must be set. Any thread. */
void lmdb_file_stats(const struct lmdb_env *e, struct store_stats *ret);
/* Ends the snapshot that lmdb_snapshot_next has just opened. The one before counts as unusable. */
void lmdb_snapshot_undo(struct lmdb_env *e, uint32_t queue);
/* The commit that the queue's newest snapshot shows, or an earlier one. */
uint64_t lmdb_snapshot_commit(const struct lmdb_env *e, uint32_t queue);
/* The queue holds a snapshot that can be used. */
bool lmdb_snapshot_open(const struct lmdb_env *e, uint32_t queue);
void lmdb_snapshots_end(struct lmdb_env *e, uint32_t queue);

/* A hint that the record with this store_key_hash may be read next. It needs no snapshot. */
void lmdb_env_prefetch(const struct lmdb_env *e, uint32_t queue, uint64_t hash);
/* The same for several. It also starts to load the records whose addresses are cached. */
void lmdb_env_prefetch_records(const struct lmdb_env *e, uint32_t queue, const uint64_t *hashes,
                               size_t n);
/* Reads one record. hash: the store_key_hash. This and the following reads need an open
 * snapshot. */
int lmdb_env_get(struct lmdb_env *e, uint32_t queue, struct slice store_key, uint64_t hash,
                 struct state *ret);
/* 0, 1 when never set, -ERR_x. name as in the meta database. */
int lmdb_env_fact(struct lmdb_env *e, uint32_t queue, struct slice name, struct slice *ret);
/* Reads a zone's encoded summary. 0, or 1 if the zone has none yet. */
int lmdb_env_zone(struct lmdb_env *e, uint32_t queue, uint32_t number, struct slice *ret);

/* The own keys of a band fall into pieces: its chunks, and what lies between them. */
struct lmdb_piece {
    enum {
        LMDB_PIECE_CHUNK,
        LMDB_PIECE_GAP,    /* has no records; may reach over several areas */
        LMDB_PIECE_DAMAGED /* from one intact chunk to the next, with a damaged one between them */
    } kind;
    struct store_bound low, high;
    struct chunk_summary chunk; /* empty unless it is one */
};

/* The piece that holds a key or bound, which lies in store_band_range. */
int lmdb_env_piece(struct lmdb_env *e, uint32_t queue, struct slice key, struct lmdb_piece *ret);

/* Whether an entry is in order among its intact neighbours. */
enum lmdb_order {
    LMDB_IN_ORDER,
    LMDB_MISPLACED, /* damaged, key included: a stray, which may mislead searches */
    LMDB_UNSURE     /* intact or not: it may hide others, and the faulty entry is unknown */
};

struct lmdb_record {
    struct slice store_key; /* empty: there is none */
    int error;              /* -ERR_CORRUPT, -ERR_FORMAT: token, key and state are not valid */
    enum lmdb_order order;  /* set by a sift only */
    uint64_t token;
    struct key key;
    struct state state;
};

/* A walk over a span of keys. */
struct lmdb_walk {
    struct lmdb_env *env;
    uint32_t queue;
    size_t n_cached; /* steps that it may take before it asks lmdb_try_walk */
    struct MDB_cursor *cursor;
    struct scan_span span;
    struct slice previous; /* the last key that was in order */
    bool begun;            /* `previous` lies in the span */
    bool broken;           /* LMDB has met a damaged page, and refuses the snapshot from now on */
    struct lmdb_record at; /* the current one, without `error`; store_key empty: unknown */
    bool met_stray;        /* the walk has skipped a stray */
    struct slice stray;    /* a key of the zone or piece whose sift will report the last stray */
};

/* Opens the walk at the span's first record in its direction (call lmdb_walk_end whatever the
 * result). The span's bytes must stay valid. 0: a record. 1: the span has ended. -ERR_CORRUPT:
 * w->at.store_key names a bad record, or is empty. -ERR_IO, ... */
int lmdb_walk_first(struct lmdb_env *e, uint32_t queue, const struct scan_span *span,
                    struct lmdb_walk *w);
int lmdb_walk_next(struct lmdb_walk *w);
/* Moves past the keys of a span that holds the current one. Its bytes must stay valid. */
int lmdb_walk_skip(struct lmdb_walk *w, const struct scan_span *passed);
/* r: the last result of lmdb_walk_first or lmdb_walk_next. */
void lmdb_walk_end(struct lmdb_env *e, uint32_t queue, struct lmdb_walk *w, int r);

/* A sift: a walk over a range that continues where a damaged key breaks the order. See
 * store_lmdb_sift.c. Its functions return LMDB codes. */
struct lmdb_sift {
    const struct lmdb_env *env;
    struct MDB_cursor *cursor;
    struct store_bound beyond;         /* the range ends before this */
    bool is_first;                     /* the range is the first of all */
    bool has_from;                     /* a key that equals `from` lies in the range */
    uint8_t from[STORE_KEY_BYTES_MAX]; /* the sift begins after this key */
    uint8_t top[STORE_KEY_BYTES_MAX];  /* the highest intact key seen */
    uint8_t next[STORE_KEY_BYTES_MAX]; /* the intact key after the current run of damaged entries */
    size_t from_len, top_len, next_len;
    unsigned n_run, run_left; /* damaged entries in the current run; those not visited yet */
    struct slice before;      /* key of the previous damaged entry */
    bool run_ends;            /* an intact entry or the end was found after the run */
    bool astray;              /* the last intact key was out of order */
    bool first_entry;
    bool strays; /* set by the caller: also report misplaced entries at the start of the range */
};

/* Begins a sift in the queue's snapshot. Call lmdb_sift_end whatever the result. */
int lmdb_sift_begin(struct lmdb_env *e, uint32_t queue, struct store_range range,
                    struct slice after, struct lmdb_sift *w);
/* lmdb_sift_next returns the next record of the range, intact or not (ret->error), in order or not,
 * or LMDB_SIFT_END. The key may be empty. Slices are valid until the next call or the next change
 * in the transaction. */
#define LMDB_SIFT_END (-2) /* no code of LMDB's */
int lmdb_sift_next(struct lmdb_sift *w, struct lmdb_record *ret);
void lmdb_sift_end(struct lmdb_sift *w);

/* ---- reading without waiting for the disk: store_lmdb_cold.c; on the queue's thread ---- */

/* Gets in a row that find their pages in memory, after which gets are no longer probed: those
 * probes have cost about as much as some waits. The same for tries, which wait for longer. */
#define LMDB_COLD_GETS 256u
#define LMDB_COLD_TRIES 64u

/* Call after some gets: if the thread has waited for the disk, gets are probed from now on. */
void lmdb_note_gets(struct lmdb_env *e, uint32_t queue);
bool lmdb_gets_are_probed(const struct lmdb_env *e, uint32_t queue);
/* Probes a get, outside a try. Needs an open snapshot. store_key: empty if the get does not come to
 * the tree. has_missed: it misses a page of another file, by lmdb_memory_check. */
bool lmdb_get_would_wait(struct lmdb_env *e, uint32_t queue, struct slice store_key,
                         bool has_missed);
/* Allows the pages that are known to be in memory. */
struct lmdb_page_check lmdb_memory_check(void);

/* Until lmdb_try_end, the queue's reads of records, summaries, chunks and index entries find
 * nothing where they would wait for the disk. Facts and sifts still wait. */
void lmdb_try_begin(struct lmdb_env *e, uint32_t queue);
/* Tells how much the try will read at most, and so how far to read ahead. */
void lmdb_try_expect(struct lmdb_env *e, uint32_t queue, size_t n_records, size_t n_bytes);
void lmdb_try_expected(const struct lmdb_env *e, uint32_t queue, uint64_t *ret_n_records,
                       uint64_t *ret_n_bytes);
/* For reads of other files: in a try it notes their missing pages, and outside it allows all. */
struct lmdb_page_check lmdb_try_check(struct lmdb_env *e, uint32_t queue);
/* True if a read of this try has left something out, so that no result may be kept. */
bool lmdb_try_has_missed(const struct lmdb_env *e, uint32_t queue);
/* Returns the list of missing pages, which lasts until the queue's next probe. Empty: the results
 * are valid. */
struct slice lmdb_try_end(struct lmdb_env *e, uint32_t queue);
/* Reads the pages of such a list, or of a copy, side by side, and waits for them. Any thread.
 * has_snapshot: the snapshot of the try is still open, so no page has become a hole. */
void lmdb_fetch(const struct lmdb_env *e, struct slice missing, bool has_snapshot);
/* False if the thread has not waited for the disk lately, so that a try would not probe. */
bool lmdb_tries_are_probed(struct lmdb_env *e, uint32_t queue);

/* What reads call in a try, with an open snapshot. False: pages are missing, and noted. */
bool lmdb_try_record(struct lmdb_env *e, uint32_t queue, struct slice store_key);
bool lmdb_try_zone(struct lmdb_env *e, uint32_t queue, uint32_t number);
/* The same for a walk after this key, or from its start: how many records it may read, or 0. */
size_t lmdb_try_walk(struct lmdb_env *e, uint32_t queue, const struct scan_span *span,
                     struct slice after);

/* ---- writing: store_lmdb_txn.c; one thread. All return an LMDB code ---- */

struct lmdb_txn {
    struct lmdb_env *e;
    struct MDB_txn *txn;
    struct MDB_cursor *kv;
    size_t n_pages;              /* estimate of pages dirtied by puts or read for large records */
    const uint8_t *where;        /* address of the last record written */
    bool touched;                /* records were put or deleted */
    struct MDB_cursor *derived;  /* NULL: not needed yet */
    uint8_t derived_pages[1024]; /* a bit for each address at which an entry has changed, hashed */
};

int lmdb_txn_begin(struct lmdb_env *e, struct lmdb_txn *ret);
void lmdb_txn_abort(struct lmdb_txn *t);
/* Commits, synced, and publishes the counts. The transaction has ended, whatever is returned. */
int lmdb_txn_commit(struct lmdb_txn *t);
/* lmdb_txn_insert looks up and inserts in one search. If the key is absent, it puts the record and
 * returns LMDB_INSERTED with *ret STATE_NONE. Otherwise *ret is the stored state and *ret_error is
 * 0, -ERR_CORRUPT or -ERR_FORMAT; lmdb_txn_replace may then overwrite that record, as the very next
 * call. */
#define LMDB_INSERTED (-1) /* no code of LMDB's */
int lmdb_txn_insert(struct lmdb_txn *t, struct slice store_key, const struct state *state,
                    struct state *ret, int *ret_error);
/* As lmdb_txn_insert, but an absent key only leaves ret->store_key empty. */
int lmdb_txn_find(struct lmdb_txn *t, struct slice store_key, struct lmdb_record *ret);
int lmdb_txn_replace(struct lmdb_txn *t, struct slice store_key, const struct state *state);
int lmdb_txn_fact_put(struct lmdb_txn *t, struct slice name, struct slice value);
/* It need not exist. */
int lmdb_txn_fact_delete(struct lmdb_txn *t, struct slice name);
int lmdb_txn_number_put(struct lmdb_txn *t, const char *name, uint64_t number);
/* Writes a numeric fact in its own transaction. Any thread: waits for the current transaction. */
int lmdb_env_number_put(struct lmdb_env *e, const char *name, uint64_t number);
/* Finds the first record of the range above `after`. Slices are valid until the next change. */
int lmdb_txn_seek(struct lmdb_txn *t, struct store_range range, struct slice after,
                  struct lmdb_record *ret);
/* The same among all records. One of more than len_max bytes is not read: -ERR_VALUE_TOO_LARGE. */
int lmdb_txn_seek_small(struct lmdb_txn *t, struct slice after, size_t len_max,
                        struct lmdb_record *ret);
/* Begins a sift over the range in the transaction; it needs no lmdb_sift_end. Do not use the
 * transaction for anything else during the sift. */
void lmdb_txn_sift(struct lmdb_txn *t, struct store_range range, struct lmdb_sift *w);
/* The same, beginning after a key, as lmdb_sift_begin does. */
void lmdb_txn_sift_after(struct lmdb_txn *t, struct store_range range, struct slice after,
                         struct lmdb_sift *w);
/* A sift with a cursor of its own. Call lmdb_sift_end whatever the result. */
int lmdb_txn_sift_aside(struct lmdb_txn *t, struct store_range range, struct lmdb_sift *w);
/* Position of a purge in a range, kept from one transaction to the next. */
struct lmdb_purge {
    struct store_range range;  /* to be read */
    struct store_range purged; /* of a token range: the part in which records are purged */
    const struct store_purge *what;
    struct purge_expiries ends;         /* of the records that were read and stay */
    uint8_t after[STORE_KEY_BYTES_MAX]; /* the last key examined */
    size_t after_len;
    bool ended;
    bool seeks;     /* the cursor must be repositioned; set it when a transaction begins */
    bool is_second; /* for layers_txn.h: one layer has been read, and `after` is of the other */
};
/* Notes that the walk has come to a record, and sets ret's token and key. True if its header claims
 * that it is not to stay as it is. */
bool lmdb_purge_examine(struct lmdb_purge *p, struct slice store_key, struct slice header,
                        struct lmdb_record *ret);
/* Finds the next intact record that is not to stay as it is; the caller must delete or replace it
 * before any other call. Adds the number of records examined to *n. ret->store_key is empty if the
 * range has ended or *n has reached n_max. */
int lmdb_txn_purge_next(struct lmdb_txn *t, struct lmdb_purge *p, size_t *n, size_t n_max,
                        struct lmdb_record *ret);
/* Deletes the record that was found last. */
int lmdb_txn_delete(struct lmdb_txn *t);
/* A fence is a temporary record without a value, placed just after the last key of a sorted run of
 * inserts so that pages fill up. Without it LMDB splits a full page in the middle, or, if the new
 * record is the page's last, moves one more record along with it; pages with room for three large
 * records then hold two. Remove the fence before any other read. len 0: no fence. */
struct lmdb_fence {
    size_t len;
    uint8_t key[STORE_KEY_BYTES_MAX];
};
int lmdb_txn_fence(struct lmdb_txn *t, struct slice store_key, struct lmdb_fence *ret);
/* lmdb_txn_fence_end removes the fence. LMDB_FENCE_LOST: a damaged neighbouring key hides the fence
 * from the search; the transaction must not be committed. */
#define LMDB_FENCE_LOST (-3) /* no code of LMDB's */
int lmdb_txn_fence_end(struct lmdb_txn *t, struct lmdb_fence *fence);
/* Deletes the damaged record that was found last, if LMDB can do so without harming others in its
 * page. That is easiest to prove in a transaction that has changed nothing yet. Ends a sift. */
int lmdb_txn_remove(struct lmdb_txn *t, bool *ret_removed);
int lmdb_txn_zone_put(struct lmdb_txn *t, uint32_t number, struct slice bytes);
/* ret->data NULL when there is none. */
int lmdb_txn_zone_get(struct lmdb_txn *t, uint32_t number, struct slice *ret);
/* As lmdb_env_piece; and the piece that holds the keys just below a chunk's key. */
int lmdb_txn_piece(struct lmdb_txn *t, struct slice key, struct lmdb_piece *ret);
int lmdb_txn_piece_below(struct lmdb_txn *t, struct slice key, struct lmdb_piece *ret);
int lmdb_txn_chunk_put(struct lmdb_txn *t, struct slice low, const struct chunk_summary *chunk);
/* Deletes the chunks of some pieces in a row, and tells how many tombstones they counted. */
int lmdb_txn_chunks_delete(struct lmdb_txn *t, struct store_range range,
                           uint64_t *ret_n_tombstones);
/* One step of a sweep that punches holes for unused pages, which frees them on the file system.
 * Call between transactions. *at is the sweep's position: 0 at its beginning, and again at its end.
 * Returns the bytes freed. A sweep ends at once if the file system has no holes, or the layout of
 * LMDB's pages is not known. */
uint64_t lmdb_give_back(struct lmdb_env *e, uint64_t *at);

/* Maps an LMDB code to the transaction's result: an enum commit_result, or a negative error with a
 * message in why if the store cannot continue. */
int lmdb_txn_result(int rc, bool committing, char why[COMMIT_WHY_BYTES]);

#endif
