/* store_mem_scan: the model's records, and searches and scans in a sorted array of them. Private
 * to storage/model. */
#ifndef QUOIT_STORAGE_STORE_MEM_SCAN_H
#define QUOIT_STORAGE_STORE_MEM_SCAN_H

#include "storage/store.h"

struct entry {
    uint64_t token, lsn;
    struct key key; /* lies in bytes, as do the others */
    struct state state;
    struct slice store_key;
    bool corrupt;
    struct entry *next_dead;
    uint8_t bytes[];
};

/* The number of entries whose store key is below `key`, which may be any bytes. */
size_t entries_below(struct entry *const *entries, size_t n, struct slice key);
/* The scan of store.h. It raises page->lsn to the LSN of each record that it adds. */
int entries_scan(struct entry *const *entries, size_t n, const struct store_scan *what,
                 struct store_page *page);

#endif
