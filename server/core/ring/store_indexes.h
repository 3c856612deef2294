/* store_indexes: the indexes that a ring requires in every node's store: the local indexes of its
 * buckets, and a timestamp index where bucket_has_stamps. The code that passes a ring to the
 * workers also passes these to the store. The timing does not matter, because a scan works without
 * its index. */
#ifndef QUOIT_CORE_STORE_INDEXES_H
#define QUOIT_CORE_STORE_INDEXES_H

#include "storage/store.h"

/* Sets the store's indexes to those of the ring. 0 or -ERR_NO_MEMORY. */
int store_indexes_define(struct store *s, const struct wire_ring *ring);

#endif
