/* layers_txn: a write transaction over the tree and the runs. One thread. All functions return LMDB
 * codes, and need the fault guard. See layers.h.
 *
 * What goes to the runs is collected in memory. The commit writes it to new runs, syncs those and
 * their directory, and then commits the data file with the manifest that lists them.
 */
#ifndef QUOIT_STORAGE_RUNS_LAYERS_TXN_H
#define QUOIT_STORAGE_RUNS_LAYERS_TXN_H

#include "storage/runs/layers.h"

struct layers_txn {
    struct lmdb_txn tree; /* facts, summaries and chunks are written here */
    /* Set by the caller: its puts come from tables, so the record caches have dropped them. */
    bool is_pass;
    struct layers *layers;
    struct layers_reader *reader;
    const struct run_set *base; /* NULL: the store has no runs */
    struct run_set *draft;      /* NULL: nothing has changed */
    struct run_buffer buffer;
    /* where the record lies that was found last */
    bool in_tree, in_runs;
    uint32_t bytes_in_runs, value_bytes; /* in its block; plain */
    /* the bounds of its walk over the runs */
    struct block_bound from;
    struct scan_span_tokens tokens;
};

int layers_txn_begin(struct layers *l, struct layers_txn *ret);
void layers_txn_abort(struct layers_txn *t);
int layers_txn_commit(struct layers_txn *t);
/* The set that the commit will publish, or NULL if memory is short. The first one must be committed
 * before layers.flushes is set. */
struct run_set *layers_txn_draft(struct layers_txn *t);

/* ---- records. Replace and delete apply to the one that was found last ---- */

/* *ret is valid until the next call. */
int layers_txn_insert(struct layers_txn *t, struct slice store_key, const struct state *state,
                      struct state *ret, int *ret_error);
int layers_txn_replace(struct layers_txn *t, struct slice store_key, const struct state *state);
int layers_txn_delete(struct layers_txn *t, struct slice store_key);
/* Finds the first record of the range in the tree alone. */
int layers_txn_seek_in_tree(struct layers_txn *t, struct store_range range,
                            struct lmdb_record *ret);
/* Finds the first record of the span in the runs alone; with NULL the next one. The span's bytes
 * must stay valid. ret->store_key is empty if there is none. */
int layers_txn_next_in_runs(struct layers_txn *t, const struct scan_span *span,
                            struct lmdb_record *ret);
int layers_txn_purge_next(struct layers_txn *t, struct lmdb_purge *p, size_t *n, size_t n_max,
                          struct lmdb_record *ret);
/* Has the disk begin to read the block that layers_txn_insert will need. */
void layers_read_ahead(struct layers *l, struct slice store_key);

/* As lmdb_txn_sift_after, and lmdb_txn_sift_aside. The first ends a walk of layers_txn_next_in_runs
 * or of a purge. */
void layers_txn_sift(struct layers_txn *t, struct store_range range, struct slice after,
                     struct layers_sift *w);
int layers_txn_sift_aside(struct layers_txn *t, struct store_range range, struct layers_sift *w);

/* ---- entries of indexes ---- */

int layers_txn_entry_put(struct layers_txn *t, struct slice entry, bool *ret_done);
/* is_known: the entry exists, so the runs are not read. */
int layers_txn_entry_delete(struct layers_txn *t, struct slice entry, bool is_known,
                            bool *ret_done);
/* Has compactions remove the entries of an index whose mark is deleted. */
int layers_txn_drop_entries(struct layers_txn *t, uint32_t serial);

/* ---- conversion: moves all into the runs, or back if layers.drains ---- */

/* Zeroed: at the beginning. */
struct layers_conversion {
    enum run_space space; /* RUN_SPACES: it has ended */
    struct block_bound after;
    bool goes_on; /* the caller clears it when a transaction begins */
};

/* Moves one record or entry, or passes one that stays: a large or a damaged record. */
int layers_txn_convert_next(struct layers_txn *t, struct layers_conversion *at);

#endif
