/* scan_counts: counts the scans and queries of each bucket, and those that read all partitions.
 * Pure.
 *
 * A client sends a scan as many pages to many nodes, so only the first page of its first partition
 * counts. A query that names several keys, or values of a global index, counts once for each. A
 * scan is *full* if nothing but a limit on its records keeps it from reading all partitions.
 */
#ifndef QUOIT_CORE_SCAN_COUNTS_H
#define QUOIT_CORE_SCAN_COUNTS_H

#include "proto/wire/wire.h"

/* Zeroed: empty. */
struct scan_counts {
    size_t n;
    struct wire_scans buckets[LIMIT_BUCKETS_MAX];
};

/* True if this OP_SCAN is the page by which its scan counts. */
bool scan_is_first_page(const struct wire_request *req);
/* Takes any OP_SCAN. */
void scan_counts_note(struct scan_counts *c, const struct wire_request *req);
/* Buckets for which there is no room are dropped. */
void scan_counts_add(struct scan_counts *c, const struct wire_scans *list, size_t n);

#endif
