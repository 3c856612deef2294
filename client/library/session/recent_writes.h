/* recent_writes: which node has acknowledged a handle's last write of a key. Pure.
 *
 * That node has the write before the other replicas do. Reads of the key stay with it for
 * HOT_KEYS_WRITTEN_MS, even if the handle has come to prefer another node.
 *
 * It is a table of the keys' hashes, which grows with the write rate.
 */
#ifndef QUOIT_CLIENT_RECENT_WRITES_H
#define QUOIT_CLIENT_RECENT_WRITES_H

#include <stdint.h>

struct recent_write {
    uint64_t hash, until_ms;
    uint32_t target;
};

/* Zeroed at first. */
struct recent_writes {
    struct recent_write *cells;
    uint32_t n_cells; /* a power of two, or 0 */
};

void recent_writes_deinit(struct recent_writes *w);
/* The write is not noted if the table is full and cannot grow. */
void recent_writes_note(struct recent_writes *w, uint64_t hash, uint32_t target, uint64_t now_ms);
/* The target, or UINT32_MAX. */
uint32_t recent_writes_find(const struct recent_writes *w, uint64_t hash, uint64_t now_ms);

#endif
