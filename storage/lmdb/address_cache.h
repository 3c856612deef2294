/* address_cache: caches the addresses of recently read records in the data file's memory map, by a
 * hash of their key, so that a get need not search LMDB's tree. Used by one thread.
 *
 * It holds addresses, never data. An address is only a candidate: the caller compares the key
 * stored there, and validates the record as it would after a search.
 *
 * Addresses belong to an *edition* of the records. A transaction that changes any record starts a
 * new edition, because LMDB moves whole pages and later reuses the old ones. Only addresses of the
 * current edition are returned.
 *
 * The cache takes no memory before the first address, grows as it fills, and never shrinks. When it
 * may not grow, or is out of memory, new addresses evict old ones.
 */
#ifndef QUOIT_STORAGE_ADDRESS_CACHE_H
#define QUOIT_STORAGE_ADDRESS_CACHE_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

struct address_cache_line;

/* Zeroed: an index that remembers nothing. */
struct address_cache {
    size_t bytes_max; /* set by the caller */
    struct address_cache_line *lines;
    size_t n_lines; /* 0, or a power of two */
    uint64_t edition;
    size_t n_added;      /* addresses added in this edition, since the index last grew */
    size_t n_neighbours; /* the same for neighbours */
};

void address_cache_deinit(struct address_cache *x);
/* Makes `edition` the present one. Takes constant time. */
void address_cache_turn(struct address_cache *x, uint64_t edition);
/* The address that was added with this hash or a similar one, or NULL. */
const void *address_cache_find(const struct address_cache *x, uint64_t hash);
/* n_records: how many records there are to read; the index grows no larger than they need. */
void address_cache_add(struct address_cache *x, uint64_t hash, const void *at, uint64_t n_records);
/* True if the records beside one that was searched for should be added too: the reads go to many
 * records, and there is room for all. It is true for about n_records neighbours in an edition. */
bool address_cache_wants_neighbours(const struct address_cache *x, uint64_t n_records);
/* Only if they are wanted. */
void address_cache_add_neighbours(struct address_cache *x, const uint64_t *hashes,
                                  const void *const *at, size_t n);
size_t address_cache_bytes(const struct address_cache *x);

#endif
