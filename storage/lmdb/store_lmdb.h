/* store_lmdb: options for opening the data file of a store. */
#ifndef QUOIT_STORAGE_STORE_LMDB_H
#define QUOIT_STORAGE_STORE_LMDB_H

#include "storage/store.h"

#define STORE_LMDB_MAP_DEFAULT (64ull << 30)
#define STORE_LMDB_MAP_MIN (4ull << 20)

/* When a store writes its records to sorted runs (../runs/README.md). */
enum store_runs_mode {
    STORE_RUNS_AUTO, /* once the data has outgrown memory */
    STORE_RUNS_ALWAYS,
    STORE_RUNS_NEVER /* and those that are in runs move back */
};

struct store_lmdb_options {
    const char *dir; /* must exist; LMDB's files are made in it */
    /* Largest size of the data; 0: default. Fixed while the store is open. A value too small for
     * the existing data is raised. */
    uint64_t map_bytes;
    /* Without map_bytes: map enough to fill the file system, if the address space allows it. */
    bool maps_all;
    /* The summaries of the zones get room beside map_bytes. Otherwise they can fill a small map
     * for ever, since deletes do not remove them. */
    bool adds_summaries;
    /* Open a directory that is marked SUSPECT, and remove the mark. An operator's decision, for one
     * start; storage/README.md says what may be lost. */
    bool accept_suspect;
};

#endif
