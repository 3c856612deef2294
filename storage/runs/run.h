/* run: one sorted run, an immutable file of entries in key order; finding a key, and walking it.
 *
 * The file is an LMDB file (lmdb_file.h) of blocks, each under its high bound, and then the Bloom
 * filter. Nothing in it is believed but an intact block or line of the filter. Any thread may read
 * a run, inside the fault guard.
 */
#ifndef QUOIT_STORAGE_RUNS_RUN_H
#define QUOIT_STORAGE_RUNS_RUN_H

#include "proto/os/file.h"
#include "storage/lmdb/lmdb_file.h"
#include "storage/runs/dictionary.h"
#include "storage/scan_span.h"

#define RUN_NAME_PREFIX "run."
/* The filter's key: above every store key and every entry of an index. */
#define RUN_FILTER_KEY "\xff\xff\xff\xff\xff\xff\xff\xff\xff\xff\xff\xff\xff\xff\xff\xff\xff"

struct run {
    atomic_uint refs;
    uint64_t id;
    const char *dir; /* the store's */
    struct lmdb_file file;
    uint64_t filter_at, filter_len;      /* in the file */
    struct dictionary_list dictionaries; /* in the order of their codecs */
    bool is_listed;                      /* false: the last reference removes the file */
    struct run *next_retired;
    /* What readers tell the compaction. */
    atomic_bool is_damaged;
    _Atomic uint64_t n_skipped;   /* dead entries that walks have passed in long stretches */
    struct block_bound low, high; /* its keys are at or above low, and below high */
};

/* With one reference, and no open file. NULL: out of memory. */
struct run *run_new(const char *dir, uint64_t id);
/* Maps the file that the fields describe. Returns as lmdb_file_open. */
int run_open(struct run *run);
struct run *run_ref(struct run *run);
/* Accepts NULL. The last reference unmaps the file, which may take long. */
void run_unref(struct run *run);
/* 0, or -1 if it is too long. */
int run_path(const char *dir, uint64_t id, char ret[FILE_PATH_BYTES]);

/* The results of the functions below. They may also return -ERR_NOT_YET, as lmdb_file_seek. */
enum {
    RUN_FOUND,
    RUN_NONE
};

/* False only if the run does not have the key, whatever its blocks say. hash: bloom_hash. */
bool run_may_have(const struct run *run, struct slice key, uint64_t hash);
/* A hint that run_find comes next. */
void run_prefetch(const struct run *run, uint64_t hash);
/* Has the disk begin to read the key's block. */
void run_read_ahead(const struct run *run, struct slice key);
/* -ERR_CORRUPT: the key's block is lost. The entry borrows from *scratch and from the run. */
int run_find(struct run *run, const struct lmdb_page_check *check, struct slice key, uint64_t hash,
             struct block_scratch *scratch, struct block_entry *ret);

struct run_cursor {
    struct run *run;
    struct lmdb_file_cursor at;
    struct block block;
    int index;
    struct block_entry entry; /* valid until the next step */
    /* The keys of the last damaged blocks that it has passed; high.len 0: there were none. */
    struct scan_span lost;
    bool has_new_loss; /* the caller clears it */
    size_t n_blocks, ahead_bytes;
    struct block_scratch scratch;
};

/* Moves to the first entry of the span, or to its next. The span may have shrunk meanwhile. */
int run_cursor_start(struct run_cursor *c, struct run *run, const struct lmdb_page_check *check,
                     const struct scan_span *span);
int run_cursor_next(struct run_cursor *c, const struct scan_span *span);
/* Up to `len` bytes of the file that the walk reads next; empty if that is not known. */
struct slice run_cursor_ahead(const struct run_cursor *c, bool reverse, size_t len);

#endif
