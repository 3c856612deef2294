/* store_lmdb_impl: what the files that know lmdb.h share beyond store_lmdb_env.h. */
#ifndef QUOIT_STORAGE_STORE_LMDB_IMPL_H
#define QUOIT_STORAGE_STORE_LMDB_IMPL_H

#include <lmdb.h>

#include "storage/lmdb/store_lmdb_env.h"

/* Snapshots that one queue may hold between two read_end. */
#define SNAPSHOTS_MAX 8u

#define LMDB_DERIVED_NAME "derived"

/* The key of a summary. */
#define LMDB_ZONE_KEY_BYTES 4u

struct reader {
    MDB_txn *txn[SNAPSHOTS_MAX];
    unsigned n_txn, n_open;  /* transactions made; those open, of which the last is current */
    bool broken;             /* the current one met a damaged page: LMDB refuses its further use */
    bool uses_index;         /* the pages freed up to the current one are noted */
    _Atomic uint64_t oldest; /* any thread: commit number of its oldest snapshot; 0: none */
    struct address_cache index;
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

/* Updates file_bytes and newest. Call after a commit. */
void lmdb_note_file(struct lmdb_env *e);

int lmdb_readers_init(struct lmdb_env *e);
void lmdb_readers_deinit(struct lmdb_env *e);

/* Notes in e->freed the pages that a commit has freed. Call right after it. */
void lmdb_note_freed_pages(struct lmdb_env *e, uint64_t commit);

/* ---- store_lmdb_page_layout.c ---- */

#define LMDB_PAGE_HEADER_BYTES 16u
#define LMDB_ENTRY_HEADER_BYTES 8u /* before a key in a leaf page */

/* False: nothing may be read from a page but what LMDB hands out. */
bool lmdb_layout_is_known(void);
/* For a value on pages of its own: true if their header fits it; then sets the number of the first
 * page. is_new: the present transaction has put the value. The layout must be known. */
bool lmdb_value_pages(const MDB_val *value, size_t page_bytes, bool is_new, uint64_t *ret_first);
/* The address of page 0, from a key that LMDB has found in a snapshot. The layout must be known,
 * and the pages no larger than the system's. */
uintptr_t lmdb_map_of(const void *key, size_t page_bytes);
/* For a value that LMDB has found under a key of key_len bytes: its entry in the leaf page, or NULL
 * if the value has pages of its own. The layout must be known. */
const void *lmdb_entry_of(struct slice value, size_t key_len);
/* Up to `max` entries of the leaf page that holds `entry`, with their keys; returns their number.
 * Those whose values have pages of their own are left out, and those that leave a damaged page. */
size_t lmdb_entries_beside(const void *entry, size_t page_bytes, size_t max, const void **ret,
                           struct slice *ret_keys);
/* True if the entry has this key, and its value behind the key; then sets *ret to the value. */
bool lmdb_entry_value(const void *entry, struct slice key, struct slice *ret);

#endif
