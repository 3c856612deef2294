/* store_indexes: the indexes that a ring asks of every node's store: the local indexes of its
 * buckets, and stamps where bucket_has_stamps. The code that passes a ring to the workers gives
 * them to the store. Nothing depends on when it does: a scan works without its index. */
#ifndef QUOIT_CORE_STORE_INDEXES_H
#define QUOIT_CORE_STORE_INDEXES_H

#include "storage/store.h"

/* Sets the store's indexes to those of the ring. 0 or -ERR_NO_MEMORY. */
int store_indexes_define(struct store *s, const struct wire_ring *ring);

#endif
