/* scan_page: fills one page of a scan (store.h). The model store does not use this file, so that
 * tests compare two implementations. */
#ifndef QUOIT_STORAGE_SCAN_PAGE_H
#define QUOIT_STORAGE_SCAN_PAGE_H

#include "storage/store.h"

struct scan_page {
    struct store_page *page;
    size_t bytes_max;
    uint64_t (*clock_ns)(void);
    uint64_t time_max_ns, begun_ns; /* as in store_scan, and when that time began */
    struct slice last;              /* store key of the page's last record */
};

/* Empties the page, and starts its clock. */
void scan_page_begin(struct scan_page *p, struct store_page *page, const struct store_scan *what,
                     uint64_t (*clock_ns)(void));
/* Adds a record if it fits. False: the page is full, with or without this record. */
bool scan_page_add(struct scan_page *p, struct slice store_key, const struct key *key,
                   const struct state *state, uint64_t lsn);
/* Sets the cursor and returns the scan's result. r is the walk's last result: negative if the walk
 * failed at the key `failed` (which may be empty). A page that holds records is returned as a
 * success, and the next page begins with the failure. */
int scan_page_end(struct scan_page *p, int r, struct slice failed);

#endif
