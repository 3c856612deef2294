/* store_lmdb_impl: what the files that know lmdb.h share beyond store_lmdb_env.h. */
#ifndef QUOIT_STORAGE_STORE_LMDB_IMPL_H
#define QUOIT_STORAGE_STORE_LMDB_IMPL_H

#include <lmdb.h>

#include "storage/lmdb/store_lmdb_erase.h"

/* Snapshots that one queue may hold between two read_end. */
#define SNAPSHOTS_MAX 8u

#define LMDB_KV_NAME "kv"
#define LMDB_META_NAME "meta"
#define LMDB_ZONES_NAME "zones"
#define LMDB_DERIVED_NAME "derived"

/* The key of a summary. */
#define LMDB_ZONE_KEY_BYTES 4u

/* Deepest tree that is probed. Six levels hold a terabyte. */
#define LMDB_DEPTH_MAX 16u

/* Records and bytes of values. It is spent when either is 0. */
struct lmdb_amount {
    uint64_t n_records, n_bytes;
};

static inline bool lmdb_amount_is_spent(const struct lmdb_amount *a)
{
    return a->n_records == 0 || a->n_bytes == 0;
}

/* What probes have found. */
struct lmdb_missing {
    struct slice *list; /* parts of the map that are not in memory */
    size_t n, cap;
    uint64_t seen[LMDB_DEPTH_MAX]; /* the last page of each level that was in memory */
};

struct lmdb_cold {
    bool is_trying;
    bool cannot_probe;        /* mincore failed when the last fault was noticed */
    uint32_t n_gets, n_tries; /* how many more are probed */
    long n_faults;            /* the thread's major page faults at the last look */
    /* of the try */
    bool is_probed;          /* from its beginning */
    size_t n_reads, look_at; /* reads so far; their number at the next look at the faults */
    struct lmdb_amount ahead, left;
    struct lmdb_missing missing;
};

struct reader {
    MDB_txn *txn[SNAPSHOTS_MAX];
    unsigned n_txn, n_open;  /* transactions made; those open, of which the last is current */
    bool broken;             /* the current one met a damaged page: LMDB refuses its further use */
    bool uses_index;         /* the pages freed up to the current one are noted */
    _Atomic uint64_t oldest; /* any thread: commit number of its oldest snapshot; 0: none */
    struct address_cache index;
    struct lmdb_cold cold;
} __attribute__((aligned(64)));

static inline MDB_val lmdb_val(struct slice s)
{
    return (MDB_val){.mv_size = s.len, .mv_data = (void *)(uintptr_t)s.data};
}

static inline struct slice lmdb_slice(MDB_val v)
{
    return slice_of(v.mv_data, v.mv_size);
}

/* The order of the database "kv": below, equal to or above 0, as memcmp. */
int lmdb_key_order(const MDB_val *a, const MDB_val *b);

/* record_decode for a record in the data file: reads a large one ahead, to wait less often. */
int lmdb_record_decode(struct slice store_key, struct slice record, struct state *ret);

/* Reads a fact in any transaction. 0, 1 if it was never set, -ERR_x. */
int lmdb_fact_get(struct lmdb_env *e, MDB_txn *txn, struct slice name, struct slice *ret);
/* The same for a zone's summary. */
int lmdb_zone_get(struct lmdb_env *e, MDB_txn *txn, uint32_t number, struct slice *ret);

/* The queue's newest snapshot. */
MDB_txn *lmdb_snapshot_txn(struct lmdb_env *e, uint32_t queue);

/* 0, or an error of lmdb_err. */
int lmdb_write_zeros(int fd, uint64_t from, uint64_t to);

/* mdb_txn_commit, which reports a short write as ENOSPC. */
int lmdb_commit(MDB_txn *txn);

/* Updates file_bytes and newest. Call after a commit. */
void lmdb_note_file(struct lmdb_env *e);

int lmdb_readers_init(struct lmdb_env *e);
void lmdb_readers_deinit(struct lmdb_env *e);

/* Notes in e->freed the pages that a commit has freed. Call right after it. */
void lmdb_note_freed_pages(struct lmdb_env *e, uint64_t commit);

/* ---- store_lmdb_cold.c: as lmdb_try_record and lmdb_try_walk ---- */

static inline bool lmdb_is_trying(const struct lmdb_env *e, uint32_t queue)
{
    return e->readers[queue].cold.is_trying;
}

