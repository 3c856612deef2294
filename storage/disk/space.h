/* space: tracks the space left for puts, and keeps a reserve file for a full disk. See space.c. */
#ifndef QUOIT_STORAGE_SPACE_H
#define QUOIT_STORAGE_SPACE_H

#include <pthread.h>
#include <stdatomic.h>
#include <stdbool.h>
#include <stdint.h>

#include "storage/disk/headroom.h"

/* Pause before the next attempt to re-create the reserve file. */
#define SPACE_RESERVE_RETRY_MS 1000u

struct space {
    char *dir;
    uint64_t map_bytes;
    bool skips_reserve;           /* the owner may set it: no reserve file is made */
    pthread_mutex_t reserve_lock; /* guards the reserve file and the next two fields */
    bool reserve_held;
    uint64_t reserve_retry_ms;    /* monotonic time of the next attempt */
    atomic_bool low;              /* any thread: puts are refused */
    atomic_bool ran_out;          /* any thread: a write has failed for lack of space */
    atomic_bool of_map;           /* any thread: the map has less room than the file system */
    _Atomic uint64_t written;     /* any thread: written_bytes of the last space_refresh */
    _Atomic uint64_t room;        /* any thread: the value of `written` at which puts are refused */
    _Atomic uint64_t room_needed; /* like `room`, for puts that a read needs */
    _Atomic uint64_t missing;     /* any thread: as in headroom.h */
};

/* 0, -ERR_NO_MEMORY. */
int space_init(struct space *s, const char *dir, uint64_t map_bytes);
void space_deinit(struct space *s);

/* Size and free bytes of the file system under the store. 0 or -ERR_IO. Any thread. */
int space_of_fs(const struct space *s, uint64_t *ret_bytes, uint64_t *ret_free);

/* The store's own usage, as input to space_refresh. */
struct space_use {
    uint64_t used_bytes;
    uint64_t reusable_bytes; /* unused pages of the data file, which does not shrink */
    uint64_t written_bytes; /* total ever written to the data file, as of used_bytes; never falls */
    uint64_t log_surplus_bytes; /* this and the next as in headroom.h */
    bool has_runs;
};

/* Measures map and file system, updates the atomic fields of *s, and re-creates the reserve file if
 * there is plenty of space. Returns the room found. One thread only, the same as for
 * space_ran_out. */
struct room space_refresh(struct space *s, const struct space_use *use);
/* Records that a write found no space, whatever map and file system report. Puts are refused until
 * the next space_refresh. */
void space_ran_out(struct space *s);
/* Removes the reserve file. True if there was one. Any thread. */
bool space_release_reserve(struct space *s);

#endif
