/* bucket_ids: a handle's cache of bucket ids by name, since quoit_bucket_id blocks. Pure.
 *
 * It holds the last list of buckets for two seconds, as long as the library trusts its ring. After
 * one second a single caller misses, and so renews it for the others. Truncating it empties it.
 */
#ifndef QUOIT_COMMAND_GATEWAY_BUCKET_IDS_H
#define QUOIT_COMMAND_GATEWAY_BUCKET_IDS_H

#include "proto/api/quoit.h"
#include "proto/base/slice.h"

/* 0: ask a node. */
uint32_t bucket_ids_find(struct buf *cache, const char *name, uint64_t now_ms);
/* False: out of memory. */
bool bucket_ids_store(struct buf *cache, const struct quoit_buckets *list, uint64_t now_ms);

#endif