bool lmdb_try_piece(struct lmdb_env *e, uint32_t queue, struct slice key);
/* from: the start of the walk, or the last of the n_read entries that it has read. */
size_t lmdb_try_entries(struct lmdb_env *e, uint32_t queue, struct slice from, size_t n_read);

/* ---- store_lmdb_probe.c ---- */

/* The entries of a database from one key on, up to the first that lies past `end`. */
struct lmdb_probe {
    const char *database;
    struct slice from, end; /* end may be empty */
    bool reverse;           /* begins below `from` */
    bool is_after;          /* begins above it, unless it is reverse */
    bool is_point;          /* only a search for it */
    bool skips_values;
    struct lmdb_amount left; /* it ends when this is spent */
    bool has_missed;         /* out */
    size_t n_cached;         /* out, if none was missed: the entries probed; SIZE_MAX: all */
};

/* Adds the probe's pages that are not in memory to the queue's list. Needs an open snapshot. */
void lmdb_probe(struct lmdb_env *e, uint32_t queue, struct lmdb_probe *p);
/* Adds bytes of a map to the list unless they are in memory. If the kernel does not tell, or the
 * list has no room, it returns false too, and the read waits for them. */
bool lmdb_note_if_missing(struct lmdb_missing *m, struct slice bytes);
/* For bytes of the map, at most a record: 1 or 0; negative if the kernel does not tell. */
int lmdb_is_in_memory(struct slice bytes);
/* Has the kernel begin to read bytes of the map. */
void lmdb_advise(struct slice bytes);
/* Waits until bytes of the map are in memory or prove unreadable, without touching them. False:
 * the kernel cannot do that, as before Linux 5.14. */
bool lmdb_populate(struct slice bytes);

/* ---- store_lmdb_page_layout.c ---- */

#define LMDB_PAGE_HEADER_BYTES 16u
#define LMDB_ENTRY_HEADER_BYTES 8u /* before a key in a leaf page */

/* The free list. Its keys are commits, and a value is a count and that many pages, descending. */
#define LMDB_FREE_LIST_DBI 0u

static inline size_t lmdb_number_at(const MDB_val *list, size_t i)
{
    size_t number;

    memcpy(&number, (const uint8_t *)list->mv_data + i * sizeof(number), sizeof(number));
    return number;
}

/* False: nothing may be read from a page but what LMDB hands out. */
bool lmdb_layout_is_known(void);
/* For a committed value on pages of its own: true if their header fits it. The layout must be
 * known. */
bool lmdb_value_has_pages(const MDB_val *value, size_t page_bytes);
/* For a value that LMDB has found under a key of key_len bytes: its entry in the leaf page, or NULL
 * if the value has pages of its own. The layout must be known. */
const void *lmdb_entry_of(struct slice value, size_t key_len);
/* False if the page of that entry has a wrong number in its header. */
bool lmdb_page_number_is_right(const struct lmdb_env *e, const void *entry);
/* Up to `max` entries of the leaf page that holds `entry`, with their keys; returns their number.
 * Those whose values have pages of their own are left out, and those that leave a damaged page. */
size_t lmdb_entries_beside(const void *entry, size_t page_bytes, size_t max, const void **ret,
                           struct slice *ret_keys);
/* True if the entry has this key, and its value behind the key; then sets *ret to the value. */
bool lmdb_entry_value(const void *entry, struct slice key, struct slice *ret);

struct lmdb_tree {
    unsigned depth;
    uint64_t root, n_leaves, n_value_pages, n_entries;
};

struct lmdb_page {
    struct slice bytes;
    size_t n_entries;
    bool is_leaf;
};

struct lmdb_entry {
    struct slice key;
    uint64_t page; /* a branch's child, or the first page of a large value; else 0 */
    size_t value_len;
};

/* The address of the map, or NULL if that or the layout is not known. */
const uint8_t *lmdb_find_map(MDB_env *env);
/* The unused middle of a leaf or branch; empty if the page makes no sense. */
struct slice lmdb_page_slack(struct slice bytes);
/* These return false for what is empty or makes no sense. The layout must be known. */
bool lmdb_tree_of(MDB_txn *txn, const char *database, struct lmdb_tree *ret);
/* LMDB's own database 0 or 1 as of a commit, which must be the last. */
bool lmdb_own_tree_of(const struct lmdb_env *e, uint64_t commit, unsigned dbi,
                      struct lmdb_tree *ret);
bool lmdb_page_open(const uint8_t *bytes, size_t page_bytes, struct lmdb_page *ret);
bool lmdb_page_entry(const struct lmdb_page *page, size_t i, struct lmdb_entry *ret);

#endif
