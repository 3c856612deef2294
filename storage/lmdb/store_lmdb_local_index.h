/* store_lmdb_local_index: the entries of indexes (storage/local_index.h) in the database "derived",
 * and their marks in "meta". The database is made for the first index, and then stays. Whoever has
 * found a mark may rely on it being there.
 *
 * Functions named lmdb_txn_* return LMDB's codes, the others errors of proto/base/err.h. */
#ifndef QUOIT_STORAGE_STORE_LMDB_LOCAL_INDEX_H
#define QUOIT_STORAGE_STORE_LMDB_LOCAL_INDEX_H

#include "storage/lmdb/store_lmdb_env.h"
#include "storage/local_index.h"

static inline bool lmdb_has_derived(const struct lmdb_env *e)
{
    return atomic_load_explicit(&e->derived, memory_order_relaxed) != 0;
}

/* ---- in the queue's open snapshot. A mark that fails its checksum counts as absent ---- */

/* False: there is no such mark. */
bool lmdb_env_mark(struct lmdb_env *e, uint32_t queue, uint32_t bucket, uint32_t id,
                   struct local_index_mark *ret);
/* Replaces the content of *marks. */
int lmdb_env_marks(struct lmdb_env *e, uint32_t queue, struct local_index_marks *marks);
/* Calls `visit` for the entries from `from` on, until it returns false. They have no checksum. */
int lmdb_env_entries(struct lmdb_env *e, uint32_t queue, struct slice from,
                     bool (*visit)(void *ctx, struct slice entry), void *ctx);
/* 0: the entry is there. 1: it is not. The caller has entered the fault guard. */
int lmdb_env_find_entry(struct lmdb_env *e, uint32_t queue, struct slice entry);

/* ---- writing ---- */

/* Makes the database, and commits. */
int lmdb_txn_commit_derived(struct lmdb_txn *t);
/* A number that grows with each commit. */
uint64_t lmdb_txn_number(const struct lmdb_txn *t);

int lmdb_txn_marks(struct lmdb_txn *t, struct local_index_marks *marks);
int lmdb_txn_mark_put(struct lmdb_txn *t, const struct local_index_mark *mark);
int lmdb_txn_mark_delete(struct lmdb_txn *t, const struct local_index_mark *mark);

/* Both add the pages that they dirty to t->n_pages. *ret_done is false if the entry was there
 * already, or was not there. */
int lmdb_txn_entry_put(struct lmdb_txn *t, struct slice entry, bool *ret_done);
int lmdb_txn_entry_delete(struct lmdb_txn *t, struct slice entry, bool *ret_done);
/* Finds the first entry with this serial or a higher one, and gives its serial; 0: there is none.
 * lmdb_txn_entry_delete_found may delete it, as the very next call. */
int lmdb_txn_entry_first(struct lmdb_txn *t, uint32_t serial, uint32_t *ret_serial);
/* Likewise the first of all; empty: there is none. */
int lmdb_txn_entry_any(struct lmdb_txn *t, struct slice *ret);
int lmdb_txn_entry_delete_found(struct lmdb_txn *t);

#endif
