/* run_writer: writes one sorted run from entries in ascending order. All functions return LMDB's
 * codes. */
#ifndef QUOIT_STORAGE_RUNS_RUN_WRITER_H
#define QUOIT_STORAGE_RUNS_RUN_WRITER_H

#include "storage/runs/run.h"

struct run_writer {
    struct run *run;
    struct lmdb_file_writer file;
    uint8_t *filter;
    uint64_t n_entries, bytes; /* so far; the bytes that they take in their blocks */
    struct block_builder block;
};

/* n_keys sizes the filter, and need not be exact. Free *ret whatever the result. */
int run_writer_new(const char *dir, uint64_t id, uint64_t n_keys, struct run_writer **ret);
/* Removes the file, unless it was finished. Accepts NULL. */
void run_writer_free(struct run_writer *w);
int run_writer_add(struct run_writer *w, const struct block_entry *entry);
/* There must be an entry. *ret is open and not listed; its content is durable, its name is not. */
int run_writer_finish(struct run_writer *w, struct run **ret);

#endif
