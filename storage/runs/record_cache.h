/* record_cache: one owner's copies of the records that it has read from sorted runs, so that a hot
 * key costs no filters, no search and no decompression.
 *
 * The copies lie in a ring, which overwrites the oldest. One that is read shortly before that is
 * copied to the front, so hot records stay. An address cache finds them.
 *
 * The owner drops a key when it puts it. All other changes happen on the apply thread, which notes
 * them in `record_changes` before it commits.
 */
#ifndef QUOIT_STORAGE_RUNS_RECORD_CACHE_H
#define QUOIT_STORAGE_RUNS_RECORD_CACHE_H

#include "proto/state.h"
#include "storage/lmdb/address_cache.h"

#define RECORD_CACHE_BYTES_MIN (1u << 20)
/* Keys that share a slot only drop each other. */
#define RECORD_CHANGES_SLOTS 65536u

/* The commits that have changed records. Any thread. Zeroed: none has. */
struct record_changes {
    _Atomic uint64_t last; /* of any */
    _Atomic uint64_t all;  /* may have changed every record */
    _Atomic uint64_t of_key[RECORD_CHANGES_SLOTS];
};

/* Copies from snapshots before this commit are not valid any more. */
void record_changes_note(struct record_changes *changes, struct slice store_key, uint64_t commit);
void record_changes_note_all(struct record_changes *changes, uint64_t commit);

/* The caller sets the first two fields, and zeroes the others. It takes memory as it fills. */
struct record_cache {
    size_t bytes; /* of the ring; 0: there is no cache */
    const struct record_changes *changes;
    uint8_t *ring;
    size_t front, freed_to; /* the next copy's offset; the pages up to here are free */
    size_t added_bytes;     /* since record_cache_release */
    struct address_cache_freed freed;
    struct address_cache index;
};

void record_cache_deinit(struct record_cache *c);
/* Values stay in place until record_cache_release. False: the key is not cached, or was not
 * added. commit: that of the snapshot in which the record was read. hash: the store_key_hash. */
bool record_cache_get(struct record_cache *c, struct slice store_key, uint64_t hash,
                      struct state *ret);
bool record_cache_add(struct record_cache *c, struct slice store_key, struct slice record,
                      uint64_t commit, struct state *ret);
void record_cache_drop(struct record_cache *c, struct slice store_key);
/* A hint that these keys, by their store_key_hash, are read next. */
void record_cache_prefetch(const struct record_cache *c, const uint64_t *hashes, size_t n);

static inline void record_cache_release(struct record_cache *c)
{
    c->added_bytes = 0;
}

#endif
