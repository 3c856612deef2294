/* digest_cache: sums of short intervals that an owner has computed, and keeps right under puts.
 * Pure.
 *
 * A sum looks up each record that waits in a table, perhaps a million. A slot that moves is summed
 * again while its writes are paused, so that sum has to be cheap. Therefore the result is kept, in
 * *stretches* of some hundred microseconds of work each. A put into a stretch looks up the record
 * that it replaces, and corrects the sum. When these lookups have cost as much as computing the
 * stretch did, and no sum has used it meanwhile, it is forgotten.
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
