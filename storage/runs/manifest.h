/* manifest: keeps the run set in facts of the data file, so that one commit changes runs, summaries
 * and the position in the log together.
 *
 * Each fact is stored twice, with a last byte of 0 or 1 in its name, because a store that has lost
 * one cannot be opened. A *number* is a little-endian u64, and a *key* a number and so many bytes.
 *
 *   s:runs             generation of the set
 *   s:runs.set         live records | their logical bytes | key ranges | their highest id
 *                      | sum of their generations | gaps | for each: serial, low key, high key
 *   s:runs.range, id   generation | space | stale since | dead entries | dead bytes | low key
 *                      | runs | for each, oldest first: id | entries | their bytes
 *                      | bytes of the file | root page | bytes of a page | depth
 *                      | offset of the filter | its length | low key | high key | dictionaries
 *                      | their ids
 *   s:runs.dict, id    bucket | a zstd dictionary
 *
 * Ids in names are big-endian u64. A dictionary is stored as long as a listed run uses it.
 */
#ifndef QUOIT_STORAGE_RUNS_MANIFEST_H
#define QUOIT_STORAGE_RUNS_MANIFEST_H

#include "storage/lmdb/store_lmdb_env.h"
#include "storage/runs/run_set.h"

/* Writes how a sealed set differs from the stored one, or all of it. Returns an LMDB code. */
int manifest_write(struct lmdb_txn *t, const struct run_set *stored, const struct run_set *set,
                   bool writes_all);

/* ---- in the queue's open snapshot ---- */

/* 0 if the store has never had runs. */
int manifest_generation(struct lmdb_env *e, uint32_t queue, uint64_t *ret);
/* Reads the set, and opens its runs. Then removes the runs that are not listed, which a crash has
 * left, and sets *ret_next_id above all. 0, or an error with a message in why[STORE_WHY_BYTES]. */
int manifest_read(struct lmdb_env *e, uint32_t queue, struct run_set **ret, uint64_t *ret_next_id,
                  char *why);
/* False if a copy of one of the set's facts is missing or damaged. */
bool manifest_is_intact(struct lmdb_env *e, uint32_t queue, const struct run_set *set);

#endif
