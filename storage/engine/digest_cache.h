/* digest_cache: caches the digests (*sums*) of short key ranges that a worker has computed, and
 * updates them on puts. Pure.
 *
 * Computing a digest looks up each record in the memtables, possibly a million. A moving slot is
 * digested again while its writes are paused, so that must be cheap. The results are therefore
 * cached in *stretches*, each worth a few hundred microseconds of work. A put into a stretch looks
 * up the record that it replaces, and adjusts the digest. A stretch is evicted once these lookups
 * have cost as much as computing it did, without its digest being used in between.
 */
#ifndef QUOIT_STORAGE_DIGEST_CACHE_H
#define QUOIT_STORAGE_DIGEST_CACHE_H

#include "storage/store.h"

/* With this many stretches all are forgotten. They cover two million entries of tables. */
#define DIGEST_CACHE_MAX 16384u

struct cached_digest {
    struct slice low, high; /* in `bytes` */
    uint64_t digest, n_records;
    size_t work;   /* of computing it, in the units of STORE_SUM_BUDGET */
    size_t n_puts; /* since a sum last used it */
    uint8_t bytes[];
};

/* Zeroed: empty. */
struct digest_cache {
    struct cached_digest **list; /* ascending; they do not overlap */
    size_t n, cap;
};

/* Forgets all, and frees the memory. */
void digest_cache_clear(struct digest_cache *k);
/* The first stretch that ends above the key, or NULL. */
struct cached_digest *digest_cache_from(const struct digest_cache *k, struct slice key);
/* Keeps a copy, if there is memory. It overlaps no other stretch. */
void digest_cache_add(struct digest_cache *k, const struct cached_digest *sum);
/* Forgets the stretches that may hold a key from `first` to `last`, both included. */
void digest_cache_forget(struct digest_cache *k, struct slice first, struct slice last);
/* Counts a put of the key. Returns the stretch that the caller must correct or forget, or NULL. */
struct cached_digest *digest_cache_meet(struct digest_cache *k, struct slice store_key);

#endif
