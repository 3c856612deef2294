/* run_buffer: the entries that one transaction adds to the runs. The transaction reads them back,
 * and its commit flushes them as new runs. */
#ifndef QUOIT_STORAGE_RUNS_RUN_BUFFER_H
#define QUOIT_STORAGE_RUNS_RUN_BUFFER_H

#include "storage/memtable.h"
#include "storage/runs/run_set.h"

/* Zeroed: empty. */
struct run_buffer {
    struct memtable *tables[RUN_SPACES];
    struct dictionary_list dictionaries;
    uint64_t n_puts;
};

void run_buffer_deinit(struct run_buffer *b);
size_t run_buffer_bytes(const struct run_buffer *b);
/* Copies the entry, in place of an earlier one of its key. False: out of memory. */
bool run_buffer_put(struct run_buffer *b, enum run_space space, const struct block_entry *entry);
/* The entry borrows from the buffer, and its `bytes` are 0. */
bool run_buffer_get(const struct run_buffer *b, enum run_space space, struct slice key,
                    struct block_entry *ret);

/* A walk in key order, which survives puts at or below its position. */
struct run_buffer_cursor {
    const struct run_buffer *buffer;
    const struct memtable *table;
    struct memtable_iter it;
    uint64_t n_puts;
};

/* Moves to the first entry at or above the key, or to the next. False: there is none. */
bool run_buffer_seek(struct run_buffer_cursor *c, const struct run_buffer *b, enum run_space space,
                     struct slice key, struct block_entry *ret);
bool run_buffer_next(struct run_buffer_cursor *c, struct block_entry *ret);

/* Writes the entries to new runs with ids from *next_id, and adds those to the draft. Neighbouring
 * ranges share a run until it has shared_bytes. Returns an LMDB code. */
int run_buffer_flush(const struct run_buffer *b, struct run_set *draft, const char *dir,
                     _Atomic uint64_t *next_id, uint64_t shared_bytes);

#endif
